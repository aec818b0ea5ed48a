//! Answers queries from several replicas in one pass: words are expanded once, and one selection spans all groups.

use std::sync::{Mutex, PoisonError};

use model::audit::denied::DeniedRecord;
use model::base::ids::{GroupId, RecordId};
use model::base::known_bugs::{KnownBug, planted};
use model::screening::screen::Hit;
use raft::error::GroupError;
use raft::machine::State;
use raft::routing::Share;
use raft::storage;
use search::{IndexError, Leads, Views};
use tokio::time::Instant;

use super::Replica;
use super::denied::{SEARCH_MAX, denied};
use super::hits::Source;
use super::selection::{Failure, Selection};
use crate::runtime::error::ApiError;
use crate::screening::index_metrics::Effort;
use crate::screening::query::{ScreeningQuery, Search};

/// How often a search tries to get an index view and a feed of later changes with no gap between them.
const VIEW_ATTEMPTS: usize = 5;
/// The most unindexed changes in a joint pass. Beyond this, waiting for the indexer costs less than scoring them.
const JOINT_FEED_MAX: usize = 32;
/// The most queries whose leads (candidates from the index) are found before the states are opened. Beyond this, most
/// groups have a candidate, and the leads would take much memory.
const AHEAD_QUERIES_MAX: usize = 8;
/// The limits of a short search: names, readings of any kind, and lookouts to search.
const SHORT_NAMES_MAX: usize = 8;
const SHORT_READINGS_MAX: usize = 64;
const SHORT_LOOKOUTS_MAX: u64 = 50_000;

/// The answers of some groups, each at one moment.
#[derive(Default)]
pub struct GroupHits {
    /// The groups that were searched, each with its applied index.
    pub positions: Vec<(GroupId, u64)>,
    /// By query.
    pub hits: Vec<Vec<Hit>>,
    /// Hidden matches, for the queries that audit them.
    pub denied: Vec<DeniedRecord>,
    /// When the hits were ready, if a search for hidden matches followed.
    pub answered: Option<Instant>,
    /// When the work on hidden records began, if the hits were found without any. It is brought forward by the time
    /// taken to decide that, which depends on hidden labels.
    pub(crate) hidden_from: Option<Instant>,
    /// Whether a group has gained slots since the query was routed.
    pub has_gained: bool,
}

/// What a replica's last search saw, which the next one usually sees again.
#[derive(Default)]
pub(super) struct LastSearch {
    /// The row of the state's position, and the index in it.
    position: Mutex<(Option<Vec<u8>>, u64)>,
    /// The count of unindexed changes that the gauge shows.
    pending: Mutex<Option<usize>>,
}

impl LastSearch {
    /// The applied index of a state. Its row also lists the members, so it is decoded only when it has changed.
    fn applied(&self, state: State<'_>) -> storage::Result<u64> {
        let row = state.0.get(storage::keys::APPLIED)?;
        let mut last = self.position.lock().unwrap_or_else(PoisonError::into_inner);
        if last.0 != row {
            *last = (row, state.position()?.applied.map_or(0, |id| id.index));
        }
        Ok(last.1)
    }

    /// The cached applied index, without opening the state, if it has not changed since.
    fn still_applied(&self, share: &Share) -> Option<u64> {
        let row = share.position_row()?;
        let last = self.position.lock().unwrap_or_else(PoisonError::into_inner);
        (last.0.as_ref() == Some(&row)).then_some(last.1)
    }
}

/// One pass over some groups.
struct Pass<'a> {
    groups: &'a [(Replica, Share)],
    queries: &'a [ScreeningQuery],
    until: Instant,
    /// Each group's index view, taken before its state. Empty if numbers are looked up in the state and there are no
    /// names.
    views: Vec<Views>,
    /// A group with more unindexed changes is left out.
    feed_max: usize,
}

