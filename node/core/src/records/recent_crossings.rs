//! Reads a list's newest crossings without reading again those that earlier lists of the same view hold. The crossings
//! of a person or a vehicle are mostly those of the party's documents.

use model::cluster::slots::SlotSet;
use model::records::record::StoredRecord;
use model::storage::tables::RECORDS;
use model::storage::{Reader, Recent, Result, Slotted, Visit};
use raft::machine::State;

use crate::records::CROSSINGS;
use crate::records::lane_lists::{List, Listed};

/// A state in which `get` finds nothing under some keys.
struct Without<'a> {
    rows: &'a dyn Reader,
    keys: Vec<Vec<u8>>,
}

impl Reader for Without<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        if self.keys.iter().any(|it| it.as_slice() == key) { Ok(None) } else { self.rows.get(key) }
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        self.rows.scan(from, to, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        self.rows.scan_back(from, to, visit)
    }

    fn rules_out(&self, prefix: &[u8]) -> bool {
        self.rows.rules_out(prefix)
    }
}

/// The same as `state.recent_crossings`. `earlier` must have been read from this state.
pub(super) fn recent_crossings(state: State<'_>, slots: &SlotSet, list: &List, earlier: &[Listed]) -> Result<Recent> {
    let mut known: Vec<&StoredRecord> = Vec::new();
    // Documents rarely share crossings.
    if !list.is_by_document {
        for record in earlier.iter().flat_map(|it| &it.records) {
            let (dataset, id) = (record.header.dataset, record.header.id);
            let is_in_list = dataset == CROSSINGS && list.has(record) && slots.contains(id.slot());
            if is_in_list && known.iter().all(|it| it.header.id != id) {
                known.push(record);
            }
        }
    }
    if known.is_empty() {
        return state.recent_crossings(&list.tokens, slots);
    }
    let keys = known.iter().map(|it| RECORDS.key(&(CROSSINGS, Slotted(it.header.id)))).collect();
    let without = Without { rows: state.0, keys };
    let mut recent = State(&without).recent_crossings(&list.tokens, slots)?;
    // A history row has its own copies.
    known.retain(|record| recent.crossings.iter().all(|it| it.header.id != record.header.id));
    // This drops those that lie beyond the end of the page.
    recent.merge(Recent { crossings: known.into_iter().cloned().collect(), continues_after: None });
    Ok(recent)
}

#[cfg(test)]
mod tests {
    use model::base::ids::{AgencyId, RecordId, Token, UserId};
    use model::base::time::UnixMillis;
    use model::keys::seal::Sealed;
    use model::records::lookout::SubjectKind;
    use model::records::record::{AccessLevel, Draft, RecordKind, Stamp};
    use model::storage::tables::{HISTORY, TIMED};
    use model::storage::view::Timed;
    use model::storage::{HistoryRow, MemoryRows, Value};

    use super::*;

    /// One token for each of the four low bits that is set.
    fn tokens(bits: u8) -> Vec<Token> {
        (0..4_u8).filter(|bit| (bits >> bit) & 1 == 1).map(|bit| Token([bit; 16])).collect()
    }

    fn list(bits: u8) -> List {
        List { dataset: CROSSINGS, tokens: tokens(bits), after: None, limit: 5, is_by_document: false }
    }

    fn crossing(number: u8) -> StoredRecord {
        let draft = Draft {
            id: RecordId([number; 16]),
            kind: RecordKind::Crossing,
            subject: SubjectKind::Person,
            dataset: CROSSINGS,
            owner: AgencyId::new("CBP").expect("a code"),
            level: AccessLevel::One,
            labels: Vec::new(),
            source: None,
            tokens: tokens(number),
            content: Token::default(),
            expires: None,
            sealed: Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: vec![number] },
        };
        let stamp = Stamp { by: UserId::new("officer").expect("a code"), at: UnixMillis(u64::from(number % 7)) };
        StoredRecord::created(&draft, stamp)
    }

    /// Timelines of 4 to 6 crossings. The first token has a history row.
    fn rows() -> MemoryRows {
        let mut rows = MemoryRows::default();
        for record in (1..=11).map(crossing) {
            let place = Timed::of(&record.header).expect("crossings are listed by time");
            rows.0.extend(record.header.tokens.iter().map(|token| (TIMED.key(&(*token, place)), Vec::new())));
            rows.0.insert(RECORDS.key(&(CROSSINGS, Slotted(place.id))), record.to_row().expect("encodes"));
        }
        let first = State(&rows).recent_crossings(&tokens(1), &SlotSet::all()).expect("reads");
        let row = HistoryRow { has_older: first.continues_after.is_some(), crossings: first.crossings };
        rows.0.insert(HISTORY.key(&Token([0; 16])), row.to_row().expect("encodes"));
        rows
    }

    #[test]
    fn earlier_lists_change_no_list() {
        let rows = rows();
        let some_slots = SlotSet::from_iter((3..=11).map(|number| crossing(number).header.id.slot()));
        for slots in [SlotSet::all(), some_slots] {
            let alone = |bits: u8| State(&rows).recent_crossings(&tokens(bits), &slots).expect("reads");
            for (before, bits) in (0..16_u8).flat_map(|before| (0..16_u8).map(move |bits| (before, bits))) {
                let earlier = [Listed::from(alone(before)), Listed::from(alone(before / 2))];
                let found = recent_crossings(State(&rows), &slots, &list(bits), &earlier).expect("reads");
                assert_eq!(found, alone(bits), "{bits} after {before}");
            }
        }
    }

    #[test]
    fn a_crossing_of_an_earlier_list_is_not_read() {
        let (mut rows, slots) = (rows(), SlotSet::all());
        let expected = State(&rows).recent_crossings(&tokens(8), &slots).expect("reads");
        rows.0.insert(RECORDS.key(&(CROSSINGS, Slotted(RecordId([8; 16])))), b"damaged".to_vec());
        let read = |earlier: &[Listed]| recent_crossings(State(&rows), &slots, &list(8), earlier);
        assert!(read(&[]).is_err());
        assert_eq!(read(&[Listed::from(vec![crossing(8)])]).expect("reads"), expected);
    }
}
