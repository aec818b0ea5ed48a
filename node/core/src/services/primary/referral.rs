//! Screens a referred party again, so that its inspections get their hits and safety warnings from the node itself, and
//! not from a client.

use model::base::error::Invalid;
use model::base::ids::{GroupId, RequestId};
use model::cluster::feature::Feature;
use model::cluster::island::{AnnexedDecision, LaneDecision};
use model::records::case::partner::{PARTNER_HITS_MAX, PartnerHit};
use model::records::case::party::{Concern, DISCRETION, is_about_companion};
use model::records::case::secondary::Exam;
use model::records::case::{Annex, CaseFile, Details, Match};
use model::records::crossing::{Direction, Mode};
use model::screening::primary::{Advice, Cause};
use model::screening::verdict::{Flag, State};
use proto::v1 as message;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::partners::encounter::PartnerFindings;
use crate::services::primary::checks::chips::recall::Mark;
use crate::services::primary::inspect::Inspector;
use crate::services::primary::lane::Vehicle;
use crate::services::primary::lane_findings::add_exams;
use crate::services::primary::party_screening::ScreenedMember;
use crate::services::stays::Occasion;

const PARTNER_HIT: &str = "A partner has a matching record";
const UNNAMED: &str = "another traveller";

/// The travellers and vehicle that are screened together.
#[derive(Clone, PartialEq)]
pub struct Referred {
    pub encounter: RequestId,
    pub direction: Direction,
    pub mode: Mode,
    pub travellers: Vec<message::Traveller>,
    /// One for each traveller, because the message of a scanned traveller has no name.
    pub names: Vec<String>,
    pub plate: String,
    pub conveyance: String,
}

/// What one screening found about a party.
pub struct PartyFindings {
    travellers: Vec<Concern>,
    vehicle: Concern,
    /// Each match with its traveller's position. The position is ignored for a match of the vehicle.
    matches: Vec<(usize, Match)>,
    partner_hits: Vec<(usize, PartnerHit)>,
    unchecked: Vec<(String, String)>,
    /// For each traveller, the findings about their documents and stays.
    exams: Vec<Vec<(Flag, Exam)>>,
    /// Whether the lookouts were screened; if not, the concerns are only those of partners.
    is_screened: bool,
    /// Whether that screening failed or had gaps. None if it was not tried.
    incomplete: Option<bool>,
}

fn partner_hit(partner: String, found: message::PartnerMatch) -> (usize, PartnerHit) {
    let (record, mut hit) = (found.record.unwrap_or_default(), PartnerHit::new(partner, found.traveller == 0));
    (hit.dangerous, hit.advisory, hit.confirmation) = (record.dangerous, record.advisory, found.confirmation);
    (hit.record.reference, hit.record.category, hit.record.agency) = (record.reference, record.category, record.agency);
    (hit.record.name, hit.record.birth_date, hit.record.summary) = (record.name, record.birth_date, record.summary);
    (found.traveller.saturating_sub(1) as usize, hit)
}

/// Appends to a referral's reason the findings about chips and seals that it does not mention yet. Secondary could not
/// find those in any record.
fn with_scans(reason: &str, codes: &[String]) -> String {
    let mut lines = Vec::from_iter(Some(reason).filter(|it| !it.is_empty()));
    for flag in codes.iter().filter_map(|code| Flag::from_code(code)) {
        if flag.is_from_scan() && flag.state() == State::Refer && flag.line() != reason {
            lines.push(flag.line());
        }
    }
    lines.join("; ")
}

/// A case's new reason, preceded by the traveller's own scan findings that only the earlier reason has. A later
/// screening may be unable to read those findings.
fn keeping_scans(earlier: &str, reason: &str) -> String {
    let own_parts =
        |text: &str| Vec::from_iter(text.split("; ").take_while(|it| !is_about_companion(it)).map(String::from));
    let (mut lines, current) = (own_parts(earlier), own_parts(reason));
    lines.retain(|line| {
        !current.contains(line)
            && Flag::ALL.iter().any(|it| it.is_from_scan() && it.state() == State::Refer && it.line() == line.as_str())
    });
    lines.push(reason.into());
    lines.join("; ")
}

