//! Tells whether another match could still change an answer, given those confirmed so far. It mirrors
//! [`model::screening::primary::shorten_both`].

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use model::base::known_bugs::{KnownBug, planted};
use model::screening::primary::{Cause, Priority, priority, rank_score};
use model::screening::screen::Hit;
use search::Lead;
use search::grade::as_possible;

use crate::screening::query::ScreeningQuery;

/// The rank that a new match must beat to enter the answer.
pub(super) struct Bar {
    hits: Band,
    /// None if possible matches are not wanted.
    possible: Option<Band>,
    only_warnings: bool,
}

/// The hits, or the possible matches.
struct Band {
    limit: usize,
    /// The best matches in answer order. One extra beyond the limit shows that there are more.
    first: BinaryHeap<Priority>,
    /// The best match of each cause (the reason to alert the officer), which is shown however low it ranks.
    best: BTreeMap<Cause, Priority>,
}

impl Band {
    fn overflows(&self) -> bool {
        self.first.len() > self.limit
    }

    fn admits(&self, rank: Priority) -> bool {
        let is_better = Some(&rank) < self.first.peek() || self.best.get(&rank.0).is_none_or(|best| rank < *best);
        !self.overflows() || is_better && !planted(KnownBug::NotTheBest)
    }
}

impl Bar {
    pub fn new(&ScreeningQuery { limit, with_possible, only_warnings, .. }: &ScreeningQuery) -> Self {
        let band = || Band { limit, first: BinaryHeap::new(), best: BTreeMap::new() };
        Self { hits: band(), possible: with_possible.then(band), only_warnings }
    }

    /// Raises the bar with a record's final match, on which any override is already marked.
    pub fn raise(&mut self, hit: &Hit) {
        let Some(band) = (if hit.is_possible() { self.possible.as_mut() } else { Some(&mut self.hits) }) else {
            return;
        };
        band.first.push(priority(hit));
        if band.first.len() - 1 > band.limit {
            band.first.pop();
        }
        if hit.overridden.is_none() {
            let rank =
                (Cause::of(hit.action, hit.is_possible()), Reverse(rank_score(hit.score, &hit.evidence)), hit.id);
            band.best.entry(rank.0).and_modify(|best| *best = rank.min(*best)).or_insert(rank);
        }
    }

    /// Whether a hit may be shown regardless of its rank, as the best of its cause. There are no false negatives.
    pub fn reserves_place(&self, hit: &Hit) -> bool {
        hit.document_state.is_some() || self.hits.best.values().any(|best| best.2 == hit.id)
    }

    /// Whether this lead (a candidate from the index) may change the answer. If false, the answer is certainly the same
    /// without it.
    pub fn admits(&self, lead: &Lead) -> bool {
        // Always admit a match by number: it may be a document reported lost or stolen, which is a separate cause.
        if lead.by_number || lead.may_hit && self.hits.admits(best_case(lead, false)) {
            return true;
        }
        let rank = best_case(lead, true);
        let warns = rank.0 == Cause::PossiblyArmed && !self.hits.best.contains_key(&Cause::ArmedAndDangerous);
        let is_wanted = rank.0 == Cause::PossiblyArmed || !self.only_warnings;
        is_wanted && (warns || !self.hits.overflows()) && self.possible.as_ref().is_some_and(|band| band.admits(rank))
    }
}

/// The best position that a lead can have as a hit, or as a possible match.
pub(super) fn best_case(lead: &Lead, is_possible: bool) -> Priority {
    let score = if is_possible { as_possible(lead.most) } else { lead.most };
    (Cause::of(lead.action, is_possible), Reverse(score), lead.id)
}
