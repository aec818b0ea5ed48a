//! `signing-key`: the key with which a user signs grants of privileges.

use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::system::SystemEntropy;
use model::access::people::signing::key_name;
use model::audit::note::SignatureKind;
use model::base::ids::{ClusterId, UserId};
use serde::Serialize;

use crate::context::Globals;
use crate::signing_key::open;

pub const HELP: &str = "\
Approvals, grants, reinstatements and changes to agencies, roles, agreements, memoranda or access policies are
signed with a personal key that no node holds. Create the key, set \"signing_key\" in your context to its file, and
read the printed public key to your control officer in person or by telephone. The officer registers it, replacing
any earlier key.

Examples:
  portcullis account signing-key ~/officer.key
  portcullis user signing-key officer --key portcullis://cluster/...      (your control officer)";

/// Flags of `signing-key`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Private key file, readable only by you; created if missing.
    pub file: PathBuf,
    /// The cluster's id [default: that of your certificate].
    #[arg(long, value_name = "HEX")]
    pub cluster: Option<ClusterId>,
}

#[derive(Serialize)]
struct Shown {
    file: PathBuf,
    key: String,
}

/// Creates or reads the key, and prints its public half.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let context = globals.acting()?;
    let missing = || CliError::flag("--cluster", "is missing: your context has no certificate that names a cluster");
    let cluster = match args.cluster {
        Some(cluster) => cluster,
        None => context.cluster()?.ok_or_else(missing)?,
    };
    let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
    let name = key_name(cluster, &UserId::new(&context.user)?);
    let key = open(&args.file, &name, SignatureKind::Log, &entropy)?.verifier().to_string();
    globals.output.show(&Shown { file: args.file, key }, |shown| shown.key.clone())
}
