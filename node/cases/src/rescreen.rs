//! Screens the traveller of a secondary inspection again, together with their party, when its case is changed.

use model::base::ids::RecordId;
use model::base::limits::TRAVELLERS_MAX;
use model::records::case::partner::PARTNER_HITS_MAX;
use model::records::case::{Annex, Case, CaseFile, Details};
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::primary::open_referrals::unchecked_partners;
use node_core::services::primary::referral::{PartyFindings, Referred};
use proto::convert::cases::person_to;
use proto::v1 as message;

use crate::service::CaseService;

/// How much is screened again.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Depth {
    Everything,
    Partners { ask: bool },
}

/// The travellers of a party as their cases describe them. The last screening is kept, so that a request about several
/// members screens once.
pub(crate) struct Roster {
    travellers: Vec<(RecordId, message::Traveller)>,
    last: Option<((Referred, Depth), PartyFindings)>,
}

fn traveller_of(case: &Case) -> Option<message::Traveller> {
    let (Details::Secondary(inspection), [person]) = (&case.details, &case.people[..]) else { return None };
    let message::CasePerson { name, birth_date, nationality, .. } = person_to(person);
    let mut traveller = message::Traveller { name, birth_date, nationality, ..Default::default() };
    if let Some(document) = person.document.clone().or_else(|| inspection.crossing.document.clone()) {
        (traveller.document, traveller.document_kind) = (document.number, document.kind.unwrap_or_default());
        traveller.document_country = document.country.unwrap_or_default();
    }
    Some(traveller)
}

impl Roster {
    /// Builds a roster from the open inspections among these, keeping the first if there are too many.
    pub fn of<'a>(members: impl Iterator<Item = &'a SeenCase>) -> Self {
        let mut open = Vec::from_iter(members.filter(|it| it.case.state.is_open()).take(TRAVELLERS_MAX));
        open.sort_by_key(|it| it.order());
        let travellers = open.into_iter().filter_map(|it| Some((it.header.id, traveller_of(&it.case)?)));
        Self { travellers: travellers.collect(), last: None }
    }

    /// The party with a member as now described, and that member's position.
    fn party_with(&mut self, id: RecordId, case: &Case) -> Option<(Referred, usize)> {
        let (Details::Secondary(inspection), member_index) =
            (&case.details, self.travellers.iter().position(|it| it.0 == id)?)
        else {
            return None;
        };
        self.travellers[member_index].1 = traveller_of(case)?;
        let party = Referred {
            encounter: inspection.crossing.encounter,
            direction: inspection.crossing.direction,
            mode: inspection.crossing.mode,
            travellers: self.travellers.iter().map(|(_, it)| it.clone()).collect(),
            names: self.travellers.iter().map(|(_, it)| it.name.clone()).collect(),
            plate: inspection.crossing.plate.clone().unwrap_or_default(),
            conveyance: inspection.crossing.conveyance.clone().unwrap_or_default(),
        };
        Some((party, member_index))
    }
}

impl CaseService {
    /// Screens the traveller as the case now describes them, and asks the partners that have not answered.
    pub(crate) async fn screen_inspection(
        &self,
        admitted: &Admitted,
        roster: &mut Roster,
        id: RecordId,
        file: &mut CaseFile,
    ) -> Result<(), ApiError> {
        self.rescreen(admitted, roster, Depth::Everything, id, &mut *file).await?;
        if !self.inspector.stores_annexes()? {
            file.annex = Annex::default();
        }
        Ok(())
    }

    /// Reads the partners' answers before an inspection is concluded or signed off. Returns whether a new hit awaits a
    /// decision, and what the caller should know.
    pub(crate) async fn read_partners_again(
        &self,
        admitted: &Admitted,
        roster: &mut Roster,
        id: RecordId,
        file: &mut CaseFile,
    ) -> Result<(bool, Vec<String>), ApiError> {
        let ask = file.annex.unchecked.as_ref().is_none_or(|gaps| !gaps.is_empty());
        let has_new_hit = self.rescreen(admitted, roster, Depth::Partners { ask }, id, &mut *file).await?;
        let (unchecked, mut notes) = (unchecked_partners(&file.annex), Vec::new());
        if !unchecked.is_empty() {
            notes.push(format!("not every partner has been checked ({})", unchecked.join(", ")));
        }
        if self.inspector.stores_annexes()? {
            return Ok((has_new_hit, notes));
        }
        file.annex = Annex::default();
        notes.extend(
            has_new_hit.then(|| "a partner has a hit, which cannot be stored until the upgrade is finished".into()),
        );
        Ok((false, notes))
    }

    async fn rescreen(
        &self,
        admitted: &Admitted,
        roster: &mut Roster,
        depth: Depth,
        id: RecordId,
        file: &mut CaseFile,
    ) -> Result<bool, ApiError> {
        let Some((party, member_index)) = roster.party_with(id, &file.case) else { return Ok(false) };
        let key = (party, depth);
        let findings = match (roster.last.take().filter(|(last, _)| *last == key), depth) {
            (Some((_, findings)), _) => findings,
            (None, Depth::Partners { ask }) => self.inspector.partners_on(admitted, &key.0, ask).await,
            (None, Depth::Everything) => {
                self.inspector.partners_on(admitted, &key.0, true).await;
                self.inspector.screen_referred(admitted, &key.0).await
            }
        };
        let has_new_hit = findings.add_to(file, member_index, PARTNER_HITS_MAX)?;
        roster.last = Some((key, findings));
        Ok(has_new_hit)
    }
}
