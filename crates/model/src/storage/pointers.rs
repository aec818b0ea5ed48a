//! Pointers are index rows that lead from a search token to the crossings, documents, manifest entries or I-94s that
//! have that token. They are stored in the slot that the token hashes to (decision 86).
//!
//! A pointer only says where to look. It stays until its record is purged, so a reader checks the record.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::encoding::after_tag;
use super::tables::{CHANGE_HEADS, CHANGES, POINTER_PROGRESS, POINTERS, PURGED_POINTERS, RECOVERIES};
use super::{Key, Result, Slotted, State};
use crate::base::codec::Stored;
use crate::base::ids::{RecordId, SlotId, Token};
use crate::base::known_bugs::injected;
use crate::base::limits::{LIST_LOOKED_AT_MAX, SLOTS};
use crate::base::time::UnixMillis;
use crate::cluster::slots::SlotSet;
use crate::records::case::Day;
use crate::records::change_log::ring_key;
use crate::records::labels::{ClassId, Label, Labels, Visibility};
use crate::records::record::{Dataset, RecordHeader, RecordKind, StoredRecord};
use crate::storage::view::Timed;

/// The datasets whose records can have pointers, in key order.
pub const DATASETS: [Dataset; 4] = [Dataset::Tecs, Dataset::Apis, Dataset::Niis, Dataset::Bci];
/// The days after its record's creation for which lanes follow a brief pointer (see [`Traits::of`]). It is part of the
/// stored format.
pub const BRIEF_DAYS: u32 = 14;
/// The cost of reading a record, where a row of the change log costs 1.
pub const RECORD_COST: usize = 32;

/// Whether a lane finds records of this kind by pointers.
pub fn has_pointers(kind: RecordKind) -> bool {
    use RecordKind as K;
    matches!(kind, K::Crossing | K::Manifest | K::TravelDocument | K::EnhancedDocument | K::I94)
}

/// The slot that holds a token's pointers.
pub fn slot_of(token: Token) -> SlotId {
    SlotId(u16::from_be_bytes([token.0[14], token.0[15]]) % SLOTS)
}

/// The key of a pointer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pointer {
    /// See [`State::pointer_generation`].
    pub generation: u32,
    pub token: Token,
    pub place: Timed,
}

impl Key for Pointer {
    fn write(&self, out: &mut Vec<u8>) {
        ((self.place.dataset, slot_of(self.token), self.generation), self.token, self.place).write(out);
    }

    fn read(input: &mut &[u8]) -> Option<Self> {
        let ((_, _, generation), token, place) = <((Dataset, SlotId, u32), Token, Timed)>::read(input)?;
        Some(Self { generation, token, place })
    }
}

/// The value of a pointer, which lets a reader skip records that it may not see or no longer needs. It holds two flags
/// and a digest of the owning agency, or 0 for no owner.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traits(pub u64);

impl Traits {
    const BRIEF: u64 = 1;
    const ENHANCED: u64 = 2;
    const OWNER: u64 = !0xff;

    /// A pointer is *brief* if its manifest entry's journey is over within [`BRIEF_DAYS`]. It is *enhanced* if it leads
    /// to an enhanced document, or from one to a crossing. Only a record of level 1 names its owner.
    pub fn of(header: &RecordHeader, is_brief: bool, is_enhanced: bool) -> Self {
        let owner = match Labels::of(header).visibility {
            Visibility::LevelOne => Self::owner(&Label::Class(ClassId::members(&header.owner)).to_string()),
            _ => 0,
        };
        Self(owner | (u64::from(is_brief) * Self::BRIEF) | (u64::from(is_enhanced) * Self::ENHANCED))
    }

    /// FNV-1a, which is part of the stored format. A collision only makes a lane fetch a record that it then drops.
    fn owner(label: &str) -> u64 {
        let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        label.bytes().fold(0xcbf2_9ce4_8422_2325, step) << 8
    }

    pub fn is_brief(self) -> bool {
        self.0 & Self::BRIEF != 0
    }

    pub fn is_enhanced(self) -> bool {
        self.0 & Self::ENHANCED != 0
    }

    /// The traits that two versions of a record have in common. The versions may arrive in either order.
    pub fn shared_with(self, other: Self) -> Self {
        let owner = if (self.0 ^ other.0) & Self::OWNER == 0 { self.0 & Self::OWNER } else { 0 };
        Self(owner | (self.0 & other.0 & !Self::OWNER))
    }
}

/// A filter for a caller with restricted access. It may pass more than the caller is allowed to see, but never less.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Sight {
    /// A crossing or manifest entry must have one of these.
    pub labels: Vec<String>,
    pub with_enhanced: bool,
}

