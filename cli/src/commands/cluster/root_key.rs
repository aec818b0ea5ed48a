//! `root-key`: the key that encrypts all other keys.

use std::path::PathBuf;

use channel::root_key;
use cli_base::error::CliError;
use cli_base::files::write_secret;
use cli_base::system::SystemEntropy;
use model::base::time::Entropy;
use model::keys::root_key::{RootKeys, Secret};

use crate::context::Globals;

pub const HELP: &str = "\
All nodes use the same key file. Its root key wraps the data encryption keys, and the file also holds the secret for
number search tokens. Keep a copy separate from data backups.

The file is either plaintext, readable only by its owner, or encrypted by a key service and unusable without it. A
node contacts the service once at startup, through the socket of a local Kubernetes KMS v2 plugin. Plugins exist for
cloud key services, Vault and PKCS#11 tokens.

To rotate the root key, add a new key to the file, restart every node with it and run `cluster rotate-root`. When
`cluster keys` shows that the old keys are unused, drop them from the file and restart the nodes.

Examples:
  portcullis key root-key create --out cluster.key
  portcullis key root-key create --out cluster.key --key-service /run/kms/plugin.sock
  portcullis key root-key keep cluster.key --out kept.key --key-service /run/kms/plugin.sock
  portcullis key root-key replace cluster.key --out both.key
  portcullis key root-key forget both.key --out newer.key
  portcullis-node --key-file kept.key --key-service /run/kms/plugin.sock ...";

/// The root key commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Generate a root key.
    Create {
        /// Output file; never overwritten.
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        /// Encrypt the key with this key service.
        #[arg(long, value_name = "SOCKET")]
        key_service: Option<PathBuf>,
    },
    /// Encrypt a key file with a key service, or re-encrypt it with the service's latest key.
    Keep {
        /// Key file, in plaintext or encrypted by the same service.
        file: PathBuf,
        /// Output file; never overwritten.
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        #[arg(long, value_name = "SOCKET")]
        key_service: PathBuf,
    },
    /// Add a newer root key to those of a file.
    Replace(Change),
    /// Drop all but the newest root key. Destroy the old file: it can decrypt earlier copies of the data.
    Forget(Change),
}

/// The input and output files.
#[derive(Debug, clap::Args)]
pub struct Change {
    /// A key file of the cluster.
    file: PathBuf,
    /// Output file; never overwritten.
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Key service that protects both the input and output files.
    #[arg(long, value_name = "SOCKET")]
    key_service: Option<PathBuf>,
}

pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let failed = |error: root_key::RootKeyError| CliError::io("root key", std::io::Error::other(error.to_string()));
    let (keys, out, service) = match command {
        Command::Create { out, key_service } => (RootKeys::first(*random_key()?), out, key_service),
        Command::Keep { file, out, key_service } => {
            (root_key::read(&file, Some(&key_service)).await.map_err(failed)?, out, Some(key_service))
        }
        Command::Replace(Change { file, out, key_service }) => {
            let keys = root_key::read(&file, key_service.as_deref()).await.map_err(failed)?;
            (keys.followed_by(*random_key()?)?, out, key_service)
        }
        Command::Forget(Change { file, out, key_service }) => {
            (root_key::read(&file, key_service.as_deref()).await.map_err(failed)?.alone(), out, key_service)
        }
    };
    match &service {
        None => write_secret(&out, &root_key::in_the_open(&keys).map_err(failed)?)?,
        Some(socket) => {
            write_secret(&out, &(root_key::kept_by(&keys, socket, root_key::DEADLINE).await.map_err(failed)? + "\n"))?
        }
    }
    let ids: Vec<u32> = keys.ids().collect();
    let summary = serde_json::json!({ "file": out, "kept_by_service": service.is_some(), "keys": ids });
    globals.output.show(&summary, |_| {
        let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
        let (file, ids) = (out.display(), ids.join(" and "));
        match service {
            None => format!("{file} holds root key {ids}, the newest in plaintext: keep it private"),
            Some(_) => format!("{file} holds root key {ids} and can be used only with the key service"),
        }
    })
}

fn random_key() -> Result<Secret, CliError> {
    let mut key = Secret::default();
    SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?.fill(&mut *key);
    Ok(key)
}
