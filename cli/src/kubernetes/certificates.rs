//! The certificates in the secrets of nodes and services, and the CA that issues them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use channel::authority::{Details, RevocationList};
use channel::{Files as TlsFiles, Secured, Settings as TlsSettings};
use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::system::{SystemClock, SystemEntropy};
use client::{Client, Config, ErrorKind, Tcp, v1};
use model::base::time::{Clock, UnixMillis};
use model::crypto::certificate::{Bearer, CertificateName};
use rcgen::KeyPair;

use super::api::{Api, config_map, secret};
use super::files::{Files, files, read_folder, write_folder};
use super::settings::Settings;
use crate::install::folder::{CA, REVOKED};
use crate::pki::requests::{certificates_in, new_key, text_of};
use crate::pki::{Authority, Order, RENEWED_DAYS};

pub(super) const AUTHORITY: &str = "authority";
pub(super) const TRUST: &str = "trust";

/// Who needs a certificate.
pub(super) struct Holder {
    pub(super) bearer: Bearer,
    /// The name of its files in the folder of an outside CA, without their endings.
    pub(super) stem: String,
    pub(super) hosts: Vec<String>,
}

/// A certificate and its key, in PEM.
#[derive(Clone)]
pub(super) struct Identity {
    pub(super) certificate: String,
    pub(super) key: String,
}

impl Identity {
    /// The content of a TLS secret.
    pub(super) fn pair(&self) -> Files {
        files([("tls.crt", &self.certificate), ("tls.key", &self.key)])
    }

    pub(super) fn as_one_file(&self) -> String {
        format!("{}\n{}", self.certificate.trim_end(), self.key)
    }
}

/// Where certificates come from.
pub(super) enum Issuer<'a> {
    Own(Ca<'a>),
    /// A folder that the operator keeps current.
    Outside(&'a Path),
}

/// The cluster's own CA. Its secret is copied to a folder, where `portcullis key pki` may change it too.
pub(super) struct Ca<'a> {
    api: &'a Api,
    settings: &'a Settings,
    dir: PathBuf,
    /// The secret's content when it was last read or saved.
    synced: Files,
    /// By holder: the certificate that was last replaced, and its replacement. If storing that fails, it is offered
    /// again, so that the ledger does not grow with every attempt.
    offered: BTreeMap<String, (String, Identity)>,
}

#[derive(Debug, PartialEq, Eq)]
enum Renewal {
    NotDue,
    Due,
    /// It is about to expire or not valid, so the renewal does not wait for the cluster.
    Urgent,
}

fn renewal(present: &Details, hosts: &[String], now: UnixMillis) -> Renewal {
    let (age, third) = (now.since(present.not_before), present.not_after.since(present.not_before) / 3);
    if age >= 2 * third || now < present.not_before {
        Renewal::Urgent
    } else if age >= third || hosts.iter().any(|host| !present.hosts.contains(host)) {
        Renewal::Due
    } else {
        Renewal::NotDue
    }
}

impl<'a> Issuer<'a> {
    pub(super) fn new(api: &'a Api, settings: &'a Settings, work: &Path) -> Self {
        match &settings.certificates {
            Some(dir) => Self::Outside(dir),
            None => Self::Own(Ca {
                api,
                settings,
                dir: work.join(AUTHORITY),
                synced: Files::new(),
                offered: BTreeMap::new(),
            }),
        }
    }

    /// Brings the CA's folder and its secret up to date. Returns whether there is a CA.
    pub(super) async fn sync(&mut self) -> Result<bool, CliError> {
        match self {
            Self::Own(ca) => ca.sync().await,
            Self::Outside(_) => Ok(true),
        }
    }

