//! The best matches of a query that the caller may not see (F60), recorded only for the audit log. Anyone with the log
//! can see the length of an event's encrypted payload and its number of tokens, so the list is padded to a fixed number
//! of fixed-size entries.

use std::cmp::Reverse;

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};

use crate::access::denial::Denial;
use crate::base::ids::RecordId;
use crate::base::limits::DENIED_MAX;
use crate::screening::screen::Score;

/// The size of a rule code, which is padded with zeros.
const CODE_BYTES: usize = 8;
/// The id in a padding entry.
const PADDING_ID: [u8; 16] = [0; 16];

/// A denied record, or all zeros for padding. Numbers are fixed-width big-endian bytes, because integer encodings vary
/// in length.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct DeniedRecord {
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    id: [u8; 16],
    #[n(1)]
    #[cbor(with = "minicbor::bytes")]
    version: [u8; 8],
    /// Millionths.
    #[n(2)]
    #[cbor(with = "minicbor::bytes")]
    score: [u8; 4],
    #[n(3)]
    #[cbor(with = "minicbor::bytes")]
    code: [u8; CODE_BYTES],
}

/// The best matches of a query that the caller may not see.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct Denied {
    #[n(0)]
    places: Vec<DeniedRecord>,
}

impl DeniedRecord {
    /// A matching record with its score and the rule that hides it.
    pub fn new(id: RecordId, version: u64, score: Score, denial: Denial) -> Self {
        let mut code = [0; CODE_BYTES];
        code.iter_mut().zip(denial.code().bytes()).for_each(|(byte, letter)| *byte = letter);
        Self { id: id.0, version: version.to_be_bytes(), score: score.parts().to_be_bytes(), code }
    }

    /// Its id.
    pub fn id(&self) -> RecordId {
        RecordId(self.id)
    }

    /// The version that matched.
    pub fn version(&self) -> u64 {
        u64::from_be_bytes(self.version)
    }

    /// The match score.
    pub fn score(&self) -> Score {
        Score::from_parts(u32::from_be_bytes(self.score))
    }

    /// The code of the rule that hides it ([`Denial::code`]).
    pub fn code(&self) -> String {
        String::from_utf8_lossy(&self.code).trim_end_matches('\0').to_string()
    }
}

impl Denied {
    /// Keeps the best of these matches, without duplicate records.
    pub fn of(mut matches: Vec<DeniedRecord>) -> Self {
        matches.sort_unstable_by_key(|record| (record.id, Reverse(record.score)));
        matches.dedup_by_key(|record| record.id);
        matches.sort_unstable_by_key(|record| (Reverse(record.score), record.id));
        matches.resize(DENIED_MAX, DeniedRecord::default());
        Self { places: matches }
    }

    /// The records, the best first.
    pub fn records(&self) -> impl Iterator<Item = &DeniedRecord> {
        self.places.iter().filter(|entry| entry.id != PADDING_ID)
    }

    /// One lookup id per entry. Padding entries get dummy ids derived from the query's digest, so repeating a query
    /// gives the same ids whether or not it matched anyone.
    pub fn ids(&self, query_digest: [u8; 32]) -> impl Iterator<Item = RecordId> {
        self.places.iter().zip(0_u8..).map(move |(entry, number)| {
            if entry.id != PADDING_ID {
                return entry.id();
            }
            let mut decoy = [0; 16];
            decoy.copy_from_slice(&query_digest[..16]);
            decoy[0] ^= number;
            RecordId(decoy)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn record() -> impl Strategy<Value = DeniedRecord> {
        let denial = proptest::sample::select(Denial::ALL);
        (1_u8..9, any::<u64>(), 1_u32..1_000_000, denial).prop_map(|(id, version, score, denial)| {
            DeniedRecord::new(RecordId([id; 16]), version, Score::from_parts(score), denial)
        })
    }

    #[test]
    fn a_denied_record_round_trips_for_every_denial() {
        for denial in Denial::ALL {
            let record = DeniedRecord::new(RecordId([7; 16]), 300, Score::from_parts(912_345), *denial);
            assert_eq!((record.id(), record.version(), record.score().parts()), (RecordId([7; 16]), 300, 912_345));
            assert_eq!(record.code(), denial.code());
        }
    }

    proptest! {
        #[test]
        fn neither_length_nor_number_of_ids_reveals_what_was_denied(matches in proptest::collection::vec(record(), 0..12), query_digest: [u8; 32]) {
            let (denied, none) = (Denied::of(matches), Denied::of(Vec::new()));
            let length = |denied: &Denied| minicbor::to_vec(denied).expect("encodes").len();
            prop_assert_eq!(length(&denied), length(&none));
            for denied in [&denied, &none] {
                let ids: BTreeSet<RecordId> = denied.ids(query_digest).collect();
                prop_assert_eq!(ids.len(), DENIED_MAX);
                prop_assert!(denied.records().all(|record| ids.contains(&record.id())));
            }
        }

        #[test]
        fn the_best_matches_are_kept_without_duplicates(matches in proptest::collection::vec(record(), 0..12)) {
            let kept: Vec<DeniedRecord> = Denied::of(matches.clone()).records().cloned().collect();
            let distinct_ids: BTreeSet<RecordId> = matches.iter().map(DeniedRecord::id).collect();
            prop_assert_eq!(kept.len(), distinct_ids.len().min(DENIED_MAX));
            prop_assert!(kept.is_sorted_by_key(|record| Reverse(record.score())));
            let best = |id: RecordId| matches.iter().filter(|record| record.id() == id).map(DeniedRecord::score).max();
            prop_assert!(kept.iter().all(|record| best(record.id()) == Some(record.score())));
            let least = kept.last().map(DeniedRecord::score);
            let mut left = distinct_ids.iter().filter(|id| kept.iter().all(|record| record.id() != **id));
            prop_assert!(left.all(|id| best(*id) <= least));
        }
    }
}
