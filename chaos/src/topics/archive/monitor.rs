//! The monitor: a replica may delete an audit row only in a batch that also adds an archive object with that row to the
//! manifest. Both places (object stores) must have stored that object. A place may have lost it since; no node could
//! know that.

use model::audit::archive::{self, Segment, SegmentRows};
use model::audit::shard::Shard;
use model::base::codec;
use model::base::ids::GroupId;
use model::keys::seal::{Scope, Sealed};
use model::storage::after_prefix;
use model::storage::tables::{
    ARCHIVE, FIRST_YEAR_TREE, LEAF_BY_HASH, LEAF_SUMMARIES, LEAVES, LEAVES_BY_CHANGE, LEAVES_BY_PORT,
    LEAVES_BY_SESSION, LEAVES_BY_TOKEN, LEAVES_BY_USER, SEGMENTS, SHARDS, TREES,
};
use raft::storage::{Batch, Op, Reader};

use super::{Archive, Inner};
use crate::host::keyring;

/// The tables whose rows are kept for good.
const KEPT: [&[u8]; 10] = [
    LEAVES.tag,
    FIRST_YEAR_TREE.tag,
    TREES.tag,
    LEAF_BY_HASH.tag,
    LEAF_SUMMARIES.tag,
    LEAVES_BY_USER.tag,
    LEAVES_BY_PORT.tag,
    LEAVES_BY_SESSION.tag,
    LEAVES_BY_CHANGE.tag,
    LEAVES_BY_TOKEN.tag,
];

fn is_kept(key: &[u8]) -> bool {
    KEPT.iter().any(|tag| key.starts_with(tag))
}

/// How many of a log's first leaves are in the objects that a state lists.
pub fn archived_leaves(state: &dyn Reader) -> usize {
    let mut end = 0;
    drop(state.scan(SEGMENTS.tag, &after_prefix(SEGMENTS.tag), &mut |_, value| {
        let last = codec::decode::<Segment>(value).ok().map(|it| it.last).filter(|key| key.starts_with(LEAVES.tag));
        end = last.and_then(|key| LEAVES.parse(&key)).map_or(end, |index| index as usize + 1);
        true
    }));
    end
}

fn decrypt(object: &[u8]) -> Option<SegmentRows> {
    let sealed: Sealed = codec::decode(object).ok()?;
    codec::decode(&keyring().for_archive().open(Scope::Backup, &sealed).ok()?).ok()
}

impl Inner {
    /// Records a manifest entry, and returns the rows of its object.
    fn list(&mut self, segment: &Segment) -> Result<SegmentRows, String> {
        let object = self.places.objects.get(&segment.digest).ok_or("lists an object that nobody wrote")?;
        if let Some(place) = object.was_stored.iter().position(|was_stored| !was_stored) {
            return Err(format!("deletes the rows of {}, which place {place} never stored", object.name));
        }
        self.listed.insert(segment.digest);
        decrypt(&object.bytes).ok_or_else(|| format!("lists {}, which cannot be decrypted", object.name))
    }
}

impl Archive {
    /// Checks a batch before it goes into a replica of an audit log.
    pub fn check_batch(&self, group: GroupId, batch: &Batch, state: &dyn Reader) -> Result<(), String> {
        let (mut inner, mut segments, mut deleted) = (self.inner(), Vec::new(), Vec::new());
        for op in batch {
            match op {
                Op::Put(key, value) if key.starts_with(SEGMENTS.tag) => {
                    segments.push(inner.list(&codec::decode(value).map_err(|error| error.to_string())?)?);
                }
                Op::Put(key, value) if key.starts_with(SHARDS.tag) => {
                    let shard: Shard = codec::decode(value).map_err(|error| error.to_string())?;
                    let log = inner.logs.entry(group).or_default();
                    log.closed = log.closed.max(shard.first);
                }
                Op::Put(key, value) if key.starts_with(ARCHIVE.tag) => {
                    let progress: archive::Archive = codec::decode(value).map_err(|error| error.to_string())?;
                    let log = inner.logs.entry(group).or_default();
                    if progress.finished() > log.archived {
                        log.archived = progress.finished();
                        crate::event!(self.trace, "archived {group} {}", log.archived);
                        self.trace.mark("archive: a year was archived");
                    }
                }
                Op::Delete(key) if is_kept(key) => deleted.push(key),
                Op::DeleteRange(from, _) if is_kept(from) => return Err("deletes a range of audit rows".into()),
                _ => {}
            }
        }
        for key in deleted {
            let archived = segments.iter().find_map(|rows| rows.0.get(key.as_slice()));
            // The local row is None if this same batch wrote it, or if it is corrupted on disk.
            let local = state.get(key).ok().flatten();
            if archived.is_none_or(|archived| local.is_some_and(|local| local != *archived)) {
                return Err(format!("deletes the row {key:02x?}, which is not in the object"));
            }
        }
        Ok(())
    }
}
