//! `notice`: notifications about lookouts that you or your staff created.

pub mod forward;
pub(crate) mod mail;

use cli_base::error::CliError;
use client::{Client, v1};
use model::access::function::Function;
use model::base::limits::{PAGE_DEFAULT, PAGE_MAX};
use serde::Serialize;

use crate::commands::accounts::resets::{self, Reset};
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
place of each match, but not the user. A match that secondary inspection confirms is always notified.
Changes of your password or signing key by others are listed for 30 days. They need no function, and cannot be marked read."#;

/// Flags of `lookout notice list`.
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
"dropped" counts unread notices discarded because there were too many. "resets":[{"kind","by","at","text"}] is
present if your password or signing key was changed."#;

/// Flags of `lookout notice read`.
#[derive(Debug, clap::Args)]
pub struct ReadArgs {
    /// Ids of notices, as `lookout notice list` shows them.
    #[arg(required = true, value_name = "ID")]
    pub ids: Vec<String>,
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let client = globals.client_for(Function::RecordList)?;
    match command {
        Command::List(List { read, limit }) => {
            let message = v1::ListNoticesRequest { read, page_size: limit, own: false };
            globals.output.show(&list(globals, &client, message).await?, Listed::to_text)
        }
        Command::Forward(args) => forward::run(globals, &client, args).await,
        Command::Read(ReadArgs { ids }) => {
            let read = Read::from(client.read_notices(v1::ReadNoticesRequest { ids }).await?);
            globals.output.show(&read, |read| format!("read: {}", read.read))
        }
    }
}

#[derive(Serialize)]
struct Listed {
    #[serde(flatten)]
    notices: Notices,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    resets: Vec<Reset>,
}

impl Listed {
    fn to_text(&self) -> String {
        if self.resets.is_empty() {
            return self.notices.to_text();
        }
        let resets = Vec::from_iter(self.resets.iter().map(Reset::to_line)).join("\n");
        format!("Your account:\n{resets}\n{}\n\nLookouts and files:\n{}", resets::ADVICE, self.notices.to_text())
    }
}

async fn list(globals: &Globals, client: &Client, request: v1::ListNoticesRequest) -> Result<Listed, CliError> {
    let resets = match resets::own_resets(client).await {
        // A system has no password.
        Err(error) if error.code == "not-a-person" => Vec::new(),
        answer => answer?,
    };
    let record_notices = match globals.has_function(client, Function::RecordList).await? {
        true => client.list_notices(request).await?,
        false => v1::ListNoticesResponse::default(),
    };
    Ok(Listed { notices: Notices::from(record_notices), resets })
}
