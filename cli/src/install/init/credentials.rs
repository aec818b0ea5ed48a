//! The keys, certificates and contexts of a new installation.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use channel::{Files, Secured, Settings, root_key};
use cli_base::error::CliError;
use cli_base::files::{read, write_atomically, write_secret};
use cli_base::system::{SystemClock, SystemEntropy};
use client::Tcp;
use model::access::people::signing::key_name;
use model::access::session::banner_digest;
use model::audit::note::SignatureKind;
use model::base::ids::{ClusterId, NodeId, UserId, to_hex};
use model::base::time::{Clock, Entropy};
use model::crypto::certificate::{Bearer, CertificateName};
use model::keys::root_key::{RootKeys, Secret};
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, KeyPair};
use sha2::{Digest, Sha256};
use time::OffsetDateTime;
use zeroize::Zeroizing;

use super::REFRESH_USER;
use super::plan::{NODE_ID, Plan};
use crate::context::{Context, TlsContext};
use crate::install::config::Kind;
use crate::install::consent::ASK;
use crate::install::folder::{CA, CERTIFICATE, CONTEXT, KEY, REVOKED, SIGNING_KEY, create_private};
use crate::install::keys::RUN_AS;
use crate::install::sections;
use crate::install::site::{Addresses, PORTAL_CERTIFICATE};
use crate::joining::grant::{COPIES, SharedFile};
use crate::joining::token::JoinKey;
use crate::pki::{Authority, Order, RENEWED_DAYS};
use crate::signing_key;

const PERSON_DAYS: u64 = 365;
/// The longest certificate validity that Apple's systems accept.
const HTTPS_DAYS: i64 = 825;
pub(crate) const PURPOSE: &str = "administration";

pub(super) struct CreatedCredentials {
    pub(super) cluster: ClusterId,
    pub(super) portal_sha256: Option<String>,
}

/// Where certificates come from.
enum Source {
    Own(Box<Authority>),
    /// A folder with files that are named as `key pki issue` names them.
    Outside(PathBuf),
}

pub(in crate::install) struct Issuer<'a> {
    source: Source,
    cluster: ClusterId,
    entropy: &'a SystemEntropy,
}

pub(super) async fn create(plan: &Plan, entropy: &SystemEntropy) -> Result<CreatedCredentials, CliError> {
    let Plan { options, folder, .. } = plan;
    let mut issuer = Issuer::new(plan, entropy)?;
    let node = Order { bearer: Bearer::Node(NodeId(NODE_ID)), hosts: options.hosts.clone(), days: RENEWED_DAYS };
    issuer.provide(&node, &format!("node-{NODE_ID}"), &folder.of(Kind::Node))?;
    create_root_key(plan, entropy).await?;

    for (kind, name) in [(Kind::Portal, "main"), (Kind::Gateway, "gateway")] {
        if plan.has(kind) {
            let order = Order { bearer: Bearer::Portal(UserId::new(name)?), hosts: Vec::new(), days: RENEWED_DAYS };
            issuer.provide(&order, &format!("portal-{name}"), &folder.of(kind))?;
        }
    }
    let mut portal_sha256 = None;
    if plan.has(Kind::Portal) {
        let key = Zeroizing::new(to_hex(&[entropy.sixteen(), entropy.sixteen()].concat()));
        write_secret(&folder.of(Kind::Portal).join("cookie.key"), key.as_bytes())?;
        let certificate_file = folder.of(Kind::Portal).join("https.pem");
        if plan.config.path(Kind::Portal, "https-certificate").as_ref() == Some(&certificate_file) {
            portal_sha256 =
                Some(self_signed(&options.hosts, &certificate_file, &certificate_file.with_extension("key"))?);
        }
    }
    for dir in ["secrets", "folder-root"].into_iter().filter_map(|key| plan.config.path(Kind::Gateway, key)) {
        create_private(&dir)?;
    }

    if plan.has(Kind::Refresh) {
        let dir = folder.of(Kind::Refresh);
        issuer.provide_user(REFRESH_USER, RENEWED_DAYS, &dir)?;
        // A service has no user to prompt, so the banner is acknowledged in advance.
        let acknowledges = Some(to_hex(&banner_digest()));
        write_context(plan, &dir, &Context { acknowledges, ..context(plan, REFRESH_USER, options.station()) })?;
    }
    let administrators = options.administrators.iter().map(|it| (&it.user, options.stations.first()));
    for (user, station) in administrators.chain(options.founders.iter().map(|it| (&it.user, it.stations.first()))) {
        let dir = folder.admin(user);
        issuer.provide_person(user, &dir)?;
        let name = key_name(issuer.cluster, &UserId::new(user)?);
        signing_key::open(&dir.join(SIGNING_KEY), &name, SignatureKind::Log, entropy)?;
        let usual = context(plan, user, station.map_or(options.station(), String::as_str));
        write_context(plan, &dir, &Context { signing_key: Some(SIGNING_KEY.into()), ..usual })?;
    }
    copy_for_authority(plan)?;
    Ok(CreatedCredentials { cluster: issuer.cluster, portal_sha256 })
}

