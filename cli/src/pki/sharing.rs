//! Copies of one CA on several machines. Their ledgers only grow, so any two can be merged, in any order.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use channel::authority::RevocationList;
use cli_base::error::CliError;
use cli_base::files::{read_ledger, write_atomically};
use hmac::{Hmac, KeyInit, Mac};
use model::base::ids::to_hex;
use model::base::time::UnixMillis;
use model::crypto::certificate::Bearer;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use super::requests::text_of;
use super::{Authority, Issued, Ledger, failed};

const LEDGER_FILE: &str = "issued.json";
/// It is not part of the ledger's file, because earlier releases refuse unknown fields there.
const NAMES_FILE: &str = "revoked-names.json";
/// The files that make a folder a copy of the CA. The last exists only after a revocation by name.
pub(crate) const CA_FILES: [&str; 5] = ["ca.key", "ca.pem", "revoked.pem", LEDGER_FILE, NAMES_FILE];

/// The revocations by name. Each covers every certificate with that name whose issuer did not know of it, so a holder
/// cannot escape by renewing at another copy before the revocation arrives there.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Names {
    /// The time of each name's latest revocation.
    revoked: BTreeMap<String, UnixMillis>,
    /// For the serial number of a certificate that was issued under a revoked name: the revocation that its issuer knew.
    reissued: BTreeMap<String, UnixMillis>,
}

impl Names {
    pub(super) fn read(dir: &Path) -> Result<Self, CliError> {
        let path = dir.join(NAMES_FILE);
        match read_ledger(&path) {
            Ok(text) => {
                serde_json::from_str(&text).map_err(|error| CliError::Failed(format!("{}: {error}", path.display())))
            }
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(CliError::path(&path, error)),
        }
    }

    /// Changes the folder's file, if `change` changes anything. The caller holds the ledger's lock.
    pub(super) fn update(dir: &Path, change: impl FnOnce(&mut Self)) -> Result<(), CliError> {
        let before = Self::read(dir)?;
        let mut names = before.clone();
        change(&mut names);
        if names == before {
            return Ok(());
        }
        write_atomically(&dir.join(NAMES_FILE), (cli_base::output::json(&names)? + "\n").as_bytes())
    }

    pub(super) fn revoke(&mut self, name: &str, now: UnixMillis) {
        let at = self.revoked.get(name).map_or(now, |earlier| now.max(earlier.after(1)));
        self.revoked.insert(name.to_string(), at);
    }

    pub(super) fn note_issue(&mut self, issued: &Issued) {
        if let Some(at) = self.revoked.get(&issued.name) {
            self.reissued.insert(issued.serial.clone(), *at);
        }
    }

    /// The time of the revocation that covers a certificate, if one does.
    pub(super) fn covering(&self, issued: &Issued) -> Option<UnixMillis> {
        self.revoked.get(&issued.name).copied().filter(|at| self.reissued.get(&issued.serial) != Some(at))
    }
}

/// What the copies of a CA exchange.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Shared {
    ledger: Ledger,
    names: Names,
}

impl Shared {
    /// It is equal for two copies that have nothing to learn from each other.
    pub(crate) fn digest(&self) -> [u8; 32] {
        let row = |issued: &Issued| format!("{} {} {}", issued.serial, issued.name, issued.revoked.is_some());
        let rows = BTreeSet::from_iter(self.ledger.issued.iter().map(row));
        Sha256::digest(serde_json::json!([self.ledger.list_number, rows, self.names]).to_string()).into()
    }

    fn merge(&mut self, other: Self) {
        for (name, at) in other.names.revoked {
            let latest = self.names.revoked.entry(name).or_insert(at);
            *latest = at.max(*latest);
        }
        self.names.reissued.extend(other.names.reissued);
        self.ledger.merge(other.ledger.list_number, other.ledger.issued, &self.names);
    }
}

impl Authority {
    /// The state that other copies merge into theirs.
    pub(crate) fn shared(&mut self) -> Result<Shared, CliError> {
        let _lock = self.lock()?;
        Ok(Shared { ledger: self.ledger.clone(), names: Names::read(&self.dir)? })
    }

