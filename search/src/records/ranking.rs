//! Finds the best candidates of each scope. Visibility is decided first, so a hidden record never displaces a visible
//! one.

use std::collections::BTreeSet;

use model::access::grants::visible;
use model::access::labels::Labels;
use model::base::ids::{RecordId, SourceList};
use model::base::time::UnixMillis;
use model::records::record::RecordKind;
use tantivy::error::DataCorruption;
use tantivy::index::SegmentReader;
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, TERMINATED, TantivyError, Term};

use super::files::{AUDIENCE_COLUMN, CREATED_COLUMN, KEYS};
use super::{Entry, Ranked, SCOPES_MAX, Scope, Search, Snapshot, Word};
use crate::index::replica::IndexError;
use crate::index::{by_ids, labelled};

impl Scope {
    fn covers(&self, kind: RecordKind, labels: &Labels, list: Option<&SourceList>) -> bool {
        self.kinds.contains(&kind)
            && self.owner.as_ref().is_none_or(|owner| *owner == labels.owner)
            && self.grants.as_ref().is_none_or(|grants| visible(grants, labels) || grants.opens_list(labels, list))
                != self.hidden
    }
}

impl Word {
    fn weight_in(&self, entry: &Entry) -> Option<u16> {
        self.0.iter().find(|(key, _)| entry.keys.binary_search(key).is_ok()).map(|(_, weight)| *weight)
    }
}

/// The best candidates so far, by scope.
struct Best<'a> {
    scopes: &'a [Scope],
    lists: Vec<BTreeSet<Ranked>>,
}

impl Best<'_> {
    /// A bit for each scope that covers such a record.
    fn covering(&self, kind: RecordKind, labels: &Labels, list: Option<&SourceList>) -> u16 {
        self.scopes.iter().enumerate().map(|(at, scope)| u16::from(scope.covers(kind, labels, list)) << at).sum()
    }

    fn offer(&mut self, covering: u16, candidate: Ranked) {
        for (at, (scope, list)) in self.scopes.iter().zip(&mut self.lists).enumerate() {
            let has_place = list.len() < scope.limit || list.first().is_some_and(|worst| candidate > *worst);
            if covering >> at & 1 == 1 && candidate.created >= scope.from && has_place {
                list.insert(candidate);
                if list.len() > scope.limit {
                    list.pop_first();
                }
            }
        }
    }
}

/// The matches of a segment's entry so far.
#[derive(Clone, Copy, Default)]
struct Tally {
    rank: u16,
    words: u8,
    /// The number of the last word that it matched, from 1.
    last: u8,
}

impl Snapshot {
    /// For each scope, the best candidates first: the indexed entries for which `is_current` holds, and `recent` ones.
    pub fn search(
        &self,
        search: &Search,
        is_current: &dyn Fn(RecordId) -> bool,
        recent: &[Entry],
    ) -> Result<Vec<Vec<Ranked>>, IndexError> {
        if search.scopes.len() > SCOPES_MAX || search.words.len() >= usize::from(u8::MAX) {
            return Err(TantivyError::InvalidArgument("too many scopes or words".into()).into());
        }
        let mut best = Best { scopes: &search.scopes, lists: vec![BTreeSet::new(); search.scopes.len()] };
        for segment in self.segments.iter() {
            let matches = matches(segment, search)?;
            if !matches.is_empty() {
                collect(segment, &matches, is_current, &mut best)?;
            }
        }
        for entry in recent {
            let weights = Vec::from_iter(search.words.iter().filter_map(|word| word.weight_in(entry)));
            if weights.len() >= search.required.max(1) {
                let rank = weights.into_iter().chain(search.bonus.weight_in(entry)).fold(0, u16::saturating_add);
                let candidate = Ranked { rank, created: entry.created, id: entry.id, kind: entry.kind };
                best.offer(best.covering(entry.kind, &entry.labels, entry.list.as_ref()), candidate);
            }
        }
        Ok(best.lists.into_iter().map(|list| list.into_iter().rev().collect()).collect())
    }
}

/// The entries of a segment that match enough words, with their ranks.
fn matches(segment: &SegmentReader, search: &Search) -> Result<Vec<(DocId, u16)>, IndexError> {
    let (index, required) = (segment.inverted_index(KEYS)?, search.required.max(1));
    let (mut tallies, mut enough) = (vec![Tally::default(); segment.max_doc() as usize], Vec::new());
    for (word, number) in search.words.iter().chain([&search.bonus]).zip(1..=u8::MAX) {
        let is_bonus = usize::from(number) > search.words.len();
        for (key, weight) in &word.0 {
            let postings = index.read_postings(&Term::from_field_u64(KEYS, *key), IndexRecordOption::Basic)?;
            let Some(mut postings) = postings else { continue };
            while postings.doc() != TERMINATED {
                if let Some(tally) = tallies.get_mut(postings.doc() as usize).filter(|tally| tally.last != number) {
                    *tally = Tally {
                        rank: tally.rank.saturating_add(*weight),
                        words: tally.words + u8::from(!is_bonus),
                        last: number,
                    };
                    if !is_bonus && usize::from(tally.words) == required {
                        enough.push(postings.doc());
                    }
                }
                postings.advance();
            }
        }
    }
    Ok(enough
        .into_iter()
        .filter(|doc| !segment.is_deleted(*doc))
        .map(|doc| (doc, tallies[doc as usize].rank))
        .collect())
}

fn collect(
    segment: &SegmentReader,
    matches: &[(DocId, u16)],
    is_current: &dyn Fn(RecordId) -> bool,
    best: &mut Best<'_>,
) -> Result<(), IndexError> {
    let corrupt = || IndexError::from(TantivyError::from(DataCorruption::comment_only("an unreadable entry")));
    let columns = segment.fast_fields();
    let [high, low] = by_ids::COLUMNS.map(|name| columns.u64(name));
    let (high, low, created) = (high?, low?, columns.u64(CREATED_COLUMN)?);
    let audiences = columns.str(AUDIENCE_COLUMN)?.ok_or_else(corrupt)?;
    // Many entries share the same kind and labels (audience), so each audience is decided once.
    let mut decided: Vec<Option<(RecordKind, u16)>> = vec![None; audiences.num_terms()];
    for &(doc, rank) in matches {
        let audience = audiences.ords().first(doc).ok_or_else(corrupt)?;
        let known = decided.get_mut(audience as usize).ok_or_else(corrupt)?;
        let (kind, covering) = match *known {
            Some(known) => known,
            None => {
                let mut text = String::new();
                audiences.ord_to_str(audience, &mut text)?;
                let (kind, labels) = text.split_once(' ').ok_or_else(corrupt)?;
                let (kind, list) = kind.split_once(':').map_or((kind, None), |(kind, list)| (kind, Some(list)));
                let list = list.map(SourceList::new).transpose().map_err(|_| corrupt())?;
                let (kind, labels) = RecordKind::from_code(kind).zip(labelled::read(labels)).ok_or_else(corrupt)?;
                *known.insert((kind, best.covering(kind, &labels, list.as_ref())))
            }
        };
        if covering == 0 {
            continue;
        }
        let ((high, low), created) = high.first(doc).zip(low.first(doc)).zip(created.first(doc)).ok_or_else(corrupt)?;
        let id = RecordId((u128::from(high) << u64::BITS | u128::from(low)).to_be_bytes());
        if is_current(id) {
            best.offer(covering, Ranked { rank, created: UnixMillis(created), id, kind });
        }
    }
    Ok(())
}
