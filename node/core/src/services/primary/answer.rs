//! Builds an inspection's answer from the lookups for each traveller. It reads nothing, so the answer can be rebuilt
//! from its event (`reconstruct.rs`).

use std::collections::BTreeSet;

use model::audit::event::{EventPayload, GROUND, Term, UNCHECKED};
use model::base::ids::{RecordId, RequestId};
use model::screening::entry::Traveller;
use model::screening::primary::{Advice, Cause, Ground, VEHICLE, advise, of_document, of_hits};
use model::screening::screen::Hit;
use model::screening::verdict::{Findings, Verdict};
use proto::convert::warnings_to;
use proto::v1 as message;
use search::presented::{Presented, UNREADABLE_ZONE};

use crate::services::crossings::VisibleCrossing;
use crate::services::documents::Papers;
use crate::services::gap_texts::{PARTIAL, UNKNOWN_STATUS, UNREADABLE_RECORD};
use crate::services::manifests::lane::ShownMeeting;
use crate::services::primary::checks::manifests::manifest_instruction;
use crate::services::primary::checks::report::{Gap, Report};
use crate::services::primary::crossings::crossing_message;
use crate::services::primary::evidence::Evidence;
use crate::services::primary::lane::Party;
use crate::services::search::bands::{Bands, More, more};
use crate::services::search::messages::check_message;
use crate::services::stays::History;
use crate::services::verdict::{Flags, Instructions, PartyFindings};

/// What was looked up about a traveller, or about the vehicle.
#[derive(Default)]
pub struct LookedUp {
    pub hits: Vec<Hit>,
    /// None if no document was presented or its status is unknown.
    pub standing: Option<message::DocumentStanding>,
    /// None where the history could not be read.
    pub crossings: Option<Vec<VisibleCrossing>>,
    pub manifest: Option<message::ManifestMatch>,
    pub meetings: Vec<ShownMeeting>,
    pub evidence: Evidence,
    pub papers: Papers,
    pub history: History,
    /// None if no entry rules apply, or no document was shown.
    pub entry: Option<Box<Traveller>>,
    /// The visa or travel authorisation that the answer's line about entry rules refers to.
    pub entry_paper: Option<RecordId>,
    /// See [`Gap::Unreadable`].
    pub has_unreadable: bool,
}

impl LookedUp {
    /// The ids of the document, manifest entries, crossings, papers and I-94s that are shown.
    pub fn shown_ids(&self) -> impl Iterator<Item = RecordId> {
        let document = self.standing.iter().filter_map(|standing| standing.id.parse().ok());
        let entry = self.manifest.iter().filter_map(|found| found.passenger.parse().ok());
        let is_other = |id: &RecordId| self.manifest.as_ref().is_none_or(|found| found.passenger != id.to_string());
        let others = Vec::from_iter(self.meetings.iter().map(|it| it.entry).filter(is_other));
        let crossings = self.crossings.iter().flatten().map(|seen| seen.header.id);
        let mut evidence = self.evidence.shown_ids();
        let paper = self.entry_paper.filter(|id| !evidence.contains(id));
        evidence.extend(paper);
        document.chain(entry).chain(others).chain(crossings).chain(evidence)
    }
}

/// The state of a document that is not reported, and whose issuer record could not be read.
const ISSUER_UNCHECKED: &str = "unchecked";

pub(super) fn unchecked_standing() -> message::DocumentStanding {
    message::DocumentStanding { state: ISSUER_UNCHECKED.into(), ..Default::default() }
}

pub(super) fn is_unchecked(standing: &message::DocumentStanding) -> bool {
    standing.state == ISSUER_UNCHECKED
}

/// The audit term that names each group whose history an answer lacked.
pub(super) const MISSING: &str = "missing";
/// The audit term of an answer whose issuer records must be checked later. Its value says whether the lane could see
/// enhanced documents, so that the later check reveals no more than the lane would have seen (R19).
pub(super) const ISSUER_CHECK: &str = "issuer_check";
/// The audit term of an answer whose crossings or stays must be read again. It takes the same values as
/// [`ISSUER_CHECK`].
pub(super) const HISTORY_CHECK: &str = "history_check";
pub(super) const WITH_ENHANCED: &str = "with-enhanced";
const HISTORY: &str = "history";
const NO_HISTORY: &str = "earlier crossings could not be read";
const RECORDS: &str = "records";

/// An inspection's answer as its digest covers it, and what else follows from its lookups.
pub struct Answer {
    pub body: message::InspectResponse,
    /// For its audit event.
    pub terms: Vec<Term>,
    pub local: PartyFindings,
    pub vehicle: Option<Findings>,
    pub flags: Flags,
}

/// What the members of a party add to its event and its answer.
#[derive(Default)]
struct Notes {
    grounds: BTreeSet<Ground>,
    unchecked: Vec<String>,
    /// Gaps that do not change the advice. They are the stated exception to the invariant NoFalseClear, by which GO
    /// means that everything was checked.
    waived: Vec<String>,
}

