//! Stores a version of a lookout or document that a restore has lost and a port still has (decision 140).

use serde::{Deserialize, Serialize};

use super::rebuild::source_mark;
use crate::audit::event::{ChangedRecord, EventDraft, Verdict};
use crate::base::error::RefusalCode;
use crate::base::time::UnixMillis;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::command::remember::{misplaced, post, put, told};
use crate::records::change::ChangeKind;
use crate::records::record::{RecordHeader, RecordKind, RecordState, StoredRecord};
use crate::storage::tables::{SOURCE_MARKS, TOMBSTONES};
use crate::storage::view::{Effects, Read, View, unreadable};
use crate::storage::{self, Slotted, State};

/// What the restore means for one record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// When it was planned. A later change was made in the restored cluster.
    pub restored: UnixMillis,
    /// Set if the record's group was rolled back on purpose.
    pub kept_until: Option<UnixMillis>,
}

/// The version keeps its number and its stamps, so that answers and decisions from before the restore still name it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TakeBack {
    pub record: StoredRecord,
    pub terms: Terms,
    pub event: EventDraft,
}

crate::coded! {
    /// What becomes of a version that a port offers.
    pub enum Fate {
        1 "taken-back" => Taken,
        /// The cluster has it, or a later version from before the restore.
        2 "known" => Known,
        3 "rolled-back" => RolledBack,
        4 "changed-since" => ChangedSince,
        /// Its list was imported after the restore, and that import counts.
        5 "imported-since" => ImportedSince,
        6 "purged" => Purged,
        /// It is no lookout or document that this release can read.
        7 "unreadable" => Unreadable,
    }
}

/// Decides on a version. What was done on purpose, by the restore or after it, always stands.
pub fn fate(state: &State<'_>, offered: &RecordHeader, terms: Terms) -> storage::Result<Fate> {
    let (dataset, id, written) = (offered.dataset, offered.id, offered.updated.at);
    let current = state.record(dataset, id)?.map(|record| record.header);
    let is_changed = current.as_ref().is_some_and(|it| it.updated.at >= terms.restored);
    let is_passed = !is_changed && current.as_ref().is_some_and(|it| it.version >= offered.version);
    if is_passed || state.version(dataset, id, offered.version)?.is_some_and(|it| it.header.updated == offered.updated)
    {
        return Ok(Fate::Known);
    }
    let is_imported = is_imported_since(state, offered, terms)?;
    let says_the_same = current.is_some_and(|it| (it.content, it.state) == (offered.content, offered.state));
    Ok(if is_imported && says_the_same {
        Fate::Known
    } else if TOMBSTONES.get(state, &Slotted(id))?.is_some_and(|tombstone| tombstone.at >= written) {
        Fate::Purged
    } else if terms.kept_until.is_some_and(|until| written > until) {
        Fate::RolledBack
    } else if is_imported {
        Fate::ImportedSince
    } else if is_changed {
        Fate::ChangedSince
    } else {
        Fate::Taken
    })
}

/// Whether an import after the restore has named a record, or has ended without it. A feed of documents may have only
/// changes, so it says nothing about one that it lacks.
fn is_imported_since(state: &State<'_>, header: &RecordHeader, terms: Terms) -> storage::Result<bool> {
    let Some(source) = &header.source else { return Ok(false) };
    let Some(import) = state.import(&source.list)?.filter(|it| it.begun >= terms.restored) else { return Ok(false) };
    let is_named = SOURCE_MARKS.get(state, &(source.list.clone(), header.id))? == Some(import.import);
    Ok(is_named || (header.kind == RecordKind::Lookout && import.ended.is_some()))
}

pub(crate) fn decide(view: &dyn View, context: Context, command: &TakeBack) -> Read<Effects> {
    let TakeBack { record, terms, event } = command;
    let header = &record.header;
    if let Some(refusal) = misplaced(view, context, header.id.slot())? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    match fate(view.state(), header, *terms).map_err(unreadable)? {
        Fate::Taken => {}
        Fate::Known => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Done(()) }),
        other => return Ok(Effects::refused(RefusalCode::StaleVersion, format!("the version is left out: {other}"))),
    }
    let before = view.record(header.dataset, header.id)?;
    let change = match (header.state, &before) {
        (RecordState::Removed, _) => ChangeKind::Removed,
        (RecordState::Active, None) => ChangeKind::Created,
        (RecordState::Active, Some(_)) => ChangeKind::Updated,
    };
    let mut event = told(event, Verdict::Changed, None, vec![ChangedRecord::new(header.id, header.version, change)]);
    event.header.code = Some(Fate::Taken.to_string());
    let mut writes = put(before.as_ref(), record.clone());
    writes.extend(source_mark(view, header)?);
    writes.extend(post(view, header.id.slot(), vec![event])?);
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}
