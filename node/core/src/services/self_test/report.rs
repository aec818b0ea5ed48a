//! The results of the self-test, and the node's report of itself.

use std::collections::BTreeMap;
use std::time::Duration;

use model::base::ids::{GroupId, RecordId};
use model::cluster::overview::{NodeCondition, NodeReport, PassCounts, SelfTestReport, State};
use raft::network::Condition;
use tokio::time::Instant;

use super::finding::{Finding, Findings};
use super::peers::Sweep;
use super::{Check, FAILED, SelfTest};
use crate::screening::replica::{Doubt, Replica};

/// A pass that has not advanced for this long is reported.
const STALLED_AFTER: Duration = Duration::from_secs(600);

/// Each timestamp is the start time of its check.
#[derive(Default)]
pub(super) struct Results {
    pub findings: Findings,
    pub last_pass: Option<(PassCounts, Instant)>,
    pub verified: Option<Instant>,
    pub index_compared: Option<Instant>,
    pub peers_compared: Option<Instant>,
    /// The comparisons with peers that were interrupted.
    pub sweeps: BTreeMap<GroupId, Sweep>,
    /// When the pass under way last advanced.
    pub progressed: Option<Instant>,
    /// For each check, the last requested run that it has finished.
    pub finished: [u64; Check::ALL.len()],
}

fn of_doubt(doubt: Doubt) -> Option<NodeCondition> {
    let (text, next_step) = match doubt {
        Doubt::IndexDiffers => (
            "No GO: the search index does not agree with the records, and is being rebuilt",
            "Wait. If this lasts or returns, follow the runbook PortcullisSelfTestFailed",
        ),
        Doubt::PeersDiffer => (
            "No GO: the lookouts or reported documents differ from those of another node",
            "Start the other nodes, so that a majority can decide (runbook PortcullisSelfTestFailed)",
        ),
        // Neither is reported here: after every start the index is not yet compared with the records, and a missed
        // record is already reported through `Findings`.
        Doubt::IndexUncompared | Doubt::RecordMissed => return None,
    };
    Some(NodeCondition {
        severity: State::Degraded,
        code: FAILED.into(),
        text: text.into(),
        next_step: next_step.into(),
    })
}

impl SelfTest {
    /// The records that did not produce their expected advice. The caller must hide those that its user may not see.
    pub fn findings(&self) -> Vec<(RecordId, Finding)> {
        self.results().findings.all().collect()
    }

    /// What this node tells `status`.
    pub fn report(&self) -> NodeReport {
        let (replicas, requested) = (self.replicas.all(), *self.requested.borrow());
        let has_peers = self.groups.records().any(|group| !self.peers_of(group, 0).is_empty());
        let raised = |(code, Condition { severity, text, next_step }): (&str, _)| NodeCondition {
            severity,
            code: code.into(),
            text,
            next_step,
        };
        let mut conditions = Vec::from_iter(self.groups.router().conditions().into_iter().map(raised));
        conditions.extend(self.unreadable.conditions(Instant::now()));
        let doubted = self.groups.routing().ok().and_then(|routing| self.replicas.doubted(&routing));
        conditions.extend(doubted.and_then(|(doubt, _)| of_doubt(doubt)));
        let (is_ready, results) = (self.health.ready(), self.results());
        conditions.extend(results.findings.conditions());
        conditions.extend(results.progressed.filter(|at| at.elapsed() >= STALLED_AFTER).map(|_| NodeCondition {
            severity: State::Warning,
            code: "self-test-stalled".into(),
            text: "The self-test has not advanced for ten minutes".into(),
            next_step: "Run `portcullis doctor`, and look for a search index that is behind".into(),
        }));
        conditions.sort();
        conditions.dedup();
        let age = |begun: Instant| begun.elapsed().as_millis() as u64;
        let self_test = SelfTestReport {
            has_failed: conditions.iter().any(|condition| condition.code == FAILED),
            is_running: results.finished.iter().any(|run| *run < requested),
            last_pass: results.last_pass.map(|(counts, begun)| (counts, age(begun))),
            is_verified: results.last_pass.is_some_and(|(_, begun)| results.verified == Some(begun)),
            verified_ms: results.verified.map(age),
            index_compared_ms: results.index_compared.map(age),
            peers_compared_ms: results.peers_compared.map(age),
            has_peers,
            index_rebuilds: replicas.iter().map(Replica::rebuilds).sum(),
        };
        NodeReport { is_ready, conditions, self_test, parts: self.heard_parts.all() }
    }
}
