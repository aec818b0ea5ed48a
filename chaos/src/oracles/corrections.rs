//! Corrections: an acknowledged correction is the version after the one that its author saw, and none applies twice or
//! after a conflict. A corrected crossing has an I-94 in force exactly if its newest version calls for one.

use std::collections::BTreeMap;

use model::base::ids::RecordId;
use model::records::case::{Case as Body, CaseState, Details};
use model::records::correction::Corrected;
use model::records::record::RecordKind;

use super::{Case, Findings};
use crate::history::{Answer, Call};

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (mut found, now) = (Findings::new(), case.run.trace.now_ms());
    let (mut corrections, mut stays) = (BTreeMap::<RecordId, Vec<(u64, Corrected)>>::new(), BTreeMap::new());
    // In the order of ids and versions, so the newest comes last.
    for ((id, version), seen) in &case.seen.other_records {
        match seen.record.header.kind {
            RecordKind::Crossing if *version > 1 => match case.opened::<Corrected>(&seen.record) {
                Some(body) => corrections.entry(*id).or_default().push((*version, body)),
                None => found.push((now, format!("version {version} of crossing {id} cannot be decrypted"))),
            },
            RecordKind::I94 => stays.extend(case.opened::<Body>(&seen.record).map(|body| (*id, body))),
            _ => {}
        }
    }
    for (number, operation) in case.operations.iter().enumerate() {
        let Call::Correct { message } = &operation.call else { continue };
        let versions = message.id.parse::<RecordId>().ok().and_then(|id| corrections.get(&id));
        let of_this_call = versions.into_iter().flatten().filter(|(_, body)| body.reason == message.reason);
        let made: Vec<u64> = of_this_call.map(|(version, _)| *version).collect();
        if operation.error().is_some_and(|error| error.code == "stale-version") {
            case.run.trace.mark("two corrections conflicted");
        }
        let due = [message.expected_version + 1];
        let is_right = match operation.answer() {
            Some(Answer::Changed(change)) => made == due && [change.version] == due,
            _ => made.is_empty() || made == due,
        };
        if !is_right {
            found.push((
                operation.begun_ms,
                format!("correction {number} of {} made the versions {made:?}", message.id),
            ));
        }
    }
    for (id, versions) in &corrections {
        let Some((_, Corrected { crossing, .. })) = versions.last() else { continue };
        case.run.trace.mark("a crossing was corrected");
        let is_exempt = crossing.nationality.as_deref().is_some_and(|it| ["USA", "CAN", "BMU"].contains(&it));
        let due = usize::from(crossing.class_of_admission.as_deref() == Some("B2") && !is_exempt);
        let is_of_crossing = |it: &&Body| matches!(&it.details, Details::I94(i94) if i94.crossing == Some(*id));
        let in_force = stays.values().filter(is_of_crossing).filter(|it| it.state != CaseState::Void).count();
        if in_force != due {
            found.push((now, format!("corrected crossing {id} has {in_force} I-94s in force, and should have {due}")));
        }
    }
    found
}
