//! Asks partners at the lane, and reads their answers again for a decision.

use std::sync::Arc;

use model::audit::event::EventKind;
use model::screening::primary::VEHICLE;
use proto::v1 as message;

use crate::services::crossings::padding::Tick;
use crate::services::partners::consult::{Consultations, flag_of_hit, unchecked};
use crate::services::partners::subjects::Prepared;
use crate::services::primary::checks::report::{Finding, Gap};
use crate::services::primary::checks::{Inspection, Stage};
use crate::services::primary::lane::Party;
use crate::services::verdict::Flags;

/// Finds partners' hits, and the partners that did not answer.
pub struct PartnerCheck {
    pub(crate) consultations: Arc<Consultations>,
}

impl PartnerCheck {
    /// The part that reads hidden documents, which must be done before the tick is held. Only a lane sends a query.
    pub(super) async fn prepare(&self, inspection: &Inspection<'_>, tick: &mut Tick) -> Option<Prepared> {
        let Stage::Lane { request, .. } = inspection.stage else { return None };
        let (query, zones) = (partner_query(request), chip_zones(inspection.party));
        self.consultations.prepare_in_tick(inspection.admitted, &query, &zones, tick).await
    }

    /// Returns findings as the other checks do, and likewise never fails.
    pub(super) async fn run(&self, inspection: &Inspection<'_>, prepared: Option<Prepared>) -> Vec<(u16, Finding)> {
        let (mut flags, mut findings) = (Flags::default(), Vec::new());
        match inspection.stage {
            Stage::Lane { request, .. } => {
                let (query, zones) = (partner_query(request), chip_zones(inspection.party));
                flags = self
                    .consultations
                    .partner_flags(inspection.admitted, &query, &zones, EventKind::Inspect, prepared)
                    .await;
            }
            Stage::Decision { request, caller } => {
                let (encounter, travellers) = (inspection.occasion.encounter, &request.travellers);
                let answers =
                    self.consultations.partner_findings(caller, encounter, travellers, &request.plate, false).await;
                flags.raised.extend(answers.hits.iter().map(|(_, hit)| (hit.traveller as u16, flag_of_hit(hit))));
                for (partner, status) in &answers.unchecked {
                    flags.extend(unchecked(std::slice::from_ref(partner), status));
                }
                findings.push((VEHICLE, Finding::Partners(answers)));
            }
            Stage::Recheck => {}
        }
        findings.extend(flags.raised.into_iter().map(|(position, flag)| (position, Finding::Flag(flag))));
        findings.extend(flags.partner_gaps.into_iter().map(|line| (VEHICLE, Finding::Unchecked(Gap::Partner(line)))));
        findings
    }
}

/// The part of a lane's request that partners are asked about.
pub(crate) fn partner_query(request: &message::InspectRequest) -> message::AskPartnersRequest {
    let (travellers, plate) = (request.travellers.clone(), request.plate.clone());
    message::AskPartnersRequest { travellers, plate, ..Default::default() }
}

/// For each traveller, the chip's zone if it is not the printed one.
pub(crate) fn chip_zones(party: &Party) -> Vec<String> {
    party.also_shown.iter().map(|it| it.chip_zone.clone()).collect()
}
