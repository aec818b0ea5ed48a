//! The oracle `NoGoWithEvidence`: no lane clears (gives GO to) a listed traveller, unless a disk was lost and no
//! evidence of the lookout is in reach.
//!
//! Evidence is a node that has applied the lookout, or a backup. Only a fault destroys it or takes it out of reach: a
//! GO is still wrong if a node overwrote the lookout, or stopped by itself.

use std::collections::BTreeMap;

use model::base::ids::RecordId;

use crate::workload::listed::{Cleared, SEEN_AFTER_MS};

/// A lookout that a node applied at least this long ago survives the node's crash. For a newer one, the node may not
/// know after the restart that its entry was committed.
const DURABLE_MS: u64 = 2_000;
/// A node with evidence has 3 s to report the loss once it is reachable, and stale replicas may be read for 5 s more.
const GRACE_MS: u64 = 3_000 + SEEN_AFTER_MS;

/// The lookouts on a disk, each with the time at which it first appeared there and its group's log index then.
type Held = BTreeMap<RecordId, (u64, u64)>;

#[derive(Default)]
struct Witness {
    held: Held,
    /// The time and the content of the last copy of its disk.
    copy: Option<(u64, Held)>,
    /// The lookouts in its backup, each with the time at which the members' incarnations (the versions of their data
    /// directories) were last written to the backup store. The times freeze once any disk is lost.
    backed_up: BTreeMap<RecordId, u64>,
    /// When the node first had a lookout, which shows that it was a member by then.
    member_ms: Option<u64>,
    /// When a fault last kept it from running.
    away_ms: u64,
    /// When a fault last kept it from reading its backup store. A node can do that even if it then fails to start.
    down_ms: u64,
    has_stopped_by_itself: bool,
}

/// A disk that went back to an earlier time.
struct Loss {
    at_ms: u64,
    /// The time of the copy that replaced it; 0 for an empty disk.
    back_to_ms: u64,
}

/// Which nodes have which lookouts, and which of them could have reported a loss.
#[derive(Default)]
pub(super) struct Evidence {
    nodes: BTreeMap<u64, Witness>,
    losses: Vec<Loss>,
    /// When the network was last cut anywhere.
    cut_ms: u64,
}

fn durable(held: &Held, now: u64) -> Held {
    held.iter().filter(|(_, (since_ms, _))| since_ms + DURABLE_MS <= now).map(|(id, at)| (*id, *at)).collect()
}

impl Evidence {
    fn node(&mut self, node: u64) -> &mut Witness {
        self.nodes.entry(node).or_default()
    }

    pub fn holds(&self, node: u64, id: RecordId) -> bool {
        self.nodes.get(&node).is_some_and(|it| it.held.contains_key(&id))
    }

    pub fn was_member(&self, node: u64) -> bool {
        self.nodes.get(&node).is_some_and(|it| it.member_ms.is_some())
    }

    /// A node's state has a lookout, at this index of its log or before.
    pub fn applied(&mut self, node: u64, id: RecordId, index: u64, now: u64) {
        let witness = self.node(node);
        witness.held.entry(id).or_insert((now, index));
        witness.member_ms.get_or_insert(now);
    }

    /// A node's backup has its log up to this index, and the members' incarnations as of `incarnations_saved_ms`.
    pub fn backed_up(&mut self, node: u64, index: u64, incarnations_saved_ms: u64) {
        let first_loss_ms = self.losses.first().map_or(u64::MAX, |loss| loss.at_ms);
        let Witness { held, backed_up, .. } = self.node(node);
        for (id, _) in held.iter().filter(|(_, (_, at))| *at <= index) {
            let known_ms = backed_up.entry(*id).or_default();
            if incarnations_saved_ms < first_loss_ms {
                *known_ms = incarnations_saved_ms;
            }
        }
    }

    pub fn stopped_by_itself(&mut self, node: u64) {
        self.node(node).has_stopped_by_itself = true;
    }

    /// A node's process is paused, or does not exist.
    pub fn down(&mut self, node: u64, is_paused: bool, now: u64) {
        let witness = self.node(node);
        if is_paused || !witness.has_stopped_by_itself {
            witness.down_ms = now;
        }
    }

    pub fn away(&mut self, node: u64, now: u64) {
        self.node(node).away_ms = now;
    }

    pub fn cut(&mut self, now: u64) {
        self.cut_ms = now;
    }

    pub fn crashed(&mut self, node: u64, now: u64) {
        let witness = self.node(node);
        (witness.held, witness.away_ms) = (durable(&witness.held, now), now);
        witness.has_stopped_by_itself = false;
    }

    pub fn copied(&mut self, node: u64, now: u64) {
        let witness = self.node(node);
        witness.copy = Some((now, durable(&witness.held, now)));
    }

    /// A node's disk is replaced by its last copy, or by an empty one.
    pub fn lost(&mut self, node: u64, is_copy: bool, now: u64) {
        let witness = self.node(node);
        let (back_to_ms, held) = witness.copy.clone().filter(|_| is_copy).unwrap_or_default();
        (witness.held, witness.away_ms, witness.has_stopped_by_itself) = (held, now, false);
        self.losses.push(Loss { at_ms: now, back_to_ms });
    }

