//! The work that an operation costs the cluster, computed from samples before and after. It shows what limits the
//! measured throughput and latency.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::sample::{NodeSample, Sample};

const SYNCS: &str = "portcullis_log_syncs_total";
const WAITERS: &str = "portcullis_log_sync_waiters_total";
const SYNC_SECONDS: &str = "portcullis_log_sync_seconds_sum";
const APPLIED: &str = "portcullis_group_applied_entries_total";
const APPLY_SECONDS: &str = "portcullis_group_apply_seconds_sum";
const APPLY_BATCHES: &str = "portcullis_group_apply_seconds_count";
const DELIVERED: &str = "portcullis_group_outbox_delivered_total";
const AUDIT_EVENTS: &str = "portcullis_audit_events_total";
const AUDIT_ENTRIES: &str = "portcullis_audit_entries_total";
const LEADS: &str = "portcullis_group_leader";
const PEER_CALLS: &str = "portcullis_peer_calls_total";
const CANDIDATES: &str = "portcullis_search_candidates";
const FETCHED: &str = "portcullis_search_fetched";
const HEARTBEAT: &str = "heartbeat";

/// The work of one node.
#[derive(Debug, Serialize)]
pub struct NodeWork {
    pub node: u64,
    pub leads: Vec<String>,
    pub fsyncs_per_operation: Option<f64>,
    pub fsync_ms: Option<f64>,
    pub waiters_per_fsync: Option<f64>,
    pub cpu_seconds: f64,
    pub cpu_seconds_per_1000: Option<f64>,
    /// The peak during the measurement.
    pub resident_mb: f64,
}

/// The work of the cluster. A figure is None if its count is missing.
#[derive(Debug, Serialize)]
pub struct Bounds {
    pub nodes: Vec<NodeWork>,
    /// Summed over all nodes. A write needs at least two fsyncs, unless it shares them with concurrent writes.
    pub fsyncs_per_operation: Option<f64>,
    pub waiters_per_fsync: Option<f64>,
    pub fsync_ms: Option<f64>,
    /// The entries that each replica applied, including those from the outbox.
    pub entries_per_operation: Option<f64>,
    pub entries_by_group: BTreeMap<String, f64>,
    pub apply_batch_ms: Option<f64>,
    /// Calls between nodes, each with its answer, without heartbeats.
    pub peer_calls_per_operation: Option<f64>,
    /// The total number of those calls, by call name.
    pub peer_calls: BTreeMap<String, f64>,
    pub outbox_per_operation: Option<f64>,
    /// How many audit events of answered calls were batched into one entry of the audit log.
    pub events_per_audit_entry: Option<f64>,
    /// The same for events from the outbox: messages delivered per audit log entry.
    pub delivered_per_audit_entry: Option<f64>,
    /// Records that a query scored, and that it read from storage.
    pub candidates_per_query: Option<f64>,
    pub fetched_per_query: Option<f64>,
    /// The CPU time of this process.
    pub clients_cpu_seconds_per_1000: Option<f64>,
}

fn ratio(of: f64, to: f64) -> Option<f64> {
    (to > 0.0).then(|| of / to)
}

impl Bounds {
    /// The work between two samples, for this many operations. `nodes` has each node's id and peak resident bytes.
    pub fn between(before: &Sample, after: &Sample, operations: u64, nodes: &[(u64, u64)]) -> Self {
        let operations = operations as f64;
        let sum = |name: &str| after.sum(name) - before.sum(name);
        let mean = |histogram: &str| ratio(sum(&format!("{histogram}_sum")), sum(&format!("{histogram}_count")));
        let replicas = after.nodes.len().max(1) as f64;
        let groups: BTreeSet<&str> =
            after.nodes.iter().flat_map(|node| node.metrics.by_group(APPLIED)).map(|(group, _)| group).collect();
        let of_group = |sample: &Sample, group: &str| -> f64 {
            sample.nodes.iter().map(|node| node.metrics.of_group(APPLIED, group)).sum()
        };
        let entries: BTreeMap<String, f64> = groups
            .into_iter()
            .map(|group| (group.to_string(), (of_group(after, group) - of_group(before, group)) / replicas))
            .collect();
        let audit_log: f64 = entries.iter().filter(|(group, _)| group.starts_with("audit")).map(|(_, n)| n).sum();
        // Entries that carried events of answers are counted apart from those that carried the outbox's.
        let by_outbox = audit_log - sum(AUDIT_ENTRIES);
        let calls = after.by_label(PEER_CALLS, "call");
        let before_calls = before.by_label(PEER_CALLS, "call");
        let mut peer_calls: BTreeMap<String, f64> =
            calls.into_iter().map(|(call, n)| (call.clone(), n - before_calls.get(&call).unwrap_or(&0.0))).collect();
        peer_calls.retain(|call, count| call != HEARTBEAT && *count > 0.0);
        let clients_cpu_seconds = after.own_cpu_seconds - before.own_cpu_seconds;
        let pairs = before.nodes.iter().zip(&after.nodes).zip(nodes);
        Self {
            nodes: pairs.map(|((before, after), (id, bytes))| work(before, after, operations, *id, *bytes)).collect(),
            fsyncs_per_operation: ratio(sum(SYNCS), operations),
            waiters_per_fsync: ratio(sum(WAITERS), sum(SYNCS)),
            fsync_ms: ratio(sum(SYNC_SECONDS) * 1e3, sum(SYNCS)),
            entries_per_operation: ratio(entries.values().sum(), operations),
            entries_by_group: entries,
            apply_batch_ms: ratio(sum(APPLY_SECONDS) * 1e3, sum(APPLY_BATCHES)),
            peer_calls_per_operation: ratio(peer_calls.values().sum(), operations),
            peer_calls,
            outbox_per_operation: ratio(sum(DELIVERED), operations),
            events_per_audit_entry: ratio(sum(AUDIT_EVENTS), sum(AUDIT_ENTRIES)),
            delivered_per_audit_entry: if sum(DELIVERED) > 0.0 { ratio(sum(DELIVERED), by_outbox) } else { None },
            candidates_per_query: mean(CANDIDATES),
            fetched_per_query: mean(FETCHED),
            clients_cpu_seconds_per_1000: ratio(clients_cpu_seconds * 1e3, operations),
        }
    }
}

fn work(before: &NodeSample, after: &NodeSample, operations: f64, node: u64, resident: u64) -> NodeWork {
    let sum = |name: &str| after.metrics.sum(name) - before.metrics.sum(name);
    let cpu_seconds = after.cpu_seconds - before.cpu_seconds;
    NodeWork {
        node,
        leads: leads(after),
        fsyncs_per_operation: ratio(sum(SYNCS), operations),
        fsync_ms: ratio(sum(SYNC_SECONDS) * 1e3, sum(SYNCS)),
        waiters_per_fsync: ratio(sum(WAITERS), sum(SYNCS)),
        cpu_seconds,
        cpu_seconds_per_1000: ratio(cpu_seconds * 1e3, operations),
        resident_mb: resident as f64 / 1e6,
    }
}

/// The groups that a node leads.
pub fn leads(node: &NodeSample) -> Vec<String> {
    node.metrics.by_group(LEADS).filter(|(_, leads)| *leads > 0.0).map(|(group, _)| group.to_string()).collect()
}
