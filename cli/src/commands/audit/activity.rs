//! `audit activity`: a report of everything that one user did in a period (F61).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use cli_base::error::CliError;
use model::access::function::Function;
use model::audit::repeats::{Answer, Repeat, Repeats};
use model::base::ids::{GroupId, from_hex};
use model::base::time::UnixMillis;
use serde::Serialize;
use verify::hash;

use super::search::{Events, Question};
use crate::context::Globals;
use crate::view::event::Event;
use crate::view::place_of;

/// Flags of `audit activity`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// User to report on.
    user: String,
    /// Only this audit group [default: all].
    #[arg(long)]
    group: Option<GroupId>,
    /// Recorded at that time or later: YYYY-MM-DD, or RFC 3339.
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Recorded before that time.
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
}

const HELP: &str = "\
Lists sessions with their stations, times and actions, refused requests, search terms, and records found, denied or
changed. A response logged twice after a retry counts once. This request is itself audited, visibly to auditors but
not to the user concerned.

JSON:
{\"user\",\"since\",\"until\",\"events\",\"first\",\"last\",\"kinds\":{KIND:N},\"sessions\":[{\"session\",\"port\",\"first\",\"last\",
\"events\",\"kinds\",\"refused\"}],\"refused\":[{\"index\",\"at\",\"kind\",\"code\"}],\"asked\":[{\"field\",\"value\",\"times\"}],
\"found\":[{\"id\",\"times\"}],\"denied\":[{\"id\",\"times\"}],\"changed\":[{\"id\",\"change\",\"index\"}]}. 

Use `audit search --user` to list the underlying events and `audit prove` to prove them.

Example:
  portcullis audit activity officer --since 2026-11-01 --until 2026-12-01";

/// The query fields that identify a subject.
const QUERY_FIELDS: [&str; 11] = [
    "name",
    "birth_date",
    "document",
    "documents",
    "number",
    "plate",
    "registration",
    "rfid",
    "mrz",
    "of_name",
    "of_number",
];

/// A user's activity.
#[derive(Debug, Default, Serialize)]
pub struct Activity {
    user: String,
    since: Option<String>,
    until: Option<String>,
    events: u64,
    first: Option<String>,
    last: Option<String>,
    kinds: BTreeMap<String, u64>,
    sessions: Vec<SessionActivity>,
    refused: Vec<RefusedAct>,
    asked: Vec<QueriedValue>,
    found: Vec<Found>,
    /// Records that the user requested and may not see.
    denied: Vec<Found>,
    changed: Vec<Changed>,
    #[serde(skip)]
    query_counts: BTreeMap<(String, String), u64>,
    #[serde(skip)]
    found_times: BTreeMap<String, u64>,
    #[serde(skip)]
    denied_times: BTreeMap<String, u64>,
    #[serde(skip)]
    answers: Repeats,
}

#[derive(Debug, Serialize)]
struct SessionActivity {
    /// None for events outside any session, such as refused sign-ons.
    session: Option<String>,
    port: String,
    first: String,
    last: String,
    events: u64,
    kinds: BTreeMap<String, u64>,
    refused: u64,
}

#[derive(Debug, Serialize)]
struct RefusedAct {
    /// The audit group that the index refers to; absent for `audit-0`.
    #[serde(skip_serializing_if = "Option::is_none")]
    group: Option<String>,
    index: u64,
    at: String,
    kind: String,
    code: Option<String>,
}

#[derive(Debug, Serialize)]
struct QueriedValue {
    field: String,
    value: String,
    times: u64,
}

#[derive(Debug, Serialize)]
struct Found {
    id: String,
    times: u64,
}

#[derive(Debug, Serialize)]
struct Changed {
    id: String,
    change: String,
    /// The audit group that the index refers to; absent for `audit-0`.
    #[serde(skip_serializing_if = "Option::is_none")]
    group: Option<String>,
    index: u64,
}

/// The digest of the event's answer, if any. It is salted, so it identifies one answer.
fn answer(event: &Event) -> Option<Answer> {
    Some(Answer {
        index: event.index,
        recorded: UnixMillis::read("recorded_at", &event.recorded_at).ok()?,
        id: from_hex(&event.id)?.try_into().ok()?,
        content: hash(event.answer_sha256.as_deref()?)?,
    })
}

impl Activity {
    fn take(&mut self, event: Event) {
        if answer(&event).is_some_and(|answer| matches!(self.answers.take(&answer), Repeat::Again(_))) {
            return;
        }
        self.events += 1;
        self.first.get_or_insert_with(|| event.recorded_at.clone());
        self.last = Some(event.recorded_at.clone());
        *self.kinds.entry(event.kind.clone()).or_default() += 1;
        let refused = event.verdict == "refused" || event.verdict == "failed";
        let same = |one: &&mut SessionActivity| one.session == event.session && one.port == event.port;
        let session = match self.sessions.iter_mut().find(same) {
            Some(session) => session,
            None => {
                self.sessions.push(SessionActivity {
                    session: event.session.clone(),
                    port: event.port.clone(),
                    first: event.recorded_at.clone(),
                    last: String::new(),
                    events: 0,
                    kinds: BTreeMap::new(),
                    refused: 0,
                });
                let last = self.sessions.len() - 1;
                &mut self.sessions[last]
            }
        };
        session.last = event.recorded_at.clone();
        session.events += 1;
        session.refused += u64::from(refused);
        *session.kinds.entry(event.kind.clone()).or_default() += 1;
        if refused {
            let (at, kind) = (event.recorded_at.clone(), event.kind.clone());
            self.refused.push(RefusedAct {
                group: event.group.clone(),
                index: event.index,
                at,
                kind,
                code: event.code.clone(),
            });
        }
        for term in event.terms.iter().filter(|term| QUERY_FIELDS.contains(&term.field.as_str())) {
            *self.query_counts.entry((term.field.clone(), term.value.clone())).or_default() += 1;
        }
        let found = event.results.iter().map(|result| &result.id).chain(&event.records_shown);
        let found: BTreeSet<&str> = found.map(String::as_str).collect();
        for id in found {
            *self.found_times.entry(id.to_string()).or_default() += 1;
        }
        for denied in event.denied {
            *self.denied_times.entry(denied.id).or_default() += 1;
        }
        for changed in event.changes {
            self.changed.push(Changed {
                id: changed.id,
                change: changed.change,
                group: event.group.clone(),
                index: event.index,
            });
        }
    }

    fn finish(mut self) -> Self {
        let counts = std::mem::take(&mut self.query_counts).into_iter();
        self.asked = counts.map(|((field, value), times)| QueriedValue { field, value, times }).collect();
        self.asked.sort_by_key(|queried| std::cmp::Reverse(queried.times));
        self.found = most_often_first(std::mem::take(&mut self.found_times));
        self.denied = most_often_first(std::mem::take(&mut self.denied_times));
        self
    }

    fn to_text(&self) -> String {
        let kinds = |kinds: &BTreeMap<String, u64>| {
            kinds.iter().map(|(kind, times)| format!("{times} {kind}")).collect::<Vec<_>>().join(", ")
        };
        let when = |time: &Option<String>, otherwise: &str| time.clone().unwrap_or_else(|| otherwise.to_string());
        let mut text = format!(
            "Activity of {} from {} to {}: {} events\n",
            self.user,
            when(&self.since, "the beginning of the log"),
            when(&self.until, "now"),
            self.events
        );
        let _ = writeln!(text, "  {}", if self.kinds.is_empty() { "nothing".to_string() } else { kinds(&self.kinds) });
        for session in &self.sessions {
            let name =
                session.session.as_deref().map_or("outside any session".to_string(), |name| format!("session {name}"));
            let _ = writeln!(
                text,
                "\n{name} at {}: {} to {}, {} events, {} refused\n  {}",
                session.port,
                session.first,
                session.last,
                session.events,
                session.refused,
                kinds(&session.kinds)
            );
        }
        let mut part = |title: &str, lines: Vec<String>| {
            if !lines.is_empty() {
                let _ = writeln!(text, "\n{title}");
                for line in lines {
                    let _ = writeln!(text, "  {line}");
                }
            }
        };
        let refused = self.refused.iter().map(|refused| {
            let place = place_of(refused.group.as_deref(), refused.index);
            format!("{place:>8}  {}  {} {}", refused.at, refused.kind, refused.code.as_deref().unwrap_or(""))
        });
        part("Refused:", refused.collect());
        let asked = self
            .asked
            .iter()
            .map(|asked| format!("{:>5} times  {}  {}", asked.times, asked.field, asked.value.replace('\n', " ")));
        part("Asked about:", asked.collect());
        let records = |records: &[Found]| {
            records.iter().map(|record| format!("{:>5} times  {}", record.times, record.id)).collect::<Vec<_>>()
        };
        part("Records found (those visible to you):", records(&self.found));
        part("Records denied (those visible to you):", records(&self.denied));
        let changed = self.changed.iter().map(|changed| {
            format!("{:>8}  {} {}", place_of(changed.group.as_deref(), changed.index), changed.change, changed.id)
        });
        part("Changed:", changed.collect());
        text
    }
}

fn most_often_first(times: BTreeMap<String, u64>) -> Vec<Found> {
    let mut found: Vec<Found> = times.into_iter().map(|(id, times)| Found { id, times }).collect();
    found.sort_by_key(|found| std::cmp::Reverse(found.times));
    found
}

/// Prints the report.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let Args { user, group, since, until } = args;
    let client = globals.client_for(Function::AuditRead)?;
    let filter = Question {
        group,
        user: Some(user.clone()),
        port: None,
        session: None,
        record: None,
        name: None,
        number: None,
        kind: Vec::new(),
        verdict: Vec::new(),
        since: since.clone(),
        until: until.clone(),
    };
    let mut activity = Activity { user, since, until, ..Activity::default() };
    let mut events = Events::of(&client, &filter, None).await?;
    while let Some(event) = events.next().await? {
        activity.take(event.into());
    }
    globals.output.show(&activity.finish(), Activity::to_text)
}

#[cfg(test)]
mod tests {
    use client::v1;

    use super::*;

    #[test]
    fn an_answer_logged_twice_is_counted_once() {
        let event = |index: u64, id: u8, answer: &str| {
            let terms = vec![v1::AuditTerm { field: "name".into(), value: "Ivan".into() }];
            let (recorded_at, id) = (UnixMillis(1_000 * index).rfc3339(), format!("{id:02x}").repeat(16));
            let (kind, answer_sha256) = ("query".to_string(), answer.repeat(32));
            Event::from(v1::AuditEvent { index, recorded_at, id, kind, answer_sha256, terms, ..Default::default() })
        };
        let mut activity = Activity::default();
        for event in [event(0, 1, "aa"), event(1, 2, "bb"), event(2, 1, "aa"), event(3, 3, ""), event(4, 3, "")] {
            activity.take(event);
        }
        let activity = activity.finish();
        assert_eq!(
            (activity.events, activity.asked[0].times),
            (4, 4),
            "events without an answer may be parts of a change, and all count"
        );
    }
}
