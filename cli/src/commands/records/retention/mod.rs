//! `retention`: the schedule, legal holds, purges and the destruction of keys.

pub(crate) mod handover;
mod purge;

use cli_base::error::CliError;
use cli_base::output::confirm;
use client::{Client, v1};
use model::access::function::Function;

use super::lookout::change::Once;
use crate::context::Globals;
use crate::view::record::Change;
use crate::view::retention::{Certificate, ExpiredKey, Hold, Rows, Schedule};

const HELP: &str = "\
Where two people are needed, both run the same command.

Examples:
  portcullis record retention hold ID --matter 24-cv-1187 --reason 'Preservation order'
  portcullis record retention preview
  portcullis record retention purge --reason 'Monthly disposal'
  portcullis record retention destroy-key 31 --reason 'Term ended'";

/// The commands about retention.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Show how long each class of record is kept.
    Schedule {
        /// Show an earlier version.
        #[arg(long, value_name = "V")]
        version: Option<u64>,
    },
    /// Change a term. A shorter one needs two people; setting the current term withdraws a proposal.
    SetTerm(SetTerm),
    /// Keep a record from being purged. This does not keep a lookout on primary.
    Hold(HoldArgs),
    /// Release a legal hold; needs two people.
    Release(HoldArgs),
    /// List legal holds.
    Holds {
        /// Only those on this record.
        #[arg(long, value_name = "ID")]
        record: Option<String>,
        /// Only those for this matter.
        #[arg(long, value_name = "CODE")]
        matter: Option<String>,
    },
    /// Count the records whose term has ended, without changing anything.
    Preview {
        #[command(flatten)]
        scope: purge::Scope,
        /// Also list up to this many records.
        #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(..=100_000))]
        list: u32,
    },
    /// Permanently delete the records that are due, and print the certificate.
    Purge(purge::Args),
    /// Stop a running purge; purged records are not restored.
    Stop {
        /// The number of its certificate.
        number: u64,
        #[command(flatten)]
        once: Once,
    },
    /// List the newest 100 purge certificates.
    Certificates {
        /// Start at this number.
        #[arg(long, value_name = "NUMBER")]
        up_to: Option<u64>,
    },
    /// List expired and destroyed data keys.
    Keys,
    /// Destroy an expired key, after re-encrypting the records that still use it; needs two people.
    DestroyKey {
        /// The key's id, from `record retention keys`.
        key: u32,
        /// Withdraw a request that is not yet approved.
        #[arg(long)]
        withdraw: bool,
        /// Do not ask for confirmation.
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        why: Why,
    },
}

#[derive(Debug, clap::Args)]
pub struct Why {
    /// The reason or authority, for the audit log.
    #[arg(long, value_name = "TEXT")]
    reason: String,
    #[command(flatten)]
    once: Once,
}

#[derive(Debug, clap::Args)]
pub struct SetTerm {
    /// A class from `record retention schedule`.
    class: String,
    /// Years, 0 to 200.
    #[arg(long, value_name = "N")]
    years: u32,
    /// Further days, 0 to 364.
    #[arg(long, value_name = "N", default_value_t = 0)]
    days: u32,
    /// Apply it only to this agency's records.
    #[arg(long, value_name = "AGENCY")]
    owner: Option<String>,
    /// The version of the schedule that you read [default: the current one].
    #[arg(long, value_name = "V")]
    expected_version: Option<u64>,
    #[command(flatten)]
    why: Why,
}

