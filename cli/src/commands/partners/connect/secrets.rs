//! The secrets of a new connection. They are made here, and the cluster learns only the digest of the key.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::{read_text, write_secret};
use model::access::api_key::generate;
use model::access::interface::{Declaration, QueryProtocol, Transport};
use model::base::ids::to_hex;
use model::base::time::Entropy;

// The extensions of the gateway's files.
const KEY: &str = "key";
const TOKEN: &str = "token";
pub(super) const INBOUND_TOKEN: &str = "inbound-token";

pub(super) struct Secrets {
    pub(super) key: String,
    /// What the partner sends to the gateway.
    pub(super) inbound_token: Option<String>,
    /// What the gateway sends to the partner.
    pub(super) token: Option<String>,
}

/// The first secret in a file.
pub(super) fn read_secret(path: &Path) -> Result<String, CliError> {
    let text = read_text(path).map_err(|error| CliError::path(path, error))?;
    let first = text.trim_start_matches('\u{feff}').trim_start().lines().next().unwrap_or_default().trim();
    if first.is_empty() || !first.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(CliError::Usage(format!("{}: must hold one line of ASCII without spaces", path.display())));
    }
    Ok(first.to_string())
}

impl Secrets {
    /// `token_file` holds a token that the partner has issued.
    pub(super) fn new(
        declaration: Option<&Declaration>,
        token_file: Option<&Path>,
        entropy: &dyn Entropy,
    ) -> Result<Self, CliError> {
        let https = declaration.filter(|it| it.transport == Transport::Https);
        let posts = https.is_some_and(|it| !it.address.is_empty());
        let is_cluster = https.and_then(|it| it.query).is_some_and(|it| it.protocol == QueryProtocol::Portcullis);
        let random_token = || to_hex(&[entropy.sixteen(), entropy.sixteen()].concat());
        let token = match token_file {
            Some(_) if !posts => return Err(CliError::flag("--token-file", "needs the partner's URL in --address")),
            Some(path) => Some(read_secret(path)?),
            None if is_cluster => return Err(CliError::flag("--token-file", "must hold the other cluster's API key")),
            None => posts.then(random_token),
        };
        let inbound_token = https.is_some_and(|it| !it.inbound.is_empty()).then(random_token);
        Ok(Self { key: generate(entropy), inbound_token, token })
    }

    /// The names and contents of the gateway's files. The key file comes last, because the gateway starts the interface
    /// as soon as that file exists.
    pub(super) fn files(&self, id: &str) -> Vec<(String, &str)> {
        let all = [(INBOUND_TOKEN, self.inbound_token.as_ref()), (TOKEN, self.token.as_ref()), (KEY, Some(&self.key))];
        all.into_iter().filter_map(|(ending, secret)| Some((format!("{id}.{ending}"), secret?.as_str()))).collect()
    }

    /// Fails if the gateway already has a secret file for this id. An interface may still be using such a file, so it
    /// is never replaced.
    pub(super) fn check_free(dir: &Path, id: &str) -> Result<(), CliError> {
        let files = [KEY, TOKEN, INBOUND_TOKEN].map(|ending| dir.join(format!("{id}.{ending}")));
        let existing = Vec::from_iter(files.iter().filter(|file| file.exists()).map(|file| file.display().to_string()));
        if existing.is_empty() {
            return Ok(());
        }
        Err(CliError::Failed(format!(
            "the gateway already has secrets for {id}: {}. For a second connection give another --id. If its proposal \
             was rejected, withdrawn or has expired, delete these files",
            existing.join(", ")
        )))
    }

    pub(super) fn save(&self, dir: &Path, id: &str) -> Result<Vec<PathBuf>, CliError> {
        let save = |(name, secret): (String, &str)| {
            let path = dir.join(name);
            write_secret(&path, format!("{secret}\n")).map(|()| path)
        };
        self.files(id).into_iter().map(save).collect()
    }
}
