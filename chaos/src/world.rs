//! A world: everything that a seed determines, in a readable and serialisable form.

use std::fmt;
use std::time::Duration;

use model::base::ids::GroupId;
use model::base::limits::FOUNDERS_MAX;
use model::cluster::level::Level;
use raft::groups::{LogLimits, Timings};
use serde::{Deserialize, Serialize};

use crate::family::{self, Family};
use crate::fault::{self, Fault, Kind};
use crate::rng::Rng;
use crate::sharding::{self, Sharding};
use crate::topics::papers;

/// What a run is made of. The same world gives the same run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct World {
    /// The seed of the run's own random draws: delays, queries and torn bytes.
    pub seed: u64,
    #[serde(default, skip_serializing_if = "Family::is_standard")]
    pub family: Family,
    /// Varies the timing only: each value gives the same world different network delays, disk times and torn writes.
    #[serde(default)]
    pub timing: u64,
    /// Nodes that the cluster begins with, all of them voters.
    pub nodes: u64,
    pub regions: u64,
    pub records_groups: u16,
    pub heartbeat_ms: u64,
    pub election_ms: (u64, u64),
    pub snapshot_entries: u64,
    pub keep_entries: u64,
    /// None: the nodes' own limits, which no run reaches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_bytes: Option<LogBytes>,
    /// The maximum message latency within a region, and between regions.
    pub latency_ms: (u64, u64),
    pub sync_us: (u64, u64),
    /// The batching delay before the search index is committed.
    pub index_linger_ms: u64,
    /// The duration of a search, and of an index commit.
    #[serde(default)]
    pub work_ms: u64,
    /// By node: its clocks' drift in parts per million, and its wall clock's initial offset.
    pub clocks: Vec<(i64, i64)>,
    /// Whether nodes authenticate and authorise. Every user then has an account, some records are restricted, and
    /// accounts change during the run.
    #[serde(default)]
    pub gated: bool,
    /// The quota of distinct records for strangers, who try to exceed it. 0 means no quota and no harvesting.
    #[serde(default)]
    pub budget: u32,
    /// Whether there is an outside agency, which has access while its agreement and memorandum are in force.
    #[serde(default)]
    pub outside: bool,
    /// Whether a user logs on with a password and one-time codes.
    #[serde(default)]
    pub passwords: bool,
    /// The port that is cut off at times, in a world with islands.
    #[serde(default)]
    pub port: Option<Port>,
    /// The nodes of further ports, each with a station of its own. A port whose id is greater than `nodes` is added
    /// during the run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_ports: Vec<u64>,
    /// Whether nodes start with an old software version ([`Self::first_level`]), and are upgraded.
    #[serde(default)]
    pub upgraded: bool,
    /// Whether its first two nodes keep backups; in a sharded world, all of them.
    #[serde(default)]
    pub backed_up: bool,
    /// Whether lookouts on one subject differ in their action, so that it matters which of them a short answer shows.
    #[serde(default)]
    pub mixed_actions: bool,
    /// Whether two officers load old crossings, hold and purge them, and write to the same secondary inspections.
    #[serde(default)]
    pub record_keeping: bool,
    /// Whether an agency edits approved lookouts, and a supervisor decides on the edits.
    #[serde(default)]
    pub edits: bool,
    /// Whether a carrier announces passengers, who then get lookouts. It needs a world without authentication.
    #[serde(default)]
    pub manifests: bool,
    /// Set if the cluster is rebalanced to three replicas per group.
    #[serde(default)]
    pub sharded: Option<Sharding>,
    /// The name of the topic (one feature's workload and faults) that was added to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// The topics that were added before `topic`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub further_topics: Vec<String>,
    /// Whether a client checks what `status` says.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub checks_status: bool,
    /// Whether nodes restart without the flags that found or join a cluster, as in an installation of `init`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub drops_first_start_flags: bool,
    /// The only node with a backup store, in place of the usual ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only_store: Option<u64>,
    /// Whether the self-test runs even with an injected bug, which it could hide from the other oracles.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_self_test: bool,
    /// The size of the list from which subjects are taken.
    pub subjects: u64,
    pub clients: Clients,
    /// The three phases: the time before the first fault, the time in which faults begin, and the time allowed for
    /// recovery.
    pub settle_ms: u64,
    pub faulty_ms: u64,
    pub calm_ms: u64,
    pub faults: Vec<Fault>,
}

