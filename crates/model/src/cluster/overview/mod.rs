//! Judges a cluster from what one node has observed: how many more failures it can take, which groups lack replicas,
//! and how old their backups are.

mod conditions;
#[cfg(test)]
mod overview_test;
mod parts;
mod problems;
mod reports;
mod screening_profile;

use std::collections::{BTreeMap, BTreeSet};

pub use parts::{PartKind, PartOverview, Place, Sighting, Sightings};
pub use problems::{CLUSTER_RESTORED, Problem, State};
pub use reports::{NodeCondition, NodeReport, PassCounts, RecordCounts, SelfTestReport};

use super::ailment::Ailments;
use super::placement::Site;
use crate::base::ids::{GroupId, NodeId, SourceList};
use crate::records::source::limit::Trouble;

/// A backup this old is considered stale: it is no longer being updated with its group's writes.
pub const BACKUP_OLD_MS: u64 = 30 * 60_000;

crate::coded! {
    /// Whether a node takes part in its groups.
    pub enum NodeState {
        1 "up" => Up,
        /// It does not answer, or is cut off in a drill.
        2 "down" => Down,
        /// Its data directory is damaged or outdated.
        3 "damaged" => Damaged,
        /// It has started, and does not vote until its data directory is confirmed.
        4 "unconfirmed" => Unconfirmed,
    }
}

/// Whether dead nodes are replaced automatically.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum RepairState {
    /// The feature level is too low.
    #[default]
    Off,
    On,
    Paused,
}

impl RepairState {
    pub fn code(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::On => "on",
            Self::Paused => "paused",
        }
    }
}

/// The newest backup of a group, ordered from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Backup {
    /// It has every write that is older than this many milliseconds.
    Age(u64),
    /// A node has a backup but did not report its age, or no voter of the group answers.
    Unknown,
    Missing,
}

/// A member, as it answered a probe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObservedNode {
    pub address: String,
    pub site: Site,
    pub state: NodeState,
    /// The groups of which it has a replica.
    pub replicas: BTreeSet<GroupId>,
    /// None if it keeps no backups.
    pub backups: Option<BTreeMap<GroupId, Backup>>,
    pub ailments: Ailments,
    pub report: Option<NodeReport>,
    /// Whether its software version sends health reports.
    pub owes_report: bool,
}

impl ObservedNode {
    /// A member of which nothing else is known.
    pub fn new(address: String, site: Site, state: NodeState) -> Self {
        let (replicas, ailments) = Default::default();
        Self { address, site, state, replicas, backups: None, ailments, report: None, owes_report: false }
    }
}

/// A group, as the observing node knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObservedGroup {
    pub voters: BTreeSet<NodeId>,
    /// The number of replicas in the layout; 0 if it does not list the group.
    pub planned: usize,
    pub leader: Option<NodeId>,
}

/// What one node has observed of the cluster: the input of [`Overview::of`]. A voter that is not among the nodes counts
/// as down.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Observed {
    pub nodes: BTreeMap<NodeId, ObservedNode>,
    pub groups: BTreeMap<GroupId, ObservedGroup>,
    pub is_sharded: bool,
    pub repair: RepairState,
    /// The node of a restored cluster to which the observing node uploads the audit events that it spooled offline.
    pub restored_to: Option<NodeId>,
    /// Whether no two users could sign a restore now.
    pub lacks_signers: bool,
    /// The issuing states whose revocation list is past its next update.
    pub stale_revocations: Vec<String>,
    /// Whether the observing node cannot read the trust store.
    pub is_trust_unreadable: bool,
    /// The sources of all agencies that need attention.
    pub sources: Vec<(Trouble, SourceList)>,
    /// The portals, authorities and refreshes of the core, each once.
    pub parts: Vec<Sighting>,
}

/// The verdict on one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupOverview {
    pub voters: BTreeSet<NodeId>,
    /// The voters that are up and have their replica.
    pub working: BTreeSet<NodeId>,
    /// The number of voters that it should have.
    pub wanted: usize,
    /// None unless the leader is among the working voters.
    pub leader: Option<NodeId>,
    pub backup: Backup,
}

impl GroupOverview {
    /// How many more voters may fail. None without a quorum.
    pub fn tolerates(&self) -> Option<usize> {
        self.working.len().checked_sub(self.voters.len() / 2 + 1)
    }

    /// How many working voters it lacks.
    pub fn missing(&self) -> usize {
        self.wanted.saturating_sub(self.working.len())
    }
}

