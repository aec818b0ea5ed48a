//! `document trust import`: previews files, stores their usable items, and proposes the new roots of that preview.

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::output::{confirm, note};
use client::convert::trust::{NEEDS_APPROVAL, roots_to_propose};
use client::v1;
use client::v1::propose_request::Bundle;
use emrtd::MAX_TRUST_FILE_BYTES;
use model::access::trust_roots::ROOTS_MAX;
use model::command::trust::FUNCTION;
use serde_json::json;

use super::{day, files, parts};
use crate::commands::accounts::proposal::{Progress, paragraphs, propose};
use crate::context::Globals;
use crate::messages::to_json;
use crate::view::columns;

/// The maximum total size of the files of one command.
const BYTES_MAX: usize = 256 << 20;

const REPEAT: &str =
    "The files were sent in parts. After the approval, import them again to store the items under the new roots.";

pub(super) const HELP: &str = r#"It shows what the files hold, and asks before it changes anything. Links, signers and revocation lists that verify
under an approved root count at once. New roots become a proposal, which a second person approves with
`portcullis approve`; certificates under them are trusted from then on.

Files of more than 3 MB together, such as a download of the ICAO directory, are sent in parts and without document
signers. Repeat such an import once its new roots are approved.

Exits with 1 if the files hold nothing usable.

JSON: {"proposal","version","files":[...],"entries":[{"item","outcome","cause"}]}. "proposal" is null without new roots.
"outcome" is needs-approval, new, known, superseded, distrusted or unusable.

Examples:
  portcullis document trust import masterlist.ml --dry-run
  portcullis document trust import crls/"#;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Master lists, certificates and revocation lists, or directories of them.
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Only show the preview.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask; required without a terminal if there are roots to propose.
    #[arg(long, short)]
    yes: bool,
    /// Also propose to trust the distrusted certificates in the files again.
    #[arg(long)]
    reinstate: bool,
}

fn read(paths: &[PathBuf]) -> Result<Vec<v1::TrustFile>, CliError> {
    let (mut read, mut bytes) = (Vec::new(), 0);
    for path in files::expand(paths)? {
        let content = files::read(&path, MAX_TRUST_FILE_BYTES)?;
        bytes += content.len();
        if bytes > BYTES_MAX {
            let text = format!("the files are larger than {BYTES_MAX} bytes together; import them in parts");
            return Err(CliError::Usage(text));
        }
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        read.push(v1::TrustFile { name, content });
    }
    Ok(read)
}

fn count(report: &v1::TrustImportResponse, outcomes: &[&str]) -> usize {
    report.entries.iter().filter(|entry| outcomes.contains(&entry.outcome.as_str())).count()
}

/// Every item but the known ones, then the files' problems, then the totals.
fn preview_text(report: &v1::TrustImportResponse) -> String {
    let row = |entry: &v1::TrustImportEntry| {
        let item = entry.item.clone().unwrap_or_default();
        let name = if entry.cause.is_empty() { item.name } else { format!("{} ({})", item.name, entry.cause) };
        vec![entry.outcome.clone(), item.state, item.kind, day(&item.valid_until), item.fingerprint, name]
    };
    let rows = Vec::from_iter(report.entries.iter().filter(|entry| entry.outcome != "known").map(row));
    let headings = ["outcome", "state", "kind", "until", "SHA-256", "name"];
    let table = (!rows.is_empty()).then(|| columns(&headings, rows).trim_end().to_string());
    let mut lines = Vec::new();
    for file in &report.files {
        lines.extend(file.signers.iter().chain(&file.problems).map(|text| format!("{}: {text}", file.name)));
    }
    let mut totals = BTreeMap::from([("unreadable", report.files.iter().map(|file| file.unreadable).sum::<u32>())]);
    for entry in &report.entries {
        *totals.entry(entry.outcome.as_str()).or_default() += 1;
    }
    lines.push(Vec::from_iter(totals.iter().map(|(outcome, count)| format!("{outcome}: {count}"))).join(", "));
    paragraphs([table, Some(lines.join("\n"))])
}

fn show(
    globals: &Globals,
    report: &v1::TrustImportResponse,
    progress: Option<&Progress>,
    text: String,
) -> Result<(), CliError> {
    let mut value = to_json(report)?;
    value["proposal"] = json!(progress.map(|progress| &progress.proposal));
    globals.output.show(&value, |_| text)
}

pub(super) async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let divided = parts::divide(read(&args.files)?)?;
    let client = globals.client_for(FUNCTION)?;
    let mut previews = Vec::new();
    for files in &divided {
        previews.push(client.preview_trust(files.clone()).await?);
    }
    let preview = parts::join(previews);
    let roots = roots_to_propose(&preview, args.reinstate);
    let is_useless = roots.is_empty() && count(&preview, &["new", "known", "superseded"]) == 0;
    if args.dry_run || is_useless {
        show(globals, &preview, None, preview_text(&preview))?;
        return if is_useless { Err(CliError::Failed("the files hold nothing usable".into())) } else { Ok(()) };
    }
    note(format!("{}\n", preview_text(&preview)));
    if roots.len() > ROOTS_MAX {
        let text =
            format!("the files hold {} new roots, at most {ROOTS_MAX} are allowed; import them in parts", roots.len());
        return Err(CliError::Usage(text));
    }
    let new = count(&preview, &["new", NEEDS_APPROVAL]);
    if !args.yes && !roots.is_empty() {
        if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
            return Err(CliError::Usage("nothing was imported: cannot ask without a terminal; give --yes".into()));
        }
        confirm("Have you compared the fingerprints of the roots with an independent source? Import and sign?")?;
    } else if !args.yes && new > 0 {
        confirm("Import?")?;
    }
    let repeat = (divided.len() > 1 && !roots.is_empty()).then(|| REPEAT.to_string());
    let mut reports = Vec::new();
    for files in divided {
        reports.push(client.import_trust(files).await?);
    }
    let imported = parts::join(reports);
    let progress = match roots.is_empty() {
        true => None,
        false => Some(propose(&client, Bundle::TrustRoots(v1::ProposedTrustRoots { roots })).await?),
    };
    let stored = match count(&imported, &["new", NEEDS_APPROVAL]) {
        0 => "Nothing new was stored.".to_string(),
        items => format!("Items stored: {items}. The trust store has version {}.", imported.version),
    };
    let text = paragraphs([Some(stored), progress.as_ref().map(Progress::to_text), repeat]);
    show(globals, &imported, progress.as_ref(), text)
}
