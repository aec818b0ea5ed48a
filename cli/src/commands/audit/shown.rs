//! `audit shown`: reconstructs from an audit event what an officer was shown, and checks it against the event's digest.

use batch::answer::Answer;
use batch::answer::verdict::Advised;
use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, v1};
use model::access::function::Function;
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use prost::Message;
use serde::Serialize;

use super::group_of_event;
use super::search::{Events, Question};
use crate::context::Globals;
use crate::view::event::Event;
use crate::view::policy::Policies;
use crate::view::primary::AdvisedInspection;
use crate::view::record::Record;

/// Flags of `audit shown`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP, group(clap::ArgGroup::new("which").required(true)))]
pub struct Args {
    /// Only this audit group; required with an index if the cluster has several.
    #[arg(long)]
    group: Option<GroupId>,
    /// The receipt that came with the answer.
    #[arg(long, value_name = "RECEIPT", group = "which")]
    receipt: Option<String>,
    /// The index of its event in the log.
    #[arg(long, value_name = "N", group = "which")]
    index: Option<u64>,
    /// Responses shown at this port during the minute given by --at.
    #[arg(long, value_name = "PORT", requires = "at", group = "which")]
    port: Option<String>,
    /// Any time within the minute, such as 2026-11-28T08:15:00Z.
    #[arg(long, value_name = "TIME", requires = "port")]
    at: Option<String>,
    /// Only responses shown to this user.
    #[arg(long, value_name = "USER", requires = "port")]
    user: Option<String>,
}

const HELP: &str = "\
Rebuilds a response from the query and record versions in its audit event, using the matching policies of that time.
Later changes to the records have no effect. The result is compared with the logged digest:
  same          identical to the original response
  different     not identical; the reason is shown if known
  not-compared  cannot be fully rebuilt, for example because you can no longer see a record
Queries, inspections and record reads are rebuilt; otherwise only the event is shown. This request is itself audited.

JSON, one response per line:
{\"event\",\"answer\":{}|null,\"inspection\":{}|null,\"record\":{}|null,\"policies\":{}|null,\"compared\",\"reason\"}.
The first five fields use the formats of `audit tail`, `screen`, `primary inspect`, `lookout get` and `matcher
policies`.

Examples:
  portcullis audit shown --receipt 2a6b3072d9c055079f2554d6061ee55d6f132dbcfc6f30450478dc45dd7e3ada
  portcullis audit shown --port 2404 --at 2026-11-28T08:15:00Z --user officer";

const MINUTE_MS: u64 = 60_000;
/// The longest delay between a query and its event, which is the deadline of a call.
const RECORDED_WITHIN_MS: u64 = model::base::limits::DEADLINE_MAX_MS;
/// The clock skew allowed between the nodes and the log.
const CLOCKS_DIFFER_MS: u64 = 5_000;

/// What was shown.
#[derive(Debug, Serialize)]
struct Shown {
    event: Event,
    answer: Option<Advised<Answer>>,
    inspection: Option<AdvisedInspection>,
    record: Option<Record>,
    policies: Option<Policies>,
    compared: String,
    reason: Option<String>,
}

impl From<v1::ShownResponse> for Shown {
    fn from(message: v1::ShownResponse) -> Self {
        let v1::ShownResponse { event, screen, inspection, record, policies, compared, reason, audit: _ } = message;
        let inspection = v1::InspectResponse::decode(&inspection[..]).ok().filter(|_| !inspection.is_empty());
        Self {
            event: event.unwrap_or_default().into(),
            answer: screen.map(Advised::from),
            inspection: inspection.map(|inspection| AdvisedInspection::new(inspection, &[])),
            record: record.map(Record::from),
            policies: policies.map(Policies::from),
            compared,
            reason: Some(reason).filter(|reason| !reason.is_empty()),
        }
    }
}

impl Shown {
    fn to_text(&self) -> String {
        let reason = self.reason.as_deref().unwrap_or_default();
        let compared = match self.compared.as_str() {
            "same" => "This is what was shown: it has the digest that the event holds.".to_string(),
            "different" => format!("THIS IS NOT WHAT WAS SHOWN, but a reconstruction: {reason}."),
            _ => format!("Not compared with what was shown: {reason}."),
        };
        let shown = self.answer.as_ref().map(Advised::to_text).or(self.record.as_ref().map(Record::to_text));
        let shown = shown.or(self.inspection.as_ref().map(|inspection| inspection.to_text()));
        let shown = shown.map(|shown| format!("\n\n{}", shown.trim_end())).unwrap_or_default();
        format!("{}{shown}\n\n{compared}", self.event.to_text())
    }
}

/// Prints what was shown.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let client = globals.client_for(Function::AuditRead)?;
    let Args { group, receipt, index, port, at, user } = args;
    let Some((port, at)) = port.zip(at) else {
        let (group, receipt) = (group_of_event(&client, group, index).await?, receipt.unwrap_or_default());
        return show(globals, &client, v1::ShownRequest { group, receipt, index }).await;
    };
    let minute = UnixMillis::read("--at", &at)?.0 / MINUTE_MS * MINUTE_MS;
    let (from, to) = (UnixMillis(minute), UnixMillis(minute + MINUTE_MS));
    let filter = Question {
        group,
        user,
        port: Some(port),
        session: None,
        record: None,
        name: None,
        number: None,
        kind: vec!["query".into(), "inspect".into(), "batch-row".into(), "record-view".into()],
        verdict: vec!["answered".into()],
        since: Some(from.before(CLOCKS_DIFFER_MS).rfc3339()),
        until: Some(to.after(RECORDED_WITHIN_MS + CLOCKS_DIFFER_MS).rfc3339()),
    };
    let (mut events, mut any) = (Events::of(&client, &filter, None).await?, false);
    while let Some(v1::AuditEvent { group, index, at, .. }) = events.next().await? {
        if (from..to).contains(&UnixMillis::read("at", &at)?) {
            any = true;
            show(globals, &client, v1::ShownRequest { group, receipt: String::new(), index: Some(index) }).await?;
        }
    }
    if !any {
        note(format!("nothing was shown there between {} and {}", from.rfc3339_seconds(), to.rfc3339_seconds()));
    }
    Ok(())
}

async fn show(globals: &Globals, client: &Client, message: v1::ShownRequest) -> Result<(), CliError> {
    globals.output.show(&Shown::from(client.shown(message).await?), Shown::to_text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reconstruction_that_differs_from_the_original_answer_is_marked() {
        let shown = |compared: &str, reason: &str| {
            let event = Some(v1::AuditEvent { kind: "query".into(), ..Default::default() });
            let (compared, reason) = (compared.to_string(), reason.to_string());
            let screen = Some(v1::ScreenResponse::default());
            Shown::from(v1::ShownResponse { event, screen, compared, reason, ..Default::default() })
        };
        assert!(shown("same", "").to_text().ends_with("has the digest that the event holds."));
        let different = shown("different", "a reason").to_text();
        assert!(different.ends_with("THIS IS NOT WHAT WAS SHOWN, but a reconstruction: a reason."), "{different}");
        assert!(different.contains("No lookout found."), "{different}");
        assert!(shown("not-compared", "a reason").to_text().ends_with("Not compared with what was shown: a reason."));
        let json = cli_base::output::json(&shown("same", "")).expect("encodes");
        assert!(json.ends_with(r#""record":null,"policies":null,"compared":"same","reason":null}"#), "{json}");
    }
}
