//! Runs a query on every shard and merges the results.

pub mod bands;
pub mod input;
pub mod messages;
pub mod other_world;
pub mod reconstruct;
pub mod screen_answer;
pub(crate) mod window;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::access::screening_profile;
use model::audit::denied::Denied;
use model::audit::event::Position;
use model::base::ids::{AgencyId, GroupId, Purpose};
use model::records::source::coverage::ListGap;
use model::screening::calibration::ListSize;
use model::screening::policy::Policies;
use model::screening::primary::shorten_both;
use model::screening::screen::Hit;
use proto::entities::SHORT_ENTITY_NAMES;
use proto::v1 as message;
use raft::error::GroupError;
use raft::groups::Groups;
use raft::routing::{Routing, Share};
use search::Sought;
use tokio::time::Instant;
use tracing::{Instrument, debug_span};

use crate::cluster::scale::Replicas;
use crate::gate::Admitted;
use crate::gate::cut::Visibility;
use crate::records::Records;
use crate::records::store::RecordStore;
use crate::runtime::cached::Cached;
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;
use crate::runtime::searches::Searches;
use crate::screening::query::{Rules, ScreeningQuery};
use crate::screening::replica::{Doubt, GroupHits, Replica, ask_together, is_short};
use crate::services::partners::consult::Consultations;
use crate::services::requests::{DENIED_TICK, TICK, tick_after};
use crate::services::search::input::{Freshness, QueryInput};
use crate::services::search::window::{Padding, Window};
use crate::services::shards::Shards;
use crate::services::shards::reach::Fresh;
use crate::services::verdict::Instructions;

/// What all groups together answer.
pub struct GroupResults {
    /// For each query, in answer order: hits, then possible matches.
    pub hits: Vec<Vec<Hit>>,
    /// The queries, counted from 0, that had more hits than their limit; None if there are none.
    pub shortened: Option<Vec<u16>>,
    /// Like `shortened`, for possible matches.
    pub more_possible: Option<Vec<u16>>,
    pub positions: Vec<Position>,
    /// Whether a group did not answer.
    pub partial: bool,
    /// The staleness of the oldest replica.
    pub age: Duration,
    /// The matches that were withheld, if they are to be audited.
    pub denied: Option<Denied>,
    /// Set if the search for hidden matches has yet to be padded. Only [`Searcher::search_for_screen`] sets it.
    pub(crate) window: Option<Window>,
}

/// The longest that a local answer waits for a group before it is reported as incomplete. An entity with many names
/// gets more time.
const LOCAL_ANSWER_MAX: Duration = Duration::from_secs(2);
/// The time limit of a search on a thread of the runtime, of which [`ask_together`] uses half.
const IN_PLACE_MAX: Duration = Duration::from_millis(40);

/// Runs a query on every shard under the matching policies.
#[derive(Clone)]
pub struct Searcher {
    pub(crate) groups: Groups,
    pub(crate) replicas: Replicas,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) searches: Searches,
    pub(crate) work: Work,
    pub(crate) shards: Arc<Shards>,
    pub(crate) consultations: Arc<Consultations>,
    pub(crate) matching: Arc<Cached<(Policies, ListSize)>>,
    pub(crate) screening_agency: Arc<Cached<Option<AgencyId>>>,
}

impl Searcher {
    /// Runs queries on every records group, on one snapshot per group.
    pub async fn search(
        &self,
        admitted: &Admitted,
        queries: &Arc<Vec<ScreeningQuery>>,
        freshness: Freshness,
    ) -> Result<GroupResults, ApiError> {
        self.search_with_fresh(admitted, queries, freshness, None).await
    }

    /// Like `search`, for a request that may have just checked the replicas' staleness.
    pub(crate) fn search_with_fresh(
        &self,
        admitted: &Admitted,
        queries: &Arc<Vec<ScreeningQuery>>,
        freshness: Freshness,
        fresh: Option<&Fresh>,
    ) -> impl Future<Output = Result<GroupResults, ApiError>> {
        self.search_all(admitted, queries, freshness, fresh, None)
    }

