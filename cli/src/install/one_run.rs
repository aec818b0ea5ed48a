//! Runs one section of a configuration for as long as its caller needs it, without `serve` and without restarts.

use cli_base::error::CliError;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use super::config::{Config, Kind};
use super::program::{Exit, Program, finish};

/// A running section. Dropping it stops the process without waiting.
pub(crate) struct OneRun {
    stop: oneshot::Sender<()>,
    exit: JoinHandle<Exit>,
}

impl OneRun {
    /// Returns once the process has printed its first line, as a server does when it listens.
    pub(crate) async fn begin(config: &Config, kind: Kind) -> Result<Self, CliError> {
        let name = kind.name();
        let missing = || CliError::Failed(format!("the configuration in {} has no [{name}]", config.dir.display()));
        let process = Program::of(config, config.section(kind).ok_or_else(missing)?)?.uncounted().start()?;
        let ((stop, stopped), (first_line, listening)) = (oneshot::channel(), oneshot::channel());
        let mut first_line = Some(first_line);
        let on_line = move |_: String| {
            if let Some(first_line) = first_line.take() {
                let _ = first_line.send(());
            }
        };
        let exit = tokio::spawn(finish(process, stopped, on_line, |_: &str| {}));
        if listening.await.is_ok() {
            return Ok(Self { stop, exit });
        }
        let cause = exit.await.map_or_else(|error| error.to_string(), |exit| exit.cause());
        Err(CliError::Failed(format!("the {name} exited: {cause}")))
    }

    /// Waits until the process has exited.
    pub(crate) async fn stop(self) {
        drop(self.stop);
        let _ = self.exit.await;
    }
}
