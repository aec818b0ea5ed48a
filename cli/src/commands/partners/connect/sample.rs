//! The samples of `partner test`, and the ways to send them. None can store a record.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cli_base::files::{read, read_up_to, write_atomically};
use client::v1;
use gateway::format::Format;
use model::base::time::UnixMillis;
use serde_json::json;
use tokio::time::{Instant, sleep};

/// A fictitious name.
pub(super) const NAME: &str = "Portcullis Connectiontest";
const SYSTEM_CAS: &str = "/etc/ssl/certs/ca-certificates.crt";
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The answer to the sample manifest is much smaller.
const ANSWER_BYTES_MAX: u64 = 16 << 10;
/// The maximum number of files examined in a folder.
const FILES_MAX: usize = 10_000;

/// What a step found, or why it failed.
pub(super) type Finding = Result<String, String>;

/// A message for an interface.
pub(super) struct Sample {
    /// Unique, and echoed in a carrier's answer.
    reference: String,
    format: Format,
    body: Vec<u8>,
    expects_answer: bool,
}

/// A PAXLST whose UNB marks it as a test. Nodes answer it without storing or screening any traveller.
fn manifest(reference: &str, now: UnixMillis) -> String {
    let digits: String = now.rfc3339_seconds().chars().filter(char::is_ascii_digit).collect();
    let (day, time) = (digits.get(2..8).unwrap_or_default(), digits.get(8..12).unwrap_or_default());
    format!(
        "UNA:+.? '\nUNB+UNOA:4+PARTNERTEST+PORTCULLIS+{day}:{time}+1++++++1'\nUNH+1+PAXLST:D:05B:UN:IATA'\nBGM+745'\n\
         RFF+TN:{reference}:::1'\nTDT+20+ZZ000+++ZZ'\nLOC+125+OSL'\nDTM+189:{day}{time}:201'\nLOC+87+JFK'\n\
         NAD+FL+++CONNECTIONTEST:PORTCULLIS'\nRFF+AVF:TEST00'\nCNT+42:1'\nUNT+11+1'\nUNZ+1+1'\n"
    )
}

/// A request for `/match`.
pub(super) fn match_request() -> Vec<u8> {
    json!({"queries": {"sample": {"schema": "Person", "properties": {"name": [NAME]}}}}).to_string().into_bytes()
}

/// A file of CAs: the one given, or else the system's and the installation's own.
pub(super) fn authorities(given: Option<&Path>, own: &[PathBuf]) -> std::io::Result<tempfile::NamedTempFile> {
    let mut file = tempfile::NamedTempFile::new()?;
    let parts = match given {
        Some(path) => vec![read(path)?],
        None => own.iter().map(PathBuf::as_path).chain([Path::new(SYSTEM_CAS)]).flat_map(read).collect(),
    };
    file.write_all(&parts.join(&b'\n'))?;
    Ok(file)
}

/// Posts with a bearer token. Returns the status and the body.
pub(super) async fn post(
    url: &str,
    authorities: &Path,
    token: &str,
    content_type: &str,
    body: Vec<u8>,
) -> Result<(u16, String), String> {
    let reply = gateway::probe::post(url, authorities, token, content_type, body).await;
    reply.map_err(|error| format!("{url}: {}", error.to_string().replace("the partner", "the server")))
}

/// A reply on one short line.
pub(super) fn quoted(status: u16, body: &str) -> String {
    format!("status {status}: {}", body.trim().replace('\n', " ").chars().take(300).collect::<String>())
}

impl Sample {
    /// A test manifest for a carrier, and otherwise a message without items.
    pub(super) fn for_interface(interface: &v1::Interface, reference: String, now: UnixMillis) -> Result<Self, String> {
        let format = Format::named(&interface.format).ok_or("its format needs a newer version of Portcullis")?;
        let body = match format {
            Format::Edifact => manifest(&reference, now).into_bytes(),
            _ => format.encode(interface, &[]).map_err(|error| error.to_string())?,
        };
        let expects_answer = format == Format::Edifact && !interface.outbound.is_empty();
        Ok(Self { reference, format, body, expects_answer })
    }

    fn is_answer(&self, text: &str) -> bool {
        text.contains("CUSRES") && text.contains(&self.reference)
    }

