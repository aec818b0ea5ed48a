//! The file operations that a drop folder needs.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::io;

use futures_util::future::BoxFuture;

/// The maximum number of files in a listing.
const LISTED_MAX: usize = 1_000;

/// A directory entry at one moment. Entries sort from the oldest to the newest.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    pub(super) modified: (i64, i128),
    pub name: OsString,
    pub bytes: u64,
    pub is_file: bool,
}

pub type Filter = Box<dyn Fn(&Entry) -> bool + Send + Sync>;

/// Where a drop folder is. `dir` is one of its directories, such as `in`.
pub trait Store: Send + Sync {
    fn is_open(&self) -> bool {
        true
    }

    /// The oldest of the wanted entries, without directories.
    fn list<'a>(&'a self, dir: &'a str, wanted: Filter) -> BoxFuture<'a, io::Result<BTreeSet<Entry>>>;

    /// The first `bytes` of a file.
    fn read<'a>(&'a self, dir: &'a str, name: &'a OsStr, bytes: u64) -> BoxFuture<'a, io::Result<Vec<u8>>>;

    /// Writes a new file and syncs it.
    fn create<'a>(&'a self, dir: &'a str, name: &'a OsStr, content: &'a [u8]) -> BoxFuture<'a, io::Result<()>>;

    /// Moves a file. Each place is a directory and a name.
    fn rename<'a>(&'a self, from: (&'a str, &'a OsStr), to: (&'a str, &'a OsStr)) -> BoxFuture<'a, io::Result<()>>;

    fn remove<'a>(&'a self, dir: &'a str, name: &'a OsStr) -> BoxFuture<'a, io::Result<()>>;
}

/// Collects a listing in bounded memory.
pub struct Oldest {
    wanted: Filter,
    pub entries: BTreeSet<Entry>,
}

impl Oldest {
    pub fn new(wanted: Filter) -> Self {
        Self { wanted, entries: BTreeSet::new() }
    }

    pub fn offer(&mut self, entry: Entry) {
        if (self.wanted)(&entry) {
            self.entries.insert(entry);
        }
        if self.entries.len() > LISTED_MAX {
            self.entries.pop_last();
        }
    }
}
