//! Receipts of answers, kept in a file beside the context: whoever asked can hold the audit log to each of his answers. One a
//! line, appended as answers come; nothing waits until a line is on disk, so a power cut may cost the last of them.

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

/// The clocks of a station and of the log differ by no more.
const CLOCKS_DIFFER_MS: u64 = 60_000;

/// A receipt as the file has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredReceipt {
    /// When the answer came, by the clock of whoever asked.
    pub time: String,
    /// What was called, as the API names it.
    pub call: String,
    /// The hash of the event's leaf.
    pub receipt: String,
    /// The log that has the event, whatever the year; only there where the context's certificate names the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<String>,
    /// The audit group of that log; only there where that is not `audit-0`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<GroupId>,
}

impl StoredReceipt {
    fn read(line: &str) -> Option<(Hash, Self)> {
        let kept: Self = serde_json::from_str(line).ok()?;
        kept.at()?;
        Some((hash(&kept.receipt)?, kept))
    }

    fn log(&self) -> GroupId {
        self.group.unwrap_or(FIRST)
    }

    fn at(&self) -> Option<UnixMillis> {
        UnixMillis::read("time", &self.time).ok()
    }
}

/// Where receipts of a context are kept: next to it.
pub fn beside(context: &Path) -> PathBuf {
    named(context, ".receipts")
}

/// Where a file that has become too long is put.
fn aside(receipts: &Path) -> PathBuf {
    named(receipts, ".before")
}

fn named(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(ending);
    PathBuf::from(name)
}

/// Keeps the receipts of a context.
#[derive(Debug)]
pub struct ReceiptFile {
    path: PathBuf,
    cluster: Option<ClusterId>,
    bytes_max: u64,
    /// Whether it was said that they are not kept: once is enough.
    told: AtomicBool,
}

impl ReceiptFile {
    /// Keeps them next to a context, which is of this cluster as far as that is known.
    pub fn beside(context: &Path, cluster: Option<ClusterId>) -> Self {
        Self { path: beside(context), cluster, bytes_max: RECEIPTS_BYTES_MAX, told: AtomicBool::new(false) }
    }

    fn open(&self) -> io::Result<File> {
        OpenOptions::new().append(true).create(true).mode(0o644).open(&self.path)
    }

    /// Writes a line in one write, so that those of several processes do not mix.
    fn append(&self, line: &str) -> io::Result<()> {
        let mut file = self.open()?;
        // Whoever holds the lock of the file that stands there puts it aside; what others still write to it stays in it.
        if file.metadata()?.len() >= self.bytes_max && file.try_lock().is_ok() && self.is_there(&file)? {
            std::fs::rename(&self.path, aside(&self.path))?;
            file = self.open()?;
        }
        file.write_all(line.as_bytes())
    }

    fn is_there(&self, file: &File) -> io::Result<bool> {
        let (open, there) = (file.metadata()?, std::fs::metadata(&self.path)?);
        Ok((open.dev(), open.ino()) == (there.dev(), there.ino()))
    }
}

impl client::Receipts for ReceiptFile {
    fn keep(&self, receipt: &client::Receipt<'_>) {
        let group = receipt.group.parse().ok();
        let kept = StoredReceipt {
            time: receipt.at.rfc3339(),
            call: receipt.call.to_string(),
            receipt: receipt.receipt.to_string(),
            origin: self.cluster.map(|cluster| origin(cluster, group.unwrap_or(FIRST))),
            group,
        };
        let append = |line: String| self.append(&(line + "\n")).map_err(|error| CliError::path(&self.path, error));
        if let Err(error) = json(&kept).and_then(append)
            && !self.told.swap(true, Ordering::Relaxed)
        {
            note(format!("warning: receipts of answers are not kept: {error}"));
        }
    }
}

/// Receipts that are looked for in audit logs.
#[derive(Debug, Default)]
pub struct ReceiptCheck {
    left: BTreeMap<Hash, StoredReceipt>,
    /// How many there are.
    pub receipts: u64,
    /// Whose event stands under a checkpoint.
    pub standing: u64,
    /// Whose event is newer than the checkpoint.
    pub too_new: u64,
    /// Of other logs, or of years that were not looked at.
    pub elsewhere: u64,
    /// Lines that are no receipts: torn ones.
    pub unreadable: u64,
}

