//! `import`: makes a source match a list. Entries that the list no longer has are removed, unless part of it was
//! unreadable.

mod guarded;
pub(crate) mod observer;
mod pass;
mod recording;
mod slot_order;
mod summary;

use std::path::PathBuf;
use std::time::Instant;

use cli_base::error::CliError;
use client::ImportSession;
use lists::{Content, Format, ImportError, ReadOptions, Reader};
use model::access::function::Function;
use model::base::ids::{check_code, to_hex};
use sha2::{Digest, Sha256};

use crate::context::Globals;
use crate::install::consent;
pub(crate) use guarded::{Job, Report, unguarded};
pub(crate) use summary::Summary;

/// Flags of `import`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// Format of the list.
    #[arg(long, value_enum, default_value = "auto")]
    pub format: Format,
    /// Name of the source that this list replaces [default: by format, such as ofac-sdn, un-sc or csv]
    #[arg(long, value_name = "NAME")]
    pub source: Option<String>,
    /// Remove missing entries even if rows were rejected; entries whose rows were rejected stay.
    #[arg(long)]
    pub remove_missing: bool,
    /// The list: a file, or a folder with OFAC's CSV files. Not a pipe.
    pub path: PathBuf,
    #[command(flatten)]
    pub guards: Guards,
    #[command(flatten)]
    pub options: ReadOptions,
}

// Flags of imports that replace a source.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub struct Guards {
    /// Show what would change, and change nothing.
    #[arg(long)]
    pub dry_run: bool,
    /// Do not ask before a large change. Without a terminal nothing is asked.
    #[arg(long, short)]
    pub yes: bool,
    #[command(flatten)]
    pub checks: Checks,
}

// Flags of all imports and loads.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub struct Checks {
    /// Exit with 1 if any row is rejected, not only if all are.
    #[arg(long)]
    pub strict: bool,
    /// Accept a file that only looks cut short, or whose cells look like rows.
    #[arg(long)]
    pub assume_complete: bool,
}

impl Guards {
    /// Flags that ask for no confirmation, for an import that is a step of another command.
    pub(crate) fn unattended() -> Self {
        Self { yes: true, ..Self::default() }
    }
}

const HELP: &str = r#"Examples:
  portcullis import lists/ofac
  portcullis import --source stolen-vehicles --dry-run stolen.xlsx

A bad row is reported with file, row, column and reason, and the other rows are imported. Nothing is removed if rows were
rejected or the file is cut short. A large change gives a warning, and above the source's limit only its additions apply until
it is approved (exit code 7); see `portcullis source`. An interrupted import can be run again.

JSON: {"source","read","created","updated","unchanged","removed","rejected","seconds"} and, where they apply,
"rejections":[{"file","row","column","reason","reference"}], "without_reference", "warnings", "notes", "columns" and
"change":{"before","removed","replaced","downgraded","lifted","large","held","examples"}."#;

pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    import(globals, args).await?.show(globals.output)
}

pub(crate) async fn import(globals: &Globals, args: Args) -> Result<Report, CliError> {
    let started = Instant::now();
    let Args { format, source, remove_missing, path, guards, options } = args;
    let format = if format == Format::Auto { lists::detect(&path)? } else { format };
    let source = source.unwrap_or_else(|| format.source_for(&path));
    check_code("--source", &source)?;
    let settings = Manner { what: "import", source, remove_missing, partial: false, started };
    let client = globals.client_for(Function::ListImport)?;
    let job = Job { observer: &observer::Terminal, client, settings, guards, options };
    let refusal = match job.list(format, path.clone()).await {
        Err(refusal) => refusal,
        report => return report,
    };
    if consent::level_one(&job.client, &refusal).await? { job.list(format, path).await } else { Err(refusal) }
}

/// The options of an import.
pub struct Manner {
    /// The command's name, for the progress display.
    pub what: &'static str,
    pub source: String,
    /// Remove stored entries that are missing from the list, even if some of its rows were rejected.
    pub remove_missing: bool,
    /// The list holds only changes.
    pub partial: bool,
    pub started: Instant,
}

/// Imports a list without a preview, and prints the summary.
pub async fn bring_in<C: Content>(
    globals: &Globals,
    reader: Reader<C>,
    session: ImportSession<C::Sent>,
    settings: Manner,
) -> Result<(), CliError> {
    unguarded(globals, reader, session, &settings, Checks::default()).await
}

/// Runs blocking file reads off the async threads.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, ImportError> + Send + 'static,
) -> Result<T, CliError> {
    let done = tokio::task::spawn_blocking(work).await;
    Ok(done.map_err(|error| CliError::Failed(format!("reader stopped: {error}")))??)
}

/// The same list and source give the same id, so that a repeated import resumes.
pub fn import_id(source: &str, digest: &[u8; 32]) -> String {
    let hash = Sha256::new().chain_update(source.as_bytes()).chain_update(digest).finalize();
    to_hex(&hash[..16])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_import_id_depends_on_the_source_and_the_content() {
        let id = import_id("a", &[1; 32]);
        assert_eq!(id.len(), 32);
        assert_eq!(id, import_id("a", &[1; 32]));
        assert_ne!(id, import_id("b", &[1; 32]));
        assert_ne!(id, import_id("a", &[2; 32]));
    }
}
