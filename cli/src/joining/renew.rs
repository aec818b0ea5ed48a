//! Keeps a certificate and a revocation list current. Programs reload both files by themselves.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use channel::authority::{Details, RevocationList};
use cli_base::error::CliError;
use cli_base::files::{is_same_file, write_atomically};
use cli_base::output::note;
use cli_base::system::SystemClock;
use model::base::time::{Clock, UnixMillis};
use rcgen::KeyPair;

use super::peers;
use super::wire::{self, Answer, Request};
use crate::install::folder::{CA, CERTIFICATE, KEY, REVOKED};
use crate::pki::requests::{certificates_in, digest_of, new_key, request_for, text_of, write_identity};

/// The pause between requests for the revocation list.
const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// The pause after a failed renewal, and the longer one after a refused renewal, since each refusal is audited.
const RETRY: (Duration, Duration) = (Duration::from_secs(60), Duration::from_secs(3_600));

/// The files of one holder, and the authority that renews them.
pub(crate) struct Credentials {
    pub(crate) authority: String,
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
    pub(crate) ca: PathBuf,
}

/// Whether to renew a certificate: once a third of its validity has passed, which leaves two thirds to outlast an
/// outage of the authority.
fn is_due(not_before: UnixMillis, not_after: UnixMillis, now: UnixMillis) -> bool {
    now.since(not_before) >= not_after.since(not_before) / 3
}

/// Fails unless the authority of the CA with this digest answers.
pub(crate) async fn probe(address: &str, ca_sha256: &[u8]) -> Result<(), CliError> {
    let pins = Vec::from_iter(<[u8; 32]>::try_from(ca_sha256).ok());
    wire::ask(address, pins.as_slice(), None, &Request::List { number: 0, sha256: None }).await.map(drop)
}

impl Credentials {
    fn present(&self) -> Result<Details, CliError> {
        Ok(certificates_in(&self.certificate)?.swap_remove(0))
    }

    async fn ask(&self, identity: Option<(&Path, &Path)>, request: &Request) -> Result<Answer, CliError> {
        let pins = Vec::from_iter(certificates_in(&self.ca)?.iter().map(|ca| ca.sha256));
        wire::ask(self.authority.as_str(), pins.as_slice(), identity, request).await
    }

    /// Replaces the certificate with one rename. The key changes only if it is in the same file, since two files cannot be
    /// replaced together.
    pub(crate) async fn renew(&self) -> Result<Details, CliError> {
        let (present, is_one_file) = (self.present()?, is_same_file(&self.certificate, &self.key));
        if present.not_after <= SystemClock.now() {
            let (file, at) = (self.certificate.display(), present.not_after.rfc3339_seconds());
            return Err(wire::refused(format!(
                "{file} expired at {at}; `portcullis key pki rotate` issues another one"
            )));
        }
        let unreadable = |error: rcgen::Error| CliError::Failed(format!("{}: {error}", self.key.display()));
        let key = if is_one_file { new_key()? } else { KeyPair::from_pem(&text_of(&self.key)?).map_err(unreadable)? };
        let (identity, request) = ((self.certificate.as_path(), self.key.as_path()), request_for(&key)?);
        let Answer::Renewed { certificate } = self.ask(Some(identity), &Request::Renew { request }).await? else {
            return Err(wire::unexpected());
        };
        let fits = |new: &Details| {
            (&new.names, &new.hosts, new.key_sha256) == (&present.names, &present.hosts, digest_of(&key))
        };
        let new = Details::all_in(&certificate).into_iter().next().filter(fits).ok_or_else(wire::unexpected)?;
        if !(new.not_before..new.not_after).contains(&SystemClock.now()) {
            return Err(wire::refused(
                "the new certificate is not valid by this machine's clock, so the old one stays; compare the clock with \
                 `portcullis cluster time`".into(),
            ));
        }
        match is_one_file {
            true => write_identity(&self.certificate, &certificate, &key)?,
            false => write_atomically(&self.certificate, certificate.as_bytes())?,
        }
        Ok(new)
    }
}

/// Renews the certificate and the revocation list in the folder that belongs to one section of `portcullis.toml`. It
/// learns the addresses of all authorities, and tries them in turn.
pub(crate) struct Renewer {
    /// The configured authority.
    authority: String,
    dir: PathBuf,
}

impl Renewer {
    pub(crate) fn new(authority: String, dir: &Path) -> Self {
        Self { authority, dir: dir.to_path_buf() }
    }

    fn at(&self, authority: String) -> Credentials {
        let dir = &self.dir;
        Credentials { authority, certificate: dir.join(CERTIFICATE), key: dir.join(KEY), ca: dir.join(CA) }
    }

