//! The oracles, each in a file named after the promise that it checks. Invariants are checked as the run proceeds
//! (`crate::monitor`); properties of the whole history are checked here, after the run.

mod append_only_audit;
mod archived;
mod available;
pub mod bounds;
mod case_log;
mod complete;
pub mod corrections;
pub mod dated;
mod deadlines;
mod documents;
mod durable;
mod encounters;
mod evidence;
mod exactly_once;
mod harvested;
mod healthy;
mod islands;
mod linearizable;
mod links;
mod live;
mod moved;
mod no_false_clear;
mod no_missed_lookout;
mod no_unaudited_answer;
mod no_unauthorised_byte;
mod notices;
mod outbox_once;
mod overridden;
mod papers;
mod placed;
mod ports;
mod privileges;
mod readmitted;
mod removed;
mod restored;
mod retained;
mod same_answer;
mod same_state;
mod sealed;
mod self_tested;
mod severity;
mod signed;
mod signed_on;
mod suspended;
mod trusted;
mod two_people;
mod two_worlds;
mod withdrawn;

use std::collections::BTreeMap;

use model::base::codec::{self, Stored};
use model::base::ids::RecordId;
use model::keys::seal::{Keyring, Scope};
use model::records::lookout::Lookout;
use model::records::record::StoredRecord;

use crate::drive::{FinalReplica, Run};
use crate::history::Operation;
use crate::host::keyring;
use crate::monitor::{Seen, Violation};

pub use evidence::Evidence;
pub use privileges::Privileges;

/// A finished run, as the oracles see it.
pub struct Case<'a> {
    pub run: &'a Run,
    pub seen: &'a Seen,
    pub operations: &'a [Operation],
    /// The keys for decrypting stored data.
    pub keyring: &'a Keyring,
    /// The content of every lookout version that could be decrypted.
    pub lookouts: &'a BTreeMap<(RecordId, u64), Lookout>,
    /// The audit events that belong to the clients' answers.
    pub evidence: &'a Evidence,
    /// The history of accounts and privileges in the directory.
    pub privileges: &'a Privileges,
}

impl Case<'_> {
    /// A record's content, if it can be decrypted and is of this kind.
    pub(crate) fn opened<T: Stored>(&self, record: &StoredRecord) -> Option<T> {
        opened(self.keyring, record)
    }

    /// Whether an answer's log positions determine its content. They do not if the answer is partial and any slot has
    /// moved, since a missing group may have held those slots.
    fn follows_from_positions(&self, event: &evidence::Event) -> bool {
        event.payload.partial.is_none() || self.seen.adoptions.is_empty()
    }

    /// Whether a replica has applied its group's whole log, and has no injected damage.
    pub(crate) fn is_whole(&self, replica: &FinalReplica) -> bool {
        let committed = self.seen.committed.get(&replica.group).copied().unwrap_or(0);
        replica.status.applied >= committed && !self.seen.damaged(replica.node, replica.group)
    }
}

/// An oracle's findings: the time and description of each violation.
type Findings = Vec<(u64, String)>;

