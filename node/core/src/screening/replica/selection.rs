//! Selects the matches of one query across groups, best first. A lead (a candidate from the index) is scored from
//! memory only if its highest possible score can change the answer, and read from storage only if its score can. Its
//! name is compared with the query only once, from memory; everything else is decided from the stored record.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use model::access::admit::Seen;
use model::access::grants::visible;
use model::base::ids::RecordId;
use model::base::known_bugs::{KnownBug, planted};
use model::records::record::StoredRecord;
use model::screening::primary::{narrow, priority};
use model::screening::screen::Hit;
use raft::storage::{self, StorageError};
use search::{Candidate, Lead, Leads, NameFound, RowMatch, WordTeller, sentence};
use tokio::time::Instant;

use super::bar::{Bar, best_case};
use super::hits::{Grounds, Judged, Judging, Source};
use crate::gate::cut::Visibility;
use crate::runtime::error::ApiError;
use crate::screening::index_metrics::Effort;
use crate::screening::query::ScreeningQuery;

/// Hits beyond the limit that are held before the worst of them are dropped.
const HITS_HELD_MAX: usize = 1_024;

/// Why a search failed.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error(transparent)]
    Damage(#[from] StorageError),
    #[error(transparent)]
    Refused(#[from] ApiError),
}

impl Failure {
    /// The result as a read of the state returns it. The outer error stops the node.
    pub fn split<T>(result: Result<T, Self>) -> storage::Result<Result<T, ApiError>> {
        match result {
            Ok(value) => Ok(Ok(value)),
            Err(Self::Refused(error)) => Ok(Err(error)),
            Err(Self::Damage(error)) => Err(error),
        }
    }
}

/// The best name of each lead that was scored, by its search and its position there.
type Names = BTreeMap<(usize, usize), Option<NameFound>>;

/// The selection state of one query.
pub(super) struct Selection<'a> {
    screening: &'a ScreeningQuery,
    /// Never empty.
    sources: &'a [Source<'a>],
    until: Instant,
    searches: Vec<Judging<'a>>,
    bar: Bar,
    hits: Vec<Hit>,
    grounds: BTreeMap<RecordId, Grounds>,
    /// The records already judged, each with the index of its source.
    judged: BTreeSet<(usize, RecordId)>,
    hidden: usize,
    effort: Effort,
}

