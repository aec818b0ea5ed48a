//! Adds a search token to the I-94s of earlier releases, so that lanes find them under other spellings of the name
//! (decision 148). Readers and partners see no change: there is no new version, event or entry in the change log.

use serde::{Deserialize, Serialize};

use crate::base::error::RefusalCode;
use crate::base::ids::{RecordId, Token};
use crate::cluster::slots::SlotSet;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::command::remember::misplaced_among;
use crate::records::record::{Dataset, RecordKind, RecordState};
use crate::storage::Slotted;
use crate::storage::handles::{RECORDS, STAY_INDEX, TIMED};
use crate::storage::stay_index::StayIndex;
use crate::storage::view::{Effects, Read, Timed, View};

/// The maximum number of I-94s in one command.
pub const STAYS_MAX: usize = 256;

/// The token that one version of an I-94 lacks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingToken {
    pub id: RecordId,
    pub version: u64,
    pub token: Token,
}

/// One page of the leader's scan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexStays {
    pub missing: Vec<MissingToken>,
    /// The slots whose scan has ended.
    pub completes: SlotSet,
}

/// Refused as a whole if the group cannot write one of the slots. Skips an I-94 that has changed since the scan. The
/// leader scans it again before it completes the slot.
pub fn decide(view: &dyn View, context: Context, IndexStays { missing, completes }: &IndexStays) -> Read<Effects> {
    if missing.len() > STAYS_MAX {
        return Ok(Effects::refused(RefusalCode::Invalid, format!("missing: at most {STAYS_MAX} are allowed")));
    }
    let slots: SlotSet = missing.iter().map(|it| it.id.slot()).chain(completes.iter()).collect();
    if let Some(refusal) = misplaced_among(view, context, slots.iter())? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    let complete = STAY_INDEX.read(view, &())?.unwrap_or_default().complete.iter().chain(completes.iter()).collect();
    let mut writes = vec![STAY_INDEX.put(&(), &StayIndex { complete })?];
    for MissingToken { id, version, token } in missing {
        let Some(mut record) = RECORDS.read(view, &(Dataset::Niis, Slotted(*id)))? else { continue };
        let header = &mut record.header;
        let is_as_scanned =
            (header.kind, header.state, header.version) == (RecordKind::I94, RecordState::Active, *version);
        if let Some(position) = Timed::of(header).filter(|_| is_as_scanned && !header.tokens.contains(token)) {
            header.tokens.push(*token);
            header.tokens.sort_unstable();
            writes.extend([TIMED.put(*token, position), RECORDS.replace_version(record, true)]);
        }
    }
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::SlotId;
    use crate::command::later::Later;
    use crate::command::people::testing::by;
    use crate::command::remember::put;
    use crate::command::testing::{World, code, draft, system};
    use crate::records::record::{Draft, StoredRecord};
    use crate::storage::tables;

    fn run(world: &mut World, missing: Vec<MissingToken>, completes: SlotSet) -> Option<RefusalCode> {
        code(&world.apply(&system(Later::IndexStays(Box::new(IndexStays { missing, completes })).into())))
    }

    #[test]
    fn only_the_scanned_version_gets_the_token_and_nothing_else_changes() {
        let (mut world, id, token) = (World::default(), RecordId([1; 16]), Token([9; 16]));
        let i94 = Draft { kind: RecordKind::I94, dataset: Dataset::Niis, ..draft(id, "body") };
        let mut expected = StoredRecord::created(&i94, by("ann", world.time));
        world.write(put(None, expected.clone()));

        assert_eq!(run(&mut world, vec![MissingToken { id, version: 2, token }], SlotSet::default()), None);
        assert_eq!(world.timed(token), []);
        for _ in 0..2 {
            assert_eq!(run(&mut world, vec![MissingToken { id, version: 1, token }], SlotSet::all()), None);
        }
        expected.header.tokens.push(token);
        expected.header.tokens.sort_unstable();
        assert_eq!(Vec::from_iter(world.all(tables::RECORDS).into_values()), [expected]);
        assert_eq!((world.timed(token), world.all(tables::CHANGES).len()), (vec![id], 0));
        assert_eq!(world.only(tables::STAY_INDEX), Some(StayIndex { complete: SlotSet::all() }));
    }

    #[test]
    fn a_slot_of_another_group_is_not_recorded_as_complete() {
        let mut world = World::records(0, 2);
        assert_eq!(run(&mut world, Vec::new(), SlotSet::all()), Some(RefusalCode::WrongGroup));
        assert_eq!(world.only(tables::STAY_INDEX), None);
        assert_eq!(run(&mut world, Vec::new(), [SlotId(0)].into_iter().collect()), None);
    }
}
