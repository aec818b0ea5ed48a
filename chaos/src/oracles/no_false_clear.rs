//! NoFalseClear, for documents: a stolen or borrowed passport does not pass. The one exception is a passport that is not
//! reported and whose issuer record is out of reach. The operator must allow it, the answer must say so, and the check is
//! made later.

use client::v1;
use model::cluster::island::DEFERRED;

use super::complete::known_before_ms;
use super::evidence::Event;
use super::islands::late_documents;
use super::{Case, Findings};
use crate::history::{Answer, Call};
use crate::workload::regulars::Passport;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let issued_passports = Vec::from_iter(case.operations.iter().filter_map(|it| match (&it.call, &it.ended) {
        (Call::Issue { document }, Some((_, at_ms, Ok(_)))) => Some((document, *at_ms)),
        _ => None,
    }));
    let mut found = Vec::new();
    for (number, operation) in case.operations.iter().enumerate() {
        let (Call::Inspect { message }, Some(Answer::Inspected(answer))) = (&operation.call, operation.answer()) else {
            continue;
        };
        let Some(event) = case.evidence.of_primary(operation) else { continue };
        let before_ms = known_before_ms(case, operation, event.leaf.header.node);
        for (traveller_index, (presented, reported)) in (0u16..).zip(message.travellers.iter().zip(&answer.travellers))
        {
            let is_known =
                issued_passports.iter().any(|(document, at_ms)| **document == presented.document && *at_ms < before_ms);
            let bad = Passport::of(&presented.document).filter(|it| is_known && *it != Passport::Valid);
            let is_unchecked = reported.document.as_ref().is_some_and(|it| it.state == "unchecked");
            let mut wrong =
                Vec::from_iter(is_unchecked.then(|| misuse(case, answer, event, traveller_index)).flatten());
            let is_unfinished = answer.advice != "go" && (answer.partial || reported.document.is_none());
            match bad {
                None => {}
                Some(_) if reported.refer => case.run.trace.mark("a bad passport was referred"),
                Some(_) if is_unfinished => {}
                // An island's replica may be arbitrarily stale.
                Some(Passport::Borrowed) if event.is_decided_offline() && !is_unchecked => {}
                Some(passport) if event.is_decided_offline() || (is_unchecked && passport == Passport::Borrowed) => {
                    case.run.trace.mark("a bad passport was left to a later check");
                    let is_missed = case.run.closed && !is_found_later(case, event, traveller_index);
                    wrong.extend(is_missed.then_some("passed unchecked, and was never found"));
                }
                Some(_) => wrong.push("passed, although it is stolen or borrowed"),
            }
            let finding = |what| (operation.begun_ms, format!("inspection {number}: {} {what}", presented.document));
            found.extend(wrong.into_iter().map(finding));
        }
    }
    found
}

/// For an answer that left an issuer record unchecked, describes the first condition of the exception that it breaks.
/// None if it meets them all.
fn misuse(case: &Case<'_>, answer: &v1::InspectResponse, event: &Event, traveller_index: u16) -> Option<&'static str> {
    let line = format!("traveller {}: issuer record not checked", traveller_index + 1);
    let conditions = [
        (case.run.world.sharded.as_ref().is_some_and(|it| !it.requires_issuer_record), "must not be left unchecked"),
        (answer.unchecked.contains(&line), "is unchecked, and the answer does not say so"),
        (event.leaf.header.code.as_deref() == Some(DEFERRED), "is unchecked, and its event is not deferred"),
    ];
    conditions.into_iter().find(|(is_met, _)| !is_met).map(|(_, what)| what)
}

fn is_found_later(case: &Case<'_>, answer: &Event, traveller_index: u16) -> bool {
    let mut late =
        case.evidence.events().filter(|it| it.group == answer.group).filter_map(|it| it.payload.late.as_ref());
    late.any(|late| {
        late.answer == answer.leaf.index && late_documents(late).any(|(traveller, _)| *traveller == traveller_index)
    })
}
