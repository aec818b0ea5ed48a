//! Inspect: checks everything presented at a lane in one call, and advises whether to refer. Like a single query it
//! costs one round to the groups and one audit event, which is also its row in the primary query history (F19.4, F28).

use std::sync::Arc;

use futures_util::future::join;
use model::audit::beside::Beside;
use model::audit::event::{EventHeader, EventPayload, Term};
use model::base::ids::{GroupId, Purpose};
use model::cluster::feature::Feature;
use model::cluster::island::DEFERRED;
use model::screening::verdict::Flag;
use proto::v1 as message;
use raft::groups::Groups;

use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Gate, PRIMARY};
use crate::runtime::error::ApiError;
use crate::screening::query::Rules;
use crate::services::crossings::padding::Tick;
use crate::services::partners::follow::FollowedQuery;
use crate::services::primary::advice::RecentAdvice;
use crate::services::primary::advised::EntryFacts;
use crate::services::primary::against::RecentParties;
use crate::services::primary::answer::{
    Answer, HISTORY_CHECK, ISSUER_CHECK, LookedUp, MISSING, WITH_ENHANCED, answer_of,
};
use crate::services::primary::authenticity::Checked;
use crate::services::primary::awaited::AwaitedChanges;
use crate::services::primary::checks::lookouts::search_event;
use crate::services::primary::checks::partners::{chip_zones, partner_query};
use crate::services::primary::checks::report::{Gap, Report};
use crate::services::primary::checks::{Checks, Inspection, Stage};
use crate::services::primary::lane::{Lane, Party, check_count, check_device};
use crate::services::primary::round::{Round, RoundReader};
use crate::services::requests::Requests;
use crate::services::search::input::Freshness;
use crate::services::search::{GroupResults, Searcher};
use crate::services::shards::Shards;
use crate::services::shards::reach::LANE_WAIT;
use crate::services::stays::Occasion;

/// Screens a party: at the lane, for a decision, and in a later recheck.
pub struct Inspector {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) searcher: Arc<Searcher>,
    pub(crate) rounds: Arc<RoundReader>,
    pub(crate) checks: Checks,
    pub advice: RecentAdvice,
    pub(crate) parties: RecentParties,
    pub(crate) awaited: AwaitedChanges,
}

/// What the groups returned for a party.
pub(super) struct Searched<'a> {
    party: &'a Party,
    rules: &'a Rules,
    /// Its hits have been charged to the officer's quota.
    answered: GroupResults,
    round: Round,
    tick: Option<Tick>,
}

/// Whether the routing has changed since it was `used`. One that cannot be read counts as changed, so that the tick is
/// held before the next attempt returns that error.
fn is_outdated<T>(used: &Arc<T>, current: Option<Arc<T>>) -> bool {
    current.is_none_or(|current| !Arc::ptr_eq(used, &current))
}

impl Inspector {
    pub async fn inspect(
        &self,
        admitted: &Admitted,
        request: message::InspectRequest,
    ) -> Result<Released<message::InspectResponse>, ApiError> {
        let (lane, party) = self.read_party(admitted, &request)?;
        let rules = self.searcher.rules(Purpose::new(PRIMARY)?)?;
        let searched = self.search_party(admitted, &party, &rules).await?;
        self.conclude(admitted, request, &lane, searched, &[]).await
    }

    /// Checks the request, and reads what each member presented.
    pub(super) fn read_party(
        &self,
        admitted: &Admitted,
        request: &message::InspectRequest,
    ) -> Result<(Lane, Party), ApiError> {
        let lane = Lane::read(&request.lane, &request.direction, &request.mode)?;
        check_device(&request.device)?;
        check_count(request.travellers.len())?;
        let party = Party::read(request, admitted.at, &self.tables)?;
        Ok((lane, party))
    }

