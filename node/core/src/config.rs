//! A node's command line and its validated configuration.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Parser;
use model::access::people::Ceremony;
use model::audit::trust::Trust;
use model::base::ids::{ClusterId, NodeId, from_hex};
use model::base::limits::ISLAND_HOURS_MAX;
use model::cluster::level::Level;
use model::keys::root_key::RootKeys;
use model::keys::seal::Keyring;
use raft::groups::Timings;

use crate::audit::Witnesses;
pub use crate::audit::island::Limits as IslandLimits;
use crate::backup::Schedule;
pub use crate::gate::Capacity;
use crate::gate::cut::Cuts;
pub use crate::runtime::topology::groups_of;
pub use crate::runtime::topology::{NO_PORT, is_loopback, members_of};

/// One node of a Portcullis cluster.
///
/// A new cluster: start every first member with the same --cluster-id, --initial-members and --records-groups.
/// To add a node: start it with --join, then run `portcullis cluster add-node ID ADDRESS`.
/// A restart needs neither: the node stores its identity.
#[derive(Debug, Clone, Parser)]
#[command(
    name = "portcullis-node",
    after_help = "`portcullis-node inspect --help`: inspect a stopped node's data directory.\n`portcullis-node backup \
         --help`, `portcullis-node restore --help`: verify and restore backups.\n`portcullis-node metrics`: list \
         and describe all metrics.\n\nExit codes: 0 clean shutdown, 1 failed, 2 usage error, 3 damaged or \
         unusable data directory, 4 data directory of another node or cluster, or wrong key."
)]
pub struct Arguments {
    /// Node ID, starting at 1; a removed node returns only through `portcullis cluster readmit`
    #[arg(long)]
    pub node_id: u64,
    /// API address advertised to clients and peers, HOST:PORT
    #[arg(long)]
    pub listen: String,
    /// Address to bind, such as 0.0.0.0:PORT behind NAT or in a pod [default: --listen]
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "plain_text")]
    pub bind: Option<String>,
    /// Address for /metrics, /livez and /readyz, HOST:PORT
    #[arg(long)]
    pub http: String,
    /// Data directory
    #[arg(long)]
    pub data_dir: PathBuf,
    /// New cluster only: cluster ID, 32 hexadecimal digits
    #[arg(long, env = "PORTCULLIS_CLUSTER_ID", requires = "initial_members", conflicts_with = "join")]
    pub cluster_id: Option<String>,
    /// New cluster only: initial members, as 1=HOST:PORT,2=HOST:PORT
    #[arg(long, env = "PORTCULLIS_INITIAL_MEMBERS", requires = "cluster_id")]
    pub initial_members: Option<String>,
    /// New cluster only: number of Raft groups that store records
    #[arg(long, env = "PORTCULLIS_RECORDS_GROUPS", default_value_t = 1)]
    pub records_groups: u16,
    /// Join an existing cluster through this member, HOST:PORT
    #[arg(long, env = "PORTCULLIS_JOIN")]
    pub join: Option<String>,
    /// Root key file from `portcullis key root-key`, in plaintext or encrypted by a key service
    #[arg(long)]
    pub key_file: PathBuf,
    /// Socket of the local KMS plugin (Kubernetes KMS v2 API), if a key service protects the root key
    #[arg(long, value_name = "SOCKET")]
    pub key_service: Option<PathBuf>,
    /// New cluster only: file with the digest that `portcullis access founding secret --digest` writes, not the secret
    #[arg(long, value_name = "FILE", env = "PORTCULLIS_FOUNDING_FILE")]
    pub founding_file: Option<PathBuf>,
    /// Region where the node is located
    #[arg(long, default_value = "local")]
    pub region: String,
    /// Failure domain within the region, such as a building or rack; voters are spread across zones
    #[arg(long, default_value = "default")]
    pub zone: String,
    /// Port of entry where the node is located; such a node votes only if too few others are available
    #[arg(long, default_value = NO_PORT)]
    pub port_code: String,
    /// Directory that buffers audit events of primary queries answered without a quorum. Give two, on separate devices,
    /// to let the node serve authorised ports offline, as an island (`portcullis cluster island authorise`)
    #[arg(long, value_name = "DIR", conflicts_with = "plain_text")]
    pub spool_dir: Vec<PathBuf>,
    /// Stop serving offline when the replica is this many hours stale
    #[arg(long, value_name = "HOURS", default_value_t = IslandLimits::default().copy_age_max.as_secs() / 3_600)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=ISLAND_HOURS_MAX))]
    pub island_hours: u64,
    /// Stop serving offline when this many events are spooled
    #[arg(long, value_name = "N", default_value_t = IslandLimits::default().spooled_max)]
    #[arg(value_parser = clap::value_parser!(u64).range(10..=100_000_000))]
    pub spool_events: u64,
    /// Place for encrypted backups, one per node: an existing directory on a separate device, or s3://BUCKET/PREFIX
    #[arg(long, value_name = "DIR")]
    pub backup_dir: Option<PathBuf>,
    /// Hours between incremental state backups
    #[arg(long, value_name = "HOURS", requires = "backup_dir", default_value_t = Schedule::default().states_every.as_secs() / 3_600)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=168))]
    pub backup_hours: u64,
    /// Seconds between log backups; a restore may lose writes from this interval
    #[arg(long, value_name = "SECONDS", requires = "backup_dir", default_value_t = Schedule::default().logs_every.as_secs())]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=600))]
    pub backup_log_seconds: u64,
    /// Number of state backups to keep with their logs; all backups from the last N times --backup-hours are also kept
    #[arg(long, value_name = "N", requires = "backup_dir", default_value_t = Schedule::default().keep as u64)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=1_000))]
    pub backup_keep: u64,
    /// Minimum free space for --data-dir, in MiB; below it, imports and loads are refused and the node transfers
    /// leadership
    #[arg(long, value_name = "MIB", default_value_t = 512)]
    pub disk_reserve: u32,
    /// Highest feature level to support, to act like an older version. A new cluster starts at this level
    #[arg(long, value_name = "LEVEL", default_value_t = Level::NEWEST.0)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=i64::from(Level::NEWEST.0)))]
    pub feature_level: u16,
    /// Milliseconds between a leader's heartbeats; use the same on all nodes
    #[arg(long, value_name = "MS", default_value_t = Timings::default().heartbeat_ms)]
    #[arg(value_parser = clap::value_parser!(u64).range(20..=300))]
    pub heartbeat_ms: u64,
    /// Minimum election timeout in milliseconds; the maximum is 1.5 times this. Allow at least two heartbeats and four
    /// round trips between voters. The peer connection timeout is five times this, and at least 3 seconds
    #[arg(long, value_name = "MS", default_value_t = Timings::default().election_min_ms)]
    #[arg(value_parser = clap::value_parser!(u64).range(100..=30_000))]
    pub election_timeout_ms: u64,
    /// Log entries between snapshots of a group
    #[arg(long, default_value_t = Timings::default().snapshot_entries)]
    pub snapshot_entries: u64,
    /// Log entries to retain after taking a snapshot
    #[arg(long, default_value_t = Timings::default().keep_entries)]
    pub keep_entries: u64,
    /// This node's certificate, PEM; it must name the node: `portcullis key pki issue DIR node` makes one
    #[arg(long, requires_all = ["tls_key", "tls_ca"], value_name = "FILE")]
    pub tls_certificate: Option<PathBuf>,
    /// Private key of the certificate, PEM
    #[arg(long, requires = "tls_certificate", value_name = "FILE")]
    pub tls_key: Option<PathBuf>,
    /// Trusted CA certificates for nodes and users, PEM
    #[arg(long, requires = "tls_certificate", value_name = "FILE")]
    pub tls_ca: Option<PathBuf>,
    /// Certificate revocation list, PEM (repeatable); reloaded when it changes
    #[arg(long, requires = "tls_certificate", value_name = "FILE")]
    pub tls_crl: Vec<PathBuf>,
    /// Certificate policy OID required of third-party smart cards, such as 2.16.840.1.101.3.2.1.3.13 for PIV
    /// authentication (repeatable; any one must match) [default: accept any card issued by a --tls-ca CA]
    #[arg(long, requires = "tls_certificate", value_name = "OID")]
    pub card_policy: Vec<String>,
    /// Disable TLS and authentication, for development and benchmarks; loopback only
    #[arg(long, conflicts_with = "tls_certificate")]
    pub plain_text: bool,
    /// Allow the unencrypted, unauthenticated metrics and health endpoints on a non-loopback address
    #[arg(long)]
    pub http_beyond_loopback: bool,
    /// Maximum concurrent searches [default: number of CPUs]
    #[arg(long)]
    pub searches: Option<usize>,
    /// Maximum concurrent queries, reads and batches; reduced automatically when latency rises [default: 32 per CPU]
    #[arg(long, value_name = "N", env = "PORTCULLIS_SERVED_AT_ONCE", value_parser = clap::value_parser!(u32).range(1..=65_536))]
    pub served_at_once: Option<u32>,
    /// Multiplier for user and agency rate limits (20 queries per second per user) and daily record quotas, for
    /// clusters where one account simulates many. Neither limit applies with --plain-text
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub rate_factor: u32,
    /// File of audit log witnesses, as C2SP tlog-policy lines `witness NAME KEY URL`; see
    /// `portcullis service witness`
    #[arg(long, value_name = "FILE")]
    pub witnesses: Option<PathBuf>,
    /// The CAs that issue the certificates of https:// witnesses, PEM
    #[arg(long, value_name = "FILE", default_value = "/etc/ssl/certs/ca-certificates.crt")]
    pub witness_ca: PathBuf,
    /// The OpenID Connect providers whose ID tokens are accepted, JSON; the same file as the portal's
    #[arg(long, value_name = "FILE", env = "PORTCULLIS_OIDC_PROVIDERS")]
    pub oidc_providers: Option<PathBuf>,
    /// Seconds between two cosignatures of the audit log
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    pub witness_every: u64,
    /// Lock process memory to prevent swapping; requires LimitMEMLOCK=infinity
    #[arg(long)]
    pub lock_memory: bool,
    /// Mebibytes for the cache and the write buffers of all stores; 1024 or more for millions of records [default: 1/32 of
    /// the memory of the machine or control group, divided by PORTCULLIS_NODES_ON_MACHINE, from 48 to 320]
    #[arg(long, value_name = "MIB", env = "PORTCULLIS_STORAGE_MEMORY", default_value_t = raft::storage::MEMORY_DEFAULT_MIB)]
    #[arg(value_parser = clap::value_parser!(u32).range(16..=1 << 20), hide_default_value = true)]
    pub storage_memory: u32,
    /// OpenTelemetry collector for request traces (OTLP over plaintext gRPC), such as http://127.0.0.1:4317
    #[arg(long, value_name = "URL", value_parser = collector)]
    pub traces: Option<String>,
    /// Requests to trace per thousand
    #[arg(long, value_name = "N", requires = "traces", default_value_t = 10)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=1_000))]
    pub traces_per_mille: u16,
    /// Exit when standard input closes, for nodes run as child processes
    #[arg(long)]
    pub exit_with_stdin: bool,
}

