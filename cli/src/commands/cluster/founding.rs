//! `founding`: the first accounts of a cluster.

use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::files::{write_atomically, write_secret};
use cli_base::system::SystemEntropy;
use model::access::people::Ceremony;
use model::base::ids::to_hex;
use model::base::time::Entropy;
use serde::Serialize;

use crate::context::Globals;
use crate::founding::{FORM, Founding};

pub const HELP: &str = "\
A new cluster has no accounts, and creating the first ones requires its one-time secret. The nodes get only a digest of
the secret. `access founding hold` signs the bootstrap request with the secret and never sends it. The bootstrap is audited.

Examples:
  portcullis access founding secret --secret founding.secret --digest founding.digest
  portcullis-node --initial-members ... --founding-file founding.digest ...
  portcullis access founding hold --secret founding.secret --founders founders.json";

/// The steps.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Generate the one-time secret and the digest to start the nodes with.
    Secret {
        /// Output file for the secret, readable only by its owner.
        #[arg(long, value_name = "FILE")]
        secret: PathBuf,
        /// Output file for the digest, for the nodes' --founding-file.
        #[arg(long, value_name = "FILE")]
        digest: PathBuf,
    },
    /// Bootstrap the cluster: create the operating agency, its roles and its first accounts.
    #[command(after_help = FORM)]
    Hold {
        #[arg(long, value_name = "FILE")]
        secret: PathBuf,
        /// The first accounts (JSON; see below).
        #[arg(long, value_name = "FILE")]
        founders: PathBuf,
    },
}

#[derive(Serialize)]
struct Held {
    agency: String,
    founders: Vec<String>,
}

pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Secret { secret, digest } => {
            let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
            make_secret(&secret, &digest, &entropy)?;
            globals.output.show(&serde_json::json!({ "secret": secret, "digest": digest }), |_| {
                format!(
                    "{} is for the operator who bootstraps the cluster, {} for the nodes",
                    secret.display(),
                    digest.display()
                )
            })
        }
        Command::Hold { secret, founders } => {
            let founding = Founding::read(&founders)?;
            let secret_text = cli_base::files::read_text(&secret).map_err(|error| CliError::path(&secret, error))?;
            globals.client()?.found(founding.to_message()?, secret_text.trim().as_bytes()).await?;
            let held = Held {
                agency: founding.agency.id,
                founders: founding.founders.into_iter().map(|founder| founder.user).collect(),
            };
            globals.output.show(&held, |held| {
                format!(
                    "{} has its first accounts: {}; the secret is no longer valid",
                    held.agency,
                    held.founders.join(", ")
                )
            })
        }
    }
}

/// Generates the one-time bootstrap secret, and writes it and its digest to the two files.
pub fn make_secret(secret: &std::path::Path, digest: &std::path::Path, entropy: &dyn Entropy) -> Result<(), CliError> {
    let mut random_bytes = [0; 32];
    entropy.fill(&mut random_bytes);
    let text = to_hex(&random_bytes);
    write_secret(secret, &(text.clone() + "\n"))?;
    write_atomically(digest, (to_hex(&Ceremony::signed(text.as_bytes()).digest) + "\n").as_bytes())
}
