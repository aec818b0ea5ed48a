//! Reads a portal's settings from files, for `portcullis service portal` and the playground.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use channel::oidc::Providers;
use channel::{Files, Secured};
use cli_base::error::CliError;
use cli_base::system::{SystemClock, SystemEntropy};
use client::{Client, Config, Tcp};
use model::base::ids::from_hex;
use model::crypto::certificate::{Bearer, CertificateName};
use portal::{Sample, Settings};
use zeroize::Zeroizing;

use crate::discovery;
use crate::portal_files::CliFiles;

pub const IDLE_LOCK_SECONDS: u64 = 600;
const RELOAD_EVERY: Duration = Duration::from_secs(60);
/// For development: the `portal` folder of a checkout, whose templates and assets are then read on each request.
const LIVE_FILES: &str = "PORTCULLIS_PORTAL_FILES";

/// Where a portal finds its cluster and its credentials.
pub struct Setup {
    pub endpoints: Vec<String>,
    pub tls: Files,
    pub cookie_key: PathBuf,
    pub audit_policy: Option<PathBuf>,
    pub samples: Vec<SampleSetup>,
}

/// A sample user of a playground.
pub struct SampleSetup {
    /// Its endpoints are replaced by the portal's.
    pub config: Config,
    pub tls: Files,
    pub description: &'static str,
}

impl Setup {
    /// Reads and checks the files. No node is contacted.
    pub fn settings(self, public_url: &str, providers: Option<&Path>) -> Result<Settings, CliError> {
        let entropy = Arc::new(SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?);
        let connect = |config: Config, network: Secured| {
            let config = Config { endpoints: self.endpoints.clone(), ..config };
            discovery::for_server(&Client::connect(config, Arc::new(network), Arc::new(SystemClock), entropy.clone())?)
        };
        let (network, name) = portal_network(self.tls)?;
        let mut samples = Vec::new();
        for SampleSetup { config, tls, description } in self.samples {
            samples.push(Sample { client: connect(config, secured(tls)?)?, description: description.into() });
        }
        let providers = providers.map(Providers::read).transpose();
        let providers = providers.map_err(|error| CliError::flag("--oidc-providers", error))?.unwrap_or_default();
        providers.check_keys().map_err(|error| CliError::flag("--oidc-providers", error))?;
        Ok(Settings {
            // Each request replaces this identity with its caller's.
            client: connect(Config::new(Vec::new(), "portal", "portal", "portal", "administration"), network)?,
            cluster: name.cluster,
            public_url: public_url.into(),
            cookie_key: cookie_key(&self.cookie_key)?,
            behind_proxy: false,
            idle_lock: Duration::from_secs(IDLE_LOCK_SECONDS),
            providers: Arc::new(providers),
            samples,
            audit_policy: self.audit_policy.as_deref().map(read).transpose()?,
            files: Arc::new(CliFiles),
            live_files: std::env::var_os(LIVE_FILES).filter(|path| !path.is_empty()).map(PathBuf::from),
            clock: Arc::new(SystemClock),
            entropy,
        })
    }
}

/// The network of a portal certificate, and the name in it.
pub fn portal_network(tls: Files) -> Result<(Secured, CertificateName), CliError> {
    let network = secured(tls)?;
    let mut names = network.names().into_iter().filter_map(|name| name.parse::<CertificateName>().ok());
    let name = names.find(|name| matches!(name.bearer, Bearer::Portal(_))).ok_or_else(|| {
        CliError::flag("--tls-certificate", "does not name a portal; run `portcullis key pki issue DIR portal NAME`")
    })?;
    Ok((network, name))
}

fn secured(files: Files) -> Result<Secured, CliError> {
    let settings = channel::Settings { files, look_every: RELOAD_EVERY, clock: Arc::new(SystemClock) };
    Secured::over(Arc::new(Tcp), settings).map_err(|error| CliError::Usage(error.to_string()))
}

fn read(path: &Path) -> Result<String, CliError> {
    cli_base::files::read_text(path).map_err(|error| CliError::path(path, error))
}

fn cookie_key(path: &Path) -> Result<[u8; 32], CliError> {
    let key = from_hex(Zeroizing::new(read(path)?).trim()).and_then(|bytes| bytes.try_into().ok());
    key.ok_or_else(|| {
        CliError::Usage(format!("{}: expected 64 hexadecimal digits, as from `openssl rand -hex 32`", path.display()))
    })
}
