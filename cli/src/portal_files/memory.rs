//! Keeps uploads off the disk. The list readers need paths, and the xlsx reader and writer use temporary files.

use std::fs::{File, Permissions};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use portal::file_errors::{internal, unusable};
use portal::files::{FileError, List};
use table::Input;
use tempfile::TempDir;

const SHARED_MEMORY: &str = "/dev/shm";
const NAME_BYTES_MAX: usize = 255;
const UNPACKED_BYTES_MAX: u64 = 64 << 20;
/// The maximum size of an unpacked list. OFAC's advanced XML has over 100 MB.
const LIST_BYTES_MAX: u64 = 256 << 20;

pub fn redirect_temporary_files() -> Result<(), FileError> {
    table::limits::lower_workbook_bytes_max(UNPACKED_BYTES_MAX);
    lists::lower_temporary_bytes_max(LIST_BYTES_MAX);
    match tempfile::env::override_temp_dir(Path::new(SHARED_MEMORY)) {
        Err(other) if other != Path::new(SHARED_MEMORY) => Err(internal("temporary files cannot be kept in memory")),
        _ => Ok(()),
    }
}

/// An uploaded table.
pub fn input(file: Vec<u8>) -> Result<Input, FileError> {
    redirect_temporary_files().map(|()| file.into())
}

/// A private folder with the files of a list. Dropping it deletes them.
pub fn folder(list: &List) -> Result<TempDir, FileError> {
    redirect_temporary_files()?;
    let failed =
        |error: std::io::Error| internal(format!("the portal cannot write to {SHARED_MEMORY}: {}", error.kind()));
    let folder = tempfile::Builder::new().prefix("portcullis-").permissions(Permissions::from_mode(0o700)).tempdir();
    let folder = folder.map_err(failed)?;
    for (name, content) in &list.files {
        let path = folder.path().join(name);
        if name.len() > NAME_BYTES_MAX || name.contains(['/', '\0']) || path.exists() {
            return Err(unusable("each file needs a short name of its own, without slashes; rename it"));
        }
        File::create_new(path).and_then(|mut file| file.write_all(content)).map_err(failed)?;
    }
    Ok(folder)
}
