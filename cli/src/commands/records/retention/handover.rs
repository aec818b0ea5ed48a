//! `record retention delete-handover` and `record retention check-handover`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::read_line;
use cli_base::output::{confirm, note};
use client::{Client, v1};
use model::access::function::Function;
use model::base::limits::PAGE_MAX;
use serde::{Deserialize, Serialize};

use super::{Why, purge, show_change};
use crate::commands::records::handover::{RECORDS, verified_digest};
use crate::context::Globals;

const REMAINING: &str = "remaining.ndjson";

const DELETE_HELP: &str = r#"Two people run the same command, each on a copy of the handover's directory. The second waits for the purge and checks every
record. To continue a purge that was stopped, both run it again.

Example:
  portcullis record retention delete-handover seacats --reason 'Migrated to the archive'
JSON of the second run: {"digest","purge","statuses":{STATUS:N},"requested_by"}."#;

const CHECK_HELP: &str = r#"The records that are not gone are listed in DIR/remaining.ndjson.

Example:
  portcullis record retention check-handover seacats
JSON: {"digest","purge","statuses":{STATUS:N},"requested_by"}."#;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Count the records of a handover that are gone, due for deletion or kept.
    #[command(after_help = CHECK_HELP)]
    CheckHandover {
        /// The directory that `record handover` wrote.
        dir: PathBuf,
    },
    /// Permanently delete the records of a verified handover; needs two people.
    #[command(after_help = DELETE_HELP)]
    DeleteHandover(Args),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The directory that `record handover` wrote.
    dir: PathBuf,
    /// Withdraw the first person's request.
    #[arg(long)]
    withdraw: bool,
    /// Skip the preview and the confirmation.
    #[arg(long, short)]
    yes: bool,
    /// Time to wait for the purge before exiting with code 1. The purge continues either way.
    #[arg(long, value_name = "SECONDS", default_value_t = 86_400)]
    wait: u64,
    #[command(flatten)]
    why: Why,
}

/// What is needed of a line of the handover.
#[derive(Serialize, Deserialize)]
struct Line {
    id: String,
    kind: String,
    #[serde(skip_deserializing)]
    status: String,
}

#[derive(Default, Serialize)]
struct Report {
    digest: String,
    /// The number of the purge's certificate, if this command ordered one.
    purge: Option<u64>,
    statuses: BTreeMap<String, u64>,
    requested_by: String,
}

impl Report {
    fn to_text(&self, dir: &Path) -> String {
        let mut lines = vec![format!("Digest: {} (verified)", self.digest)];
        let (gone, all) = (self.statuses.get("gone").copied().unwrap_or(0), self.statuses.values().sum::<u64>());
        lines.extend(self.purge.map(|number| format!("Purge {number} is complete: {gone} of {all} records deleted.")));
        lines.extend(self.statuses.iter().map(|(status, count)| format!("{count:>10} {status}")));
        if self.purge.is_none() && !self.requested_by.is_empty() {
            lines.push(format!("{} has requested the deletion.", self.requested_by));
        }
        if gone < all {
            lines.push(format!("{} lists the records that are not gone.", dir.join(REMAINING).display()));
        }
        lines.join("\n")
    }
}

pub(crate) async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let client = &globals.client_for(Function::RetentionManage)?;
    match command {
        Command::CheckHandover { dir } => {
            let report = check(client, &dir, &verified_digest(&dir)?).await?;
            globals.output.show(&report, |it| it.to_text(&dir))
        }
        Command::DeleteHandover(args) => delete(globals, client, args).await,
    }
}

async fn delete(globals: &Globals, client: &Client, args: Args) -> Result<(), CliError> {
    let Args { dir, withdraw, yes, wait, why: Why { reason, once } } = args;
    let digest = verified_digest(&dir)?;
    if !yes && !withdraw {
        note(check(client, &dir, &digest).await?.to_text(&dir));
        confirm("Permanently delete the handed-over records that are due, including those that you cannot see?")?;
    }
    let v1::CheckHandoverResponse { on, schedule_version, .. } =
        client.check_handover(v1::CheckHandoverRequest { digest: digest.clone(), records: Vec::new() }).await?;
    let request_id = once.id(client);
    let request = v1::DeleteHandoverRequest {
        request_id: request_id.clone(),
        digest: digest.clone(),
        schedule_version,
        on,
        withdraw,
        reason,
    };
    let answer = client.delete_handover(request).await?;
    if answer.change != "created" {
        return show_change(globals, answer, request_id, "the request is withdrawn".into());
    }
    let number = answer.version;
    note(format!("purge {number} has started; `portcullis record retention stop {number}` stops it"));
    let state = purge::watch(client, number, wait).await?.state;
    if state != "complete" {
        return Err(CliError::Failed(format!(
            "purge {number} is {state}; see `portcullis record retention check-handover`"
        )));
    }
    let report = Report { purge: Some(number), ..check(client, &dir, &digest).await? };
    globals.output.show(&report, |it| it.to_text(&dir))?;
    match report.statuses.get("due") {
        Some(count) => Err(CliError::Verification(format!("{count} records are due but were not deleted"))),
        None => Ok(()),
    }
}

/// Asks the cluster about every record of the handover, and lists those that are not gone.
async fn check(client: &Client, dir: &Path, digest: &str) -> Result<Report, CliError> {
    let (records, remaining) = (dir.join(RECORDS), dir.join(REMAINING));
    let (unread, unwritten) = (|error| CliError::path(&records, error), |error| CliError::path(&remaining, error));
    let mut input = BufReader::new(File::open(&records).map_err(unread)?);
    let output = File::options().create(true).write(true).truncate(true).mode(0o600).open(&remaining);
    let mut output = BufWriter::new(output.map_err(unwritten)?);
    let (mut report, mut last) = (Report { digest: digest.into(), ..Report::default() }, String::new());
    loop {
        let mut lines = Vec::<Line>::new();
        while lines.len() < PAGE_MAX
            && let Some(text) = read_line(&mut input).map_err(unread)?
        {
            let line: Line = serde_json::from_str(&text).map_err(|error| unread(error.into()))?;
            // The versions of a record are consecutive.
            if line.id != last {
                last.clone_from(&line.id);
                lines.push(line);
            }
        }
        let (is_last, ids) = (lines.len() < PAGE_MAX, Vec::from_iter(lines.iter().map(|line| line.id.clone())));
        let page = client.check_handover(v1::CheckHandoverRequest { digest: digest.into(), records: ids }).await?;
        for (line, status) in lines.into_iter().zip(page.statuses) {
            *report.statuses.entry(status.clone()).or_default() += 1;
            if status != "gone" {
                writeln!(output, "{}", serde_json::json!(Line { status, ..line })).map_err(unwritten)?;
            }
        }
        if is_last {
            output.flush().map_err(unwritten)?;
            return Ok(Report { requested_by: page.requested_by, ..report });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_report_counts_the_deleted_records_and_names_the_list_only_if_some_remain() {
        let text = |status: &str| {
            let statuses = BTreeMap::from([(status.to_string(), 4)]);
            Report { purge: Some(1), statuses, ..Report::default() }.to_text(Path::new("copy"))
        };
        let (kept, gone) = (text("within-term"), text("gone"));
        assert!(kept.contains("0 of 4 records deleted") && kept.contains(REMAINING), "{kept}");
        assert!(gone.contains("4 of 4 records deleted") && !gone.contains(REMAINING), "{gone}");
    }
}
