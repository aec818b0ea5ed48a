//! A small certificate authority in a directory, for playgrounds and sites without one of their own. It issues
//! certificates to the nodes, users and systems of one cluster, and maintains a revocation list.
//!
//! | file | contents |
//! |---|---|
//! | `ca.pem`, `ca.key` | the CA; anyone with the key can issue any certificate |
//! | `revoked.pem` | the revocation list, rewritten on each change |
//! | `issued.json` | the ledger: serial numbers, names and expiry times |
//! | `revoked-names.json` | the revocations by name, which also cover what other copies of the CA have issued |
//! | `issued.lock` | locked during each change, since `pki` and the authority's process share the directory |
//! | `node-1.pem`, `node-1.key` ... | the issued certificates and keys, by holder |

mod ledger;
pub(crate) mod requests;
pub(crate) mod sharing;

use std::fs::File;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use channel::authority::RevocationList;
use cli_base::error::CliError;
use cli_base::files::{write_atomically, write_secret};
use model::base::ids::{ClusterId, from_hex, to_hex};
use model::base::time::{Entropy, UnixMillis};
use model::crypto::certificate::{Bearer, CertificateName};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose, PublicKeyData, RevokedCertParams, SanType, SerialNumber,
};
use time::OffsetDateTime;

pub use ledger::{Issued, Ledger};
pub(crate) use requests::RENEWED_DAYS;
use sharing::Names;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
/// The validity periods of the CA and of a revocation list.
const AUTHORITY_DAYS: u64 = 3_650;
const LIST_DAYS: u64 = 365;
/// Certificates are backdated by this much, for machines whose clocks are slow.
const BACKDATE_MS: u64 = 60 * 60 * 1_000;
/// The maximum validity of a certificate.
pub const DAYS_MAX: u64 = 3_650;

/// A CA and its directory.
pub struct Authority {
    dir: PathBuf,
    ledger: Ledger,
    issuer: Issuer<'static, KeyPair>,
}

/// The parameters of a certificate to issue.
pub struct Order {
    pub bearer: Bearer,
    /// Host names and addresses under which a node is reached.
    pub hosts: Vec<String>,
    pub days: u64,
}

/// The certificate and key files of one holder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pair {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

fn failed(error: impl std::fmt::Display) -> CliError {
    CliError::Failed(format!("the certificate cannot be made: {error}"))
}

fn date(at: UnixMillis) -> Result<OffsetDateTime, CliError> {
    OffsetDateTime::from_unix_timestamp((at.0 / 1_000) as i64).map_err(failed)
}

fn after(at: UnixMillis, days: u64) -> UnixMillis {
    UnixMillis(at.0.saturating_add(days * DAY_MS))
}

impl Authority {
    /// Creates a CA for a cluster. Fails if the directory already has one.
    pub fn create(dir: &Path, cluster: ClusterId, now: UnixMillis) -> Result<Self, CliError> {
        std::fs::create_dir_all(dir).map_err(|error| CliError::path(dir, error))?;
        let key = KeyPair::generate().map_err(failed)?;
        let mut params = CertificateParams::default();
        // Revocation lists are found by name, so a CA and its successor need different ones.
        let key_id = model::base::ids::to_hex(&<sha2::Sha256 as sha2::Digest>::digest(key.public_key_raw())[..4]);
        params.distinguished_name.push(DnType::CommonName, format!("Portcullis cluster {cluster} {key_id}"));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        params.not_before = date(now.before(BACKDATE_MS))?;
        params.not_after = date(after(now, AUTHORITY_DAYS))?;
        let certificate = params.self_signed(&key).map_err(failed)?;
        // Write the key first: it is never replaced, and the other files are useless without it.
        write_secret(&dir.join("ca.key"), key.serialize_pem())?;
        write_atomically(&dir.join("ca.pem"), certificate.pem().as_bytes())?;
        let mut authority =
            Self { dir: dir.to_path_buf(), ledger: Ledger::new(cluster), issuer: Issuer::new(params, key) };
        authority.write_list(now)?;
        Ok(authority)
    }

