//! `trust`: the certificates and revocation lists by which chips and seals are checked.

mod check;
mod files;
mod import;
mod parts;
mod store;
pub(crate) mod verify;

use cli_base::error::CliError;

use crate::context::Globals;

const HELP: &str = "\
A new root counts once two people with the function reference-tables have signed for it. Links, signers and revocation
lists count while they verify under such a root. All but `check` need a cluster at feature level 14.";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Manage the certificates by which passport chips and seals are checked.
    #[command(subcommand, after_help = HELP)]
    Trust(Verb),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Verb {
    /// Say what a master list, certificate or revocation list holds; needs no cluster.
    #[command(after_help = check::HELP)]
    Check(check::Args),
    /// Import master lists, certificates and revocation lists, and propose their new roots.
    #[command(after_help = import::HELP)]
    Import(import::Args),
    /// List the stored certificates and revocation lists.
    List(store::List),
    /// Show each state's roots, and whether its revocation list is current.
    Status,
    /// Distrust a certificate, or discard an unused item.
    #[command(after_help = store::REMOVE_HELP)]
    Remove(store::Remove),
}

pub(crate) async fn run(globals: &Globals, Command::Trust(verb): Command) -> Result<(), CliError> {
    match verb {
        Verb::Check(args) => check::run(globals, &args),
        Verb::Import(args) => import::run(globals, args).await,
        Verb::List(args) => store::list(globals, args).await,
        Verb::Status => store::status(globals).await,
        Verb::Remove(args) => store::remove(globals, args).await,
    }
}

/// The date of a time in RFC 3339.
fn day(time: &str) -> String {
    time.split('T').next().unwrap_or_default().to_string()
}