impl<'a> Issuer<'a> {
    fn new(plan: &Plan, entropy: &'a SystemEntropy) -> Result<Self, CliError> {
        let Some(dir) = &plan.options.certificates else {
            let cluster = ClusterId(entropy.sixteen());
            let authority = Authority::create(&plan.folder.create(Kind::Authority)?, cluster, SystemClock.now())?;
            JoinKey::provide(&plan.folder.of(Kind::Authority), entropy)?;
            return Ok(Self { source: Source::Own(Box::new(authority)), cluster, entropy });
        };
        let stem = format!("node-{NODE_ID}");
        let cluster = names(dir, &stem)?.first().map(|name| name.cluster).ok_or_else(|| {
            CliError::flag("--certificates", format!("{stem}.pem names no cluster; see `portcullis key pki --help`"))
        })?;
        Ok(Self { source: Source::Outside(dir.clone()), cluster, entropy })
    }

    /// For a cluster that exists: from a folder of an outside CA's certificates, or else from the CA in `authority`.
    pub(in crate::install) fn open(
        cluster: ClusterId,
        outside: Option<&Path>,
        authority: Option<PathBuf>,
        entropy: &'a SystemEntropy,
    ) -> Result<Self, CliError> {
        if let Some(dir) = outside {
            return Ok(Self { source: Source::Outside(dir.to_path_buf()), cluster, entropy });
        }
        let own = authority.map(|dir| Authority::open(&dir)).transpose()?.filter(|it| it.ledger().cluster == cluster);
        let reason =
            "is missing, and this cluster's authority is not here; run the command in the installation's folder";
        let own = own.ok_or_else(|| CliError::flag("--certificates", reason))?;
        Ok(Self { source: Source::Own(Box::new(own)), cluster, entropy })
    }

    /// Puts a person's certificate into their folder.
    pub(in crate::install) fn provide_person(&mut self, user: &str, dir: &Path) -> Result<(), CliError> {
        self.provide_user(user, PERSON_DAYS, dir)
    }

    fn provide_user(&mut self, user: &str, days: u64, dir: &Path) -> Result<(), CliError> {
        let order = Order { bearer: Bearer::User(UserId::new(user)?), hosts: Vec::new(), days };
        self.provide(&order, &format!("user-{user}"), dir)
    }

    /// Creates a private folder with an identity, the CA and its revocation list.
    fn provide(&mut self, order: &Order, stem: &str, dir: &Path) -> Result<(), CliError> {
        create_private(dir)?;
        let from = match &mut self.source {
            Source::Own(authority) => {
                return authority.issue_into(order, dir, SystemClock.now(), self.entropy).map(drop);
            }
            Source::Outside(from) => from.as_path(),
        };
        let expected = CertificateName { cluster: self.cluster, bearer: order.bearer.clone() };
        if !names(from, stem)?.contains(&expected) {
            return Err(CliError::flag("--certificates", format!("{stem}.pem does not have the name {expected}")));
        }
        let content = |name: &str| read(from.join(name)).map_err(|error| CliError::path(&from.join(name), error));
        let key = Zeroizing::new(content(&format!("{stem}.key"))?);
        let certificate = content(&format!("{stem}.pem"))?;
        let identity = Zeroizing::new([certificate.as_slice(), b"\n".as_slice(), key.as_slice()].concat());
        write_secret(&dir.join(CERTIFICATE), identity.as_slice())?;
        write_atomically(&dir.join(CA), &content(CA)?)?;
        if from.join(REVOKED).exists() {
            write_atomically(&dir.join(REVOKED), &content(REVOKED)?)?;
        }
        Ok(())
    }
}

/// The names in a certificate from an outside CA.
fn names(dir: &Path, stem: &str) -> Result<Vec<CertificateName>, CliError> {
    let (certificate, key) = (dir.join(format!("{stem}.pem")), dir.join(format!("{stem}.key")));
    let files = Files { certificate, key, authorities: dir.join(CA), revoked: Vec::new() };
    let settings = Settings { files, look_every: Duration::from_secs(3_600), clock: Arc::new(SystemClock) };
    let secured = Secured::over(Arc::new(Tcp), settings).map_err(|error| CliError::flag("--certificates", error))?;
    Ok(secured.names().iter().filter_map(|name| name.parse().ok()).collect())
}