/// The verdict on a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Overview {
    pub groups: BTreeMap<GroupId, GroupOverview>,
    /// The kinds of part that run, or ran within the last day.
    pub parts: BTreeMap<PartKind, PartOverview>,
    /// The zones, as `REGION/ZONE`, without which some group has no quorum.
    pub critical_zones: BTreeSet<String>,
    /// The regions without which some group has no quorum.
    pub critical_regions: BTreeSet<String>,
    /// The worst first.
    pub problems: Vec<Problem>,
}

impl Overview {
    pub fn of(observed: &Observed) -> Self {
        let groups = observed.groups.iter().map(|(id, group)| (*id, observed.assess(*id, group))).collect();
        let mut overview = Self {
            critical_zones: observed.critical(&groups, |site| format!("{}/{}", site.region, site.zone)),
            critical_regions: observed.critical(&groups, |site| site.region.clone()),
            groups,
            parts: parts::assess(&observed.parts),
            problems: Vec::new(),
        };
        overview.problems = problems::find(observed, &overview);
        overview
    }

    /// The state that its worst problem causes.
    pub fn state(&self) -> State {
        self.problems.iter().map(|problem| problem.severity).max().unwrap_or(State::Healthy)
    }

    /// How many more machines may fail, whichever they are, before a group or a kind of part is lost. None if a group
    /// has no quorum.
    pub fn tolerates_with_parts(&self) -> Option<usize> {
        Some(self.parts.values().map(PartOverview::tolerates).fold(self.tolerates()?, usize::min))
    }

    /// How many more nodes may fail, whichever they are, before a group is lost. None if a group has no quorum.
    pub fn tolerates(&self) -> Option<usize> {
        self.groups.values().map(GroupOverview::tolerates).min().flatten()
    }

    /// The groups that set [`Self::tolerates`].
    pub fn limiting_groups(&self) -> Vec<GroupId> {
        let least = self.tolerates();
        self.groups_where(|group| group.tolerates() == least)
    }

    /// The group with the oldest backup of known age, and that age.
    pub fn oldest_backup(&self) -> Option<(GroupId, u64)> {
        let ages = self.groups.iter().filter_map(|(id, group)| match group.backup {
            Backup::Age(ms) => Some((*id, ms)),
            Backup::Unknown | Backup::Missing => None,
        });
        ages.max_by_key(|(_, ms)| *ms)
    }

    pub fn groups_where(&self, is_wanted: impl Fn(&GroupOverview) -> bool) -> Vec<GroupId> {
        self.groups.iter().filter(|(_, group)| is_wanted(group)).map(|(id, _)| *id).collect()
    }
}

impl Observed {
    fn assess(&self, id: GroupId, group: &ObservedGroup) -> GroupOverview {
        let works = |node: &NodeId| {
            self.nodes.get(node).is_some_and(|node| node.state == NodeState::Up && node.replicas.contains(&id))
        };
        let working: BTreeSet<NodeId> = group.voters.iter().copied().filter(works).collect();
        GroupOverview {
            voters: group.voters.clone(),
            wanted: group.voters.len().max(group.planned),
            leader: group.leader.filter(|leader| working.contains(leader)),
            working,
            backup: self.backup(id, group),
        }
    }

    /// Whether none of the group's voters answers.
    fn is_silent(&self, group: &ObservedGroup) -> bool {
        group.voters.iter().all(|voter| self.nodes.get(voter).is_none_or(|node| node.state == NodeState::Down))
    }

    /// The group's newest backup on any node. If that is old and another backup's age is unknown, the result is
    /// `Unknown`, because the other may be recent.
    fn backup(&self, id: GroupId, group: &ObservedGroup) -> Backup {
        let all: BTreeSet<Backup> =
            self.nodes.values().filter_map(|node| node.backups.as_ref()?.get(&id).copied()).collect();
        match all.first() {
            Some(Backup::Age(ms)) if *ms >= BACKUP_OLD_MS && all.contains(&Backup::Unknown) => Backup::Unknown,
            None if self.is_silent(group) => Backup::Unknown,
            best => best.copied().unwrap_or(Backup::Missing),
        }
    }

    /// The failure domains that hold more working voters of some group than it can spare.
    fn critical(&self, groups: &BTreeMap<GroupId, GroupOverview>, domain: fn(&Site) -> String) -> BTreeSet<String> {
        let mut critical = BTreeSet::new();
        for group in groups.values() {
            let mut held = BTreeMap::<String, usize>::new();
            for node in group.working.iter().filter_map(|node| self.nodes.get(node)) {
                *held.entry(domain(&node.site)).or_default() += 1;
            }
            let spare = group.tolerates().unwrap_or(0);
            critical.extend(held.into_iter().filter(|(_, voters)| *voters > spare).map(|(name, _)| name));
        }
        critical
    }
}
