//! The faults of a run. All are drawn with their times before the run begins, so that they can be inspected and removed
//! one by one.

use std::fmt;

use model::cluster::level::Level;
use raft::storage::memory::Which;
use serde::{Deserialize, Serialize};

use crate::disk::Left;
use crate::drive::STEADY_AFTER_MS;
use crate::kill_switch::Step;
use crate::process::Standstill;
use crate::rng::Rng;
use crate::topics::archive::Trouble;
use crate::world::{Port, World};

/// A fault and when it begins.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    pub at_ms: u64,
    pub kind: Kind,
}

/// The kinds of faults. Temporary faults have a duration; permanent damage (a broken connection, a flipped bit) is
/// repaired by whichever component detects it. Nodes are identified by number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    /// The machine loses power and restarts. With `silent`, its peers are not notified.
    Crash {
        node: u64,
        left: Left,
        down_ms: u64,
        silent: bool,
    },
    /// The process is killed when an answer reaches a given audit step, if that happens soon.
    KillAt {
        node: u64,
        step: Step,
        left: Left,
        down_ms: u64,
    },
    /// A process is killed when any node has passed code marks with this prefix `skip` times, and passes one again.
    CrashAtMark {
        /// The beginning of `FILE:LINE`.
        mark: String,
        skip: u64,
        /// None: the node that passes the mark.
        victim: Option<u64>,
        left: Left,
        down_ms: u64,
    },
    /// All machines lose power at once.
    CrashAll {
        left: Left,
        down_ms: u64,
    },
    /// All machines are down until the next day. Every clock starts a day minus `short_ms` behind, and is correct after
    /// this fault. So earlier data becomes a day old `short_ms` after it was written.
    Night {
        down_ms: u64,
        short_ms: u64,
    },
    /// The process shuts down gracefully and restarts.
    Bounce {
        node: u64,
    },
    /// The process is paused.
    Pause {
        node: u64,
        for_ms: u64,
        how: Standstill,
    },
    /// Nothing passes between two nodes.
    Partition {
        a: u64,
        b: u64,
        for_ms: u64,
    },
    /// Nothing passes from one node to another.
    OneWay {
        from: u64,
        to: u64,
        for_ms: u64,
    },
    /// Nothing passes between these nodes and all others, clients included.
    Isolate {
        nodes: Vec<u64>,
        for_ms: u64,
    },
    /// Nothing passes between these nodes and the other nodes; clients reach both.
    Split {
        nodes: Vec<u64>,
        for_ms: u64,
    },
    /// Messages between two nodes take longer.
    Delay {
        a: u64,
        b: u64,
        max_ms: u64,
        for_ms: u64,
    },
    /// Messages between two nodes are held, and then delivered all at once.
    Hold {
        a: u64,
        b: u64,
        for_ms: u64,
    },
    /// A node's connections to another are closed.
    Drop {
        from: u64,
        to: u64,
    },
    /// A node's connections to another silently stop carrying data.
    HalfOpen {
        from: u64,
        to: u64,
    },
    /// Client connections to a node silently stop carrying data, as when a firewall drops their state. Node 0 means all
    /// nodes.
    HalfOpenClients {
        to: u64,
    },
    SlowDisk {
        node: u64,
        sync_ms: u64,
        for_ms: u64,
    },
    FullDisk {
        node: u64,
        for_ms: u64,
    },
    /// A stored bit flips, and the node is restarted so that it reads the damage. It must not serve what it cannot
    /// read; the operators replace the node.
    Rot {
        node: u64,
        group: Option<u32>,
        number: u64,
    },
    /// A copy is made of a node's disk.
    CopyDisk {
        node: u64,
    },
    /// The machine loses power, and comes back with that copy or with an empty disk. Operators replace it once it stops.
    LoseDisk {
        node: u64,
        is_copy: bool,
        down_ms: u64,
    },
    /// Like `LoseDisk`, but operators readmit the node under its old id. The fault is postponed until every group can
    /// spare the node.
    Readmit(crate::topics::readmission::Readmission),
    /// Operators move all slots of a records group to another, and remove it.
    RemoveGroup {
        group: u16,
        to: u16,
    },
    /// From now on, `fault` waits for a step of a readmission or of a group's removal.
    On {
        cue: crate::drive::Cue,
        fault: Box<Kind>,
    },
    /// The wall clock jumps, and is set right later.
    ClockJump {
        node: u64,
        by_ms: i64,
        for_ms: u64,
    },
    /// The wall clocks of several nodes step together, and are corrected later. In a world with this fault, machines
    /// report their uptime, so nodes can detect the step, and the oracles make no allowance for it.
    ClockStep {
        nodes: Vec<u64>,
        by_ms: i64,
        for_ms: u64,
    },
    /// The node's next incoming snapshot is interrupted after a number of pieces, by a dropped connection or a crash.
    CutTransfer {
        node: u64,
        pieces: u64,
        crash: bool,
    },
    /// Outbox messages that a node has seen before are delivered again.
    Redeliver {
        node: u64,
    },
    /// The node is compromised, and proposes a grant that nobody signed.
    Forge {
        node: u64,
    },
    /// An operator transfers a group's leadership to a node.
    Transfer {
        group: u32,
        to: u64,
    },
    /// An operator snapshots all groups of a node.
    Snapshot {
        node: u64,
    },
    /// An operator rotates all data encryption keys and the root key.
    RotateKeys,
    /// An operator adds a node.
    AddNode {
        node: u64,
        learner: bool,
    },
    /// A new node is started with a join token.
    Join {
        node: u64,
    },
    /// In a world of the Raft layer alone, a node becomes a voter or a learner of the records group.
    SetVoter {
        node: u64,
        votes: bool,
    },
    /// An operator removes a node.
    RemoveNode {
        node: u64,
    },
    /// The machine loses power, and restarts with one spool device replaced.
    LoseSpool {
        node: u64,
        device: usize,
    },
    /// A node shuts down gracefully, and from then on runs a software version of this feature level.
    Program {
        node: u64,
        level: u16,
    },
    /// An operator raises the feature level, if that is allowed.
    RaiseLevel,
    /// An operator applies a placement with this number of voters.
    Place {
        voters: u32,
        /// The members that it removes, each with its replacement.
        #[serde(default)]
        replaced: Vec<(u64, u64)>,
    },
    /// An operator adds the next records group.
    AddGroup,
    /// An operator moves these slots to a records group, or an even share if none are given.
    MoveSlots {
        to: u16,
        slots: String,
    },
    /// An operator stops the move.
    StopMove,
    /// An operator adds an audit group for a region.
    AddAuditGroup {
        number: u16,
        region: u64,
    },
    /// The fewest machines lose power that leave `audit-1` without a quorum.
    LoseAuditGroup {
        down_ms: u64,
    },
    /// An operator rebalances, with the settings of the world.
    Rebalance {
        add: Vec<u64>,
        drain: Vec<u64>,
    },
    /// An operator splits a records group.
    SplitGroup {
        group: u16,
    },
    /// Two or three replicas of a records group lose power, while the directory and an audit group keep their quorums.
    LoseShard {
        down_ms: u64,
    },
    /// Nothing passes between a node and the replicas of a records group.
    CutFromShard {
        node: u64,
        group: u16,
        for_ms: u64,
    },
    /// A core node loses power and never returns. No operator does anything about it.
    LoseNode {
        node: u64,
    },
    /// One of the audit archive's two object stores fails, as soon as it has an object or, with `awaits_the_year`, once
    /// the whole year is archived.
    Archive {
        trouble: Trouble,
        awaits_the_year: bool,
    },
    /// A port that is being added is cut off from the other nodes as soon as the layout names it.
    CutNewPort {
        node: u64,
        for_ms: u64,
    },
    /// Syncs of a node's records mirrors hang, so each stops at its next change.
    StallMirrors {
        node: u64,
        for_ms: u64,
    },
}

