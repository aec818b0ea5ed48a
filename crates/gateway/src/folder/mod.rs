//! A drop folder. A partner's file moves from `in` to `work`, and once the cluster has it to `done`; one that cannot be
//! taken ends in `rejected`. The gateway's files move from `tmp` to `out`. The folder is on this machine, or on
//! the partner's SFTP server.

mod local;
mod remote;
mod store;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::io;
use std::path::Path;

use local::Local;
use remote::Remote;
pub use store::Entry;
use store::{Filter, Store};

use crate::secrets::SshSecrets;
use crate::sftp::SftpError;

/// A file is taken when it has not changed for this long.
const SETTLE_MS: u64 = 1_000;
/// Files stay in `done` this long, in case their writer had only paused.
const LINGER_MS: u64 = 600_000;
const UNFINISHED: [&str; 4] = [".tmp", ".part", ".partial", ".filepart"];
const NAME_LENGTH_MAX: usize = 100;

/// The folder of one interface. The `now` that its methods take is in milliseconds, and must be unique because it
/// becomes part of file names.
pub struct Folder(Box<dyn Store>);

/// When each waiting file was first seen with its current size and modification time.
#[derive(Default)]
pub struct Watched(BTreeMap<Entry, u64>);

impl Watched {
    /// Those of the waiting files that have stopped changing.
    pub fn settled(&mut self, waiting: BTreeSet<Entry>, now: u64) -> Vec<Entry> {
        self.0.retain(|entry, _| waiting.contains(entry));
        let is_settled = |entry: &Entry| now.abs_diff(*self.0.entry(entry.clone()).or_insert(now)) >= SETTLE_MS;
        waiting.into_iter().filter(is_settled).collect()
    }
}

impl Folder {
    /// A folder on this machine.
    pub fn local(root: &Path, path: &str) -> Self {
        Self(Box::new(Local { root: root.into(), path: path.into() }))
    }

    /// Connects to a folder on the partner's server.
    pub async fn over_sftp(address: &str, secrets: &SshSecrets) -> Result<Self, SftpError> {
        Ok(Self(Box::new(Remote::open(address, secrets).await?)))
    }

    /// False once the connection is known to be lost.
    pub fn is_open(&self) -> bool {
        self.0.is_open()
    }

    async fn oldest(&self, dir: &str) -> io::Result<BTreeSet<Entry>> {
        let is_inbox = dir == "in";
        let is_finished = move |entry: &Entry| {
            let name = entry.name.to_string_lossy().to_lowercase();
            !(name.starts_with('.') || is_inbox && UNFINISHED.iter().any(|ending| name.ends_with(ending)))
        };
        self.0.list(dir, Box::new(is_finished)).await
    }

    /// The partner's oldest files.
    pub async fn waiting(&self) -> io::Result<BTreeSet<Entry>> {
        self.oldest("in").await
    }

    /// Takes a file, so that the partner may use its name again. Returns false if there is no file of this name.
    pub async fn claim(&self, entry: &Entry, now: u64) -> io::Result<bool> {
        let plain = |c: char| if c.is_ascii_alphanumeric() || matches!(c, '.' | '-') { c } else { '_' };
        let name: String = entry.name.to_string_lossy().chars().take(NAME_LENGTH_MAX).map(plain).collect();
        match self.move_to("in", entry, "work", &stamped(now, &name)).await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            moved => moved.map(|()| true),
        }
    }

    /// The files that this or an earlier gateway has claimed and not finished.
    pub async fn claimed(&self) -> io::Result<BTreeSet<Entry>> {
        self.oldest("work").await
    }

    pub async fn read(&self, entry: &Entry) -> io::Result<Vec<u8>> {
        self.0.read("work", &entry.name, entry.bytes).await
    }

    /// Moves a claimed file to `done`. Its new name records how many bytes were read, so that `sweep` notices growth.
    pub async fn finish(&self, entry: &Entry, now: u64) -> io::Result<()> {
        self.move_to("work", entry, "done", &stamped(now, &entry.bytes.to_string())).await
    }

    pub async fn reject(&self, entry: &Entry) -> io::Result<()> {
        self.move_to("work", entry, "rejected", &entry.name).await
    }

    /// Moves a finished file back to `in` if its size has changed since it was read. After `LINGER_MS`, deletes the
    /// other finished files and any that a crash left in `tmp`.
    pub async fn sweep(&self, now: u64) -> io::Result<()> {
        for dir in ["done", "tmp"] {
            let is_due: Filter = Box::new(move |entry: &Entry| has_changed(entry) || has_lingered(entry, now));
            for entry in self.0.list(dir, is_due).await? {
                match has_changed(&entry) {
                    true => self.move_to(dir, &entry, "in", &entry.name).await?,
                    false => self.0.remove(dir, &entry.name).await?,
                }
            }
        }
        Ok(())
    }

    /// Puts a file into `out`, whole or not at all. Names sort in the order of sending.
    pub async fn send(&self, name: &str, content: &[u8], now: u64) -> io::Result<()> {
        let name = stamped(now, name);
        self.0.create("tmp", &name, content).await?;
        self.0.rename(("tmp", name.as_os_str()), ("out", name.as_os_str())).await
    }

    async fn move_to(&self, from: &str, entry: &Entry, to: &str, name: &OsStr) -> io::Result<()> {
        self.0.rename((from, entry.name.as_os_str()), (to, name)).await
    }
}

/// The two parts of a name that [`stamped`] has made.
fn parts(entry: &Entry) -> Option<(&str, &str)> {
    entry.name.to_str()?.split_once('-')
}

fn has_changed(entry: &Entry) -> bool {
    parts(entry).is_some_and(|(_, read)| read.parse().is_ok_and(|read: u64| read != entry.bytes))
}

fn has_lingered(entry: &Entry, now: u64) -> bool {
    parts(entry).is_some_and(|(at, _)| at.parse().is_ok_and(|at: u64| now.saturating_sub(at) > LINGER_MS))
}

fn stamped(now: u64, name: &str) -> OsString {
    format!("{now:013}-{name}").into()
}
