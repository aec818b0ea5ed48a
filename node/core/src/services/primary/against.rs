//! Compares a decision with the node's own advice. A decision against the advice needs a reason, and is flagged for a
//! supervisor.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use model::access::function::Function;
use model::audit::event::Term;
use model::audit::review::ReviewMark;
use model::base::error::Invalid;
use model::base::ids::{RecordId, RequestId, Token};
use model::base::limits::PAGE_MAX;
use model::cluster::island::{LaneDecision, decides_referral};
use model::identity::number::normalise_number;
use model::records::case::Day;
use model::records::case::secondary::LANE;
use model::records::crossing::{Crossing, Direction, Mode, Wanted};
use model::screening::against_advice::is_against;
use model::screening::verdict::State;
use proto::v1 as message;

use crate::gate::Admitted;
use crate::records::CROSSINGS;
use crate::runtime::error::ApiError;
use crate::services::cases::stays::warning;
use crate::services::cases::write::CaseWriter;
use crate::services::offline::PendingKey;
use crate::services::primary::advised::{Advised, EntryFacts};
use crate::services::primary::dispose::{Dispositions, Incomplete, Submitted};
use crate::services::primary::lane::{Vehicle, field_of};
use crate::services::shards::reach::LANE_WAIT;
use crate::services::stays::Occasion;

const PARTIES_MAX: usize = 8_192;
/// How long remembered advice is used. Older advice may lack a lookout that was entered since.
const ADVICE_VALID_MS: u64 = 15 * 60 * 1_000;

/// The travellers of an encounter. Each is a keyed digest of their details, their vehicle and their direction.
pub(crate) type Inspected = Vec<(Token, EntryFacts)>;

/// The travellers of this node's newest encounters, so that their advice is applied to nobody else.
pub struct RecentParties {
    pub(crate) case_writer: Arc<CaseWriter>,
    pub(crate) newest: Mutex<BTreeMap<RequestId, Inspected>>,
}

impl RecentParties {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<RequestId, Inspected>> {
        self.newest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn digests(&self, travellers: &[message::Traveller], vehicle: Vehicle<'_>, direction: Direction) -> Vec<Token> {
        let Vehicle { plate, conveyance } = vehicle;
        let digest = |traveller: &message::Traveller| {
            self.case_writer.request_digest(&message::InspectRequest {
                travellers: vec![message::Traveller { redress_number: String::new(), ..traveller.clone() }],
                plate: plate.trim().into(),
                conveyance: conveyance.trim().into(),
                // As in a request, an empty direction means inbound.
                direction: if direction == Direction::Inbound { String::new() } else { direction.to_string() },
                ..Default::default()
            })
        };
        travellers.iter().map(digest).collect()
    }

    /// When a crossing's passport expires, if this node read that at the lane.
    pub(super) fn passport_expiry(&self, crossing: &Crossing) -> Option<Day> {
        let (number, all) = (normalise_number(&crossing.document.as_ref()?.number), self.lock());
        let holder = all.get(&crossing.encounter)?.iter().find(|(_, it)| it.document.as_ref() == Some(&number));
        holder?.1.passport_expires
    }

    /// Records which travellers an encounter is about.
    pub(super) fn remember(&self, occasion: Occasion, request: &message::InspectRequest, entries: Vec<EntryFacts>) {
        let vehicle = Vehicle { plate: &request.plate, conveyance: &request.conveyance };
        let digests = self.digests(&request.travellers, vehicle, occasion.direction);
        self.insert(occasion.encounter, digests.into_iter().zip(entries).collect());
    }

    pub(super) fn take(&self, encounter: RequestId) -> Option<Inspected> {
        self.lock().remove(&encounter)
    }

    pub(super) fn insert(&self, encounter: RequestId, travellers: Inspected) {
        let mut all = self.lock();
        all.insert(encounter, travellers);
        if all.len() > PARTIES_MAX {
            all.pop_first();
        }
    }
}

impl Dispositions {
    /// The advice that this node gave about exactly these travellers, in any order.
    fn remembered_advice(&self, encounter: RequestId, travellers: &[Token]) -> Option<Vec<Advised>> {
        let given = self.inspector.advice.given(encounter)?;
        let all = self.inspector.parties.lock();
        let inspected = all.get(&encounter)?;
        let advised = |wanted: &Token| {
            let index = inspected.iter().position(|(digest, _)| digest == wanted)?;
            Some(Advised { state: *given.get(index)?, entry: inspected[index].1.clone() })
        };
        travellers.iter().map(advised).collect()
    }

    /// The advice for each traveller now. A screening that fails or takes too long gives `ask-again`.
    pub(super) async fn screened_advice(
        &self,
        admitted: &Admitted,
        occasion: Occasion,
        mode: Mode,
        travellers: &[message::Traveller],
        vehicle: Vehicle<'_>,
    ) -> Result<Vec<Advised>, ApiError> {
        let screening = Box::pin(self.inspector.screen_party(admitted, occasion, mode, travellers, vehicle));
        let screened = tokio::time::timeout((LANE_WAIT * 3 / 2).min(admitted.left()? / 2), screening).await;
        let screened = screened.ok().and_then(Result::ok).map(|party| (party.travellers, party.entries));
        let (members, entries) = screened.unwrap_or_default();
        let advised = |index: usize| Advised {
            state: members.get(index).and_then(|it| State::from_code(&it.verdict.state)).unwrap_or(State::AskAgain),
            entry: entries.get(index).cloned().unwrap_or_default(),
        };
        Ok((0..travellers.len()).map(advised).collect())
    }