/// Small values for the [`LogLimits`] of every node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogBytes {
    pub snapshot: u64,
    pub pause_ms: u64,
    pub keep: u64,
    pub lagging: u64,
}

impl LogBytes {
    fn draw(seed: u64) -> Option<Self> {
        let mut rng = Rng::new(seed, LOG_BYTES_STREAM);
        let place = seed - Family::of(seed).seeds().start;
        (place >= LOG_BYTES_FIRST_SEED && rng.percent(LOG_BYTES_PERCENT)).then(|| Self {
            snapshot: *rng.pick(&[1_000, 4_000, 16_000]).unwrap_or(&4_000),
            pause_ms: *rng.pick(&[0, 2_000, 5_000]).unwrap_or(&0),
            keep: *rng.pick(&[0, 500, 4_000]).unwrap_or(&0),
            lagging: *rng.pick(&[4_000, 64_000]).unwrap_or(&4_000),
        })
    }

    pub fn limits(self) -> LogLimits {
        LogLimits {
            snapshot_bytes: self.snapshot,
            snapshot_pause: Duration::from_millis(self.pause_ms),
            keep_bytes: self.keep,
            lagging_bytes: self.lagging,
        }
    }
}

/// A port with a node of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Port {
    pub node: u64,
    /// No fault affects the node itself or its officers' connections to it, so they must always be answered.
    pub spared: bool,
}

/// The numbers of concurrent clients of each kind.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Clients {
    pub officers: u64,
    pub agencies: u64,
    pub importers: u64,
    pub auditors: u64,
    #[serde(default)]
    pub analysts: u64,
    #[serde(default)]
    pub supervisors: u64,
    /// Users who try to read what they may not see, in a world with authentication.
    #[serde(default)]
    pub strangers: u64,
    /// Longest pause between two calls of a client.
    pub pause_ms: u64,
    /// The maximum number of calls per client.
    pub calls: u64,
}

impl Clients {
    /// One officer and one agency.
    pub(crate) fn lean() -> Self {
        let [importers, auditors, analysts, supervisors, strangers] = [0; 5];
        let (officers, agencies, pause_ms, calls) = (1, 1, 1_000, u64::MAX);
        Self { officers, agencies, importers, auditors, analysts, supervisors, strangers, pause_ms, calls }
    }
}

/// The percentage of worlds with authentication.
const GATED_PERCENT: u64 = 60;
/// The percentage of those in which strangers harvest records.
const HARVESTED_PERCENT: u64 = 40;
/// The percentage with an outside agency.
const OUTSIDE_PERCENT: u64 = 50;
/// The percentage with password log-ons. It is low because password hashing is deliberately slow.
const PASSWORDS_PERCENT: u64 = 30;
/// The percentage with islands, and the percentage of those in which the port is spared.
const ISLANDS_PERCENT: u64 = 50;
const SPARED_PERCENT: u64 = 50;
/// The percentage of worlds without authentication that have an overnight outage. With authentication, sessions and quotas
/// would expire overnight.
const NIGHT_PERCENT: u64 = 60;
/// The percentage of worlds without islands that start with the oldest software version.
const UPGRADED_PERCENT: u64 = 25;
/// The percentage of worlds with backups.
const BACKED_UP_PERCENT: u64 = 30;
/// The percentage of worlds without an upgrade that have the record-keeping workload.
const RECORD_KEEPING_PERCENT: u64 = 30;
/// The random stream for that choice. The number was picked so that a seed of the quick test tier gets this workload,
/// and no world of `bug-seeds.txt` does.
const RECORD_KEEPING_STREAM: u64 = 165_668;
/// The percentage of worlds without an upgrade that have edits of approved lookouts.
const EDITS_PERCENT: u64 = 25;
/// The random stream for that choice. The number was picked so that a seed of the quick test tier gets this workload,
/// and no world of `bug-seeds.txt` does.
const EDITS_STREAM: u64 = 56_955;
/// The percentage of unsharded worlds without authentication that have manifests. All such sharded worlds do.
const MANIFESTS_PERCENT: u64 = 25;
const MANIFESTS_STREAM: u64 = 79;
/// The percentage of worlds whose logs are cut after a few kilobytes. The first seeds of each family have none, so that
/// the worlds of `bug-seeds.txt` and `scripts/test` do not change.
const LOG_BYTES_PERCENT: u64 = 50;
const LOG_BYTES_FIRST_SEED: u64 = 100_000;
const LOG_BYTES_STREAM: u64 = 16_384;
/// The time before an overnight outage, in which lookouts are entered.
const EVENING_MS: u64 = 5_000;
/// The accounts that the bootstrap creates besides those of officers, agencies, strangers and auditors.
const OTHER_FOUNDERS: u64 = 7;

