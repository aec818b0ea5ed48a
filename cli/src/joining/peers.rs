//! The authorities of one cluster. Each keeps the others' addresses, and exchanges ledgers with those that it reaches.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use channel::authority::Details;
use cli_base::error::CliError;
use cli_base::files::{read_json, write_atomically};
use cli_base::output::{json, note};
use cli_base::system::SystemClock;
use futures_util::future::join_all;
use model::base::time::Clock;
use model::crypto::certificate::CertificateName;
use tokio::sync::Notify;

use super::split_address;
use super::wire::{self, ANSWER_BYTES_MAX, Answer, REQUEST_BYTES_MAX, Request};
use crate::pki::Authority;
use crate::pki::requests::OWN_IDENTITY;
use crate::pki::sharing::Shared;

/// The addresses of the authorities, in the folder of an authority or of a section that renews its certificate.
const FILE: &str = "authorities.json";
pub(super) const AUTHORITIES_MAX: usize = 16;
const ADDRESS_BYTES_MAX: usize = 261;
const PULL_INTERVAL: Duration = Duration::from_secs(5);
/// An authority that is silent for this long is forgotten. If it returns, it finds the others through the cluster.
const FORGET_AFTER: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// The authorities that a folder knows. The file is only a cache, so an unreadable one counts as empty.
pub(crate) fn saved(dir: &Path) -> Vec<String> {
    let addresses: Vec<String> = read_json(&dir.join(FILE)).unwrap_or_default();
    addresses.into_iter().filter(|address| is_address(address)).take(AUTHORITIES_MAX).collect()
}

pub(super) fn save(dir: &Path, addresses: &[String]) -> Result<(), CliError> {
    if addresses.is_empty() || saved(dir) == addresses {
        return Ok(());
    }
    write_atomically(&dir.join(FILE), (json(&addresses)? + "\n").as_bytes())
}

fn is_address(text: &str) -> bool {
    text.len() <= ADDRESS_BYTES_MAX && split_address(text).is_some()
}

struct Peer {
    /// When it last answered, or else when this process learned of it.
    heard: Instant,
    /// The outcome of the last pull; None before the first.
    answers: Option<bool>,
}

/// One authority's view of the others.
pub(super) struct Peers {
    dir: PathBuf,
    own_address: String,
    ca_sha256: [u8; 32],
    known: RefCell<BTreeMap<String, Peer>>,
    loss: Notify,
}

impl Peers {
    pub(super) fn open(dir: &Path, own_address: String, ca_sha256: [u8; 32]) -> Self {
        let peers =
            Self { dir: dir.to_path_buf(), own_address, ca_sha256, known: RefCell::default(), loss: Notify::new() };
        for address in saved(dir) {
            peers.add(&address);
        }
        peers
    }

    /// The addresses of all known authorities, starting with this one's.
    pub(super) fn addresses(&self) -> Vec<String> {
        let known = self.known.borrow();
        std::iter::once(&self.own_address).chain(known.keys()).cloned().collect()
    }

    /// Whether the authority at this address is known, or could be added.
    pub(super) fn has_room_for(&self, address: &str) -> bool {
        let known = self.known.borrow();
        known.contains_key(address) || known.len() + 1 < AUTHORITIES_MAX
    }

    pub(super) fn add(&self, address: &str) {
        if address != self.own_address && is_address(address) && self.has_room_for(address) {
            let new = || Peer { heard: Instant::now(), answers: None };
            self.known.borrow_mut().entry(address.to_string()).or_insert_with(new);
        }
    }

    /// Completes when another authority has stopped answering.
    pub(super) async fn loss(&self) {
        self.loss.notified().await;
    }

    /// Opens the CA, if the caller is another authority.
    fn open_for(&self, caller: Option<&Details>) -> Result<Authority, CliError> {
        let refusal = || wire::refused("only an authority may read or change the ledger".into());
        let caller = caller.ok_or_else(refusal)?;
        let authority = Authority::open(&self.dir)?;
        if caller.names != [CertificateName::authority(authority.ledger().cluster)?.to_string()] {
            return Err(refusal());
        }
        Ok(authority)
    }

