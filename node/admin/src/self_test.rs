//! Collects the results of every node's self-test, and starts a run. `node_core::services::self_test` does the work.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload};
use model::base::ids::{GroupId, NodeId};
use model::cluster::overview::{NodeReport, SelfTestReport};
use model::records::record::RecordKind;
use node_core::audit::{Released, Unreleased};
use node_core::gate::{Admitted, Need};
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::runtime::topology::NO_PORT;
use node_core::services::reading::{RecordReader, audit_reference, require_visible_as};
use node_core::services::requests::{Call, Requests};
use node_core::services::self_test::SelfTest;
use node_core::services::writing::operations::Operations;
use proto::v1 as message;
use raft::groups::Groups;

/// How long a node may take to report.
const REPORT_WAIT: Duration = Duration::from_secs(2);
const FINDINGS_MAX: usize = 100;

/// Serves `portcullis cluster self-test`.
#[derive(Clone)]
pub struct SelfTestService {
    pub(crate) groups: Groups,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) self_test: Arc<SelfTest>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) operations: Arc<Operations>,
}

rpcs! { self_test_server::SelfTest for SelfTestService, |service, admitted, call, it| {
    get: Call { name: "self_test_get", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.collect(false).await;
    start as START: Call::new("self_test_start", EventKind::Administration, Function::ClusterAdministration),
        audit []
        => service.operations.administer(START, admitted, service.collect(true)).await;
    findings as FINDINGS: Call::new("self_test_findings", EventKind::List, Function::RecordView),
        audit []
        => service.list_findings(admitted).await;
} }

impl SelfTestService {
    async fn collect(&self, start: bool) -> Result<Released<message::SelfTestResponse>, ApiError> {
        let (router, known) = (self.groups.router(), self.groups.get(GroupId::Directory)?.read(|state| state.nodes())?);
        let is_port = |node: NodeId| known.iter().any(|it| it.node == node && it.port != NO_PORT);
        let of_member = async |member: (NodeId, String)| {
            let node = message::SelfTestNode { node: member.0.0, is_port: is_port(member.0), ..Default::default() };
            let report = tokio::time::timeout(REPORT_WAIT, self.self_test.report_of(member, start, REPORT_WAIT)).await;
            with_report(node, report.ok().and_then(Result::ok))
        };
        let nodes = join_all(Vec::from_iter(self.groups.members()?.into_iter().map(of_member))).await;
        Ok(Released::without_record_data(message::SelfTestResponse {
            cluster_id: router.cluster().to_string(),
            node: router.me().0,
            time: router.clock().now().rfc3339_seconds(),
            nodes,
        }))
    }

    async fn list_findings(
        &self,
        admitted: &Admitted,
    ) -> Result<Released<message::SelfTestFindingsResponse>, ApiError> {
        let (mut findings, mut results) = (Vec::new(), Vec::new());
        for (id, finding) in self.self_test.findings() {
            let record = self.store.watched(id, None)?;
            let is_lookout = record.as_ref().is_some_and(|it| it.header.kind == RecordKind::Lookout);
            let kind = if is_lookout { RecordKind::Lookout } else { RecordKind::TravelDocument };
            let Ok(record) = require_visible_as(&admitted.visibility, kind, record) else { continue };
            if findings.len() < FINDINGS_MAX && self.reader.readable(admitted, &record).is_ok() {
                results.push(audit_reference(id, record.get().header.version));
                let (id, kind, finding) = (id.to_string(), kind.to_string(), finding.code().to_string());
                findings.push(message::SelfTestFinding { id, kind, finding });
            }
        }
        let body = message::SelfTestFindingsResponse { node: self.groups.router().me().0, findings, audit: None };
        let payload = EventPayload { results, ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(FINDINGS.kind), payload)).await
    }
}

fn with_report(node: message::SelfTestNode, report: Option<NodeReport>) -> message::SelfTestNode {
    let age = |ms: Option<u64>| ms.map_or(-1, |ms| i64::try_from(ms).unwrap_or(i64::MAX));
    let is_known = report.is_some();
    let NodeReport { conditions, self_test, .. } = report.unwrap_or_default();
    let SelfTestReport { last_pass, verified_ms, .. } = self_test;
    let state = match self_test {
        _ if !is_known => "unknown",
        SelfTestReport { has_failed: true, .. } => "failed",
        SelfTestReport { is_verified: true, last_pass: Some((counts, _)), .. } => {
            let is_whole = [counts.lookouts, counts.documents].iter().all(|it| it.verified == it.total);
            if is_whole { "verified" } else { "partly-verified" }
        }
        _ => "pending",
    };
    let is_of_the_test = |code: &str| code.starts_with("self-test-") || code == "records-unverified";
    message::SelfTestNode {
        state: state.into(),
        is_running: self_test.is_running,
        verified_age_ms: age(verified_ms),
        index_age_ms: age(self_test.index_compared_ms),
        peers_age_ms: age(self_test.peers_compared_ms),
        has_peers: self_test.has_peers,
        index_rebuilds: self_test.index_rebuilds,
        last_pass: last_pass.map(|(counts, ms)| message::SelfTestPass {
            age_ms: age(Some(ms)),
            duration_ms: counts.duration_ms,
            policy_version: counts.policy_version,
            lookouts: counts.lookouts.total,
            lookouts_verified: counts.lookouts.verified,
            documents: counts.documents.total,
            documents_verified: counts.documents.verified,
        }),
        problems: conditions.into_iter().filter(|it| is_of_the_test(&it.code)).map(|it| it.text).collect(),
        ..node
    }
}
