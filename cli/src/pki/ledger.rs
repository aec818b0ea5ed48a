//! A CA's ledger: the certificates that it issued, their holders and expiry, and its revocations.

use std::collections::BTreeMap;
use std::path::Path;

use channel::authority::RevocationList;
use cli_base::error::CliError;
use cli_base::files::write_atomically;
use model::base::ids::ClusterId;
use model::base::time::UnixMillis;
use model::crypto::certificate::CertificateName;
use serde::{Deserialize, Serialize};

use super::sharing::Names;

const FORMAT: u32 = 1;
/// The name of a certificate that is known only from a revocation list.
const UNKNOWN: &str = "unknown";

/// The contents of the ledger file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Ledger {
    format: u32,
    pub cluster: ClusterId,
    /// The number of the newest revocation list.
    pub list_number: u64,
    pub issued: Vec<Issued>,
}

/// A certificate that was issued.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Issued {
    /// Hexadecimal.
    pub serial: String,
    pub name: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    pub not_after: UnixMillis,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revoked: Option<UnixMillis>,
}

impl Ledger {
    /// Creates an empty ledger.
    pub fn new(cluster: ClusterId) -> Self {
        Self { format: FORMAT, cluster, list_number: 0, issued: Vec::new() }
    }

    /// Reads a ledger.
    pub fn read(path: &Path) -> Result<Self, CliError> {
        let text = cli_base::files::read_ledger(path).map_err(|error| CliError::path(path, error))?;
        let bad = |reason: String| CliError::Failed(format!("{}: {reason}", path.display()));
        let ledger: Self = serde_json::from_str(&text).map_err(|error| bad(error.to_string()))?;
        if ledger.format != FORMAT {
            return Err(bad(format!("has format {}, but this version reads {FORMAT}", ledger.format)));
        }
        Ok(ledger)
    }

    /// Saves the ledger.
    pub fn write(&self, path: &Path) -> Result<(), CliError> {
        write_atomically(path, (cli_base::output::json(self)? + "\n").as_bytes())
    }

    /// A certificate with this name that is valid at the given time.
    pub fn good(&self, name: &CertificateName, now: UnixMillis) -> Option<&Issued> {
        self.of(name).find(|issued| issued.revoked.is_none() && now < issued.not_after)
    }

    /// The newest certificate issued under a name, whether valid or not.
    pub fn newest(&self, name: &CertificateName) -> Option<&Issued> {
        self.of(name).last()
    }

    pub(super) fn of(&self, name: &CertificateName) -> impl Iterator<Item = &Issued> {
        let name = name.to_string();
        self.issued.iter().filter(move |issued| issued.name == name)
    }

    /// Takes over the revocations of a list that the ledger lacks, as it does after a restore from a backup.
    pub(super) fn catch_up_with(&mut self, list: RevocationList) {
        let row = |(serial, at): (String, UnixMillis)| Issued {
            serial,
            name: UNKNOWN.into(),
            hosts: Vec::new(),
            not_after: at,
            revoked: Some(at),
        };
        self.merge(list.number, list.revoked.into_iter().map(row).collect(), &Names::default());
    }

    /// Adds the certificates and revocations of another ledger, whose list has this number, and revokes what `names`
    /// covers. The resulting number exceeds that of each side whose list lacks a revocation, and rises no further.
    pub(super) fn merge(&mut self, list_number: u64, others: Vec<Issued>, names: &Names) {
        let revocations = |all: &[Issued]| all.iter().filter(|issued| issued.revoked.is_some()).count();
        let (ours, theirs) = (revocations(&self.issued), revocations(&others));
        let mut rows = BTreeMap::from_iter(self.issued.iter().enumerate().map(|(at, it)| (it.serial.clone(), at)));
        for other in others {
            let at = *rows.entry(other.serial.clone()).or_insert(self.issued.len());
            match self.issued.get_mut(at) {
                Some(known) if known.name == UNKNOWN => *known = Issued { revoked: known.revoked, ..other },
                Some(known) => known.revoked = known.revoked.or(other.revoked),
                None => self.issued.push(other),
            }
        }
        for issued in self.issued.iter_mut().filter(|issued| issued.revoked.is_none()) {
            issued.revoked = names.covering(issued);
        }
        let all = revocations(&self.issued);
        let successor = |number: u64, count: usize| number.saturating_add(u64::from(count < all));
        self.list_number = successor(self.list_number, ours).max(successor(list_number, theirs));
    }

    /// Revokes the unrevoked certificates that have this serial number, or whose name equals or ends with `what`
    /// (`user/officer`).
    pub fn revoke(&mut self, what: &str, now: UnixMillis) -> Vec<Issued> {
        let ending = format!("/{what}");
        let is_selected =
            |issued: &Issued| issued.serial == what || issued.name == what || issued.name.ends_with(&ending);
        let to_revoke = self.issued.iter_mut().filter(|issued| issued.revoked.is_none() && is_selected(issued));
        to_revoke
            .map(|issued| {
                issued.revoked = Some(now);
                issued.clone()
            })
            .collect()
    }
}
