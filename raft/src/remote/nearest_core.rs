//! How far a port is from the core nodes, and to which of them it relays its lanes' checks (decision 171).

use std::collections::BTreeMap;
use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use model::base::ids::{GroupId, NodeId};
use tokio::time::Instant;

use super::{Call, Peer};
use crate::error::GroupError;
use crate::group::Group;
use crate::groups::Groups;

/// The name of the call by which a port measures its round trip to a core node. A node of an earlier release refuses
/// it, and so is never sent a check.
pub(crate) const LANE_PROBE: &str = "lane-probe";

const PROBE_DEADLINE: Duration = Duration::from_secs(2);
/// How often the core nodes without a measurement are probed, and how often all are.
const PROBE_UNKNOWN_EVERY: Duration = Duration::from_secs(10);
const PROBE_ALL_EVERY: Duration = Duration::from_secs(600);
/// After a measurement has changed, all nodes are probed this many more times, at doubling intervals. A node is first
/// measured just after a start or an outage, when it may answer slowly and so seem far.
const RECHECKS: u32 = 6;
/// Ports spread over the core nodes whose round trip is within this of the shortest.
const EQUALLY_NEAR: Duration = Duration::from_millis(5);

/// What a port knows about the core nodes. It probes them only while checks arrive.
#[derive(Default)]
pub(super) struct Survey {
    /// The nodes that answered a probe and have not failed since.
    round_trips: BTreeMap<NodeId, Duration>,
    probed_unknown: Option<Instant>,
    probed_all: Option<Instant>,
    rechecks_left: u32,
}

impl Survey {
    /// The peers to probe now.
    fn due(&mut self, peers: &[Peer], now: Instant) -> Vec<Peer> {
        let has_passed = |last: Option<Instant>, pause: Duration| last.is_none_or(|last| now - last >= pause);
        if !has_passed(self.probed_unknown, PROBE_UNKNOWN_EVERY) {
            return Vec::new();
        }
        let wants_all = has_passed(self.probed_all, PROBE_ALL_EVERY / (1 << self.rechecks_left));
        self.probed_unknown = Some(now);
        if wants_all {
            self.probed_all = Some(now);
            self.rechecks_left = self.rechecks_left.saturating_sub(1);
        }
        peers.iter().filter(|(node, _)| wants_all || !self.round_trips.contains_key(node)).cloned().collect()
    }

    fn record(&mut self, node: NodeId, round_trip: Duration) {
        if self.round_trips.insert(node, round_trip).is_none_or(|before| before.abs_diff(round_trip) > EQUALLY_NEAR) {
            self.rechecks_left = RECHECKS;
        }
    }

    /// The nearest of the peers. Empty if they are nearer than `from`.
    fn nearest(&self, peers: Vec<Peer>, from: Duration) -> Vec<CoreNode> {
        let measured = |peer: Peer| self.round_trips.get(&peer.0).map(|it| CoreNode { round_trip: *it, peer });
        let mut cores = Vec::from_iter(peers.into_iter().filter_map(measured));
        let shortest = cores.iter().map(|core| core.round_trip).min().unwrap_or_default();
        cores.retain(|core| shortest >= from && core.round_trip <= shortest + EQUALLY_NEAR);
        cores
    }
}

/// A core node that takes a port's checks.
#[doc(hidden)]
pub struct CoreNode {
    pub(super) peer: Peer,
    pub round_trip: Duration,
}

impl Group {
    fn core_survey(&self) -> MutexGuard<'_, Survey> {
        self.shared().cores.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn measure_core(self, peer: Peer) {
        let (name, deadline) = (LANE_PROBE, PROBE_DEADLINE);
        let call = Call { name, body: Default::default(), is_bulk: false, hedge_after: deadline, deadline };
        // The first call may have to connect.
        let has_answered = self.hedged(vec![peer.clone()], call.clone(), &|_| Ok(())).await.is_ok()
            && self.hedged(vec![peer.clone()], call, &|_| Ok(())).await.is_ok();
        let round_trip = self.router().round_trip(&peer);
        if has_answered && !round_trip.is_zero() {
            self.core_survey().record(peer.0, round_trip);
        } else {
            self.core_survey().round_trips.remove(&peer.0);
        }
    }
}

