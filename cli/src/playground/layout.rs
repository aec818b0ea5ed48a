//! A playground's saved state, and the paths in its directory.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use channel::root_key;
use cli_base::error::CliError;
use cli_base::files::{write_atomically, write_secret};
use model::access::people::signing::key_name;
use model::access::session::banner_digest;
use model::audit::checkpoint::origin;
use model::audit::note::SignatureKind;
use model::base::ids::{ClusterId, GroupId, NodeId, UserId, to_hex};
use model::base::limits::AUDIT_GROUPS_MAX;
use model::base::time::{Entropy, UnixMillis};
use model::crypto::certificate::Bearer;
use model::keys::seal::Keyring;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::people::{AGENCY, PEOPLE, Person, STATION, everyone};
use super::ports;
use crate::commands::cluster::founding::make_secret;
use crate::context::{Context, PlaygroundContext, TlsContext};
use crate::identity::Identity;
use crate::pki::{Authority, Order, Pair};
use crate::signing_key;
use crate::witness::Witness;

const FORMAT: u32 = 1;
/// The address on which the nodes listen.
pub(super) const LOCAL: &str = "127.0.0.1";
/// The validity of a playground's certificates.
pub(super) const CERTIFICATE_DAYS: u64 = 365;
/// The number of audit log witnesses.
pub(super) const WITNESSES: usize = 2;
/// The longest Unix socket path, with a margin below every system's limit.
const SOCKET_PATH_MAX: usize = 100;

/// The cluster that a playground directory holds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Layout {
    format: u32,
    pub cluster_id: ClusterId,
    pub records_groups: u16,
    pub nodes: Vec<NodeLayout>,
    /// The listen addresses of the audit log's witnesses.
    #[serde(default)]
    pub witnesses: Vec<String>,
    /// Runs without certificates, and so without authentication or authorisation.
    #[serde(default)]
    pub plain_text: bool,
    /// Whether its nodes keep backups, except each that has a file `backup-ID.off` in the directory.
    #[serde(default)]
    pub backups: bool,
    /// A multiplier for the usual rate limits, since one sample user represents many.
    #[serde(default = "rate_factor_default")]
    pub rate_factor: u32,
}

/// The default rate limit multiplier.
pub const RATE_FACTOR: u32 = 1_000;

fn rate_factor_default() -> u32 {
    RATE_FACTOR
}

/// One node of the playground.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeLayout {
    pub id: u64,
    pub grpc: String,
    pub http: String,
    /// Added later: it is not among the nodes of the playground's first start.
    pub joined: bool,
    #[serde(default)]
    pub site: Site,
}

impl NodeLayout {
    /// A node that will join, on free ports that are not reserved.
    pub(super) fn added(
        id: u64,
        site: Site,
        reserved: &dyn Fn(u16) -> bool,
        entropy: &dyn Entropy,
    ) -> Result<Self, CliError> {
        let ports = ports::choose_except(2, reserved, entropy).map_err(|error| CliError::io("free ports", error))?;
        Ok(Self { id, grpc: local(ports[0]), http: local(ports[1]), joined: true, site })
    }
}

/// A node's simulated location.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct Site {
    /// Its region [default: `local`].
    #[arg(long)]
    pub region: Option<String>,
    /// Port of entry for the node; adds spools and a context, DIR/context-port-CODE.json. Playground users work at
    /// 2404.
    #[arg(long, value_name = "CODE")]
    pub port: Option<String>,
}

/// Paths in a playground's directory.
#[derive(Debug, Clone)]
pub struct Dir(pub PathBuf);