impl World {
    /// The seed of the draws that [`Self::timing`] changes.
    pub fn timing_seed(&self) -> u64 {
        self.seed ^ (self.timing << 32)
    }

    /// The world of a seed.
    pub fn of(seed: u64) -> Self {
        let mut world = match Family::of(seed) {
            Family::Standard => Self::standard(seed),
            Family::Swarm => family::swarm::draw(seed),
            Family::Beyond => family::beyond::draw(seed),
            Family::Raft => family::raft_only::draw(seed),
        };
        world.faults.sort_by_key(|fault| fault.at_ms);
        world
    }

    /// The nodes, timings and clients of a seed's standard world, without authentication.
    pub(crate) fn without_faults(seed: u64) -> Self {
        let mut rng = Rng::new(seed, 1);
        let nodes = *rng.pick(&[3, 3, 3, 4, 5, 5, 5, 6, 7]).unwrap_or(&3);
        let regions = rng.between(1, 3);
        let election_min = rng.between(300, 700);
        let mut world = Self {
            seed,
            family: Family::Standard,
            timing: 0,
            nodes,
            regions,
            records_groups: *rng.pick(&[1, 1, 2, 2, 3, 4]).unwrap_or(&1),
            heartbeat_ms: rng.between(80, 150),
            election_ms: (election_min, election_min + rng.between(150, 400)),
            snapshot_entries: *rng.pick(&[20, 50, 100, 400]).unwrap_or(&100),
            keep_entries: *rng.pick(&[0, 5, 20, 100]).unwrap_or(&5),
            log_bytes: LogBytes::draw(seed),
            latency_ms: (rng.between(1, 4), rng.between(4, 40)),
            sync_us: (100, rng.between(300, 6_000)),
            // Longer than in production: commits are the simulation's largest cost, and pending changes are searched
            // anyway.
            index_linger_ms: *rng.pick(&[1_000, 2_000, 5_000]).unwrap_or(&1_000),
            gated: false,
            budget: 0,
            outside: false,
            passwords: false,
            port: None,
            further_ports: Vec::new(),
            upgraded: false,
            backed_up: Rng::new(seed, 19).percent(BACKED_UP_PERCENT),
            mixed_actions: true,
            record_keeping: false,
            edits: false,
            manifests: false,
            sharded: None,
            topic: None,
            further_topics: Vec::new(),
            checks_status: false,
            drops_first_start_flags: false,
            only_store: None,
            keeps_self_test: false,
            work_ms: *rng.pick(&[0, 1, 5, 30]).unwrap_or(&0),
            clocks: Vec::new(),
            subjects: *rng.pick(&[60, 150, 300]).unwrap_or(&60),
            clients: Clients {
                officers: rng.between(2, 5),
                // A removal needs two agencies.
                agencies: rng.between(2, 3),
                importers: rng.between(0, 2),
                auditors: rng.between(0, 1),
                // Drawn from a separate stream, so that the rest of the world does not change.
                analysts: Rng::new(seed, 3).between(0, 2),
                supervisors: Rng::new(seed, 4).between(0, 1),
                strangers: 0,
                pause_ms: *rng.pick(&[200, 400, 1_000]).unwrap_or(&400),
                calls: u64::MAX,
            },
            settle_ms: 3_000,
            faulty_ms: 24_000,
            calm_ms: 60_000,
            faults: Vec::new(),
        };
        let skewed = rng.percent(50);
        for _ in 0..nodes {
            let (drift, ahead) = (rng.between(0, 400) as i64 - 200, rng.between(0, 800) as i64 - 400);
            world.clocks.push(if skewed { (drift, ahead) } else { (0, 0) });
        }
        world
    }

