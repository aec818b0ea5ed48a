//! `lookout notice forward`: delivers notices to a webhook, at least once.
//!
//! The inbox in the cluster is the queue: a notice is marked read once the webhook accepts it. The command reads the
//! inbox with its owner's credentials, so every delivery is authorised at that time and audited.

use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use channel::webhook::{Reply, Webhook, WebhookError};
use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::system::SystemClock;
use client::{Client, ErrorKind, v1};
use hmac::{Hmac, KeyInit, Mac};
use model::base::limits::PAGE_MAX;
use model::base::time::Clock;
use serde_json::json;
use sha2::Sha256;
use zeroize::Zeroizing;

use crate::context::Globals;

const SECRET_BYTES_MIN: usize = 24;
/// The longest pause, in seconds, that a receiver can ask for.
const PAUSE_MAX: u64 = 3_600;
const GONE: u16 = 410;
/// HTTP 4xx statuses that concern the receiver as a whole, and not one notice.
const RECEIVER_ERRORS: [u16; 3] = [408, GONE, 429];

/// Flags of `lookout notice forward`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// https://HOST[:PORT]/PATH; http:// only on loopback.
    #[arg(long, value_name = "URL")]
    pub to: String,
    /// File with the signing secret: at least 24 bytes in base64, optionally prefixed with `whsec_`.
    #[arg(long, value_name = "FILE")]
    pub secret_file: PathBuf,
    /// CA certificates to trust for the server, in PEM.
    #[arg(long, value_name = "FILE", default_value = "/etc/ssl/certs/ca-certificates.crt")]
    pub authorities: PathBuf,
    /// Polling interval in seconds. Each poll is audited.
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=600))]
    pub every: u64,
    /// Post pending notices and exit; exit code 1 if any was not accepted.
    #[arg(long)]
    pub once: bool,
}

const HELP: &str = r#"Example:
  openssl rand -base64 32 > hook.secret
  portcullis lookout notice forward --to https://cases.example.org/portcullis --secret-file hook.secret
Each unread notice of yours is posted as {"type":"lookout.KIND","timestamp","data":{"id","owner","record","version",
"port","by"}}: never the name of the lookout's subject. The headers webhook-id, webhook-timestamp and webhook-signature are
those of Standard Webhooks. After a status of 2xx the notice counts as read; until then it is posted again, under the
same webhook-id, so the receiver can drop duplicates. After 429 or a server error the remaining notices wait as long as
Retry-After says; 410 ends the command. JSON: each posted notice, one per line."#;

/// Forwards until it is stopped, or refused by the cluster.
pub async fn run(globals: &Globals, client: &Client, args: Args) -> Result<(), CliError> {
    let webhook = Webhook::new(&args.to, &args.authorities).map_err(|error| CliError::Usage(error.to_string()))?;
    let secret = secret(&args.secret_file)?;
    loop {
        let mut refusal = None;
        let forwarded = forward(globals, client, &webhook, &secret, &mut refusal).await;
        let retry_after = refusal
            .as_ref()
            .and_then(|reply| seconds_until(reply.retry_after.as_deref()?, SystemClock.now().0 / 1_000));
        let pause = retry_after.unwrap_or(0).clamp(args.every, PAUSE_MAX);
        match forwarded {
            ended if args.once || refusal.is_some_and(|reply| reply.status == GONE) => return ended,
            Ok(()) => {}
            // Retrying a refused request would get the account suspended.
            Err(CliError::Client(error)) if error.kind == ErrorKind::Refused => return Err(error.into()),
            Err(CliError::BrokenPipe) => return Err(CliError::BrokenPipe),
            Err(error) => note(format!("{error}; again in {pause} s")),
        }
        tokio::time::sleep(Duration::from_secs(pause)).await;
    }
}

/// Reads `Retry-After`, which is seconds or a date.
fn seconds_until(header: &str, now: u64) -> Option<u64> {
    let date = || u64::try_from(jiff::fmt::rfc2822::parse(header).ok()?.timestamp().as_second()).ok();
    header.trim().parse().ok().or_else(|| Some(date()?.saturating_sub(now)))
}