impl Dir {
    pub fn layout(&self) -> PathBuf {
        self.0.join("playground.json")
    }
    pub fn key(&self) -> PathBuf {
        self.0.join("cluster.key")
    }
    pub fn founding_secret(&self) -> PathBuf {
        self.0.join("founding.secret")
    }
    pub fn founding_digest(&self) -> PathBuf {
        self.0.join("founding.digest")
    }
    /// The audit log's trust policy. The nodes also read their witnesses from it.
    pub fn audit_policy(&self) -> PathBuf {
        self.0.join("audit.policy")
    }
    pub fn witness(&self, number: usize) -> PathBuf {
        self.0.join(format!("witness-{number}"))
    }
    pub fn context(&self) -> PathBuf {
        self.0.join("context.json")
    }
    pub fn portal_port(&self) -> PathBuf {
        self.0.join("portal.port")
    }
    pub fn cookie_key(&self) -> PathBuf {
        self.0.join("cookie.key")
    }
    pub fn api_key(&self) -> PathBuf {
        self.0.join("api.key")
    }
    pub fn pki(&self) -> PathBuf {
        self.0.join("pki")
    }
    /// The key with which a sample user signs grants of privileges.
    pub fn signing_key(&self, user: &str) -> PathBuf {
        self.0.join("signing").join(format!("{user}.key"))
    }
    pub fn node(&self, id: u64) -> PathBuf {
        self.0.join(format!("node-{id}"))
    }
    /// The spools are beside the node's directory, in place of two separate devices.
    pub fn spools(&self, id: u64) -> [PathBuf; 2] {
        ["a", "b"].map(|device| self.0.join(format!("spool-{id}{device}")))
    }
    pub fn archive(&self) -> PathBuf {
        self.0.join("archive")
    }
    pub fn backups(&self, id: u64) -> PathBuf {
        self.0.join(format!("backup-{id}"))
    }
    pub fn log(&self, id: u64) -> PathBuf {
        self.node(id).join("log")
    }
    /// The control socket; None if its path would be too long.
    pub fn control(&self) -> Option<PathBuf> {
        Some(self.0.join("control.sock")).filter(|path| path.as_os_str().len() <= SOCKET_PATH_MAX)
    }
}

impl Layout {
    /// Creates a cluster with free ports. Its key is written here, before anything could be encrypted with another.
    pub fn create(dir: &Dir, nodes: u64, records_groups: u16, entropy: &dyn Entropy) -> Result<Self, CliError> {
        let layout = Self::unsaved(nodes, records_groups, entropy)?;
        layout.save_with_secrets(dir, entropy)?;
        Ok(layout)
    }

    /// A new cluster with free ports. Nothing is written.
    pub(crate) fn unsaved(nodes: u64, records_groups: u16, entropy: &dyn Entropy) -> Result<Self, CliError> {
        let wanted = nodes as usize * 2 + WITNESSES;
        let ports = ports::choose(wanted, entropy).map_err(|error| CliError::io("free ports", error))?;
        let (witnesses, ports) = ports.split_at(WITNESSES);
        let witnesses = witnesses.iter().map(|port| local(*port)).collect();
        let nodes = (1..=nodes)
            .zip(ports.chunks_exact(2))
            .map(|(id, ports)| NodeLayout {
                id,
                grpc: local(ports[0]),
                http: local(ports[1]),
                joined: false,
                site: Site::default(),
            })
            .collect();
        let (cluster_id, plain_text) = (ClusterId(entropy.sixteen()), false);
        let rate_factor = RATE_FACTOR;
        Ok(Self {
            format: FORMAT,
            backups: false,
            cluster_id,
            records_groups,
            nodes,
            witnesses,
            plain_text,
            rate_factor,
        })
    }

    /// Saves a new cluster that `init` does not found, with its key and its founding secret.
    pub(crate) fn save_with_secrets(&self, dir: &Dir, entropy: &dyn Entropy) -> Result<(), CliError> {
        let mut key = [0; 32];
        entropy.fill(&mut key);
        write_secret(&dir.key(), &(to_hex(&key) + "\n"))?;
        make_secret(&dir.founding_secret(), &dir.founding_digest(), entropy)?;
        self.save(dir)
    }

    /// Reads the layout from a directory, if it has one.
    pub fn read(dir: &Dir) -> Result<Option<Self>, CliError> {
        let path = dir.layout();
        let text = match std::fs::read_to_string(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(CliError::path(&path, error)),
        };
        let layout: Self =
            serde_json::from_str(&text).map_err(|error| CliError::Failed(format!("{}: {error}", path.display())))?;
        if layout.format != FORMAT {
            let text = format!("{}: has format {}, but this version reads {FORMAT}", path.display(), layout.format);
            return Err(CliError::Failed(text));
        }
        Ok(Some(layout))
    }

    /// Saves the layout.
    pub fn save(&self, dir: &Dir) -> Result<(), CliError> {
        write_atomically(&dir.layout(), (cli_base::output::json(self)? + "\n").as_bytes())
    }