/// The percentage of worlds in which slots move, among those whose nodes all run the current version.
const SCALED_PERCENT: u64 = 40;
/// The percentage in which a placement replaces nodes, among worlds that get no other placement.
const REPLACED_PERCENT: u64 = 30;
/// Lower seeds lose no disk, so the worlds of `bug-seeds.txt` and of the quick tier do not change.
const LOST_DISKS_FIRST_SEED: u64 = 10_121;
/// The percentage in which audit groups are added.
const AUDIT_GROUPS_PERCENT: u64 = 40;

impl Kind {
    /// The fault's name, as `report` counts it.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Crash { left: Left::Nothing, .. } => "crash, nothing unsynced left",
            Self::Crash { left: Left::Part, .. } => "crash, a part of the unsynced left",
            Self::Crash { left: Left::Torn, .. } => "crash, a torn record left",
            Self::Crash { left: Left::All, .. } => "kill of the process",
            Self::KillAt { .. } => "kill at a step of the audit",
            Self::CrashAtMark { .. } => "waiting for a code mark",
            Self::CrashAll { .. } => "crash of all nodes",
            Self::Night { .. } => "night",
            Self::Bounce { .. } => "bounce",
            Self::Pause { how: Standstill::Machine, .. } => "pause of the machine",
            Self::Pause { how: Standstill::Process, .. } => "pause of the process",
            Self::Partition { .. } => "partition of two nodes",
            Self::OneWay { .. } => "one-way partition",
            Self::Isolate { .. } => "isolation",
            Self::Split { .. } => "split of the nodes",
            Self::Delay { .. } => "delay",
            Self::Hold { .. } => "messages held and released",
            Self::Drop { .. } => "dropped connections",
            Self::HalfOpen { .. } => "half-open connections",
            Self::HalfOpenClients { .. } => "half-open connections of clients",
            Self::SlowDisk { .. } => "slow disk",
            Self::FullDisk { .. } => "full disk",
            Self::Rot { group: None, .. } => "bit rot in a log",
            Self::Rot { group: Some(_), .. } => "bit rot in a state",
            Self::CopyDisk { .. } => "disk copied",
            Self::LoseDisk { is_copy: true, .. } => "disk rolled back",
            Self::LoseDisk { is_copy: false, .. } => "disk emptied",
            Self::Readmit(_) => "disk lost before a readmission",
            Self::RemoveGroup { .. } => "group to be removed",
            Self::On { .. } => "waiting for a cue",
            Self::ClockJump { .. } => "clock jump",
            Self::ClockStep { .. } => "clock step",
            Self::CutTransfer { crash: true, .. } => "snapshot transfer cut by a crash",
            Self::CutTransfer { crash: false, .. } => "snapshot transfer cut by its connection",
            Self::Redeliver { .. } => "outbox delivered again",
            Self::Forge { .. } => "forged grant",
            Self::Transfer { .. } => "leadership transfer",
            Self::Snapshot { .. } => "snapshot by an operator",
            Self::RotateKeys => "keys rotated",
            Self::AddNode { learner: true, .. } => "learner added",
            Self::AddNode { learner: false, .. } => "node added",
            Self::Join { .. } => "node joins by a token",
            Self::SetVoter { .. } => "voter promoted or demoted",
            Self::RemoveNode { .. } => "node removed",
            Self::LoseSpool { .. } => "spool lost",
            Self::Program { .. } => "another program",
            Self::RaiseLevel => "level to be raised",
            Self::Place { replaced, .. } if replaced.is_empty() => "placement applied",
            Self::Place { .. } => "nodes replaced by a placement",
            Self::AddGroup => "group added",
            Self::MoveSlots { .. } => "slots to be moved",
            Self::StopMove => "move stopped",
            Self::AddAuditGroup { .. } => "audit group added",
            Self::LoseAuditGroup { .. } => "audit group lost",
            Self::Rebalance { drain, .. } if !drain.is_empty() => "rebalance that drains a node",
            Self::Rebalance { add, .. } if !add.is_empty() => "rebalance that adds a node",
            Self::Rebalance { .. } => "rebalance",
            Self::SplitGroup { .. } => "group to be split",
            Self::LoseShard { .. } => "shard lost",
            Self::LoseNode { .. } => "node lost for good",
            Self::CutFromShard { .. } => "node cut off from a shard",
            Self::Archive { trouble, .. } => trouble.name(),
            Self::StallMirrors { .. } => "mirrors stalled",
            Self::CutNewPort { .. } => "new port cut off",
        }
    }

    /// Whether the fault names this node or one with a higher number.
    pub fn names(&self, number: u64) -> bool {
        match self {
            Self::Crash { node, .. }
            | Self::KillAt { node, .. }
            | Self::Bounce { node }
            | Self::Pause { node, .. }
            | Self::SlowDisk { node, .. }
            | Self::FullDisk { node, .. }
            | Self::Rot { node, .. }
            | Self::CopyDisk { node }
            | Self::LoseDisk { node, .. }
            | Self::ClockJump { node, .. }
            | Self::CutTransfer { node, .. }
            | Self::Redeliver { node }
            | Self::Forge { node }
            | Self::Snapshot { node }
            | Self::AddNode { node, .. }
            | Self::Join { node }
            | Self::SetVoter { node, .. }
            | Self::LoseSpool { node, .. }
            | Self::Program { node, .. }
            | Self::CutFromShard { node, .. }
            | Self::StallMirrors { node, .. }
            | Self::CutNewPort { node, .. }
            | Self::LoseNode { node }
            | Self::RemoveNode { node } => *node >= number,
            Self::Partition { a, b, .. } | Self::Delay { a, b, .. } | Self::Hold { a, b, .. } => (*a).max(*b) >= number,
            Self::OneWay { from, to, .. } | Self::Drop { from, to } | Self::HalfOpen { from, to } => {
                (*from).max(*to) >= number
            }
            Self::Isolate { nodes, .. } | Self::Split { nodes, .. } | Self::ClockStep { nodes, .. } => {
                nodes.iter().any(|node| *node >= number)
            }
            Self::Archive { trouble, .. } => trouble.node().is_some_and(|node| node >= number),
            Self::Readmit(readmission) => readmission.names(number),
            Self::CrashAtMark { victim, .. } => victim.is_some_and(|node| node >= number),
            Self::On { fault, .. } => fault.names(number),
            Self::HalfOpenClients { to } | Self::Transfer { to, .. } => *to >= number,
            Self::Place { replaced, .. } => replaced.iter().any(|(_, new)| *new >= number),
            Self::Rebalance { add, drain } => add.iter().chain(drain).any(|node| *node >= number),
            Self::CrashAll { .. }
            | Self::Night { .. }
            | Self::RotateKeys
            | Self::RaiseLevel
            | Self::AddGroup
            | Self::AddAuditGroup { .. }
            | Self::LoseAuditGroup { .. }
            | Self::SplitGroup { .. }
            | Self::RemoveGroup { .. }
            | Self::LoseShard { .. }
            | Self::MoveSlots { .. }
            | Self::StopMove => false,
        }
    }

    /// Whether the fault removes this node from the cluster.
    pub fn ends(&self, number: u64) -> bool {
        match self {
            Self::Rot { node, .. }
            | Self::LoseDisk { node, .. }
            | Self::LoseNode { node }
            | Self::RemoveNode { node } => *node == number,
            Self::Place { replaced, .. } => replaced.iter().any(|(old, _)| *old == number),
            Self::Rebalance { drain, .. } => drain.contains(&number),
            _ => false,
        }
    }

    /// The nodes that the fault adds to the cluster.
    pub fn added_nodes(&self) -> Vec<u64> {
        match self {
            Self::AddNode { node, .. } | Self::Join { node } => vec![*node],
            Self::Rebalance { add, .. } => add.clone(),
            Self::Place { replaced, .. } => replaced.iter().map(|(_, new)| *new).collect(),
            _ => Vec::new(),
        }
    }

    /// Whether the fault affects this node itself, or the clients' connections to it.
    pub fn affects_node(&self, number: u64) -> bool {
        match self {
            Self::Crash { node, .. }
            | Self::KillAt { node, .. }
            | Self::Bounce { node }
            | Self::Pause { node, .. }
            | Self::SlowDisk { node, .. }
            | Self::FullDisk { node, .. }
            | Self::ClockJump { node, .. }
            | Self::CutTransfer { node, .. } => *node == number,
            Self::Isolate { nodes, .. } | Self::ClockStep { nodes, .. } => nodes.contains(&number),
            Self::HalfOpenClients { to } => [0, number].contains(to),
            Self::CrashAll { .. } => true,
            _ => false,
        }
    }

    /// The part of a node's disk that is damaged.
    pub fn which(group: Option<u32>) -> Which {
        group.and_then(model::base::ids::GroupId::from_number).map_or(Which::Log, Which::State)
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>6} ms  {}: {:?}", self.at_ms, self.kind.name(), self.kind)
    }
}

