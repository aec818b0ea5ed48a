//! `lookout notice mail`: announces an account's pending work by e-mail (decision 168).
//!
//! It follows `Work.Wait`, whose answers hold no record data, so it has none that it could send.

mod digest;
mod metrics;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use clap::ValueEnum;
use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, ClientError, v1};
use gateway::mail::{Address, Mailer};
use serde_json::json;

use self::digest::{Digest, Topic, Waiting, retry_pause};
use self::metrics::Metrics;
use crate::context::Globals;

/// How long the cluster may wait for a change. A message whose pause has ended is at most this late.
const WAIT_MS: u32 = 5_000;
const ROUND_PAUSE: Duration = Duration::from_secs(1);
/// The longest pause after the cluster has failed.
const CLUSTER_PAUSE_MAX: Duration = Duration::from_secs(30);
const RECIPIENTS_MAX: usize = 50;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Send an e-mail with a link when notices, alerts or hits are waiting.
    Mail(Args),
}

#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub(crate) struct Args {
    /// smtps://HOST[:PORT] or smtp+starttls://HOST[:PORT]; smtp:// only on loopback.
    #[arg(long, value_name = "URL")]
    server: String,
    /// The sender's address.
    #[arg(long, value_name = "ADDRESS")]
    from: Address,
    /// A recipient's address (repeatable).
    #[arg(long, value_name = "ADDRESS", required = true)]
    to: Vec<Address>,
    /// The portal's address, for the links.
    #[arg(long, value_name = "URL", value_parser = portal_url)]
    portal_url: String,
    /// What to announce (repeatable). The default is all that the account may see.
    #[arg(long, value_name = "TOPIC", value_enum)]
    topic: Vec<Topic>,
    /// The least time between two messages about one topic.
    #[arg(long, value_name = "SECONDS", default_value_t = 300)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=86_400))]
    every: u64,
    /// File with USER:PASSWORD for the server.
    #[arg(long, value_name = "FILE")]
    login_file: Option<PathBuf>,
    /// CA certificates to trust for the server, in PEM.
    #[arg(long, value_name = "FILE", default_value = "/etc/ssl/certs/ca-certificates.crt")]
    authorities: PathBuf,
    /// Where to serve /metrics, without authentication.
    #[arg(long, value_name = "IP:PORT")]
    http: Option<SocketAddr>,
}

const HELP: &str = r#"Runs until it is stopped. A message names the portal's pages that have work for your account, and links to them. It has no
names, IDs or counts. Nothing is marked as read.

Example:
  portcullis lookout notice mail --server smtps://mail.example.org --from portcullis@example.org --to desk@example.org \
    --portal-url https://portal.example.org

JSON: {"http"} once it runs, then {"to","subject"} for each message."#;

fn portal_url(text: &str) -> Result<String, String> {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#@".contains(&byte));
    match is_plain && channel::download::uses_tls(text).is_ok() {
        true => Ok(text.trim_end_matches('/').to_string()),
        false => Err("expected https://HOST[:PORT], or http:// with a loopback host".into()),
    }
}

fn login(path: &Path) -> Result<(String, String), CliError> {
    let wrong = |cause: String| CliError::flag("--login-file", format!("{}: {cause}", path.display()));
    let text = cli_base::files::read_text(path).map_err(|error| wrong(error.to_string()))?;
    let (user, password) = text.trim().split_once(':').ok_or_else(|| wrong("expected USER:PASSWORD".into()))?;
    Ok((user.to_string(), password.to_string()))
}

pub(crate) async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let Command::Mail(args) = command;
    if args.to.len() > RECIPIENTS_MAX {
        return Err(CliError::flag("--to", format!("at most {RECIPIENTS_MAX} addresses; use a mailing list")));
    }
    let login = args.login_file.as_deref().map(login).transpose()?;
    let mailer = Mailer::new(&args.server, &args.authorities, login, args.from.clone())
        .map_err(|error| CliError::flag("--server", error))?;
    let (client, metrics) = (globals.client()?, Arc::new(Metrics::default()));
    let http = match args.http {
        Some(at) => Some(metrics.clone().serve(at).await?.to_string()),
        None => None,
    };
    globals.output.show(&json!({ "http": http }), |_| format!("Sending through {}", args.server))?;
    let digests = Vec::from_iter(args.to.iter().map(|_| Digest::default()));
    Box::pin(Announcer { globals, args, client, mailer, metrics, digests }.run()).await
}

