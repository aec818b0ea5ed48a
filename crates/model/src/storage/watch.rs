//! The watch set of a group: the rows that nodes without a replica mirror.

use std::collections::BTreeMap;

use super::station::{self, OF_STATIONS, Station};
use super::table::Range;
use super::tables::*;
use super::{Batch, Encryption, Op, Reader, Result, Slotted, State, StorageError, Value, Visit, after_prefix};
use crate::base::ids::GroupId;
use crate::cluster::feature::Feature;
use crate::cluster::level::Level;
use crate::records::record::{Dataset, RecordKind, StoredRecord};

/// New values by key. None deletes the row.
pub type Changes = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

/// Rows that one page of a copy examines, and the bytes that it returns.
const PAGE_ROWS: usize = 4_096;
const PAGE_BYTES: usize = 256 * 1024;

/// Rows that each copy maintains itself.
const MAINTAINED_LOCALLY: &[&[u8]] = &[APPLIED.tag, FEED_TRIMMED.tag, WATCH_HEAD.tag];
/// The tables of a records group that are mirrored whole. None may grow with history, except `OF_IMPORTS`.
const OF_RECORDS: &[&[u8]] = &[
    LEVEL.tag,
    MIRRORED.tag,
    FENCE.tag,
    SLOT_MAP.tag,
    HELD.tag,
    OVERRIDES.tag,
    IMPORTS.tag,
    IMPORT_RUNS.tag,
    SOURCE_MARKS.tag,
    JOURNAL.tag,
    LOOKOUT_CHANGES.tag,
    LOOKOUT_CHANGE_LISTS.tag,
    FEED.tag,
];
/// The tables of `OF_RECORDS` that grow with every imported document. They are mirrored only below feature level 13.
const OF_IMPORTS: &[&[u8]] = &[SOURCE_MARKS.tag, JOURNAL.tag];
/// The tables of the directory that change with every sign-in or answer, and are mirrored only below feature level 14.
const OF_SIGN_INS: &[&[u8]] = &[
    SESSIONS.tag,
    SESSIONS_BY_USER.tag,
    SHOWN.tag,
    REQUESTS.tag,
    REQUESTS_BY_TIME.tag,
    OUTBOX.tag,
    POSTED.tag,
    CURSORS.tag,
];
/// The tables of an audit group that are mirrored whole.
const OF_AUDIT: &[&[u8]] = &[LEVEL.tag, MIRRORED.tag, FENCE.tag, CHAINS.tag];

fn whole_tables(group: GroupId) -> &'static [&'static [u8]] {
    match group {
        GroupId::Directory => &[&[]],
        GroupId::Records(_) => OF_RECORDS,
        GroupId::Audit(_) => OF_AUDIT,
    }
}

fn is_in(tags: &[&[u8]], key: &[u8]) -> bool {
    tags.iter().any(|tag| key.starts_with(tag))
}

/// Whether a row that [`project`] gives is left out of the mirrors of a group at a level.
#[doc(hidden)]
pub fn is_left_out(level: Level, key: &[u8]) -> bool {
    (level.has(Feature::MirrorsWithoutImports) && is_in(OF_IMPORTS, key))
        || (level.has(Feature::StationMirrors) && is_in(OF_SIGN_INS, key))
}

/// Drops the projected changes that mirrors are not sent. `before` is the state without these changes, so a batch that
/// raises the feature level is filtered by the old level. Mirrors then delete the tables that the new level leaves out.
#[doc(hidden)]
pub fn leave_out(before: &State<'_>, changes: &mut Changes) -> Result<()> {
    if changes.is_empty() {
        return Ok(());
    }
    let (level, mut failure) = (before.level()?, Ok(()));
    let mut is_sign_in = |key: &[u8], value: Option<&[u8]>| {
        station::is_sign_in(before, key, value).unwrap_or_else(|error| {
            failure = Err(error);
            false
        })
    };
    changes.retain(|key, value| {
        !(is_left_out(level, key) || (level.has(Feature::StationMirrors) && is_sign_in(key, value.as_deref())))
    });
    failure
}

