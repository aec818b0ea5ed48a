//! Finds the CSV files of an OFAC list from their directory or from the main file.

use std::path::{Path, PathBuf};

use crate::ImportError;

/// The stems of the files with entries, aliases, addresses and continued remarks.
const SDN: [&str; 4] = ["sdn", "alt", "add", "sdn_comments"];
const NON_SDN: [&str; 4] = ["cons_prim", "cons_alt", "cons_add", "cons_comments"];

/// Where the files of a list are, or should be.
pub struct Files {
    pub main: PathBuf,
    pub aliases: PathBuf,
    pub addresses: PathBuf,
    pub comments: PathBuf,
    pub non_sdn: bool,
    /// Other main files in the given directory.
    pub ignored: Vec<String>,
}

impl Files {
    /// Names match in any case, and may share a prefix or suffix: `SDN (1).CSV` goes with `ALT (1).CSV`.
    pub fn find(path: &Path) -> Result<Self, ImportError> {
        let dir = if path.is_file() { path.parent().unwrap_or(path) } else { path };
        // If the directory cannot be listed, opening the usual names reports why.
        let entries = std::fs::read_dir(dir.join(".")).into_iter().flatten().flatten();
        let mut names: Vec<String> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
        names.sort_unstable_by(|one, other| other.cmp(one));
        let named = |wanted: String| names.iter().filter(move |name| name.eq_ignore_ascii_case(&wanted)).cloned();
        let (main, ignored) = if path.is_file() {
            (path.file_name().unwrap_or_default().to_string_lossy().into_owned(), Vec::new())
        } else {
            let mut mains = named("sdn.csv".into()).chain(named("cons_prim.csv".into()));
            (mains.next().unwrap_or_else(|| "sdn.csv".into()), mains.collect())
        };
        let lower = main.to_ascii_lowercase();
        let non_sdn = lower.contains(NON_SDN[0]);
        let stems = if non_sdn { NON_SDN } else { SDN };
        let Some(at) = lower.rfind(stems[0]) else {
            let reason = "an OFAC list in CSV has several files: give sdn.csv or cons_prim.csv under that name, with its \
                alias and address files beside it, or import OFAC's XML file";
            return Err(ImportError::NotThisFormat { file: main, reason: reason.into() });
        };
        let sibling = |stem: &str| {
            let stem = if main[at..].starts_with(stems[0]) { stem.to_string() } else { stem.to_ascii_uppercase() };
            let name = format!("{}{stem}{}", &main[..at], &main[at + stems[0].len()..]);
            dir.join(if names.contains(&name) { name } else { named(name.clone()).next().unwrap_or(name) })
        };
        let [_, aliases, addresses, comments] = stems.map(sibling);
        Ok(Self { main: dir.join(&main), aliases, addresses, comments, non_sdn, ignored })
    }
}