    /// Opens or creates the cluster's CA, and provides missing or invalid certificates and missing signing keys.
    pub fn authority(&self, dir: &Dir, now: UnixMillis, entropy: &dyn Entropy) -> Result<Authority, CliError> {
        let pki_dir = dir.pki();
        let has_ca = pki_dir.join("ca.key").exists();
        let mut authority =
            if has_ca { Authority::open(&pki_dir)? } else { Authority::create(&pki_dir, self.cluster_id, now)? };
        let nodes = self.nodes.iter().map(|node| (Bearer::Node(NodeId(node.id)), vec![LOCAL.to_string()]));
        for (bearer, hosts) in nodes {
            authority.keep(&Order { bearer, hosts, days: CERTIFICATE_DAYS }, now, entropy)?;
        }
        let signing = dir.0.join("signing");
        std::fs::create_dir_all(&signing).map_err(|error| CliError::path(&signing, error))?;
        for person in everyone() {
            let user = UserId::new(person.user)?;
            let name = key_name(self.cluster_id, &user);
            signing_key::open(&dir.signing_key(person.user), &name, SignatureKind::Log, entropy)?;
            let bearer = Bearer::User(user);
            authority.keep(&Order { bearer, hosts: Vec::new(), days: CERTIFICATE_DAYS }, now, entropy)?;
        }
        Ok(authority)
    }

    /// Opens the witnesses, and writes the audit log's trust policy.
    pub fn witnesses(&self, dir: &Dir, entropy: &dyn Entropy) -> Result<Vec<Arc<Witness>>, CliError> {
        let text = std::fs::read_to_string(dir.key()).map_err(|error| CliError::path(&dir.key(), error))?;
        let keys = root_key::of_text(&dir.key(), &Zeroizing::new(text));
        let keys = keys.map_err(|error| CliError::Failed(error.to_string()))?;
        // Include the keys of audit groups that may be added later.
        let (ring, groups) = (Keyring::of(keys), (0..AUDIT_GROUPS_MAX).map(GroupId::Audit));
        let logs = groups.map(|group| ring.log_key(&origin(self.cluster_id, group)).map(|key| key.verifier()));
        let logs = logs.collect::<Result<Vec<_>, _>>().map_err(|error| CliError::Failed(error.to_string()))?;
        let mut policy: String = logs.iter().map(|log| format!("log {log}\n")).collect();
        let (mut witnesses, mut names) = (Vec::new(), String::new());
        for (number, address) in (1..).zip(&self.witnesses) {
            let name = format!("witness-{number}.playground.example");
            let witness = Witness::open(&dir.witness(number), &name, logs.clone(), entropy)?;
            let _ = writeln!(policy, "witness w{number} {} http://{address}", witness.key());
            let _ = write!(names, " w{number}");
            witnesses.push(Arc::new(witness));
        }
        if !witnesses.is_empty() {
            let _ = writeln!(policy, "group witnesses any{names}\nquorum witnesses");
            write_atomically(&dir.audit_policy(), policy.as_bytes())?;
        }
        Ok(witnesses)
    }

    /// Adds a node that will join.
    pub fn add(&mut self, id: u64, site: Site, entropy: &dyn Entropy) -> Result<NodeLayout, CliError> {
        let reserved = |port| self.nodes.iter().any(|node| [&node.grpc, &node.http].contains(&&local(port)));
        let node = NodeLayout::added(id, site, &reserved, entropy)?;
        self.nodes.push(node.clone());
        Ok(node)
    }

    /// Whether a node is started with a backup directory.
    pub(super) fn keeps_backups(&self, dir: &Dir, id: u64) -> bool {
        self.backups && !dir.backups(id).with_extension("off").exists()
    }

    /// A node by id.
    pub fn node(&self, id: u64) -> Option<&NodeLayout> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// The nodes that the cluster began with.
    pub fn initial(&self) -> impl Iterator<Item = &NodeLayout> {
        self.nodes.iter().filter(|node| !node.joined)
    }

    /// `1=HOST:PORT,2=HOST:PORT`.
    pub fn initial_members(&self) -> String {
        self.initial().fold(String::new(), |mut text, node| {
            let comma = if text.is_empty() { "" } else { "," };
            let _ = write!(text, "{comma}{}={}", node.id, node.grpc);
            text
        })
    }

    /// Writes a context for each sample user, and the cluster's context, which holds all of them so that each command
    /// can use the one with the required duty.
    pub fn write_contexts(&self, dir: &Dir, authority: &Authority, control: &Path) -> Result<(), CliError> {
        let mut identities = Vec::new();
        for person in everyone() {
            let Pair { certificate, key } = authority.pair(&Bearer::User(UserId::new(person.user)?));
            let tls = TlsContext { ca: dir.pki().join("ca.pem"), certificate, key };
            let text = self.context(dir, person, tls.clone(), Vec::new(), control).to_text()?;
            write_atomically(&dir.0.join(format!("context-{}.json", person.user)), text.as_bytes())?;
            let purpose = Some(person.purpose.to_string());
            let duties = person.listed_duties();
            let signing_key = Some(dir.signing_key(person.user));
            identities.push(Identity { user: person.user.to_string(), purpose, tls, signing_key, duties });
        }
        let tls = identities[0].tls.clone();
        let context = self.context(dir, &PEOPLE[0], tls, identities, control);
        // A lane queries the nodes of its own port, since all others may be unreachable.
        for port in self.nodes.iter().filter_map(|node| node.site.port.as_ref()) {
            let port_nodes = self.nodes.iter().filter(|node| node.site.port.as_ref() == Some(port));
            let text = Context { endpoints: port_nodes.map(|node| node.grpc.clone()).collect(), ..context.clone() }
                .to_text()?;
            write_atomically(&dir.0.join(format!("context-port-{port}.json")), text.as_bytes())?;
        }
        write_atomically(&dir.context(), context.to_text()?.as_bytes())
    }

