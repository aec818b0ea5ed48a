//! Writes a border as files: the lookouts, the issuers' documents, the lanes' calls, and their ground truth.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::{Border, BorderConfig, Call};
use crate::GenerateError;
use crate::write::{buffered, fail};

/// The list, for `portcullis import --format ndjson`.
pub const LOOKOUTS: &str = "lookouts.ndjson";
/// The issuers' records of travel documents.
pub const DOCUMENTS: &str = "documents.ndjson";
/// One lane call per line, in time order.
pub const CROSSINGS: &str = "crossings.ndjson";
/// The expected stops and near misses, in the same order.
pub const TRUTH: &str = "truth.ndjson";
/// What the files hold.
pub const MANIFEST: &str = "border.json";

/// Raised whenever the output for a seed changes.
const VERSION: u32 = 1;

/// What was generated.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// The generator's version. The same version and seed give the same bytes.
    pub version: u32,
    pub seed: u64,
    /// People who cross on a day.
    pub people: u64,
    pub days: u64,
    pub lookouts: u64,
    pub documents: u64,
    pub crossings: u64,
    pub travellers: u64,
    /// Private cars and lorries.
    pub vehicles: u64,
    /// People and vehicles who should be stopped.
    pub to_stop: u64,
    /// People and vehicles that resemble a lookout and should not be stopped.
    pub near_misses: u64,
}

/// Writes the files of a border into a directory, which is created.
pub fn write_border(dir: &Path, config: BorderConfig) -> Result<Manifest, GenerateError> {
    std::fs::create_dir_all(dir).map_err(|source| fail(dir, source))?;
    let border = Border::new(config);
    let BorderConfig { seed, people, days } = config;
    let mut manifest =
        Manifest { version: VERSION, seed, people: people as u64, days: days as u64, ..Manifest::default() };
    manifest.lookouts = write_lines(&dir.join(LOOKOUTS), border.lookouts())?;
    manifest.documents = write_lines(&dir.join(DOCUMENTS), border.documents())?;
    let (mut crossings, mut truths) = (Lines::create(&dir.join(CROSSINGS))?, Lines::create(&dir.join(TRUTH))?);
    for Call { crossing, truth } in border.calls() {
        crossings.push(&crossing)?;
        manifest.travellers += crossing.travellers.len() as u64;
        manifest.vehicles += u64::from(!crossing.plate.is_empty());
        for mut truth in truth {
            truth.crossing = crossings.written;
            match truth.stop {
                true => manifest.to_stop += 1,
                false => manifest.near_misses += 1,
            }
            truths.push(&truth)?;
        }
    }
    manifest.crossings = crossings.end()?;
    truths.end()?;
    write_lines(&dir.join(MANIFEST), std::iter::once(&manifest))?;
    Ok(manifest)
}

/// Writes each value as a line, and returns their number.
fn write_lines<T: Serialize>(path: &Path, values: impl Iterator<Item = T>) -> Result<u64, GenerateError> {
    let mut lines = Lines::create(path)?;
    for value in values {
        lines.push(&value)?;
    }
    lines.end()
}

/// A file with one JSON object per line.
struct Lines {
    path: PathBuf,
    file: BufWriter<File>,
    written: u64,
}

impl Lines {
    fn create(path: &Path) -> Result<Self, GenerateError> {
        Ok(Self { path: path.to_path_buf(), file: buffered(path)?, written: 0 })
    }

    fn push<T: Serialize>(&mut self, value: &T) -> Result<(), GenerateError> {
        serde_json::to_writer(&mut self.file, value).map_err(|error| fail(&self.path, error.into()))?;
        self.file.write_all(b"\n").map_err(|source| fail(&self.path, source))?;
        self.written += 1;
        Ok(())
    }

    fn end(mut self) -> Result<u64, GenerateError> {
        self.file.flush().map_err(|source| fail(&self.path, source))?;
        Ok(self.written)
    }
}

#[cfg(test)]
#[path = "border_test.rs"]
mod tests;