    /// The authorities to try, starting with the one that answered last.
    fn authorities(&self) -> Vec<String> {
        let mut addresses = peers::saved(&self.dir);
        if !addresses.contains(&self.authority) {
            addresses.push(self.authority.clone());
        }
        addresses
    }

    /// Never returns. A fault is logged when it first appears.
    pub(crate) async fn keep(&self) {
        let (mut next_renewal, mut last_fault) = (Instant::now(), None);
        loop {
            let fault = self.update_list().await.err().map(|error| error.to_string());
            match (&last_fault, &fault) {
                (_, Some(text)) if fault != last_fault => note(format!("warning: no current revocation list: {text}")),
                (Some(_), None) => note("the revocation list is current again"),
                _ => {}
            }
            last_fault = fault;
            if Instant::now() >= next_renewal
                && let Err(error) = self.renew_if_due().await
            {
                note(format!("warning: the certificate was not renewed: {error}"));
                next_renewal = Instant::now() + if wire::is_refusal(&error) { RETRY.1 } else { RETRY.0 };
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the certificate that is in the folder afterwards.
    pub(crate) async fn renew_if_due(&self) -> Result<Details, CliError> {
        let present = self.at(self.authority.clone()).present()?;
        if !is_due(present.not_before, present.not_after, SystemClock.now()) {
            return Ok(present);
        }
        let mut failure = None;
        for authority in self.authorities() {
            match self.at(authority).renew().await {
                Ok(new) => {
                    note(format!("renewed the certificate until {}", new.not_after.rfc3339_seconds()));
                    return Ok(new);
                }
                Err(error) if wire::is_refusal(&error) => return Err(error),
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        Err(failure.unwrap_or_else(wire::unexpected))
    }

    /// Takes the list of the first authority that has a current one.
    pub(crate) async fn update_list(&self) -> Result<(), CliError> {
        let mut failure = None;
        for authority in self.authorities() {
            match self.update_list_at(authority).await {
                Ok(()) => return Ok(()),
                // An authority that answers has more to say than one that is down.
                Err(error @ CliError::Failed(_)) => failure = Some(error),
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        Err(failure.unwrap_or_else(wire::unexpected))
    }

    async fn update_list_at(&self, authority: String) -> Result<(), CliError> {
        let file = self.dir.join(REVOKED);
        let fault = |text: &str| CliError::Failed(format!("{}: {text}", file.display()));
        let held = RevocationList::only_in(&text_of(&file)?);
        let held = held.ok_or_else(|| fault("must hold one list; give the lists of other CAs their own files"))?;
        let request = Request::List { number: held.number, sha256: Some(wire::digest_of_list(&held)) };
        let Answer::List { list, authorities } = self.at(authority).ask(None, &request).await? else {
            return Err(wire::unexpected());
        };
        if let Some(text) = list {
            let offered = RevocationList::only_in(&text).ok_or_else(wire::unexpected)?;
            check_successor(&held, &offered).map_err(fault)?;
            write_atomically(&file, text.as_bytes())?;
            note(format!("stored revocation list {}", offered.number));
        }
        peers::save(&self.dir, &authorities)
    }
}

/// Accepts only a list that keeps every revocation, so that an authority that is behind the others, or was restored from
/// a backup, cannot undo one. The error describes the held list.
fn check_successor(held: &RevocationList, offered: &RevocationList) -> Result<(), &'static str> {
    if offered.issuer != held.issuer {
        Err("is of another CA than the authority's list")
    } else if offered.number < held.number || !wire::serials(offered).is_superset(&wire::serials(held)) {
        Err("is newer than the authority's list; if this lasts, copy it into an authority's folder")
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_is_replaced_only_by_one_that_keeps_its_revocations() {
        let list = |number: u64, serials: &str| RevocationList {
            issuer: vec![1],
            number,
            revoked: serials.split(' ').map(|serial| (serial.to_string(), UnixMillis(0))).collect(),
        };
        let offers = [list(6, "a b"), list(6, "b"), list(5, "b"), list(4, "a")];
        assert_eq!(offers.map(|offered| check_successor(&list(5, "a"), &offered).is_ok()), [true, false, false, false]);
    }

    #[test]
    fn a_certificate_is_renewed_after_a_third_of_its_validity() {
        let due = [0, 100, 129, 130, 500].map(|now| is_due(UnixMillis(100), UnixMillis(190), UnixMillis(now)));
        assert_eq!(due, [false, false, false, true, true]);
    }
}
