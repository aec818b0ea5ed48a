//! The party of an inspection: the inspections of one encounter at one port, and how they are shown.

use std::collections::BTreeSet;

use access::{Act, Object};
use model::access::function::Function;
use model::base::ids::RecordId;
use model::base::limits::TRAVELLERS_MAX;
use model::records::case::party::{plain_warning, warn_of_companion};
use model::records::case::{CaseKey, MatchVerdict};
use model::records::record::RecordHeader;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::primary::open_referrals::unchecked_partners;
use proto::v1 as message;
use proto::v1::case_details::Of;

use crate::service::CaseService;

/// The most companions read. It exceeds the size of one referral, since several referrals can share an encounter.
const MEMBERS_MAX: usize = 2 * TRAVELLERS_MAX;

/// The other current inspections in the same party as a given inspection.
#[derive(Default)]
pub(crate) struct Companions {
    pub members: Vec<SeenCase>,
    pub incomplete: bool,
}

fn add_new(list: &mut Vec<String>, items: impl IntoIterator<Item = String>) {
    for item in items {
        if !list.contains(&item) {
            list.push(item);
        }
    }
}

impl CaseService {
    /// Finds the other inspections of the party. They may be in any records group; if one does not answer, the result
    /// is marked incomplete, so that work on this inspection can go on.
    pub(crate) async fn companions(&self, admitted: &Admitted, seen: &SeenCase) -> Companions {
        let Some(encounter) = seen.case.encounter else { return Companions::default() };
        let (mut members, within) = (Vec::new(), admitted.left().unwrap_or_default() / 3);
        let read = async {
            self.store.catch_up(None, within).await?;
            let mut walk = self.case_reader.walk_cases(admitted, &[CaseKey::encounter(encounter)], (None, None));
            while let Some(other) = walk.next().await? {
                if members.len() == MEMBERS_MAX {
                    return Ok(false);
                }
                if other.header.id != seen.header.id
                    && other.travels_with(seen)
                    && other.case.is_current(admitted.at)
                    && !other.result_only
                    && self.gate.may(admitted, Act::Read, Object::of(&other.header)).is_ok()
                {
                    members.push(other);
                }
            }
            Ok::<_, ApiError>(true)
        };
        let is_whole = matches!(tokio::time::timeout(within, Box::pin(read)).await, Ok(Ok(true)));
        Companions { members, incomplete: !is_whole }
    }

    /// A party without its instructions and steps.
    pub(crate) async fn party_summary(
        &self,
        admitted: &Admitted,
        members: &mut [SeenCase],
    ) -> Result<message::CaseParty, ApiError> {
        members.sort_by_key(SeenCase::order);
        let mut party = message::CaseParty::default();
        for seen in &*members {
            let mut summary = self.case_reader.case_summary(admitted, seen).await?;
            let (Some(Of::Secondary(shown)), Some(stored)) = (summary.details.and_then(|it| it.of), seen.inspection())
            else {
                continue;
            };
            party.encounter = summary.encounter;
            add_new(&mut party.vehicles, stored.crossing.plate.iter().chain(&stored.crossing.conveyance).cloned());
            add_new(&mut party.safety, shown.safety.iter().map(|code| plain_warning(code).to_owned()));
            let matches =
                seen.case.matches.iter().filter(|it| it.hit.is_some() && it.verdict == MatchVerdict::Undecided);
            let partner_hits = seen.annex.partner_hits.iter().filter(|it| it.awaits_decision());
            party.members.push(message::PartyMember {
                id: summary.id,
                number: summary.number,
                version: summary.version,
                state: summary.state,
                person: summary.people.pop(),
                inspection: Some(message::SecondaryDetails {
                    exams: Vec::new(),
                    findings: Vec::new(),
                    notice: None,
                    ..shown
                }),
                undecided_hits: (matches.count() + partner_hits.count()) as u32,
                escalated: seen.file().escalated().next().is_some(),
                unchecked_partners: unchecked_partners(&seen.annex),
                ..Default::default()
            });
        }
        Ok(party)
    }

    /// Adds the party to the message of an inspection at the caller's port. Returns the companions that it shows, and
    /// adds the lookouts that it quotes to `named`.
    pub(crate) async fn add_party(
        &self,
        admitted: &Admitted,
        seen: &SeenCase,
        body: &mut message::CaseRecord,
        named: &mut Vec<RecordId>,
    ) -> Result<Vec<RecordHeader>, ApiError> {
        let Companions { mut members, incomplete } = self.companions(admitted, seen).await;
        let headers = members.iter().map(|it| it.header.clone()).collect();
        // A warning that was found after the referral is stored only with the traveller who was screened.
        if let Some(Of::Secondary(inspection_details)) = body.details.as_mut().and_then(|it| it.of.as_mut()) {
            let others = members.iter().filter(|it| it.case.state.is_open()).filter_map(SeenCase::inspection);
            others.flat_map(|it| &it.safety).for_each(|code| warn_of_companion(&mut inspection_details.safety, code));
        }
        members.push(seen.clone());
        let mut party = message::CaseParty { incomplete, ..self.party_summary(admitted, &mut members).await? };
        let mut quoted = BTreeSet::new();
        for (shown, member) in party.members.iter_mut().zip(&members) {
            shown.steps = self.steps_for(admitted, member, Function::SecondaryInspect);
            shown.review_steps = self.steps_for(admitted, member, Function::CaseApprove);
            for found in member.case.matches.iter().filter(|it| it.verdict != MatchVerdict::Rejected) {
                if quoted.insert(found.lookout) {
                    let instructions = self.case_reader.instructions_for(admitted, found)?;
                    named.extend((!instructions.is_empty()).then_some(found.lookout));
                    add_new(&mut party.instructions, instructions);
                }
            }
        }
        body.party = Some(party);
        Ok(headers)
    }
}