fn label(position: u16) -> String {
    if position == VEHICLE { "vehicle".to_string() } else { format!("traveller {position}") }
}

/// Whether an event says that the history of a traveller, or of the vehicle, could not be read.
pub(super) fn lacked_history(payload: &EventPayload, position: u16) -> bool {
    has_unchecked(payload, &format!("{}: {HISTORY}: {NO_HISTORY}", label(position)))
}

/// Whether an event says that a traveller had a [`Gap::Unreadable`].
pub(super) fn had_unreadable(payload: &EventPayload, position: u16) -> bool {
    has_unchecked(payload, &format!("{}: {RECORDS}: {UNREADABLE_RECORD}", label(position)))
}

fn has_unchecked(payload: &EventPayload, line: &str) -> bool {
    payload.terms.iter().any(|term| term.field == UNCHECKED && term.value == line)
}

/// The verdict and the answer that follow from the findings of all checks.
pub(crate) fn answer_of(
    encounter: RequestId,
    party: &Party,
    Report { members: looked_up, flags, gaps, .. }: Report,
    instructions: &Instructions,
    payload: &EventPayload,
) -> Answer {
    let partial = gaps.contains(&Gap::Lookouts);
    let mut notes = Notes { unchecked: Vec::from_iter(partial.then(|| PARTIAL.to_string())), ..Notes::default() };
    let mut party_findings = Findings::new([], notes.unchecked.clone(), !looked_up.is_empty());
    let (mut travellers, mut members) = (Vec::with_capacity(looked_up.len()), Vec::with_capacity(looked_up.len()));
    for (query, (input, found)) in party.all().zip(looked_up).enumerate() {
        let position = party.whom(query);
        // Instructions to meet a passenger on arrival come first: a verdict has room for few instructions, and those of
        // a lookout can also be read in its record.
        let mut lines = Vec::from_iter(found.meetings.iter().map(|it| it.line.clone()));
        lines.extend(instructions.of(&found.hits));
        lines.extend(found.manifest.as_ref().and_then(manifest_instruction));
        let (mut answer, mut findings) = notes.add(position, &input.presented, found, more(payload, query), partial);
        findings.instructions = lines;
        if position != VEHICLE {
            let Verdict { state, reason, referral, .. } = flags.decide(&findings, |it| it == position);
            (answer.refer, answer.reason) = (state.advice() == Advice::Refer, reason);
            answer.referral = referral.map(|referral| referral.to_string()).unwrap_or_default();
        }
        party_findings = party_findings.merged(&findings);
        travellers.push(answer);
        members.push(findings);
    }
    let count = party.travellers.len().min(travellers.len());
    let vehicle = travellers.drain(count..).next_back().unwrap_or_default();
    let of_vehicle = members.drain(count..).next_back();
    let members = members.into_iter().map(|of_traveller| of_vehicle.iter().fold(of_traveller, Findings::merged));
    let local = PartyFindings { party: party_findings, travellers: members.collect() };
    let (verdict, verdicts) = flags.verdicts(&local);
    travellers.iter_mut().zip(verdicts).for_each(|(answer, verdict)| answer.verdict = Some(verdict));
    let Notes { grounds, mut unchecked, waived } = notes;
    let term = |field: &str, value: String| Term { field: field.to_string(), value };
    let terms = grounds.iter().map(|ground| term(GROUND, ground.to_string()));
    let terms =
        terms.chain(unchecked.iter().map(|line| term(UNCHECKED, line.clone()))).chain(flags.to_terms()).collect();
    unchecked.extend(waived);
    let missing = Vec::from_iter(payload.terms.iter().filter(|it| it.field == MISSING).map(|it| it.value.as_str()));
    if !missing.is_empty() {
        unchecked.push(format!("{HISTORY}: {} could not be read", missing.join(", ")));
    }
    unchecked.extend_from_slice(&flags.partner_gaps);
    let body = message::InspectResponse {
        encounter: encounter.to_string(),
        refer: verdict.advice == Advice::Refer.code(),
        reason: verdict.reason.clone(),
        referral: verdict.referral.clone(),
        safety: verdict.safety.clone(),
        travellers,
        vehicle: vehicle.hits,
        more_vehicle_hits: vehicle.more_hits,
        vehicle_possible: vehicle.possible,
        more_vehicle_possible: vehicle.more_possible,
        vehicle_crossings: vehicle.crossings,
        unchecked,
        as_of: None,
        audit: None,
        policy_version: payload.policies.unwrap_or_default(),
        partial,
        advice: verdict.advice.clone(),
        verdict: Some(verdict),
    };
    Answer { body, terms, local, vehicle: of_vehicle, flags }
}

