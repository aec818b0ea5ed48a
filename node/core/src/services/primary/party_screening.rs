//! Screens a party again when the officer decides, so that cases and oversight rely on the node's own verdict, and not
//! on one that a client reports.

use model::access::function::Function;
use model::audit::event::EventPayload;
use model::base::ids::Purpose;
use model::records::case::secondary::Exam;
use model::records::crossing::Mode;
use model::screening::primary::{VEHICLE, of_hits};
use model::screening::screen::Hit;
use model::screening::verdict::Flag;
use proto::v1 as message;

use crate::gate::{Admitted, PRIMARY};
use crate::runtime::error::ApiError;
use crate::services::partners::encounter::PartnerFindings;
use crate::services::primary::advised::EntryFacts;
use crate::services::primary::answer::answer_of;
use crate::services::primary::authenticity::Checked;
use crate::services::primary::checks::{Inspection, Stage};
use crate::services::primary::inspect::Inspector;
use crate::services::primary::lane::{Party, Vehicle};
use crate::services::primary::lane_findings::exams_of;
use crate::services::shards::reach::LANE_WAIT;
use crate::services::stays::Occasion;
use crate::services::verdict::Instructions;

const LOOKOUTS: &str = "lookouts";
const BEHIND: &str = "this node lacks changes that the check at the lane included";

/// What any lane would be told about a party, without the lookouts' instructions.
pub struct ScreenedParty {
    pub travellers: Vec<ScreenedMember>,
    /// One for each traveller.
    pub entries: Vec<EntryFacts>,
    /// For each traveller, the findings about their documents and stays.
    pub exams: Vec<Vec<(Flag, Exam)>>,
    pub vehicle: Option<ScreenedMember>,
    pub partners: PartnerFindings,
    /// Whether the local screening had gaps.
    pub incomplete: bool,
}

/// A traveller or the vehicle. A traveller's verdict includes what was found about the vehicle.
pub struct ScreenedMember {
    pub verdict: message::Verdict,
    /// The member's own hits that call for a referral to secondary inspection.
    pub referring: Vec<Hit>,
}

fn referring_hits(hits: &[Hit]) -> Vec<Hit> {
    let refers =
        |hit: &Hit| of_hits(VEHICLE, std::slice::from_ref(hit)).iter().any(|it| it.cause.rule().referral.is_some());
    hits.iter().filter(|hit| refers(hit)).cloned().collect()
}

impl Inspector {
    /// Screens a party. It reads the encounter's scan findings and partners' stored answers, and sends partners no
    /// query.
    pub(super) async fn screen_party(
        &self,
        admitted: &Admitted,
        occasion: Occasion,
        mode: Mode,
        travellers: &[message::Traveller],
        vehicle: Vehicle<'_>,
    ) -> Result<ScreenedParty, ApiError> {
        let request = message::InspectRequest {
            mode: mode.code().into(),
            travellers: travellers.to_vec(),
            plate: vehicle.plate.into(),
            conveyance: vehicle.conveyance.into(),
            ..Default::default()
        };
        let (mut party, rules) =
            (Party::read(&request, admitted.at, &self.tables)?, self.searcher.rules(Purpose::new(PRIMARY)?)?);
        let scan_findings = Box::pin(self.checks.chips.recall(admitted, occasion.encounter, &mut party)).await;
        let scans = Vec::from_iter(scan_findings.iter().map(|it| Checked::recalled(it.flags.clone())));
        let is_behind = !self.awaited.catch_up(&self.groups, admitted, occasion.encounter).await;
        if is_behind {
            party.travellers.iter_mut().for_each(|it| it.presented.checklist.fail(LOOKOUTS, BEHIND));
        }
        let lane = self.gate.with_function(admitted, Function::PrimaryQuery).unwrap_or_else(|| admitted.clone());
        let search = self.checks.lookouts.search_as_any_lane(&lane, &party, &rules).await?;
        let (reach, has_conveyance) = (self.shards.reach(&lane, LANE_WAIT)?, !vehicle.conveyance.trim().is_empty());
        let (round, tick) = Box::pin(self.rounds.read(&lane, reach, &party, has_conveyance)).await;
        let inspection = Inspection {
            admitted: &lane,
            stage: Stage::Decision { request: &request, caller: admitted },
            occasion,
            party: &party,
            round: &round,
            search: Some(&search),
            scans: &scans,
        };
        let (mut report, _) = Box::pin(self.checks.run(&inspection, tick)).await;

        let referring = Vec::from_iter(report.members.iter().map(|member| referring_hits(&member.hits)));
        let entries = EntryFacts::of_party(&party, &report);
        let mut exams = Vec::new();
        for at in 0..party.travellers.len() {
            let traveller_flags =
                report.flags.raised.iter().filter(|(position, _)| *position == party.whom(at)).map(|(_, flag)| *flag);
            exams.push(exams_of(
                traveller_flags,
                scan_findings.get(at).map(|it| it.faults.as_slice()).unwrap_or_default(),
            ));
        }
        let (partners, has_missing) = (std::mem::take(&mut report.partners), !report.missing().is_empty());
        let answer = answer_of(lane.request, &party, report, &Instructions::default(), &EventPayload::default());
        let flags = &answer.flags;
        let has_gaps = answer.body.unchecked.len() > flags.partner_gaps.len() || has_missing;
        let incomplete = has_gaps || is_behind || search.shortened.is_some();
        let of_vehicle = answer.vehicle.map(|findings| flags.verdict(&findings, |position| position == VEHICLE));
        let (_, verdicts) = flags.verdicts(&answer.local);
        let members = verdicts.into_iter().chain(of_vehicle).zip(referring);
        let mut members = Vec::from_iter(members.map(|(verdict, referring)| ScreenedMember { verdict, referring }));
        let vehicle = members.split_off(party.travellers.len().min(members.len())).pop();
        Ok(ScreenedParty { travellers: members, entries, exams, vehicle, partners, incomplete })
    }
}
