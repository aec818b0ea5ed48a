//! Checks a party's earlier crossings for recent refusals and open referrals.

use std::borrow::Cow;
use std::sync::Arc;

use futures_util::future::join;
use model::access::function::Function;
use model::base::time::UnixMillis;
use model::records::crossing::Crossing;
use model::screening::primary::VEHICLE;
use model::screening::verdict::history_flags;
use raft::groups::Groups;
use search::presented::Presented;

use crate::gate::{Admitted, Gate};
use crate::services::crossings::CrossingReader;
use crate::services::offline::{OfflineDecisions, Pending, PendingKey};
use crate::services::primary::checks::report::{Finding, Gap, Report};
use crate::services::primary::checks::{Check, Inspection, Stage};
use crate::services::primary::round::{history_time, wanted, wanted_as_person};
use crate::services::shards::reach::Reach;

/// How many of the port's newest undelivered referrals an inspection looks at. The same limit applies to its other
/// undelivered decisions.
const PENDING_MAX: usize = 256;

/// Finds a party's earlier crossings, and the flags that they raise.
pub struct HistoryCheck {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) crossings: Arc<CrossingReader>,
    pub(crate) pending: Arc<OfflineDecisions>,
}

#[tonic::async_trait]
impl Check for HistoryCheck {
    async fn run(&self, inspection: &Inspection<'_>, _earlier: &Report) -> Vec<(u16, Finding)> {
        let &Inspection { admitted, stage, occasion, party, round, .. } = inspection;
        let is_recheck = matches!(stage, Stage::Recheck);
        let newest = if is_recheck { None } else { self.newest_undelivered(admitted, &round.reach).await };

        // An offline port (an island) always has a gap in the history, even if it has a full replica.
        let has_gap = round.has_gap() || (admitted.on_island && !is_recheck);
        let gaps = round.missing.iter().cloned().map(Gap::Missing).chain(has_gap.then_some(Gap::History));
        let mut findings = Vec::from_iter(gaps.map(|gap| (VEHICLE, Finding::Unchecked(gap))));
        for log in round.unreadable.unanswered.iter().filter(|_| !has_gap) {
            findings.push((VEHICLE, Finding::Unchecked(Gap::Log(log.to_string()))));
        }
        findings.extend(round.unreadable.travellers.iter().map(|it| (*it, Finding::Unchecked(Gap::Unreadable))));
        for (query, crossings) in round.crossings.iter().enumerate() {
            findings.extend(crossings.clone().map(|crossings| (party.whom(query), Finding::Crossings(crossings))));
        }
        for ((position, input), stored) in (1_u16..).zip(&party.travellers).zip(&round.crossings) {
            let mut crossings = Vec::from_iter(stored.iter().flatten().map(|it| (it.header.created.at, &it.crossing)));
            // The referral of this encounter must not count as an earlier one.
            let is_decided = crossings.iter().any(|(_, crossing)| crossing.encounter == occasion.encounter);
            if is_decided && matches!(stage, Stage::Decision { .. }) {
                continue;
            }
            let undelivered = match &newest {
                Some(newest) => Box::pin(self.undelivered_of(admitted, &round.reach, newest, &input.presented)).await,
                None => Vec::new(),
            };
            crossings.extend(undelivered.iter().map(|(at, crossing)| (*at, crossing)));
            let flags = history_flags(&crossings, history_time(&self.groups, admitted.at, &crossings));
            findings.extend(flags.into_iter().map(|flag| (position, Finding::Flag(flag))));
        }
        findings
    }
}

/// The newest undelivered decisions of the caller's port.
struct Newest {
    decisions: Vec<Pending>,
    /// Whether the port may have older ones.
    is_truncated: bool,
}

impl HistoryCheck {
    /// While the port is offline or a group is down, undelivered decisions count as history. None at other times.
    async fn newest_undelivered(&self, admitted: &Admitted, reach: &Reach) -> Option<Newest> {
        if !admitted.on_island && reach.missing.is_empty() {
            return None;
        }
        self.gate.with_function(admitted, Function::CrossingRecord)?;
        let list = |refers| {
            let key = PendingKey::Port { port: &admitted.caller.port, refers };
            self.pending.pending_history(admitted, reach, key, PENDING_MAX)
        };
        let (referrals, others) = Box::pin(join(list(true), list(false))).await;
        let mut newest = Newest { decisions: Vec::new(), is_truncated: false };
        for (decisions, more) in [referrals, others] {
            newest.is_truncated |= more;
            newest.decisions.extend(decisions);
        }
        Some(newest)
    }

    /// A traveller's crossings among the undelivered decisions. A busy port has more than `newest` holds, and an island
    /// may serve several ports, so the traveller's own keys are looked up too.
    async fn undelivered_of(
        &self,
        admitted: &Admitted,
        reach: &Reach,
        newest: &Newest,
        presented: &Presented,
    ) -> Vec<(UnixMillis, Crossing)> {
        let both = [wanted(presented)].into_iter().chain(wanted_as_person(presented));
        let wanted = Vec::from_iter(both.filter(|it| !it.ways().is_empty()));
        let ways = Vec::from_iter(wanted.iter().flat_map(|it| it.ways()));
        let mut by_key = Vec::new();
        for way in ways.iter().filter(|_| admitted.on_island || newest.is_truncated) {
            by_key
                .extend(self.pending.pending_history(admitted, reach, PendingKey::Traveller(way), PENDING_MAX).await.0);
        }
        // A node cannot always tell which documents are enhanced ones, so a caller who may not see those is not told of
        // any document that was shown at another port.
        let (caller, with_documents) = (&admitted.caller, self.crossings.sees_enhanced_documents(admitted));
        let (with_other_ports, mut crossings) = (self.crossings.sees_own_crossings(admitted), Vec::new());
        for it in newest.decisions.iter().chain(&by_key) {
            for (_, crossing) in &it.decision.crossings {
                let seen = match crossing.port == caller.port {
                    true => Cow::Borrowed(crossing),
                    false if !with_other_ports => continue,
                    false if with_documents => Cow::Borrowed(crossing),
                    false => Cow::Owned(Crossing { document: None, ..crossing.clone() }),
                };
                if wanted.iter().any(|wanted| wanted.is(&seen)) {
                    crossings.push((it.decided.at, seen.into_owned()));
                }
            }
        }
        crossings
    }
}
