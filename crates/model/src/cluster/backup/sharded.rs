//! The plan of a restore onto a sharded layout (decision 106).
//!
//! The plan file has one line after the signed note: the encrypted repairs that make the restored groups consistent
//! with each other. With the repairs, a node needs the backups of only its own groups. They may be too large for a
//! note, so the note holds only their digest.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Digest, Plan, Source, Tree, Wish};
use crate::base::error::Invalid;
use crate::base::ids::{ClusterId, Epoch, GroupId, NodeId, RequestId};
use crate::cluster::layout::Layout;
use crate::cluster::placement::{self, Applied, Cluster, Found, Placement, Site};
use crate::crypto::note::{from_base64, to_base64};

/// The prefix of the line of repairs. The line is a JSON object, so that an unsigned plan file is a stream of two JSON
/// values.
const REPAIRS: (&str, &str) = ("{\"repairs\":\"", "\"}");

/// The layout of the restored cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Assignment {
    /// The holders of each group. Every member has the directory, as a learner if it is not listed for it.
    pub voters: BTreeMap<GroupId, BTreeSet<NodeId>>,
    pub placement: placement::Wish,
    pub requires_issuer_record: bool,
    pub snapshot_mib: u32,
    /// The digest of the line of repairs.
    pub repairs: Digest,
}

/// A [`Plan`] as it is written. Releases that do not know `layout` refuse a text that has one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlanText {
    restore: u16,
    cluster: ClusterId,
    epoch: Epoch,
    wish: Wish,
    sources: BTreeMap<GroupId, Source>,
    audit: Tree,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    layout: Option<Assignment>,
    may_be_lost: Vec<String>,
}

impl PlanText {
    pub fn new(plan: Plan, layout: Option<Assignment>) -> Self {
        let Plan { restore, cluster, epoch, wish, sources, audit, may_be_lost } = plan;
        Self { restore, cluster, epoch, wish, sources, audit, layout, may_be_lost }
    }

    pub fn into_parts(self) -> (Plan, Option<Assignment>) {
        let Self { restore, cluster, epoch, wish, sources, audit, layout, may_be_lost } = self;
        (Plan { restore, cluster, epoch, wish, sources, audit, may_be_lost }, layout)
    }
}

/// Splits a plan file into its note and its line of repairs, which is empty if there is none.
pub fn split_file(text: &str) -> (&str, &str) {
    text.split_at(text.rfind(&format!("\n{}", REPAIRS.0)).map_or(text.len(), |newline| newline + 1))
}

/// Encodes the encrypted repairs as the line that follows the note in a plan file.
pub fn repairs_line(bytes: &[u8]) -> String {
    format!("{}{}{}\n", REPAIRS.0, to_base64(bytes), REPAIRS.1)
}

/// What a backup says about the placement of the lost cluster.
pub struct Before {
    pub groups: BTreeSet<GroupId>,
    /// The regions of added audit groups.
    pub homes: BTreeMap<GroupId, String>,
    pub placement: placement::Wish,
    pub layout: Layout,
}

impl Assignment {
    /// Places the groups as a rebalance would, but adds none. `audit-0` is no longer tied to its region if too few
    /// members are there.
    pub fn new(
        before: &Before,
        members: &BTreeMap<NodeId, String>,
        sites: &BTreeMap<NodeId, Site>,
        repairs: Digest,
    ) -> Result<Self, Invalid> {
        let mut cluster = Cluster { homes: before.homes.clone(), ..Cluster::default() };
        cluster.groups.extend(before.groups.iter().map(|group| (*group, Default::default())));
        for (node, address) in members {
            let site = sites.get(node).cloned().unwrap_or_default();
            cluster.nodes.insert(*node, Found { address: address.clone(), site, alive: true });
        }
        let mut wish = before.placement.clone();
        let (voters, nodes) = (wish.voters as usize, cluster.nodes.values());
        wish.audit_region.take_if(|region| nodes.filter(|found| found.site.region == *region).count() < voters);
        let placed = placement::Plan::new(&mut cluster, &wish, &BTreeSet::new(), Layout::default())?.placement.voters;
        let holders = |group: &GroupId| (*group, placed.get(&group.number()).cloned().unwrap_or_default());
        Ok(Self {
            voters: before.groups.iter().map(holders).collect(),
            placement: wish,
            requires_issuer_record: before.layout.requires_issuer_record,
            snapshot_mib: before.layout.snapshot_mib,
            repairs,
        })
    }

    /// Checks a layout that was read from a file.
    pub fn check(&self, members: &BTreeMap<NodeId, String>) -> Result<(), Invalid> {
        let is_held = |nodes: &BTreeSet<NodeId>| !nodes.is_empty() && nodes.iter().all(|it| members.contains_key(it));
        match self.voters.contains_key(&GroupId::Directory) && self.voters.values().all(is_held) {
            true => Ok(()),
            false => Err(Invalid::new("layout", "must give the directory and every other group to members".into())),
        }
    }

