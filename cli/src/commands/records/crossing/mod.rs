//! `crossing`: recorded border crossings, newest first.

pub(crate) mod correct;

use cli_base::error::CliError;
use client::v1;
use lists::open_crossings_with;
use model::access::function::Function;
use model::base::limits::PAGE_MAX;

use super::load;
use super::lookout::change::Once;
use crate::context::Globals;
use crate::view::crossing::{Detail, Page};
use crate::view::record::Change;

/// The page size that fits a screen.
pub(crate) const PAGE_SHOWN: u32 = 20;

/// The commands about crossings.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// The crossings of a traveller, a document, a vehicle, a port or an encounter, newest first.
    List(Box<List>),
    /// Load the crossings of another system from a file.
    Load(load::Args),
    /// Show a crossing with its biometric references and photographs; `record image attach` adds a photograph.
    Get {
        /// The crossing's id.
        id: String,
    },
    /// Record where another system holds biometrics that were captured at a crossing.
    AddBiometric {
        /// The crossing's id.
        crossing: String,
        /// What was captured.
        #[arg(long, value_parser = ["face", "fingerprint", "iris"])]
        modality: String,
        /// The system that holds the capture, such as IDENT.
        #[arg(long, value_name = "CODE")]
        system: String,
        /// Its identifier there, at most 64 characters; never a template.
        #[arg(long, value_name = "ID")]
        reference: String,
        #[command(flatten)]
        once: Once,
    },
    /// Remove a biometric reference that was recorded in error.
    RemoveBiometric {
        /// The crossing's id.
        crossing: String,
        /// The reference's id, from `record crossing get`.
        biometric: String,
        #[command(flatten)]
        once: Once,
    },
}

/// Flags of `record crossing list`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct List {
    /// The number of a document that was shown.
    #[arg(long, value_name = "NO")]
    pub document: Option<String>,
    /// The plate of the vehicle, with its state or country before a colon, or alone.
    #[arg(long, value_name = "P")]
    pub plate: Option<String>,
    /// The traveller's whole name, in any order of its words.
    #[arg(long, value_name = "N", requires = "dob")]
    pub name: Option<String>,
    /// Date of birth, as given at the crossing.
    #[arg(long, aliases = ["birth-date", "birth_date"], value_name = "D", requires = "name")]
    pub dob: Option<String>,
    /// The port.
    #[arg(long, value_name = "PORT")]
    pub port: Option<String>,
    /// Only crossings in this encounter.
    #[arg(long, value_name = "ENCOUNTER")]
    pub encounter: Option<String>,
    #[command(flatten)]
    pub period: Period,
    /// Crossings per page.
    #[arg(long, value_name = "N", default_value_t = PAGE_SHOWN)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=PAGE_MAX as i64))]
    pub page_size: u32,
    /// Token from the previous page.
    #[arg(long, value_name = "TOKEN", default_value = "", hide_default_value = true)]
    pub page_token: String,
}

/// A time range, for crossings and queries.
#[derive(Debug, clap::Args)]
pub struct Period {
    /// At that time or later: YYYY-MM-DD, or RFC 3339.
    #[arg(long, value_name = "TIME")]
    pub from: Option<String>,
    /// Before that time.
    #[arg(long, value_name = "TIME")]
    pub to: Option<String>,
}

const HELP: &str = r#"Examples:
  portcullis record crossing list --document L898902C3
  portcullis record crossing list --name "Ann Lee" --dob 1970-01-02 --from 2026-11-01
  portcullis record crossing list --plate TX:ABC1234 --port 2404
All given filters must match. Enhanced licence and tribal card details are shown only at primary.
JSON: {"crossings":[{"id","encounter","at","port","lane","direction","mode","officer","name","birth_date","nationality",
"document","plate","conveyance","disposition","class_of_admission","referral","comment"}],"next_page_token","audit"}."#;

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::List(args) => list(globals, *args).await,
        Command::Load(args) => load::run_with(globals, args, open_crossings_with).await,
        Command::Get { id } => {
            let answer =
                globals.client_for(Function::QueryHistory)?.get_crossing(v1::GetCrossingRequest { id }).await?;
            globals.output.show(&Detail::from(answer), Detail::to_text)
        }
        Command::AddBiometric { crossing, modality, system, reference, once } => {
            let client = globals.client_for(Function::CrossingRecord)?;
            let request_id = once.id(&client);
            let message =
                v1::AddBiometricRequest { request_id: request_id.clone(), crossing, modality, system, reference };
            globals.output.show(&Change::new(client.add_biometric(message).await?, request_id), Change::to_text)
        }
        Command::RemoveBiometric { crossing, biometric, once } => {
            let client = globals.client_for(Function::CrossingRecord)?;
            let request_id = once.id(&client);
            let message = v1::RemoveBiometricRequest { request_id: request_id.clone(), crossing, biometric };
            globals.output.show(&Change::new(client.remove_biometric(message).await?, request_id), Change::to_text)
        }
    }
}

async fn list(globals: &Globals, args: List) -> Result<(), CliError> {
    let List { document, plate, name, dob, port, encounter, period, page_size, page_token } = args;
    let message = v1::CrossingsRequest {
        document: document.unwrap_or_default(),
        plate: plate.unwrap_or_default(),
        name: name.unwrap_or_default(),
        birth_date: dob.unwrap_or_default(),
        port: port.unwrap_or_default(),
        encounter: encounter.unwrap_or_default(),
        from: period.from.unwrap_or_default(),
        to: period.to.unwrap_or_default(),
        page_size,
        page_token,
    };
    let page = Page::from(globals.client_for(Function::QueryHistory)?.crossings(message).await?);
    globals.output.show(&page, Page::to_text)
}
