//! Changes several entries of working state atomically, and deletes those that have expired.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::audit::event::{ChangeKind, ChangedRecord, EventDraft, Verdict};
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{RecordId, SlotId, Token};
use crate::base::time::UnixMillis;
use crate::cluster::outbox::Message;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::remember::{AUDIT, Decided, misplaced, once_with_optional_event, told};
use crate::command::{Changed, Outcome};
use crate::crypto::sealed::Sealed;
use crate::records::entry::{CHANGES_MAX, Collection, EntryId, KEY_BYTES_MAX, StoredEntry, Usage};
use crate::storage::Slotted;
use crate::storage::handles::{COLLECTIONS, ENTRIES, ENTRY_EXPIRIES, ENTRY_VERSIONS, FENCE};
use crate::storage::view::{Effects, Read, View, Write, unreadable};

/// Values above this size in one command are refused when the disk is nearly full.
const SMALL_BYTES_MAX: usize = 64 << 10;

/// Applies all of its changes or none.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteEntries {
    /// Distinct entries of one slot. The outcome and the event name the first.
    pub changes: Vec<EntryChange>,
    /// A keyed digest of the request, to recognise a retry.
    pub content: Option<Token>,
    pub event: Option<EventDraft>,
}

/// A change of one entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryChange {
    pub collection: Collection,
    pub key: String,
    /// The version that the entry must have. 0: it must be absent or expired. None: any.
    pub expected: Option<u64>,
    pub action: Action,
}

crate::numbered! {
    /// What happens to an entry.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Action {
        /// Stores a value and its expiry.
        1 => Put((Sealed, Option<UnixMillis>)),
        2 => Delete(()),
        /// Only compares the version.
        3 => Check(()),
        /// Gives an existing entry another expiry.
        4 => Renew(Option<UnixMillis>),
    }
}

impl WriteEntries {
    /// Whether it takes much disk space.
    pub fn is_bulk(&self) -> bool {
        let bytes = |change: &EntryChange| match &change.action {
            Action::Put((sealed, _)) => sealed.ciphertext.len(),
            _ => 0,
        };
        self.changes.iter().map(bytes).sum::<usize>() > SMALL_BYTES_MAX
    }
}

/// A refusal is not remembered, so that the caller can read again and retry under the same request id.
pub fn write(view: &dyn View, context: Context, envelope: &Envelope, command: &WriteEntries) -> Read<Effects> {
    let Some(first) = command.changes.first() else {
        return Ok(Effects::refused(RefusalCode::Invalid, "there is no entry to change"));
    };
    let (slot, event) = (first.collection.id.slot(), command.event.as_ref());
    if let Some(refusal) = misplaced(view, context, slot)? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    // A retry may change other entries than the first attempt did, so the request is remembered by its slot alone.
    let mut request_key = RecordId([0; 16]);
    request_key.0[..2].copy_from_slice(&slot.0.to_be_bytes());
    let mut effects = once_with_optional_event(view, context, envelope, (request_key, command.content), event, || {
        let (writes, outcome, event) = match plan(view, context.time, slot, &command.changes)? {
            Ok((writes, version)) => {
                let kind = match (&first.action, first.expected) {
                    (Action::Delete(()), _) => ChangeKind::Removed,
                    (_, Some(0)) => ChangeKind::Created,
                    _ => ChangeKind::Updated,
                };
                let id = first.collection.entry(&first.key).object();
                // The event records version 1, because the real version also counts unrelated writes to the slot.
                let event = event.map(|it| told(it, Verdict::Changed, None, vec![ChangedRecord::new(id, 1, kind)]));
                (writes, Outcome::Changed(Changed { id, version, change: Some(kind) }), event)
            }
            Err(refusal) => {
                let event = event.filter(|_| !refusal.code.leaves_no_event());
                let event = event.map(|it| told(it, Verdict::Refused, Some(refusal.code), Vec::new()));
                (Vec::new(), Outcome::Refused(refusal), event)
            }
        };
        Ok(Decided { writes, outcome, posts: Vec::from_iter(event.map(|it| (AUDIT, Message::Audit(it)))) })
    })?;
    if matches!(effects.outcome, Outcome::Refused(_)) {
        effects.writes.retain(|write| !write.puts_request());
    }
    Ok(effects)
}