    /// The groups that a node restores, the directory first.
    pub fn groups_of(&self, node: NodeId) -> Vec<GroupId> {
        let own = self.voters.iter().filter(|(group, nodes)| **group == GroupId::Directory || nodes.contains(&node));
        own.map(|(group, _)| *group).collect()
    }

    /// Decodes a line of repairs. Returns `None` unless its bytes match the digest in the signed plan.
    pub fn repairs_in(&self, line: &str) -> Option<Vec<u8>> {
        let bytes = from_base64(line.trim_end().strip_prefix(REPAIRS.0)?.strip_suffix(REPAIRS.1)?)?;
        (Digest::of(&bytes) == self.repairs).then_some(bytes)
    }

    /// What the restored directory stores.
    pub fn stored(&self, wish: &Wish) -> (Layout, Applied) {
        let mut holders = self.voters.clone();
        holders.remove(&GroupId::Directory);
        let Self { requires_issuer_record, snapshot_mib, .. } = *self;
        let placement = Placement {
            members: wish.members.clone(),
            voters: self.voters.iter().map(|(group, nodes)| (group.number(), nodes.clone())).collect(),
            removed: BTreeSet::new(),
            wish: self.placement.clone(),
        };
        (
            Layout { holders, requires_issuer_record, snapshot_mib, ..Layout::default() },
            Applied { id: RequestId::new(wish.planned, self.repairs.sixteen()), placement, reached: true },
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members() -> BTreeMap<NodeId, String> {
        (11..=19).map(|node| (NodeId(node), format!("node-{node}:7000"))).collect()
    }

    fn before(audit_region: &str) -> Before {
        Before {
            groups: (0..6).map(GroupId::Records).chain([GroupId::Directory, GroupId::Audit(0)]).collect(),
            homes: BTreeMap::new(),
            placement: placement::Wish { voters: 3, audit_region: Some(audit_region.into()) },
            layout: Layout { requires_issuer_record: true, documents: [NodeId(1)].into(), ..Layout::default() },
        }
    }

    #[test]
    fn groups_are_spread_over_regions_and_nodes_and_the_settings_are_kept() {
        let site = |node: &NodeId| (*node, Site { region: format!("r{}", node.0 % 3), ..Site::default() });
        let (members, before) = (members(), before("r1"));
        let sites = members.keys().map(site).collect();
        let assigned = Assignment::new(&before, &members, &sites, Digest::of(b"")).expect("places");
        assert_eq!(BTreeSet::from_iter(assigned.voters.keys().copied()), before.groups, "no group is added");
        for (group, nodes) in &assigned.voters {
            let regions = BTreeSet::from_iter(nodes.iter().map(|node| node.0 % 3));
            assert_eq!(regions.len(), if *group == GroupId::Audit(0) { 1 } else { 3 }, "{group}: {nodes:?}");
        }
        for node in members.keys() {
            let own = assigned.groups_of(*node);
            assert_eq!((own[0], own.iter().filter(|it| it.is_records()).count()), (GroupId::Directory, 2), "{node}");
        }
        assert!(assigned.check(&members).is_ok() && assigned.check(&BTreeMap::new()).is_err());
        let wish = Wish { reason: String::new(), planned: Default::default(), members, turned_back: BTreeMap::new() };
        let (layout, applied) = assigned.stored(&wish);
        assert!(layout.requires_issuer_record && layout.documents.is_empty() && applied.reached);
        assert_eq!((layout.holders.len(), applied.placement.wish), (7, before.placement));
    }

    #[test]
    fn an_audit_region_without_enough_members_is_given_up() {
        let assigned = Assignment::new(&before("lost"), &members(), &BTreeMap::new(), Digest::of(b"")).expect("places");
        assert_eq!(assigned.placement, placement::Wish::default());
    }

    #[test]
    fn only_the_signed_repairs_are_read_from_a_file() {
        let assigned = Assignment::new(&before(""), &members(), &BTreeMap::new(), Digest::of(b"rows")).expect("places");
        let note = "{\n  \"repairs\": \"00\"\n}\n\n— signature\n";
        assert_eq!(split_file(note), (note, ""));
        for (bytes, expected) in [(b"rows", Some(b"rows".to_vec())), (b"else", None)] {
            let file = format!("{note}{}", repairs_line(bytes));
            let (read, line) = split_file(&file);
            assert_eq!((read, assigned.repairs_in(line)), (note, expected));
        }
        assert_eq!(assigned.repairs_in(""), None);
    }
}
