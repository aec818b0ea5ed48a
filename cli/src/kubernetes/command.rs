//! `service controller`: runs rounds, publishes their outcome, and answers Kubernetes' probes.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::Router;
use axum::http::StatusCode;
use axum::routing::get;
use cli_base::error::CliError;
use cli_base::output::note;
use model::base::ids::to_hex;
use sha2::{Digest, Sha256};
use tokio::net::TcpListener;

use super::api::{Api, config_map};
use super::controller::Controller;
use super::files::files;
use super::progress::Progress;
use super::settings::Settings;
use crate::child::Signals;
use crate::context::Globals;
use crate::pki::requests::text_of;

const STATUS: &str = "controller-status";
const READMITTING: &str = "readmitting";
/// The pause between rounds while there is work, and otherwise.
const PAUSE: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(10));

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Found, grow, repair and upgrade a cluster on Kubernetes; the Helm chart runs it.
    Controller(Args),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The JSON file that the chart renders from its values.
    #[arg(long, value_name = "FILE")]
    settings: PathBuf,
    /// A folder in memory, for keys.
    #[arg(long, value_name = "DIR")]
    work_dir: PathBuf,
    /// The address for /livez and /readyz.
    #[arg(long, value_name = "HOST:PORT")]
    http: String,
}

pub(crate) async fn run(_: &Globals, Command::Controller(args): Command) -> Result<(), CliError> {
    let (settings, api, mut signals) = (Settings::read(&args.settings)?, Api::in_pod()?, Signals::new()?);
    let listener = TcpListener::bind(&args.http).await.map_err(|error| CliError::io(&args.http, error))?;
    let is_ready = Arc::new(AtomicBool::new(false));
    let probed = is_ready.clone();
    let readiness = move || {
        std::future::ready(if probed.load(Ordering::Relaxed) {
            StatusCode::OK
        } else {
            StatusCode::SERVICE_UNAVAILABLE
        })
    };
    let probes =
        Router::new().route("/livez", get(|| std::future::ready(StatusCode::OK))).route("/readyz", get(readiness));
    let readmitting = api.get(config_map(&settings.namespace, STATUS)).await?.text(READMITTING).parse().ok();
    let mut controller = Controller::new(&api, &settings, &args.work_dir, readmitting);
    let digest = to_hex(&Sha256::digest(text_of(&args.settings)?));
    tokio::select! {
        () = signals.any() => {}
        served = axum::serve(listener, probes).into_future() => served.map_err(|error| CliError::io(&args.http, error))?,
        () = Box::pin(keep(&mut controller, &digest, &is_ready)) => {}
    }
    // An operator may just have changed the CA's folder.
    controller.issuer.sync().await.map(drop)
}

/// Runs rounds, and never returns. `digest` is that of the settings file.
async fn keep(controller: &mut Controller<'_>, digest: &str, is_ready: &AtomicBool) {
    let (api, settings) = (controller.api, controller.settings);
    let status = config_map(&settings.namespace, STATUS);
    let (mut progress, mut logged) = (Progress::Working("starting".into()), None);
    loop {
        if logged.as_ref() != Some(&progress) {
            note(format!("{}: {}", progress.state(), progress.message()));
        }
        let content = files([
            ("state", progress.state()),
            ("message", progress.message()),
            ("settings", digest),
            ("revision", &settings.revision.to_string()),
            (READMITTING, &controller.readmitting.map(|node| node.to_string()).unwrap_or_default()),
        ]);
        let published = api.put(status.clone(), content).await;
        is_ready.store(published.is_ok() && progress.is_ready(), Ordering::Relaxed);
        if logged.replace(progress.clone()).is_some() {
            let is_busy = matches!(progress, Progress::Working(_) | Progress::Maintaining(_));
            tokio::time::sleep(if is_busy { PAUSE.0 } else { PAUSE.1 }).await;
        }
        match published {
            Ok(()) => progress = Progress::of(Box::pin(controller.round()).await),
            Err(error) => note(format!("warning: the status was not stored, so nothing is changed: {error}")),
        }
    }
}