/// Why a configuration is refused.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("--{flag}: {reason}")]
    Flag { flag: &'static str, reason: String },
    #[error("witnesses file {path}: {reason}")]
    Witnesses { path: String, reason: String },
    #[error("founding file {path}: {reason}")]
    Founding { path: String, reason: String },
}

/// How the node finds its cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Start {
    /// From its stored identity; it fails without one.
    Known,
    /// As an initial member of a new cluster.
    First { cluster: ClusterId, members: BTreeMap<NodeId, String>, records_groups: u16 },
    /// By joining through this member.
    Join(String),
}

/// A validated configuration. Its debug output must hold no key, because it goes into the audit event of the start.
#[derive(Debug, Clone)]
pub struct Config {
    pub node: NodeId,
    pub listen: String,
    /// The address to bind, if it differs from the advertised one.
    pub bind: Option<String>,
    pub http: Option<String>,
    pub start: Start,
    pub keyring: Keyring,
    pub region: String,
    pub zone: String,
    pub port: String,
    pub island: IslandLimits,
    /// The backup schedule, used if there is a backup store.
    pub backups: Schedule,
    /// Minimum free disk space, in bytes.
    pub disk_reserve: u64,
    /// The highest supported feature level.
    pub level: Level,
    pub timings: Timings,
    /// Maximum concurrent searches.
    pub searches: usize,
    /// Load limits.
    pub capacity: Capacity,
    /// Whether callers need an account, a session and authorisation. False without TLS, where they cannot be
    /// identified.
    pub gated: bool,
    /// The digest of the founding secret, which whoever creates a new cluster's first accounts must present.
    pub ceremony: Option<Ceremony>,
    /// Names of this node's certificate; none on a network without certificates.
    pub names: Vec<String>,
    /// A third-party card must have one of these certificate policies, unless the set is empty.
    pub card_policies: BTreeSet<String>,
    /// The batching delay of the search index.
    pub index_linger: Duration,
    /// The callers' visibility filters.
    pub cuts: Cuts,
    /// The witnesses that cosign the audit log.
    pub witnesses: Witnesses,
}