/// Whether [`ask_together`] is likely to take a few milliseconds at most. A search for hidden matches never counts as
/// short: a time limit must not truncate it, and its duration must not decide anything.
pub fn is_short(groups: &[(Replica, Share)], queries: &[ScreeningQuery]) -> bool {
    queries.iter().all(|it| !it.audits_denied)
        && has_few_readings(queries)
        && groups.iter().map(|(replica, _)| replica.lookouts()).sum::<u64>() <= SHORT_LOOKOUTS_MAX
}

/// Whether the queries have few enough readings for a short search.
pub(crate) fn has_few_readings(queries: &[ScreeningQuery]) -> bool {
    let readings = || queries.iter().flat_map(|it| &it.searches);
    readings().count() <= SHORT_READINGS_MAX
        && readings().filter(|it| it.query.name.is_some()).count() <= SHORT_NAMES_MAX
}

/// Searches the groups whose index is up to date. After a failure it returns no group; [`Replica::ask`] then finds the
/// one at fault.
pub fn ask_together(groups: &[(Replica, Share)], queries: &[ScreeningQuery], until: Instant) -> GroupHits {
    // Reserve half of the time for that fallback, so that one slow group does not lose the hits of all.
    let until = until - until.saturating_duration_since(Instant::now()) / 2;
    // Plates use the search index too. Finding one in the stored state takes over a hundred lookups, because old
    // records may have number and jurisdiction reversed.
    let by_index =
        queries.iter().flat_map(|it| &it.searches).any(|it| it.query.name.is_some() || it.query.plate.is_some());
    let views = groups.iter().filter(|_| by_index).map(|(replica, _)| replica.views()).collect();
    Pass { groups, queries, until, views, feed_max: JOINT_FEED_MAX }.together().unwrap_or_default()
}

impl Replica {
    /// Searches this replica alone, however far its index lags. Numbers are found even while the index is rebuilt.
    pub fn ask(&self, share: &Share, queries: &[ScreeningQuery], until: Instant) -> Result<GroupHits, ApiError> {
        let groups = &[(self.clone(), share.clone())];
        for _ in 0..VIEW_ATTEMPTS {
            let views = Vec::from_iter(queries.iter().any(ScreeningQuery::has_name).then(|| self.views()));
            let pass = Pass { groups, queries, until, views, feed_max: usize::MAX };
            let found = share.read_watch(|state| Failure::split(pass.run(&[0], &[state], Vec::new())))??;
            if !found.positions.is_empty() {
                return Ok(found);
            }
        }
        Err(GroupError::Unavailable { group: share.id(), reason: "its search index is being rebuilt".into() }.into())
    }
}

