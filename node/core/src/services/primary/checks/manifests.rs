//! Checks whether a carrier announced each traveller, and what vetting said about that entry.

use std::sync::Arc;

use model::records::crossing::Mode;
use model::screening::manifest::Boarding;
use model::screening::primary::VEHICLE;
use model::screening::verdict::Flag;
use proto::v1 as message;

use crate::services::manifests::ManifestReader;
use crate::services::manifests::lane::{Announced, MatchState, SOME_ENTRIES};
use crate::services::primary::checks::report::{Finding, Gap, Report};
use crate::services::primary::checks::{Check, Inspection, Stage};

/// Finds manifest entries and their flags.
pub struct ManifestCheck {
    pub(crate) manifests: Arc<ManifestReader>,
}

#[tonic::async_trait]
impl Check for ManifestCheck {
    async fn run(&self, inspection: &Inspection<'_>, earlier: &Report) -> Vec<(u16, Finding)> {
        let &Inspection { admitted, stage, party, round, .. } = inspection;
        let (modes, conveyance) = match &stage {
            Stage::Lane { request, mode } => (std::slice::from_ref(mode), &request.conveyance),
            // The mode of travel is not known at this stage, so each mode is tried.
            Stage::Decision { request, .. } if !request.conveyance.trim().is_empty() => {
                (&[Mode::Air, Mode::Sea, Mode::Land][..], &request.conveyance)
            }
            Stage::Decision { .. } | Stage::Recheck => return Vec::new(),
        };
        let (mut findings, mut lacks_entries) = (Vec::new(), false);
        for ((position, input), entries) in (1_u16..).zip(&party.travellers).zip(&round.manifests) {
            for mode in modes {
                let Announced { found, meetings, records, has_gap } =
                    self.manifests.match_manifest(admitted, &input.presented, entries.as_ref(), *mode, conveyance);
                lacks_entries |= has_gap;
                // The entry may hold a denied boarding, which refers only at the operator's lanes.
                if has_gap && self.manifests.as_lane_officer(admitted).is_some() {
                    findings.push((position, Finding::Unchecked(Gap::Unreadable)));
                }
                findings.extend(found.iter().flat_map(manifest_flags).map(|flag| (position, Finding::Flag(flag))));
                let is_other_journey =
                    found.as_ref().is_some_and(|entry| entry.state == MatchState::OtherJourney.code());
                // A decision uses only the flags: its verdict has no instructions.
                if matches!(stage, Stage::Lane { .. }) {
                    findings.push((position, Finding::Manifest { entry: found, meetings }));
                    findings.extend(records.into_iter().map(|record| (position, Finding::Shown(Box::new(record)))));
                }
                if !is_other_journey {
                    break;
                }
            }
        }
        if lacks_entries && !earlier.missing().contains(&SOME_ENTRIES) {
            findings.push((VEHICLE, Finding::Unchecked(Gap::Missing(SOME_ENTRIES.into()))));
        }
        findings
    }
}

/// The flags for a manifest entry. A "do not board" result from screening may be based on a lookout that has since been
/// removed, so it refers the traveller only if an officer confirmed it.
fn manifest_flags(entry: &message::ManifestMatch) -> Vec<Flag> {
    let is_denied = entry.state == MatchState::Listed.code() && entry.decision == entry.result;
    let flag = match Boarding::from_code(&entry.result) {
        Some(Boarding::DoNotBoard) if is_denied => Flag::BoardingDenied,
        Some(Boarding::DoNotBoard | Boarding::Review) => Flag::ManifestAlert,
        Some(Boarding::Unchecked | Boarding::Board) | None => return Vec::new(),
    };
    [flag].into_iter().chain((!entry.safety.is_empty()).then_some(Flag::ManifestWarning)).collect()
}

/// The reason of a boarding decision, for the officer who meets the traveller.
pub(crate) fn manifest_instruction(entry: &message::ManifestMatch) -> Option<String> {
    let message::ManifestMatch { number, decision, decision_reason, .. } = entry;
    (!decision_reason.is_empty()).then(|| format!("Boarding decision on {number} ({decision}): {decision_reason}"))
}