/// Posts the unread notices. `refusal` is set to the receiver's last unsuccessful response.
async fn forward(
    globals: &Globals,
    client: &Client,
    webhook: &Webhook,
    secret: &Hmac<Sha256>,
    refusal: &mut Option<Reply>,
) -> Result<(), CliError> {
    loop {
        let page =
            client.list_notices(v1::ListNoticesRequest { read: false, page_size: PAGE_MAX as u32, own: true }).await?;
        let mut outcome = Ok(());
        let is_last = !page.more || page.notices.is_empty();
        for v1::Notice { id, owner, kind, at, port, by, record, version, key, .. } in page.notices.into_iter().rev() {
            let data =
                json!({ "id": id, "owner": owner, "record": record, "version": version, "port": port, "by": by });
            let body = json!({ "type": format!("lookout.{kind}"), "timestamp": at, "data": data });
            // The key becomes the `webhook-id`. Older nodes send no key, so one is built from the ids.
            let key = if key.is_empty() { format!("{record}/{id}") } else { key };
            let headers = signed(secret, &key, SystemClock.now().0 / 1_000, &body.to_string());
            let posted =
                webhook.send(&headers, body.to_string()).await.and_then(|reply| match reply.status.is_success() {
                    true => Ok(()),
                    false => Err(WebhookError::Refused(refusal.insert(reply).status)),
                });
            if let Err(error) = posted {
                let lost = match page.dropped {
                    0 => String::new(),
                    count => format!(" (unread notices dropped so far because the inbox was full: {count})"),
                };
                outcome = Err(CliError::Failed(format!("{id}: {error}{lost}")));
                // A notice that the receiver will never accept must not block the others.
                if matches!(error, WebhookError::Refused(status) if status.is_client_error() && !RECEIVER_ERRORS.contains(&status.as_u16()))
                {
                    continue;
                }
                break;
            }
            client.read_notices(v1::ReadNoticesRequest { ids: vec![id.clone()] }).await?;
            globals.output.show(&body, |_| format!("forwarded {id}: {kind}"))?;
        }
        if is_last || outcome.is_err() {
            return outcome;
        }
    }
}

fn secret(path: &Path) -> Result<Hmac<Sha256>, CliError> {
    let text = Zeroizing::new(cli_base::files::read_text(path).map_err(|error| CliError::path(path, error))?);
    let wrong = || CliError::Usage(format!("{}: expected {SECRET_BYTES_MIN} bytes or more in base64", path.display()));
    key_of(&text).ok_or_else(wrong)
}

fn key_of(text: &str) -> Option<Hmac<Sha256>> {
    let bytes = Zeroizing::new(BASE64_STANDARD.decode(text.trim().trim_start_matches("whsec_")).ok()?);
    Hmac::new_from_slice(&bytes).ok().filter(|_| bytes.len() >= SECRET_BYTES_MIN)
}

fn signed(secret: &Hmac<Sha256>, id: &str, seconds: u64, body: &str) -> [(&'static str, String); 3] {
    let signature = secret.clone().chain_update(format!("{id}.{seconds}.{body}")).finalize().into_bytes();
    let signature = format!("v1,{}", BASE64_STANDARD.encode(signature));
    [("webhook-id", id.to_string()), ("webhook-timestamp", seconds.to_string()), ("webhook-signature", signature)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_seconds_or_a_date() {
        let read = ["120", "Thu, 01 Jan 1970 00:02:00 GMT", "soon"].map(|header| seconds_until(header, 20));
        assert_eq!(read, [Some(120), Some(100), None]);
    }

    #[test]
    fn a_post_is_signed_as_the_example_of_standard_webhooks_is() {
        let secret = key_of("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw\n").expect("a secret");
        let headers = signed(&secret, "msg_p5jXN8AQM9LWM0D4loKWxJek", 1_614_265_330, r#"{"test": 2432232314}"#);
        assert_eq!(headers[2].1, "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
        assert!(key_of("c2hvcnQ=").is_none());
    }
}