impl Pass<'_> {
    /// Runs on all groups. If an index covers all that its group has applied and has no candidate, the answer at that
    /// position is empty, so the state is not opened.
    fn together(&self) -> Option<GroupHits> {
        let may_skip = self.queries.len() <= AHEAD_QUERIES_MAX && self.queries.iter().all(|it| !it.audits_denied);
        let skip = |group: usize| if may_skip { self.indexed_position(group) } else { None };
        let (mut skipped, mut ahead) = (Vec::from_iter((0..self.groups.len()).map(skip)), Vec::new());
        if skipped.iter().any(Option::is_some) {
            for screening in self.queries {
                ahead.push(find_leads(screening, &self.views, self.until).ok()?);
            }
        }
        for lead in ahead.iter().flatten().flat_map(|leads| &leads.shown) {
            skipped[lead.group] = None;
        }
        let opened = Vec::from_iter((0..skipped.len()).filter(|group| skipped[*group].is_none()));
        let mut found = if opened.is_empty() { self.without_hits()? } else { self.with_states(&opened, &[], ahead)? };
        for (group, applied) in skipped.into_iter().enumerate() {
            let Some(applied) = applied else { continue };
            self.show_pending(group, 0);
            found.positions.push((self.groups[group].1.id(), applied));
        }
        Some(found)
    }

    /// The answer if no group has a candidate, still without positions.
    fn without_hits(&self) -> Option<GroupHits> {
        let (first, _) = self.groups.first()?;
        self.queries.iter().filter(|it| it.is_measured).for_each(|_| first.0.metrics.searched(Effort::default()));
        Some(GroupHits { hits: vec![Vec::new(); self.queries.len()], ..GroupHits::default() })
    }

    /// A group's applied index, if it is cached and the group's index view covers exactly that position. It does not
    /// open the state.
    fn indexed_position(&self, group: usize) -> Option<u64> {
        let (views, (replica, share)) = (self.views.get(group)?, &self.groups[group]);
        replica.0.last_search.still_applied(share).filter(|applied| [views.covered(), views.reaches()] == [*applied; 2])
    }

    /// Opens the states of the remaining groups in nested reads, and then runs the search.
    fn with_states(&self, groups: &[usize], open: &[State<'_>], ahead: Vec<Vec<Leads<'_>>>) -> Option<GroupHits> {
        let Some(next) = groups.get(open.len()) else { return self.run(groups, open, ahead).ok() };
        let share = &self.groups[*next].1;
        share.read_watch(|state| Ok(self.with_states(groups, &[open, &[state]].concat(), ahead))).ok()?
    }

    fn show_pending(&self, group: usize, count: usize) {
        let (replica, share) = &self.groups[group];
        let mut shown = replica.0.last_search.pending.lock().unwrap_or_else(PoisonError::into_inner);
        if shown.replace(count) != Some(count) {
            replica.0.metrics.pending(share.id(), count);
        }
    }

    /// The records that changed since a group's view. None if the state is behind the view, its feed no longer reaches
    /// back to the view, or there are too many changes.
    fn queued(&self, group: usize, state: State<'_>, applied: u64) -> storage::Result<Option<Vec<RecordId>>> {
        let Some(views) = self.views.get(group) else { return Ok(Some(Vec::new())) };
        if views.reaches() > applied || views.covered() < applied && state.feed_trimmed()? > views.covered() {
            return Ok(None);
        }
        let mut queued = Vec::new();
        if views.covered() < applied && !planted(KnownBug::QueueNotSearched) {
            queued
                .extend(state.feed(views.covered(), self.feed_max.saturating_add(1))?.iter().map(|fed| fed.change.id));
        }
        if queued.len() > self.feed_max {
            return Ok(None);
        }
        self.show_pending(group, queued.len());
        queued.sort_unstable();
        queued.dedup();
        Ok(Some(queued))
    }

    /// Searches some groups, given in order with their states. `ahead` is empty, or has each query's leads in all groups.
    fn run(&self, groups: &[usize], states: &[State<'_>], ahead: Vec<Vec<Leads<'_>>>) -> Result<GroupHits, Failure> {
        let (mut found, mut ready, mut views) = (GroupHits::default(), Vec::new(), Vec::new());
        let (mut searched, mut ahead) = (Vec::new(), ahead.into_iter());
        for (&group, state) in groups.iter().zip(states) {
            let (replica, share) = &self.groups[group];
            let applied = replica.0.last_search.applied(*state)?;
            if let Some(queued) = self.queued(group, *state, applied)? {
                found.positions.push((share.id(), applied));
                found.has_gained |= share.has_gained(*state)?;
                views.extend(self.views.get(group).cloned());
                ready.push((replica, state, queued));
                searched.push(group);
            }
        }
        let Some((first, ..)) = ready.first() else { return Ok(found) };
        let is_indexed = !views.is_empty();
        // A record from an earlier release has no tokens for the further readings of its numbers. Only the index knows
        // them.
        let hints = Vec::from_iter(ready.iter().filter(|_| !is_indexed).map(|(replica, ..)| replica.views()));
        let sources = ready.iter().map(|(replica, state, queued)| Source {
            judge: &replica.0.judge,
            kept: *state,
            queued,
            is_indexed,
        });
        let (sources, mut to_audit): (Vec<_>, _) = (sources.collect(), Vec::new());
        let deciding = Instant::now();
        // Without the index, numbers are looked up among the tokens of all records, hidden or not.
        let is_level_one_enough = is_indexed
            && self.queries.iter().any(|it| it.audits_denied)
            && self.queries.iter().all(|it| Leads::is_level_one_enough(&views, it.visibility.sought()));
        let time_to_decide = deciding.elapsed();
        let failed = |error: IndexError| match error {
            IndexError::GivenUp => first.0.judge.too_slow(),
            error => ApiError::Internal(error.to_string()),
        };
        for screening in self.queries {
            let mut leads = match ahead.next() {
                Some(leads) => among(leads, &searched),
                None if is_level_one_enough => find_level_one(screening, &views, self.until).map_err(failed)?,
                None => find_leads(screening, &views, self.until).map_err(failed)?,
            };
            let hinted = find_leads(screening, &hints, self.until).map_err(failed)?;
            let hinted = hinted.into_iter().map(|leads| leads.shown.into_iter().map(Into::into).collect());
            let mut selection = Selection::new(screening, &sources, self.until);
            selection.add_stored(&Vec::from_iter(hinted))?;
            selection.add_leads(&mut leads)?;
            let (hits, effort) = selection.finish()?;
            if screening.is_measured {
                first.0.metrics.searched(effort);
            }
            found.hits.push(hits);
            to_audit.extend(screening.audits_denied.then_some((screening, leads)));
        }
        found.answered = (!to_audit.is_empty()).then(Instant::now);
        found.hidden_from = found.answered.filter(|_| is_level_one_enough).map(|answered| answered - time_to_decide);
        for (screening, mut leads) in to_audit {
            // This lookup has the time of the whole search. If it counted towards `SEARCH_MAX`, a caller could use that
            // up with other names and keep a match out of the audit log.
            if is_level_one_enough {
                add_classes(screening, &views, &mut leads, self.until).map_err(failed)?;
            }
            let until = self.until.min(Instant::now() + SEARCH_MAX);
            found.denied.extend(denied(screening, &sources, &views, &mut leads, until)?);
        }
        Ok(found)
    }
}

/// Keeps only the visible leads in `groups`, which must be sorted, and renumbers each lead's group as its position in
/// `groups`.
fn among<'a>(mut all: Vec<Leads<'a>>, groups: &[usize]) -> Vec<Leads<'a>> {
    for leads in &mut all {
        leads.hidden.clear();
        leads.shown.retain_mut(|lead| {
            let Ok(position) = groups.binary_search(&lead.group) else { return false };
            lead.group = position;
            true
        });
    }
    all
}

