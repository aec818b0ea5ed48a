//! Encounters: an officer's decision is recorded exactly once, as one crossing for each traveller, despite retries and
//! leader changes. No other crossing is recorded, and none partially. A query for an acknowledged encounter returns its
//! crossings. Decisions recorded on an island arrive with their original time and officer.

use std::collections::BTreeMap;

use client::v1;
use model::audit::event::EventKind;
use model::base::ids::{RecordId, RequestId};
use model::cluster::island::carries_decision;
use model::records::case::Case as Body;
use model::records::case::secondary::LANE;
use model::records::crossing::Crossing;
use model::records::record::{RecordHeader, RecordKind};

use super::{Case, Findings};
use crate::history::{Answer, Call};
use crate::people::PORT_CHIEFS;

/// The crossings of an encounter, in traveller order.
type Crossings = Vec<(RecordId, Crossing)>;

/// Identifies a decision: its encounter, and whether it is the final decision in secondary inspection rather than the
/// one at the lane.
type Decision = (RequestId, bool);

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (mut found, now) = (deliveries(case), case.run.trace.now_ms());
    let mut recorded: BTreeMap<Decision, Crossings> = BTreeMap::new();
    let crossings = case.seen.other_records.iter().filter(|(_, seen)| seen.record.header.kind == RecordKind::Crossing);
    for ((id, _), seen) in crossings.filter(|((_, version), _)| *version == 1) {
        match case.opened::<Crossing>(&seen.record) {
            // This crossing was imported, not decided at a lane.
            Some(_) if seen.record.header.source.is_some() => {}
            Some(crossing) => {
                recorded.entry((crossing.encounter, crossing.lane == LANE)).or_default().push((*id, crossing))
            }
            None => found.push((now, format!("crossing {id} cannot be decrypted"))),
        }
    }
    recorded.values_mut().for_each(|crossings| crossings.sort_by_key(|(id, crossing)| (crossing.place, *id)));
    // The workload makes each decision under one request id.
    let mut decided: BTreeMap<Decision, &v1::DisposeRequest> = BTreeMap::new();
    for (number, operation) in case.operations.iter().enumerate() {
        let (encounter, is_final) = match &operation.call {
            Call::Dispose { message, .. } => (&message.encounter, message.lane == LANE),
            Call::Crossings { message } => (&message.encounter, false),
            _ => continue,
        };
        let encounter = encounter.parse::<RequestId>().unwrap_or_default();
        if let Call::Dispose { message, .. } = &operation.call {
            decided.insert((encounter, is_final), message);
        }
        let mut reported: Vec<&str> = match operation.answer() {
            Some(Answer::Disposed(answer)) => answer.crossings.iter().map(String::as_str).collect(),
            Some(Answer::Crossed(answer)) => answer.crossings.iter().map(|crossing| crossing.id.as_str()).collect(),
            _ => continue,
        };
        let of_encounter = recorded.get(&(encounter, is_final)).into_iter().flatten();
        let mut stored: Vec<String> = of_encounter.map(|(id, _)| id.to_string()).collect();
        if matches!(operation.call, Call::Crossings { .. }) {
            // Lists use a different order.
            reported.sort_unstable();
            stored.sort_unstable();
        }
        if reported != stored {
            let call = operation.call.name();
            let what = format!(
                "{call} {number} returned the crossings {reported:?} of {encounter}, but stored are {stored:?}"
            );
            found.push((operation.begun_ms, what));
        }
    }
    for (decision @ (encounter, _), crossings) in &recorded {
        let Some(message) = decided.get(decision) else {
            found.push((now, format!("encounter {encounter} has crossings, but no officer decided on it")));
            continue;
        };
        let (recorded, presented) = (crossings.len(), message.travellers.len());
        let in_order = crossings.iter().map(|(_, crossing)| crossing);
        let mut pairs = (1..).zip(in_order).zip(&message.travellers);
        if recorded != presented
            || !pairs.all(|((place, crossing), decided)| records_decision(crossing, place, decided))
        {
            let what =
                format!("{encounter} was decided on for {presented} travellers, {recorded} crossings say otherwise");
            found.push((now, what));
        }
    }
    found
}

/// Checks decisions delivered from an island: their records have the officer and time of the island's event, and a
/// final decision is entered once in the log of its secondary inspection.
fn deliveries(case: &Case<'_>) -> Findings {
    let (mut found, mut logs) = (Vec::new(), BTreeMap::new());
    let spooled: Vec<_> =
        case.evidence.events().map(|event| &event.leaf.header).filter(|it| carries_decision(it)).collect();
    for ((id, _), seen) in
        case.seen.other_records.iter().filter(|(_, seen)| seen.record.header.kind == RecordKind::Secondary)
    {
        logs.extend(case.opened::<Body>(&seen.record).map(|body| (*id, (seen.record.header.created.at, body))));
    }
    for event in case.evidence.events().filter(|event| event.leaf.header.kind() == Some(EventKind::DisposeDelivery)) {
        case.run.trace.mark("an offline decision was delivered");
        let delivery = &event.leaf.header;
        let created = delivery.changes.iter().filter(|changed| changed.version == 1);
        for seen in created.filter_map(|changed| case.seen.version_of(RecordId(changed.id), 1)) {
            let RecordHeader { id, created, updated, .. } = &seen.record.header;
            let mut offline_events = spooled.iter().filter(|it| it.id == delivery.id);
            if !offline_events.any(|it| it.user == created.by.as_str() && it.at_ms.min(updated.at.0) == created.at.0) {
                found.push((event.applied_ms, format!("{id} was delivered as {created:?}, which no island recorded")));
            }
            let Some(crossing) = case.opened::<Crossing>(&seen.record).filter(|it| it.lane == LANE) else { continue };
            case.run.trace.mark("a referral was decided offline");
            let party: Vec<_> = logs.values().filter(|(_, body)| body.encounter == Some(crossing.encounter)).collect();
            let times = party.iter().flat_map(|(_, body)| &body.log).filter(|entry| entry.record == Some(*id)).count();
            // Officers other than a port's supervisor switch between nodes, so their referral may be delivered after
            // their final decision.
            let is_in_order =
                PORT_CHIEFS.contains(&created.by.as_str()) && party.iter().all(|(at, _)| *at <= created.at);
            if times > 1 || (times == 0 && is_in_order && case.run.closed) {
                found.push((event.applied_ms, format!("the final decision {id} is in its inspection {times} times")));
            }
        }
    }
    found
}

/// Whether a crossing matches the traveller at its position.
fn records_decision(crossing: &Crossing, place: u16, decided: &v1::Disposition) -> bool {
    let v1::Traveller { name, document, .. } = decided.traveller.clone().unwrap_or_default();
    let number = crossing.document.as_ref().map(|document| document.number.as_str());
    crossing.place == place
        && crossing.disposition == decided.disposition
        && crossing.name.as_deref().unwrap_or_default() == name.trim()
        && number.unwrap_or_default() == document.trim()
}