impl ReceiptCheck {
    /// Reads a file, and the one that was put aside before it.
    pub fn read(path: &Path) -> Result<Self, CliError> {
        let mut sought = Self::default();
        let aside = aside(path);
        if aside.exists() {
            sought.take(&aside)?;
        }
        sought.take(path)?;
        if sought.left.is_empty() && sought.unreadable > 0 {
            return Err(CliError::flag("--receipts", format!("{} holds no receipts", path.display())));
        }
        sought.receipts = sought.left.len() as u64;
        Ok(sought)
    }

    fn take(&mut self, path: &Path) -> Result<(), CliError> {
        let bytes = cli_base::files::read_up_to(path, cli_base::files::LEDGER_BYTES_MAX)
            .map_err(|error| CliError::path(path, error))?;
        for line in String::from_utf8_lossy(&bytes).lines().filter(|line| !line.trim().is_empty()) {
            match StoredReceipt::read(line) {
                Some((receipt, kept)) => drop(self.left.insert(receipt, kept)),
                None => self.unreadable += 1,
            }
        }
        Ok(())
    }

    /// Leaves out those of other clusters, as far as they name theirs.
    pub fn of_cluster(&mut self, cluster: &str) {
        let Ok(cluster) = cluster.parse() else { return };
        self.keep(|kept| kept.origin.as_ref().is_none_or(|own| *own == origin(cluster, kept.log())));
    }

    /// Leaves out those of other logs than that of an audit group.
    pub fn of_log(&mut self, cluster: &str, group: &str) {
        self.of_cluster(cluster);
        let Ok(group) = split(group).0.parse::<GroupId>() else { return };
        self.keep(|kept| kept.log() == group);
    }

    fn keep(&mut self, such: impl Fn(&StoredReceipt) -> bool) {
        let before = self.left.len();
        self.left.retain(|_, kept| such(kept));
        self.elsewhere += (before - self.left.len()) as u64;
    }

