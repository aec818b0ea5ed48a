//! `gateway`: runs partner interfaces.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cli_base::error::CliError;
use cli_base::system::{SystemClock, SystemEntropy};
use client::{Client, Config, Network, Tcp};
use gateway::{Gateway, Listener, Settings};
use serde::Serialize;
use tokio::signal::unix::{SignalKind, signal};

use crate::context::Globals;
use crate::discovery;
use crate::playground::layout::Dir;
use crate::portal_setup::portal_network;

const SYSTEM_CAS: &str = "/etc/ssl/certs/ca-certificates.crt";
const LEASE_SECONDS: u32 = 20;
/// Timeouts for one attempt and for a whole call. They exceed the client's defaults, because the gateway sends batches.
const ATTEMPT: Duration = Duration::from_secs(15);
const DEADLINE: Duration = Duration::from_secs(30);

const HELP: &str = r#"Runs every enabled interface NAME whose API key is in the file NAME.key of --secrets. It follows changes of declarations
and secrets without a restart. It stores nothing, so a second gateway can stand by. On SIGTERM it finishes the messages
in progress and releases its leases.

JSON, once it runs: {"holder","url","http"}; the last two are null without --listen and --http.

Examples:
  portcullis service gateway --playground /tmp/demo --listen 127.0.0.1:0
  portcullis key pki issue pki portal gateway
  portcullis partner api-key issue ATF link >secrets/atf.key
  portcullis service gateway --endpoints node-1:7000,node-2:7000,node-3:7000 --secrets secrets --folder-root /srv/drop \
    --tls-ca pki/ca.pem --tls-certificate pki/portal-gateway.pem --tls-key pki/portal-gateway.key"#;

/// Flags of `gateway`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// Take the endpoints and certificate from a playground's directory, and use DIR/gateway/{secrets,folders}.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["endpoints", "tls_ca", "tls_certificate", "tls_key", "tls_crl"])]
    playground: Option<PathBuf>,
    /// The nodes to call, separated by commas.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', required_unless_present = "playground")]
    endpoints: Vec<String>,
    /// The CAs of the nodes, PEM.
    #[arg(long, value_name = "FILE", required_unless_present = "playground")]
    tls_ca: Option<PathBuf>,
    /// The certificate that the gateway presents to nodes (`key pki issue DIR portal NAME`).
    #[arg(long, value_name = "FILE", required_unless_present = "playground")]
    tls_certificate: Option<PathBuf>,
    /// Its private key.
    #[arg(long, value_name = "FILE", required_unless_present = "playground")]
    tls_key: Option<PathBuf>,
    /// A revocation list for the nodes' certificates (repeatable).
    #[arg(long, value_name = "FILE")]
    tls_crl: Vec<PathBuf>,
    /// The directory with NAME.key, and as needed NAME.token, NAME.inbound-token, NAME.ca.pem, NAME.amqp and NAME.sftp-*.
    #[arg(long, value_name = "DIR", required_unless_present = "playground")]
    secrets: Option<PathBuf>,
    /// The directory that contains all drop folders.
    #[arg(long, value_name = "DIR")]
    folder_root: Option<PathBuf>,
    /// The CAs of partners and brokers that have no NAME.ca.pem.
    #[arg(long, value_name = "FILE", default_value = SYSTEM_CAS)]
    partner_ca: PathBuf,
    /// Where partners post messages; port 0 picks a free one. Plain HTTP is served only on loopback.
    #[arg(long, value_name = "IP:PORT")]
    listen: Option<SocketAddr>,
    /// The certificate chain that the gateway presents to partners, PEM; reloaded every minute.
    #[arg(long, value_name = "FILE", requires_all = ["https_key", "listen"])]
    https_certificate: Option<PathBuf>,
    /// Its private key.
    #[arg(long, value_name = "FILE", requires = "https_certificate")]
    https_key: Option<PathBuf>,
    /// Where to serve /healthz, /readyz and /metrics, without authentication.
    #[arg(long, value_name = "IP:PORT")]
    http: Option<SocketAddr>,
    /// How long after a crash another gateway may take over.
    #[arg(long, value_name = "SECONDS", default_value_t = LEASE_SECONDS)]
    #[arg(value_parser = clap::value_parser!(u32).range(2..=300))]
    lease: u32,
}

#[derive(Serialize)]
struct Running {
    holder: String,
    url: Option<String>,
    http: Option<String>,
}

impl Running {
    fn to_text(&self) -> String {
        let partners = self.url.iter().map(|url| format!("\nPartners post to {url}/interfaces/NAME"));
        let metrics = self.http.iter().map(|address| format!("\nMetrics are at http://{address}/metrics"));
        format!("Running as {}{}", self.holder, partners.chain(metrics).collect::<String>())
    }
}

