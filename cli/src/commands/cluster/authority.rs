//! `authority`, which issues and renews certificates, and `key pki renew`.

use std::net::IpAddr;
use std::path::PathBuf;

use channel::authority::Details;
use cli_base::error::CliError;
use serde::Serialize;
use tokio::net::TcpListener;

use crate::child::Signals;
use crate::context::{Globals, TlsContext};
use crate::install::config::FILE;
use crate::install::sections::bound;
use crate::joining::renew::{Credentials, Renewer};
use crate::joining::server::Server;
use crate::joining::settings::Source;
use crate::joining::{accepts_connections, split_address};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Issue certificates to nodes that join, and renew certificates; `serve` runs it.
    #[command(subcommand)]
    Authority(Verb),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Verb {
    /// Run an authority, the only kind of process that reads the CA's key.
    Serve(ServeArgs),
    /// Keep the certificate and the revocation list in a folder current.
    Renew(RenewArgs),
}

#[derive(Debug, clap::Args)]
pub(crate) struct ServeArgs {
    /// The CA's directory, as `init` or `key pki init` made it.
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// The address at which other machines reach the authority; tokens carry it.
    #[arg(long, value_name = "HOST:PORT")]
    listen: String,
    /// The address to bind [default: the port of --listen, on all addresses unless its host is loopback].
    #[arg(long, value_name = "HOST:PORT")]
    bind: Option<String>,
    /// Nodes of the cluster (repeatable); the authority learns the others.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', required = true)]
    nodes: Vec<String>,
    /// A configuration file whose [node] section has the settings that new nodes inherit.
    #[arg(long, value_name = "FILE", default_value = FILE)]
    node_settings: PathBuf,
    /// The root key file for new nodes [default: the key-file of --node-settings].
    #[arg(long, value_name = "FILE")]
    root_key: Option<PathBuf>,
    /// A directory or s3://BUCKET/PREFIX under which new core nodes keep their backups [default: their own folders].
    #[arg(long, value_name = "PLACE")]
    backup_place: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct RenewArgs {
    /// An authority; the others are learned from it.
    #[arg(long, value_name = "HOST:PORT")]
    from: String,
    /// A folder with identity.pem, ca.pem and revoked.pem.
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Fetch the list, renew the certificate if a third of its validity has passed, and exit.
    #[arg(long)]
    once: bool,
}

/// The subcommand that is added to `pki`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum OwnCommand {
    /// Renew the context's certificate at the cluster's authority; for administrators.
    Renew {
        /// The authority [default: the one that the cluster names].
        #[arg(long, value_name = "HOST:PORT")]
        from: Option<String>,
    },
}

#[derive(Serialize)]
struct Running {
    authority: String,
}

#[derive(Serialize)]
struct Valid {
    name: String,
    serial: String,
    not_after: String,
}

pub(crate) async fn run(globals: &Globals, Command::Authority(verb): Command) -> Result<(), CliError> {
    match verb {
        Verb::Serve(args) => serve(globals, args).await,
        Verb::Renew(args) => keep_renewed(globals, args).await,
    }
}

async fn serve(globals: &Globals, args: ServeArgs) -> Result<(), CliError> {
    let ServeArgs { dir, listen, bind, nodes, node_settings, root_key, backup_place } = args;
    let reachable =
        split_address(&listen).filter(|(host, _)| !host.parse::<IpAddr>().is_ok_and(|it| it.is_unspecified()));
    let (host, port) = reachable.ok_or_else(|| CliError::flag("--listen", "expected HOST:PORT, as others reach it"))?;
    let bind = bind.unwrap_or_else(|| bound(host, port));
    let listener = TcpListener::bind(&bind).await.map_err(|error| CliError::io(&bind, error))?;
    let server = Server::open(&dir, listen.clone(), nodes, Source { config: node_settings, root_key, backup_place })?;
    let mut signals = Signals::new()?;
    globals.output.show(&Running { authority: listen }, |it| format!("The authority is at {}", it.authority))?;
    tokio::select! {
        () = signals.any() => {}
        () = server.serve(listener) => {}
    }
    Ok(())
}

async fn keep_renewed(globals: &Globals, RenewArgs { from, dir, once }: RenewArgs) -> Result<(), CliError> {
    split_address(&from).ok_or_else(|| CliError::flag("--from", "expected HOST:PORT"))?;
    let renewer = Renewer::new(from.clone(), &dir);
    if once {
        // Renew the certificate even if the revocation list cannot be updated, so that it does not expire.
        let listed = renewer.update_list().await;
        let certificate = renewer.renew_if_due().await?;
        return listed.and_then(|()| show(globals, &certificate));
    }
    let mut signals = Signals::new()?;
    globals.output.show(&Running { authority: from }, |it| format!("Renewing from {}", it.authority))?;
    tokio::select! {
        () = signals.any() => {}
        () = renewer.keep() => {}
    }
    Ok(())
}

pub(crate) async fn renew_own(globals: &Globals, OwnCommand::Renew { from }: OwnCommand) -> Result<(), CliError> {
    let context = globals.acting()?;
    let Some(TlsContext { ca, certificate, key }) = context.tls.clone() else {
        return Err(CliError::Usage("the context has no certificate".into()));
    };
    let authority = match from {
        Some(address) => address,
        None => context.client(globals.context_path()?)?.join_authority().await?.address,
    };
    if authority.is_empty() {
        return Err(CliError::Failed("this cluster has no authority: ask whoever issued your certificate".into()));
    }
    if !accepts_connections(&authority) {
        let remedy = "use `key pki rotate` in its pod, as docs/operate/kubernetes.md shows";
        return Err(CliError::Failed(format!("the Kubernetes controller holds this cluster's CA; {remedy}")));
    }
    show(globals, &Credentials { authority, certificate, key, ca }.renew().await?)
}

fn show(globals: &Globals, certificate: &Details) -> Result<(), CliError> {
    let (name, not_after) = (certificate.names.join(" "), certificate.not_after.rfc3339_seconds());
    let valid = Valid { name, serial: certificate.serial.clone(), not_after };
    globals.output.show(&valid, |it| format!("{} is valid until {}", it.name, it.not_after))
}