    /// Like `search`, but the results may have a window, which the caller must close after checking the documents.
    /// `preparation` is the time that it took to read the input and build the queries.
    pub(crate) async fn search_for_screen(
        &self,
        admitted: &Admitted,
        queries: &Arc<Vec<ScreeningQuery>>,
        input: &QueryInput,
        padding: Padding,
        preparation: Duration,
    ) -> Result<GroupResults, ApiError> {
        let documents = input.presented.documents.len() + input.presented.doubtful_documents.len();
        // A read from another node does not fit into a window.
        let are_local = || self.shards.routing().is_ok_and(|it| it.shares().all(|it| it.group().has_all_documents()));
        let window_length = Window::length_for(queries, documents, preparation)
            .filter(|_| padding == Padding::Window && (documents == 0 || are_local()));
        self.search_all(admitted, queries, input.freshness, None, window_length).await
    }

    async fn search_all(
        &self,
        admitted: &Admitted,
        queries: &Arc<Vec<ScreeningQuery>>,
        freshness: Freshness,
        mut fresh: Option<&Fresh>,
        mut window_length: Option<Duration>,
    ) -> Result<GroupResults, ApiError> {
        // Reserve time for the audit event, so that a slow group cannot use it up.
        let left = admitted.left()?;
        let names = queries.iter().map(ScreeningQuery::names_of_entity).max().unwrap_or_default();
        let longest = LOCAL_ANSWER_MAX * names.div_ceil(SHORT_ENTITY_NAMES).max(1) as u32;
        let time = if freshness == Freshness::Local { (left / 2).min(longest) } else { left * 3 / 4 };
        let begun = Instant::now();
        let until = begun + time;
        let (routing, mut answers, trusted) = loop {
            let routing = match freshness {
                Freshness::Local => self.shards.routing()?,
                Freshness::Linearizable => {
                    let _parked = admitted.park();
                    let barrier = self.groups.linearize(until.saturating_duration_since(Instant::now()));
                    Box::pin(barrier).instrument(debug_span!("barrier")).await?
                }
            };
            let trusted = self.await_trusted(&routing, until - time / 2).await;
            let answers = self
                .search_groups(admitted, &routing, queries, freshness, fresh.take(), until)
                .instrument(debug_span!("search"))
                .await?;
            // An answer must be determined by its log positions alone, so each slot must be read from the group that
            // owns it at those positions. Retry if a group has gained slots since the query was routed.
            let has_gained = answers.iter().flatten().any(|(found, _)| found.has_gained);
            // Retry if a replica was replaced or lost slots during the query and there is time left.
            let is_routing_outdated = answers.iter().any(Result::is_err)
                && until.saturating_duration_since(Instant::now()) > time / 2
                && !Arc::ptr_eq(&routing, &self.shards.routing()?);
            if !has_gained && !is_routing_outdated {
                break (routing, answers, trusted);
            }
            // This attempt's work on hidden records was outside any window.
            window_length = None;
            admitted.left()?;
            tokio::task::yield_now().await;
        };
        // A replica whose self-test is in doubt, before or after the search, still gives its hits, but the answer
        // counts as incomplete.
        answers.extend(trusted.and_then(|()| self.replicas.require_trusted(&routing)).err().map(|it| Err(it.into())));
        let answered = answers.iter().flatten().filter_map(|(found, _)| found.answered).max();
        // A window needs one pass over all groups. Any other answer has more than one element, or lacks a slot.
        let window = match &answers[..] {
            [Ok((found, _))] if routing.whole().is_ok() => {
                found.hidden_from.zip(window_length).map(|(from, length)| Window { from, length })
            }
            _ => None,
        };
        // Pad the time spent searching for hidden matches, so that the duration does not reveal them.
        if let Some(answered) = answered.filter(|_| window.is_none()) {
            self.work.hold_until(tick_after(answered, Instant::now(), DENIED_TICK)).await;
        }
        if let Some(end) = queries.iter().find_map(|it| padded_for_lists(&it.visibility, begun, Instant::now(), until))
        {
            // This wait does not indicate load, and must not keep other requests out.
            admitted.end_load_sample();
            let _parked = admitted.park();
            self.work.hold_until(end).await;
        }
        let mut hits = vec![Vec::new(); queries.len()];
        let (mut positions, mut partial, mut age) = (Vec::new(), routing.whole().is_err(), Duration::ZERO);
        let mut withheld = Vec::new();
        for answer in answers {
            match answer {
                Ok((GroupHits { positions: searched, hits: found, denied, .. }, stale)) => {
                    age = age.max(stale);
                    withheld.extend(denied);
                    hits.iter_mut().zip(found).for_each(|(hits, found)| hits.extend(found));
                    positions.extend(searched);
                }
                // A linearizable answer is complete or fails. A local one reports what it lacks.
                Err(error) if freshness == Freshness::Linearizable => return Err(error),
                Err(ApiError::Group(GroupError::Unavailable { .. } | GroupError::NoReplica { .. })) => partial = true,
                Err(error) => return Err(error),
            }
        }
        positions.sort_unstable();
        let positions =
            positions.into_iter().map(|(group, applied)| Position { group: group.to_string(), applied }).collect();
        let (mut shortened, mut more_possible) = (None::<Vec<u16>>, None::<Vec<u16>>);
        for (at, (hits, query)) in (0..).zip(hits.iter_mut().zip(queries.iter())) {
            let more = shorten_both(hits, query.limit);
            for (_, indexes) in [(more.0, &mut shortened), (more.1, &mut more_possible)].into_iter().filter(|it| it.0) {
                indexes.get_or_insert_default().push(at);
            }
        }
        let denied = queries.iter().any(|query| query.audits_denied).then(|| Denied::of(withheld));
        Ok(GroupResults { hits, shortened, more_possible, positions, partial, age, denied, window })
    }