impl Config {
    /// The base configuration of a node that shares its process with others, as in tests and the simulation. It has no
    /// HTTP listener and no authentication, and its limits do not depend on the machine.
    #[doc(hidden)]
    pub fn in_process(node: NodeId, listen: String, start: Start, keyring: Keyring) -> Self {
        Self {
            node,
            listen,
            bind: None,
            http: None,
            start,
            keyring,
            region: "test".into(),
            zone: "default".into(),
            port: "none".into(),
            island: IslandLimits::default(),
            backups: Schedule::default(),
            disk_reserve: 0,
            level: Level::NEWEST,
            timings: Timings::default(),
            searches: 2,
            capacity: Capacity::of(64, None),
            gated: false,
            ceremony: None,
            names: Vec::new(),
            card_policies: BTreeSet::new(),
            index_linger: INDEX_LINGER,
            cuts: Cuts::default(),
            witnesses: Witnesses::default(),
        }
    }
}

/// Maximum concurrent requests per CPU.
const REQUESTS_PER_CPU: usize = 32;

/// The default batching delay of the search index.
pub const INDEX_LINGER: Duration = Duration::from_millis(200);

impl Arguments {
    /// Checks everything that can be checked without the data directory; the key file was read already.
    pub fn validate(&self, roots: RootKeys) -> Result<Config, ConfigError> {
        let flag = |flag: &'static str, reason: String| ConfigError::Flag { flag, reason };
        if self.node_id == 0 {
            return Err(flag("node-id", "node IDs start at 1".into()));
        }
        let node = NodeId(self.node_id);
        let start = match (&self.cluster_id, &self.initial_members, &self.join) {
            (Some(cluster), Some(members), None) => {
                let cluster = cluster.parse::<ClusterId>().map_err(|error| flag("cluster-id", error.reason))?;
                let members = members_of(members).map_err(|reason| flag("initial-members", reason))?;
                if !members.contains_key(&node) {
                    return Err(flag("initial-members", format!("must include node {node}")));
                }
                if self.records_groups == 0 || self.records_groups > model::base::limits::RECORDS_GROUPS_MAX {
                    return Err(flag("records-groups", "must be 1 to 64".into()));
                }
                Start::First { cluster, members, records_groups: self.records_groups }
            }
            (None, None, Some(member)) => Start::Join(member.clone()),
            _ => Start::Known,
        };
        match (&self.tls_certificate, self.plain_text) {
            (None, false) => {
                let text = "is missing: give it with --tls-key and --tls-ca (see `portcullis key pki`), or use \
                     --plain-text on loopback";
                return Err(flag("tls-certificate", text.into()));
            }
            (None, true) if !is_loopback(&self.listen) => {
                let text =
                    format!("`{}` is not on loopback, as --plain-text requires; use --tls-certificate", self.listen);
                return Err(flag("listen", text));
            }
            _ => {}
        }
        if !self.http_beyond_loopback && !is_loopback(&self.http) {
            let text = format!(
                "`{}` is not on loopback: metrics and health are served in plaintext; pass \
                 --http-beyond-loopback to allow this",
                self.http
            );
            return Err(flag("http", text));
        }
        if let Some(policy) = self.card_policy.iter().find(|policy| !is_object_identifier(policy)) {
            let reason = format!("`{policy}` is not an object identifier, such as 2.16.840.1.101.3.2.1.3.13");
            return Err(flag("card-policy", reason));
        }
        for (name, code) in [("region", &self.region), ("zone", &self.zone), ("port-code", &self.port_code)] {
            model::base::ids::check_code(name, code).map_err(|error| flag(name, error.reason))?;
        }
        if self.election_timeout_ms < 2 * self.heartbeat_ms {
            return Err(flag("election-timeout-ms", "must be at least twice --heartbeat-ms".into()));
        }
        let dirs: BTreeSet<&PathBuf> = self.spool_dir.iter().chain([&self.data_dir]).collect();
        if !self.spool_dir.is_empty() && (self.spool_dir.len(), dirs.len()) != (2, 3) {
            return Err(flag("spool-dir", "give two different directories, both separate from --data-dir".into()));
        }
        Ok(Config {
            node,
            listen: self.listen.clone(),
            bind: self.bind.clone(),
            http: Some(self.http.clone()),
            start,
            keyring: Keyring::of(roots),
            region: self.region.clone(),
            zone: self.zone.clone(),
            level: Level(self.feature_level),
            island: IslandLimits {
                copy_age_max: Duration::from_secs(self.island_hours * 3_600),
                spooled_max: self.spool_events,
            },
            backups: Schedule {
                states_every: Duration::from_secs(self.backup_hours * 3_600),
                logs_every: Duration::from_secs(self.backup_log_seconds),
                keep: self.backup_keep as usize,
            },
            disk_reserve: u64::from(self.disk_reserve) << 20,
            port: self.port_code.clone(),
            timings: Timings {
                snapshot_entries: self.snapshot_entries.max(1),
                keep_entries: self.keep_entries,
                heartbeat_ms: self.heartbeat_ms,
                election_min_ms: self.election_timeout_ms,
                election_max_ms: self.election_timeout_ms * 3 / 2,
            },
            searches: self.searches.unwrap_or_else(processors),
            capacity: Capacity::of(
                self.served_at_once.map_or_else(|| REQUESTS_PER_CPU * processors(), |served| served as usize),
                (!self.plain_text).then_some(self.rate_factor),
            ),
            gated: !self.plain_text,
            ceremony: self.founding_file.as_deref().map(read_ceremony).transpose()?,
            names: Vec::new(),
            card_policies: self.card_policy.iter().cloned().collect(),
            index_linger: INDEX_LINGER,
            cuts: Cuts::default(),
            witnesses: read_witnesses(self.witnesses.as_deref(), Duration::from_secs(self.witness_every))?,
        })
    }
}

