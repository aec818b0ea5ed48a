//! Certificates whose key does not stay in the CA's directory: for folders of an installation, for joiners, and renewals.

use std::path::{Path, PathBuf};

use channel::authority::Details;
use cli_base::error::CliError;
use cli_base::files::{read_text, replace_secret, write_atomically};
use model::base::ids::NodeId;
use model::base::time::{Entropy, UnixMillis};
use model::crypto::certificate::{Bearer, CertificateName};
use rcgen::{CertificateParams, CertificateSigningRequestParams, KeyPair, PublicKey, PublicKeyData};
use sha2::{Digest, Sha256};

use super::sharing::Names;
use super::{Authority, DAY_MS, DAYS_MAX, Issued, Order, failed};
use crate::install::folder::{CA, CERTIFICATE, REVOKED};

/// The validity of a certificate that renews itself.
pub(crate) const RENEWED_DAYS: u64 = 90;
/// The authority's own certificate and key, in its folder.
pub(crate) const OWN_IDENTITY: &str = "authority.pem";
/// The validity of the authority's own certificate, which it replaces daily.
const OWN_DAYS: u64 = 7;
/// How long before its expiry a certificate causes a warning.
const WARNING_DAYS: u64 = 30;

/// A request for a certificate, which proves that the sender has this key.
pub(crate) fn request_for(key: &KeyPair) -> Result<String, CliError> {
    CertificateParams::default().serialize_request(key).and_then(|request| request.pem()).map_err(failed)
}

/// The key of a request, if its signature is valid. Any names in the request are ignored.
pub(crate) fn key_of(request: &str) -> Option<PublicKey> {
    CertificateSigningRequestParams::from_pem(request).ok().map(|request| request.public_key)
}

pub(crate) fn digest_of(key: &impl PublicKeyData) -> [u8; 32] {
    Sha256::digest(key.der_bytes()).into()
}

pub(crate) fn new_key() -> Result<KeyPair, CliError> {
    KeyPair::generate().map_err(failed)
}

/// Writes certificates and their key to one file, so that no reader finds one without the other.
pub(crate) fn write_identity(path: &Path, certificates: &str, key: &KeyPair) -> Result<(), CliError> {
    replace_secret(path, format!("{certificates}{}", key.serialize_pem()).as_bytes())
}

pub(crate) fn text_of(path: &Path) -> Result<String, CliError> {
    read_text(path).map_err(|error| CliError::path(path, error))
}

/// The certificates in a file; at least one.
pub(crate) fn certificates_in(path: &Path) -> Result<Vec<Details>, CliError> {
    let all = Details::all_in(&text_of(path)?);
    if all.is_empty() {
        Err(CliError::Failed(format!("{}: holds no valid certificate", path.display())))
    } else {
        Ok(all)
    }
}

/// A warning if the certificate in a file expires soon or has expired. An unreadable file is reported by the code that
/// uses it.
pub(crate) fn near_expiry(path: &Path, now: UnixMillis) -> Option<String> {
    let end = certificates_in(path).ok()?.first()?.not_after;
    let is_near = end < now.after(WARNING_DAYS * DAY_MS);
    is_near.then(|| format!("the certificate in {} is valid only until {}", path.display(), end.rfc3339_seconds()))
}

impl Authority {
    /// Issues into the folder of a section or a person, with the CA's certificate and its revocation list.
    pub(crate) fn issue_into(
        &mut self,
        order: &Order,
        dir: &Path,
        now: UnixMillis,
        entropy: &dyn Entropy,
    ) -> Result<Issued, CliError> {
        let (_lock, key) = (self.lock()?, new_key()?);
        let (issued, certificate) = self.certify(order, &key, now, entropy)?;
        write_atomically(&dir.join(CA), text_of(&self.certificate())?.as_bytes())?;
        write_atomically(&dir.join(REVOKED), text_of(&self.list())?.as_bytes())?;
        write_identity(&dir.join(CERTIFICATE), &certificate, &key)?;
        Ok(issued)
    }

    /// Issues a certificate for a key that the caller keeps.
    pub(crate) fn issue_for(
        &mut self,
        order: &Order,
        key: &KeyPair,
        now: UnixMillis,
        entropy: &dyn Entropy,
    ) -> Result<String, CliError> {
        let _lock = self.lock()?;
        Ok(self.certify(order, key, now, entropy)?.1)
    }

