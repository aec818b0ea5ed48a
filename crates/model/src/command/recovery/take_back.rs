//! Stores a version of a lookout or document that a restore has lost and a port still has (decision 140).

use serde::{Deserialize, Serialize};

use super::rebuild::source_mark;
use crate::audit::event::{ChangedRecord, EventDraft, Verdict};
use crate::base::error::RefusalCode;
use crate::base::ids::RequestId;
use crate::base::time::UnixMillis;
use crate::command::decide::Context;
use crate::command::remember::{misplaced, post, put, told};
use crate::command::{Outcome, notices};
use crate::records::change::ChangeKind;
use crate::records::life::{Notice, NoticeKind};
use crate::records::record::{RecordHeader, RecordKind, RecordState, StoredRecord};
use crate::storage::handles::{RECORDS, SOURCE_MARKS, TOMBSTONES};
use crate::storage::view::{Effects, Read, View, unreadable};
use crate::storage::{self, Slotted, State};

/// The user in the stamp of a version that a deadline has caused.
const CLUSTER: &str = "cluster";
/// The most consecutive versions that deadlines can cause: unapproved additions lapse, and then the term ends.
const EXPIRIES_MAX: usize = 4;
const VERSION_MAX: u64 = 1 << 32;

/// The facts about the restore that decide whether a record is taken back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// When the restore was planned. A later change was made in the restored cluster.
    pub restored: UnixMillis,
    /// The time to which the record's group was deliberately rolled back, if it was. Later versions are refused.
    pub kept_until: Option<UnixMillis>,
}

/// Stores a version that a port offers. It keeps its stamps, so that answers and decisions from before the restore
/// still refer to it. It also keeps its version number, unless an expiry in the restored cluster has used that number.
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
        /// Its list was imported after the restore, and that import takes precedence.
        5 "imported-since" => ImportedSince,
        6 "purged" => Purged,
        /// It is no lookout or document that this release can read.
        7 "unreadable" => Unreadable,
        /// No change of the cluster's record could have led to it.
        8 "inconsistent" => Inconsistent,
    }
}

/// Decides whether an offered version is taken back. A deliberate rollback, a purge, or a change made after the restore
/// always wins over it.
pub fn fate(state: &State<'_>, offered: &RecordHeader, terms: Terms) -> storage::Result<Fate> {
    let (dataset, id, written) = (offered.dataset, offered.id, offered.updated.at);
    let current = before_expiry(state, offered, terms)?;
    let is_changed = current.as_ref().is_some_and(|it| it.updated.at >= terms.restored);
    let is_superseded =
        !is_changed && current.as_ref().is_some_and(|it| it.version >= offered.version && it.updated.at >= written);
    if is_superseded
        || state.version(dataset, id, offered.version)?.is_some_and(|it| it.header.updated == offered.updated)
    {
        return Ok(Fate::Known);
    }
    let is_imported = is_imported_since(state, offered, terms)?;
    let is_consistent = offered.version <= VERSION_MAX && current.as_ref().is_none_or(|it| is_same_record(it, offered));
    let is_unchanged = current.is_some_and(|it| (it.content, it.state) == (offered.content, offered.state));
    Ok(if is_imported && is_unchanged {
        Fate::Known
    } else if TOMBSTONES.get(state, &Slotted(id))?.is_some_and(|tombstone| tombstone.at >= written) {
        Fate::Purged
    } else if terms.kept_until.is_some_and(|until| written > until) {
        Fate::RolledBack
    } else if is_imported {
        Fate::ImportedSince
    } else if is_changed {
        Fate::ChangedSince
    } else if !is_consistent {
        Fate::Inconsistent
    } else {
        Fate::Taken
    })
}

/// The newest version that the restored cluster's own expiry did not write. Such an expiry is disregarded, because it
/// may have happened only for lack of an approval or recertification that the restore lost and a port still has.
fn before_expiry(state: &State<'_>, of: &RecordHeader, terms: Terms) -> storage::Result<Option<RecordHeader>> {
    let mut newest = state.record(of.dataset, of.id)?.map(|record| record.header);
    for _ in 0..EXPIRIES_MAX {
        let is_expiry = |it: &&RecordHeader| it.updated.by.as_str() == CLUSTER && it.updated.at >= terms.restored;
        let Some(version) = newest.as_ref().filter(is_expiry).map(|it| it.version) else { break };
        let Some(earlier) = state.version(of.dataset, of.id, version.saturating_sub(1))? else { break };
        newest = Some(earlier.header);
    }
    Ok(newest)
}

/// Whether two versions can belong to one record. No change alters a record's owner or who may see it.
fn is_same_record(one: &RecordHeader, other: &RecordHeader) -> bool {
    (&one.owner, one.level, &one.labels) == (&other.owner, other.level, &other.labels)
        && (one.kind == RecordKind::Lookout) == (other.kind == RecordKind::Lookout)
}

/// Whether an import after the restore has listed a record, or has ended without it. A feed of documents may have only
/// changes, so a document's absence from the feed means nothing.
fn is_imported_since(state: &State<'_>, header: &RecordHeader, terms: Terms) -> storage::Result<bool> {
    let Some(source) = &header.source else { return Ok(false) };
    let Some(import) = state.import(&source.list)?.filter(|it| it.begun >= terms.restored) else { return Ok(false) };
    let is_listed = SOURCE_MARKS.get(state, &(source.list.clone(), header.id))? == Some(import.import);
    Ok(is_listed || (header.kind == RecordKind::Lookout && import.ended.is_some()))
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
    let before = RECORDS.read(view, &(header.dataset, Slotted(header.id)))?;
    let change = match (header.state, &before) {
        (RecordState::Removed, _) => ChangeKind::Removed,
        (RecordState::Active, None) => ChangeKind::Created,
        (RecordState::Active, Some(_)) => ChangeKind::Updated,
    };
    let mut record = record.clone();
    record.header.version = header.version.max(before.as_ref().map_or(0, |before| before.header.version + 1));
    let version = record.header.version;
    let mut event = told(event, Verdict::Changed, None, vec![ChangedRecord::new(header.id, version, change)]);
    event.header.code = Some(Fate::Taken.to_string());
    let mut writes = put(before.as_ref(), record);
    // The lookout changes on the report of a single node, so its owner must be notified.
    if let Some(owner) = before.as_ref().and_then(|before| notices::owner(&before.header)) {
        let notice = Notice {
            number: 0,
            kind: NoticeKind::Changed,
            change: Some(change),
            dataset: header.dataset,
            record: header.id,
            version,
            at: context.time,
            port: None,
            by: Some(header.updated.by.clone()),
            cause: RequestId(event.header.id),
            read: false,
        };
        writes.extend(notices::post(view, vec![(owner.clone(), notice)])?);
    }
    writes.extend(source_mark(view, header)?);
    writes.extend(post(view, header.id.slot(), vec![event])?);
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}