/// Cuts a node off from the directory's leader only. The node keeps answering, and does not learn of revocations.
pub fn cut_from_directory_leader(world: &World, rng: &mut Rng) -> Vec<Fault> {
    let mut faults = Vec::new();
    for _ in 0..rng.between(0, 2) {
        let at_ms = rng.between(world.settle_ms, world.settle_ms + world.faulty_ms - 4_000);
        let leader = rng.between(1, world.nodes);
        let deaf = 1 + (leader + rng.between(0, world.nodes - 2)) % world.nodes;
        faults.push(Fault { at_ms, kind: Kind::Transfer { group: world.group_number(0), to: leader } });
        let kind = Kind::Partition { a: leader, b: deaf, for_ms: rng.between(4_000, 7_500) };
        faults.push(Fault { at_ms: at_ms + 1_500, kind });
    }
    faults
}

/// The faults of a world, with the port cut off from all other nodes once or twice. Unless the port is `spared` from
/// faults of its own, it also loses power while offline and while it uploads its spooled events.
pub fn with_port_outages(world: &World, rng: &mut Rng) -> Vec<Fault> {
    let mut faults = world.faults.clone();
    let Some(Port { node, spared }) = world.port else { return faults };
    faults.retain(|fault| !(fault.kind.ends(node) || spared && fault.kind.affects_node(node)));
    for cut in 0..rng.between(1, 2) {
        let at_ms = world.settle_ms + cut * world.faulty_ms / 2 + rng.between(3_000, 6_000);
        let for_ms = rng.between(4_000, 9_000);
        faults.push(Fault { at_ms, kind: Kind::Split { nodes: vec![node], for_ms } });
        if spared {
            continue;
        }
        let mut crash = |after_ms: (u64, u64)| {
            let left = *rng.pick(&[Left::Nothing, Left::Nothing, Left::Part, Left::Torn]).unwrap_or(&Left::Nothing);
            let kind = Kind::Crash { node, left, down_ms: rng.between(50, 800), silent: true };
            Fault { at_ms: at_ms + rng.between(after_ms.0, after_ms.1), kind }
        };
        faults.extend([crash((2_000, for_ms - 1_500)), crash((for_ms + 300, for_ms + 2_000))]);
        if cut == 0 && rng.percent(40) {
            faults.push(Fault {
                at_ms: at_ms + for_ms - 500,
                kind: Kind::LoseSpool { node, device: rng.below(2) as usize },
            });
        }
    }
    faults
}

