//! Receipts of answers, kept next to the client's context file so that the caller can later check that each answer was
//! audited.
//!
//! The file has one receipt per line. Appends are not synced, so a power cut may lose the last ones.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use cli_base::error::CliError;
use cli_base::output::{json, note};
use model::audit::checkpoint::origin;
use model::audit::groups::FIRST;
use model::audit::merkle::Hash;
use model::audit::shard::split;
use model::base::ids::{ClusterId, GroupId};
use model::base::limits::RECEIPTS_BYTES_MAX;
use model::base::time::UnixMillis;
use serde::{Deserialize, Serialize};

use super::hash;

/// The clock skew allowed between a station and the log.
const CLOCK_SKEW_MS: u64 = 60_000;

/// One line of the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredReceipt {
    /// When the answer arrived, by the caller's clock.
    pub time: String,
    /// The name of the API call.
    pub call: String,
    /// The hash of the event's leaf.
    pub receipt: String,
    /// The log that holds the event, without its year. Absent unless the context's certificate names the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
    /// The audit group of that log; absent for `audit-0`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<GroupId>,
}

impl StoredReceipt {
    fn read(line: &str) -> Option<(Hash, Self)> {
        let stored: Self = serde_json::from_str(line).ok()?;
        stored.at()?;
        Some((hash(&stored.receipt)?, stored))
    }

    fn log(&self) -> GroupId {
        self.group.unwrap_or(FIRST)
    }

    fn at(&self) -> Option<UnixMillis> {
        UnixMillis::read("time", &self.time).ok()
    }
}

/// The path of a context's receipts.
pub fn beside(context: &Path) -> PathBuf {
    named(context, ".receipts")
}

/// The path that a full file is rotated to.
fn rotated(receipts: &Path) -> PathBuf {
    named(receipts, ".before")
}

fn named(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(ending);
    PathBuf::from(name)
}

/// Appends the receipts of a context to its file.
#[derive(Debug)]
pub struct ReceiptFile {
    path: PathBuf,
    cluster: Option<ClusterId>,
    bytes_max: u64,
    /// A write failure is reported only once.
    warned: AtomicBool,
}

impl ReceiptFile {
    /// Keeps receipts beside a context. `cluster` is the context's cluster, if known.
    pub fn beside(context: &Path, cluster: Option<ClusterId>) -> Self {
        Self { path: beside(context), cluster, bytes_max: RECEIPTS_BYTES_MAX, warned: AtomicBool::new(false) }
    }

    fn open(&self) -> io::Result<File> {
        OpenOptions::new().append(true).create(true).mode(0o644).open(&self.path)
    }

    /// Writes a line in one write, so that those of several processes do not mix.
    fn append(&self, line: &str) -> io::Result<()> {
        let mut file = self.open()?;
        // Only the process that holds the current file's lock rotates it. Other processes that already have it open
        // append to the rotated file.
        if file.metadata()?.len() >= self.bytes_max && file.try_lock().is_ok() && self.is_current(&file)? {
            std::fs::rename(&self.path, rotated(&self.path))?;
            file = self.open()?;
        }
        file.write_all(line.as_bytes())
    }

    fn is_current(&self, file: &File) -> io::Result<bool> {
        let (open, there) = (file.metadata()?, std::fs::metadata(&self.path)?);
        Ok((open.dev(), open.ino()) == (there.dev(), there.ino()))
    }
}

impl client::Receipts for ReceiptFile {
    fn keep(&self, receipt: &client::Receipt<'_>) {
        let group = receipt.group.parse().ok();
        let stored = StoredReceipt {
            time: receipt.at.rfc3339(),
            call: receipt.call.to_string(),
            receipt: receipt.receipt.to_string(),
            origin: self.cluster.map(|cluster| origin(cluster, group.unwrap_or(FIRST))),
            group,
        };
        let append = |line: String| self.append(&(line + "\n")).map_err(|error| CliError::path(&self.path, error));
        if let Err(error) = json(&stored).and_then(append)
            && !self.warned.swap(true, Ordering::Relaxed)
        {
            note(format!("warning: receipts of answers are not kept: {error}"));
        }
    }
}

/// Looks for receipts in audit logs, and counts the results.
#[derive(Debug, Default)]
pub struct ReceiptCheck {
    left: BTreeMap<Hash, StoredReceipt>,
    /// The number of distinct receipts that were read.
    pub receipts: u64,
    /// Receipts whose event was found in the log and is covered by a checkpoint.
    pub standing: u64,
    /// Those whose event is newer than the checkpoint.
    pub too_new: u64,
    /// Those of other logs, or of years that were not read.
    pub elsewhere: u64,
    /// Lines that are torn or otherwise not receipts.
    pub unreadable: u64,
}