    /// Whether the caller may learn the advice. Otherwise a decision would be a query that is not recorded as one.
    pub(super) fn may_learn_advice(&self, admitted: &Admitted) -> bool {
        self.gate.with_function(admitted, Function::PrimaryQuery).is_some()
    }

    /// The advice for each traveller of a decision. It is empty if all are referred.
    pub(super) async fn advice_for(
        &self,
        admitted: &Admitted,
        request: &message::DisposeRequest,
        decision: &LaneDecision,
    ) -> Result<Vec<Advised>, ApiError> {
        let Some((_, Crossing { encounter, direction, mode, .. })) =
            decision.crossings.iter().find(|(_, it)| !it.is_referred())
        else {
            return Ok(Vec::new());
        };
        let travellers = Vec::from_iter(request.travellers.iter().map(|it| it.traveller.clone().unwrap_or_default()));
        let vehicle = Vehicle { plate: &request.plate, conveyance: &request.conveyance };
        let remembered =
            self.remembered_advice(*encounter, &self.inspector.parties.digests(&travellers, vehicle, *direction));
        if let Some(advice) = remembered.filter(|_| admitted.at.since(encounter.time()) <= ADVICE_VALID_MS) {
            return Ok(advice);
        }
        let occasion = Occasion { encounter: *encounter, direction: *direction };
        self.screened_advice(admitted, occasion, *mode, &travellers, vehicle).await
    }

    /// Whether a crossing is the final decision on a referral, and goes on to a supervisor's sign-off. That applies
    /// only to a decision that is queued for later delivery, because the port is offline or a records group is
    /// unreachable.
    pub(super) async fn awaits_sign_off(&self, admitted: &Admitted, crossing: &Crossing) -> Result<bool, ApiError> {
        if crossing.lane != LANE || (!admitted.on_island && self.shards.reach(admitted, LANE_WAIT)?.missing.is_empty())
        {
            return Ok(false);
        }
        let referrals = Box::pin(self.referrals_of(admitted, crossing.encounter)).await?;
        Ok(referrals.iter().any(|referral| decides_referral(crossing, referral)))
    }

    /// Returns the terms that flag the decision's event, and adds a warning for each missing reason.
    pub(super) async fn compare_with_advice(
        &self,
        admitted: &Admitted,
        Submitted { incomplete, .. }: Submitted<'_>,
        decision: &LaneDecision,
        advised: &[Advised],
        warnings: &mut Vec<message::Warning>,
    ) -> Result<Vec<Term>, ApiError> {
        let mut marks = Vec::new();
        for (index, ((crossing_id, crossing), advised)) in decision.crossings.iter().zip(advised).enumerate() {
            let advice = advised.state.advice();
            if !is_against(advice, &crossing.disposition) || self.awaits_sign_off(admitted, crossing).await? {
                continue;
            }
            marks.push(ReviewMark::new(crossing.port.clone(), (*crossing_id, 1), Some(advice)).term());
            if crossing.comment.is_some() || !self.may_learn_advice(admitted) {
                continue;
            }
            let field = format!("{}.comment", field_of(index));
            if incomplete == Incomplete::Refuse {
                let reason = "give a reason for deciding against the advice, or check the traveller again";
                return Err(Invalid::new(field, reason.into()).into());
            }
            warnings.push(warning(&field, format!("recorded against the advice `{advice}`, without a reason")));
        }
        Ok(marks)
    }

    /// The referrals of an encounter, stored or pending, as far as this node can reach them.
    async fn referrals_of(&self, admitted: &Admitted, encounter: RequestId) -> Result<Vec<Crossing>, ApiError> {
        let reach = self.shards.reach(admitted, LANE_WAIT)?;
        let pending =
            self.pending.pending_decisions(admitted, &reach, PendingKey::Encounter(encounter), PAGE_MAX).await;
        let mut crossings = Vec::new();
        for pending in pending.map(|(all, _)| all).unwrap_or_default() {
            crossings.extend(pending.decision.crossings.iter().map(|(_, crossing)| crossing.clone()));
        }
        let wanted = Wanted { encounter: Some(encounter), ..Wanted::default() };
        let stored = reach.of_all(self.crossings.newest_crossings(admitted, &wanted, PAGE_MAX)).await;
        crossings.extend(stored.unwrap_or_default().into_iter().map(|seen| seen.crossing));
        crossings.retain(|crossing| crossing.is_referred());
        Ok(crossings)
    }

    /// Whether this node can find a decision under a request id.
    pub(super) async fn was_recorded(&self, admitted: &Admitted, request: RequestId) -> Result<bool, ApiError> {
        let reach = self.shards.reach(admitted, LANE_WAIT)?;
        let pending = self.pending.pending_decisions(admitted, &reach, PendingKey::Request(request), 1).await;
        let stored = reach.of_all(self.store.get(CROSSINGS, RecordId::of_request(request)));
        Ok(pending.is_ok_and(|(all, _)| !all.is_empty()) || matches!(stored.await, Ok(Some(_))))
    }
}