    /// Updates the config map `trust` in each namespace.
    pub(super) async fn publish_trust(&self, api: &Api, settings: &Settings) -> Result<(), CliError> {
        let mut trust = api.get(config_map(&settings.namespace, TRUST)).await?;
        let dir = match self {
            Self::Own(ca) => ca.dir.as_path(),
            Self::Outside(dir) => dir,
        };
        let (mut wanted, list) = (trust.files.clone(), text_of(&dir.join(REVOKED))?);
        if matches!(self, Self::Outside(_)) || !trust.exists() {
            wanted.extend(files([(CA, &text_of(&dir.join(CA))?), (REVOKED, &list)]));
        } else if !trust.text(REVOKED).contains(list.trim()) {
            // The operator may have added other CAs, and a CA from an old copy must not undo a revocation.
            let lists = RevocationList::only_in(trust.text(REVOKED)).zip(RevocationList::only_in(&list));
            if !lists.is_some_and(|(held, own)| held.issuer == own.issuer && held.number <= own.number) {
                return Err(CliError::Failed(format!(
                    "{REVOKED} in the config map `{TRUST}` is newer than that in the secret `{AUTHORITY}`, or has \
                     another CA's list; put the CA's newest list into both"
                )));
            }
            wanted.insert(REVOKED.into(), list);
        }
        api.save(&mut trust, wanted).await?;
        let portal = settings.portal.iter().map(|portal| &portal.namespace);
        for namespace in portal.chain(settings.gateway.iter().map(|gateway| &gateway.namespace)) {
            api.put(config_map(namespace, TRUST), trust.files.clone()).await?;
        }
        Ok(())
    }

    /// Whether the CA is the cluster's own, and a third of this certificate's validity has passed.
    pub(super) fn is_due(&self, present: &str) -> bool {
        let is_due = |it: &Details| renewal(it, &[], SystemClock.now()) != Renewal::NotDue;
        matches!(self, Self::Own(_)) && Details::all_in(present).first().is_some_and(is_due)
    }

    /// The identity that should replace the `present` certificate, which is empty if there is none.
    pub(super) async fn replacement(&mut self, holder: &Holder, present: &str) -> Result<Option<Identity>, CliError> {
        let ca = match self {
            Self::Own(ca) => ca,
            Self::Outside(dir) => {
                let read = |ending: &str| {
                    let text = text_of(&dir.join(format!("{}.{ending}", holder.stem)));
                    text.map_err(|error| CliError::Failed(format!("add the outside CA's file to its secret: {error}")))
                };
                let identity = Identity { certificate: read("pem")?, key: read("key")? };
                return Ok((!present.contains(identity.certificate.trim())).then_some(identity));
            }
        };
        let earlier = ca.offered.remove(&holder.stem).filter(|(replaced, _)| replaced == present);
        let identity = match (earlier, Details::all_in(present).first()) {
            (Some((_, identity)), _) => Some(identity),
            (None, None) => Some(ca.issue(holder.bearer.clone(), holder.hosts.clone(), &new_key()?).await?),
            (None, Some(details)) => ca.renew_if_due(holder, details).await?,
        };
        ca.offered.extend(identity.clone().map(|it| (holder.stem.clone(), (present.to_string(), it))));
        Ok(identity)
    }
}