impl ReceiptCheck {
    /// Reads a file and its rotated predecessor.
    pub fn read(path: &Path) -> Result<Self, CliError> {
        let mut check = Self::default();
        let rotated = rotated(path);
        if rotated.exists() {
            check.take(&rotated)?;
        }
        check.take(path)?;
        if check.left.is_empty() && check.unreadable > 0 {
            return Err(CliError::flag("--receipts", format!("{} holds no receipts", path.display())));
        }
        check.receipts = check.left.len() as u64;
        Ok(check)
    }

    fn take(&mut self, path: &Path) -> Result<(), CliError> {
        let bytes = cli_base::files::read_up_to(path, cli_base::files::LEDGER_BYTES_MAX)
            .map_err(|error| CliError::path(path, error))?;
        for line in String::from_utf8_lossy(&bytes).lines().filter(|line| !line.trim().is_empty()) {
            match StoredReceipt::read(line) {
                Some((receipt, stored)) => drop(self.left.insert(receipt, stored)),
                None => self.unreadable += 1,
            }
        }
        Ok(())
    }

    /// Drops receipts that name another cluster.
    pub fn of_cluster(&mut self, cluster: &str) {
        let Ok(cluster) = cluster.parse() else { return };
        self.keep(|stored| {
            stored.origin.as_ref().is_none_or(|stored_origin| *stored_origin == origin(cluster, stored.log()))
        });
    }

    /// Drops receipts that are not of this audit group's log.
    pub fn of_log(&mut self, cluster: &str, group: &str) {
        self.of_cluster(cluster);
        let Ok(group) = split(group).0.parse::<GroupId>() else { return };
        self.keep(|stored| stored.log() == group);
    }

    fn keep(&mut self, wanted: impl Fn(&StoredReceipt) -> bool) {
        let before = self.left.len();
        self.left.retain(|_, stored| wanted(stored));
        self.elsewhere += (before - self.left.len()) as u64;
    }

    /// The receipts not yet found, by audit group.
    pub fn by_group(&self) -> BTreeMap<GroupId, Vec<Hash>> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        self.left.iter().for_each(|(receipt, stored)| groups.entry(stored.log()).or_default().push(*receipt));
        groups
    }

    /// The receipts not yet found.
    pub fn left(&self) -> impl Iterator<Item = &Hash> {
        self.left.keys()
    }

    /// Whether a leaf's receipt is still to be found.
    pub fn seeks(&self, leaf: &Hash) -> bool {
        self.left.contains_key(leaf)
    }

    /// Marks a leaf's receipt as found. The leaf is at offset `offset` of a log whose checkpoint covers the first
    /// `covered` leaves.
    pub fn meet(&mut self, leaf: &Hash, offset: u64, covered: u64) {
        if self.left.remove(leaf).is_some() {
            *(if offset < covered { &mut self.standing } else { &mut self.too_new }) += 1;
        }
    }

    /// Classifies the receipts not found after reading a whole year, given the times of its first and last events.
    /// Later ones are too new, and earlier ones belong to the previous year if there is one. The rest are missing.
    pub fn settle(&mut self, (begun, ended): (UnixMillis, UnixMillis), follows_another: bool) {
        let Self { left, too_new, elsewhere, .. } = self;
        left.retain(|_, stored| {
            let at = stored.at().unwrap_or_default();
            let newer = at.after(CLOCK_SKEW_MS) >= ended;
            let older = follows_another && at <= begun.after(CLOCK_SKEW_MS);
            if newer {
                *too_new += 1;
            } else if older {
                *elsewhere += 1;
            }
            !newer && !older
        });
    }

    /// The receipts that were not found, oldest first.
    pub fn missing(&self) -> Vec<StoredReceipt> {
        let mut missing: Vec<StoredReceipt> = self.left.values().cloned().collect();
        missing.sort_by_key(StoredReceipt::at);
        missing
    }
}

#[cfg(test)]
mod tests {
    use client::{Receipt, Receipts};

    use super::super::hex;
    use super::*;

    fn keep(file: &ReceiptFile, at: UnixMillis, leaf: &Hash) {
        file.keep(&Receipt { at, call: "Screening.Screen", receipt: &hex(leaf), group: "" });
    }