impl PartyFindings {
    fn of_partners(party: &Referred, PartnerFindings { hits, unchecked }: PartnerFindings) -> Self {
        let name = |name: &String| if name.is_empty() { UNNAMED.into() } else { name.clone() };
        let mut travellers = Vec::from_iter(party.names.iter().map(name).map(Concern::about));
        let mut vehicle = Concern::about(if party.plate.is_empty() { &party.conveyance } else { &party.plate }.clone());
        let partner_hits = Vec::from_iter(hits.into_iter().map(|(partner, found)| partner_hit(partner, found)));
        for (at, hit) in &partner_hits {
            let Some(concern) = (if hit.vehicle { Some(&mut vehicle) } else { travellers.get_mut(*at) }) else {
                continue;
            };
            if hit.dangerous {
                concern.safety = vec![Cause::ArmedAndDangerous.to_string()];
            }
            if hit.dangerous || hit.refers() {
                concern.reason = PARTNER_HIT.into();
            }
        }
        let unchecked = unchecked.into_iter().map(|(partner, status)| (partner, status.to_string())).collect();
        Self {
            travellers,
            vehicle,
            matches: Vec::new(),
            partner_hits,
            unchecked,
            exams: Vec::new(),
            is_screened: false,
            incomplete: None,
        }
    }

    /// Adds the verdict on the traveller at position `at`, or on the vehicle if `at` is None. Add the vehicle first: a
    /// traveller's verdict includes the vehicle's, and a reason that only repeats the vehicle's is not recorded for the
    /// traveller.
    fn add_member(&mut self, at: Option<usize>, ScreenedMember { verdict, referring }: ScreenedMember) {
        let is_inherited = referring.is_empty() && verdict.reason == self.vehicle.reason && at.is_some();
        for hit in referring {
            let shown = Some((hit.action, hit.score.parts()));
            let found = Match { vehicle: at.is_none(), hit: shown, ..Match::linked(hit.id, hit.version) };
            self.matches.push((at.unwrap_or_default(), found));
        }
        let concern = match at {
            Some(at) => self.travellers.get_mut(at),
            None => Some(&mut self.vehicle),
        };
        if let Some(concern) = concern.filter(|_| {
            verdict.advice == Advice::Refer.code()
                || verdict.state == State::Compare.code()
                || !verdict.safety.is_empty()
        }) {
            if !is_inherited {
                concern.reason = verdict.reason;
            }
            concern.reason = with_scans(&concern.reason, &verdict.reasons);
            concern.safety.extend(verdict.safety);
        }
    }

    /// Adds these findings to the inspection of the traveller at position `position`, with at most `room` partner hits.
    /// Matches and warnings are only ever added. Returns whether a new partner hit awaits a decision.
    pub fn add_to(&self, file: &mut CaseFile, position: usize, room: usize) -> Result<bool, Invalid> {
        let known = file.case.matches.len();
        for (_, found) in self.matches.iter().filter(|(at, found)| found.vehicle || *at == position) {
            file.case.link(found.clone())?;
        }
        let hits =
            self.partner_hits.iter().filter(|(at, hit)| hit.vehicle || *at == position).map(|(_, hit)| hit.clone());
        let has_partner_hit = file.add_partner_answers(hits.collect(), self.unchecked.clone(), room);
        let has_new_hit = has_partner_hit || file.case.matches.len() > known;
        if let Details::Secondary(inspection) = &mut file.case.details {
            let earlier = inspection.reason.clone();
            inspection.add_concerns((position, &self.travellers), &self.vehicle, has_new_hit);
            // Partners' answers alone do not replace a reason that came from screening the lookouts.
            if !self.is_screened && !["", DISCRETION].contains(&earlier.as_str()) && inspection.reason != earlier {
                let is_included = earlier.contains(&inspection.reason);
                inspection.reason =
                    if is_included { earlier.clone() } else { format!("{earlier}; {}", inspection.reason) };
            }
            inspection.reason = keeping_scans(&earlier, &inspection.reason);
            add_exams(&mut inspection.exams, self.exams.get(position).map(Vec::as_slice).unwrap_or_default());
            inspection.screening_incomplete = self.incomplete.unwrap_or(inspection.screening_incomplete);
        }
        Ok(has_partner_hit)
    }
}

