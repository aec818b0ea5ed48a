//! `witness`: cosigns the checkpoints of other parties' audit logs.

use std::path::PathBuf;
use std::sync::Arc;

use cli_base::error::CliError;
use cli_base::system::SystemEntropy;
use model::audit::note::VerifierKey;
use serde::Serialize;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

use crate::context::Globals;
use crate::witness::{Witness, serve};

pub const HELP: &str = "\
Run the witness outside the cluster operators' control, such as at an inspector general's office or partner agency.
It stores each log's latest checkpoint in DIR and cosigns a new one only with a consistency proof, so a rewritten,
forked or rolled-back log gets no cosignature. It works with any C2SP tlog-witness log.

Add `witness NAME KEY http://HOST:PORT` to the `portcullis-node --witnesses` file and to auditors' policies.
`portcullis audit checkpoint` shows the log's key, which covers every year of the log. Requests and responses are
signed, so HTTP is sufficient; a proxy is optional.

JSON, once it listens: {\"name\",\"key\",\"address\",\"logs\"}. Exit codes are listed in `portcullis --help`.

Examples:
  portcullis service witness --dir /var/lib/witness --name witness.example.gov --show-key
  portcullis service witness --dir /var/lib/witness --name witness.example.gov --listen 0.0.0.0:7300 \\
    --log portcullis/0123.../audit-0+1a2b3c4d+AX...";

/// Flags of `witness`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Directory for the witness key and each log's latest checkpoint; created if missing.
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Permanent witness name, preferably a domain name without a scheme.
    #[arg(long, value_name = "NAME")]
    name: String,
    /// Address to listen on.
    #[arg(long, value_name = "HOST:PORT", required_unless_present = "show_key")]
    listen: Option<String>,
    /// Public key of a log to witness (repeatable).
    #[arg(long, value_name = "KEY", required_unless_present = "show_key")]
    log: Vec<String>,
    /// Print the public key and exit, creating the key if needed.
    #[arg(long, conflicts_with_all = ["listen", "log"])]
    show_key: bool,
}

#[derive(Serialize)]
struct WitnessInfo {
    name: String,
    key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<String>,
    logs: Vec<String>,
}

/// Runs the witness until it receives a signal.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let parse =
        |text: &String| VerifierKey::parse(text).map_err(|error| CliError::flag("--log", format!("{text}: {error}")));
    let logs = args.log.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
    let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
    let witness = Arc::new(Witness::open(&args.dir, &args.name, logs.clone(), &entropy)?);
    let mut info = WitnessInfo {
        name: args.name,
        key: witness.key().to_string(),
        address: None,
        logs: logs.iter().map(|log| log.name().to_string()).collect(),
    };
    let Some(listen) = args.listen else {
        return globals.output.show(&info, |info| info.key.clone());
    };
    let listener = TcpListener::bind(&listen).await.map_err(|error| CliError::io(&listen, error))?;
    info.address = listener.local_addr().ok().map(|address| address.to_string());
    globals.output.show(&info, |info| {
        format!(
            "witness {} listens on {} and watches {}",
            info.key,
            info.address.as_deref().unwrap_or(&listen),
            info.logs.join(", ")
        )
    })?;
    let on = |kind| signal(kind).map_err(|error| CliError::io("signals", error));
    let (mut interrupt, mut terminate) = (on(SignalKind::interrupt())?, on(SignalKind::terminate())?);
    tokio::select! {
        served = serve(listener, witness) => served,
        _ = interrupt.recv() => Ok(()),
        _ = terminate.recv() => Ok(()),
    }
}
