//! `notice`: notifications about lookouts that you or your staff created.

pub mod forward;

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;
use model::base::limits::{PAGE_DEFAULT, PAGE_MAX};

use crate::context::Globals;
use crate::view::notice::{Notices, Read};

/// The commands about notices.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// List the latest notices for you and the users you supervise.
    List(List),
    /// Mark your notices as read, hiding them from the list.
    Read(ReadArgs),
    /// Post your notices to a webhook as they come.
    Forward(forward::Args),
}

const HELP: &str = r#"You are notified when another user changes your lookout or requests its removal, when it lacks approval, 30 days
before it expires and when it expires. With --notify-on-query or --notify-on-encounter you also get the time and
place of each match, but not the user. A match that secondary inspection confirms is always notified."#;

/// Flags of `notice list`.
#[derive(Debug, clap::Args)]
#[command(after_help = LIST_HELP)]
pub struct List {
    /// Include notices you have read.
    #[arg(long)]
    pub read: bool,
    /// Maximum number of notices.
    #[arg(long, value_name = "N", default_value_t = PAGE_DEFAULT as u32, value_parser = clap::value_parser!(u32).range(1..=PAGE_MAX as i64))]
    pub limit: u32,
}

const LIST_HELP: &str = r#"JSON: {"notices":[{"id","owner","kind","at","port","by","record","version","name","read"}],"more","dropped","audit"};
kind is queried, encountered, met-before or look-back-incomplete (see `lookout look-back`), late-hit (see `island`),
match-confirmed (by a secondary inspection), expires-soon, approval-missing, expired, new-hits (see `subscription`),
override-recorded, override-submitted or override-approved (see `override`), release-requested (of a hold),
lift-requested (of a document's report), or another user's action, such as updated, approved or removal-requested.
"dropped" counts unread notices discarded because there were too many."#;

/// Flags of `notice read`.
#[derive(Debug, clap::Args)]
pub struct ReadArgs {
    /// Ids of notices, as `notice list` shows them.
    #[arg(required = true, value_name = "ID")]
    pub ids: Vec<String>,
}

/// Runs one of them.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let client = globals.client_for(Function::RecordList)?;
    match command {
        Command::List(List { read, limit }) => {
            let message = v1::ListNoticesRequest { read, page_size: limit, own: false };
            let notices = Notices::from(client.list_notices(message).await?);
            globals.output.show(&notices, Notices::to_text)
        }
        Command::Forward(args) => forward::run(globals, &client, args).await,
        Command::Read(ReadArgs { ids }) => {
            let read = Read::from(client.read_notices(v1::ReadNoticesRequest { ids }).await?);
            globals.output.show(&read, |read| format!("read: {}", read.read))
        }
    }
}