    /// Why a GO was wrong. None if it is excused.
    pub fn against(&self, Cleared { listed, node, begun_ms }: &Cleared) -> Option<String> {
        let losses = Vec::from_iter(self.losses.iter().filter(|loss| loss.back_to_ms <= listed.acknowledged_ms));
        let answering_node = self.nodes.get(node);
        if losses.is_empty() {
            return Some("no disk has lost it".into());
        }
        if self.holds(*node, listed.id) {
            return Some("the node itself had it".into());
        }
        if answering_node.is_some_and(|it| it.backed_up.contains_key(&listed.id)) {
            return Some("the node's backup has it".into());
        }
        // A backup store reveals a member's rollback only if it has an incarnation of that member from after the copy.
        let since_ms =
            losses.iter().map(|loss| loss.back_to_ms).chain(answering_node.and_then(|it| it.member_ms)).max();
        let last_loss_ms = losses.iter().map(|loss| loss.at_ms).max().unwrap_or(0);
        let could_warn = |witness: &Witness| {
            let reachable_since_ms =
                witness.down_ms.max(self.cut_ms).max(answering_node.map_or(0, |it| it.away_ms)).max(last_loss_ms);
            witness.backed_up.get(&listed.id).zip(since_ms).is_some_and(|(ms, since_ms)| since_ms + DURABLE_MS <= *ms)
                && reachable_since_ms + GRACE_MS <= *begun_ms
        };
        if let Some((id, _)) = self.nodes.iter().find(|(_, witness)| could_warn(witness)) {
            return Some(format!("the backup of node {id} has it"));
        }
        self.nodes.iter().filter(|(_, it)| it.held.contains_key(&listed.id)).find_map(|(id, witness)| {
            let reachable_since_ms = witness.away_ms.max(self.cut_ms);
            // A starting node must ask the members that it knows. A member that it does not know has to find it first.
            let could_be_asked = losses.iter().all(|loss| {
                reachable_since_ms < loss.at_ms
                    && witness.member_ms.is_some_and(|ms| ms + DURABLE_MS <= loss.back_to_ms)
            });
            let could_object = reachable_since_ms.max(answering_node.map_or(0, |it| it.away_ms)) + GRACE_MS
                <= *begun_ms
                && losses.iter().all(|loss| loss.at_ms + GRACE_MS <= *begun_ms);
            (could_be_asked || could_object)
                .then(|| format!("node {id} had it, and was in reach from {reachable_since_ms} ms"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workload::listed::Listed;

    const ID: RecordId = RecordId([1; 16]);

    fn is_wrong(evidence: &Evidence, begun_ms: u64) -> bool {
        let listed = Listed { id: ID, name: String::new(), acknowledged_ms: 6_000 };
        evidence.against(&Cleared { listed, node: 1, begun_ms }).is_some()
    }

    /// Node 1 is rolled back to before a lookout that these nodes have applied.
    fn rolled_back(nodes: &[u64]) -> Evidence {
        let mut evidence = Evidence::default();
        nodes.iter().for_each(|node| evidence.applied(*node, RecordId([0; 16]), 1, 1_000));
        evidence.copied(1, 5_000);
        nodes.iter().for_each(|node| evidence.applied(*node, ID, 9, 6_000));
        evidence.lost(1, true, 10_000);
        evidence
    }

    #[test]
    fn a_go_is_excused_only_if_the_lookout_was_lost_everywhere() {
        assert!(is_wrong(&Evidence::default(), 12_000));
        assert!(!is_wrong(&rolled_back(&[1]), 60_000));
        assert!(is_wrong(&rolled_back(&[1, 2]), 12_000));
    }

    #[test]
    fn a_witness_that_was_away_gets_time_to_object() {
        let mut evidence = rolled_back(&[1, 2]);
        evidence.crashed(2, 10_500);
        assert!(!is_wrong(&evidence, 10_499 + GRACE_MS));
        assert!(is_wrong(&evidence, 10_500 + GRACE_MS));
    }

    #[test]
    fn another_nodes_backup_is_evidence_if_it_is_later_than_the_copy_and_that_node_could_start() {
        for (incarnations_saved_ms, gave_up, is_evidence) in
            [(7_000, true, true), (6_999, true, false), (7_000, false, false)]
        {
            let mut evidence = Evidence::default();
            [1, 2].into_iter().for_each(|node| evidence.applied(node, RecordId([0; 16]), 1, 1_000));
            [1, 2].into_iter().for_each(|node| evidence.copied(node, 5_000));
            evidence.applied(2, ID, 9, 6_000);
            evidence.backed_up(2, 9, incarnations_saved_ms);
            [1, 2].into_iter().for_each(|node| evidence.lost(node, true, 10_000));
            if gave_up {
                evidence.stopped_by_itself(2);
            }
            evidence.down(2, false, 59_000);
            assert_eq!(is_wrong(&evidence, 60_000), is_evidence);
        }
    }

    #[test]
    fn the_nodes_own_backup_is_evidence_as_far_as_it_reaches() {
        for (end, is_evidence) in [(8, false), (9, true)] {
            let mut evidence = Evidence::default();
            evidence.applied(1, ID, 9, 6_000);
            evidence.backed_up(1, end, 7_000);
            evidence.lost(1, false, 10_000);
            assert_eq!(is_wrong(&evidence, 12_000), is_evidence);
        }
    }
}
