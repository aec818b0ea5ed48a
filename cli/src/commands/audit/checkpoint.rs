//! `audit checkpoint`: the log's published checkpoints.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;
use model::audit::checkpoint::Checkpoint;
use model::audit::note::Note;
use model::base::ids::GroupId;
use serde::Serialize;
use verify::hex;

use super::trust::chosen_policy;
use crate::context::Globals;

#[derive(Serialize)]
struct Published {
    group: String,
    year: u32,
    /// The log's public key in that year, for policies and witnesses.
    key: String,
    latest: Option<Shown>,
    /// The newest that a witness cosigned.
    witnessed: Option<Shown>,
    /// The size at which the replicas were found to have diverged.
    split_at: Option<u64>,
    /// The years with events. All but the newest are closed, and their checkpoints are final.
    years: Vec<u32>,
}

#[derive(Serialize)]
struct Shown {
    size: u64,
    root: String,
    /// The names of the signing keys. Only a policy says whether to trust them.
    signed_by: Vec<String>,
    /// Whether the policy, if any, trusts it.
    #[serde(skip_serializing_if = "Option::is_none")]
    believed: Option<bool>,
    note: String,
}

pub async fn run(
    globals: &Globals,
    group: Option<GroupId>,
    year: Option<u16>,
    policy_path: Option<&std::path::Path>,
) -> Result<(), CliError> {
    let trust = chosen_policy(globals, policy_path)?;
    let client = globals.client_for(Function::AuditRead)?;
    let group = super::one_group(&client, group).await?;
    let answer =
        client.published(v1::PublishedRequest { group: group.to_string(), year: year.map_or(0, u32::from) }).await?;
    let shown = |text: String| -> Result<Option<Shown>, CliError> {
        if text.is_empty() {
            return Ok(None);
        }
        let wrong = |reason: String| CliError::Verification(format!("the checkpoint of {group}: {reason}"));
        let note = Note::parse(text.as_bytes()).map_err(|error| wrong(error.to_string()))?;
        let checkpoint = Checkpoint::parse(&note.text).map_err(|error| wrong(error.to_string()))?;
        let believed = trust.as_ref().map(|trust| trust.check(&note).is_ok());
        let signed_by = note.signatures.iter().map(|signature| signature.name.clone()).collect();
        Ok(Some(Shown { size: checkpoint.size, root: hex(&checkpoint.root), signed_by, believed, note: text }))
    };
    let published = Published {
        group: answer.group,
        year: answer.year,
        key: answer.key,
        latest: shown(answer.latest)?,
        witnessed: shown(answer.witnessed)?,
        split_at: answer.split_at,
        years: answer.years,
    };
    globals.output.show(&published, Published::to_text)
}

impl Published {
    fn to_text(&self) -> String {
        let mut text = format!("{}: key {}\n", self.group, self.key);
        let closed = self.years.last().is_some_and(|newest| *newest > self.year);
        let newest = if closed { "final" } else { "newest" };
        for (what, shown) in [(newest, &self.latest), ("witnessed", &self.witnessed)] {
            text.push_str(&match shown {
                None => format!("\n{what}: none yet\n"),
                Some(shown) => {
                    let believed = match shown.believed {
                        None => "",
                        Some(true) => ", trusted by the policy",
                        Some(false) => ", NOT trusted by the policy",
                    };
                    format!("\n{what}: {} leaves{believed}\n{}", shown.size, shown.note)
                }
            });
        }
        if let Some(size) = self.split_at {
            text.push_str(&format!(
                "\nSPLIT at {size} leaves: the replicas have diverged, and the log accepts no more events.\n"
            ));
        }
        if let [_, _, ..] = &self.years[..] {
            let years: Vec<String> = self.years.iter().map(u32::to_string).collect();
            text.push_str(&format!("\nYears: {}; `--year` shows another one.\n", years.join(", ")));
        }
        text
    }
}
