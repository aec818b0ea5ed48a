//! `manifest quarantine`: messages that could not be read.

use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::output::note;
use client::v1;
use model::access::function::Function;

use super::{Paging, print, read_file};
use crate::context::Globals;
use crate::view::manifest as view;

#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    step: Option<Step>,
    #[command(flatten)]
    paging: Paging,
}

#[derive(Debug, clap::Subcommand)]
enum Step {
    /// Print a message.
    Show {
        /// Its ID in the quarantine.
        id: String,
        /// Save its exact bytes in this new file instead.
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Submit a message for its sender, who gets the results as updates.
    Resubmit {
        /// Its ID in the quarantine.
        id: String,
        /// The corrected message [default: the message as received].
        file: Option<PathBuf>,
    },
    /// Delete a message without screening it.
    Dismiss {
        /// Its ID in the quarantine.
        id: String,
        /// Why, for the audit log.
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

pub async fn run(globals: &Globals, Args { step, paging }: Args) -> Result<(), CliError> {
    let reads = matches!(step, None | Some(Step::Show { .. }));
    let client = globals.client_for(if reads { Function::ManifestView } else { Function::ManifestSubmit })?;
    match step {
        None => {
            let request = v1::ListQuarantineRequest { page_size: paging.page_size, page_token: paging.page_token };
            print(globals, &client.list_quarantine(request).await?, view::quarantine)
        }
        Some(Step::Show { id, out }) => {
            let mut answer = client.get_quarantined(v1::GetQuarantinedRequest { id }).await?;
            if let Some(path) = out {
                cli_base::files::write_secret(&path, std::mem::take(&mut answer.edifact))?;
                note(format!("saved {}", path.display()));
            }
            print(globals, &answer, view::quarantined)
        }
        Some(Step::Resubmit { id, file }) => {
            let edifact = file.as_deref().map(read_file).transpose()?.unwrap_or_default();
            let answer = client.resubmit_quarantined(v1::ResubmitQuarantinedRequest { id, edifact }).await?;
            print(globals, &answer, view::submitted)
        }
        Some(Step::Dismiss { id, reason }) => {
            let answer = client.dismiss_quarantined(v1::DismissQuarantinedRequest { id, reason }).await?;
            print(globals, &answer, |_| "dismissed".into())
        }
    }
}