impl Groups {
    /// The directory, if this node is a port and so has only a mirror of it.
    fn mirrored_directory(&self) -> Option<&Group> {
        self.get(GroupId::Directory).ok().filter(|directory| directory.is_mirror())
    }

    /// The round trip to the core node that feeds this port's mirrors. Zero on a core node, and before the first
    /// contact.
    #[doc(hidden)]
    pub fn round_trip_to_core(&self) -> Duration {
        let heard = self.mirrored_directory().and_then(Group::staleness_and_round_trip);
        heard.map_or(Duration::ZERO, |(_, round_trip)| round_trip)
    }

    /// The core node for a check, if this node is a port whose round trip to the nearest one is at least `from`. The
    /// first call starts the measurements, and returns None.
    #[doc(hidden)]
    pub fn distant_core(&self, from: Duration) -> Option<CoreNode> {
        let directory = self.mirrored_directory().filter(|_| self.round_trip_to_core() >= from)?;
        let mut peers = Vec::from_iter(directory.status().addresses);
        peers.retain(|(node, _)| *node != self.router().me());
        let due = directory.core_survey().due(&peers, Instant::now());
        if !due.is_empty() {
            tokio::spawn(join_all(due.into_iter().map(|peer| directory.clone().measure_core(peer))));
        }
        let nearest = directory.core_survey().nearest(peers, from);
        nearest.into_iter().min_by_key(|core| (directory.distance(&core.peer).0, directory.spread(core.peer.0)))
    }

    /// Passes over a core node until it has answered another probe.
    #[doc(hidden)]
    pub fn pass_over(&self, core: &CoreNode) {
        if let Some(directory) = self.mirrored_directory() {
            directory.core_survey().round_trips.remove(&core.peer.0);
        }
    }

    /// Fails on a port, which answers no other node's checks.
    pub(crate) fn require_core(&self) -> Result<(), GroupError> {
        self.mirrored_directory().map_or(Ok(()), |directory| Err(directory.unavailable("this node is a port")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peers() -> Vec<Peer> {
        (1..=4).map(|node| (NodeId(node), String::new())).collect()
    }

    fn measured(round_trips_ms: [u64; 3]) -> Survey {
        let round_trips = (1..).map(NodeId).zip(round_trips_ms.map(Duration::from_millis)).collect();
        Survey { round_trips, ..Survey::default() }
    }

    #[test]
    fn only_a_distant_port_relays_and_only_to_its_nearest_measured_nodes() {
        let nearest = |round_trips_ms| {
            let cores = measured(round_trips_ms).nearest(peers(), Duration::from_millis(5));
            Vec::from_iter(cores.iter().map(|core| core.peer.0.0))
        };
        assert_eq!(nearest([70, 22, 20]), [2, 3]);
        assert_eq!(nearest([5, 40, 70]), [1]);
        assert!(nearest([4, 6, 70]).is_empty());
    }

    #[test]
    fn a_node_without_a_measurement_is_probed_sooner_than_the_others() {
        let (mut survey, start) = (measured([20; 3]), Instant::now());
        let probed = [0, 9, 10, 11, 600].map(|after| survey.due(&peers(), start + Duration::from_secs(after)).len());
        assert_eq!(probed, [4, 0, 1, 0, 4]);
    }

    #[test]
    fn a_node_that_was_slow_when_first_measured_is_soon_measured_again() {
        let (mut survey, start) = (Survey::default(), Instant::now());
        let mut probed_at = Vec::new();
        for second in (0..1_400).step_by(10) {
            for (node, _) in survey.due(&peers(), start + Duration::from_secs(second)) {
                let is_first = node == NodeId(1);
                let millis = if is_first && second == 0 { 900 } else { 20 * node.0 };
                survey.record(node, Duration::from_millis(millis));
                probed_at.extend(is_first.then_some(second));
            }
            let nearest = survey.nearest(peers(), Duration::from_millis(5))[0].peer.0;
            assert_eq!(nearest, NodeId(if second == 0 { 2 } else { 1 }), "after {second} s");
        }
        assert_eq!(probed_at, [0, 10, 20, 40, 80, 160, 310, 610, 1_210]);
    }
}
