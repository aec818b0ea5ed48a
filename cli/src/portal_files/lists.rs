//! `portcullis import` and `portcullis document import` for uploaded files.

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::time::Instant;

use clap::ValueEnum;
use cli_base::error::CliError;
use client::Client;
use lists::{Format, ReadOptions, detect, open_documents_with, open_with, schemas};
use model::records::source::ImportChange;
use portal::file_errors::{internal, refusal, unusable, without_flags};
use portal::files::{FileError, ImportMode, Imported, List, ListDescription};
use table::Input;
use tempfile::TempDir;

use super::{columns, memory};
use crate::commands::records::import::observer::{COMPARE, Meter, Observer, WARNING};
use crate::commands::records::import::{Checks, Guards, Job, Manner, Report};

/// The most CSV files in one OFAC list: one each for entries, aliases, addresses and comments.
const OFAC_FILES: usize = 4;
const ONE_FILE: &str = "choose one file, or the CSV files of one OFAC list under their own names";

/// An upload, copied into a temporary folder so that the list readers can open it by path.
struct Staged {
    folder: TempDir,
    path: PathBuf,
    format: Format,
}

impl Staged {
    fn new(list: &List) -> Result<Self, FileError> {
        let is_single = list.files.len() == 1;
        let is_main = |name: String| (name.contains("sdn") || name.contains("cons_prim")) && !name.contains("comments");
        let mains: Vec<_> = list.files.iter().filter(|(name, _)| is_single || is_main(name.to_lowercase())).collect();
        let ([(name, _)], ..=OFAC_FILES) = (mains.as_slice(), list.files.len()) else { return Err(unusable(ONE_FILE)) };
        let folder = memory::folder(list)?;
        let mut staged = Self { path: folder.path().join(name), folder, format: Format::Auto };
        staged.format = match list.format.as_str() {
            "" | "auto" => detect(&staged.path).map_err(|error| staged.error(error))?,
            code => Format::from_str(code, false).map_err(unusable)?,
        };
        if !is_single && staged.format != Format::OfacSdn {
            return Err(unusable(ONE_FILE));
        }
        if list.is_feed && staged.is_published() {
            return Err(unusable("this is a published watchlist, not a feed of travel documents"));
        }
        Ok(staged)
    }

    fn is_published(&self) -> bool {
        !matches!(self.format, Format::Csv | Format::Ndjson)
    }

    /// A message without flags or the temporary folder.
    fn plain(&self, text: &str) -> String {
        without_flags(&text.replace(&format!("{}/", self.folder.path().display()), ""))
    }

    fn error(&self, error: impl Into<CliError>) -> FileError {
        match FileError::from(error.into()) {
            FileError::Unusable(text) => FileError::Unusable(self.plain(&text)),
            other => other,
        }
    }
}

fn options(list: &List) -> Result<ReadOptions, FileError> {
    Ok(ReadOptions { table: columns::options(&list.layout)?, derive_refs: list.derive_refs, utc_offset: None })
}

pub fn describe(list: &List) -> Result<ListDescription, FileError> {
    let staged = Staged::new(list)?;
    let (format, path) = (staged.format, &staged.path);
    let mut table = None;
    if format == Format::Csv {
        let (input, fields) =
            (Input::open(path).map_err(refusal)?, if list.is_feed { schemas::DOCUMENTS } else { schemas::LIST });
        let opener: columns::Opener = if list.is_feed { table::Table::open } else { lists::open_by_content };
        let opened = columns::open(&input, fields, &list.layout, opener);
        table = Some(columns::describe(&input, fields, &list.layout, opener, opened));
    }
    let mut problem = table.as_mut().and_then(|table| table.problem.take());
    if problem.is_none() {
        let options = options(list)?;
        let error = if list.is_feed {
            open_documents_with(path, &options).err()
        } else {
            open_with(format, path, &options).err()
        };
        problem = error.map(|error| staged.plain(&error.to_string()));
    }
    let code = |format: &Format| format.to_possible_value().map(|value| value.get_name().to_owned());
    Ok(ListDescription {
        format: code(&format).unwrap_or_default(),
        formats: Format::value_variants().iter().filter(|it| **it != Format::Auto).filter_map(code).collect(),
        source: staged.is_published().then(|| format.source_for(path)),
        table,
        problem,
    })
}

/// Collects for the page what the command would print. The import bounds the number of its messages.
struct Page<'a> {
    mode: ImportMode,
    progress: &'a (dyn Fn(u64) + Sync),
    has_compared: AtomicBool,
    warnings: Sender<String>,
    file_warnings: Sender<String>,
}

impl Observer for Page<'_> {
    fn note(&self, text: &str) {
        // The other notes repeat the summary.
        if let Some(text) = text.strip_prefix(WARNING) {
            drop(self.file_warnings.send(text.into()));
        }
    }

    fn warn(&self, text: &str) {
        drop(self.warnings.send(text.into()));
    }

    fn pass(&self, what: &'static str, bytes: u64) -> Meter<'_> {
        let (start, share) = match (what, self.has_compared.swap(true, Ordering::Relaxed)) {
            (COMPARE, _) => (0, 30),
            (_, true) => (30, 70),
            (_, false) => (0, 100),
        };
        Box::new(move |read, _| (self.progress)(start + share * read.min(bytes) / bytes.max(1)))
    }

    fn allow(&self, change: &ImportChange) -> Result<(), CliError> {
        match self.mode {
            ImportMode::Apply(previewed) if change.is_within(&previewed) && change.harmed <= previewed.harmed => Ok(()),
            _ => Err(CliError::Failed(
                "the source changed after your preview, so nothing was imported; preview it again".into(),
            )),
        }
    }
}

pub fn import(
    client: Client,
    list: &List,
    mode: ImportMode,
    progress: &(dyn Fn(u64) + Sync),
) -> Result<Imported, FileError> {
    let staged = Staged::new(list)?;
    let ((warnings, about_change), (file_warnings, about_file)) = (channel(), channel());
    let page = Page { mode, progress, has_compared: false.into(), warnings, file_warnings };
    let List { remove_missing, assume_complete, partial, .. } = *list;
    let job = Job {
        observer: &page,
        client,
        settings: Manner {
            what: "import",
            source: list.source.clone(),
            remove_missing,
            partial,
            started: Instant::now(),
        },
        guards: Guards {
            dry_run: matches!(mode, ImportMode::Preview),
            yes: true,
            checks: Checks { strict: false, assume_complete },
        },
        options: options(list)?,
    };
    let (runtime, path) = (tokio::runtime::Handle::try_current().map_err(internal)?, staged.path.clone());
    let report =
        if list.is_feed { runtime.block_on(job.feed(path)) } else { runtime.block_on(job.list(staged.format, path)) };
    let Report { summary, is_complete, failure } = report.map_err(|error| staged.error(error))?;
    Ok(Imported {
        harm: summary.change.as_ref().map(|change| change.counts).unwrap_or_default(),
        summary: serde_json::to_value(&summary).map_err(internal)?,
        is_complete,
        failure: failure.map(|error| staged.plain(&error.to_string())),
        warnings: about_change.try_iter().map(|text| staged.plain(&text)).collect(),
        file_warnings: about_file.try_iter().map(|text| staged.plain(&text)).collect(),
    })
}
