//! Exports the results of an audit search and verifies them offline. Each event has its leaf, its encrypted payload
//! and a proof against the signed checkpoint of its year. Events are written in log order, so an export can resume.
//!
//! | path | content |
//! |---|---|
//! | `question.json` | the search terms, the log and the range of events |
//! | `checkpoint/YEAR` | the signed checkpoint that a year's proofs lead to |
//! | `event/INDEX/` | `event.cbor`, `payload.sealed` and `event.tlog-proof`, as from `audit prove` |
//! | `manifest.json`, `manifest.sha256` | the digest of every file; written last, so a partial export has none |

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::system::SystemClock;
use model::audit::checkpoint::Checkpoint;
use model::audit::merkle::{Hash, check_inclusion, leaf_hash};
use model::audit::note::Note;
use model::audit::proof::Proof;
use model::audit::shard::split;
use model::audit::trust::{Believed, Trust};
use model::base::time::Clock;
use serde::{Deserialize, Serialize};

use super::chain::{RawLeaf, check_leaf};
use super::directory::{Files, read};
use super::manifest::{ExportedFile, Listing, MANIFEST, MANIFEST_DIGEST, digest_line};
use super::policy;

/// The limit of events per directory; each takes three files.
pub const EVENTS_MAX: u64 = 50_000;
const SEARCH_FILE: &str = "question.json";
const MANIFEST_BYTES_MAX: u64 = 1 << 28;
/// Syncing the files one at a time takes twenty times as long.
const SYNCED_AT_ONCE: usize = 16;
const EVENT_FILES: [&str; 3] = ["payload.sealed", "event.cbor", "event.tlog-proof"];

/// The parameters of the search.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Search {
    pub format: u32,
    pub cluster_id: String,
    pub group: String,
    /// The search terms by field.
    pub question: BTreeMap<String, String>,
    /// The first log index, inclusive.
    pub from: u64,
    /// The last log index, exclusive.
    pub end: u64,
    /// The maximum number of events.
    pub limit: u64,
}

impl Search {
    /// The format of the file.
    pub const FORMAT: u32 = 1;

    fn is_same_search(&self, other: &Self) -> bool {
        // `end` may differ, since the log grows between runs.
        *self == Self { end: self.end, ..other.clone() }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Manifest {
    format: u32,
    events: u64,
    /// By name.
    files: Vec<ExportedFile>,
}

impl Listing for Manifest {
    const FORMAT: u32 = 1;

    fn format(&self) -> u32 {
        self.format
    }
}

/// A signed checkpoint, against which inclusion proofs are checked.
#[derive(Debug, Clone)]
pub struct Signed {
    pub note: Note,
    pub stated: Checkpoint,
}

impl Signed {
    /// Reads the text of a note.
    pub fn read(note: &[u8]) -> Result<Self, String> {
        let note = Note::parse(note).map_err(|error| error.to_string())?;
        let stated = Checkpoint::parse(&note.text).map_err(|error| error.to_string())?;
        Ok(Self { note, stated })
    }

    /// Checks a leaf, its payload and its inclusion proof.
    fn check(&self, raw: &RawLeaf, offset: u64, path: &[Hash]) -> Result<(), CliError> {
        let wrong = |error: &dyn std::fmt::Display| CliError::Verification(format!("event {}: {error}", raw.index));
        check_leaf(raw, SystemClock.now()).map_err(|error| wrong(&error))?;
        let Checkpoint { size, root, .. } = &self.stated;
        check_inclusion(leaf_hash(&raw.leaf), offset, *size, path, *root).map_err(|error| wrong(&error))
    }

    /// Checks the files of an event, whose proof must lead to one of the checkpoints.
    fn check_files<'a>(
        among: impl IntoIterator<Item = &'a Self>,
        index: u64,
        [payload, leaf, proof]: [Vec<u8>; 3],
    ) -> Result<(), CliError> {
        let wrong = |error: &dyn std::fmt::Display| CliError::Verification(format!("event {index}: {error}"));
        let Proof { index: offset, path, checkpoint } = Proof::parse(&proof).map_err(|error| wrong(&error))?;
        let leads_to = among.into_iter().find(|one| one.note == checkpoint);
        let leads_to = leads_to.ok_or_else(|| wrong(&"its proof leads to a checkpoint that is not here"))?;
        leads_to.check(&RawLeaf { index, leaf, payload }, offset, &path)
    }
}

fn checkpoint_path(year: u16) -> String {
    format!("checkpoint/{year}")
}

fn event_path(index: u64) -> String {
    // Twelve digits, so that names are in the order of the log.
    format!("event/{index:012}")
}

/// Writes events.
pub struct Writer {
    dir: PathBuf,
    search: Search,
    checkpoints: BTreeMap<u16, Signed>,
    files: BTreeMap<String, ExportedFile>,
    events: u64,
    next: u64,
}

impl Writer {
    /// Starts an export in a new directory, or resumes an interrupted export of the same search.
    pub fn open(dir: &Path, search: Search) -> Result<Self, CliError> {
        std::fs::create_dir_all(dir).map_err(|error| CliError::path(dir, error))?;
        let next = search.from;
        let (files, checkpoints, dir) = (BTreeMap::new(), BTreeMap::new(), dir.to_path_buf());
        let mut writer = Self { dir, search, checkpoints, files, events: 0, next };
        if writer.names("")?.is_empty() {
            let question = cli_base::output::json(&writer.search)? + "\n";
            writer.write(SEARCH_FILE, question.as_bytes())?;
            writer.sync([SEARCH_FILE])?;
            return Ok(writer);
        }
        writer.resume()?;
        Ok(writer)
    }