    /// Searches the lookouts and reads everything else, in one round.
    pub(super) async fn search_party<'a>(
        &self,
        admitted: &Admitted,
        party: &'a Party,
        rules: &'a Rules,
    ) -> Result<Searched<'a>, ApiError> {
        self.searcher.require_current_lists(admitted)?;
        let queries = self.checks.lookouts.queries(admitted, party, rules);
        let reach = self.shards.reach(admitted, LANE_WAIT)?;
        let (is_sharded, fresh, mut parked) = (reach.is_sharded(), reach.fresh.clone(), None);
        let search = async {
            let answered = self.searcher.search_with_fresh(admitted, &queries, Freshness::Local, fresh.as_ref()).await;
            parked = is_sharded.then(|| admitted.park());
            answered
        };
        let read = Box::pin(self.rounds.read(admitted, reach, party, true));
        let (answered, (mut round, mut tick)) = join(Box::pin(search), read).await;
        // Slots moved during the read, so ask their new group. Otherwise a referral or an overstay could be missed.
        if answered.is_ok() && round.has_gap() && is_outdated(&round.reach.routing, self.shards.routing().ok()) {
            if let Some(tick) = tick {
                tick.hold(admitted).await;
            }
            let reach = self.shards.reach(admitted, LANE_WAIT)?;
            (round, tick) = Box::pin(self.rounds.read(admitted, reach, party, true)).await;
        }
        drop(parked);
        let answered = answered.and_then(|mut answered| {
            answered.hits = self.checks.lookouts.charged_together(admitted, answered.hits)?;
            Ok(answered)
        });
        // No check follows an error, so it is held here.
        if let Some(tick) = tick.filter(|_| answered.is_err()) {
            tick.hold(admitted).await;
        }
        Ok(Searched { party, rules, answered: answered?, round, tick })
    }

    /// Runs the checks, and releases their verdict once it is audited.
    pub(super) async fn conclude(
        &self,
        admitted: &Admitted,
        request: message::InspectRequest,
        lane: &Lane,
        searched: Searched<'_>,
        scans: &[Checked],
    ) -> Result<Released<message::InspectResponse>, ApiError> {
        let Searched { party, rules, answered, round, tick } = searched;
        let mut as_of = self.searcher.as_of(admitted, &answered.positions, answered.age);
        let mut payload = search_event(admitted, rules, &answered);

        let stage = Stage::Lane { request: &request, mode: lane.mode };
        let occasion = Occasion { encounter: admitted.request, direction: lane.direction };
        let inspection = Inspection { admitted, stage, occasion, party, round: &round, search: Some(&answered), scans };
        let (mut report, mut header) = self.checks.run(&inspection, tick).await;
        self.parties.remember(occasion, &request, EntryFacts::of_party(party, &report));
        self.record_findings(admitted, &report, &mut header, &mut payload);
        let mut shown = std::mem::take(&mut report.shown);
        let records = round.into_records();
        if self.requests.reads_shown_records(admitted, &payload) {
            shown.extend(records);
        } else {
            drop(records);
        }

        let instructions = self.searcher.instructions(report.members.iter().flat_map(|member| &member.hits));
        let Answer { body, terms, local, flags, .. } =
            answer_of(admitted.request, party, report, &instructions, &payload);
        payload.terms.extend(terms);
        if flags.has(Flag::PartnerPending) {
            let query =
                FollowedQuery { request: partner_query(&request), chip_zones: chip_zones(party), is_inspection: true };
            self.checks.partners.consultations.offer_follow(admitted, &mut as_of, query, &local, &flags);
        }
        if let Some(verdict) = &body.verdict {
            self.advice.remember(admitted.request, verdict, body.travellers.iter().flat_map(|it| &it.verdict));
        }
        let zones = party.zones(&request, admitted.at);
        let unreleased = Unreleased::new(body, Some(as_of), header, payload).with_zones(zones);
        let released = self.requests.release_with(admitted, unreleased, &shown).await?;
        self.checks.lookouts.after_release(admitted, &answered.hits);
        Ok(released)
    }

    /// Counts an answer at the node that the lane called, whichever node made it.
    pub(super) fn counted(
        &self,
        admitted: &Admitted,
        answer: Result<Released<message::InspectResponse>, ApiError>,
    ) -> Result<Released<message::InspectResponse>, ApiError> {
        answer.inspect(|released| {
            self.requests.metrics.lanes.inspected(&admitted.caller.port, released.body());
            self.requests.metrics.unreadable.note_answer(released.body());
        })
    }

    /// Counts the verdict that an inspection has once no partner is pending. `first` is its state without partners.
    pub fn count_followed(&self, admitted: &Admitted, first: &str, verdict: &message::Verdict) {
        self.requests.metrics.lanes.followed(&admitted.caller.port, first, verdict);
    }

    /// Completes the audit event with what the officer will see, and with the checks that must be repeated.
    fn record_findings(
        &self,
        admitted: &Admitted,
        report: &Report,
        header: &mut EventHeader,
        payload: &mut EventPayload,
    ) {
        payload.beside = Beside::of(report.members.iter().flat_map(LookedUp::shown_ids).collect(), Vec::new());
        payload.inspected = Some(LookedUp::to_audit_rows(&report.members));
        payload.terms.extend(report.missing().into_iter().map(|it| Term { field: MISSING.into(), value: it.into() }));
        let issuer = report.gaps.contains(&Gap::IssuerRecord).then_some(ISSUER_CHECK);
        let history = (report.needs_recheck() && self.rechecks_history()).then_some(HISTORY_CHECK);
        for check in issuer.into_iter().chain(history) {
            let sees_enhanced = self.rounds.crossings.sees_enhanced_documents(admitted);
            let scope = if sees_enhanced { WITH_ENHANCED } else { "without-enhanced" };
            payload.terms.push(Term { field: check.into(), value: scope.into() });
            header.code = Some(DEFERRED.into());
        }
    }

    /// Whether every node can repeat the check of crossings and stays, and knows who may read its results.
    pub fn rechecks_history(&self) -> bool {
        self.groups
            .get(GroupId::Directory)
            .is_ok_and(|directory| directory.machine().level().has(Feature::HistoryRechecks))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_routing_that_cannot_be_read_counts_as_outdated() {
        let used = Arc::new(1);
        let current = [Some(used.clone()), Some(Arc::new(1)), None];
        assert_eq!(current.map(|it| is_outdated(&used, it)), [false, true, true]);
    }
}