struct Announcer<'a> {
    globals: &'a Globals,
    args: Args,
    client: Client,
    mailer: Mailer,
    metrics: Arc<Metrics>,
    /// One for each recipient, so that a refused address does not hold up the others.
    digests: Vec<Digest>,
}

impl Announcer<'_> {
    async fn run(mut self) -> Result<(), CliError> {
        let wanted =
            if self.args.topic.is_empty() { Topic::value_variants().to_vec() } else { self.args.topic.clone() };
        let (mut state, mut failures, mut reported) = (Vec::new(), 0, None);
        loop {
            let (fault, pause) = match self.changed(&wanted, &state).await {
                Ok(changed) => {
                    (state, failures) = (changed, 0);
                    (self.gap(&wanted, &state), ROUND_PAUSE)
                }
                // Retrying would get the account suspended. With this exit code `serve` does not restart the command.
                Err(error) if error.counts_against_account() => return Err(CliError::Usage(error.to_string())),
                Err(error) => {
                    failures += 1;
                    self.metrics.failures.fetch_add(1, Relaxed);
                    (Some(error.to_string()), retry_pause(failures).min(CLUSTER_PAUSE_MAX))
                }
            };
            if let Some(fault) = fault.as_ref().filter(|_| fault != reported) {
                note(format!("{fault}; trying again"));
            }
            let waiting = digest::waiting(&wanted, &state);
            self.announce(&waiting).await?;
            let is_failing = fault.is_some() || self.digests.iter().any(|digest| digest.is_failing(&waiting));
            self.metrics.failing.store(is_failing.into(), Relaxed);
            reported = fault;
            tokio::time::sleep(pause).await;
        }
    }

    /// The topics, once they differ from the known ones or `WAIT_MS` has passed.
    async fn changed(&self, wanted: &[Topic], known: &[v1::WorkTopic]) -> Result<Vec<v1::WorkTopic>, ClientError> {
        let topic = |topic: &Topic| {
            let found = known.iter().find(|it| it.name == topic.code()).cloned();
            found.unwrap_or_else(|| v1::WorkTopic { name: topic.code().into(), ..Default::default() })
        };
        let request = v1::WaitForWorkRequest { topics: wanted.iter().map(topic).collect(), wait_ms: WAIT_MS };
        let answer = match self.client.wait_for_work(request.clone()).await {
            // Waiting neither keeps a session alive nor starts the next one. Any other call does.
            Err(error) if error.code == "session-needed" => {
                self.client.who_am_i().await?;
                self.client.wait_for_work(request).await
            }
            answer => answer,
        };
        Ok(answer?.topics)
    }

    /// Why some work could go unannounced.
    fn gap(&self, wanted: &[Topic], state: &[v1::WorkTopic]) -> Option<String> {
        if state.is_empty() {
            return Some("the account may see none of the topics".into());
        }
        wanted.iter().find_map(|topic| match state.iter().find(|it| it.name == topic.code()) {
            Some(found) => found.unavailable.then(|| format!("{}: cannot be read now", topic.title())),
            None => (!self.args.topic.is_empty()).then(|| format!("{}: the account may not see it", topic.title())),
        })
    }

    async fn announce(&mut self, waiting: &Waiting) -> Result<(), CliError> {
        let every = Duration::from_secs(self.args.every);
        for (to, digest) in self.args.to.iter().zip(&mut self.digests) {
            if !digest.is_due(waiting, every, Instant::now()) {
                continue;
            }
            let (subject, text) = digest::message(waiting, &self.args.portal_url);
            match self.mailer.send(to, &self.client.new_request_id().to_string(), &subject, text).await {
                Ok(()) => {
                    digest.delivered(waiting, Instant::now());
                    self.metrics.sent.fetch_add(1, Relaxed);
                    let sent = json!({ "to": to.to_string(), "subject": subject });
                    self.globals.output.show(&sent, |_| format!("sent to {to}: {subject}"))?;
                }
                Err(error) => {
                    digest.failed(Instant::now());
                    self.metrics.failures.fetch_add(1, Relaxed);
                    note(format!("not sent to {to}: {error}; trying again"));
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_cannot_add_headers_or_lines() {
        assert_eq!(portal_url("https://portal.example/").as_deref(), Ok("https://portal.example"));
        for url in ["http://portal.example", "https://portal.example/\nBcc: a", "https://a@portal.example"] {
            assert!(portal_url(url).is_err(), "{url}");
        }
        assert!("desk@example.org\r\nBcc: other@example.org".parse::<Address>().is_err());
    }
}