    /// Opens the CA in a directory.
    pub fn open(dir: &Path) -> Result<Self, CliError> {
        let read = |name: &str| {
            let path = dir.join(name);
            cli_base::files::read_text(&path).map_err(|error| CliError::path(&path, error))
        };
        let ledger = Ledger::read(&dir.join("issued.json"))?;
        let bad = |name: &str, error: rcgen::Error| CliError::Failed(format!("{}: {error}", dir.join(name).display()));
        let key = KeyPair::from_pem(&read("ca.key")?).map_err(|error| bad("ca.key", error))?;
        let issuer = Issuer::from_ca_cert_pem(&read("ca.pem")?, key).map_err(|error| bad("ca.pem", error))?;
        Ok(Self { dir: dir.to_path_buf(), ledger, issuer })
    }

    /// The ledger of issued certificates.
    pub fn ledger(&self) -> &Ledger {
        &self.ledger
    }

    /// The authority's own certificate.
    pub fn certificate(&self) -> PathBuf {
        self.dir.join("ca.pem")
    }

    /// The revocation list.
    pub fn list(&self) -> PathBuf {
        self.dir.join("revoked.pem")
    }

    /// The paths of a holder's files.
    pub fn pair(&self, bearer: &Bearer) -> Pair {
        let name = match bearer {
            Bearer::Node(node) => format!("node-{node}"),
            Bearer::User(user) => format!("user-{user}"),
            Bearer::Service(agency, system) => format!("service-{agency}-{system}"),
            Bearer::Terminal(agency, station) => format!("terminal-{agency}-{station}"),
            Bearer::Portal(name) => format!("portal-{name}"),
        };
        Pair { certificate: self.dir.join(format!("{name}.pem")), key: self.dir.join(format!("{name}.key")) }
    }

    /// Issues a certificate to a holder who has no valid one.
    pub fn issue(&mut self, order: &Order, now: UnixMillis, entropy: &dyn Entropy) -> Result<Issued, CliError> {
        let name = self.name(&order.bearer);
        if let Some(held) = self.ledger.good(&name, now) {
            return Err(CliError::Failed(format!(
                "{name} has a certificate until {}: `key pki rotate` issues another one, `key pki revoke` ends it",
                held.not_after.rfc3339_seconds()
            )));
        }
        self.make(order, now, entropy)
    }

    /// Issues a certificate unless the holder has a valid one whose files are in place.
    pub fn keep(&mut self, order: &Order, now: UnixMillis, entropy: &dyn Entropy) -> Result<(), CliError> {
        let Pair { certificate, key } = self.pair(&order.bearer);
        let held = self.ledger.good(&self.name(&order.bearer), now).is_some();
        if !held || !certificate.exists() || !key.exists() {
            self.make(order, now, entropy)?;
        }
        Ok(())
    }

    /// Reissues a certificate under the same names. The old one stays valid until it expires.
    pub fn rotate(
        &mut self,
        bearer: Bearer,
        days: u64,
        now: UnixMillis,
        entropy: &dyn Entropy,
    ) -> Result<Issued, CliError> {
        let name = self.name(&bearer);
        let before = self.ledger.newest(&name);
        let before =
            before.ok_or_else(|| CliError::Failed(format!("{name} has no certificate: run `key pki issue`")))?;
        let hosts = before.hosts.clone();
        self.make(&Order { bearer, hosts, days }, now, entropy)
    }

    /// Revokes by serial number or name, and returns the revoked certificates.
    pub fn revoke(&mut self, what: &str, now: UnixMillis) -> Result<Vec<Issued>, CliError> {
        let _lock = self.lock()?;
        let revoked = self.ledger.revoke(what, now);
        if revoked.is_empty() {
            return Err(CliError::Failed(format!("no valid certificate matches `{what}`: see `key pki list`")));
        }
        Names::update(&self.dir, |names| {
            for issued in revoked.iter().filter(|issued| issued.serial != what) {
                names.revoke(&issued.name, now);
            }
        })?;
        self.write_list(now)?;
        Ok(revoked)
    }

    fn name(&self, bearer: &Bearer) -> CertificateName {
        CertificateName { cluster: self.ledger.cluster, bearer: bearer.clone() }
    }

