//! The answer of an inspection, of what was looked up about each who stands there. It reads nothing, so that the same
//! answer can be made once more from its event (`again.rs`).

use std::collections::BTreeSet;

use model::audit::event::{GROUND, Term, UNCHECKED};
use model::ids::{RecordId, RequestId};
use model::primary::{Advice, Cause, Ground, Outcome, VEHICLE, decide, of_document, of_hits};
use model::screen::Hit;
use proto::convert::warnings_to;
use proto::v1 as message;

use super::crossings::{Seen, crossing_message};
use super::lane::Traveller;
use crate::services::screening::{check_message, hit_message};

/// What was looked up about a traveller, or about the vehicle.
#[derive(Default)]
pub(super) struct LookedUp {
    pub hits: Vec<Hit>,
    /// None where no document was shown, or nobody could say how it stands.
    pub standing: Option<message::DocumentStanding>,
    pub crossings: Vec<Seen>,
}

impl LookedUp {
    /// The document and the crossings that it tells of.
    pub fn told(&self) -> impl Iterator<Item = RecordId> {
        let document = self.standing.iter().filter_map(|standing| standing.id.parse().ok());
        document.chain(self.crossings.iter().map(|seen| seen.header.id))
    }
}

const PARTIAL: &str = "part of the records did not answer in time";

/// What is found out so far.
#[derive(Default)]
pub(super) struct Findings {
    grounds: BTreeSet<Ground>,
    /// What could not be checked fully, and of whom.
    unchecked: Vec<(u16, String)>,
}

impl Findings {
    /// What is said of one traveller, or of the vehicle.
    fn of(&self, whom: u16, is_partial: bool) -> Outcome {
        let grounds = self.grounds.iter().copied().filter(|ground| ground.whom == whom).collect();
        decide(&grounds, !is_partial && self.unchecked.iter().all(|(of, _)| *of != whom))
    }

    /// As its event keeps it.
    pub fn terms(&self, is_partial: bool) -> impl Iterator<Item = Term> {
        let term = |field: &str, value: String| Term { field: field.to_string(), value };
        let grounds = self.grounds.iter().map(move |ground| term(GROUND, ground.to_string()));
        grounds.chain(self.said(is_partial).into_iter().map(move |value| term(UNCHECKED, value)))
    }

    fn said(&self, is_partial: bool) -> Vec<String> {
        let partial = is_partial.then(|| PARTIAL.to_string());
        partial.into_iter().chain(self.unchecked.iter().map(|(_, said)| said.clone())).collect()
    }
}

/// The answer as its digest covers it. `looked_up` is of each traveller and then of the vehicle, if there is one.
pub(super) fn answer_of(
    encounter: RequestId,
    (travellers, looked_up): (Vec<Traveller>, Vec<LookedUp>),
    (partial, shortened): (bool, Option<&[u16]>),
    policy_version: u64,
) -> (message::InspectResponse, Findings) {
    let (mut findings, mut looked_up) = (Findings::default(), looked_up.into_iter());
    let is_shortened = |query: u16| shortened.is_some_and(|shortened| shortened.contains(&query));
    let more_vehicle_hits = is_shortened(travellers.len() as u16);
    let travellers = (0..).zip(travellers).zip(&mut looked_up).map(|((query, traveller), found)| {
        of_traveller((query + 1, traveller), (found, is_shortened(query)), &mut findings, partial)
    });
    let travellers = travellers.collect();
    let vehicle = looked_up.next().unwrap_or_default();
    findings.grounds.extend(of_hits(VEHICLE, &vehicle.hits));
    let unchecked = findings.said(partial);
    let Outcome { advice, reason, referral, safety } = decide(&findings.grounds, unchecked.is_empty());
    let body = message::InspectResponse {
        encounter: encounter.to_string(),
        refer: advice == Advice::Refer,
        reason,
        referral: referral.map(|referral| referral.to_string()).unwrap_or_default(),
        safety: safety.into_iter().map(str::to_string).collect(),
        travellers,
        vehicle: vehicle.hits.into_iter().map(hit_message).collect(),
        more_vehicle_hits,
        vehicle_crossings: vehicle.crossings.into_iter().map(crossing_message).collect(),
        unchecked,
        as_of: None,
        audit: None,
        policy_version,
        partial,
        advice: advice.to_string(),
    };
    (body, findings)
}

fn of_traveller(
    (place, traveller): (u16, Traveller),
    (LookedUp { hits, standing, crossings }, more_hits): (LookedUp, bool),
    findings: &mut Findings,
    is_partial: bool,
) -> message::TravellerAnswer {
    let Traveller { asks, document, expired, unread } = traveller;
    findings.grounds.extend(of_hits(place, &hits));
    if expired {
        findings.grounds.insert(Ground { cause: Cause::DocumentExpired, whom: place, record: None });
    }
    if unread {
        findings.unchecked.push((place, format!("traveller {place}: the machine readable zone could not be read")));
    }
    if let Some(message::DocumentStanding { state, holder_differs, .. }) = &standing {
        findings.grounds.extend(of_document(place, state, *holder_differs));
    } else if document.is_some() {
        findings.unchecked.push((place, format!("traveller {place}: how the document stands is not known")));
    }
    let Outcome { advice, reason, referral, .. } = findings.of(place, is_partial);
    message::TravellerAnswer {
        refer: advice == Advice::Refer,
        reason,
        referral: referral.map(|referral| referral.to_string()).unwrap_or_default(),
        hits: hits.into_iter().map(hit_message).collect(),
        more_hits,
        document: standing,
        document_checks: asks.document_checks.into_iter().map(check_message).collect(),
        warnings: warnings_to(asks.warnings),
        crossings: crossings.into_iter().map(crossing_message).collect(),
    }
}
