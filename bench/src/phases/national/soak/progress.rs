//! Writes each figure of a soak as soon as it is known, so that a run which is ended from outside does not lose it.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use model::base::time::Clock;
use serde::Serialize;

use crate::clients::WallClock;
use crate::error::BenchError;
use crate::output::note;

/// A file with one JSON object on each line. The lines also go to stderr, since the file's directory may be temporary.
pub struct Progress(File);

impl Progress {
    /// Each run has its own file.
    pub fn create(dir: &Path) -> Result<Self, BenchError> {
        let path = dir.join(format!("soak-{}.ndjson", WallClock.now().0));
        let file = File::create(&path).map_err(|error| BenchError::path(&path, error))?;
        note(format!("the readings go to {}", path.display()));
        Ok(Self(file))
    }

    /// A failed write does not end the run.
    pub fn record(&self, name: &str, figures: &impl Serialize) {
        let line = format!("{{\"{name}\":{}}}", serde_json::to_string(figures).unwrap_or_default());
        note(&line);
        if let Err(error) = writeln!(&self.0, "{line}") {
            note(format!("that line was not saved: {error}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_is_in_the_file_at_once() {
        let dir = tempfile::tempdir().expect("directory");
        let progress = Progress::create(dir.path()).expect("creates");
        progress.record("reading", &[1, 2]);
        progress.record("stopped", &"why");
        let file = std::fs::read_dir(dir.path()).expect("lists").next().expect("has one").expect("reads");
        let text = std::fs::read_to_string(file.path()).expect("reads");
        assert_eq!(text, "{\"reading\":[1,2]}\n{\"stopped\":\"why\"}\n");
    }
}