    /// Keeps other processes from changing the ledger until the result is dropped, and reads what they have written.
    fn lock(&mut self) -> Result<File, CliError> {
        let path = self.dir.join("issued.lock");
        let file = File::options().create(true).append(true).open(&path);
        let file = file.and_then(|file| file.lock().map(|()| file)).map_err(|error| CliError::path(&path, error))?;
        self.ledger = Ledger::read(&self.dir.join("issued.json"))?;
        if let Some(list) = cli_base::files::read_text(self.list()).ok().as_deref().and_then(RevocationList::only_in) {
            self.ledger.catch_up_with(list);
        }
        Ok(file)
    }

    fn make(&mut self, order: &Order, now: UnixMillis, entropy: &dyn Entropy) -> Result<Issued, CliError> {
        let (_lock, key) = (self.lock()?, requests::new_key()?);
        let (issued, certificate) = self.certify(order, &key, now, entropy)?;
        let pair = self.pair(&order.bearer);
        let _ = std::fs::remove_file(&pair.key);
        write_secret(&pair.key, key.serialize_pem())?;
        write_atomically(&pair.certificate, certificate.as_bytes())?;
        Ok(issued)
    }

    /// Signs a certificate and enters it in the ledger before handing it out, so that it can always be revoked. The
    /// caller holds the lock.
    fn certify(
        &mut self,
        order: &Order,
        key: &impl PublicKeyData,
        now: UnixMillis,
        entropy: &dyn Entropy,
    ) -> Result<(Issued, String), CliError> {
        let (issued, certificate) = self.sign(order, key, now, entropy)?;
        Names::update(&self.dir, |names| names.note_issue(&issued))?;
        self.ledger.issued.push(issued.clone());
        self.ledger.write(&self.dir.join("issued.json"))?;
        Ok((issued, certificate))
    }

    /// A certificate in PEM, and its entry for the ledger.
    fn sign(
        &self,
        order: &Order,
        key: &impl PublicKeyData,
        now: UnixMillis,
        entropy: &dyn Entropy,
    ) -> Result<(Issued, String), CliError> {
        if order.days == 0 || order.days > DAYS_MAX {
            return Err(CliError::flag("--days", format!("is {}, must be 1 to {DAYS_MAX}", order.days)));
        }
        let name = self.name(&order.bearer);
        let mut serial = entropy.sixteen();
        // The serial number must be positive and of full length.
        serial[0] = serial[0] & 0x3f | 0x40;
        let not_after = after(now, order.days);
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, common_name(&order.bearer));
        params.serial_number = Some(SerialNumber::from_slice(&serial));
        params.not_before = date(now.before(BACKDATE_MS))?;
        params.not_after = date(not_after)?;
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.subject_alt_names = vec![SanType::URI(name.to_string().try_into().map_err(failed)?)];
        for host in &order.hosts {
            params.subject_alt_names.push(match host.parse::<IpAddr>() {
                Ok(address) => SanType::IpAddress(address),
                Err(_) => SanType::DnsName(host.clone().try_into().map_err(|error| CliError::flag("--host", error))?),
            });
        }
        let is_server = matches!(order.bearer, Bearer::Node(_)) || name == CertificateName::authority(name.cluster)?;
        params.extended_key_usages = match is_server {
            true => vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth],
            false => vec![ExtendedKeyUsagePurpose::ClientAuth],
        };
        let certificate = params.signed_by(key, &self.issuer).map_err(failed)?;
        let issued = Issued {
            serial: to_hex(&serial),
            name: name.to_string(),
            hosts: order.hosts.clone(),
            not_after,
            revoked: None,
        };
        Ok((issued, certificate.pem()))
    }

    fn write_list(&mut self, now: UnixMillis) -> Result<(), CliError> {
        self.ledger.list_number += 1;
        self.sign_list(now)
    }

    /// Saves the ledger, and its revocations as the list with the ledger's number.
    fn sign_list(&self, now: UnixMillis) -> Result<(), CliError> {
        let mut revoked_certs = Vec::new();
        for issued in &self.ledger.issued {
            if let Some(at) = issued.revoked {
                let serial = from_hex(&issued.serial).unwrap_or_default();
                revoked_certs.push(RevokedCertParams {
                    serial_number: SerialNumber::from_slice(&serial),
                    revocation_time: date(at)?,
                    reason_code: None,
                    invalidity_date: None,
                });
            }
        }
        let params = CertificateRevocationListParams {
            this_update: date(now.before(BACKDATE_MS))?,
            next_update: date(after(now, LIST_DAYS))?,
            crl_number: SerialNumber::from(self.ledger.list_number),
            issuing_distribution_point: None,
            revoked_certs,
            key_identifier_method: KeyIdMethod::Sha256,
        };
        let list = params.signed_by(&self.issuer).and_then(|list| list.pem()).map_err(failed)?;
        self.ledger.write(&self.dir.join("issued.json"))?;
        write_atomically(&self.list(), list.as_bytes())
    }
}