    /// Fails if the self-test has put a replica in doubt. Just after the node starts, it first waits for each search
    /// index to be compared with its records.
    async fn await_trusted(&self, routing: &Routing, until: Instant) -> Result<(), GroupError> {
        loop {
            match self.replicas.doubted(routing) {
                None => return Ok(()),
                Some((Doubt::IndexUncompared, replica)) if Instant::now() < until => {
                    Box::pin(replica.await_comparison(until)).await;
                }
                Some((_, replica)) => replica.require_trusted()?,
            }
        }
    }

    /// The instructions to officers in the hits' lookouts, read from the watch set.
    pub fn instructions<'a>(&self, hits: impl IntoIterator<Item = &'a Hit>) -> Instructions {
        Instructions::read(hits, |hit| {
            self.records.decrypt_lookout(&self.store.watched(hit.id, Some(hit.version)).ok()??).ok()
        })
    }

    /// The `as_of` of an answer with these positions and this staleness.
    pub fn as_of(&self, admitted: &Admitted, positions: &[Position], age: Duration) -> message::AsOf {
        let time = admitted.at.before(age.as_millis() as u64).rfc3339_seconds();
        // The mode is filled in when the answer is released.
        message::AsOf {
            token: self.position_token(positions),
            time,
            mode: String::new(),
            age_seconds: age.as_secs(),
            partners: self.consultations.partner_coverage(admitted),
        }
    }

    /// Searches all groups in one pass. One that lags or fails is then searched alone, so that the other groups' hits
    /// are not lost with it.
    async fn search_groups(
        &self,
        admitted: &Admitted,
        routing: &Arc<Routing>,
        queries: &Arc<Vec<ScreeningQuery>>,
        freshness: Freshness,
        fresh: Option<&Fresh>,
        until: Instant,
    ) -> Result<Vec<Result<(GroupHits, Duration), ApiError>>, ApiError> {
        let (mut answers, mut groups, mut age) = (Vec::new(), Vec::new(), Duration::ZERO);
        for share in routing.shares() {
            let staleness = if freshness == Freshness::Local {
                let known = fresh.and_then(|fresh| fresh.age_of(routing, share));
                known.map_or_else(|| self.shards.copy_age(admitted, share.group()), Ok)
            } else {
                Ok(Duration::ZERO)
            };
            match staleness.and_then(|staleness| Ok((staleness, self.replicas.get(share.id())?))) {
                Ok((staleness, replica)) => {
                    age = age.max(staleness);
                    groups.push((replica, share.clone()));
                }
                Err(error) => answers.push(Err(error.into())),
            }
        }
        let together = match self.search_in_place(&groups, queries, until) {
            Some(found) => found,
            None => {
                let (all, shared_queries) = (groups.clone(), queries.clone());
                Box::pin(self.run_search(admitted, until, move || Ok(ask_together(&all, &shared_queries, until))))
                    .await?
            }
        };
        groups.retain(|(_, share)| together.positions.iter().all(|(group, _)| *group != share.id()));
        let search_alone =
            |(replica, share)| Box::pin(self.search_group(admitted, replica, share, queries.clone(), until));
        let alone = join_all(Vec::from_iter(groups.into_iter().map(search_alone))).await;
        answers.extend(alone.into_iter().chain([Ok(together)]).map(|found| Ok((found?, age))));
        Ok(answers)
    }

    /// Runs a short search on this thread, which saves two thread switches. None if it is not short, has no permit,
    /// fails or runs out of time; it then starts again on a blocking thread.
    fn search_in_place(
        &self,
        groups: &[(Replica, Share)],
        queries: &[ScreeningQuery],
        until: Instant,
    ) -> Option<GroupHits> {
        if self.work != Work::Threads || !is_short(groups, queries) {
            return None;
        }
        let (_permit, until) = (self.searches.enter_in_place()?, until.min(Instant::now() + IN_PLACE_MAX));
        let found = catch_unwind(AssertUnwindSafe(|| ask_together(groups, queries, until)));
        found.ok().filter(|found| !found.positions.is_empty())
    }

    async fn search_group(
        &self,
        admitted: &Admitted,
        replica: Replica,
        share: Share,
        queries: Arc<Vec<ScreeningQuery>>,
        until: Instant,
    ) -> Result<GroupHits, ApiError> {
        let left = || until.saturating_duration_since(Instant::now());
        if left().is_zero() {
            return Err(replica.too_slow());
        }
        // A replica that has just started may still be replaying log entries that its search index already covers. Wait
        // for it to catch up.
        share.group().applied(replica.reaches(), left()).await?;
        if queries.iter().any(ScreeningQuery::has_name) {
            replica.catch_up(0, left() / 2).await;
        }
        self.run_search(admitted, until, move || replica.ask(&share, &queries, until)).await
    }

    async fn run_search(
        &self,
        admitted: &Admitted,
        until: Instant,
        search: impl FnOnce() -> Result<GroupHits, ApiError> + Send + 'static,
    ) -> Result<GroupHits, ApiError> {
        let left = until.saturating_duration_since(Instant::now());
        let permit = self.searches.enter_as(admitted.permit_priority(), left).await?;
        let found = self.work.run(move || {
            let _permit = permit;
            search()
        });
        found.await.unwrap_or_else(|| Err(ApiError::Internal("a search panicked".into())))
    }

    /// An opaque token for an answer's log positions. The positions themselves are in its event.
    fn position_token(&self, positions: &[Position]) -> String {
        let mut bytes = Vec::with_capacity(positions.iter().map(|it| it.group.len() + 1 + size_of::<u64>()).sum());
        for position in positions {
            bytes.extend_from_slice(position.group.as_bytes());
            bytes.push(0);
            bytes.extend_from_slice(&position.applied.to_be_bytes());
        }
        self.records.keys().ring().position(&bytes).to_string()
    }

    /// The policies in force and their calibration, from one snapshot.
    pub fn rules(&self, purpose: Purpose) -> Result<Rules, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        let cached = &self.matching;
        let read = cached.read(directory, |state| Ok((state.policies()?.unwrap_or_default(), state.list_size()?)))?;
        Ok(Rules { policies: read.0.clone(), purpose, list_size: Some(read.1) })
    }

    /// Under the screening profile, why the lists cannot clear anybody. The check also applies to calling systems,
    /// which have no station.
    pub fn list_gap(&self, admitted: &Admitted) -> Result<Option<ListGap>, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        let operator = self.screening_agency.read(directory, |state| state.screening_agency())?;
        let callers_agency =
            screening_profile::applies_at(admitted.caller.port.as_str()).then_some(&admitted.caller.agency);
        let Some(agency) = Option::as_ref(&*operator).or(callers_agency) else { return Ok(None) };
        let sources = directory.read(|state| state.sources())?;
        Ok(ListGap::find(&sources, agency, admitted.at))
    }

    /// Under the screening profile the lists are all that is checked, so a missing or stale one would clear anybody.
    pub fn require_current_lists(&self, admitted: &Admitted) -> Result<(), ApiError> {
        self.list_gap(admitted)?.map_or(Ok(()), |gap| Err(gap.refusal().into()))
    }
}

