//! Writes a flight and some of its manifest entries atomically. The proposing node has already merged the new data into
//! the stored records, because a replica cannot decrypt them while it applies the command.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::audit::event::{ChangedRecord, EventDraft, Verdict};
use crate::base::error::RefusalCode;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::remember::{misplaced, post, put_into, stamp, told};
use crate::records::change::ChangeKind;
use crate::records::record::{Dataset, Draft, RecordKind, StoredRecord};
use crate::storage::Slotted;
use crate::storage::handles::{RECORDS, TOMBSTONES};
use crate::storage::view::{Effects, Read, View};

/// The maximum number of entries in one command, besides their flight.
pub const ENTRIES_MAX: usize = 512;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteManifest {
    /// Records of one slot, each with the version that it replaces, or 0 for a new record. A repeated command is
    /// therefore refused as stale.
    pub records: Vec<(Draft, u64)>,
    pub event: EventDraft,
}

/// Writes all of the records or none. A stale version is refused without an audit event, because the node then reads
/// and merges again.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &WriteManifest) -> Read<Effects> {
    let WriteManifest { records, event } = command;
    let slot = records.first().map(|(draft, _)| draft.id.slot()).unwrap_or_default();
    let fits = |draft: &&Draft| {
        let is_apis = draft.dataset == Dataset::Apis && matches!(draft.kind, RecordKind::Flight | RecordKind::Manifest);
        is_apis && draft.id.slot() == slot
    };
    let ids: BTreeSet<_> = records.iter().map(|(draft, _)| draft).filter(fits).map(|draft| draft.id).collect();
    if ids.len() != records.len() || !(1..=ENTRIES_MAX + 1).contains(&ids.len()) {
        return Ok(Effects::refused(
            RefusalCode::Invalid,
            format!("expected a flight and up to {ENTRIES_MAX} entries"),
        ));
    }
    let stamp = match misplaced(view, context, slot)?.map_or_else(|| stamp(context, envelope), Err) {
        Ok(stamp) => stamp,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    // Reserve one write per token, and three more per record: the record, its change log row and at most one event.
    let capacity = records.iter().map(|(draft, _)| draft.tokens.len() + 3).sum();
    let (mut writes, mut changes) = (Vec::with_capacity(capacity), Vec::with_capacity(records.len()));
    for (draft, replaces) in records {
        let before = RECORDS.read(view, &(draft.dataset, Slotted(draft.id)))?;
        let (after, kind) = match &before {
            Some(before) if before.header.version == *replaces => {
                (before.updated(draft, stamp.clone()), ChangeKind::Updated)
            }
            None if *replaces == 0 => {
                let mut record = StoredRecord::created(draft, stamp.clone());
                record.header.version += TOMBSTONES.read(view, &Slotted(draft.id))?.map_or(0, |it| it.version);
                (record, ChangeKind::Created)
            }
            _ => return Ok(Effects::refused(RefusalCode::StaleVersion, "the manifest has changed; read it again")),
        };
        changes.push(ChangedRecord::new(draft.id, after.header.version, kind));
        put_into(&mut writes, before.as_ref(), after);
    }
    writes.extend(post(view, slot, told(event, Verdict::Changed, None, Vec::new()).split(&changes))?);
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}