    fn accepted_text(&self) -> String {
        match self.format {
            Format::Edifact if self.expects_answer => "a test manifest was answered; nothing was stored".into(),
            Format::Edifact => "a test manifest was accepted; nothing was stored".into(),
            _ => "a message without items was accepted".into(),
        }
    }

    /// Posts it to the gateway, as the partner would.
    pub(super) async fn post(&self, url: &str, authorities: &Path, token: &str) -> Finding {
        match post(url, authorities, token, self.format.content_type(), self.body.clone()).await? {
            (200, body) if !self.expects_answer || self.is_answer(&body) => Ok(self.accepted_text()),
            (status, body) => Err(format!("{url} answered with {}", quoted(status, &body))),
        }
    }

    /// Puts it in a drop folder, as the partner would. Removes an unprocessed sample, and the sample's answer, so that
    /// the partner finds neither.
    pub(super) async fn drop_in(&self, folder: &Path, within: Duration) -> Finding {
        let (end, name) = (Instant::now() + within, format!("{}.{}", self.reference, self.format.extension()));
        let inbox = folder.join("in");
        if !until(end, || inbox.is_dir()).await {
            return Err(format!("the gateway has not made {}; check its --folder-root", inbox.display()));
        }
        write_atomically(&inbox.join(&name), &self.body).map_err(|error| error.to_string())?;
        // The gateway prefixes the name with a time, and moves the file from `in` to `work` and then onwards, so check
        // in that order.
        let is_in = |part: &str| files(&folder.join(part)).any(|it| it.file_name().to_string_lossy().ends_with(&name));
        if !until(end, || !inbox.join(&name).exists() && !is_in("work")).await {
            let _ = std::fs::remove_file(inbox.join(&name));
            return Err(format!("the gateway did not finish the sample in {}; see its log", folder.display()));
        }
        if is_in("rejected") {
            return Err("the gateway rejected the sample; `portcullis partner interface dead-letters` says why".into());
        }
        if self.expects_answer {
            let is_ours = |file: &std::fs::DirEntry| {
                let content = read_up_to(file.path(), ANSWER_BYTES_MAX);
                content.is_ok_and(|bytes| self.is_answer(&String::from_utf8_lossy(&bytes)))
            };
            let outbox = folder.join("out");
            let missing = || format!("no answer is in {}; the partner may have collected it", outbox.display());
            let _ = std::fs::remove_file(files(&outbox).find(is_ours).ok_or_else(missing)?.path());
        }
        Ok(self.accepted_text())
    }
}

/// The regular files of a folder. The partner can write there, so links are not followed.
fn files(dir: &Path) -> impl Iterator<Item = std::fs::DirEntry> + use<> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten().take(FILES_MAX);
    entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()))
}

async fn until(end: Instant, holds: impl Fn() -> bool) -> bool {
    while !holds() {
        if Instant::now() >= end {
            return false;
        }
        sleep(POLL_INTERVAL).await;
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(format: &str) -> Sample {
        let interface = v1::Interface { name: "test".into(), format: format.into(), ..Default::default() };
        let now = UnixMillis::of_day("2027-01-02").expect("a day");
        Sample::for_interface(&interface, "TEST0123456789".into(), now).expect(format)
    }

    #[test]
    fn the_manifest_is_whole_and_marked_as_a_test() {
        let input = edifact::read_input(&sample("edifact").body).expect("reads");
        let [message] = &input.messages[..] else { panic!("not one message") };
        let manifest = &message.manifest;
        assert!(input.unreadable.is_empty() && manifest.envelope.test && !manifest.truncated);
        assert_eq!((manifest.transaction.as_str(), manifest.travellers.len()), ("TEST0123456789", 1));
        assert!(manifest.border_leg().is_some_and(|leg| leg.departure.is_some() && !leg.number.is_empty()));
    }

    #[test]
    fn every_other_sample_is_readable_and_has_no_item() {
        for format in ["json", "csv", "niem"] {
            let sample = sample(format);
            let decoded = sample.format.decode(&sample.body).expect(format);
            assert!(decoded.items.is_empty() && decoded.rejected.is_empty(), "{format}");
        }
    }
}
