//! The content of a secret or config map, and its copy in a folder.

use std::collections::BTreeMap;
use std::path::Path;

use cli_base::error::CliError;
use cli_base::files::{directory_of, replace_secret};

use crate::install::folder::create_private;
use crate::pki::requests::text_of;

/// Texts by file name. All keys and certificates are text.
pub(super) type Files = BTreeMap<String, String>;

pub(super) fn files<const N: usize>(entries: [(&str, &str); N]) -> Files {
    entries.into_iter().map(|(name, text)| (name.to_string(), text.to_string())).collect()
}

/// Reads a folder and its subfolders. Names are relative paths. Hidden files, which are writes in progress, are left out.
pub(super) fn read_folder(dir: &Path) -> Result<Files, CliError> {
    let mut files = Files::new();
    for entry in std::fs::read_dir(dir).map_err(|error| CliError::path(dir, error))? {
        let entry = entry.map_err(|error| CliError::path(dir, error))?;
        let (name, path) = (entry.file_name().to_string_lossy().into_owned(), entry.path());
        if name.starts_with('.') {
            continue;
        }
        if path.is_dir() {
            files.extend(read_folder(&path)?.into_iter().map(|(inner, text)| (format!("{name}/{inner}"), text)));
        } else {
            files.insert(name, text_of(&path)?);
        }
    }
    Ok(files)
}

/// Replaces a folder with these files.
pub(super) fn write_folder(dir: &Path, files: &Files) -> Result<(), CliError> {
    if dir.exists() {
        std::fs::remove_dir_all(dir).map_err(|error| CliError::path(dir, error))?;
    }
    create_private(dir)?;
    for (name, text) in files {
        if name.split('/').any(|part| part.is_empty() || part.starts_with('.')) {
            return Err(CliError::Failed(format!("{}: `{name}` is not a valid file name", dir.display())));
        }
        let path = dir.join(name);
        create_private(directory_of(&path))?;
        replace_secret(&path, text.as_bytes())?;
    }
    Ok(())
}

/// The files of a subfolder, by their names within it.
pub(super) fn subfolder(files: &Files, dir: &str) -> Files {
    let inner = |name: &str| Some(name.strip_prefix(dir)?.strip_prefix('/')?.to_string());
    files.iter().filter_map(|(name, text)| Some((inner(name)?, text.clone()))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_round_trips_and_no_name_leaves_it() {
        let top = tempfile::tempdir().expect("directory");
        let (dir, content) = (top.path().join("work"), files([("a/b/c.pem", "1"), ("ab", "2")]));
        write_folder(&dir, &files([("old", "0")])).expect("writes");
        write_folder(&dir, &content).expect("replaces");
        assert_eq!(read_folder(&dir).expect("reads"), content);
        assert_eq!(subfolder(&content, "a"), files([("b/c.pem", "1")]));
        for name in ["../outside", "/outside", "a/../../outside"] {
            assert!(write_folder(&dir, &files([(name, "")])).is_err(), "{name}");
        }
    }
}