    /// Loads and checks what an interrupted run wrote.
    fn resume(&mut self) -> Result<(), CliError> {
        let other = |reason: &str| CliError::flag("--out", format!("{} {reason}", self.dir.display()));
        if self.dir.join(MANIFEST).exists() {
            return Err(other("already holds a complete search export"));
        }
        let search = std::fs::read(self.dir.join(SEARCH_FILE)).ok();
        let search = search.and_then(|bytes| serde_json::from_slice::<Search>(&bytes).ok());
        let search = search.filter(|search| search.is_same_search(&self.search));
        self.search = search.ok_or_else(|| other("is not empty and does not hold a partial export of this search"))?;
        self.load(SEARCH_FILE)?;
        for year in self.names("checkpoint")? {
            let year =
                year.parse().map_err(|_| CliError::Failed(format!("checkpoint/{year} is not named after a year")))?;
            let note = self.load(&checkpoint_path(year))?;
            let signed = Signed::read(&note).map_err(CliError::Verification)?;
            self.checkpoints.insert(year, signed);
        }
        let events = self.names("event")?;
        let indexes: Option<Vec<u64>> = events.iter().map(|name| name.parse().ok()).collect();
        for index in indexes.ok_or_else(|| CliError::Failed("event/ contains a file that is not an event".into()))? {
            // Everything from the first incomplete event on is written again.
            if self.load_event(index).is_err() {
                break;
            }
            (self.events, self.next) = (self.events + 1, index + 1);
        }
        Ok(())
    }

    fn load_event(&mut self, index: u64) -> Result<(), CliError> {
        let names = EVENT_FILES.map(|file| format!("{}/{file}", event_path(index)));
        let [payload, leaf, proof] = &names;
        let contents = [self.load(payload)?, self.load(leaf)?, self.load(proof)?];
        // An empty payload file may mean a destroyed payload or an interrupted write, so fetch the event again.
        if contents[0].is_empty() {
            return Err(CliError::Failed(format!("event {index} may be torn")));
        }
        Signed::check_files(self.checkpoints.values(), index, contents)
    }

    /// The sorted names in a subdirectory.
    fn names(&self, within: &str) -> Result<BTreeSet<String>, CliError> {
        let path = self.dir.join(within);
        let entries = match std::fs::read_dir(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(BTreeSet::new()),
            entries => entries.map_err(|error| CliError::path(&path, error))?,
        };
        let name = |entry: std::io::Result<std::fs::DirEntry>| -> Result<String, CliError> {
            let entry = entry.map_err(|error| CliError::path(&path, error))?;
            Ok(entry.file_name().to_string_lossy().into_owned())
        };
        entries.map(name).collect()
    }

    fn load(&mut self, name: &str) -> Result<Vec<u8>, CliError> {
        let path = self.dir.join(name);
        let content = std::fs::read(&path).map_err(|error| CliError::path(&path, error))?;
        self.files.insert(name.to_string(), ExportedFile::new(name, &content));
        Ok(content)
    }

    fn write(&mut self, name: &str, content: &[u8]) -> Result<(), CliError> {
        let path = self.dir.join(name);
        let write = || {
            if let Some(parent) = path.parent() {
                std::fs::create_dir_all(parent)?;
            }
            std::fs::write(&path, content)
        };
        write().map_err(|error| CliError::path(&path, error))?;
        self.files.insert(name.to_string(), ExportedFile::new(name, content));
        Ok(())
    }

