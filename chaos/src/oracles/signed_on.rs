//! SignedOn: a one-time code starts at most one session, however many nodes receive it at once, and exactly one while
//! the cluster is healthy (T11). After enough failures on any nodes, a password is locked until the user's control
//! officer unlocks it (T12).

use std::collections::{BTreeMap, BTreeSet};

use model::access::people::credential::failures_max;
use model::access::people::{Credential, LogOnFault, Party};
use model::access::principal::Category;
use model::access::session::{LogOnPath, Session};
use model::audit::event::{EventHeader, EventKind, Verdict};
use model::base::codec;
use model::base::error::RefusalCode;
use model::base::ids::UserId;
use model::base::time::UnixMillis;
use model::crypto::totp::{WINDOW_STEPS, step_of};

use super::available::{SKEW_MS, steady_time};
use super::{Case, Findings};
use crate::clock::EPOCH_MS;
use crate::history::{Call, Operation};
use crate::people;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    if !case.run.world.passwords {
        return found;
    }
    found.extend(codes_accepted_twice(case));
    found.extend(codes_never_accepted(case));
    found.extend(unrequested_sessions(case));
    found.extend(log_ons_despite_lock(case));
    found
}

/// The time step of the one-time code that a log-on with the right password presented.
fn code(operation: &Operation) -> Option<u64> {
    match operation.call {
        Call::LogOn { step, right: true, .. } => Some(step),
        _ => None,
    }
}

/// Codes that were accepted twice.
fn codes_accepted_twice(case: &Case<'_>) -> Findings {
    let mut accepted: BTreeMap<u64, usize> = BTreeMap::new();
    let mut found = Vec::new();
    for (number, operation) in case.operations.iter().enumerate() {
        let Some(step) = code(operation).filter(|_| operation.answer().is_some()) else { continue };
        if let Some(first) = accepted.insert(step, number) {
            found.push((operation.begun_ms, format!("log-ons {first} and {number} were let in by one code")));
        }
    }
    found
}

/// Codes that were never accepted, although the receiving nodes were healthy and the password was not locked.
fn codes_never_accepted(case: &Case<'_>) -> Findings {
    let mut shown: BTreeMap<u64, Vec<&Operation>> = BTreeMap::new();
    for operation in case.operations {
        if let Some(step) = code(operation) {
            shown.entry(step).or_default().push(operation);
        }
    }
    let mut found = Vec::new();
    for (step, shown) in shown {
        let refused = |operation: &&Operation| {
            operation.error().is_some_and(|error| error.code == RefusalCode::LogOnRefused.code())
        };
        if shown.iter().all(refused) && shown.iter().all(|operation| must_be_accepted(case, operation, step)) {
            let at = shown.first().map_or(0, |first| first.begun_ms);
            found.push((at, format!("the code of {step} was shown {} times and let nobody in", shown.len())));
        }
    }
    found
}

/// Whether the node that received a code must accept it.
fn must_be_accepted(case: &Case<'_>, operation: &Operation, step: u64) -> bool {
    let (Call::LogOn { node, .. }, Some((_, ended, _))) = (&operation.call, &operation.ended) else { return false };
    let near = |ms: u64| step_of(UnixMillis(EPOCH_MS + ms)).abs_diff(step) <= WINDOW_STEPS;
    let is_unlocked = || {
        let moments = case.seen.privileges.iter().take_while(|moment| moment.at_ms <= *ended);
        let rows = moments.flat_map(|moment| moment.rows.iter().map(move |(key, row)| (moment.at_ms, key, row)));
        let credential_rows = rows.filter(|(_, key, _)| key.first() == Some(&0x72));
        let read =
            |(at, _, row): (u64, _, &Option<Vec<u8>>)| Some((at, codec::decode::<Credential>(row.as_ref()?).ok()?));
        let credentials: Vec<(u64, Credential)> = credential_rows.filter_map(read).collect();
        // The state at the start of the call, and any changes during it.
        let from = credentials.partition_point(|(at, _)| *at <= operation.begun_ms).saturating_sub(1);
        !credentials.is_empty() && credentials[from..].iter().all(|(_, it)| it.locked.is_none())
    };
    steady_time(case, operation).is_some_and(|steady| steady.well.contains(node))
        && near(operation.begun_ms.saturating_sub(SKEW_MS))
        && near(ended + SKEW_MS)
        && is_unlocked()
}