    /// Gives the authority's process a new certificate and key, and returns their file. The certificate is not entered
    /// in the ledger, since revoking it would not help: anyone who can read the file can also read the CA's key. It is
    /// valid at both given times, this machine's and the cluster's, because either clock may be wrong.
    pub(crate) fn issue_own(&self, [one, other]: [UnixMillis; 2], entropy: &dyn Entropy) -> Result<PathBuf, CliError> {
        let earlier = one.min(other);
        let days = (OWN_DAYS + one.max(other).since(earlier) / DAY_MS).min(DAYS_MAX);
        let bearer = CertificateName::authority(self.ledger.cluster)?.bearer;
        let (key, path) = (new_key()?, self.dir.join(OWN_IDENTITY));
        let (_, certificate) = self.sign(&Order { bearer, hosts: Vec::new(), days }, &key, earlier, entropy)?;
        write_identity(&path, &format!("{certificate}{}\n", text_of(&self.certificate())?.trim_end()), &key)?;
        Ok(path)
    }

    /// The highest node id that has had a certificate, or 0.
    pub(crate) fn highest_node(&self) -> u64 {
        let node = |issued: &Issued| match issued.name.parse::<CertificateName>().ok()?.bearer {
            Bearer::Node(node) => Some(node.0),
            _ => None,
        };
        self.ledger.issued.iter().filter_map(node).max().unwrap_or(0)
    }

    /// The certificate of a node that joins. A node id is only ever certified for one key, even if the cluster assigns
    /// the id again; a repeated join with that key gets the same certificate again.
    pub(crate) fn certify_joiner(
        &mut self,
        node: NodeId,
        host: &str,
        key: &PublicKey,
        now: UnixMillis,
        entropy: &dyn Entropy,
    ) -> Result<String, CliError> {
        let (_lock, bearer) = (self.lock()?, Bearer::Node(node));
        let (name, file) = (self.name(&bearer), self.pair(&bearer).certificate);
        if self.ledger.newest(&name).is_none() {
            let order = Order { bearer, hosts: vec![host.to_string()], days: RENEWED_DAYS };
            let (_, certificate) = self.certify(&order, key, now, entropy)?;
            write_atomically(&file, certificate.as_bytes())?;
            return Ok(certificate);
        }
        let certificate = read_text(&file).unwrap_or_default();
        let has_same_key = Details::all_in(&certificate).first().is_some_and(|it| it.key_sha256 == digest_of(key));
        if has_same_key && self.ledger.good(&name, now).is_some() {
            return Ok(certificate);
        }
        Err(CliError::Failed(format!(
            "the certificate of node {node} was revoked, or has another key; get a new token"
        )))
    }

    /// A certificate for the portal or the list refresh of a node that joins. Several nodes share each such name.
    pub(crate) fn certify_service(
        &mut self,
        bearer: Bearer,
        key: &PublicKey,
        now: UnixMillis,
        entropy: &dyn Entropy,
    ) -> Result<String, CliError> {
        let _lock = self.lock()?;
        Ok(self.certify(&Order { bearer, hosts: Vec::new(), days: RENEWED_DAYS }, key, now, entropy)?.1)
    }

    /// The holder of a certificate of this CA, unless it is revoked.
    pub(crate) fn holder_of(&mut self, present: &Details) -> Result<CertificateName, CliError> {
        let _lock = self.lock()?;
        self.holder(present)
    }

    fn holder(&self, present: &Details) -> Result<CertificateName, CliError> {
        let name = match &present.names[..] {
            [name] => name.parse::<CertificateName>().ok().filter(|name| name.cluster == self.ledger.cluster),
            _ => None,
        };
        let name = name.ok_or_else(|| CliError::Failed("the certificate names no holder of this cluster".into()))?;
        let revoked = match self.ledger.issued.iter().find(|issued| issued.serial == present.serial) {
            // The names are saved before the ledger, so after a crash only they may hold the revocation.
            Some(issued) => issued.revoked.or(Names::read(&self.dir)?.covering(issued)),
            // A ledger restored from a backup lacks the certificates issued since. Treat such a certificate as revoked
            // if any certificate with the same name was.
            None => self.ledger.of(&name).find_map(|issued| issued.revoked),
        };
        match revoked {
            Some(at) => Err(CliError::Failed(format!("the certificate was revoked at {}", at.rfc3339_seconds()))),
            None => Ok(name),
        }
    }

    /// Issues a certificate with the same names and validity period as one whose holder has authenticated. The old one
    /// stays valid.
    pub(crate) fn renew(
        &mut self,
        present: &Details,
        key: &PublicKey,
        now: UnixMillis,
        entropy: &dyn Entropy,
    ) -> Result<String, CliError> {
        let _lock = self.lock()?;
        let (name, hosts) = (self.holder(present)?, present.hosts.clone());
        if self.ledger.issued.iter().all(|issued| issued.serial != present.serial) {
            let (serial, name, not_after) = (present.serial.clone(), name.to_string(), present.not_after);
            self.ledger.issued.push(Issued { serial, name, hosts: hosts.clone(), not_after, revoked: None });
        }
        let days = (present.not_after.since(present.not_before) / DAY_MS).clamp(1, DAYS_MAX);
        Ok(self.certify(&Order { bearer: name.bearer, hosts, days }, key, now, entropy)?.1)
    }
}

