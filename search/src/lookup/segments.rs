//! Looks a query up in segments that share a dictionary: by number, by fingerprint and by word.
//!
//! It finds exactly the records that `candidate::is_candidate` admits. No record's bound depends on another record, so
//! hidden records do not affect what is found.

use std::cmp::Reverse;

use model::screening::screen::Score;
use tantivy::DocId;

use crate::compare::birth;
use crate::index::dictionary::Dictionary;
use crate::index::keys;
use crate::index::labelled::{Caller, Sought};
use crate::index::replica::IndexError;
use crate::index::segment::{Live, Segment};
use crate::lookup::near::{Matches, Near};
use crate::lookup::plan::Plan;
use crate::query::prepared::PreparedQuery;
use crate::tables::frozen::Tables;

/// One lookup.
#[derive(Clone, Copy)]
pub struct Lookup<'a> {
    pub query: &'a PreparedQuery,
    pub dictionary: &'a Dictionary,
    pub tables: &'a Tables,
    /// Polled between bounded steps of work; `false` cancels the lookup.
    pub still_wanted: &'a dyn Fn() -> bool,
}

/// A candidate in a segment.
pub struct Admitted {
    pub record: DocId,
    pub most: Score,
    pub by_number: bool,
}

impl Lookup<'_> {
    /// Passes each candidate to `add`, with its segment's position and whether the caller may see it. Returns the
    /// matches of each word of each reading.
    pub fn run(
        &self,
        segments: &[&Live],
        (sought, with_hidden): (Sought<'_>, bool),
        add: &mut dyn FnMut(usize, Admitted, bool),
    ) -> Result<Vec<Vec<Matches>>, IndexError> {
        let (Self { query, dictionary, tables, still_wanted }, caller) = (*self, Caller::of(sought));
        let searched = segments.iter().map(|live| (live, live.segment.labelled.shown(caller.as_ref()))).enumerate();
        let searched: Vec<_> = searched.filter(|(_, (_, shown))| with_hidden || shown.any()).collect();
        if searched.is_empty() {
            return Ok(Vec::new());
        }
        let segments = searched.iter().map(|(_, (live, _))| &*live.segment).collect();
        let near = Near { query, dictionary, segments, tables, still_wanted };
        let matches: Option<Vec<_>> = query.readings.iter().map(|reading| near.matches(reading)).collect();
        let matches = matches.ok_or(IndexError::GivenUp)?;
        let readings = query.readings.iter().zip(&matches);
        let mut plans: Vec<_> = readings.map(|(reading, matches)| Plan::new(&near, reading, matches)).collect();
        let best_date = query.birth_dates.first().map(|_| birth::GAIN_MAX);
        // Any copy can exempt a record from `needs_namesake`.
        let is_wanted = |typo| query.is_graded && best_date.is_some() || query.admits_copy(typo, best_date).is_some();
        let sums = query.originals.as_ref().map(|originals| originals.sums(is_wanted)).unwrap_or_default();
        for (at, (live, shown)) in &searched {
            for admitted in self.in_segment(&live.segment, &sums, &mut plans)? {
                let is_shown = shown.has(admitted.record);
                if live.has(admitted.record) && (is_shown || with_hidden) {
                    add(*at, admitted, is_shown);
                }
            }
        }
        Ok(matches)
    }

    fn in_segment(&self, segment: &Segment, sums: &[u32], plans: &mut [Plan<'_>]) -> Result<Vec<Admitted>, IndexError> {
        let query = self.query;
        let by_number = query.number_keys().iter().flat_map(|key| segment.of_number(keys::of_number(key)));
        let mut all: Vec<_> = by_number.map(|record| Admitted { record, most: Score::MAX, by_number: true }).collect();
        let mut by_name = |record, most| all.push(Admitted { record, most, by_number: false });
        let copies = segment
            .fingerprints
            .of_sums(sums)
            .filter_map(|(record, fingerprint)| Some((record, query.may_copy(fingerprint)?)));
        let (copies, typos): (Vec<DocId>, Vec<_>) = copies.unzip();
        segment.prefetch(&copies);
        for (record, typo) in copies.iter().zip(typos) {
            if let Some(most) = query.admits_copy(typo, query.date_gain(segment.body(*record).born())) {
                by_name(*record, most);
            }
        }
        for plan in plans {
            plan.find(segment, if query.is_graded { &copies } else { &[] }, &mut by_name)?;
        }
        all.sort_by_key(|admitted| (admitted.record, Reverse(admitted.most)));
        all.dedup_by_key(|admitted| admitted.record);
        Ok(all)
    }
}