/// The leads of each search of a query.
pub(super) fn find_leads<'a>(
    screening: &ScreeningQuery,
    views: &'a [Views],
    until: Instant,
) -> Result<Vec<Leads<'a>>, IndexError> {
    let find = |search: &Search| {
        Leads::find(views, &search.prepared, screening.visibility.sought(), &|| Instant::now() < until)
    };
    screening.searches.iter().map(find).collect()
}

/// Like [`find_leads`], for a caller of whom [`Leads::is_level_one_enough`] holds.
pub(super) fn find_level_one<'a>(
    screening: &ScreeningQuery,
    views: &'a [Views],
    until: Instant,
) -> Result<Vec<Leads<'a>>, IndexError> {
    let find = |search: &Search| {
        Leads::find_level_one(views, &search.prepared, screening.visibility.sought(), &|| Instant::now() < until)
    };
    screening.searches.iter().map(find).collect()
}

/// Adds levels 2 and 3 to the leads from [`find_level_one`].
pub(super) fn add_classes<'a>(
    screening: &ScreeningQuery,
    views: &'a [Views],
    leads: &mut [Leads<'a>],
    until: Instant,
) -> Result<(), IndexError> {
    for (search, leads) in screening.searches.iter().zip(leads) {
        leads.add_classes(views, &search.prepared, screening.visibility.sought(), &|| Instant::now() < until)?;
    }
    Ok(())
}