    /// Merges another copy's state into this one, and signs a new revocation list if that changes it.
    pub(crate) fn absorb(&mut self, other: Shared, now: UnixMillis) -> Result<(), CliError> {
        let _lock = self.lock()?;
        if other.ledger.cluster != self.ledger.cluster {
            return Err(CliError::Failed("the other ledger belongs to another cluster".into()));
        }
        let mut merged = Shared { ledger: self.ledger.clone(), names: Names::read(&self.dir)? };
        merged.merge(other);
        let Shared { ledger, names } = merged;
        Names::update(&self.dir, |stored| *stored = names)?;
        if ledger != self.ledger {
            self.ledger = ledger;
            self.ledger.write(&self.dir.join(LEDGER_FILE))?;
        }
        self.sign_list_if_behind(now)
    }

    /// Signs a new revocation list if the folder's list lacks revocations of the ledger, as one copied from a node may.
    pub(crate) fn complete_list(&mut self, now: UnixMillis) -> Result<(), CliError> {
        let _lock = self.lock()?;
        self.sign_list_if_behind(now)
    }

    fn sign_list_if_behind(&self, now: UnixMillis) -> Result<(), CliError> {
        let number = RevocationList::only_in(&text_of(&self.list())?).map(|list| list.number);
        if number.is_some_and(|number| number < self.ledger.list_number) { self.sign_list(now) } else { Ok(()) }
    }

    /// The content of [`CA_FILES`], by name. It includes the CA's key.
    pub(crate) fn files(&mut self) -> Result<BTreeMap<String, String>, CliError> {
        let (_lock, mut files) = (self.lock()?, BTreeMap::new());
        for name in CA_FILES {
            let path = self.dir.join(name);
            if name != NAMES_FILE || path.exists() {
                files.insert(name.to_string(), read_ledger(&path).map_err(|error| CliError::path(&path, error))?);
            }
        }
        Ok(files)
    }

    /// A secret of 64 hexadecimal digits that every copy of the CA gives to the holders of one name. Revoking the name
    /// changes it.
    pub(crate) fn secret_of(&self, bearer: &Bearer) -> Result<String, CliError> {
        let name = self.name(bearer).to_string();
        let revoked = Names::read(&self.dir)?.revoked.get(&name).map_or(0, |at| at.0);
        let key = Zeroizing::new(text_of(&self.dir.join("ca.key"))?);
        let mac = Hmac::<Sha256>::new_from_slice(key.trim().as_bytes()).map_err(failed)?;
        Ok(to_hex(&mac.chain_update(format!("{name} {revoked}")).finalize().into_bytes()[..]))
    }
}

#[cfg(test)]
mod tests {
    use cli_base::system::SystemEntropy;
    use model::base::ids::{ClusterId, NodeId};
    use tempfile::TempDir;

    use super::super::Order;
    use super::super::requests::certificates_in;
    use super::*;

    const NOW: UnixMillis = UnixMillis(1_800_000_000_000);

    /// Three copies of a CA that has issued certificates to nodes 1 to 3.
    fn copies() -> ([Authority; 3], [TempDir; 3]) {
        let dirs = [(); 3].map(|()| tempfile::tempdir().expect("directory"));
        let mut first = Authority::create(dirs[0].path(), ClusterId([7; 16]), NOW).expect("creates");
        for node in 1..=3 {
            issue(&mut first, node);
        }
        for (name, text) in first.files().expect("reads") {
            for dir in &dirs[1..] {
                std::fs::write(dir.path().join(&name), &text).expect("writes");
            }
        }
        ([0, 1, 2].map(|at: usize| Authority::open(dirs[at].path()).expect("opens")), dirs)
    }

    fn issue(authority: &mut Authority, node: u64) -> String {
        let order = Order { bearer: Bearer::Node(NodeId(node)), hosts: Vec::new(), days: 30 };
        authority.make(&order, NOW, &SystemEntropy::open().expect("entropy")).expect("issues").serial
    }