    fn context(
        &self,
        dir: &Dir,
        person: &Person,
        tls: TlsContext,
        identities: Vec<Identity>,
        control: &Path,
    ) -> Context {
        Context {
            endpoints: self.nodes.iter().map(|node| node.grpc.clone()).collect(),
            user: person.user.to_string(),
            agency: AGENCY.to_string(),
            port: STATION.to_string(),
            purpose: person.purpose.to_string(),
            tls: (!self.plain_text).then_some(tls),
            signing_key: (!self.plain_text).then(|| dir.signing_key(person.user)),
            // The person who starts a playground acts as all its users.
            acknowledges: (!self.plain_text).then(|| to_hex(&banner_digest())),
            identities: if self.plain_text { Vec::new() } else { identities },
            audit_policy: (!self.witnesses.is_empty()).then(|| dir.audit_policy()),
            deadline_ms: None,
            playground: Some(PlaygroundContext { control: control.to_path_buf() }),
        }
    }
}

pub(super) fn local(port: u16) -> String {
    format!("{LOCAL}:{port}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use cli_base::system::SystemEntropy;
    use model::base::time::Clock;

    #[test]
    fn the_layout_is_read_back_from_its_directory() {
        let temp = tempfile::tempdir().expect("directory");
        let dir = Dir(temp.path().to_path_buf());
        let entropy = SystemEntropy::open().expect("entropy");
        assert_eq!(Layout::read(&dir).expect("reads"), None);
        let mut layout = Layout::create(&dir, 3, 2, &entropy).expect("creates");
        assert_eq!(Layout::read(&dir).expect("reads").as_ref(), Some(&layout));
        assert_eq!(layout.initial_members().split(',').count(), 3);
        layout.add(4, Site::default(), &entropy).expect("adds");
        assert_eq!((layout.initial().count(), layout.nodes.len()), (3, 4));
        let now = cli_base::system::SystemClock.now();
        let authority = layout.authority(&dir, now, &entropy).expect("makes");
        layout.write_contexts(&dir, &authority, Path::new("s")).expect("writes");
        let context = Context::read(&dir.context()).expect("reads");
        assert_eq!((context.endpoints.len(), &*context.user), (4, "officer"));
        assert_eq!(Context::read(&dir.0.join("context-auditor.json")).expect("reads").user, "auditor");
        let issued = authority.ledger().issued.len();
        assert_eq!(issued, 4 + everyone().count());
        let again = layout.authority(&dir, now, &entropy).expect("opens");
        assert_eq!(again.ledger().issued.len(), issued, "valid certificates are not reissued");
        let key = std::fs::read_to_string(dir.key()).expect("reads");
        assert_eq!(key.trim().len(), 64);
        std::fs::remove_file(dir.layout()).expect("removes");
        assert!(Layout::create(&dir, 3, 2, &entropy).is_err(), "a key is never replaced");
        std::fs::write(dir.layout(), "{").expect("writes");
        assert!(Layout::read(&dir).is_err());
    }

    #[test]
    fn a_file_turns_off_the_backups_of_one_node() {
        let temp = tempfile::tempdir().expect("directory");
        let dir = Dir(temp.path().to_path_buf());
        let mut layout = Layout::unsaved(3, 2, &SystemEntropy::open().expect("entropy")).expect("creates");
        assert!(!layout.keeps_backups(&dir, 1));
        layout.backups = true;
        std::fs::write(dir.0.join("backup-2.off"), "").expect("writes");
        assert_eq!([1, 2, 3].map(|id| layout.keeps_backups(&dir, id)), [true, false, true]);
    }

    #[test]
    fn a_socket_path_that_is_too_long_is_none() {
        assert!(Dir(PathBuf::from("/tmp/x")).control().is_some());
        assert!(Dir(PathBuf::from("/tmp").join("x".repeat(100))).control().is_none());
    }
}
