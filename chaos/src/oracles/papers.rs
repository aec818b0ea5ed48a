//! Visas and stays: no lane says GO to the holder of a revoked visa once the revocation must have reached its node. An
//! overstay is shown, or the answer says that it has a gap. The twin of such a traveller gets neither finding. A
//! traveller whose revoked visa was replaced by a later one is not referred for it, provided that the later visa could
//! be read.
//!
//! A revocation must have reached a core node if it was acknowledged longer ago than the maximum staleness. A port may be
//! offline, so it counts as knowing the revocation only if one of its own answers showed it at least that long ago.
//!
//! I-94s of the previous release: the indexing of each one's slot ends after the feature level is raised. From then on
//! its overstay is shown under a new passport and another spelling, or the answer has a gap.

use model::records::case::{self, CaseKey};
use model::records::record::{RecordHeader, RecordKind, StoredRecord};

use super::complete::known_before_ms;
use super::{Case, Findings};
use crate::history::{Answer, Call, Operation};
use crate::topics::papers::{
    ENTER, GAP, INSPECT, OLD_STAY_FOUND, OLD_STAYS, OVERSTAY_FOUND, OVERSTAYER, REFERRED, REFERRED_WITH_A_GAP,
    REISSUED, REVOKED, SUPERSEDED, TWINS, call, is_in,
};
use crate::workload::operator::Order;

const VISA_REVOKED: &str = "visa-revoked";
const OPEN_OVERSTAY: &str = "open-overstay";
/// The time for indexing after the feature level is raised. A run that recovers and ends sooner is not judged on it.
const INDEXING_MS: u64 = 15_000;

/// An inspection that was answered.
struct Inspection<'a> {
    node: u64,
    ended_ms: u64,
    /// What was acknowledged before this time has reached a connected node.
    known_ms: u64,
    words: &'a [String],
}

impl Inspection<'_> {
    fn has(&self, word: &str) -> bool {
        self.words.iter().any(|it| it == word)
    }
}

fn answered(operation: &Operation) -> Option<(u64, &Answer)> {
    let (_, at_ms, result) = operation.ended.as_ref()?;
    Some((*at_ms, result.as_ref().ok()?))
}

fn inspections<'a>(case: &'a Case<'_>, name: &str) -> Vec<Inspection<'a>> {
    let (wanted, mut all) = (call(INSPECT, name), Vec::new());
    for operation in case.operations.iter().filter(|it| it.call == wanted) {
        if let (Some((ended_ms, Answer::Words(words))), Some(node)) = (answered(operation), operation.node) {
            all.push(Inspection { node, ended_ms, known_ms: known_before_ms(case, operation, node), words });
        }
    }
    all
}

/// When a call was first acknowledged, if ever.
fn acknowledged_ms(case: &Case<'_>, wanted: &Call) -> u64 {
    case.operations.iter().filter(|it| it.call == *wanted).find_map(answered).map_or(u64::MAX, |(at_ms, _)| at_ms)
}

/// When a holder's record was acknowledged, if ever.
fn entered_ms(case: &Case<'_>, name: &str) -> u64 {
    acknowledged_ms(case, &call(ENTER, name))
}

fn holder_of(case: &Case<'_>, record: &StoredRecord) -> Option<case::Person> {
    if record.header.kind != RecordKind::I94 {
        return None;
    }
    case.opened::<case::Case>(record)?.people.into_iter().next()
}

/// The header that indexing gives an I-94 of the previous release. None for any other record.
pub(super) fn indexed_header(case: &Case<'_>, record: &StoredRecord) -> Option<RecordHeader> {
    let token = case.keyring.case(&CaseKey::traveller(&holder_of(case, record)?.family_way()?));
    let mut header = record.header.clone();
    let at = header.tokens.binary_search(&token).err()?;
    header.tokens.insert(at, token);
    Some(header)
}

fn judge_old_stays(case: &Case<'_>) -> Findings {
    let (run, mut found, now) = (case.run, Findings::new(), case.run.trace.now_ms());
    let raised_ms = acknowledged_ms(case, &Call::Operate { what: format!("{:?}", Order::RaiseLevel) });
    for ((id, _), seen) in case.seen.unpurged().filter(|(_, seen)| indexed_header(case, &seen.record).is_some()) {
        let Some(&indexed_ms) = case.seen.stays_indexed.get(&id.slot()) else {
            if run.closed && raised_ms.saturating_add(INDEXING_MS) < now {
                found.push((now, format!("I-94 {id} is not indexed, though the level was raised at {raised_ms} ms")));
            }
            continue;
        };
        let holder = holder_of(case, &seen.record).unwrap_or_default();
        let Some((_, name)) = OLD_STAYS.into_iter().find(|(stored, _)| *stored == holder.name) else { continue };
        for inspection in inspections(case, name).iter().filter(|it| indexed_ms < it.known_ms && !it.has(GAP)) {
            if inspection.has(OPEN_OVERSTAY) {
                run.trace.mark(OLD_STAY_FOUND);
            } else {
                let Inspection { node, ended_ms, words, .. } = inspection;
                found.push((*ended_ms, format!("node {node} missed the indexed I-94 {id} of {name}: {words:?}")));
            }
        }
    }
    found
}

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (run, mut found) = (case.run, Findings::new());
    if !is_in(&run.world) {
        return found;
    }
    if run.world.upgraded {
        return judge_old_stays(case);
    }
    let mut wrong = |inspection: &Inspection<'_>, name: &str, what: &str| {
        found
            .push((inspection.ended_ms, format!("node {} {what} for {name}: {:?}", inspection.node, inspection.words)));
    };
    let (all, revoked_ms) = (inspections(case, REVOKED), entered_ms(case, REVOKED));
    for inspection in &all {
        let reported = |it: &Inspection<'_>| {
            it.node == inspection.node && it.has(VISA_REVOKED) && it.ended_ms < inspection.known_ms
        };
        let must_know =
            all.iter().any(reported) || (!run.world.is_port(inspection.node) && revoked_ms < inspection.known_ms);
        if inspection.has(VISA_REVOKED) {
            run.trace.mark(if inspection.has(GAP) { REFERRED_WITH_A_GAP } else { REFERRED });
        } else if inspection.has("go") && (must_know || (!inspection.has(GAP) && revoked_ms < inspection.known_ms)) {
            wrong(inspection, REVOKED, "missed a revoked visa");
        }
    }
    for (name, reason, is_due, mark) in
        [(REISSUED, VISA_REVOKED, false, SUPERSEDED), (OVERSTAYER, OPEN_OVERSTAY, true, OVERSTAY_FOUND)]
    {
        let since_ms = entered_ms(case, name);
        for inspection in inspections(case, name).iter().filter(|it| since_ms < it.known_ms && !it.has(GAP)) {
            if inspection.has(reason) == is_due {
                run.trace.mark(mark);
            } else {
                wrong(inspection, name, if is_due { "missed an overstay" } else { "ignored a later visa" });
            }
        }
    }
    for name in TWINS {
        for inspection in inspections(case, name).iter().filter(|it| it.has(VISA_REVOKED) || it.has(OPEN_OVERSTAY)) {
            wrong(inspection, name, "reported a twin's record");
        }
    }
    found
}