    /// Those that are still looked for, by the audit group that they name.
    pub fn by_group(&self) -> BTreeMap<GroupId, Vec<Hash>> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        self.left.iter().for_each(|(receipt, kept)| groups.entry(kept.log()).or_default().push(*receipt));
        groups
    }

    /// Those that are still looked for.
    pub fn left(&self) -> impl Iterator<Item = &Hash> {
        self.left.keys()
    }

    /// Whether a leaf is one of them.
    pub fn seeks(&self, leaf: &Hash) -> bool {
        self.left.contains_key(leaf)
    }

    /// Takes a leaf that stands at a place of a log, of whose first leaves a checkpoint covers so many.
    pub fn meet(&mut self, leaf: &Hash, place: u64, covered: u64) {
        if self.left.remove(leaf).is_some() {
            *(if place < covered { &mut self.standing } else { &mut self.too_new }) += 1;
        }
    }

    /// Tells apart those that a year does not hold, which was read whole and has its first and last event at these times. What was
    /// answered after the last one is too new for it, and what was answered before the first one is of a year before, where there
    /// was one. The rest is missing.
    pub fn settle(&mut self, (begun, ended): (UnixMillis, UnixMillis), follows_another: bool) {
        let Self { left, too_new, elsewhere, .. } = self;
        left.retain(|_, kept| {
            let at = kept.at().unwrap_or_default();
            let newer = at.after(CLOCKS_DIFFER_MS) >= ended;
            let older = follows_another && at <= begun.after(CLOCKS_DIFFER_MS);
            if newer {
                *too_new += 1;
            } else if older {
                *elsewhere += 1;
            }
            !newer && !older
        });
    }

    /// Those that stand nowhere, the oldest first.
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

    fn keep(keeper: &ReceiptFile, at: UnixMillis, leaf: &Hash) {
        keeper.keep(&Receipt { at, call: "Screening.Screen", receipt: &hex(leaf), group: "" });
    }

    #[test]
    fn receipts_come_back_and_the_file_does_not_grow_for_ever() {
        let dir = tempfile::tempdir().expect("directory");
        let context = dir.path().join("context.json");
        let keeper = ReceiptFile { bytes_max: 1_000, ..ReceiptFile::beside(&context, Some(ClusterId([7; 16]))) };
        assert!(ReceiptCheck::read(&beside(&context)).is_err(), "none were kept yet");
        (0..6).for_each(|at| keep(&keeper, UnixMillis(at), &[at as u8; 32]));
        let sought = ReceiptCheck::read(&beside(&context)).expect("reads");
        assert_eq!((sought.receipts, sought.unreadable), (6, 0), "those that were put aside count");
        (6..40).for_each(|at| keep(&keeper, UnixMillis(at), &[at as u8; 32]));
        let lengths =
            [beside(&context), aside(&beside(&context))].map(|path| std::fs::metadata(path).expect("there").len());
        assert!(lengths.iter().all(|length| *length < 1_300), "{lengths:?}");
        let mut sought = ReceiptCheck::read(&beside(&context)).expect("reads");
        assert!(sought.seeks(&[39; 32]) && !sought.seeks(&[0; 32]));
        sought.of_log(&ClusterId([7; 16]).to_string(), "audit-0/2027");
        assert_eq!(sought.elsewhere, 0);
        sought.of_log(&ClusterId([8; 16]).to_string(), "audit-0");
        assert_eq!((sought.elsewhere, sought.left().count()), (sought.receipts, 0));
    }

    #[test]
    fn a_receipt_is_missed_in_its_own_log_and_in_no_other() {
        for cluster in [None, Some(ClusterId([7; 16]))] {
            let dir = tempfile::tempdir().expect("directory");
            let context = dir.path().join("context.json");
            let keeper = ReceiptFile::beside(&context, cluster);
            keep(&keeper, UnixMillis(1), &[0; 32]);
            keeper.keep(&Receipt { at: UnixMillis(2), call: "c", receipt: &hex(&[1; 32]), group: "audit-1" });
            for (group, own) in [("audit-0", [0; 32]), ("audit-1/2027", [1; 32])] {
                let mut sought = ReceiptCheck::read(&beside(&context)).expect("reads");
                sought.of_log(&ClusterId([7; 16]).to_string(), group);
                assert_eq!((sought.left().collect::<Vec<_>>(), sought.elsewhere), (vec![&own], 1));
            }
        }
    }

    #[test]
    fn a_torn_line_costs_itself_and_a_file_of_something_else_is_none() {
        let dir = tempfile::tempdir().expect("directory");
        let path = dir.path().join("receipts");
        let line =
            format!(r#"{{"time":"2027-01-31T12:00:00Z","call":"Screening.Screen","receipt":"{}"}}"#, "0a".repeat(32));
        std::fs::write(&path, format!("{line}\n{}\n", &line[..50])).expect("writes");
        let sought = ReceiptCheck::read(&path).expect("reads");
        assert_eq!((sought.receipts, sought.unreadable), (1, 1));
        std::fs::write(&path, "name\nSomebody\n").expect("writes");
        assert!(ReceiptCheck::read(&path).is_err());
    }

    #[test]
    fn where_receipts_cannot_be_kept_nothing_fails() {
        let dir = tempfile::tempdir().expect("directory");
        let keeper = ReceiptFile::beside(&dir.path().join("none/context.json"), None);
        (0..2).for_each(|at| keep(&keeper, UnixMillis(at), &[1; 32]));
        assert!(keeper.told.load(Ordering::Relaxed));
    }

    #[test]
    fn t09_an_answer_whose_event_is_gone_is_missing_and_one_of_another_time_is_not() {
        let begun = UnixMillis::read("begun", "2027-03-01").expect("a time");
        let ended = begun.after(100 * CLOCKS_DIFFER_MS);
        for (follows_another, found, missing) in [(true, (1, 2, 1), &[2][..]), (false, (1, 2, 0), &[1, 2])] {
            let mut sought = ReceiptCheck::default();
            let of = [
                (begun.before(1), 1),
                (begun.after(50 * CLOCKS_DIFFER_MS), 2),
                (ended.after(1), 3),
                (begun, 4),
                (ended, 5),
            ];
            for (at, receipt) in of {
                let kept = StoredReceipt {
                    time: at.rfc3339(),
                    call: "c".into(),
                    receipt: hex(&[receipt; 32]),
                    origin: None,
                    group: None,
                };
                sought.left.insert([receipt; 32], kept);
            }
            // The log holds the last two, and its checkpoint covers the first of these.
            (0..).zip([4, 5, 6]).for_each(|(place, leaf)| sought.meet(&[leaf; 32], place, 1));
            sought.settle((begun, ended), follows_another);
            assert_eq!((sought.standing, sought.too_new, sought.elsewhere), found);
            let left: Vec<String> = sought.missing().into_iter().map(|kept| kept.receipt).collect();
            assert_eq!(left, missing.iter().map(|receipt| hex(&[*receipt; 32])).collect::<Vec<_>>());
        }
    }
}