impl Sight {
    /// The digests of the agencies whose level 1 records the caller may see. `None` means all agencies.
    fn owners(&self) -> Option<Vec<u64>> {
        let has_all = self.labels.contains(&Label::LevelOne.to_string());
        (!has_all).then(|| self.labels.iter().map(|label| Traits::owner(label)).chain([0]).collect())
    }
}

/// A pointer as a lane reads it: the record that it leads to, and the traits for filtering.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pointed {
    pub place: Timed,
    pub traits: Traits,
}

impl Pointed {
    /// Whether a lane need not read the record any more.
    pub fn is_over(&self, now: UnixMillis) -> bool {
        self.traits.is_brief() && Day::of(now) >= Day::of(self.place.at).plus(BRIEF_DAYS)
    }
}

/// How far the building of pointers for a slot's records has got. It is stored before the slot's first pointer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlotProgress {
    pub generation: u32,
    /// The last change of the slot's change log that is done.
    pub followed: u64,
    /// Where the backfill goes on: a dataset, after a record. None once it is complete.
    pub backfill: Option<(Dataset, Option<RecordId>)>,
}

impl Stored for SlotProgress {
    const TAG: u16 = 620;
    const VERSION: u8 = 1;
}

impl SlotProgress {
    /// The initial progress. It skips the change log up to `head`, because the backfill finds those records anyway.
    fn start(generation: u32, head: u64) -> Self {
        Self { generation, followed: head, backfill: Some((DATASETS[0], None)) }
    }
}

/// The progress of a group's slots.
pub type Progress = BTreeMap<SlotId, SlotProgress>;

/// What a purge leaves of a record until its pointers are removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Purged {
    pub at: UnixMillis,
    /// The tokens of all versions of the record.
    pub tokens: Vec<Token>,
}

impl Stored for Purged {
    const TAG: u16 = 622;
    const VERSION: u8 = 1;
}

/// The key of a record in `PURGED_POINTERS`.
pub fn purged_key(Timed { at, dataset, id }: Timed) -> (Dataset, Slotted, UnixMillis) {
    (dataset, Slotted(id), at)
}