impl<'a> Selection<'a> {
    pub fn new(screening: &'a ScreeningQuery, sources: &'a [Source<'a>], until: Instant) -> Self {
        let searches = Judging::all(screening, &sources[0].judge.tables);
        let bar = Bar::new(screening);
        let (hits, grounds, judged, hidden, effort) = Default::default();
        Self { screening, sources, until, searches, bar, hits, grounds, judged, hidden, effort }
    }

    /// Judges every record that has changed since the index view, has the token of a queried number, or is in `found`,
    /// which has one list for each search.
    pub fn add_stored(&mut self, found: &[Vec<Candidate>]) -> Result<(), Failure> {
        for (group, source) in self.sources.iter().enumerate() {
            let mut searches = BTreeMap::<RecordId, Vec<usize>>::new();
            for (search_index, search) in self.screening.searches.iter().enumerate() {
                for candidate in source.candidates(search, found.get(search_index).cloned().unwrap_or_default())? {
                    searches.entry(candidate.id).or_default().push(search_index);
                }
            }
            let before = self.effort.fetched;
            for (id, search_indexes) in searches {
                self.judge(group, id, search_indexes.into_iter().map(|search_index| (search_index, None)))?;
            }
            self.effort.scored += self.effort.fetched - before;
        }
        Ok(())
    }

    /// Scores and judges the leads of each search, best first. Call it after [`Self::add_stored`], since the lead of a
    /// record whose change is still queued for indexing is stale.
    pub fn add_leads(&mut self, leads: &mut [Leads<'_>]) -> Result<(), Failure> {
        if leads.len() > 1 {
            leads.iter_mut().for_each(|leads| leads.shown.sort_by_key(|lead| (lead.group, lead.id)));
        }
        let rank = |lead: &Lead| (!lead.may_hit, best_case(lead, !lead.may_hit));
        let all = leads.iter().enumerate().flat_map(|(search_index, leads)| {
            leads.shown.iter().enumerate().map(move |(at, lead)| (rank(lead), search_index, at))
        });
        let mut bounded: Vec<_> = all.collect();
        bounded.sort_unstable_by_key(|(rank, ..)| Reverse(*rank));
        let (mut scored, mut names) = (BinaryHeap::new(), Names::new());
        loop {
            let best_scored = scored.peek().map(|Reverse(best)| *best);
            if let Some((_, search_index, at)) = bounded.pop_if(|next| best_scored.is_none_or(|best| *next < best)) {
                if let Some((lead, name)) = self.score(&leads[search_index], search_index, at)? {
                    names.insert((search_index, at), name);
                    leads[search_index].shown[at] = lead;
                    scored.push(Reverse((rank(&lead), search_index, at)));
                }
                continue;
            }
            let Some(Reverse((_, search_index, at))) = scored.pop() else { return Ok(()) };
            let lead = leads[search_index].shown[at];
            if self.bar.admits(&lead) && !self.judged.contains(&(lead.group, lead.id)) {
                let rows = self.rows(leads, search_index, at, &mut names);
                self.judge(lead.group, lead.id, rows)?;
            }
        }
    }

    /// The searches that a lead's record may match, each with how its index row matched.
    fn rows<'l>(
        &mut self,
        leads: &[Leads<'l>],
        search_index: usize,
        at: usize,
        names: &mut Names,
    ) -> Vec<(usize, Option<RowMatch<'l>>)> {
        let (Lead { group, id, .. }, calibration) = (leads[search_index].shown[at], self.screening.calibration());
        let (tables, mut rows) = (&self.sources[0].judge.tables, Vec::new());
        for (other, (leads, judging)) in leads.iter().zip(&mut self.searches).enumerate() {
            let find = || leads.shown.binary_search_by_key(&(group, id), |it| (it.group, it.id)).ok();
            let Some(at) = (other == search_index).then_some(at).or_else(find) else { continue };
            let scored = match names.remove(&(other, at)) {
                Some(name) => Some((leads.shown[at], name)),
                None => leads.score_and_name(leads.shown[at], &mut judging.scorer, calibration),
            };
            if let Some((lead, name)) = scored {
                rows.push((other, name.and_then(|name| leads.row_match(&lead, name, tables))));
            }
        }
        rows
    }

    fn score(
        &mut self,
        leads: &Leads<'_>,
        search_index: usize,
        at: usize,
    ) -> Result<Option<(Lead, Option<NameFound>)>, ApiError> {
        let lead = leads.shown[at];
        if !self.bar.admits(&lead) {
            return Ok(None);
        }
        self.check_time()?;
        self.effort.scored += match &self.screening.visibility {
            Visibility::Gated { grants, .. } => usize::from(visible(grants, leads.labels(&lead))),
            Visibility::Ungated => 1,
        };
        Ok(leads.score_and_name(lead, &mut self.searches[search_index].scorer, self.screening.calibration()))
    }

    /// Reads a record and judges it by these searches. If several match, the most severe is kept.
    fn judge<'l>(
        &mut self,
        group: usize,
        id: RecordId,
        searches: impl IntoIterator<Item = (usize, Option<RowMatch<'l>>)>,
    ) -> Result<(), Failure> {
        if !self.judged.insert((group, id)) {
            return Ok(());
        }
        self.check_time()?;
        let (screening, Source { judge, kept, queued, .. }) = (self.screening, &self.sources[group]);
        let Some(record) = kept.in_force(id)? else { return Ok(()) };
        let on_primary = record.presence(screening.at).on_primary;
        if !on_primary && screening.primary_only {
            return Ok(());
        }
        let (seen, mut best) = (screening.visibility.show(record, on_primary), None::<Judged>);
        self.effort.fetched += usize::from(matches!(seen, Seen::Full(_)));
        self.hidden += usize::from(matches!(seen, Seen::Nothing) && planted(KnownBug::HiddenTakesAPlace));
        for (search_index, mut row) in searches {
            let mut by_search =
                |record: &StoredRecord| judge.judge(&mut self.searches[search_index], record, row.take(), queued);
            let judged = match &seen {
                Seen::Full(record) => by_search(record.get()),
                Seen::Primary(record) => record.minimal(|record| {
                    let list = record.header.source.as_ref().map(|source| &source.list);
                    let is_hit_by_policy = |Judged { hit, grounds }: &Judged| {
                        let (search, lookout) = (&screening.searches[search_index], grounds.lookout());
                        !screening.is_below_policy(list, hit.score)
                            || hit.score >= screening.policy_threshold(search, list, lookout, &hit.evidence)
                    };
                    let judged = by_search(record)?.filter(is_hit_by_policy);
                    Ok(judged.map(|judged| Judged { hit: judged.hit.on_primary(), ..judged }))
                }),
                Seen::Nothing => Ok(None),
            };
            let Some(mut judged) = judged? else { continue };
            let query = &screening.searches[search_index].probe.query;
            judge.mark(*kept, screening, query, self.until, std::slice::from_mut(&mut judged.hit))??;
            // Keep the best by score, not by rank: a caller may compare the score with a threshold of its own.
            let strength = |hit: &Hit| (priority(hit).0, Reverse(hit.score));
            best = best.filter(|best| strength(&best.hit) <= strength(&judged.hit)).or(Some(judged));
        }
        if let Some(judged) = best {
            self.keep(judged);
        }
        Ok(())
    }

    fn keep(&mut self, Judged { hit, grounds }: Judged) {
        self.bar.raise(&hit);
        self.grounds.insert(hit.id, grounds);
        self.hits.push(hit);
        if self.hits.len() >= self.screening.limit.saturating_add(HITS_HELD_MAX) {
            narrow(&mut self.hits, self.screening.limit);
            self.grounds.retain(|id, _| self.hits.iter().any(|hit| hit.id == *id));
        }
    }

    /// Every match that [`model::screening::primary::shorten_both`] may need, which can be more than the limit. Those
    /// that may be shown are explained.
    pub fn finish(mut self) -> Result<(Vec<Hit>, Effort), ApiError> {
        let (screening, mut hits) = (self.screening, std::mem::take(&mut self.hits));
        narrow(&mut hits, screening.limit);
        if self.hidden > 0 {
            hits.truncate(screening.limit.saturating_sub(self.hidden));
        }
        if hits.is_empty() || !screening.explains {
            return Ok((hits, self.effort));
        }
        let tables = &self.sources[0].judge.tables;
        let tellers = screening.searches.iter().map(|search| WordTeller::new(&search.query, &search.prepared, tables));
        let mut tellers: Vec<WordTeller<'_>> = tellers.collect();
        // The hit after the limit only shows that there are more.
        let surplus = hits.get(screening.limit).filter(|hit| !hit.is_possible() && !self.bar.reserves_place(hit));
        let surplus = surplus.map(|hit| hit.id);
        for hit in hits.iter_mut().filter(|hit| Some(hit.id) != surplus) {
            self.check_time()?;
            if let Some(grounds) = self.grounds.get(&hit.id) {
                grounds.tell(&mut tellers[grounds.search], &mut hit.evidence);
            }
            hit.sentence = sentence(&hit.evidence);
            if planted(KnownBug::BearersCountedBeforeTheCut) && self.judged.len() > 1 && screening.query.name.is_none()
            {
                hit.sentence += &format!(" {} records bear this number.", self.judged.len());
            }
        }
        Ok((hits, self.effort))
    }

    fn check_time(&self) -> Result<(), ApiError> {
        if Instant::now() < self.until { Ok(()) } else { Err(self.sources[0].judge.too_slow()) }
    }
}