/// The prefixes under which lookouts and documents lie among other records.
fn mixed_prefixes() -> [Vec<u8>; 2] {
    [RECORDS.prefix(&(Dataset::Tecs,)), [VERSIONS.tag, &RECORDS.prefix(&(Dataset::Tecs,))[1..]].concat()]
}

fn is_mixed(key: &[u8]) -> bool {
    is_in(&[RECORDS.tag, VERSIONS.tag], key) && mixed_prefixes().iter().any(|prefix| key.starts_with(prefix))
}

fn is_document(record: &StoredRecord) -> bool {
    matches!(record.header.kind, RecordKind::TravelDocument | RecordKind::EnhancedDocument)
}

/// Whether a mirror may need a change. The status of a document is encrypted, so all documents count.
fn is_watched(group: GroupId, key: &[u8], value: Option<&[u8]>) -> Result<bool> {
    if !is_mixed(key) {
        return Ok(is_in(whole_tables(group), key) && !is_in(MAINTAINED_LOCALLY, key));
    }
    let Some(value) = value else { return Ok(true) };
    let record = StoredRecord::from_row(key, value)?;
    Ok(record.header.kind == RecordKind::Lookout || (is_document(&record) && key.starts_with(RECORDS.tag)))
}

/// The part of a batch of log entries that mirrors need.
pub fn project(group: GroupId, batch: &Batch) -> Result<Changes> {
    let mut changes = Changes::new();
    for op in batch {
        let (key, value) = match op {
            Op::Put(key, value) => (key, Some(value)),
            Op::Delete(key) => (key, None),
            Op::DeleteRange(from, _) => return Err(super::rows::damaged(from, "a log entry deleted a range")),
        };
        if is_watched(group, key, value.map(Vec::as_slice))? {
            changes.insert(key.clone(), value.cloned());
        }
    }
    Ok(changes)
}

/// The watched rows from a key on, and the key to continue with. The search feed is left out: a new copy starts its own.
pub fn page(group: GroupId, state: &State<'_>, from: &[u8]) -> Result<(Changes, Option<Vec<u8>>)> {
    page_for(group, None, state, from)
}

/// The same. With a station, the rows of other stations are left out.
#[doc(hidden)]
pub fn page_for(
    group: GroupId,
    station: Option<&Station>,
    state: &State<'_>,
    from: &[u8],
) -> Result<(Changes, Option<Vec<u8>>)> {
    let whole = whole_tables(group).iter().filter(|tag| **tag != FEED.tag).map(|tag| tag.to_vec());
    let mut prefixes: Vec<_> = whole.chain(mixed_prefixes().into_iter().filter(|_| group.is_records())).collect();
    let level = state.level()?;
    if group == GroupId::Directory && level.has(Feature::StationMirrors) {
        prefixes = Vec::from_iter((0..u8::MAX).map(|tag| vec![tag]));
        if let Some(station) = station {
            prefixes.retain(|prefix| !is_in(&OF_STATIONS, prefix));
            prefixes.extend(station.prefixes());
        }
    }
    prefixes.retain(|prefix| !is_left_out(level, prefix));
    prefixes.sort();
    let (mut rows, mut examined, mut bytes, mut next) = (Changes::new(), 0, 0, None);
    for prefix in prefixes {
        let range = Range { state, to: after_prefix(&prefix), from: prefix.max(from.to_vec()), reversed: false };
        range.visit(&mut |key, value| {
            examined += 1;
            if examined > PAGE_ROWS || bytes > PAGE_BYTES {
                next = Some(key.to_vec());
            } else if is_watched(group, key, Some(value))? {
                verify_row(key, value)?;
                bytes += key.len() + value.len();
                rows.insert(key.to_vec(), Some(value.to_vec()));
            }
            Ok(next.is_none())
        })?;
        if next.is_some() {
            break;
        }
    }
    Ok((rows, next))
}

/// Replaces each travel document that is not reported lost, stolen or revoked with a deletion of its row.
pub fn keep_reported(changes: &mut Changes, is_reported: impl Fn(&StoredRecord) -> bool) -> Result<()> {
    for (key, value) in changes.iter_mut().filter(|(key, _)| key.starts_with(RECORDS.tag)) {
        let record = value.as_ref().map(|value| StoredRecord::from_row(key, value)).transpose()?;
        if record.is_some_and(|record| is_document(&record) && !is_reported(&record)) {
            *value = None;
        }
    }
    Ok(())
}