impl Inspector {
    /// Whether every node can read the annex of an inspection.
    pub fn stores_annexes(&self) -> Result<bool, ApiError> {
        Ok(self.groups.get(GroupId::Directory)?.read(|state| state.level())?.has(Feature::InspectionAnnexes))
    }

    /// What partners have answered about a party. With `ask`, it also queries the partners that failed or were never
    /// queried.
    pub async fn partners_on(&self, admitted: &Admitted, party: &Referred, ask: bool) -> PartyFindings {
        let found = Box::pin(self.checks.partners.consultations.partner_findings(
            admitted,
            party.encounter,
            &party.travellers,
            &party.plate,
            ask,
        ));
        PartyFindings::of_partners(party, found.await)
    }

    /// The lookouts and partners' answers on a party. A failure is marked in the findings.
    pub async fn screen_referred(&self, admitted: &Admitted, party: &Referred) -> PartyFindings {
        let vehicle = Vehicle { plate: &party.plate, conveyance: &party.conveyance };
        let occasion = Occasion { encounter: party.encounter, direction: party.direction };
        let screening = Box::pin(self.screen_party(admitted, occasion, party.mode, &party.travellers, vehicle));
        let Ok(screened) = screening.await else {
            let mut findings = self.partners_on(admitted, party, false).await;
            if self.checks.chips.mark_of(party.encounter) == Some(Mark::Referred) {
                let codes = [Flag::ScanReferred.to_string()];
                findings.travellers.iter_mut().for_each(|it| it.reason = with_scans(&it.reason, &codes));
            }
            return PartyFindings { incomplete: Some(true), ..findings };
        };
        let mut findings = PartyFindings::of_partners(party, screened.partners);
        (findings.is_screened, findings.incomplete) = (true, Some(screened.incomplete));
        findings.exams = screened.exams;
        screened.vehicle.into_iter().for_each(|member| findings.add_member(None, member));
        screened.travellers.into_iter().enumerate().for_each(|(at, member)| findings.add_member(Some(at), member));
        findings
    }

    /// Fills in the inspections that a decision opens. Everyone in the decision is screened, referred or not.
    pub(super) async fn screen_referrals(
        &self,
        admitted: &Admitted,
        request: &message::DisposeRequest,
        decision: LaneDecision,
    ) -> Result<AnnexedDecision, ApiError> {
        let mut annexed = AnnexedDecision::from(decision);
        let referred = annexed.cases.iter().filter(|(_, case)| matches!(case.details, Details::Secondary(_))).count();
        let Some((_, first)) = annexed.crossings.first().filter(|_| referred > 0) else { return Ok(annexed) };
        let party = Referred {
            encounter: first.encounter,
            direction: first.direction,
            mode: first.mode,
            travellers: request.travellers.iter().map(|it| it.traveller.clone().unwrap_or_default()).collect(),
            names: annexed.crossings.iter().map(|(_, crossing)| crossing.name.clone().unwrap_or_default()).collect(),
            plate: first.plate.clone().unwrap_or_default(),
            conveyance: first.conveyance.clone().unwrap_or_default(),
        };
        let (findings, stores_annexes) = (self.screen_referred(admitted, &party).await, self.stores_annexes()?);
        for (id, case) in &mut annexed.decision.cases {
            let Details::Secondary(inspection) = &case.details else { continue };
            let position = usize::from(inspection.crossing.place.saturating_sub(1));
            let mut file = CaseFile::new(case.clone(), Annex::default());
            // Limit the partner hits, because the whole decision must fit one log entry. The rest are added when an
            // officer takes up the inspection.
            findings.add_to(&mut file, position, PARTNER_HITS_MAX.div_ceil(referred))?;
            *case = file.case;
            annexed.annexes.extend(stores_annexes.then_some((*id, file.annex)));
        }
        Ok(annexed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_reason_keeps_the_travellers_own_forged_chip() {
        let forged = Flag::ChipInvalid.line();
        let both = format!("Lookout; {forged}");
        assert_eq!(keeping_scans(&both, "Armed"), format!("{forged}; Armed"));
        assert_eq!(keeping_scans(forged, &both), both);
        assert_eq!(keeping_scans(&format!("Travelling with Ann: {both}"), "Armed"), "Armed");
    }
}
