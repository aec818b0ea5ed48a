//! Remembers the digests of table files. They never change, so a repeated transfer or backup need not read them again.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use super::files::{broken, digest};
use super::{Result, SNAPSHOT_FILES_MAX};

/// Name, inode, length and time of the last write. Hard links and moves between folders keep all four.
type FileId = (Option<std::ffi::OsString>, u64, u64, (i64, i64));

/// Clones share it.
#[derive(Clone, Default)]
pub struct Digests(Arc<Mutex<BTreeMap<FileId, [u8; 32]>>>);

impl Digests {
    /// A file's length and digest. Not for verification: it misses damage since the first call.
    pub fn of(&self, path: &Path) -> Result<(u64, [u8; 32])> {
        if path.extension().is_none_or(|extension| extension != "sst") {
            return digest(path);
        }
        let file = std::fs::metadata(path).map_err(|error| broken("reading a file", path, error))?;
        let id: FileId = (path.file_name().map(Into::into), file.ino(), file.len(), (file.mtime(), file.mtime_nsec()));
        if let Some(sha256) = self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&id) {
            return Ok((file.len(), *sha256));
        }
        let (length, sha256) = digest(path)?;
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if known.len() >= SNAPSHOT_FILES_MAX {
            // The lowest name is the oldest file.
            known.pop_first();
        }
        known.insert(id, sha256);
        Ok((length, sha256))
    }
}