/// In some worlds with otherwise fixed membership, makes only some nodes voters; in others, replaces a minority.
pub fn placement(world: &World, rng: &mut Rng) -> Option<Fault> {
    let voters = if world.nodes > 5 && rng.percent(50) { 5 } else { 3 };
    let at_ms = rng.between(world.settle_ms, world.settle_ms + world.faulty_ms / 2);
    let mut replaced = Vec::new();
    if world.nodes <= 3 || rng.percent(50) {
        let mut old: Vec<u64> =
            (1..=world.nodes).filter(|node| world.port.is_none_or(|port| port.node != *node)).collect();
        rng.shuffle(&mut old);
        old.truncate(rng.between(1, (world.nodes - 1) / 2).min(2) as usize);
        replaced = old.into_iter().zip(world.nodes + 1..).collect();
        if world.upgraded || !rng.percent(REPLACED_PERCENT) {
            return None;
        }
    }
    (!changes_members(world)).then_some(Fault { at_ms, kind: Kind::Place { voters, replaced } })
}

/// Adds a group and moves slots to it under load. The move may be stopped halfway, and slots may then move to one of
/// the original groups.
pub fn scale_out(world: &World, rng: &mut Rng) -> Vec<Fault> {
    if world.upgraded || !rng.percent(SCALED_PERCENT) {
        return Vec::new();
    }
    let (at_ms, added) = (rng.between(world.settle_ms, world.settle_ms + world.faulty_ms / 3), world.records_groups);
    let moved = |to: u16, slots: String| Kind::MoveSlots { to, slots };
    let mut kinds = vec![(0, Kind::AddGroup), (1, moved(added, String::new()))];
    kinds.extend(rng.percent(30).then(|| (rng.between(500, 4_000), Kind::StopMove)));
    let back = moved(rng.below(added.into()) as u16, format!("{}-1023", rng.between(700, 960)));
    kinds.extend(rng.percent(60).then(|| (rng.between(10_000, world.faulty_ms * 2 / 3), back)));
    kinds.into_iter().map(|(after, kind)| Fault { at_ms: at_ms + after, kind }).collect()
}