    /// Only an authority may send a request as large as a ledger.
    pub(super) fn request_bytes_max(&self, caller: Option<&Details>) -> u32 {
        if self.open_for(caller).is_ok() { ANSWER_BYTES_MAX } else { REQUEST_BYTES_MAX }
    }

    /// Merges the ledger that another authority has sent.
    pub(super) fn merge(&self, caller: Option<&Details>, shared: Shared) -> Result<Answer, CliError> {
        self.open_for(caller)?.absorb(shared, SystemClock.now())?;
        Ok(Answer::Merged)
    }

    /// Answers the pull of the authority at `from`, whose own state has this digest.
    pub(super) fn answer(&self, caller: Option<&Details>, from: &str, sha256: [u8; 32]) -> Result<Answer, CliError> {
        let mut authority = self.open_for(caller)?;
        self.add(from);
        let shared = Some(authority.shared()?).filter(|shared| shared.digest() != sha256);
        // Silent ones are left out, or the authorities would remind each other of them forever.
        let known = self.known.borrow();
        let answering = known.iter().filter(|(_, peer)| peer.answers == Some(true));
        Ok(Answer::Ledger { shared, authorities: answering.map(|(address, _)| address.clone()).collect() })
    }

    /// Exchanges ledgers with the authority at an address. Returns whether that succeeded.
    pub(super) async fn pull(&self, address: &str) -> bool {
        let (identity, pins) = (self.dir.join(OWN_IDENTITY), [self.ca_sha256]);
        let (identity, pins) = (Some((identity.as_path(), identity.as_path())), pins.as_slice());
        let ask = |request: Request| async move { wire::ask(address, pins, identity, &request).await };
        let outcome = self.exchange(ask).await;
        if let Some(peer) = self.known.borrow_mut().get_mut(address) {
            match (&outcome, peer.answers.replace(outcome.is_ok())) {
                (Ok(()), Some(true)) => peer.heard = Instant::now(),
                (Ok(()), _) => {
                    peer.heard = Instant::now();
                    note(format!("sharing the ledger with the authority at {address}"));
                }
                (Err(_), Some(false)) => {}
                (Err(error), _) => {
                    note(format!("warning: the ledger is not shared with {address}: {error}"));
                    self.loss.notify_one();
                }
            }
        }
        outcome.is_ok()
    }

    /// Merges the other's ledger, and sends the result back if the other lacks some of it: it may not reach this authority.
    async fn exchange<F>(&self, ask: impl Fn(Request) -> F) -> Result<(), CliError>
    where
        F: Future<Output = Result<Answer, CliError>>,
    {
        let sha256 = Authority::open(&self.dir)?.shared()?.digest();
        let answer = ask(Request::Ledger { from: self.own_address.clone(), sha256 }).await?;
        let Answer::Ledger { shared, authorities } = answer else { return Err(wire::unexpected()) };
        for other in &authorities {
            self.add(other);
        }
        let Some(theirs) = shared else { return Ok(()) };
        let (their_digest, mut authority) = (theirs.digest(), Authority::open(&self.dir)?);
        authority.absorb(theirs, SystemClock.now())?;
        let shared = authority.shared()?;
        if shared.digest() != their_digest && !matches!(ask(Request::Merge { shared }).await?, Answer::Merged) {
            return Err(wire::unexpected());
        }
        Ok(())
    }

    /// Never returns.
    pub(super) async fn keep_pulling(&self) {
        let mut last_fault = None;
        loop {
            let addresses = self.addresses();
            join_all(addresses.iter().skip(1).map(|address| self.pull(address))).await;
            self.known.borrow_mut().retain(|_, peer| peer.heard.elapsed() < FORGET_AFTER);
            let fault = self.update_files().err().map(|error| error.to_string());
            if let Some(text) = fault.as_ref().filter(|_| fault != last_fault) {
                note(format!("warning: {text}"));
            }
            last_fault = fault;
            tokio::time::sleep(PULL_INTERVAL).await;
        }
    }