/// Computes the writes for `changes`, and the entries' new version. Other commands may call this too, at most once per
/// command, and only for a slot that their group owns.
pub fn plan(
    view: &dyn View,
    now: UnixMillis,
    slot: SlotId,
    changes: &[EntryChange],
) -> Read<Result<(Vec<Write>, u64), Refusal>> {
    if let Err(text) = check(slot, changes) {
        return Ok(Err(Refusal::new(RefusalCode::Invalid, text)));
    }
    let stale = || Ok(Err(Refusal::new(RefusalCode::StaleVersion, "it was changed meanwhile; read it again")));
    let mut edit = Edit::new(view, slot)?;
    for EntryChange { collection, key, expected, action } in changes {
        let (id, version) = (collection.entry(key), edit.version);
        let before = ENTRIES.read(view, &id)?;
        let live = before.as_ref().filter(|entry| entry.is_live(now));
        if expected.is_some_and(|expected| expected != live.map_or(0, |entry| entry.version)) {
            return stale();
        }
        let after = match (action, live) {
            (Action::Check(()), _) => continue,
            (Action::Delete(()), Some(_)) if view.state().has_legal_hold(id.hold_id()).map_err(unreadable)? => {
                return Ok(Err(Refusal::new(RefusalCode::WrongState, format!("{key} is under a legal hold"))));
            }
            (Action::Delete(()), _) => None,
            (Action::Put((sealed, _)), _) if is_fenced(view, sealed)? => {
                let text = "the encryption key is being destroyed; try again";
                return Ok(Err(Refusal::new(RefusalCode::KeyReplaced, text)));
            }
            (Action::Put((sealed, expires)), _) => Some((sealed.clone(), *expires)),
            (Action::Renew(expires), Some(entry)) => Some((entry.sealed.clone(), *expires)),
            (Action::Renew(_), None) => return stale(),
        };
        before.iter().try_for_each(|entry| edit.remove(entry))?;
        if let Some((sealed, expires)) = after {
            edit.insert(&StoredEntry { id, version, updated: now, expires, sealed })?;
        }
    }
    if let Some(full) = changes.iter().map(|change| change.collection).find(|it| edit.outgrows(*it)) {
        let text = format!("the limit of {} entries or {} bytes is reached", full.entries_max, full.bytes_max);
        return Ok(Err(Refusal::new(RefusalCode::WrongState, text)));
    }
    let version = edit.version;
    Ok(Ok((edit.finish()?, version)))
}

fn check(slot: SlotId, changes: &[EntryChange]) -> Result<(), String> {
    let distinct: BTreeSet<_> = changes.iter().map(|change| (change.collection.id, &change.key)).collect();
    if distinct.len() < changes.len() || changes.len() > CHANGES_MAX || distinct.iter().any(|it| it.0.slot() != slot) {
        return Err(format!("expected at most {CHANGES_MAX} distinct entries of one slot"));
    }
    if changes.iter().any(|change| change.key.len() > KEY_BYTES_MAX || change.key.contains('\0')) {
        return Err(format!("the key of an entry has at most {KEY_BYTES_MAX} bytes, and no zero byte"));
    }
    Ok(())
}

/// Whether a ciphertext is under a key that is being destroyed.
pub(super) fn is_fenced(view: &dyn View, sealed: &Sealed) -> Read<bool> {
    Ok(FENCE.read(view, &())?.is_some_and(|fence| fence.keys.contains(&sealed.key)))
}

/// Deletes the given entries that have expired by log time. Any outside the first entry's slot is skipped.
pub fn expire(view: &dyn View, context: Context, ids: &[EntryId]) -> Read<Effects> {
    let Some(slot) = ids.first().map(|id| id.collection.slot()) else {
        return Ok(Effects::refused(RefusalCode::Invalid, "there is no entry to delete"));
    };
    if let Some(refusal) = misplaced(view, context, slot)? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    let mut edit = Edit::new(view, slot)?;
    for entry in stored(view, slot, ids)?.iter().filter(|entry| !entry.is_live(context.time)) {
        edit.remove(entry)?;
    }
    Ok(Effects { writes: edit.finish()?, outcome: Outcome::Done(()) })
}

