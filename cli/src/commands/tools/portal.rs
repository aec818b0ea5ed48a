//! `portal`: serves the web portal and the yente-compatible API.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use cli_base::error::CliError;
use client::{Network, Tcp};
use model::base::ids::check_code;
use portal::{Monitor, Portal};
use serde::Serialize;
use tokio::signal::unix::{SignalKind, signal};

use crate::commands::partners::gateway::listen;
use crate::context::Globals;
use crate::playground::layout::Dir;
use crate::portal_setup::{IDLE_LOCK_SECONDS, Setup};

const HELP: &str = r#"The portal stores nothing, so run as many as you need with the same certificate name and cookie key. It serves plain
HTTP only on loopback or with --behind-proxy. On SIGTERM it lets requests finish. Probes: /healthz and /readyz.

JSON, once it listens: {"url","address","http"}; the last is null without --http.

Examples:
  portcullis service portal --playground /tmp/demo --listen 127.0.0.1:0
  portcullis key pki issue pki portal main
  openssl rand -hex 32 >cookie.key
  portcullis service portal --endpoints node-1:7000,node-2:7000,node-3:7000 --cookie-key-file cookie.key \
    --tls-ca pki/ca.pem --tls-certificate pki/portal-main.pem --tls-key pki/portal-main.key \
    --listen 0.0.0.0:443 --public-url https://portal.example.gov --https-certificate web.pem --https-key web.key"#;

/// Flags of `portal`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// Take the endpoints, credentials and sample users from a playground's directory; loopback only.
    #[arg(long, value_name = "DIR")]
    #[arg(conflicts_with_all = ["tls_ca", "tls_certificate", "tls_key", "cookie_key_file", "behind_proxy"])]
    playground: Option<PathBuf>,
    /// The nodes to call, separated by commas; from several, the other core nodes are learned. At a port of entry, name
    /// only that port's nodes.
    #[arg(long, alias = "endpoint", value_name = "HOST:PORT", value_delimiter = ',')]
    #[arg(required_unless_present = "playground")]
    endpoints: Vec<String>,
    /// The CAs of the nodes, PEM.
    #[arg(long, value_name = "FILE", required_unless_present = "playground")]
    tls_ca: Option<PathBuf>,
    /// The certificate that the portal presents to nodes (`key pki issue DIR portal NAME`).
    #[arg(long, value_name = "FILE", required_unless_present = "playground")]
    tls_certificate: Option<PathBuf>,
    /// Its private key.
    #[arg(long, value_name = "FILE", required_unless_present = "playground")]
    tls_key: Option<PathBuf>,
    /// A revocation list for the nodes' certificates (repeatable).
    #[arg(long, value_name = "FILE")]
    tls_crl: Vec<PathBuf>,
    /// The key that encrypts cookies: 64 hexadecimal digits. Changing it signs everyone out.
    #[arg(long, value_name = "FILE", required_unless_present = "playground")]
    cookie_key_file: Option<PathBuf>,
    /// Address to listen on; port 0 picks a free one.
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:8080")]
    listen: SocketAddr,
    /// The address that browsers use [default: that of --listen, on loopback only].
    #[arg(long, value_name = "URL")]
    public_url: Option<String>,
    /// The certificate chain that the portal presents to browsers, PEM; reloaded every minute.
    #[arg(long, value_name = "FILE", requires = "https_key")]
    https_certificate: Option<PathBuf>,
    /// Its private key.
    #[arg(long, value_name = "FILE", requires = "https_certificate")]
    https_key: Option<PathBuf>,
    /// Only an HTTPS proxy can reach the portal; trust the last address in its X-Forwarded-For.
    #[arg(long, requires = "public_url")]
    behind_proxy: bool,
    /// The OpenID Connect providers to offer, JSON; the same file as the nodes'.
    #[arg(long, value_name = "FILE", env = "PORTCULLIS_OIDC_PROVIDERS")]
    oidc_providers: Option<PathBuf>,
    /// Lock a session after this long without input. Nodes end it after 900.
    #[arg(long, value_name = "SECONDS", default_value_t = IDLE_LOCK_SECONDS)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..900))]
    idle_lock: u64,
    /// The trusted signers of the audit log, against which checkpoints are verified.
    #[arg(long, value_name = "FILE")]
    audit_policy: Option<PathBuf>,
    /// Show the pages of the screening profile, and sign users in to this agency.
    #[arg(long, value_name = "ID", conflicts_with = "playground")]
    screening_agency: Option<String>,
    /// A folder of catalogues, such as de.json, that add languages or replace translations.
    #[arg(long, value_name = "DIR")]
    languages: Option<PathBuf>,
    /// Where to serve /metrics, without authentication.
    #[arg(long, value_name = "IP:PORT")]
    http: Option<SocketAddr>,
    /// Allow the unencrypted, unauthenticated metrics on a non-loopback address.
    #[arg(long, requires = "http")]
    http_beyond_loopback: bool,
}

#[derive(Serialize)]
struct Listening {
    url: String,
    address: String,
    http: Option<String>,
}

