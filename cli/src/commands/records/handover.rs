//! `handover`: saves an agency's records of one dataset in a directory, and continues after an interruption.

use std::collections::BTreeMap;
use std::fs::{DirBuilder, File};
use std::io::{self, BufReader, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use clap::builder::PossibleValuesParser;
use cli_base::error::CliError;
use cli_base::files::{read_json, read_line, replace_secret};
use cli_base::output::json;
use cli_base::progress::Progress;
use client::v1;
use model::base::ids::to_hex;
use model::base::limits::PAGE_MAX;
use model::records::record::Dataset;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::context::Globals;

pub(super) const RECORDS: &str = "records.ndjson";
const STATE: &str = "handover.json";

/// Flags of `handover`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// The dataset.
    #[arg(value_parser = PossibleValuesParser::new(Dataset::ALL.iter().map(|it| it.code())))]
    pub dataset: String,
    /// Your agency's interconnection agreement. It must name the dataset, interface-exchange and export.
    #[arg(long, value_name = "ID")]
    pub agreement: String,
    /// The operating agency, to take its records instead of your own; only inside the department.
    #[arg(long, value_name = "AGENCY")]
    pub owner: Option<String>,
    /// The directory for records.ndjson and handover.json. The files are not encrypted.
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
}

const HELP: &str = r#"Example, with the context of a system that the agreement names:
  portcullis record handover seacats --agreement isa-archive --owner CBP --out seacats
Run it again to continue after an interruption, or to verify a finished handover. It deletes nothing in the cluster;
`record retention delete-handover` does that afterwards.
JSON: {"owner","as_of","records":{KIND:N},"versions","left_out":{REASON:N},"notes","digest"}."#;

/// The content of `handover.json`.
#[derive(Default, Serialize, Deserialize)]
struct State {
    dataset: String,
    agreement: String,
    owner: Option<String>,
    cursor: String,
    /// The length of the records file at the cursor.
    bytes: u64,
    /// Set once the handover is complete.
    summary: Option<Summary>,
}

#[derive(Serialize, Deserialize)]
struct Summary {
    owner: String,
    as_of: String,
    records: BTreeMap<String, u64>,
    versions: u64,
    left_out: BTreeMap<String, u64>,
    notes: Vec<String>,
    digest: String,
}

impl From<v1::HandoverSummary> for Summary {
    fn from(summary: v1::HandoverSummary) -> Self {
        let v1::HandoverSummary { dataset: _, owner, as_of, records, versions, left_out, notes, digest } = summary;
        let [records, left_out] =
            [records, left_out].map(|counts| counts.into_iter().map(|it| (it.name, it.count)).collect());
        Self { owner, as_of, records, versions, left_out, notes, digest }
    }
}

/// Runs the command.
pub async fn run(globals: &Globals, Args { dataset, agreement, owner, out }: Args) -> Result<(), CliError> {
    let (records, saved) = (out.join(RECORDS), out.join(STATE));
    let failed = |error| CliError::path(&records, error);
    let save = |state: &State| replace_secret(&saved, json(state)?.as_bytes());
    DirBuilder::new().recursive(true).mode(0o700).create(&out).map_err(|error| CliError::path(&out, error))?;
    let mut file = File::options().create(true).append(true).mode(0o600).open(&records).map_err(failed)?;
    file.try_lock().map_err(|error| CliError::flag("--out", format!("may be in use by another handover: {error}")))?;
    let length = file.metadata().map_err(failed)?.len();
    let mut state: State = if saved.exists() { read_json(&saved)? } else { State::default() };
    if (&state.dataset, &state.agreement, &state.owner) != (&dataset, &agreement, &owner) {
        if length > 0 {
            return Err(CliError::flag("--out", "holds other records; choose another directory"));
        }
        state = State { dataset, agreement, owner, ..State::default() };
        save(&state)?;
    }
    if length < state.bytes {
        return Err(CliError::Verification(format!("{} has {length} of {} bytes", records.display(), state.bytes)));
    }
    let summary = match state.summary.take() {
        Some(summary) => summary,
        None => {
            // Drop any page that was written before its cursor was saved; that page is fetched again.
            file.set_len(state.bytes).map_err(failed)?;
            let (client, mut progress) = (globals.client()?, Progress::new("handover", 0));
            loop {
                let (dataset, agreement) = (state.dataset.clone(), state.agreement.clone());
                let request = v1::HandoverRequest {
                    dataset,
                    agreement,
                    owner: state.owner.clone().unwrap_or_default(),
                    cursor: state.cursor,
                    page_size: PAGE_MAX as u32,
                };
                let page = client.hand_over(request).await?;
                let text = String::from_iter(page.lines.iter().flat_map(|line| [line.as_str(), "\n"]));
                file.write_all(text.as_bytes()).and_then(|()| file.sync_data()).map_err(failed)?;
                state.bytes += text.len() as u64;
                (state.cursor, state.summary) = (page.cursor, page.summary.map(Summary::from));
                save(&state)?;
                progress.set(state.bytes, || format!("{} MB", state.bytes / 1_000_000));
                if let Some(summary) = state.summary.take() {
                    break summary;
                }
            }
        }
    };
    verify(&records, &summary, "start again in another directory")?;
    globals.output.show(&summary, |summary| text(summary, &records))
}

fn verify(records: &Path, summary: &Summary, advice: &str) -> Result<(), CliError> {
    if digest(records).map_err(|error| CliError::path(records, error))? != summary.digest {
        let reason = format!("{} does not match its digest; {advice}", records.display());
        return Err(CliError::Verification(reason));
    }
    Ok(())
}

/// The digest of the finished handover in a directory, if its records still match it.
pub(super) fn verified_digest(directory: &Path) -> Result<String, CliError> {
    let unfinished = || CliError::Verification(format!("the handover in {} is not finished", directory.display()));
    let summary = read_json::<State>(&directory.join(STATE))?.summary.ok_or_else(unfinished)?;
    verify(&directory.join(RECORDS), &summary, "ask the agency that took the handover for an intact copy")?;
    Ok(summary.digest)
}

fn digest(path: &Path) -> io::Result<String> {
    let (mut file, mut digest) = (BufReader::new(File::open(path)?), [0; 32]);
    while let Some(line) = read_line(&mut file)? {
        digest = Sha256::new().chain_update(digest).chain_update(line.trim_end_matches('\n')).finalize().into();
    }
    Ok(to_hex(&digest))
}

fn text(summary: &Summary, path: &Path) -> String {
    let Summary { owner, as_of, versions, digest, .. } = summary;
    let [records, left_out] = [&summary.records, &summary.left_out].map(|counts| {
        let counts = Vec::from_iter(counts.iter().map(|(name, count)| format!("{count} {name}")));
        if counts.is_empty() { "none".into() } else { counts.join(", ") }
    });
    format!(
        "{} holds the records of {owner} as of {as_of}.\nRecords:  {records}\nVersions: {versions}\n\
         Left out: {left_out}\nDigest:   {digest} (verified)\n\n{}",
        path.display(),
        summary.notes.join("\n")
    )
}
