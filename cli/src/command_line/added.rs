//! The commands that cannot be added to the types in `args`, because those types are released public API.
//!
//! To add one, write a `#[derive(clap::Subcommand)]` enum and an `async fn run(&Globals, TheEnum)`, and add a line to
//! [`all`]. Put a new command under an existing noun.

use super::addition::{Addition, top_level, under};
use crate::commands;

pub(super) fn all() -> Vec<Addition> {
    vec![
        top_level(crate::install::command::run),
        top_level(commands::cluster::join::run),
        top_level(commands::cluster::node::run),
        top_level(commands::cluster::authority::run),
        top_level(crate::kubernetes::command::run),
        top_level(commands::cluster::status::run),
        top_level(commands::cluster::self_test::run),
        top_level(commands::cluster::recover::run),
        top_level(commands::cluster::restore::run),
        top_level(commands::cluster::time::run),
        top_level(commands::tools::version::run),
        top_level(commands::screening::find_text::run),
        top_level(commands::records::face::run),
        top_level(commands::records::table::port::run),
        top_level(commands::accounts::approve::run),
        top_level(commands::accounts::team::run),
        top_level(commands::trust::run),
        under("document", "check", commands::trust::verify::run),
        under("document", "import", commands::records::authorisation::run),
        under("retention", "purge", commands::records::retention::handover::run),
        under("user", "", commands::accounts::invite::run),
        under("role", "list", commands::accounts::built_in_roles::run),
        under("source", "list", commands::records::source::official::run),
        under("partner", "", commands::partners::connect::run),
        under("crossing", "get", commands::records::crossing::correct::run),
        under("table", "import", commands::records::table::switch::run),
        under("generate", "border", commands::tools::passports::run),
        under("lookout", "update", commands::records::lookout::edits::run),
        under("notice", "forward", commands::records::notice::mail::run),
        under("override", "record", commands::screening::approve_override::run),
        under("playground", "add-node", crate::playground::month::run),
        under("lookout", "review", commands::records::lookout::checks::run),
        under("pki", "rotate", commands::cluster::authority::renew_own),
        under("placement", "status", commands::cluster::repair::run),
    ]
}