impl Notes {
    /// Adds one traveller, or the vehicle. Returns that member's answer, still without a verdict, and the findings.
    fn add(
        &mut self,
        position: u16,
        presented: &Presented,
        LookedUp { hits, standing, crossings, manifest, evidence, has_unreadable, .. }: LookedUp,
        more: More,
        is_partial: bool,
    ) -> (message::TravellerAnswer, Findings) {
        let (mut grounds, mut checklist) = (BTreeSet::from_iter(of_hits(position, &hits)), presented.checklist.clone());
        grounds.extend(presented.expired.then_some(Ground {
            cause: Cause::DocumentExpired,
            whom: position,
            record: None,
        }));
        match &standing {
            Some(standing) if is_unchecked(standing) => {
                self.waived.push(format!("{}: issuer record not checked", label(position)));
            }
            Some(standing) => grounds.extend(of_document(position, &standing.state, standing.holder_differs)),
            None if presented.documents.is_empty() => {}
            None => checklist.fail("document", UNKNOWN_STATUS),
        }
        if crossings.is_none() {
            checklist.fail(HISTORY, NO_HISTORY);
        }
        if has_unreadable {
            checklist.fail(RECORDS, UNREADABLE_RECORD);
        }
        if !is_partial {
            checklist.searched();
        }
        let gaps = Vec::from_iter(checklist.unchecked().map(|part| match part.reason.as_str() {
            // Do not reword these two lines: the digests of audited answers cover them.
            UNKNOWN_STATUS | UNREADABLE_ZONE => format!("{}: {}", label(position), part.reason),
            _ => format!("{}: {part}", label(position)),
        }));
        let is_complete = advise(&BTreeSet::new(), &[checklist]).advice == Advice::Go;
        let own_gaps = is_partial.then(|| PARTIAL.to_string()).into_iter().chain(gaps.iter().cloned()).collect();
        let findings = Findings::new(grounds.iter().map(|ground| ground.cause), own_gaps, is_complete);
        self.unchecked.extend(gaps);
        self.grounds.extend(grounds);
        let Bands { hits, possible, more_hits, more_possible } = Bands::of(hits, more);
        let answer = message::TravellerAnswer {
            hits,
            more_hits,
            possible,
            more_possible,
            document: standing,
            manifest,
            document_checks: presented.document_checks.iter().cloned().map(check_message).collect(),
            warnings: warnings_to(presented.warnings.clone()),
            crossings: crossings.into_iter().flatten().map(crossing_message).collect(),
            chip: evidence.chip,
            seals: evidence.seals,
            visa: evidence.visa,
            stay: evidence.stay,
            ..Default::default()
        };
        (answer, findings)
    }
}

#[cfg(test)]
mod tests {
    use model::base::time::UnixMillis;

    use super::*;

    #[test]
    fn an_unchecked_issuer_record_passes_only_with_a_whole_watch_set() {
        let traveller = message::Traveller { document: "P1234567".into(), ..Default::default() };
        let traveller = message::Traveller { name: "Ann Lee".into(), birth_date: "1960-01-02".into(), ..traveller };
        let request = message::InspectRequest { travellers: vec![traveller], ..Default::default() };
        let party = Party::read(&request, UnixMillis(1_800_000_000_000), &search::Tables::unlearned()).expect("valid");
        let terms = vec![Term { field: MISSING.into(), value: "records-1".into() }];
        let payload = EventPayload { terms, ..EventPayload::default() };
        for (partial, advice) in [(false, "go"), (true, "ask-again")] {
            let standing = Some(unchecked_standing());
            let found = vec![LookedUp { standing, crossings: Some(Vec::new()), ..LookedUp::default() }];
            let gaps = Vec::from_iter(partial.then_some(Gap::Lookouts));
            let report = Report { members: found, gaps, ..Report::default() };
            let Answer { body: answer, terms, .. } =
                answer_of(RequestId::default(), &party, report, &Instructions::default(), &payload);
            assert_eq!((answer.advice.as_str(), terms.len()), (advice, usize::from(partial)));
            let lines = ["traveller 1: issuer record not checked", "history: records-1 could not be read"];
            assert_eq!(answer.unchecked[terms.len()..], lines);
        }
    }

    #[test]
    fn a_history_error_keeps_what_was_found_and_never_gives_go() {
        let traveller = message::Traveller { document: "P1234567".into(), ..Default::default() };
        let request = message::InspectRequest { travellers: vec![traveller], ..Default::default() };
        let party = Party::read(&request, UnixMillis(0), &search::Tables::unlearned()).expect("valid");
        for (state, advice) in [("stolen", "refer"), ("valid", "ask-again")] {
            let standing = Some(message::DocumentStanding { state: state.into(), ..Default::default() });
            let found = vec![LookedUp { standing, crossings: None, ..LookedUp::default() }];
            let report = Report { members: found, ..Report::default() };
            let Answer { body: answer, terms, .. } =
                answer_of(RequestId::default(), &party, report, &Instructions::default(), &EventPayload::default());
            assert_eq!(answer.advice, advice);
            assert!(lacked_history(&EventPayload { terms, ..EventPayload::default() }, 1));
        }
    }
}
