//! Finds and reads the files that a command names.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::read_up_to;
use cli_base::output::note;

/// The maximum number of files that one command reads.
const FILES_MAX: usize = 10_000;

/// The named files, and the files directly in the named directories.
pub(super) fn expand(paths: &[PathBuf]) -> Result<Vec<PathBuf>, CliError> {
    let mut files = Vec::new();
    for path in paths {
        if !path.is_dir() {
            files.push(path.clone());
            continue;
        }
        let entries = std::fs::read_dir(path).map_err(|error| CliError::path(path, error))?;
        let entries = entries.take(FILES_MAX + 1).map(|entry| entry.map(|entry| entry.path()));
        let mut entries = entries.collect::<Result<Vec<_>, _>>().map_err(|error| CliError::path(path, error))?;
        if files.len() + entries.len() > FILES_MAX {
            return Err(CliError::Usage(format!("{}: has more than {FILES_MAX} files", path.display())));
        }
        entries.sort();
        for entry in entries {
            match entry.is_file() {
                true => files.push(entry),
                false => note(format!("warning: {} is not a file, and is left out", entry.display())),
            }
        }
    }
    Ok(files)
}

/// The content of a file of at most `limit` bytes.
pub(super) fn read(path: &Path, limit: usize) -> Result<Vec<u8>, CliError> {
    read_up_to(path, limit as u64).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => {
            CliError::Usage(format!("{}: is larger than the limit of {limit} bytes", path.display()))
        }
        _ => CliError::path(path, error),
    })
}
