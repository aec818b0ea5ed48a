//! Screens a party again when the officer decides, so that cases and oversight rest on a verdict that no client chose.

use std::sync::Arc;

use model::access::function::Function;
use model::access::grants::Grants;
use model::audit::event::EventPayload;
use model::base::ids::Purpose;
use model::records::crossing::Mode;
use model::screening::primary::{VEHICLE, of_hits};
use model::screening::screen::Hit;
use proto::v1 as message;

use crate::gate::cut::Visibility;
use crate::gate::{Admitted, PRIMARY};
use crate::runtime::error::ApiError;
use crate::services::partners::consult::{flag_of_hit, unchecked};
use crate::services::partners::encounter::PartnerFindings;
use crate::services::primary::answer::{LookedUp, answer_of};
use crate::services::primary::evidence::evidence_flags;
use crate::services::primary::flags::manifest_flags;
use crate::services::primary::inspect::Inspector;
use crate::services::primary::lane::Party;
use crate::services::search::GroupResults;
use crate::services::search::input::Freshness;
use crate::services::shards::reach::LANE_WAIT;
use crate::services::stays::Occasion;
use crate::services::verdict::Instructions;

/// What any lane would be told about a party, without the lookouts' instructions.
pub struct ScreenedParty {
    pub travellers: Vec<ScreenedMember>,
    pub vehicle: Option<ScreenedMember>,
    pub partners: PartnerFindings,
    /// Whether the local screening had gaps.
    pub incomplete: bool,
}

/// A traveller or the vehicle. A traveller's verdict includes what was found about the vehicle.
pub struct ScreenedMember {
    pub verdict: message::Verdict,
    /// The member's own hits that refer.
    pub referring: Vec<Hit>,
}

fn refers(hit: &Hit) -> bool {
    of_hits(VEHICLE, std::slice::from_ref(hit)).iter().any(|it| it.cause.rule().referral.is_some())
}

impl Inspector {
    /// It reads what the encounter's scans showed and what partners have answered, and asks them nothing.
    pub(super) async fn screen_party(
        &self,
        admitted: &Admitted,
        occasion: Occasion,
        travellers: &[message::Traveller],
        (plate, conveyance): (&str, &str),
    ) -> Result<ScreenedParty, ApiError> {
        let request = message::InspectRequest {
            travellers: travellers.to_vec(),
            plate: plate.into(),
            conveyance: conveyance.into(),
            ..Default::default()
        };
        let encounter = occasion.encounter;
        let (mut party, rules) =
            (Party::read(&request, admitted.at, &self.tables)?, self.searcher.rules(Purpose::new(PRIMARY)?)?);
        let recalled = Box::pin(self.recall(admitted, encounter, &mut party)).await;
        let lane = self.gate.also_as(admitted, Function::PrimaryQuery).unwrap_or_else(|| admitted.clone());
        // What every lane sees of every lookout on primary.
        let grants = Arc::new(Grants::none(lane.caller.user.clone(), lane.caller.agency.clone()));
        let visibility = Visibility::Gated { grants, function: Function::PrimaryQuery, second: None };
        let questions = party
            .all()
            .map(|input| input.question(lane.at, &rules, &visibility, &self.tables).with_possible().on_primary());
        let questions = Arc::new(questions.collect());
        let GroupResults { hits, shortened, partial, .. } =
            Box::pin(self.searcher.search(&lane, &questions, Freshness::Local)).await?;
        let (reach, has_conveyance) = (self.shards.reach(&lane, LANE_WAIT)?, !conveyance.trim().is_empty());
        let (round, mut histories) =
            Box::pin(self.party_history_with(&lane, reach, (&party, has_conveyance), &party.visas)).await;
        let (mut referring, mut looked_up) = (Vec::new(), Vec::new());
        for ((input, hits), crossings) in party.all().zip(hits).zip(histories.crossings) {
            let standing = self.document_status(&lane, &round, &input.presented, &[]).ok().flatten();
            referring.push(Vec::from_iter(hits.iter().filter(|hit| refers(hit)).cloned()));
            looked_up.push(LookedUp { hits, standing, crossings, ..LookedUp::default() });
        }
        let mut flags = self.party_flags(&lane, &round.reach, (&party, &looked_up)).await;
        // The party's own referral is no earlier one.
        let is_own = |found: &LookedUp| found.crossings.iter().flatten().any(|it| it.crossing.encounter == encounter);
        flags.raised.retain(|(place, _)| !looked_up.get(usize::from(*place) - 1).is_some_and(is_own));
        let stays = Box::pin(self.party_stays(&lane, &round, (&party, &looked_up), occasion)).await;
        for (member, found) in looked_up.iter_mut().zip(stays) {
            member.evidence.add_stay(found);
        }
        for (member, flags) in looked_up.iter_mut().zip(recalled) {
            member.evidence.flags.extend(flags);
        }
        flags.raised.extend(evidence_flags(&looked_up));
        for ((place, input), entries) in (1..).zip(&party.travellers).zip(&round.manifests).filter(|_| has_conveyance) {
            for mode in [Mode::Air, Mode::Sea, Mode::Land] {
                let (traveller, missing) = ((&input.presented, entries.as_ref()), &mut histories.missing);
                let found = self.manifests.match_manifest(&lane, traveller, (mode, conveyance), missing).found;
                let Some(entry) = found else { break };
                flags.raised.extend(manifest_flags(&entry).into_iter().map(|flag| (place, flag)));
                if entry.state != "other-journey" {
                    break;
                }
            }
        }
        let partners = self.consultations.partner_findings(admitted, encounter, travellers, plate, false).await;
        flags.raised.extend(partners.hits.iter().map(|(_, hit)| (hit.traveller as u16, flag_of_hit(hit))));
        for (partner, status) in &partners.unchecked {
            flags.extend(unchecked(std::slice::from_ref(partner), status));
        }
        let known = (&flags, &Instructions::default());
        let answer = answer_of(lane.request, (&party, looked_up), known, partial, &EventPayload::default());
        let has_gaps = answer.body.unchecked.len() > flags.partner_gaps.len() || !histories.missing.is_empty();
        let incomplete = has_gaps || shortened.is_some();
        let of_vehicle = answer.vehicle.map(|findings| flags.verdict(&findings, |whom| whom == VEHICLE));
        let (_, verdicts) = flags.verdicts(&answer.local);
        let members = verdicts.into_iter().chain(of_vehicle).zip(referring);
        let mut members = Vec::from_iter(members.map(|(verdict, referring)| ScreenedMember { verdict, referring }));
        let vehicle = members.split_off(party.travellers.len().min(members.len())).pop();
        Ok(ScreenedParty { travellers: members, vehicle, partners, incomplete })
    }
}