#[derive(Debug, clap::Args)]
pub struct HoldArgs {
    /// The id of a record of any kind, account:USER, quarantine:ID or dead-letter:INTERFACE/ID.
    record: String,
    /// The case or proceeding, as a code without spaces.
    #[arg(long, value_name = "CODE")]
    matter: String,
    #[command(flatten)]
    why: Why,
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let concerns_holds = matches!(command, Command::Hold(_) | Command::Release(_) | Command::Holds { .. });
    let client = &globals.client_for(if concerns_holds { Function::LegalHold } else { Function::RetentionManage })?;
    let output = globals.output;
    match command {
        Command::Schedule { version } => {
            let schedule = client.retention_schedule(v1::GetScheduleRequest { version: version.unwrap_or(0) }).await?;
            output.show(&Schedule::from(schedule), Schedule::to_text)
        }
        Command::SetTerm(args) => set_term(globals, client, args).await,
        Command::Hold(args) => change_hold(globals, client, args, false).await,
        Command::Release(args) => change_hold(globals, client, args, true).await,
        Command::Holds { record, matter } => {
            let holds = holds(client, record.unwrap_or_default(), matter.unwrap_or_default()).await?;
            output.show(&Rows::of(holds), |it| Hold::table(&it.rows))
        }
        Command::Preview { scope, list } => {
            output.show(&purge::preview(client, &scope, list as usize).await?, |it| it.to_text())
        }
        Command::Purge(args) => purge::run(globals, client, args).await,
        Command::Stop { number, once } => {
            let request_id = once.id(client);
            let answer = client.stop_purge(v1::StopPurgeRequest { request_id: request_id.clone(), number }).await?;
            show_change(globals, answer, request_id, format!("purge {number} is stopping"))
        }
        Command::Certificates { up_to } => {
            let request = v1::ListPurgeCertificatesRequest { up_to: up_to.unwrap_or(0), page_size: 100 };
            output.show(&Rows::of(client.purge_certificates(request).await?.certificates), |it| {
                Certificate::list(&it.rows)
            })
        }
        Command::Keys => {
            let keys = client.expired_keys(v1::ListExpiredKeysRequest {}).await?.keys;
            output.show(&Rows::of(keys), |it| ExpiredKey::table(&it.rows))
        }
        Command::DestroyKey { key, withdraw, yes, why: Why { reason, once } } => {
            if !yes && !withdraw {
                confirm(&format!("Destroy key {key}? This cannot be undone."))?;
            }
            let request_id = once.id(client);
            let request = v1::DestroyKeyRequest { request_id: request_id.clone(), key, withdraw, reason };
            let done = if withdraw { "is kept" } else { "is being destroyed; see `portcullis record retention keys`" };
            show_change(globals, client.destroy_key(request).await?, request_id, format!("key {key} {done}"))
        }
    }
}

fn show_change(
    globals: &Globals,
    answer: v1::ChangeResponse,
    request_id: String,
    done: String,
) -> Result<(), CliError> {
    globals.output.show(&Change::new(answer, request_id), |change| match change.change.as_str() {
        "submitted" => "requested: another person must run the same command".into(),
        _ => done,
    })
}

async fn set_term(globals: &Globals, client: &Client, args: SetTerm) -> Result<(), CliError> {
    let SetTerm { class, years, days, owner, expected_version, why: Why { reason, once } } = args;
    let expected_version = match expected_version {
        Some(version) => version,
        None => client.retention_schedule(v1::GetScheduleRequest::default()).await?.version,
    };
    let (request_id, owner) = (once.id(client), owner.unwrap_or_default());
    let request =
        v1::SetTermRequest { request_id: request_id.clone(), expected_version, class, owner, years, days, reason };
    let answer = client.set_term(request).await?;
    let done = format!("schedule version {} is in force", answer.version);
    show_change(globals, answer, request_id, done)
}

async fn change_hold(globals: &Globals, client: &Client, args: HoldArgs, release: bool) -> Result<(), CliError> {
    let HoldArgs { record, matter, why: Why { reason, once } } = args;
    let (request_id, state) =
        (once.id(client), format!("{} for {matter}", if release { "no longer held" } else { "held" }));
    let account = record.starts_with("account:").then(|| record.clone());
    let request = v1::ChangeLegalHoldRequest { request_id: request_id.clone(), record, matter, release, reason };
    let answer = client.change_legal_hold(request).await?;
    let done = format!("{} is {state}", account.as_ref().unwrap_or(&answer.id));
    show_change(globals, answer, request_id, done)
}

async fn holds(client: &Client, record: String, matter: String) -> Result<Vec<v1::LegalHold>, CliError> {
    let (mut request, mut holds) = (v1::ListLegalHoldsRequest { record, matter, ..Default::default() }, Vec::new());
    loop {
        let page = client.legal_holds(request.clone()).await?;
        holds.extend(page.holds);
        request.page_token = page.next_page_token;
        if request.page_token.is_empty() {
            return Ok(holds);
        }
    }
}
