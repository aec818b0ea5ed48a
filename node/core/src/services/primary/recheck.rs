//! Repeats the checks that a lane could not complete (decision 140).

use std::collections::BTreeSet;
use std::time::Duration;

use model::audit::event::EventKind;
use model::base::time::UnixMillis;
use model::records::crossing::Direction;
use model::records::travel_document::StandingState;
use model::screening::verdict::Flag;

use crate::gate::Recheck;
use crate::gate::cut::Visibility;
use crate::runtime::error::ApiError;
use crate::services::audit_events::answer::AuditedAnswer;
use crate::services::documents::is_reported;
use crate::services::primary::answer::{HISTORY_CHECK, ISSUER_CHECK, WITH_ENHANCED, is_unchecked};
use crate::services::primary::checks::report::Gap;
use crate::services::primary::checks::{Inspection, Stage};
use crate::services::primary::inspect::Inspector;
use crate::services::primary::lane::Party;
use crate::services::primary::reconstruct::standing_of;
use crate::services::search::input::QueryInput;
use crate::services::stays::Occasion;
use crate::services::verdict::Flags;

/// The time limit for one party. A third of it may be spent waiting for other nodes.
const DEADLINE: Duration = Duration::from_secs(30);

/// What a lane was not told about a party.
#[derive(Default)]
pub struct MissedHistory {
    /// Each with its traveller's position, from 0.
    pub flags: Vec<(u16, Flag)>,
    /// Whether a read failed again.
    pub has_gap: bool,
}

impl AuditedAnswer<'_> {
    fn term(&self, field: &str) -> Option<&str> {
        self.payload.terms.iter().find(|term| term.field == field).map(|term| term.value.as_str())
    }

    /// Whether this is an inspection whose crossings and stays must be read again. Every offline inspection counts,
    /// because a port of an earlier release does not mark its events with `HISTORY_CHECK`.
    pub fn lacked_history(&self, was_offline: bool) -> bool {
        self.header.kind() == Some(EventKind::Inspect) && (was_offline || self.term(HISTORY_CHECK).is_some())
    }
}

impl Inspector {
    /// The flags that an inspection lacked, but would have raised at its time if it could have read all records of
    /// level 1.
    pub async fn missed_history(&self, audited: &AuditedAnswer<'_>) -> Result<MissedHistory, ApiError> {
        let Some(party) = Party::of_event(audited, &self.tables) else { return Ok(MissedHistory::default()) };
        let recheck = Recheck { sees_enhanced_documents: audited.term(HISTORY_CHECK) == Some(WITH_ENHANCED) };
        let lane = &self.gate.admit_recheck(audited.header, recheck, DEADLINE)?;
        let reach = self.shards.reach(lane, DEADLINE)?;
        let (mut round, tick) = Box::pin(self.rounds.read(lane, reach, &party, false)).await;
        // Leave out this encounter's own crossings: another node's clock may have dated them before the inspection.
        round.crossings.iter_mut().flatten().for_each(|all| all.retain(|seen| seen.crossing.encounter != lane.request));
        let direction = audited.term("direction").and_then(Direction::from_code).unwrap_or(Direction::Inbound);
        let inspection = Inspection {
            admitted: lane,
            stage: Stage::Recheck,
            occasion: Occasion { encounter: lane.request, direction },
            party: &party,
            round: &round,
            search: None,
            scans: &[],
        };
        let (report, _) = Box::pin(self.checks.run(&inspection, tick)).await;

        let (shown, mut flags) = (Flags::from_terms(&audited.payload.terms).raised, Vec::new());
        for &(position, flag) in &report.flags.raised {
            if !report.gaps.contains(&Gap::Flagged(flag)) && is_new_finding(position, flag, &shown) {
                flags.extend(position.checked_sub(1).map(|traveller_index| (traveller_index, flag)));
            }
        }
        Ok(MissedHistory { flags, has_gap: report.needs_recheck() || report.gaps.contains(&Gap::Document) })
    }

    /// The queries of an inspection: each traveller, then the vehicle.
    pub fn lane_queries_of(&self, audited: &AuditedAnswer<'_>) -> Option<Vec<QueryInput>> {
        let Party { travellers, vehicle, .. } = Party::of_event(audited, &self.tables)?;
        Some(travellers.into_iter().chain(vehicle).collect())
    }

    /// The travellers of an inspection whose document is now reported although the lane was not told, each with its
    /// status. An issuer record that the lane could not read also counts if it had expired or names another holder.
    pub async fn reported_since(
        &self,
        audited: &AuditedAnswer<'_>,
        visibility: &Visibility,
    ) -> Result<Vec<(u16, String)>, ApiError> {
        let Some((rows, Party { travellers, .. })) =
            audited.payload.inspected.as_ref().zip(Party::of_event(audited, &self.tables))
        else {
            return Ok(Vec::new());
        };
        let mut reported = Vec::new();
        let saw_enhanced = audited.payload.terms.iter().any(|it| it.field == ISSUER_CHECK && it.value == WITH_ENHANCED);
        for ((traveller_index, traveller), row) in (0..).zip(travellers).zip(rows) {
            let at_lane = standing_of(row)?.unwrap_or_default();
            // For a document restricted to primary, reveal no more than that lane saw (R19).
            let with_enhanced = saw_enhanced || !at_lane.kind.is_empty();
            if is_reported(&at_lane) {
                continue;
            }
            let mut finding = None;
            for (index, shown) in traveller.presented.documents.iter().enumerate() {
                let now = self
                    .checks
                    .documents
                    .lookup
                    .document_standing_now(visibility, with_enhanced, shown, UnixMillis(audited.header.at_ms))
                    .await?;
                let was_unchecked = index == 0 && is_unchecked(&at_lane);
                if is_reported(&now) {
                    finding = Some(now.state);
                    break;
                } else if was_unchecked && now.holder_differs {
                    finding = Some("holder-mismatch".to_string());
                } else if was_unchecked && now.state == StandingState::Expired.code() && !traveller.presented.expired {
                    finding = Some(now.state);
                }
            }
            if model::base::known_bugs::injected("late-check-skips-lost-and-revoked") {
                finding.take_if(|state| {
                    [StandingState::Lost.code(), StandingState::Revoked.code()].contains(&state.as_str())
                });
            }
            reported.extend(finding.map(|state| (traveller_index, state)));
        }
        Ok(reported)
    }
}

fn is_new_finding(position: u16, flag: Flag, shown: &BTreeSet<(u16, Flag)>) -> bool {
    // If the lane showed an open overstay and a later crossing has ended it, the flags that now describe that same stay
    // are not new.
    let has_ended =
        matches!(flag, Flag::EarlierOverstay | Flag::UnendedStay) && shown.contains(&(position, Flag::OpenOverstay));
    !has_ended && !shown.contains(&(position, flag))
}