fn common_name(bearer: &Bearer) -> String {
    match bearer {
        Bearer::Node(node) => format!("node {node}"),
        Bearer::User(user) => user.to_string(),
        Bearer::Service(agency, system) => format!("{system} of {agency}"),
        Bearer::Terminal(agency, station) => format!("terminal at {station} of {agency}"),
        Bearer::Portal(name) => format!("portal {name}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cli_base::system::{SystemClock, SystemEntropy};
    use model::base::ids::{NodeId, UserId};
    use model::base::time::Clock;

    fn order(bearer: Bearer) -> Order {
        Order { bearer, hosts: vec!["127.0.0.1".into(), "node-1.example".into()], days: 30 }
    }

    #[test]
    fn certificates_are_recorded_revoked_and_reissued() {
        let dir = tempfile::tempdir().expect("directory");
        let (now, entropy) = (SystemClock.now(), SystemEntropy::open().expect("entropy"));
        let cluster = ClusterId([7; 16]);
        let mut authority = Authority::create(dir.path(), cluster, now).expect("creates");
        assert!(Authority::create(dir.path(), cluster, now).is_err(), "an authority is never replaced");
        let node = Bearer::Node(NodeId(1));
        let first = authority.issue(&order(node.clone()), now, &entropy).expect("issues");
        assert!(
            authority.issue(&order(node.clone()), now, &entropy).is_err(),
            "the holder already has a valid certificate"
        );

        let mut again = Authority::open(dir.path()).expect("opens");
        assert_eq!(again.ledger().issued, std::slice::from_ref(&first));
        let second = again.rotate(node.clone(), 30, now, &entropy).expect("rotates");
        assert_eq!((&second.hosts, &second.name), (&first.hosts, &first.name));
        assert_ne!(second.serial, first.serial);
        let user = Bearer::User(UserId::new("officer").expect("code"));
        again.issue(&order(user.clone()), now, &entropy).expect("issues");
        assert!(
            again.rotate(Bearer::Node(NodeId(2)), 30, now, &entropy).is_err(),
            "this node has no certificate to rotate"
        );

        let revoked = again.revoke(&first.serial, now).expect("revokes");
        assert_eq!(revoked.len(), 1);
        assert!(again.revoke(&first.serial, now).is_err(), "it is already revoked");
        assert_eq!(
            again.revoke(&first.name, now).expect("revokes").len(),
            1,
            "the remaining certificate with that name is revoked"
        );
        assert!(again.issue(&order(node), now, &entropy).is_ok(), "all the holder's certificates are revoked");
        let late = after(now, 31);
        assert!(again.issue(&order(user), late, &entropy).is_ok(), "the holder's certificate has expired");
    }

    #[cfg(unix)]
    #[test]
    fn keys_are_readable_only_by_their_owner() {
        use std::os::unix::fs::PermissionsExt;
        let dir = tempfile::tempdir().expect("directory");
        let (now, entropy) = (SystemClock.now(), SystemEntropy::open().expect("entropy"));
        let mut authority = Authority::create(dir.path(), ClusterId([7; 16]), now).expect("creates");
        let node = Bearer::Node(NodeId(1));
        authority.issue(&order(node.clone()), now, &entropy).expect("issues");
        authority.rotate(node.clone(), 1, now, &entropy).expect("rotates");
        for key in [dir.path().join("ca.key"), authority.pair(&node).key] {
            let mode = std::fs::metadata(&key).expect("is there").permissions().mode();
            assert_eq!(mode & 0o777, 0o600, "{}", key.display());
        }
    }
}