    #[test]
    fn receipts_round_trip_and_the_file_size_is_bounded() {
        let dir = tempfile::tempdir().expect("directory");
        let context = dir.path().join("context.json");
        let file = ReceiptFile { bytes_max: 1_000, ..ReceiptFile::beside(&context, Some(ClusterId([7; 16]))) };
        assert!(ReceiptCheck::read(&beside(&context)).is_err(), "none were kept yet");
        (0..6).for_each(|at| keep(&file, UnixMillis(at), &[at as u8; 32]));
        let check = ReceiptCheck::read(&beside(&context)).expect("reads");
        assert_eq!((check.receipts, check.unreadable), (6, 0), "rotated receipts are counted");
        (6..40).for_each(|at| keep(&file, UnixMillis(at), &[at as u8; 32]));
        let lengths =
            [beside(&context), rotated(&beside(&context))].map(|path| std::fs::metadata(path).expect("there").len());
        assert!(lengths.iter().all(|length| *length < 1_300), "{lengths:?}");
        let mut check = ReceiptCheck::read(&beside(&context)).expect("reads");
        assert!(check.seeks(&[39; 32]) && !check.seeks(&[0; 32]));
        check.of_log(&ClusterId([7; 16]).to_string(), "audit-0/2027");
        assert_eq!(check.elsewhere, 0);
        check.of_log(&ClusterId([8; 16]).to_string(), "audit-0");
        assert_eq!((check.elsewhere, check.left().count()), (check.receipts, 0));
    }

    #[test]
    fn a_receipt_counts_as_missing_only_in_its_own_log() {
        for cluster in [None, Some(ClusterId([7; 16]))] {
            let dir = tempfile::tempdir().expect("directory");
            let context = dir.path().join("context.json");
            let file = ReceiptFile::beside(&context, cluster);
            keep(&file, UnixMillis(1), &[0; 32]);
            file.keep(&Receipt { at: UnixMillis(2), call: "c", receipt: &hex(&[1; 32]), group: "audit-1" });
            for (group, own) in [("audit-0", [0; 32]), ("audit-1/2027", [1; 32])] {
                let mut check = ReceiptCheck::read(&beside(&context)).expect("reads");
                check.of_log(&ClusterId([7; 16]).to_string(), group);
                assert_eq!((check.left().collect::<Vec<_>>(), check.elsewhere), (vec![&own], 1));
            }
        }
    }

    #[test]
    fn a_torn_line_is_skipped_and_an_unrelated_file_is_refused() {
        let dir = tempfile::tempdir().expect("directory");
        let path = dir.path().join("receipts");
        let line =
            format!(r#"{{"time":"2027-01-31T12:00:00Z","call":"Screening.Screen","receipt":"{}"}}"#, "0a".repeat(32));
        std::fs::write(&path, format!("{line}\n{}\n", &line[..50])).expect("writes");
        let check = ReceiptCheck::read(&path).expect("reads");
        assert_eq!((check.receipts, check.unreadable), (1, 1));
        std::fs::write(&path, "name\nSomebody\n").expect("writes");
        assert!(ReceiptCheck::read(&path).is_err());
    }

    #[test]
    fn a_failure_to_store_receipts_fails_no_call() {
        let dir = tempfile::tempdir().expect("directory");
        let file = ReceiptFile::beside(&dir.path().join("none/context.json"), None);
        (0..2).for_each(|at| keep(&file, UnixMillis(at), &[1; 32]));
        assert!(file.warned.load(Ordering::Relaxed));
    }

    #[test]
    fn t09_a_receipt_without_its_event_is_missing_unless_it_is_from_another_period() {
        let begun = UnixMillis::read("begun", "2027-03-01").expect("a time");
        let ended = begun.after(100 * CLOCK_SKEW_MS);
        for (follows_another, found, missing) in [(true, (1, 2, 1), &[2][..]), (false, (1, 2, 0), &[1, 2])] {
            let mut check = ReceiptCheck::default();
            let of = [
                (begun.before(1), 1),
                (begun.after(50 * CLOCK_SKEW_MS), 2),
                (ended.after(1), 3),
                (begun, 4),
                (ended, 5),
            ];
            for (at, receipt) in of {
                let stored = StoredReceipt {
                    time: at.rfc3339(),
                    call: "c".into(),
                    receipt: hex(&[receipt; 32]),
                    origin: None,
                    group: None,
                };
                check.left.insert([receipt; 32], stored);
            }
            // The log holds the last two, and its checkpoint covers the first of these.
            (0..).zip([4, 5, 6]).for_each(|(offset, leaf)| check.meet(&[leaf; 32], offset, 1));
            check.settle((begun, ended), follows_another);
            assert_eq!((check.standing, check.too_new, check.elsewhere), found);
            let left: Vec<String> = check.missing().into_iter().map(|stored| stored.receipt).collect();
            assert_eq!(left, missing.iter().map(|receipt| hex(&[*receipt; 32])).collect::<Vec<_>>());
        }
    }
}
