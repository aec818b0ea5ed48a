//! `api-key`: keys with which partner systems call a portal.

use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::system::{SystemClock, SystemEntropy};
use client::source_ids::KEY_SUFFIX;
use client::{Client, convert, v1};
use model::access::api_key::{digest_of, generate};
use model::access::function::Function;
use model::base::ids::to_hex;
use model::base::time::Clock;
use serde::Serialize;

use crate::context::Globals;
use crate::view::people::Page;
use crate::view::record::Change;

const PAGES_MAX: usize = 1_000;

const HELP: &str = "\
A key acts as one system of an active interconnection agreement (`access agreement draft --kind isa`), which decides what it
may do. The cluster stores only the key's SHA-256, which is also its ID. Needs agreement-approve and feature level 7.

Example:
  portcullis partner api-key issue TSA vetting >tsa.key";

/// The commands about API keys.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Issue a key and print it, once.
    Issue {
        /// The partner agency.
        agency: String,
        /// The system, as the agreement names it.
        system: String,
        /// The purpose to record with requests that name none.
        #[arg(long, default_value = "vetting")]
        purpose: String,
        /// YYYY-MM-DD or a time, within two years [default: in one year].
        #[arg(long, value_name = "T")]
        expires: Option<String>,
    },
    /// Revoke a key immediately.
    Revoke {
        /// The key's ID, from `partner api-key list`.
        sha256: String,
    },
    /// List all keys with their state.
    List,
}

#[derive(Serialize)]
struct Issued {
    api_key: String,
    sha256: String,
    expires: String,
}

fn key_line(key: &v1::ApiKeyInfo) -> String {
    format!("{}  {:<7}  expires {}  {} {}", key.sha256, key.state, key.expires, key.agency, key.system)
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    run_with(globals, command, false).await
}

/// As [`run`], with the value of `issue --source-ids`.
pub(crate) async fn run_with(globals: &Globals, command: Command, source_ids: bool) -> Result<(), CliError> {
    let client = globals.client_for(Function::AgreementApprove)?;
    let request_id = client.new_request_id().to_string();
    match command {
        Command::Issue { agency, system, purpose, expires } => {
            let mut api_key = generate(&SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?);
            api_key.extend(source_ids.then_some(KEY_SUFFIX));
            let sha256 = to_hex(&digest_of(&api_key));
            let expires = expires.unwrap_or_else(|| SystemClock.now().years_later(1).rfc3339_seconds());
            let request =
                v1::IssueApiKeyRequest { request_id, sha256: sha256.clone(), agency, system, purpose, expires };
            let expires = convert::api_keys::terms_from(&request)?.expires.rfc3339_seconds();
            client.issue_api_key(request).await?;
            note(format!("issued {sha256}, valid until {expires}; store the key now, it cannot be shown again"));
            globals.output.show(&Issued { api_key, sha256, expires }, |issued| issued.api_key.clone())
        }
        Command::Revoke { sha256 } => {
            // Checked here, so that a key given by mistake never reaches the audit log.
            convert::api_keys::digest_from("sha256", &sha256)?;
            let request = v1::RevokeApiKeyRequest { request_id: request_id.clone(), sha256: sha256.clone() };
            let change = Change::new(client.revoke_api_key(request).await?, request_id);
            globals.output.show(&change, |_| format!("revoked {sha256}"))
        }
        Command::List => {
            let page = Page::new(all_keys(&client).await?, String::new(), None);
            globals.output.show(&page, |page| page.to_text(key_line))
        }
    }
}

/// The keys of all pages.
pub(crate) async fn all_keys(client: &Client) -> Result<Vec<v1::ApiKeyInfo>, CliError> {
    let (mut keys, mut page_token) = (Vec::new(), String::new());
    for _ in 0..PAGES_MAX {
        let page = client.list_api_keys(v1::ListApiKeysRequest { page_token }).await?;
        keys.extend(page.keys);
        page_token = page.next_page_token;
        if page_token.is_empty() {
            return Ok(keys);
        }
    }
    Err(CliError::Failed(format!("there are more than {PAGES_MAX} pages of API keys")))
}
