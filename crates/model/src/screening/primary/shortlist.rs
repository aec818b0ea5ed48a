//! Orders hits by severity and shortens the list without changing the advice that follows from it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::ground::{Cause, causes};
use crate::base::ids::RecordId;
use crate::base::known_bugs::{KnownBug, planted};
use crate::screening::screen::{Evidence, Hit, ONLY_WEAK_ALIAS, Score, rank};

/// Hits shown per traveller or vehicle at a lane: at least one for each cause of referral that a hit can have.
pub const LANE_HITS: usize = 10;

/// For ranking, the score of a match on a weak alias is divided by this. That puts it below every other hit or possible
/// match, down to the lowest threshold at which an answer is complete.
const WEAK_ALIAS_DIVISOR: u32 = 32;

/// The sort key of a hit: most severe cause first, then real names before weak aliases, then highest score, then id, so
/// that replicas agree.
pub type Priority = (Cause, Reverse<Score>, RecordId);

/// The position of a hit in an answer.
pub fn priority(hit: &Hit) -> Priority {
    (causes(hit).min().unwrap_or(Cause::Overridden), Reverse(rank_score(hit.score, &hit.evidence)), hit.id)
}

/// The score by which a match is ordered. It is never shown, and never above the match's own score.
#[doc(hidden)]
pub fn rank_score(score: Score, evidence: &[Evidence]) -> Score {
    let is_weak = evidence.iter().any(|part| part.field == "name" && part.note.contains(ONLY_WEAK_ALIAS));
    if is_weak { Score::from_parts(score.parts() / WEAK_ALIAS_DIVISOR) } else { score }
}

/// Sorts hits by [`priority`] and keeps at most `limit`. Returns whether any was left out.
///
/// The best match of every cause is kept before any cause gets a second match, so that many lookouts with one cause
/// cannot crowd out a lookout with a different cause. Overrides must already be marked.
pub fn shorten(hits: &mut Vec<Hit>, limit: usize) -> bool {
    sort(hits);
    if hits.len() <= limit {
        return false;
    }
    if planted(KnownBug::HitsCutByScore) {
        rank(hits, limit);
        sort(hits);
    }
    let mut kept = BTreeSet::new();
    for id in best_of_each_cause(hits).into_iter().chain(hits.iter().map(|hit| hit.id)) {
        if kept.len() < limit {
            kept.insert(id);
        }
    }
    hits.retain(|hit| kept.contains(&hit.id));
    true
}

/// Shortens hits and possible matches to `limit` each, hits first. Returns whether hits, and possible matches, were left out.
///
/// If hits were left out, a possible match is kept only if it carries a safety warning that none of the hits does.
pub fn shorten_both(matches: &mut Vec<Hit>, limit: usize) -> (bool, bool) {
    let mut possible: Vec<Hit> = matches.extract_if(.., |hit| hit.is_possible()).collect();
    let more_hits = shorten(matches, limit);
    if more_hits {
        let is_warned = matches.iter().flat_map(causes).any(|cause| cause == Cause::ArmedAndDangerous);
        possible.retain(|hit| !is_warned && causes(hit).any(|cause| cause == Cause::PossiblyArmed));
    }
    let more_possible = shorten(&mut possible, limit);
    matches.append(&mut possible);
    (more_hits, more_possible)
}

/// Drops the matches of a partial result that cannot affect [`shorten_both`], whatever other matches are merged in
/// later.
pub fn narrow(matches: &mut Vec<Hit>, limit: usize) {
    let mut possible = matches.extract_if(.., |hit| hit.is_possible()).collect();
    narrow_band(matches, limit);
    narrow_band(&mut possible, limit);
    matches.append(&mut possible);
}

fn narrow_band(hits: &mut Vec<Hit>, limit: usize) {
    sort(hits);
    // One hit beyond the limit shows that there are more.
    let Some(last) = hits.get(limit).map(priority) else { return };
    let best = best_of_each_cause(hits);
    hits.retain(|hit| priority(hit) <= last || best.contains(&hit.id));
}

fn sort(hits: &mut Vec<Hit>) {
    hits.sort_by_key(priority);
    hits.dedup_by_key(|hit| hit.id);
}

/// The best hit of each cause, most severe cause first. Overridden hits are ignored.
fn best_of_each_cause(hits: &[Hit]) -> Vec<RecordId> {
    let mut best = BTreeMap::new();
    for hit in hits.iter().filter(|hit| hit.overridden.is_none()) {
        let ranking = (Reverse(rank_score(hit.score, &hit.evidence)), hit.id);
        for cause in causes(hit) {
            best.entry(cause).and_modify(|best| *best = ranking.min(*best)).or_insert(ranking);
        }
    }
    best.into_values().map(|(_, id)| id).collect()
}

#[cfg(test)]
#[path = "shortlist_test.rs"]
mod tests;