    fn standard(seed: u64) -> Self {
        let mut world = Self::without_faults(seed);
        let (nodes, mut gate) = (world.nodes, Rng::new(seed, 6));
        if gate.percent(GATED_PERCENT) {
            world.gated = true;
            // The bootstrap creates a limited number of accounts.
            let clients = &mut world.clients;
            clients.strangers = gate.between(1, 2);
            clients.agencies = clients.agencies.min(2);
            let mut others = Rng::new(seed, 9);
            (world.outside, world.passwords) = (others.percent(OUTSIDE_PERCENT), others.percent(PASSWORDS_PERCENT));
            let mut islands = Rng::new(seed, 13);
            let port = Port { node: islands.between(1, nodes), spared: islands.percent(SPARED_PERCENT) };
            world.port = islands.percent(ISLANDS_PERCENT).then_some(port);
            let other_accounts = [world.outside, world.passwords, world.port.is_some()].map(u64::from);
            let other_accounts = OTHER_FOUNDERS + other_accounts.iter().sum::<u64>();
            let founders = other_accounts + clients.agencies + clients.strangers + clients.auditors;
            clients.officers = clients.officers.min(4).min((FOUNDERS_MAX as u64).saturating_sub(founders));
            let mut harvest = Rng::new(seed, 7);
            if harvest.percent(HARVESTED_PERCENT) {
                world.budget = harvest.between(4, 16) as u32;
            }
        }
        let mut evening = Rng::new(seed, 12);
        let night = (!world.gated && evening.percent(NIGHT_PERCENT)).then(|| fault::night(&mut evening));
        if night.is_some() {
            (world.settle_ms, world.faulty_ms) = (world.settle_ms + EVENING_MS, world.faulty_ms - EVENING_MS);
        }
        world.faults = fault::draw(&world, &mut Rng::new(seed, 2));
        world.faults.extend(night);
        if world.gated {
            world.faults.extend(fault::cut_from_directory_leader(&world, &mut gate));
            world.faults.extend(fault::forgeries(&world, &mut Rng::new(seed, 8)));
        }
        world.faults.extend(fault::rotations(&world, &mut Rng::new(seed, 4)));
        world.faults.extend(fault::at_steps(&world, &mut Rng::new(seed, 7)));
        world.faults = fault::with_port_outages(&world, &mut Rng::new(seed, 14));
        world.upgraded = world.port.is_none() && Rng::new(seed, 16).percent(UPGRADED_PERCENT);
        world.faults.extend(fault::placement(&world, &mut Rng::new(seed, 15)));
        world.faults.extend(fault::upgrade(&world, &mut Rng::new(seed, 17)));
        world.faults.extend(fault::scale_out(&world, &mut Rng::new(seed, 18)));
        world.faults.extend(fault::audit_groups(&world, &mut Rng::new(seed, 21)));
        if !world.upgraded && Rng::new(seed, RECORD_KEEPING_STREAM).percent(RECORD_KEEPING_PERCENT) {
            (world.record_keeping, world.backed_up) = (true, true);
            world.faults.extend(fault::early_midnight(&world, &mut Rng::new(seed, 22)));
        }
        world.edits = !world.upgraded && Rng::new(seed, EDITS_STREAM).percent(EDITS_PERCENT);
        sharding::draw(&mut world);
        fault::lose_disk(&mut world, &mut Rng::new(seed, 92));
        // Not in lower seeds, so that the worlds of `bug-seeds.txt` do not change.
        world.manifests = seed >= sharding::FIRST_SEED
            && !world.gated
            && (world.sharded.is_some() || Rng::new(seed, MANIFESTS_STREAM).percent(MANIFESTS_PERCENT));
        world.faults.sort_by_key(|fault| fault.at_ms);
        crate::topics::draw(&mut world);
        world
    }