impl Ca<'_> {
    async fn sync(&mut self) -> Result<bool, CliError> {
        let mut stored = self.api.get(secret(&self.settings.namespace, AUTHORITY)).await?;
        if !stored.exists() {
            return Ok(false);
        }
        if stored.files != self.synced {
            write_folder(&self.dir, &stored.files)?;
        }
        self.api.save(&mut stored, read_folder(&self.dir)?).await?;
        self.synced = stored.files;
        Ok(true)
    }

    pub(super) fn highest_node(&self) -> Result<u64, CliError> {
        Ok(Authority::open(&self.dir)?.highest_node())
    }

    /// Issues a certificate. The ledger is saved first, so that the certificate can be revoked.
    pub(super) async fn issue(
        &mut self,
        bearer: Bearer,
        hosts: Vec<String>,
        key: &KeyPair,
    ) -> Result<Identity, CliError> {
        self.api.check_clock().await?;
        let order = Order { bearer, hosts, days: RENEWED_DAYS };
        let certificate = Authority::open(&self.dir)?.issue_for(&order, key, SystemClock.now(), &entropy()?)?;
        let issued = read_folder(&self.dir)?;
        if !self.sync().await? || self.synced != issued {
            return Err(CliError::io(AUTHORITY, std::io::Error::other("the secret changed during an issue")));
        }
        Ok(Identity { certificate, key: key.serialize_pem() })
    }

    async fn renew_if_due(&mut self, holder: &Holder, present: &Details) -> Result<Option<Identity>, CliError> {
        let name = Authority::open(&self.dir)?.holder_of(present).map_err(|error| {
            CliError::Failed(format!("{}: {error}; delete its secret to get a new certificate", holder.stem))
        })?;
        let renewal = renewal(present, &holder.hosts, SystemClock.now());
        if renewal == Renewal::NotDue {
            return Ok(None);
        }
        self.api.check_clock().await?;
        let request = v1::AllowRenewalRequest { name: name.to_string(), serial: present.serial.clone() };
        match self.client()?.allow_renewal(request).await {
            // Nodes whose certificates have expired cannot be asked.
            Err(error) if renewal == Renewal::Urgent && error.kind != ErrorKind::Invalid => {
                note(format!("warning: renewing {name} without an audit event: {error}"));
            }
            answer => answer?,
        }
        let mut hosts = present.hosts.clone();
        hosts.extend(holder.hosts.iter().filter(|host| !present.hosts.contains(host)).cloned());
        note(format!("renewing {name}"));
        self.issue(name.bearer, hosts, &new_key()?).await.map(Some)
    }

    /// A client with the authority's own identity.
    pub(super) fn client(&self) -> Result<Client, CliError> {
        let (authority, entropy) = (Authority::open(&self.dir)?, entropy()?);
        let identity = authority.issue_own([SystemClock.now(); 2], &entropy)?;
        let (certificate, key, authorities) = (identity.clone(), identity, authority.certificate());
        let files = TlsFiles { certificate, key, authorities, revoked: Vec::new() };
        let tls = TlsSettings { files, look_every: Duration::from_secs(3_600), clock: Arc::new(SystemClock) };
        let network = Secured::over(Arc::new(Tcp), tls).map_err(|error| CliError::Failed(error.to_string()))?;
        let Bearer::Service(agency, system) = CertificateName::authority(authority.ledger().cluster)?.bearer else {
            return Err(CliError::Failed("the authority's name is not that of a system".into()));
        };
        let config = Config::new(self.settings.endpoints(), system.as_str(), agency.as_str(), "none", "administration");
        Ok(Client::connect(config, Arc::new(network), Arc::new(SystemClock), Arc::new(entropy))?)
    }

    /// What the cluster stores about its authority. The TCP port 0 says that it accepts no connections.
    pub(super) fn announcement(&self) -> Result<v1::JoinAuthority, CliError> {
        let ca_sha256 = certificates_in(&self.dir.join(CA))?[0].sha256.to_vec();
        Ok(v1::JoinAuthority { address: format!("controller.{}.svc:0", self.settings.namespace), ca_sha256 })
    }
}

pub(super) fn entropy() -> Result<SystemEntropy, CliError> {
    SystemEntropy::open().map_err(|error| CliError::io("randomness", error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_renewed_after_a_third_of_its_validity_or_for_a_new_name() {
        let (not_before, not_after) = (UnixMillis(100), UnixMillis(190));
        let (names, hosts, serial) = (Vec::new(), vec!["a".to_string(), "b".to_string()], String::new());
        let present = Details { names, hosts, serial, not_before, not_after, key_sha256: [0; 32], sha256: [0; 32] };
        let at = |now: u64, host: &str| renewal(&present, &[host.to_string()], UnixMillis(now));
        assert_eq!([at(100, "a"), at(129, "a")], [Renewal::NotDue, Renewal::NotDue]);
        assert_eq!([at(130, "a"), at(101, "c")], [Renewal::Due, Renewal::Due]);
        assert_eq!([at(160, "a"), at(500, "a"), at(99, "a")], [Renewal::Urgent, Renewal::Urgent, Renewal::Urgent]);
    }
}