    /// Syncs files to disk.
    fn sync<'a>(&self, names: impl IntoIterator<Item = &'a str>) -> Result<(), CliError> {
        let paths: Vec<PathBuf> = names.into_iter().map(|name| self.dir.join(name)).collect();
        let sync = |path: &PathBuf| {
            File::open(path).and_then(|file| file.sync_all()).map_err(|error| CliError::path(path, error))
        };
        let share = paths.len().div_ceil(SYNCED_AT_ONCE).max(1);
        std::thread::scope(|scope| {
            let threads: Vec<_> =
                paths.chunks(share).map(|paths| scope.spawn(move || paths.iter().try_for_each(sync))).collect();
            let ended = |thread: std::thread::ScopedJoinHandle<'_, Result<(), CliError>>| {
                thread.join().unwrap_or_else(|_| Err(CliError::Failed("files could not be made durable".into())))
            };
            threads.into_iter().try_for_each(ended)
        })
    }

    /// The search as it was first started.
    pub fn asked(&self) -> &Search {
        &self.search
    }

    /// Events so far.
    pub fn events(&self) -> u64 {
        self.events
    }

    /// The log index at which the search continues.
    pub fn next(&self) -> u64 {
        self.next
    }

    /// The checkpoint that proofs of a year lead to, once there is one.
    pub fn checkpoint(&self, year: u16) -> Option<&Signed> {
        self.checkpoints.get(&year)
    }

    /// Sets the checkpoint that the proofs of a year lead to.
    pub fn lead_to(&mut self, year: u16, signed: Signed) -> Result<(), CliError> {
        let path = checkpoint_path(year);
        self.write(&path, signed.note.to_string().as_bytes())?;
        self.sync([&*path])?;
        self.checkpoints.insert(year, signed);
        Ok(())
    }

    /// Checks an event and writes it.
    pub fn push(&mut self, year: u16, raw: &RawLeaf, offset: u64, path: Vec<Hash>) -> Result<(), CliError> {
        let missing = || CliError::Failed(format!("there is no checkpoint of {year}"));
        let signed = self.checkpoints.get(&year).ok_or_else(missing)?;
        signed.check(raw, offset, &path)?;
        let proof = Proof { index: offset, path, checkpoint: signed.note.clone() }.to_string();
        for (file, content) in EVENT_FILES.into_iter().zip([&raw.payload[..], &raw.leaf, proof.as_bytes()]) {
            self.write(&format!("{}/{file}", event_path(raw.index)), content)?;
        }
        (self.events, self.next) = (self.events + 1, raw.index + 1);
        Ok(())
    }

    /// Writes the manifest, which completes the export.
    pub fn finish(mut self) -> Result<(), CliError> {
        self.sync(self.files.keys().map(String::as_str))?;
        let files = std::mem::take(&mut self.files).into_values().collect();
        let manifest = Manifest { format: Manifest::FORMAT, events: self.events, files }.to_bytes()?;
        self.write(MANIFEST_DIGEST, digest_line(&manifest).as_bytes())?;
        self.write(MANIFEST, &manifest)?;
        self.sync([MANIFEST_DIGEST, MANIFEST, ""])
    }
}

/// Whether a directory holds search results rather than the export of a whole log.
pub fn is_one(dir: &Path) -> bool {
    dir.join(SEARCH_FILE).exists()
}

/// Verified search results.
#[derive(Debug)]
pub struct Verified {
    pub asked: Search,
    pub events: u64,
    /// By year: its checkpoint, and who signed it, if there is a policy.
    pub logs: BTreeMap<u16, (Checkpoint, Option<Believed>)>,
}

/// Verifies every byte of every file, and each event against the signed checkpoint of its year.
pub fn verify(dir: &Path, trust: Option<&Trust>) -> Result<Verified, CliError> {
    let wrong = |name: &str, reason: String| CliError::Verification(format!("{name}: {reason}"));
    let (manifest, digest) = (read(dir, MANIFEST, MANIFEST_BYTES_MAX)?, read(dir, MANIFEST_DIGEST, 1 << 10)?);
    let manifest = Manifest::check(&manifest, &digest).map_err(CliError::Verification)?;
    let mut files = Files::of(dir, &manifest.files)?;
    let search: Search =
        serde_json::from_slice(&files.take(SEARCH_FILE)?).map_err(|error| wrong(SEARCH_FILE, error.to_string()))?;
    let named = |files: &Files<'_>, within: &str| -> BTreeSet<String> {
        let names = files.left.keys().filter_map(|name| name.strip_prefix(within)?.split('/').next());
        names.map(str::to_string).collect()
    };
    let (mut signed, mut logs) = (Vec::new(), BTreeMap::new());
    for name in named(&files, "checkpoint/") {
        let path = format!("checkpoint/{name}");
        let one = Signed::read(&files.take(&path)?).map_err(|error| wrong(&path, error))?;
        let year = split(&one.stated.origin).1;
        if year.to_string() != name {
            return Err(wrong(&path, format!("it is for the year {year}")));
        }
        let trusted = trust.map(|trust| policy::check(trust, &one.note)).transpose()?;
        logs.insert(year, (one.stated.clone(), trusted));
        signed.push(one);
    }
    let mut events = 0;
    for name in named(&files, "event/") {
        let path = format!("event/{name}");
        let mut take = |file: &str| files.take(&format!("{path}/{file}"));
        let contents = [take(EVENT_FILES[0])?, take(EVENT_FILES[1])?, take(EVENT_FILES[2])?];
        let index = name.parse::<u64>().ok().filter(|index| (search.from..search.end).contains(index));
        let index = index.ok_or_else(|| wrong(&path, "is outside the searched range".into()))?;
        Signed::check_files(&signed, index, contents)?;
        events += 1;
    }
    if let Some(name) = files.left.keys().next() {
        return Err(wrong(name, "belongs to no event".into()));
    }
    if events != manifest.events {
        return Err(wrong(MANIFEST, format!("found {events} events, expected {}", manifest.events)));
    }
    Ok(Verified { asked: search, events, logs })
}

#[cfg(test)]
#[path = "evidence_test.rs"]
mod tests;