    /// Whether it has the topic of this name.
    pub fn has_topic(&self, name: &str) -> bool {
        self.topic.iter().chain(&self.further_topics).any(|topic| topic == name)
    }

    /// The feature level of the software version that its founders start with.
    pub fn first_level(&self) -> Level {
        match self.upgraded {
            true if papers::is_in(self) => papers::OLD_LEVEL,
            true => Level::FIRST,
            false => Level::NEWEST,
        }
    }

    /// The nodes whose addresses clients and faults may use from the start: the founders, and those that join by a token.
    pub fn nodes_at_start(&self) -> u64 {
        let joiner = |fault: &Fault| if let Kind::Join { node } = fault.kind { node } else { 0 };
        self.faults.iter().map(joiner).fold(self.nodes, u64::max)
    }

    /// Whether a node is located at a port.
    pub fn is_port(&self, node: u64) -> bool {
        self.port.is_some_and(|port| port.node == node)
            || self.sharded.as_ref().is_some_and(|it| it.port == Some(node))
            || self.further_ports.contains(&node)
    }

    /// The nodes of the ports that have a supervisor and can be islands, in the order of their stations.
    pub fn islands(&self) -> Vec<u64> {
        self.port.iter().flat_map(|port| [port.node].into_iter().chain(self.other_stations().iter().copied())).collect()
    }

    /// The further port nodes that have a station of their own. An airport's second node shares that of the first.
    fn other_stations(&self) -> &[u64] {
        if crate::topics::airport::is_in(self) { &[] } else { self.further_ports.as_slice() }
    }

    /// The station of a node at a port.
    pub fn station(&self, node: u64) -> Option<&'static str> {
        let number = self.other_stations().iter().position(|port| *port == node).map_or(0, |at| at + 1);
        crate::people::STATIONS.get(number).copied().filter(|_| self.is_port(node))
    }

    /// How long the cluster waits before it replaces a lost node, if that is short enough to happen within a run.
    pub fn repair_after_ms(&self) -> Option<u64> {
        self.sharded.as_ref()?.repair_after_ms
    }

    /// Whether a node is lost for good at some time.
    pub fn loses(&self, node: u64) -> bool {
        self.faults.iter().any(|fault| fault.kind == Kind::LoseNode { node })
    }

    /// Whether a node has spools for offline audit events. A node that will be removed or replaced has none, since its
    /// spooled events would be lost with it.
    pub fn has_spools(&self, node: u64) -> bool {
        self.port.is_some()
            && (node <= self.nodes || self.is_port(node))
            && !self.faults.iter().any(|fault| fault.kind.ends(node))
    }

    /// The number of the group at index `at`, in this order: the directory, the records groups, the audit group.
    pub fn group_number(&self, at: u64) -> u32 {
        let records = u64::from(self.records_groups);
        let group = match at {
            0 => GroupId::Directory,
            at if at <= records => GroupId::Records((at - 1) as u16),
            _ => GroupId::Audit(0),
        };
        group.number()
    }

    /// The groups that it begins with.
    pub fn groups(&self) -> Vec<GroupId> {
        node::config::groups_of(self.records_groups)
    }

    /// The region in which a node is located.
    pub fn region(&self, node: u64) -> u64 {
        node % self.regions
    }

    /// The timings of its groups.
    pub fn timings(&self) -> Timings {
        Timings {
            heartbeat_ms: self.heartbeat_ms,
            election_min_ms: self.election_ms.0,
            election_max_ms: self.election_ms.1,
            snapshot_entries: self.snapshot_entries,
            keep_entries: self.keep_entries,
        }
    }

    /// The time by which all temporary faults have ended.
    pub fn calm_at_ms(&self) -> u64 {
        self.settle_ms + self.faulty_ms + 6_500
    }

    /// When the run is over at the latest.
    pub fn end_ms(&self) -> u64 {
        self.calm_at_ms() + self.calm_ms
    }
}