/// Gives one or two regions an audit group. After all other faults, the first added group loses its quorum for long
/// enough that queries must be answered without it. That happens only if the other groups have enough voters to survive
/// the outage.
pub fn audit_groups(world: &World, rng: &mut Rng) -> Vec<Fault> {
    // An added audit group has three voters, so it survives the removal of only one node. The simulated operators apply
    // no new placement afterwards.
    let leaving = (1..=world.nodes).filter(|node| world.faults.iter().any(|fault| fault.kind.ends(*node))).count();
    if world.upgraded || leaving > 1 || !rng.percent(AUDIT_GROUPS_PERCENT) {
        return Vec::new();
    }
    let (at_ms, region) =
        (rng.between(world.settle_ms, world.settle_ms + world.faulty_ms / 3), rng.below(world.regions));
    let mut faults = vec![Fault { at_ms, kind: Kind::AddAuditGroup { number: 1, region } }];
    let second = Kind::AddAuditGroup { number: 2, region: rng.below(world.regions) };
    faults.extend(rng.percent(30).then(|| Fault { at_ms: at_ms + rng.between(1, 8_000), kind: second }));
    let is_placed = world.faults.iter().any(|fault| matches!(fault.kind, Kind::Place { .. }));
    if world.nodes >= 5 && !is_placed && !changes_members(world) && !world.port.is_some_and(|port| port.spared) {
        let at_ms = world.settle_ms + world.faulty_ms + 3_000;
        faults.push(Fault { at_ms, kind: Kind::LoseAuditGroup { down_ms: STEADY_AFTER_MS + 7_000 } });
    }
    faults
}

