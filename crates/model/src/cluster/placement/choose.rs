//! Chooses voters: live nodes, spread as widely as possible, preferring current voters on a tie.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Cluster, Found, Placement};
use crate::audit::groups::FIRST;
use crate::base::error::Invalid;
use crate::base::ids::NodeId;

/// The operator's placement settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wish {
    /// Voters per group: 1, 3, 5 or 7.
    pub voters: u32,
    /// The region that holds all voters of `audit-0`, so that answers never wait for another region. If `None`, they
    /// are spread like those of any group.
    pub audit_region: Option<String>,
}

impl Default for Wish {
    fn default() -> Self {
        Self { voters: 3, audit_region: None }
    }
}

/// Computes a placement that uses none of the `removed` nodes.
pub fn choose(cluster: &Cluster, wish: &Wish, removed: &BTreeSet<NodeId>) -> Result<Placement, Invalid> {
    check(wish)?;
    let staying: BTreeMap<NodeId, &Found> =
        cluster.nodes.iter().filter(|(node, _)| !removed.contains(node)).map(|(node, found)| (*node, found)).collect();
    let (mut voters, mut votes) = (BTreeMap::new(), BTreeMap::<NodeId, usize>::new());
    for (group, members) in &cluster.groups {
        let region = wish.audit_region.as_ref().filter(|_| *group == FIRST);
        // An added audit group only prefers its home region, and uses other regions if that has too few nodes.
        // Otherwise one dead node there would block every placement.
        let is_abroad = |region: &String| cluster.homes.get(group).is_some_and(|home| home != region);
        let is_eligible = |found: &Found| found.alive && region.is_none_or(|region| found.site.region == *region);
        let mut chosen: BTreeMap<NodeId, &Found> = BTreeMap::new();
        while chosen.len() < wish.voters as usize {
            let candidates = staying.iter().filter(|(node, found)| is_eligible(found) && !chosen.contains_key(node));
            let best = candidates.min_by_key(|(node, Found { site, .. })| {
                let in_region = || chosen.values().filter(|other| other.site.region == site.region);
                let colocated = (in_region().count(), in_region().filter(|other| other.site.zone == site.zone).count());
                let fit = (site.port.is_some(), is_abroad(&site.region), colocated);
                (fit, !members.voters.contains(node), votes.get(node).copied(), **node)
            });
            let Some((node, found)) = best else { return Err(too_few(wish, region, chosen.len())) };
            chosen.insert(*node, found);
        }
        chosen.keys().for_each(|node| *votes.entry(*node).or_default() += 1);
        voters.insert(group.number(), chosen.into_keys().collect());
    }
    let members = staying.into_iter().map(|(node, found)| (node, found.address.clone())).collect();
    Ok(Placement { members, voters, removed: removed.clone(), wish: wish.clone() })
}

pub(super) fn check(wish: &Wish) -> Result<(), Invalid> {
    if ![1, 3, 5, 7].contains(&wish.voters) {
        return Err(Invalid::new(
            "voters",
            "must be 1, 3, 5 or 7: an even number tolerates no additional failures".into(),
        ));
    }
    Ok(())
}

pub(super) fn too_few(wish: &Wish, region: Option<&String>, available: usize) -> Invalid {
    let (field, place) = region.map_or(("voters", String::new()), |region| ("audit_region", format!(" in {region}")));
    Invalid::new(
        field,
        format!(
            "{} voters are required, but only {available} nodes are reachable{place}: add or start nodes",
            wish.voters
        ),
    )
}