#[cfg(test)]
mod tests {
    use cli_base::system::SystemEntropy;
    use model::base::ids::ClusterId;

    use super::*;

    const NOW: UnixMillis = UnixMillis(1_800_000_000_000);

    fn proved_key() -> PublicKey {
        key_of(&request_for(&new_key().expect("a key")).expect("a request")).expect("signed")
    }

    fn details(certificate: &str) -> Details {
        Details::all_in(certificate).remove(0)
    }

    #[test]
    fn its_own_certificate_is_valid_by_the_machines_clock_and_by_the_clusters() {
        let (dir, entropy) = (tempfile::tempdir().expect("directory"), SystemEntropy::open().expect("entropy"));
        let authority = Authority::create(dir.path(), ClusterId([7; 16]), NOW).expect("creates");
        let ahead = NOW.after(400 * DAY_MS);
        for clocks in [[NOW, ahead], [ahead, NOW]] {
            let own = details(&text_of(&authority.issue_own(clocks, &entropy).expect("issues")).expect("reads"));
            assert!(own.not_before <= NOW && ahead.after(DAY_MS) < own.not_after);
        }
    }

    #[test]
    fn a_node_id_gets_one_key_and_a_renewal_keeps_names_and_length() {
        let (dir, entropy) = (tempfile::tempdir().expect("directory"), SystemEntropy::open().expect("entropy"));
        let mut authority = Authority::create(dir.path(), ClusterId([7; 16]), NOW).expect("creates");
        let (key, node, host) = (proved_key(), NodeId(2), "10.0.0.2");
        let first = authority.certify_joiner(node, host, &key, NOW, &entropy).expect("issues");
        assert_eq!(authority.certify_joiner(node, host, &key, NOW, &entropy).expect("repeats"), first);
        assert!(authority.certify_joiner(node, host, &proved_key(), NOW, &entropy).is_err());
        assert_eq!(authority.highest_node(), 2);
        let warns = |days: u64| near_expiry(&dir.path().join("node-2.pem"), NOW.after(days * DAY_MS)).is_some();
        assert_eq!([59, 61, 91].map(warns), [false, true, true]);

        let (old, later, key) = (details(&first), NOW.after(40 * DAY_MS), proved_key());
        let new = details(&authority.renew(&old, &key, later, &entropy).expect("renews"));
        assert_eq!(
            (&new.names, &new.hosts, new.key_sha256),
            (&old.names, &vec!["10.0.0.2".to_string()], digest_of(&key))
        );
        assert_eq!(new.not_after, later.after(RENEWED_DAYS * DAY_MS));

        // Revoke through a second `Authority`, as `key pki revoke` does from another process while the authority runs.
        Authority::open(dir.path()).expect("opens").revoke("node/2", later).expect("revokes");
        let error = authority.renew(&new, &proved_key(), later, &entropy).expect_err("revoked");
        assert!(error.to_string().contains("revoked"), "{error}");
        assert!(key_of("-----BEGIN CERTIFICATE REQUEST-----\nAAAA\n-----END CERTIFICATE REQUEST-----\n").is_none());
    }

    #[test]
    fn a_ledger_from_a_backup_renews_later_certificates_and_keeps_the_revocations_of_a_newer_list() {
        let (dir, entropy) = (tempfile::tempdir().expect("directory"), SystemEntropy::open().expect("entropy"));
        let mut authority = Authority::create(dir.path(), ClusterId([7; 16]), NOW).expect("creates");
        let ledger = dir.path().join("issued.json");
        let backup = std::fs::read(&ledger).expect("reads");
        let [kept, revoked] = [2, 3].map(|node| {
            details(&authority.certify_joiner(NodeId(node), "a", &proved_key(), NOW, &entropy).expect("issues"))
        });
        authority.revoke("node/3", NOW).expect("revokes");
        std::fs::write(&ledger, backup).expect("restores");

        assert!(authority.renew(&kept, &proved_key(), NOW, &entropy).is_ok());
        assert!(authority.renew(&revoked, &proved_key(), NOW, &entropy).is_err());
        assert_eq!(authority.revoke("node/2", NOW).expect("revokes").len(), 2);
        let list = channel::authority::RevocationList::only_in(&text_of(&authority.list()).expect("reads"));
        assert_eq!(list.map(|list| (list.number, list.revoked.len())), Some((3, 3)));
    }
}