/// The batch that applies changes to a mirror. It derives the token index from the records, and deletes the tables that a
/// new feature level leaves out.
pub fn to_batch(mirror: &State<'_>, changes: &Changes) -> Result<Batch> {
    let mut batch = Batch::new();
    for (key, value) in changes {
        let is_record = key.starts_with(RECORDS.tag);
        let old = if is_record || value.is_none() { mirror.get(key)? } else { None };
        let tokens = |row: &Option<Vec<u8>>| match row {
            Some(row) if is_record => StoredRecord::from_row(key, row).map(|record| token_keys(&record.header)),
            _ => Ok(Vec::new()),
        };
        batch.extend(tokens(&old)?.into_iter().map(Op::Delete));
        batch.extend(tokens(value)?.into_iter().map(|token| Op::Put(token, Vec::new())));
        match value {
            Some(value) => batch.push(Op::Put(key.clone(), value.clone())),
            None => batch.extend(old.map(|_| Op::Delete(key.clone()))),
        }
    }
    if let Some(Some(row)) = changes.get(LEVEL.tag) {
        let level = Level::from_row(LEVEL.tag, row)?;
        let tags = OF_IMPORTS.iter().chain(OF_SIGN_INS).filter(|tag| is_left_out(level, tag));
        batch.extend(tags.map(|tag| Op::DeleteRange(tag.to_vec(), after_prefix(tag))));
    }
    Ok(batch)
}

/// Whether an earlier value of a watched row holds a ciphertext that the state no longer has, or one under a key that is
/// being destroyed.
#[doc(hidden)]
pub fn is_erased(state: &State<'_>, key: &[u8], value: &[u8]) -> Result<bool> {
    let Some(Encryption::Rotated(bodies)) = of(key).map(|table| table.encryption) else { return Ok(false) };
    let (mut missing, fence) = (bodies(key, value)?, FENCE.get(state, &())?.unwrap_or_default());
    if missing.iter().any(|it| fence.keys.contains(&it.sealed.key)) {
        return Ok(true);
    }
    let mut row_keys = vec![key.to_vec()];
    if key.starts_with(RECORDS.tag) {
        let header = StoredRecord::from_row(key, value)?.header;
        row_keys.push(VERSIONS.key(&(header.dataset, Slotted(header.id), header.version)));
    }
    for row_key in row_keys {
        let stored = state.get(&row_key)?.map(|row| bodies(&row_key, &row)).transpose()?.unwrap_or_default();
        missing.retain(|it| !stored.contains(it));
    }
    Ok(!missing.is_empty())
}

/// A mirror that fails on the rows that it may lack, so that no read mistakes them for absent.
pub struct Guarded<'a> {
    pub rows: &'a dyn Reader,
    pub group: GroupId,
    /// Whether the reader looks only for lookouts and mirrored documents among the records and tokens.
    pub is_watch_read: bool,
}

impl Guarded<'_> {
    fn check(&self, from: &[u8], to: &[u8]) -> Result<()> {
        let within = |tag: &&[u8]| from.starts_with(tag) && (to.starts_with(tag) || to <= &after_prefix(tag)[..]);
        let is_allowed = whole_tables(self.group).iter().chain(MAINTAINED_LOCALLY).any(within)
            || (self.is_watch_read && (within(&TOKENS.tag) || is_mixed(from)));
        let is_allowed = is_allowed && !(is_left_out(Level::NEWEST, from) && is_left_out(self.rows.level()?, from));
        is_allowed.then_some(()).ok_or_else(|| StorageError::NotMirrored(of(from).map_or("", |table| table.name)))
    }
}

impl Reader for Guarded<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        self.check(key, key)?;
        self.rows.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        self.check(from, to)?;
        self.rows.scan(from, to, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> Result<()> {
        self.check(from, to)?;
        self.rows.scan_back(from, to, visit)
    }
}