/// The default settings for a cluster. No node is contacted.
pub(crate) fn settings(endpoints: Vec<String>, tls: channel::Files, secrets: PathBuf) -> Result<Settings, CliError> {
    let entropy = Arc::new(SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?);
    // Each interface replaces this identity with its API key.
    let config = Config::new(endpoints, "gateway", "gateway", "gateway", "administration");
    let config = Config { attempt: ATTEMPT, attempt_write: ATTEMPT, deadline: DEADLINE, ..config };
    let client = Client::connect(config, Arc::new(portal_network(tls)?.0), Arc::new(SystemClock), entropy.clone())?;
    Ok(Settings {
        client: discovery::for_server(&client)?,
        secrets,
        folder_root: None,
        authorities: SYSTEM_CAS.into(),
        lease_seconds: LEASE_SECONDS,
        clock: Arc::new(SystemClock),
        entropy,
    })
}

/// A listener and the address that it got.
pub(crate) async fn listen(at: Option<SocketAddr>) -> Result<(Option<Box<dyn Listener>>, Option<String>), CliError> {
    let Some(at) = at else { return Ok((None, None)) };
    let listener = Tcp.listen(&at.to_string()).await.map_err(|error| CliError::io(at, error))?;
    let address = listener.address().map_err(|error| CliError::io(at, error))?;
    Ok((Some(listener), Some(address)))
}

impl Args {
    fn check(&self) -> Result<(), CliError> {
        if self.listen.is_some_and(|address| !address.ip().is_loopback()) && self.https_certificate.is_none() {
            return Err(CliError::flag("--listen", "is not a loopback address; add --https-certificate"));
        }
        for (flag, dir) in [("--secrets", &self.secrets), ("--folder-root", &self.folder_root)] {
            let Some(dir) = dir else { continue };
            std::fs::read_dir(dir).map_err(|error| CliError::flag(flag, format!("{}: {error}", dir.display())))?;
        }
        Ok(())
    }

    fn settings(&self) -> Result<Settings, CliError> {
        // Without --playground, the parser requires these flags and --secrets.
        let [certificate, key, authorities] =
            [&self.tls_certificate, &self.tls_key, &self.tls_ca].map(|path| path.clone().unwrap_or_default());
        let tls = channel::Files { certificate, key, authorities, revoked: self.tls_crl.clone() };
        let defaults = match &self.playground {
            Some(dir) => crate::playground::interfaces::settings(&Dir(dir.clone()))?,
            None => settings(self.endpoints.clone(), tls, PathBuf::new())?,
        };
        Ok(Settings {
            secrets: self.secrets.clone().unwrap_or(defaults.secrets),
            folder_root: self.folder_root.clone().or(defaults.folder_root),
            authorities: self.partner_ca.clone(),
            lease_seconds: self.lease,
            ..defaults
        })
    }
}

/// Runs until SIGINT or SIGTERM.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    args.check()?;
    // The AMQP and SFTP libraries are silenced because they may log the content of messages. `try_init` fails only if a logger is
    // already installed.
    let filter = "warn,channel=info,gateway=info,lapin=off,russh=off";
    let _ = tracing_subscriber::fmt().json().with_env_filter(filter).with_writer(std::io::stderr).try_init();
    let gateway = Gateway::new(args.settings()?);
    let ((mut partners, address), (probes, http)) = (listen(args.listen).await?, listen(args.http).await?);
    let scheme = if args.https_certificate.is_some() { "https" } else { "http" };
    if let Some((certificate, key)) = args.https_certificate.zip(args.https_key) {
        let secured = partners.map(|listener| channel::https::listen(listener, certificate, key)).transpose();
        partners = secured.map_err(|error| CliError::flag("--https-certificate", error))?;
    }
    let on = |kind| signal(kind).map_err(|error| CliError::io("signals", error));
    let (mut interrupt, mut terminate) = (on(SignalKind::interrupt())?, on(SignalKind::terminate())?);
    let url = address.map(|address| format!("{scheme}://{address}"));
    globals.output.show(&Running { holder: gateway.holder().into(), url, http }, Running::to_text)?;
    let stop = async {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    };
    Box::pin(gateway.run(partners, probes, stop)).await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::args::Command;

    #[test]
    fn plain_http_stays_on_loopback() {
        let is_allowed = |flags: &str| {
            let line = format!("portcullis gateway --playground dir --listen {flags}");
            match crate::command_line::parse(line.split(' ').map(Into::into)).expect("parses").command {
                Command::Gateway(args) => args.check().is_ok(),
                other => panic!("{other:?}"),
            }
        };
        assert!(is_allowed("127.0.0.1:0") && is_allowed("0.0.0.0:443 --https-certificate a --https-key b"));
        assert!(!is_allowed("0.0.0.0:443"));
    }
}