impl State<'_> {
    /// In the directory: the generation of the pointers in force. A recovered group has lost pointers and records, so
    /// each recovery starts a new one. None until the recovered group serves.
    pub fn pointer_generation(&self) -> Result<Option<u32>> {
        let all = RECOVERIES.scan(self).values(usize::MAX)?;
        let newest = all.iter().map(|it| (it.first >> 32) as u32).max().unwrap_or(0);
        Ok(all.iter().all(|it| it.is_open).then_some(newest))
    }

    /// The pointers of a token, newest first, after a position in the same dataset. `sight` does not filter travel
    /// documents, because a lane must also check those that are hidden from the caller. `limit` is at least 1.
    pub fn pointed(
        &self,
        generation: u32,
        dataset: Dataset,
        token: Token,
        after: Option<Timed>,
        limit: usize,
        sight: Option<&Sight>,
    ) -> Result<Vec<Pointed>> {
        let sight = sight.filter(|_| dataset != Dataset::Tecs);
        let (owners, with_enhanced) = (sight.and_then(Sight::owners), sight.is_none_or(|it| it.with_enhanced));
        let prefix = after_tag(POINTERS.tag, &((dataset, slot_of(token), generation), token));
        let rows = POINTERS.scan_bytes(self, prefix).after(after.map(|place| Pointer { generation, token, place }));
        let (mut found, mut looked_at) = (Vec::new(), 0);
        rows.each(|pointer, value| {
            let has_owner = owners.as_ref().is_none_or(|owners| owners.contains(&(value & Traits::OWNER)));
            if has_owner && (with_enhanced || !Traits(value).is_enhanced()) {
                found.push(Pointed { place: pointer.place, traits: Traits(value) });
            }
            looked_at += 1;
            found.len() < limit && looked_at < LIST_LOOKED_AT_MAX
        })?;
        Ok(found)
    }

    /// Whether any slot has begun to keep pointers.
    pub fn keeps_pointers(&self) -> Result<bool> {
        Ok(POINTER_PROGRESS.scan(self).count(1)? > 0)
    }

    /// The stored progress of the slots that have begun this generation, and a new initial progress for each other
    /// slot.
    pub fn pointer_progress(&self, slots: SlotSet, generation: u32) -> Result<(Progress, Progress)> {
        let stored = POINTER_PROGRESS.scan(self).rows(usize::MAX, |slot, progress| (slot, progress))?;
        let stored = Progress::from_iter(
            stored.into_iter().filter(|(slot, it)| slots.contains(*slot) && it.generation == generation),
        );
        let mut initial = Progress::new();
        for slot in slots.iter().filter(|slot| !stored.contains_key(slot)) {
            initial.insert(slot, SlotProgress::start(generation, CHANGE_HEADS.get(self, &slot)?.unwrap_or(0)));
        }
        Ok((stored, initial))
    }

    /// The next records that need pointers, changes first, as far as a budget goes. It advances `progress` past them,
    /// and says whether no others are left.
    pub fn without_pointers(&self, progress: &mut Progress, budget: &mut usize) -> Result<(Vec<StoredRecord>, bool)> {
        let (mut records, mut is_complete) = (Vec::new(), true);
        for (slot, head) in CHANGE_HEADS.scan(self).rows(usize::MAX, |slot, head| (slot, head))? {
            if let Some(progress) = progress.get_mut(&slot) {
                self.follow_changes(slot, head, progress, budget, &mut records)?;
                is_complete &= progress.followed == head;
            }
        }
        for (slot, progress) in progress {
            self.backfill(*slot, progress, budget, &mut records)?;
            is_complete &= progress.backfill.is_none();
        }
        records.retain(|record| has_pointers(record.header.kind));
        Ok((records, is_complete))
    }

    fn follow_changes(
        &self,
        slot: SlotId,
        head: u64,
        progress: &mut SlotProgress,
        budget: &mut usize,
        records: &mut Vec<StoredRecord>,
    ) -> Result<()> {
        while progress.followed != head && *budget > 0 {
            let next = progress.followed + 1;
            let Some(change) = CHANGES.get(self, &ring_key(slot, next))?.filter(|it| it.sequence == next) else {
                // The change log's ring has overwritten this change, so start again with a backfill.
                *progress = SlotProgress::start(progress.generation, head);
                break;
            };
            let is_needed = has_pointers(change.kind) && change.purged.is_none();
            if is_needed && !(injected("pointers-skip-changes") && next.is_multiple_of(2)) {
                records.extend(self.record(change.dataset, change.id)?);
            }
            (progress.followed, *budget) = (next, budget.saturating_sub(if is_needed { RECORD_COST } else { 1 }));
        }
        Ok(())
    }

    fn backfill(
        &self,
        slot: SlotId,
        progress: &mut SlotProgress,
        budget: &mut usize,
        records: &mut Vec<StoredRecord>,
    ) -> Result<()> {
        while let Some((dataset, after)) = progress.backfill.filter(|_| *budget > 0) {
            let page = self.slot_records(dataset, slot, after, budget.div_ceil(RECORD_COST))?;
            *budget = budget.saturating_sub(1 + page.rows.len() * RECORD_COST);
            progress.backfill = match page.rows.last().filter(|_| page.cut) {
                Some(last) => Some((dataset, Some(last.header.id))),
                None => DATASETS.into_iter().find(|next| *next > dataset).map(|next| (next, None)),
            };
            records.extend(page.rows);
        }
        Ok(())
    }

    /// The first records that were purged before a time and still have pointers, and whether there are others.
    pub fn purged_with_pointers(&self, before: UnixMillis, limit: usize) -> Result<(Vec<(Timed, Purged)>, bool)> {
        let (mut found, mut has_others) = (Vec::new(), false);
        PURGED_POINTERS.scan(self).each(|(dataset, Slotted(id), at), purged| {
            let is_full = found.len() == limit;
            if is_full || purged.at >= before {
                has_others = true;
            } else {
                found.push((Timed { at, dataset, id }, purged));
            }
            !is_full
        })?;
        Ok((found, has_others))
    }

    /// The next pointers in some slots that are of an earlier generation, in key order.
    pub fn outdated_pointers(
        &self,
        slots: SlotSet,
        generation: u32,
        after: Option<Pointer>,
        limit: usize,
    ) -> Result<Vec<Pointer>> {
        let mut found = Vec::new();
        for dataset in DATASETS.into_iter().filter(|_| generation > 0) {
            for slot in slots.iter() {
                let rows = POINTERS.scan_bytes(self, after_tag(POINTERS.tag, &(dataset, slot))).after(after);
                rows.each(|pointer, _| {
                    let is_outdated = pointer.generation < generation && found.len() < limit;
                    found.extend(is_outdated.then_some(pointer));
                    is_outdated
                })?;
                if found.len() == limit {
                    return Ok(found);
                }
            }
        }
        Ok(found)
    }

    /// Whether a pointer may remain of a record that was purged from these datasets.
    pub fn has_pointers_to_remove(&self, datasets: &[Dataset], slots: SlotSet, generation: u32) -> Result<bool> {
        for dataset in datasets {
            if PURGED_POINTERS.under(self, &(*dataset,)).count(1)? > 0 {
                return Ok(true);
            }
        }
        Ok(!self.outdated_pointers(slots, generation, None, 1)?.is_empty())
    }
}
