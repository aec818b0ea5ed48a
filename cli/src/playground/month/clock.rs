//! The clock file that the library `tests/src/moved_clock/clock.c` reads. It holds an offset in seconds, which a
//! process that preloads the library adds to its wall clock.

use std::fs::File;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::system::SystemClock;
use generator::border::sample::DAYS;
use model::base::time::{Clock, UnixMillis};

const DAY_SECONDS: i64 = 24 * 60 * 60;
const MONTH_SECONDS: i64 = DAYS as i64 * DAY_SECONDS;

/// A simulated wall clock. It only moves forward, and never beyond the real time.
pub(super) struct MovedClock {
    file: File,
    path: PathBuf,
    seconds_behind: u64,
}

impl MovedClock {
    /// Opens the clock file. Fails, leaving it unchanged, unless it is this process's clock and is set a month back.
    pub(super) fn open(path: &Path) -> Result<Self, CliError> {
        let failed = |error: std::io::Error| CliError::path(path, error);
        let file = File::options().read(true).write(true).open(path).map_err(failed)?;
        let (metadata, mut bytes) = (file.metadata().map_err(failed)?, [0; 8]);
        if metadata.len() != bytes.len() as u64 {
            return Err(CliError::flag("--clock", "is not a clock; `scripts/demo-clock` makes one"));
        }
        file.read_exact_at(&mut bytes, 0).map_err(failed)?;
        let ahead = i64::from_ne_bytes(bytes);
        // Further back, the sample users' accounts would be locked for disuse.
        if !(-MONTH_SECONDS - DAY_SECONDS..=-MONTH_SECONDS).contains(&ahead) {
            return Err(CliError::flag("--clock", format!("must be {DAYS} days behind the real time")));
        }
        // The kernel dates files by the real time, so a process that uses this clock sees the file's modification time
        // in the future.
        if (SystemClock.now().0 / 1_000) as i64 + DAY_SECONDS > metadata.mtime() {
            return Err(CliError::flag("--clock", "is not this command's clock; set LD_PRELOAD and MOVED_CLOCK"));
        }
        Ok(Self { file, path: path.to_path_buf(), seconds_behind: ahead.unsigned_abs() })
    }

    pub(super) fn real_time(&self) -> UnixMillis {
        SystemClock.now().after(self.seconds_behind * 1_000)
    }

    /// Moves the clock forward to at least this time.
    pub(super) fn advance_to(&mut self, at: UnixMillis) -> Result<(), CliError> {
        self.reduce_lag(self.real_time().since(at) / 1_000)
    }

    pub(super) fn catch_up(&mut self) -> Result<(), CliError> {
        self.reduce_lag(0)
    }

    fn reduce_lag(&mut self, seconds: u64) -> Result<(), CliError> {
        if seconds < self.seconds_behind {
            // Write in place, because every process has the file mapped.
            let ahead = -(seconds as i64);
            self.file.write_all_at(&ahead.to_ne_bytes(), 0).map_err(|error| CliError::path(&self.path, error))?;
            self.seconds_behind = seconds;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_not_the_preloaded_clock_set_a_month_back_is_refused() {
        let dir = tempfile::tempdir().expect("directory");
        let path = dir.path().join("clock");
        for (content, reason) in [
            (b"some other file".to_vec(), "is not a clock"),
            (0_i64.to_ne_bytes().to_vec(), "must be 30 days behind"),
            (i64::MIN.to_ne_bytes().to_vec(), "must be 30 days behind"),
            ((-MONTH_SECONDS).to_ne_bytes().to_vec(), "set LD_PRELOAD"),
        ] {
            std::fs::write(&path, &content).expect("writes");
            assert!(MovedClock::open(&path).is_err_and(|error| error.to_string().contains(reason)), "{reason}");
            assert_eq!(std::fs::read(&path).expect("reads"), content);
        }
    }
}