type Judge = fn(&Case<'_>) -> Findings;

/// Checks a run against all promises. Violations found during the run come first.
pub fn judge(run: &Run) -> Vec<Violation> {
    let mut violations = run.violations();
    if !violations.is_empty() {
        // The run was aborted, so anything missing afterwards is meaningless.
        return violations;
    }
    let found = [("Healthy", healthy::judge(run)), ("Grown", Vec::from_iter(run.two_voters.clone()))];
    for (promise, found) in found {
        violations.extend(found.into_iter().take(5).map(|(at_ms, what)| Violation { promise, at_ms, what }));
    }
    if !run.world.family.has_all_oracles() {
        return violations;
    }
    let seen = run.monitor.seen();
    let operations = run.history.operations();
    let keyring = match keyring().with(seen.data_keys.values()) {
        Ok(keyring) => keyring,
        Err(error) => {
            let what = format!("a data encryption key cannot be unwrapped: {error}");
            return vec![Violation { promise: "Sealed", at_ms: run.trace.now_ms(), what }];
        }
    };
    let lookouts = seen.versions.iter().filter_map(|(key, it)| Some((*key, opened(&keyring, &it.record)?)));
    let lookouts: BTreeMap<(RecordId, u64), Lookout> = lookouts.collect();
    let evidence = Evidence::gather(&seen, &operations, &keyring);
    let privileges = Privileges::gather(&seen.privileges);
    let case = Case {
        run,
        seen: &seen,
        operations: &operations,
        keyring: &keyring,
        lookouts: &lookouts,
        evidence: &evidence,
        privileges: &privileges,
    };
    let oracles: [(&'static str, Judge); _] = [
        ("SameState", same_state::judge),
        ("Durable", durable::judge),
        ("Sealed", sealed::judge),
        ("AppendOnlyAudit", append_only_audit::judge),
        ("Archived", archived::judge),
        ("NoUnauditedAnswer", no_unaudited_answer::judge),
        ("NoUnauthorisedByte", no_unauthorised_byte::judge),
        ("Suspended", suspended::judge),
        ("Harvested", harvested::judge),
        ("Signed", signed::judge),
        ("SignedOn", signed_on::judge),
        ("Linearizable", linearizable::judge),
        ("NoMissedLookout", no_missed_lookout::judge),
        ("TwoPeople", two_people::judge),
        ("TwoWorlds", two_worlds::judge),
        ("Overridden", overridden::judge),
        ("SameAnswer", same_answer::judge),
        ("Deadlines", deadlines::judge),
        ("ExactlyOnce", exactly_once::judge),
        ("Encounters", encounters::judge),
        ("Corrections", corrections::judge),
        ("OutboxOnce", outbox_once::judge),
        ("Islands", islands::judge),
        ("Ports", ports::judge),
        ("Airport", crate::topics::airport::judge),
        ("Documents", documents::judge),
        ("Links", links::judge),
        ("Moved", moved::judge),
        ("Placed", placed::judge),
        ("Readmitted", readmitted::judge),
        ("Removed", removed::judge),
        ("Complete", complete::judge),
        ("NoFalseClear", no_false_clear::judge),
        ("Withdrawn", withdrawn::judge),
        ("Fed", crate::topics::feeds::judge),
        ("Vetted", crate::topics::vetting::judge),
        ("Proposed", crate::topics::proposals::judge),
        ("Pointers", crate::topics::pointers::judge),
        ("Indexed", crate::topics::names::judge),
        ("Arranged", crate::topics::arrivals::judge),
        ("Acknowledged", crate::topics::alerts::judge),
        ("Cleared", crate::topics::cleared_matches::judge),
        ("Papers", papers::judge),
        ("Trusted", trusted::judge),
        ("Restored", restored::judge),
        ("Retained", retained::judge),
        ("CaseLog", case_log::judge),
        ("Notices", notices::judge),
        ("Dated", dated::judge),
        ("Available", available::judge),
        ("Live", live::judge),
        ("Bounded", bounds::judge),
        ("SelfTested", self_tested::judge),
    ];
    for (promise, judge) in oracles {
        // These oracles need a cluster that has settled. If the run did not recover, skip them: `Live` reports that.
        if !run.closed && matches!(promise, "SameState" | "OutboxOnce" | "Links" | "Moved" | "Notices" | "Islands") {
            continue;
        }
        let found = judge(&case).into_iter().take(5);
        violations.extend(found.map(|(at_ms, what)| Violation { promise, at_ms, what }));
    }
    violations
}

fn opened<T: Stored>(keyring: &Keyring, record: &StoredRecord) -> Option<T> {
    let plain = keyring.open(Scope::Record(record.header.dataset, record.header.id), &record.sealed).ok()?;
    codec::decode(&plain).ok()
}