/// Creates the root key file, and the authority's copy if it needs one. If the configuration names a key file that
/// already exists, outside the installation's folder, that file is used unchanged.
async fn create_root_key(plan: &Plan, entropy: &SystemEntropy) -> Result<(), CliError> {
    let file = plan.path(Kind::Node, "key-file");
    if !file.exists() {
        let failed = |error: root_key::RootKeyError| CliError::Failed(format!("root key: {error}"));
        let mut secret = Secret::default();
        entropy.fill(&mut *secret);
        let keys = RootKeys::first(*secret);
        let text = match plan.config.path(Kind::Node, "key-service") {
            None => root_key::in_the_open(&keys).map_err(failed)?,
            Some(socket) => {
                Zeroizing::new(root_key::kept_by(&keys, &socket, root_key::DEADLINE).await.map_err(failed)? + "\n")
            }
        };
        write_secret(&file, text.as_bytes())?;
    }
    if let Some(copy) = plan.config.path(Kind::Authority, "root-key").filter(|copy| !copy.exists()) {
        let content = Zeroizing::new(read(&file).map_err(|error| CliError::path(&file, error))?);
        write_secret(&copy, content.as_slice())?;
    }
    Ok(())
}

/// Gives an authority that runs as another OS user copies of the files that it hands to joiners.
fn copy_for_authority(plan: &Plan) -> Result<(), CliError> {
    let user_of = |kind: Kind| plan.config.section(kind)?.text(RUN_AS);
    let Some(user) = user_of(Kind::Authority) else { return Ok(()) };
    for SharedFile { kind, key, copy } in COPIES {
        if let Some(file) = plan.config.path(kind, key).filter(|_| user_of(kind).as_ref() != Some(&user)) {
            let content = Zeroizing::new(read(&file).map_err(|error| CliError::path(&file, error))?);
            write_secret(&plan.folder.of(Kind::Authority).join(copy), content.as_slice())?;
        }
    }
    Ok(())
}

/// Writes a certificate for browsers, and returns its SHA-256. If the cluster's CA signed it, clients would accept the
/// portal as the node on the same host.
pub(crate) fn self_signed(hosts: &[String], certificate: &Path, key_file: &Path) -> Result<String, CliError> {
    let failed = |error: rcgen::Error| CliError::Failed(format!("the portal's certificate cannot be made: {error}"));
    let now = OffsetDateTime::UNIX_EPOCH + Duration::from_secs(SystemClock.now().0 / 1_000);
    let mut params = CertificateParams::new(hosts.to_vec()).map_err(failed)?;
    params.distinguished_name.push(DnType::CommonName, "Portcullis portal");
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    params.not_before = now - time::Duration::hours(1);
    params.not_after = params.not_before + time::Duration::days(HTTPS_DAYS);
    let key = KeyPair::generate().map_err(failed)?;
    let signed = params.self_signed(&key).map_err(failed)?;
    write_secret(key_file, key.serialize_pem())?;
    write_atomically(certificate, signed.pem().as_bytes())?;
    Ok(to_hex(&Sha256::digest(&signed.der()[..])))
}

/// A user's context. Its paths are relative, so that the user's folder can be handed over to them.
fn context(plan: &Plan, user: &str, station: &str) -> Context {
    Context {
        endpoints: vec![plan.node.clone()],
        user: user.to_string(),
        agency: plan.options.agency.clone(),
        port: station.to_string(),
        purpose: PURPOSE.to_string(),
        tls: Some(TlsContext { ca: CA.into(), certificate: CERTIFICATE.into(), key: KEY.into() }),
        signing_key: None,
        acknowledges: Some(ASK.to_string()),
        identities: Vec::new(),
        audit_policy: None,
        deadline_ms: None,
        playground: None,
    }
}

fn write_context(plan: &Plan, dir: &Path, context: &Context) -> Result<(), CliError> {
    let file = dir.join(CONTEXT);
    write_atomically(&file, context.to_text()?.as_bytes())?;
    if let Ok(certificate) = read(plan.folder.of(Kind::Portal).join("https.pem")) {
        write_atomically(&dir.join(PORTAL_CERTIFICATE), &certificate)?;
    }
    Addresses { portal: plan.config.section(Kind::Portal).and_then(sections::url) }.write(&file)
}