    fn update_files(&self) -> Result<(), CliError> {
        Authority::open(&self.dir)?.complete_list(SystemClock.now())?;
        save(&self.dir, &self.addresses())
    }
}

#[cfg(test)]
mod tests {
    use cli_base::system::SystemEntropy;
    use model::base::ids::{ClusterId, NodeId};
    use model::base::time::UnixMillis;
    use model::crypto::certificate::Bearer;

    use super::*;
    use crate::pki::Order;

    fn named(name: String) -> Details {
        Details {
            names: vec![name],
            hosts: Vec::new(),
            serial: String::new(),
            not_before: UnixMillis(0),
            not_after: UnixMillis(0),
            key_sha256: [0; 32],
            sha256: [0; 32],
        }
    }

    #[tokio::test]
    async fn a_revocation_spreads_from_an_authority_that_nobody_reaches() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().expect("directory"));
        let (cluster, now, entropy) = (ClusterId([7; 16]), SystemClock.now(), SystemEntropy::open().expect("entropy"));
        let mut first = Authority::create(dirs[0].path(), cluster, now).expect("creates");
        for node in [1, 2] {
            let order = Order { bearer: Bearer::Node(NodeId(node)), hosts: Vec::new(), days: 30 };
            first.issue(&order, now, &entropy).expect("issues");
        }
        for (name, text) in first.files().expect("reads") {
            std::fs::write(dirs[1].path().join(name), text).expect("writes");
        }
        let mut second = Authority::open(dirs[1].path()).expect("opens");
        first.revoke("node/1", now).expect("revokes");
        second.revoke("node/2", now).expect("revokes");

        let unreached = Peers::open(dirs[0].path(), "a:1".into(), [0; 32]);
        let other = Peers::open(dirs[1].path(), "b:1".into(), [0; 32]);
        let caller = named(CertificateName::authority(cluster).expect("a name").to_string());
        let ask = |request: Request| {
            std::future::ready(match request {
                Request::Ledger { from, sha256 } => other.answer(Some(&caller), &from, sha256),
                Request::Merge { shared } => other.merge(Some(&caller), shared),
                _ => Err(wire::unexpected()),
            })
        };
        unreached.exchange(ask).await.expect("exchanges");
        assert_eq!(first.shared().expect("reads").digest(), second.shared().expect("reads").digest());
        assert_eq!(second.ledger().issued.iter().filter(|issued| issued.revoked.is_some()).count(), 2);

        let node = named(format!("portcullis://cluster/{cluster}/node/2"));
        for stranger in [None, Some(&node)] {
            assert!(other.merge(stranger, first.shared().expect("reads")).is_err());
            assert_eq!(other.request_bytes_max(stranger), REQUEST_BYTES_MAX);
        }
        assert_eq!(other.request_bytes_max(Some(&caller)), ANSWER_BYTES_MAX);
    }

    #[test]
    fn only_an_authority_gets_the_ledger_and_becomes_a_peer() {
        let (dir, cluster) = (tempfile::tempdir().expect("directory"), ClusterId([7; 16]));
        Authority::create(dir.path(), cluster, UnixMillis(1_800_000_000_000)).expect("creates");
        let peers = Peers::open(dir.path(), "a:1".into(), [0; 32]);
        let node = named(format!("portcullis://cluster/{cluster}/node/2"));
        assert!(peers.answer(None, "b:1", [0; 32]).is_err() && peers.answer(Some(&node), "b:1", [0; 32]).is_err());
        let authority = named(CertificateName::authority(cluster).expect("a name").to_string());
        assert!(matches!(peers.answer(Some(&authority), "c:1", [0; 32]), Ok(Answer::Ledger { shared: Some(_), .. })));
        assert_eq!(peers.addresses(), ["a:1", "c:1"]);

        for port in 1..100 {
            peers.add(&format!("d:{port}"));
        }
        assert_eq!(peers.addresses().len(), AUTHORITIES_MAX);
    }
}
