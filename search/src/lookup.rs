//! Looks a query up in segments that share a dictionary: by number, by print and by word.
//!
//! It finds exactly the records that `candidate::is_candidate` admits. No record's bound depends on another record, so hidden
//! records change nothing of what is found.

use std::cmp::Reverse;

use model::screening::screen::Score;
use tantivy::DocId;

use crate::birth;
use crate::dictionary::Dictionary;
use crate::index::IndexError;
use crate::keys;
use crate::labelled::{Asker, Sought};
use crate::near::{Meets, Near};
use crate::plan::Plan;
use crate::prepared::PreparedQuery;
use crate::segment::{Live, Segment};
use crate::tables::Tables;

/// One lookup.
#[derive(Clone, Copy)]
pub struct Lookup<'a> {
    pub query: &'a PreparedQuery,
    pub dictionary: &'a Dictionary,
    pub tables: &'a Tables,
    /// Asked between steps of bounded work: whether somebody still waits for the answer.
    pub waits: &'a dyn Fn() -> bool,
}

/// A candidate in a segment.
pub struct Admitted {
    pub record: DocId,
    pub most: Score,
    pub by_number: bool,
}

impl Lookup<'_> {
    /// Passes each candidate to `add`, with its segment's position and whether the caller sees it. Returns what each word of each
    /// reading meets.
    pub fn run(
        &self,
        segments: &[&Live],
        (sought, with_hidden): (Sought<'_>, bool),
        add: &mut dyn FnMut(usize, Admitted, bool),
    ) -> Result<Vec<Vec<Meets>>, IndexError> {
        let (Self { query, dictionary, tables, waits }, asker) = (*self, Asker::of(sought));
        let asked = segments.iter().map(|live| (live, live.segment.labelled.shown(asker.as_ref()))).enumerate();
        let asked: Vec<_> = asked.filter(|(_, (_, shown))| with_hidden || shown.any()).collect();
        if asked.is_empty() {
            return Ok(Vec::new());
        }
        let segments = asked.iter().map(|(_, (live, _))| &*live.segment).collect();
        let near = Near { query, dictionary, segments, tables, waits };
        let meets: Option<Vec<_>> = query.readings.iter().map(|reading| near.meets(reading)).collect();
        let meets = meets.ok_or(IndexError::GivenUp)?;
        let readings = query.readings.iter().zip(&meets);
        let mut plans: Vec<_> = readings.map(|(reading, meets)| Plan::new(&near, reading, meets)).collect();
        let best_date = query.birth_dates.first().map(|_| birth::GAIN_MAX);
        // Any copy can exempt a record from `needs_namesake`.
        let is_wanted = |slip| query.is_graded && best_date.is_some() || query.admits_copy(slip, best_date).is_some();
        let sums = query.originals.as_ref().map(|originals| originals.sums(is_wanted)).unwrap_or_default();
        for (at, (live, shown)) in &asked {
            for admitted in self.in_segment(&live.segment, &sums, &mut plans)? {
                let is_shown = shown.has(admitted.record);
                if live.has(admitted.record) && (is_shown || with_hidden) {
                    add(*at, admitted, is_shown);
                }
            }
        }
        Ok(meets)
    }

    fn in_segment(&self, segment: &Segment, sums: &[u32], plans: &mut [Plan<'_>]) -> Result<Vec<Admitted>, IndexError> {
        let query = self.query;
        let by_number = query.number_keys().iter().flat_map(|key| segment.of_number(keys::of_number(key)));
        let mut all: Vec<_> = by_number.map(|record| Admitted { record, most: Score::MAX, by_number: true }).collect();
        let mut by_name = |record, most| all.push(Admitted { record, most, by_number: false });
        let copies = segment.prints.of_sums(sums).filter_map(|(record, print)| Some((record, query.may_copy(print)?)));
        let (copies, slips): (Vec<DocId>, Vec<_>) = copies.unzip();
        segment.prefetch(&copies);
        for (record, slip) in copies.iter().zip(slips) {
            if let Some(most) = query.admits_copy(slip, query.date_gain(segment.body(*record).born())) {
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