/// Deletes the given entries. Any outside the slot is skipped.
pub(super) fn delete(view: &dyn View, slot: SlotId, ids: &[EntryId]) -> Read<Vec<Write>> {
    let mut edit = Edit::new(view, slot)?;
    stored(view, slot, ids)?.iter().try_for_each(|entry| edit.remove(entry))?;
    edit.finish()
}

/// Clears the expiry of the given entries, keeping their versions and times. Any outside the slot is skipped.
pub(super) fn keep(view: &dyn View, slot: SlotId, ids: &[EntryId]) -> Read<Vec<Write>> {
    let mut edit = Edit::new(view, slot)?;
    for entry in stored(view, slot, ids)?.into_iter().filter(|entry| entry.expires.is_some()) {
        edit.remove(&entry)?;
        edit.insert(&StoredEntry { expires: None, ..entry })?;
    }
    edit.finish()
}

fn stored(view: &dyn View, slot: SlotId, ids: &[EntryId]) -> Read<Vec<StoredEntry>> {
    let distinct = BTreeSet::from_iter(ids.iter().filter(|id| id.collection.slot() == slot));
    distinct.into_iter().filter_map(|id| ENTRIES.read(view, id).transpose()).collect()
}

/// Keeps the expiry index and the sizes of collections in step with the entries.
struct Edit<'a> {
    view: &'a dyn View,
    slot: SlotId,
    version: u64,
    /// Before and after, by collection.
    usage: BTreeMap<RecordId, (Usage, Usage)>,
    writes: Vec<Write>,
}

impl<'a> Edit<'a> {
    fn new(view: &'a dyn View, slot: SlotId) -> Read<Self> {
        let version = ENTRY_VERSIONS.read(view, &slot)?.unwrap_or(0) + 1;
        Ok(Self { view, slot, version, usage: BTreeMap::new(), writes: Vec::new() })
    }

    fn usage(&mut self, collection: RecordId) -> Read<&mut Usage> {
        let before = match self.usage.get(&collection) {
            Some((before, _)) => *before,
            None => COLLECTIONS.read(self.view, &Slotted(collection))?.unwrap_or_default(),
        };
        Ok(&mut self.usage.entry(collection).or_insert((before, Usage { version: self.version, ..before })).1)
    }

    fn remove(&mut self, entry: &StoredEntry) -> Read<()> {
        let usage = self.usage(entry.id.collection)?;
        usage.entries = usage.entries.saturating_sub(1);
        usage.bytes = usage.bytes.saturating_sub(entry.bytes());
        self.writes.push(ENTRIES.delete(&entry.id));
        if let Some(at) = entry.expires {
            self.writes.push(ENTRY_EXPIRIES.delete(&(self.slot, at, entry.id.clone())));
        }
        Ok(())
    }

    fn insert(&mut self, entry: &StoredEntry) -> Read<()> {
        let usage = self.usage(entry.id.collection)?;
        usage.entries += 1;
        usage.bytes += entry.bytes();
        self.writes.push(ENTRIES.put(&entry.id, entry)?);
        if let Some(at) = entry.expires {
            self.writes.push(ENTRY_EXPIRIES.put(&(self.slot, at, entry.id.clone()), &())?);
        }
        Ok(())
    }

    /// A collection that is above its limit may still shrink.
    fn outgrows(&self, collection: Collection) -> bool {
        self.usage.get(&collection.id).is_some_and(|(before, after)| {
            after.entries > before.entries.max(collection.entries_max)
                || after.bytes > before.bytes.max(collection.bytes_max)
        })
    }

    fn finish(mut self) -> Read<Vec<Write>> {
        self.writes.push(ENTRY_VERSIONS.put(&self.slot, &self.version)?);
        for (id, (_, usage)) in self.usage {
            let key = Slotted(id);
            self.writes.push(if usage.entries == 0 {
                COLLECTIONS.delete(&key)
            } else {
                COLLECTIONS.put(&key, &usage)?
            });
        }
        Ok(self.writes)
    }
}
