//! `partner`: query partner systems, read their answers and have a hit confirmed.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;

use super::answers::{Follower, request_of};
use crate::commands::records::lookout::change::Once;
use crate::commands::screening::zone;
use crate::context::Globals;
use crate::view::partners::Federated;

const HELP: &str = r#"`ask`, `show` and `confirm` need ncic-query. `screen`, `primary inspect` and `lane` ask all partners except III by themselves.
Their JSON: {"id","outcome","pending","partners":[{"partner","status","detail","hits":[]}],"unchecked":[],"expires_at","audit"}.
"outcome" is hit, pending, incomplete or clear."#;

/// The commands about federated queries.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Query partners only, without the local records.
    Ask(Box<Ask>),
    /// Show the answers to one of your queries; they are kept for four hours.
    Show {
        /// The query.
        id: String,
    },
    /// Ask the agency that holds a record to confirm a hit; `show` has its answer.
    Confirm {
        /// The query.
        id: String,
        /// The partner that returned the hit.
        partner: String,
        /// The partner's record number.
        record: String,
        /// The answer is due in 10 minutes (urgent) or an hour (routine).
        #[arg(long, value_parser = ["urgent", "routine"], default_value = "urgent")]
        priority: String,
        #[command(flatten)]
        once: Once,
    },
}

/// Flags of `partner ask`.
#[derive(Debug, clap::Args)]
pub struct Ask {
    /// Name.
    #[arg(long, value_name = "N")]
    name: Option<String>,
    /// Date of birth.
    #[arg(long, alias = "birth-date", value_name = "D")]
    dob: Option<String>,
    /// Country by ISO 3166-1 code or English name.
    #[arg(long, value_name = "C")]
    nationality: Option<String>,
    /// Document, as [KIND:]NUMBER[:COUNTRY].
    #[arg(long, value_name = "NO")]
    document: Option<String>,
    /// Machine readable zone: a file, `-` for the standard input, or the text.
    #[arg(long, value_name = "FILE|-|TEXT")]
    mrz: Option<String>,
    /// Plate of a vehicle.
    #[arg(long, value_name = "P")]
    plate: Option<String>,
    /// VIN or other registration.
    #[arg(long, value_name = "NO")]
    registration: Option<String>,
    /// Only this partner (repeatable).
    #[arg(long, value_name = "INTERFACE")]
    partner: Vec<String>,
    /// Also ask III for criminal history, with this purpose code, such as C.
    #[arg(long, value_name = "LETTER", requires = "reason")]
    purpose_code: Option<String>,
    /// Why III is asked.
    #[arg(long, value_name = "TEXT", requires = "purpose_code")]
    reason: Option<String>,
}

impl Ask {
    fn into_request(self) -> Result<v1::AskPartnersRequest, CliError> {
        let query = v1::ScreenRequest {
            name: self.name.unwrap_or_default(),
            birth_date: self.dob.unwrap_or_default(),
            nationality: self.nationality.unwrap_or_default(),
            document: self.document.unwrap_or_default(),
            mrz: self.mrz.as_deref().map(zone::text_of).transpose()?.unwrap_or_default(),
            plate: self.plate.unwrap_or_default(),
            registration: self.registration.unwrap_or_default(),
            ..Default::default()
        };
        let (purpose_code, reason) = (self.purpose_code.unwrap_or_default(), self.reason.unwrap_or_default());
        Ok(v1::AskPartnersRequest { partners: self.partner, purpose_code, reason, ..request_of(query) })
    }
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let client = globals.client_for(Function::NcicQuery)?;
    let id = match command {
        Command::Ask(args) => client.ask_partners(args.into_request()?).await?.id,
        Command::Show { id } => id,
        Command::Confirm { id, partner, record: reference, priority, once } => {
            let request = v1::ConfirmHitRequest { request_id: once.id(&client), id, partner, reference, priority };
            client.confirm_partner_hit(request).await?.id
        }
    };
    let mut follower = Follower::new(globals.output, Federated::default());
    follower.follow(&client, id).await?;
    follower.conclude(&follower.result, follower.result.head())
}

/// `access personnel verify`.
pub async fn verify(globals: &Globals, user: String) -> Result<(), CliError> {
    let client = globals.client_for(Function::StandingRecord)?;
    let id = client.ask_personnel(v1::AskPersonnelRequest { user: user.clone(), ..Default::default() }).await?.id;
    let filed = client.record_verification(v1::RecordVerificationRequest { id, ..Default::default() }).await?;
    let difference = filed.warnings.first().map(|it| &it.text);
    let result = serde_json::json!({ "user": user, "agrees": difference.is_none(), "difference": difference, "version": filed.version });
    globals.output.show(&result, |_| match difference {
        None => format!("verified the investigation of {user}"),
        Some(text) => format!("{text}.\nAccess is unchanged. Correct the account with `portcullis user standing`."),
    })
}