impl Args {
    /// Refuses to expose sessions or sample users to the network.
    fn check_exposure(&self) -> Result<(), CliError> {
        let is_secured = self.https_certificate.is_some() || self.behind_proxy;
        if self.public_url.as_ref().is_some_and(|url| url.starts_with("https://") != is_secured) {
            let rule = "must be https:// with --https-certificate or --behind-proxy, and http:// without them";
            return Err(CliError::flag("--public-url", rule));
        }
        if self.http.is_some_and(|address| !address.ip().is_loopback()) && !self.http_beyond_loopback {
            let rule = "is not a loopback address, and metrics are served in plaintext; add --http-beyond-loopback";
            return Err(CliError::flag("--http", rule));
        }
        if self.listen.ip().is_loopback() {
            Ok(())
        } else if self.playground.is_some() {
            Err(CliError::flag("--listen", "must be a loopback address with --playground"))
        } else if !is_secured {
            Err(CliError::flag("--listen", "is not a loopback address; add --https-certificate or --behind-proxy"))
        } else if self.public_url.is_none() {
            Err(CliError::flag("--public-url", "is required unless --listen is a loopback address"))
        } else {
            Ok(())
        }
    }

    fn setup(&self) -> Result<Setup, CliError> {
        // Without --playground, the parser requires these flags.
        let [certificate, key, authorities, cookie_key] =
            [&self.tls_certificate, &self.tls_key, &self.tls_ca, &self.cookie_key_file]
                .map(|path| path.clone().unwrap_or_default());
        let mut setup = match &self.playground {
            Some(dir) => crate::playground::web::setup(&Dir(dir.clone()))?,
            None => Setup {
                endpoints: Vec::new(),
                tls: channel::Files { certificate, key, authorities, revoked: Vec::new() },
                cookie_key,
                audit_policy: None,
                samples: Vec::new(),
            },
        };
        if !self.endpoints.is_empty() {
            setup.endpoints.clone_from(&self.endpoints);
        }
        setup.tls.revoked.clone_from(&self.tls_crl);
        setup.audit_policy = self.audit_policy.clone().or(setup.audit_policy);
        Ok(setup)
    }
}

/// Serves until SIGINT or SIGTERM.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    args.check_exposure()?;
    // Fails only if a program that embeds this command has its own logger.
    let _ =
        tracing_subscriber::fmt().json().with_env_filter("warn,channel=info").with_writer(std::io::stderr).try_init();
    let setup = args.setup()?;
    let mut listener = Tcp.listen(&args.listen.to_string()).await.map_err(|error| CliError::io(args.listen, error))?;
    let address = listener.address().map_err(|error| CliError::io(args.listen, error))?;
    let scheme = if args.https_certificate.is_some() { "https" } else { "http" };
    if let Some((certificate, key)) = args.https_certificate.zip(args.https_key) {
        listener = channel::https::listen(listener, certificate, key)
            .map_err(|error| CliError::flag("--https-certificate", error))?;
    }
    let url = args.public_url.unwrap_or_else(|| format!("{scheme}://{address}"));
    let mut settings = setup.settings(&url, args.oidc_providers.as_deref())?;
    (settings.behind_proxy, settings.idle_lock) = (args.behind_proxy, Duration::from_secs(args.idle_lock));
    // A playground has one machine, and is not judged by its portals.
    if args.playground.is_none() {
        crate::discovery::announce(&settings.client);
    }
    let mut portal = Portal::new(settings)?;
    if let Some(agency) = args.screening_agency {
        check_code("--screening-agency", &agency)?;
        portal = portal.with_screening_profile(agency);
    }
    if let Some(folder) = &args.languages {
        portal = portal.with_languages(folder).map_err(|error| CliError::flag("--languages", error))?;
    }
    let (scrapes, http) = listen(args.http).await?;
    if let Some(scrapes) = scrapes {
        let monitor = Monitor::new().map_err(|error| CliError::Failed(error.to_string()))?;
        portal = portal.with_monitor(monitor.clone());
        tokio::spawn(monitor.serve(scrapes));
    }

    let on = |kind| signal(kind).map_err(|error| CliError::io("signals", error));
    let (mut interrupt, mut terminate) = (on(SignalKind::interrupt())?, on(SignalKind::terminate())?);
    let stop = async {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    };
    globals.output.show(&Listening { url, address, http }, |it| format!("The portal is at {}", it.url))?;
    Ok(portal.serve(listener, stop).await?)
}

#[cfg(test)]
mod tests {
    use crate::args::Command;

    #[test]
    fn plain_http_and_sample_users_stay_on_loopback() {
        let is_allowed = |flags: String| {
            let line = format!("portcullis portal --listen 0.0.0.0:443 {flags}");
            match crate::command_line::parse(line.split(' ').map(Into::into)).expect("parses").command {
                Command::Portal(args) => args.check_exposure().is_ok(),
                other => panic!("{other:?}"),
            }
        };
        let cluster = "--endpoints a:1 --tls-ca a --tls-certificate b --tls-key c --cookie-key-file d";
        let (https, url) = ("--https-certificate e --https-key f", "--public-url https://portal.example");
        assert!(is_allowed(format!("{cluster} {https} {url}")));
        assert!(is_allowed(format!("{cluster} --behind-proxy {url}")));
        assert!(is_allowed(format!("{cluster} {https} {url} --http 127.0.0.1:7001")));
        assert!(is_allowed(format!("{cluster} {https} {url} --http=0.0.0.0:7001 --http-beyond-loopback")));
        assert!(!is_allowed(format!("{cluster} {https} {url} --http=0.0.0.0:7001")));
        assert!(!is_allowed(cluster.into()));
        assert!(!is_allowed(format!("{cluster} {url}")));
        assert!(!is_allowed(format!("{cluster} {https}")));
        assert!(!is_allowed(format!("--playground dir {https} {url}")));
    }
}