impl fmt::Display for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let World { clients, .. } = self;
        writeln!(
            f,
            "seed {}: {} nodes in {} regions, {} groups, {} gate",
            self.seed,
            self.nodes,
            self.regions,
            self.records_groups + 2,
            if self.gated { "with a" } else { "no" }
        )?;
        writeln!(
            f,
            "  heartbeat {} ms, elections after {}-{} ms, snapshot every {} entries, {} kept behind it",
            self.heartbeat_ms, self.election_ms.0, self.election_ms.1, self.snapshot_entries, self.keep_entries
        )?;
        if let Some(LogBytes { snapshot, pause_ms, keep, lagging }) = self.log_bytes {
            writeln!(f, "  or after {snapshot} bytes and {pause_ms} ms; {keep} kept, {lagging} for a lagging member")?;
        }
        writeln!(
            f,
            "  messages up to {} ms in a region and {} ms between two, syncs {}-{} us, indexed every {} ms, {} ms of work",
            self.latency_ms.0, self.latency_ms.1, self.sync_us.0, self.sync_us.1, self.index_linger_ms, self.work_ms
        )?;
        writeln!(f, "  clocks (drift in millionths, ms ahead): {:?}", self.clocks)?;
        writeln!(
            f,
            "  {} officers, {} agencies, {} importers, {} auditors, {} analysts, {} supervisors, {} strangers (who harvest up to {}) over a list of {}, pauses up to {} ms",
            clients.officers,
            clients.agencies,
            clients.importers,
            clients.auditors,
            clients.analysts,
            clients.supervisors,
            clients.strangers,
            self.budget,
            self.subjects,
            clients.pause_ms
        )?;
        if let Some(Port { node, spared }) = self.port {
            writeln!(f, "  islands; the port's node is {node}, and is spared: {spared}")?;
        }
        if !self.further_ports.is_empty() {
            writeln!(f, "  further ports on the nodes {:?}", self.further_ports)?;
        }
        if let Some(sharding) = &self.sharded {
            writeln!(f, "  {sharding:?}")?;
        }
        if !self.family.is_standard() {
            writeln!(f, "  family: {:?}", self.family)?;
        }
        for topic in self.topic.iter().chain(&self.further_topics) {
            writeln!(f, "  topic: {topic}")?;
        }
        if let Some(node) = self.only_store {
            writeln!(f, "  only node {node} keeps backups")?;
        } else if self.backed_up {
            writeln!(f, "  {} keep backups", if self.sharded.is_some() { "all nodes" } else { "nodes 1 and 2" })?;
        }
        if self.record_keeping {
            writeln!(f, "  two officers hold and purge records, and share secondary inspections")?;
        }
        if self.drops_first_start_flags {
            writeln!(f, "  nodes restart without the flags that found or join a cluster")?;
        }
        if self.checks_status {
            writeln!(f, "  a client checks what status says")?;
        }
        if self.edits {
            writeln!(f, "  approved lookouts are edited")?;
        }
        if self.manifests {
            writeln!(f, "  a carrier announces passengers")?;
        }
        if self.upgraded {
            writeln!(f, "  its nodes begin with the software version of level {}", self.first_level())?;
        }
        if self.outside || self.passwords {
            writeln!(
                f,
                "  an agency outside the department: {}, log-on by password: {}",
                self.outside, self.passwords
            )?;
        }
        writeln!(
            f,
            "  {} faults within {} ms, and {} ms at most to recover:",
            self.faults.len(),
            self.calm_at_ms(),
            self.calm_ms
        )?;
        for fault in &self.faults {
            writeln!(f, "  {fault}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn some_worlds_of_each_family_cut_their_logs_by_bytes_but_none_of_the_low_seeds() {
        let count = |first: u64| (first..first + 40).filter(|seed| World::of(*seed).log_bytes.is_some()).count();
        for family in [Family::Standard, Family::Swarm, Family::Beyond, Family::Raft] {
            let start = family.seeds().start;
            let first = start + LOG_BYTES_FIRST_SEED;
            assert_eq!([count(start + 1), count(first - 40)], [0, 0], "{family:?}");
            assert!((1..40).contains(&count(first)), "from seed {first}");
        }
    }
}
