//! `primary dispose --doubted-chip`: gives secondary the photograph in a doubted chip.
//!
//! A decision's answer does not say what the chip's check found, and a lane's officer may not read the inspection. So
//! `primary inspect` applies the rule, and names the flag to give.

use clap::{Arg, ArgAction, ArgMatches};
use cli_base::error::CliError;
use cli_base::files::read_up_to;
use cli_base::output::note;
use client::faces::{chip_attachment, is_chip_doubted};
use client::v1;
use model::access::function::Function;
use model::records::record::RecordKind;

use super::scans::split_position;
use crate::context::Globals;

const FLAG: &str = "doubted-chip";

/// The values of `--doubted-chip`: pairs of a traveller's position and the path of their chip's data group 2.
#[derive(Debug, Default)]
pub(crate) struct DoubtedChips(Vec<(u32, String)>);

impl DoubtedChips {
    pub fn definition() -> Arg {
        let help = "DG2 of traveller N's chip, if `primary inspect` doubted it (repeatable); a referral keeps its \
                    photograph for secondary";
        Arg::new(FLAG).long(FLAG).value_name("[N=]FILE").action(ArgAction::Append).help(help)
    }

    pub fn of(matches: &ArgMatches) -> Self {
        let values = matches.get_many::<String>(FLAG).into_iter().flatten().map(|value| split_position(value));
        Self(values.map(|(traveller, file)| (traveller, file.to_owned())).collect())
    }

    /// Attaches the photographs of those who were referred, and says on stderr what became of each. The decision is
    /// already recorded, so nothing here is an error.
    pub async fn keep(&self, globals: &Globals, encounter: &str, request_id: &str, recorded: &v1::DisposeResponse) {
        let repeat = format!("repeat this command within 24 hours with --request-id {request_id}");
        let otherwise = "Otherwise secondary must read the chip again.";
        for (traveller, file) in &self.0 {
            let kept = match referring_crossing(recorded, *traveller) {
                None => Err("Only a referral keeps it, and this traveller was not referred.".to_owned()),
                // One of the files is probably a companion's.
                Some(_) if self.0.iter().filter(|(other, _)| other == traveller).count() > 1 => Err(format!(
                    "--{FLAG} names this traveller more than once. Give each file its N=, and {repeat}. {otherwise}"
                )),
                Some(_) if recorded.pending => {
                    Err(format!("The decision is pending. Once it is delivered, {repeat}. {otherwise}"))
                }
                Some(crossing) => attach(globals, encounter, crossing, file).await.map_err(|error| {
                    format!("{}. The decision stands. To try again, {repeat}. {otherwise}", cause(error))
                }),
            };
            match kept {
                Ok(()) => note(format!("traveller {traveller}: secondary has the chip's photograph")),
                Err(why) => note(format!("warning: traveller {traveller}: the chip's photograph was not kept. {why}")),
            }
        }
    }
}

/// A line for each doubted chip, with the flag that keeps its photograph. `files` has each traveller's data group 2.
pub(super) fn reminders(files: &[(u32, &str)], answer: &v1::InspectResponse) -> Vec<String> {
    let doubted = files.iter().filter(|(traveller, _)| at(&answer.travellers, *traveller).is_some_and(is_chip_doubted));
    let line = |(traveller, file): &(u32, &str)| {
        format!(
            "traveller {traveller}: the chip is in doubt. If you refer, give `primary dispose` --{FLAG} \
             {traveller}={file}, so that secondary gets its photograph."
        )
    };
    doubted.map(line).collect()
}

/// The element for a traveller, counted from 1.
fn at<T>(all: &[T], traveller: u32) -> Option<&T> {
    all.get((traveller as usize).checked_sub(1)?)
}

fn referring_crossing(recorded: &v1::DisposeResponse, traveller: u32) -> Option<&str> {
    let is_referred =
        recorded.cases.iter().any(|it| it.traveller == traveller && it.kind == RecordKind::Secondary.code());
    at(&recorded.crossings, traveller).filter(|_| is_referred).map(String::as_str)
}

async fn attach(globals: &Globals, encounter: &str, crossing: &str, file: &str) -> Result<(), CliError> {
    let dg2 = read_up_to(file, emrtd::MAX_DATA_GROUP_BYTES as u64).map_err(|error| CliError::io(file, error))?;
    let request = v1::PhotographsRequest { encounter: encounter.into(), dg2, ..Default::default() };
    let found = globals.client_for(Function::PrimaryQuery)?.photographs(request).await?;
    let attachment = chip_attachment(crossing, found).map_err(CliError::Failed)?;
    globals.client_for(Function::CrossingRecord)?.attach_image(attachment).await?;
    Ok(())
}

/// Leaves out the attachment's own request id: a decision that was repeated with it would be recorded twice.
fn cause(error: CliError) -> String {
    let text = match error {
        CliError::Client(error) => error.text,
        other => other.to_string(),
    };
    text.trim_end_matches('.').to_owned()
}