/// When a search may end, if its caller was granted a list. The index offers such a caller the owner's other level 1
/// lookouts too. They are scored and read among the hits, before the step that `DENIED_TICK` pads, so the whole search
/// is padded. The wait ends by `until`, which leaves time for the audit event.
fn padded_for_lists(visibility: &Visibility, begun: Instant, now: Instant, until: Instant) -> Option<Instant> {
    let has_lists = matches!(visibility.sought(), Sought::Of(grants) if grants.has_lists());
    has_lists.then(|| tick_after(begun, now, TICK).min(until))
}

#[cfg(test)]
mod tests {
    use model::access::function::Function;
    use model::access::grants::Grants;
    use model::access::principal::{ClassId, Principal};
    use model::base::ids::UserId;

    use super::*;

    fn holder_of(class: &str, function: Function) -> Visibility {
        let nobody =
            Principal::of_nothing(UserId::new("smith").expect("a code"), AgencyId::new("ATF").expect("a code"));
        let principal = Principal { classes: [ClassId(class.to_string())].into(), ..nobody };
        Visibility::Gated { grants: Arc::new(Grants::of(&principal)), function, second: None }
    }

    #[test]
    fn the_search_of_a_caller_with_a_list_ends_on_a_tick() {
        let (begun, list) = (Instant::now(), "CBP/list:interface:wls");
        let until = begun + TICK * 7 / 2;
        let end = |visibility: &Visibility, took: Duration| padded_for_lists(visibility, begun, begun + took, until);
        for function in [Function::SubjectQuery, Function::BatchVetting, Function::MatchingCompare] {
            let grantee = holder_of(list, function);
            for took in [Duration::ZERO, DENIED_TICK, TICK] {
                assert_eq!(end(&grantee, took), Some(begun + TICK), "{took:?}");
            }
            assert_eq!(end(&grantee, TICK + DENIED_TICK), Some(begun + TICK * 2));
            assert_eq!(end(&grantee, TICK * 3 + DENIED_TICK), Some(until));
            assert_eq!(end(&holder_of("CBP/gangs", function), DENIED_TICK), None);
        }
        // A lane searches every lookout, whatever the officer's grants.
        assert_eq!(end(&holder_of(list, Function::PrimaryQuery), DENIED_TICK), None);
        assert_eq!(end(&Visibility::Ungated, DENIED_TICK), None);
    }
}