/// The processors that this process may use.
fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Whether the text is a dotted OID in canonical form, without leading zeros.
fn is_object_identifier(text: &str) -> bool {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_arc = |arc: &str| is_number(arc) && (arc == "0" || !arc.starts_with('0'));
    text.contains('.') && text.split('.').all(is_arc)
}

fn collector(text: &str) -> Result<String, &'static str> {
    let is_plain = text.parse::<hyper::Uri>().is_ok_and(|uri| uri.scheme_str() == Some("http"));
    is_plain.then(|| text.to_string()).ok_or("must be http://HOST:PORT; for TLS, forward through a local collector")
}

fn read_witnesses(path: Option<&Path>, every: Duration) -> Result<Witnesses, ConfigError> {
    let Some(path) = path else { return Ok(Witnesses::default()) };
    let bad = |reason: String| ConfigError::Witnesses { path: path.display().to_string(), reason };
    let text = std::fs::read_to_string(path).map_err(|error| bad(error.to_string()))?;
    let trust = Trust::parse(&text).map_err(|error| bad(error.to_string()))?;
    Witnesses::new(&trust, every).map_err(bad)
}

fn read_ceremony(path: &Path) -> Result<Ceremony, ConfigError> {
    let bad = |reason: String| ConfigError::Founding { path: path.display().to_string(), reason };
    let text = std::fs::read_to_string(path).map_err(|error| bad(error.to_string()))?;
    let digest = from_hex(text.trim()).and_then(|bytes| <[u8; 32]>::try_from(bytes).ok());
    Ok(Ceremony { digest: digest.ok_or_else(|| bad("expected 64 hexadecimal digits".into()))? })
}