/// Checks that the directory has no more password sessions than distinct codes were submitted. The bound is not the
/// number of acknowledged log-ons, since a successful log-on may lose its response.
fn unrequested_sessions(case: &Case<'_>) -> Findings {
    let mut begun: BTreeMap<[u8; 32], u64> = BTreeMap::new();
    for moment in &case.seen.privileges {
        let put = moment.rows.iter().filter(|(key, _)| key.first() == Some(&0x70)).filter_map(|(_, row)| row.as_ref());
        for session in put.filter_map(|row| codec::decode::<Session>(row).ok()) {
            if session.path == LogOnPath::Password {
                begun.entry(session.handle).or_insert(moment.at_ms);
            }
        }
    }
    let shown: BTreeSet<u64> = case.operations.iter().filter_map(code).collect();
    let more = begun.len() > shown.len();
    let last = begun.values().max().filter(|_| more);
    last.map(|at| (*at, format!("{} sessions were begun by {} codes", begun.len(), shown.len()))).into_iter().collect()
}

/// What an audit event says about the clerk's password log-on. `Opened` means that the password was set or unlocked,
/// which resets the count of failures.
enum LogOnEvent {
    Failed,
    LetIn,
    Opened,
}

fn log_on_event(header: &EventHeader, clerk: &UserId) -> Option<LogOnEvent> {
    let is_by_clerk = header.user == clerk.as_str();
    let account = Party::User(clerk.clone()).object();
    let changed = header.verdict() == Some(Verdict::Changed);
    match header.kind()? {
        EventKind::LogOn if is_by_clerk && changed => Some(LogOnEvent::LetIn),
        EventKind::PasswordSet if is_by_clerk && changed => Some(LogOnEvent::Opened),
        EventKind::Unlock if header.changes.iter().any(|changed| changed.id == account.0) => Some(LogOnEvent::Opened),
        EventKind::LogOn | EventKind::PasswordSet if is_by_clerk => {
            let fault = LogOnFault::from_code(header.code.as_deref()?)?;
            fault.counts().then_some(LogOnEvent::Failed)
        }
        _ => None,
    }
}

/// Log-ons that succeeded after enough failures to lock the password. Events are checked in the order of the
/// directory's entries: the outbox keeps order only within one queue, so the audit log's order may differ.
fn log_ons_despite_lock(case: &Case<'_>) -> Findings {
    let Ok(clerk) = UserId::new(people::CLERK) else { return Vec::new() };
    let (mut events, mut failures, mut found) = (BTreeMap::new(), 0, Vec::new());
    for event in case.evidence.events().filter(|event| event.group == model::audit::groups::FIRST) {
        let (Some(kind), index) = (log_on_event(&event.leaf.header, &clerk), event.leaf.index) else { continue };
        match case.seen.directory_entry_of(event.leaf.header.id) {
            Some(entry) => drop(events.insert((entry, index), (event, kind))),
            None => found.push((event.applied_ms, format!("sign-on event {index} has no entry in the directory"))),
        }
    }
    if !events.keys().is_sorted_by_key(|(_, index)| *index) {
        case.run.trace.mark("sign-on events are audited out of order");
    }
    for ((_, index), (event, kind)) in events {
        match kind {
            LogOnEvent::Failed => failures += 1,
            LogOnEvent::Opened => failures = 0,
            LogOnEvent::LetIn if failures >= failures_max(Category::General) => {
                let what = format!("event {index}: a password log-on succeeded after {failures} failures");
                found.push((event.applied_ms, what));
            }
            LogOnEvent::LetIn => failures = 0,
        }
    }
    found
}