/// Rotates the data encryption keys and the root key, so that everything is re-encrypted under load.
pub fn rotations(world: &World, rng: &mut Rng) -> Vec<Fault> {
    let count = if rng.percent(50) { rng.between(1, 2) } else { 0 };
    let mut at = || rng.between(world.settle_ms, world.settle_ms + world.faulty_ms);
    (0..count).map(|_| Fault { at_ms: at(), kind: Kind::RotateKeys }).collect()
}

/// Kills nodes at each step of auditing an answer (T08).
pub fn at_steps(world: &World, rng: &mut Rng) -> Vec<Fault> {
    let count = rng.between(0, 3);
    let mut kill = || {
        let left = *rng.pick(&[Left::All, Left::All, Left::Nothing, Left::Part, Left::Torn]).unwrap_or(&Left::All);
        let step = *rng.pick(&Step::ALL).unwrap_or(&Step::Applied);
        let (node, down_ms) = (rng.between(1, world.nodes), rng.between(50, 2_000));
        let at_ms = rng.between(world.settle_ms, world.settle_ms + world.faulty_ms);
        Fault { at_ms, kind: Kind::KillAt { node, step, left, down_ms } }
    };
    (0..count).map(|_| kill()).collect()
}

/// In half of the worlds, the clock of the directory's leader jumps into the new year, when more records are due for
/// purging.
pub fn early_midnight(world: &World, rng: &mut Rng) -> Vec<Fault> {
    let (node, at_ms) = (rng.between(1, world.nodes), world.settle_ms + rng.below(2_000));
    if rng.percent(50) || world.port.is_some_and(|port| port.spared && port.node == node) {
        return Vec::new();
    }
    vec![
        Fault { at_ms, kind: Kind::Transfer { group: world.group_number(0), to: node } },
        Fault { at_ms: at_ms + 1_000, kind: Kind::ClockJump { node, by_ms: 20_000, for_ms: 6_000 } },
    ]
}

/// In half of the worlds in which a node's disk would rot, it is emptied or rolled back instead. That happens late, when a
/// rebalance is over, and while another node is down.
pub fn lose_disk(world: &mut World, rng: &mut Rng) {
    let rot = world.faults.iter().enumerate().find_map(|(at, fault)| match fault.kind {
        Kind::Rot { node, .. } => Some((at, node)),
        _ => None,
    });
    let Some((at, node)) = rot.filter(|_| world.seed >= LOST_DISKS_FIRST_SEED && rng.percent(50)) else { return };
    world.faults.remove(at);
    let (at_ms, down_ms) = (world.settle_ms + world.faulty_ms - rng.below(6_000), rng.between(200, 2_000));
    let mut add = |at_ms, kind| world.faults.push(Fault { at_ms, kind });
    add(at_ms - rng.between(3_000, 10_000), Kind::CopyDisk { node });
    add(at_ms, Kind::LoseDisk { node, is_copy: rng.percent(50), down_ms });
    let other = 1 + (node + rng.between(0, world.nodes - 2)) % world.nodes;
    if !world.port.is_some_and(|port| port.spared && port.node == other) {
        add(at_ms + 1, Kind::Crash { node: other, left: Left::Nothing, down_ms: down_ms + 3_000, silent: true });
    }
}