/// The answer to `--version`, which names the build and its features: text, or JSON with `--output json`.
pub fn version_asked() -> Option<String> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if !arguments.iter().any(|argument| argument == "--version" || argument == "-V") {
        return None;
    }
    let (version, build) = (env!("CARGO_PKG_VERSION"), option_env!("PORTCULLIS_BUILD").unwrap_or("from source"));
    let features = [("rocksdb", cfg!(feature = "rocksdb")), ("known-bugs", model::base::known_bugs::COMPILED_IN)];
    let features: Vec<&str> = features.iter().filter(|(_, on)| *on).map(|(name, _)| *name).collect();
    let json = arguments.windows(2).any(|pair| pair[0] == "--output" && pair[1] == "json");
    Some(if json {
        serde_json::json!({ "name": "portcullis-node", "version": version, "build": build, "features": features })
            .to_string()
    } else {
        format!("portcullis-node {version} (build: {build}; features: {})", features.join(", "))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_addresses_are_recognised() {
        for address in ["127.0.0.1:1", "127.1.2.3:1", "localhost:1", "[::1]:1"] {
            assert!(is_loopback(address), "{address}");
        }
        for address in ["0.0.0.0:1", "10.0.0.1:1", "[::]:1", "node-1.example:1", ":1"] {
            assert!(!is_loopback(address), "{address}");
        }
    }

    #[test]
    fn a_card_policy_must_be_a_dotted_oid() {
        assert!(is_object_identifier("2.16.840.1.101.3.2.1.3.13") && is_object_identifier("1.0.8"));
        for text in ["", "2", "2.", ".2", "2..16", "2.016", "2.16.x", "id-fpki-common-authentication"] {
            assert!(!is_object_identifier(text), "{text}");
        }
    }

    #[test]
    fn member_lists_parse_and_errors_name_the_cause() {
        let members = members_of("1=a:1,2=b:2").expect("reads");
        assert_eq!(members.get(&NodeId(2)).map(String::as_str), Some("b:2"));
        for (text, part) in
            [("1", "ID=HOST:PORT"), ("x=a:1", "not a node ID"), ("1=a", "HOST:PORT"), ("1=a:1,1=b:2", "twice")]
        {
            assert!(members_of(text).expect_err(text).contains(part), "{text}");
        }
    }
}
