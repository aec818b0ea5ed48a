//! The carrier's side: `manifest submit` and `manifest updates`.

use std::path::PathBuf;

use arrivals::Acknowledgement;
use cli_base::error::CliError;
use cli_base::output::note;
use client::v1;
use lists::TableOptions;
use model::access::function::Function;

use super::{list, print, read_file, read_notice};
use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::view::manifest as view;

#[derive(Debug, clap::Args)]
#[command(
    after_help = "The exit code is 1 if all or part of the file is unreadable. Boarding results do not change it."
)]
pub struct Args {
    /// PAXLST, PNRGOV, eNOAD, eAPIS, or with --mode a table in CSV or xlsx; `-` for the standard input.
    file: PathBuf,
    /// Write the answer to this file: CUSRES, or XML for eNOAD and eAPIS.
    #[arg(long, visible_alias = "answer", value_name = "FILE", conflicts_with = "mode")]
    cusres: Option<PathBuf>,
    #[command(flatten)]
    once: Once,
    #[command(flatten)]
    table: TableOptions,
    #[command(flatten)]
    journey: Journey,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "The journey of a table")]
struct Journey {
    /// Mode of transport.
    #[arg(long, value_parser = ["bus", "rail", "sea", "air"], requires_all = ["number", "departure"])]
    mode: Option<String>,
    /// Service number or vessel name.
    #[arg(long, requires = "mode")]
    number: Option<String>,
    /// The operator's code.
    #[arg(long, requires = "mode")]
    carrier: Option<String>,
    /// Place of departure.
    #[arg(long, value_name = "PLACE", requires = "mode")]
    origin: Option<String>,
    /// Place of arrival.
    #[arg(long, value_name = "PLACE", requires = "mode")]
    destination: Option<String>,
    /// Local time: YYYY-MM-DD or YYYY-MM-DDTHH:MM.
    #[arg(long, value_name = "TIME", requires = "mode")]
    departure: Option<String>,
    /// Local time of arrival.
    #[arg(long, value_name = "TIME", requires = "mode")]
    arrival: Option<String>,
    /// What the rows mean [default: list].
    #[arg(long, requires = "mode")]
    #[arg(value_parser = ["list", "change", "reservations", "cancel", "cancel-journey", "close", "close-on-board", "close-not-on-board"])]
    action: Option<String>,
    /// Your name for this list, such as crew.
    #[arg(long, requires = "mode")]
    reference: Option<String>,
    /// A list replaces lower revisions with the same reference.
    #[arg(long, value_name = "N", requires = "reference")]
    revision: Option<u32>,
}

impl Journey {
    fn with(self, travellers: Vec<v1::ManifestTraveller>) -> v1::Manifest {
        let Self { mode, number, carrier, origin, destination, departure, arrival, action, reference, revision } = self;
        let [mode, number, carrier, origin, destination, departure, arrival, action, reference] =
            [mode, number, carrier, origin, destination, departure, arrival, action, reference]
                .map(Option::unwrap_or_default);
        let journey = Some(v1::Journey { mode, carrier, number, origin, destination, departure, arrival });
        v1::Manifest { journey, action, travellers, reference, revision: revision.unwrap_or(0), ..Default::default() }
    }
}

pub async fn run(globals: &Globals, Args { file, cusres, once, table, journey }: Args) -> Result<(), CliError> {
    if cusres.as_ref().is_some_and(|cusres| cli_base::files::is_same_file(cusres, &file)) {
        return Err(CliError::flag("--cusres", "would overwrite the manifest"));
    }
    let (bytes, name) = (read_file(&file)?, file.display().to_string());
    let (mut request, mut warnings) = (v1::SubmitManifestRequest::default(), Vec::new());
    let notice = read_notice(&name, &bytes)?;
    let notice_id = notice.as_ref().map(|it| it.id.clone());
    let is_message = notice.is_some() || edifact::is_edifact(&bytes);
    match ((!is_message).then(|| list::read(&bytes, &table)), journey.mode.is_some()) {
        (None, true) if notice.is_some() => {
            return Err(CliError::flag("--mode", "is for tables; a notice names its own journey"));
        }
        (None, true) => return Err(CliError::flag("--mode", "is for tables; an EDIFACT message names its own flight")),
        (Some(Ok(_)), false) => return Err(CliError::flag(&name, "a table needs --mode, --number and --departure")),
        (Some(Err(error)), true) => return Err(CliError::flag(&name, error)),
        (Some(Ok(list)), true) => {
            note(&list.columns);
            warnings = list.warnings;
            request.manifest =
                Some(journey.with(list.travellers.into_iter().map(|(_, traveller)| traveller).collect()));
        }
        (_, false) => match notice {
            Some(notice) => {
                warnings.clone_from(&notice.warnings);
                request.manifest = Some(notice.into_manifest());
            }
            // Even what is unreadable is sent: the cluster keeps it in the quarantine.
            None => request.edifact = bytes,
        },
    }
    let client = globals.client_for(Function::ManifestSubmit)?;
    request.request_id = once.id(&client);
    let action = request.manifest.as_ref().map(|it| it.action.clone()).unwrap_or_default();
    let mut answer = client.submit_manifest(request).await?;
    answer.warnings.extend(warnings);
    if let Some(path) = cusres {
        let acknowledgement = notice_id.map(|id| Acknowledgement::accepting(id, &answer).to_xml());
        cli_base::files::write_atomically(&path, acknowledgement.as_ref().unwrap_or(&answer.cusres).as_bytes())?;
    }
    print(globals, &answer, |it| view::submitted_as(&action, it))?;
    match answer.quarantined.as_str() {
        "" => Ok(()),
        id => Err(CliError::Failed(format!("{name}: quarantined as {id}: {}", answer.error))),
    }
}

pub async fn updates(globals: &Globals, acknowledge: bool) -> Result<(), CliError> {
    let client = globals.client_for(Function::ManifestSubmit)?;
    let page = client.boarding_updates(v1::BoardingUpdatesRequest::default()).await?;
    print(globals, &page, view::updates)?;
    if acknowledge && !page.updates.is_empty() {
        let ids = page.updates.into_iter().map(|update| update.id).collect();
        client.acknowledge_boarding(v1::AcknowledgeBoardingRequest { ids }).await?;
    }
    Ok(())
}