/// Compromised members try to grant privileges.
pub fn forgeries(world: &World, rng: &mut Rng) -> Vec<Fault> {
    let count = rng.between(0, 2);
    let mut one = || {
        let at_ms = rng.between(world.settle_ms, world.settle_ms + world.faulty_ms);
        Fault { at_ms, kind: Kind::Forge { node: rng.between(1, world.nodes) } }
    };
    (0..count).map(|_| one()).collect()
}

/// An overnight outage, after some lookouts are entered and before all other faults, so that those lookouts become a
/// day old during the faults. The outage skips a day less `short_ms`, which is longer than any call, so no request
/// expires in flight.
pub fn night(rng: &mut Rng) -> Fault {
    let kind = Kind::Night { down_ms: rng.between(200, 1_500), short_ms: rng.between(12_000, 35_000) };
    Fault { at_ms: rng.between(4_000, 6_000), kind }
}

/// Draws the faults of a world.
pub fn draw(world: &World, rng: &mut Rng) -> Vec<Fault> {
    let founders: Vec<u64> = (1..=world.nodes).collect();
    let mut faults = Vec::new();
    let (from, to) = (world.settle_ms, world.settle_ms + world.faulty_ms);
    let count = rng.between(6, 20);
    // Swarm testing: a run has only some kinds of faults, so that frequent ones do not drown out rare ones.
    let mut weights: Vec<(u64, u64)> = [24u64, 4, 4, 6, 5, 5, 4, 5, 4, 4, 3, 3, 5, 5, 3, 6, 4, 6, 4, 6, 4, 4, 4]
        .iter()
        .enumerate()
        .map(|(kind_number, weight)| (kind_number as u64, *weight))
        .collect();
    weights.retain(|(kind_number, _)| *kind_number == 0 || rng.percent(60));
    let all: u64 = weights.iter().map(|(_, weight)| weight).sum();
    // In a third of the worlds, faults hit only a minority of the nodes, so every query must be answered throughout.
    let minority = rng.percent(33).then(|| {
        let mut nodes = founders.clone();
        rng.shuffle(&mut nodes);
        nodes.truncate((world.nodes as usize - 1) / 2);
        nodes
    });
    let mut damaged = 0;
    let (mut changed, mut removed) = (0, 0);
    let mut next_node = world.nodes + 1;
    for _ in 0..count {
        let at_ms = rng.between(from, to);
        let mut drawn = rng.below(all);
        let mut kind_number = 0;
        for (this, weight) in &weights {
            if drawn < *weight {
                kind_number = *this;
                break;
            }
            drawn -= weight;
        }
        let mut node = rng.between(1, world.nodes);
        if let Some(minority) = &minority {
            node = *rng.pick(minority).unwrap_or(&node);
            // These kinds affect all nodes or the membership.
            if matches!(kind_number, 1 | 12 | 15 | 19 | 21 | 22) {
                continue;
            }
        }
        let other = 1 + (node + rng.between(0, world.nodes - 2)) % world.nodes;
        let for_ms = rng.between(200, 6_000);
        let left =
            *rng.pick(&[Left::Nothing, Left::Nothing, Left::Part, Left::Torn, Left::All]).unwrap_or(&Left::Nothing);
        let side = |rng: &mut Rng, most: u64| {
            let mut nodes = minority.clone().unwrap_or_else(|| founders.clone());
            rng.shuffle(&mut nodes);
            nodes.truncate(rng.between(1, most.max(1)) as usize);
            nodes.sort_unstable();
            nodes
        };
        let groups = u64::from(world.records_groups) + 2;
        let group = world.group_number(rng.below(groups));
        let kind = match kind_number {
            0 => Kind::Crash { node, left, down_ms: rng.between(50, 5_000), silent: rng.percent(50) },
            1 => Kind::CrashAll { left, down_ms: rng.between(50, 2_000) },
            2 => Kind::Bounce { node },
            3 => {
                let how = if rng.percent(50) { Standstill::Machine } else { Standstill::Process };
                Kind::Pause { node, for_ms, how }
            }
            4 => Kind::Partition { a: node, b: other, for_ms },
            5 => Kind::OneWay { from: node, to: other, for_ms },
            6 => Kind::Isolate { nodes: side(rng, world.nodes / 2), for_ms },
            7 => Kind::Split { nodes: side(rng, world.nodes - 1), for_ms },
            8 => {
                // A long delay makes heartbeats late, while entries still arrive.
                let most = if rng.percent(30) { 4_000 } else { 400 };
                Kind::Delay { a: node, b: other, max_ms: rng.between(20, most), for_ms }
            }
            9 => Kind::Hold { a: node, b: other, for_ms: for_ms / 2 },
            10 => Kind::Drop { from: node, to: other },
            11 => Kind::HalfOpen { from: node, to: other },
            12 => Kind::HalfOpenClients { to: if rng.percent(50) { node } else { 0 } },
            13 => Kind::SlowDisk { node, sync_ms: rng.between(10, 300), for_ms },
            14 => Kind::FullDisk { node, for_ms },
            15 => {
                // Damage few nodes, one at a time: data that a majority has lost cannot be recovered.
                damaged += 1;
                if damaged > 1 || world.nodes < 3 {
                    continue;
                }
                // In an audit log, most damage stays unread for a long time and may be copied to other nodes.
                let group = if rng.percent(60) { world.group_number(groups - 1) } else { group };
                let rotten = rng.percent(70).then_some(group);
                if let Some(group) = rotten {
                    // Make the damaged node the leader, and add a node that needs its snapshot.
                    let mut then = |after, kind| faults.push(Fault { at_ms: at_ms + after, kind });
                    then(2_000, Kind::Transfer { group, to: node });
                    then(2_500, Kind::Crash { node: other, left, down_ms: 4_000, silent: rng.percent(50) });
                    then(5_500, Kind::Snapshot { node });
                }
                Kind::Rot { node, group: rotten, number: rng.number() }
            }
            16 => {
                let size = if rng.percent(50) { rng.between(100, 3_000) } else { rng.between(3_000, 60_000) } as i64;
                Kind::ClockJump { node, by_ms: if rng.percent(50) { size } else { -size }, for_ms }
            }
            17 => {
                // While the node is down, the others purge the log that it would need.
                let others = founders.iter().filter(|other| **other != node);
                faults
                    .extend(others.map(|other| Fault { at_ms: at_ms + 1_900, kind: Kind::Snapshot { node: *other } }));
                Kind::CutTransfer { node, pieces: rng.between(1, 3), crash: rng.percent(50) }
            }
            18 => Kind::Redeliver { node },
            19 => Kind::Transfer { group, to: node },
            20 => Kind::Snapshot { node },
            21 => {
                changed += 1;
                if changed > 2 {
                    continue;
                }
                next_node += 1;
                Kind::AddNode { node: next_node - 1, learner: rng.percent(50) }
            }
            _ => {
                changed += 1;
                removed += 1;
                if changed > 2 || removed + 3 > world.nodes {
                    continue;
                }
                Kind::RemoveNode { node }
            }
        };
        faults.push(Fault { at_ms, kind });
    }
    faults.sort_by_key(|fault| fault.at_ms);
    faults
}
fn changes_members(world: &World) -> bool {
    world
        .faults
        .iter()
        .any(|fault| matches!(fault.kind, Kind::Rot { .. } | Kind::AddNode { .. } | Kind::RemoveNode { .. }))
}

/// A rolling upgrade by a hasty operator, who tries new features and raises the level before the last node is upgraded,
/// and downgrades the first node for a while.
pub fn upgrade(world: &World, rng: &mut Rng) -> Vec<Fault> {
    if !world.upgraded {
        return Vec::new();
    }
    let program = |node, level: Level| Kind::Program { node, level: level.0 };
    let mut kinds: Vec<Kind> = (1..world.nodes).map(|node| program(node, Level::NEWEST)).collect();
    kinds.extend((!changes_members(world)).then_some(Kind::Place { voters: 3, replaced: Vec::new() }));
    kinds.push(Kind::RaiseLevel);
    if rng.percent(50) {
        kinds.splice(1..1, [program(1, Level::FIRST), program(1, Level::NEWEST)]);
    }
    kinds.extend([program(world.nodes, Level::NEWEST), Kind::RaiseLevel, Kind::RaiseLevel]);
    let apart_ms = world.faulty_ms / kinds.len() as u64;
    (0..).zip(kinds).map(|(at, kind)| Fault { at_ms: world.settle_ms + at * apart_ms + rng.below(300), kind }).collect()
}
