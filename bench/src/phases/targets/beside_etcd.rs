//! Compares the reads and writes of an empty cluster with those of etcd.

use std::sync::Arc;

use super::etcd::{Beside, Comparison, Transport, Work};
use super::figures::Quantity::{ClientCpuMs, EtcdCpuMs, EtcdPerSecond, NodeCpuMs, P99Ms, PerSecond, Refused};
use super::{Build, CLIENTS, Row};
use crate::error::BenchError;
use crate::prepared::Recipe;
use crate::settle::rest_after_writes;
use crate::work::Supply;

/// Each transport gets a new cluster of ours, so that only one etcd runs at a time and both meet the same data.
pub(super) async fn measure(
    build: &mut Build<'_>,
    supply: &Arc<Supply>,
    transport: Transport,
) -> Result<(), BenchError> {
    // The measured writes grow the cluster, so it is never kept for a later run.
    let cluster = build.store.start(&Recipe::new("etcd", "")).await?;
    let dir = cluster.dir().join("etcd");
    let comparison = Comparison::start(&cluster, &build.args.etcd, &dir, transport, supply, CLIENTS).await?;
    rest_after_writes(&cluster).await?;
    let [read, write] = match transport {
        Transport::Plain => ["read", "write"],
        Transport::Tls => ["read-tls", "write-tls"],
    };
    for (row, work, name) in [(Row::Reads, Work::Read, read), (Row::Writes, Work::Write, write)] {
        if !build.wants(&[row]) {
            continue;
        }
        let compared = comparison.compare(&build.named(name), work, CLIENTS, build.args).await;
        let result = compared.and_then(|Beside { ours, etcd, refused, .. }| {
            let values = [
                (PerSecond, ours.per_second),
                (EtcdPerSecond, etcd.per_second),
                (P99Ms, ours.latency_ms.p99),
                (Refused, refused),
                (NodeCpuMs, ours.processor_ms_each),
                (ClientCpuMs, ours.client_processor_ms_each),
                (EtcdCpuMs, etcd.processor_ms_each),
            ];
            build.record(name, values)
        });
        build.record_failure(name, result)?;
    }
    Ok(())
}