    fn list(authority: &Authority) -> (u64, BTreeSet<String>) {
        let list = RevocationList::only_in(&text_of(&authority.list()).expect("reads")).expect("a list");
        (list.number, list.revoked.into_iter().map(|(serial, _)| serial).collect())
    }

    /// Also checks that a list loses no revocation, and gains none without a higher number.
    fn pull(all: &mut [Authority; 3], to: usize, from: usize) {
        let (before, shared) = (list(&all[to]), all[from].shared().expect("reads"));
        all[to].absorb(shared, NOW).expect("merges");
        let after = list(&all[to]);
        assert!(after.1.is_superset(&before.1) && after.0 >= before.0 + u64::from(after.1 != before.1));
    }

    fn settle(all: &mut [Authority; 3]) {
        for (to, from) in [(0, 1), (0, 2), (1, 0), (2, 0)] {
            pull(all, to, from);
        }
        let states = all.each_mut().map(|it| (it.shared().expect("reads").digest(), list(it)));
        assert!(states.iter().all(|state| *state == states[0]), "{states:?}");
    }

    #[test]
    fn concurrent_revocations_merge_into_one_newer_list_in_any_order() {
        for order in [[(0, 1), (2, 1)], [(1, 0), (2, 1)], [(1, 2), (2, 0)]] {
            let (mut all, _dirs) = copies();
            for (authority, name) in all.iter_mut().zip(["node/1", "node/2", "node/3"]) {
                authority.revoke(name, NOW).expect("revokes");
            }
            for (to, from) in order {
                pull(&mut all, to, from);
            }
            settle(&mut all);
            let settled = list(&all[0]);
            assert_eq!(settled.1.len(), 3);
            settle(&mut all);
            assert_eq!(list(&all[0]), settled, "the number rises only with the content");
        }
    }

    #[test]
    fn a_revocation_by_name_covers_what_another_copy_issued_without_knowing_of_it() {
        let (mut all, _dirs) = copies();
        let secret = |authority: &Authority| authority.secret_of(&Bearer::Node(NodeId(2))).expect("derives");
        let before = secret(&all[0]);
        all[0].revoke("node/2", NOW).expect("revokes");
        let (unaware, intended) = (issue(&mut all[1], 2), issue(&mut all[0], 2));
        settle(&mut all);
        let later = issue(&mut all[2], 2);
        settle(&mut all);
        assert_eq!([&unaware, &intended, &later].map(|it| list(&all[1]).1.contains(it)), [true, false, false]);
        assert!(secret(&all[1]) == secret(&all[2]) && secret(&all[1]) != before);
    }

    #[test]
    fn a_revocation_that_a_crash_kept_out_of_the_ledger_still_stops_a_renewal() {
        let ([mut authority, _, _], dirs) = copies();
        let bearer = Bearer::Node(NodeId(2));
        let present = certificates_in(&authority.pair(&bearer).certificate).expect("reads").remove(0);
        assert!(authority.holder_of(&present).is_ok());
        Names::update(dirs[0].path(), |names| names.revoke(&authority.name(&bearer).to_string(), NOW)).expect("saves");
        assert!(authority.holder_of(&present).is_err());
    }

    #[test]
    fn a_revocation_by_serial_number_covers_no_other_certificate() {
        let (mut all, _dirs) = copies();
        let (revoked, _kept) = (issue(&mut all[0], 2), issue(&mut all[1], 2));
        all[0].revoke(&revoked, NOW).expect("revokes");
        settle(&mut all);
        assert_eq!(list(&all[2]).1, BTreeSet::from([revoked]));
    }

    #[test]
    fn a_list_that_only_nodes_have_is_merged_when_it_is_copied_into_the_folder() {
        let ([mut lost, mut kept, _], _dirs) = copies();
        lost.revoke("node/1", NOW).expect("revokes");
        kept.revoke("node/2", NOW).expect("revokes");
        std::fs::copy(lost.list(), kept.list()).expect("copies");
        kept.complete_list(NOW).expect("signs");
        let (number, revoked) = list(&kept);
        assert_eq!((number, revoked.len()), (3, 2));
    }
}
