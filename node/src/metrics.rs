//! Metrics of a node: one registry each, labels that name calls, codes and groups, never anything of a person.

use std::time::Duration;

use model::ids::GroupId;
use prometheus::{HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Opts, TextEncoder};
use raft::metrics::{GroupMetrics, LogMetrics, PeerMetrics, Registry, SECONDS};

use crate::audit::{AuditMetrics, PublishMetrics};
use crate::backup::BackupMetrics;
use crate::config::Config;
use crate::gate::{AccessMetrics, AdmissionMetrics, DenialMetrics, Seen, SpendingMetrics};
use crate::island::IslandMetrics;
use crate::keys::KeyMetrics;
use crate::notices;
use crate::passwords::Hashing;
use crate::searches::Searches;
use crate::vitals::Vitals;

const REFERENCE_HEAD: &str = "\
# Metrics

Written by `portcullis-node metrics`. A node serves them on `/metrics`; `group` is `directory`, `records-N` or `audit-N`. A counter with
labels appears with its first event, and those of backups only with `--backup-dir`. What to watch is in the
[operator guide](operator-guide.md#metrics).
";

/// All metrics of a node.
#[derive(Clone)]
pub struct Metrics {
    registry: Registry,
    pub log: LogMetrics,
    pub groups: GroupMetrics,
    pub peers: PeerMetrics,
    pub audit: AuditMetrics,
    pub island: IslandMetrics,
    pub publish: PublishMetrics,
    pub search: SearchMetrics,
    pub searches: Searches,
    pub access: AccessMetrics,
    pub denials: DenialMetrics,
    pub admission: AdmissionMetrics,
    pub seen: Seen,
    pub spending: SpendingMetrics,
    pub hashing: Hashing,
    pub keys: KeyMetrics,
    pub vitals: Vitals,
    pub notices_lost: IntCounter,
    pub looks_back: IntGauge,
    pub sources: IntGaugeVec,
    pub calibration: IntGauge,
    calls: IntCounterVec,
    seconds: HistogramVec,
    overridden: IntCounter,
    ready: IntGauge,
    info: IntGaugeVec,
}

/// The outcomes that the alert `PortcullisQuestionsFail` counts.
const ALERTED_OUTCOMES: [&str; 7] =
    ["unavailable", "audit-unavailable", "island-closed", "outcome-unknown", "deadline", "busy", "internal"];

impl Metrics {
    /// A registry with every metric.
    /// `searches` is how many questions search at a time.
    pub fn new(searches: usize) -> Result<Self, prometheus::Error> {
        let registry = Registry::default();
        let seconds = HistogramOpts::new("portcullis_call_seconds", "Request duration, including the audit write.");
        let metrics = Self {
            log: LogMetrics::new(&registry)?,
            groups: GroupMetrics::new(&registry)?,
            peers: PeerMetrics::new(&registry)?,
            audit: AuditMetrics::new(&registry)?,
            island: IslandMetrics::new(&registry)?,
            publish: PublishMetrics::new(&registry)?,
            search: SearchMetrics::new(&registry)?,
            searches: Searches::new(searches, &registry)?,
            access: AccessMetrics::new(&registry)?,
            denials: DenialMetrics::new(&registry)?,
            admission: AdmissionMetrics::new(&registry)?,
            seen: Seen::new(&registry)?,
            spending: SpendingMetrics::new(&registry)?,
            hashing: Hashing::new(searches.div_ceil(2), &registry)?,
            keys: KeyMetrics::new(&registry)?,
            vitals: Vitals::new(&registry)?,
            notices_lost: notices::lost(&registry)?,
            sources: IntGaugeVec::new(
                Opts::new(
                    "portcullis_sources",
                    "Sources that are `stale`, have a `held` import, or had a `large-change` in the last day.",
                ),
                &["state"],
            )?,
            calibration: IntGauge::new(
                "portcullis_calibration_lookouts",
                "List size that the default matching policy is calibrated for.",
            )?,
            looks_back: IntGauge::new("portcullis_looks_back_waiting", "New lookouts waiting for a look-back search.")?,
            calls: IntCounterVec::new(
                Opts::new(
                    "portcullis_calls_total",
                    "Calls by name and outcome: `ok`, a stable error code, or `gone` if the client left.",
                ),
                &["call", "outcome"],
            )?,
            seconds: HistogramVec::new(seconds.buckets(SECONDS.to_vec()), &["call"])?,
            overridden: IntCounter::new(
                "portcullis_hits_overridden_total",
                "Hits returned as overridden, so that the traveller was not stopped again.",
            )?,
            ready: IntGauge::new("portcullis_ready", "1 while every group has a leader and this node serves.")?,
            info: IntGaugeVec::new(
                Opts::new("portcullis_node_info", "Always 1; the labels identify the node and its location."),
                &["node", "version", "region", "zone", "port"],
            )?,
            registry,
        };
        metrics.registry.register(Box::new(metrics.info.clone()))?;
        metrics.registry.register(Box::new(metrics.looks_back.clone()))?;
        metrics.registry.register(Box::new(metrics.sources.clone()))?;
        metrics.registry.register(Box::new(metrics.calibration.clone()))?;
        metrics.registry.register(Box::new(metrics.calls.clone()))?;
        metrics.registry.register(Box::new(metrics.seconds.clone()))?;
        metrics.registry.register(Box::new(metrics.overridden.clone()))?;
        metrics.registry.register(Box::new(metrics.ready.clone()))?;
        // A rate cannot see the first increase of a series that starts above zero.
        for outcome in ALERTED_OUTCOMES {
            metrics.calls.with_label_values(&["inspect", outcome]);
            metrics.calls.with_label_values(&["screen", outcome]);
        }
        Ok(metrics)
    }

    /// Says which node this is, for those who join its labels to other series.
    pub fn introduce(&self, Config { node, region, zone, port, .. }: &Config) -> Result<(), prometheus::Error> {
        let labels = [&node.to_string(), env!("CARGO_PKG_VERSION"), region, zone, port];
        self.info.get_metric_with_label_values::<&str>(&labels).map(|info| info.set(1))
    }

    /// docs/metrics.md: every metric that a node may have.
    pub fn reference() -> Result<String, prometheus::Error> {
        let all = Self::new(1)?;
        all.of_backups()?;
        Ok(format!("{REFERENCE_HEAD}\n{}", all.registry.reference()))
    }

    /// Those of a node that keeps backups: on another one they would say that there is none.
    pub fn of_backups(&self) -> Result<BackupMetrics, prometheus::Error> {
        BackupMetrics::new(&self.registry)
    }

    /// A call ended.
    pub fn called(&self, call: &'static str, outcome: &str, took: Duration) {
        self.calls.with_label_values(&[call, outcome]).inc();
        self.seconds.with_label_values(&[call]).observe(took.as_secs_f64());
    }

    /// An answer left with so many overridden hits.
    pub fn overridden(&self, hits: usize) {
        self.overridden.inc_by(hits as u64);
    }

    /// Whether the node is ready.
    pub fn set_ready(&self, ready: bool) {
        self.ready.set(i64::from(ready));
    }

    /// The exposition text of Prometheus.
    pub fn text(&self) -> Result<String, prometheus::Error> {
        self.text_of(|_| true)
    }

    /// The same of some metrics, by their names.
    pub fn text_of(&self, wanted: impl Fn(&str) -> bool) -> Result<String, prometheus::Error> {
        let mut families = self.registry.gather();
        families.retain(|family| wanted(family.name()));
        TextEncoder::new().encode_to_string(&families)
    }
}

/// How the search indexes stand.
#[derive(Clone)]
pub struct SearchMetrics {
    covered: IntGaugeVec,
    lag: IntGaugeVec,
    pending: IntGaugeVec,
    records: IntCounterVec,
    held: IntGaugeVec,
}

impl SearchMetrics {
    fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let gauge = |name: &str, help: &str| IntGaugeVec::new(Opts::new(name, help), &["group"]);
        let indexed = Opts::new("portcullis_index_records_total", "Records written to the search index.");
        let held = Opts::new("portcullis_index_records", "Records per search index; level 4 has a separate index.");
        let metrics = Self {
            covered: gauge("portcullis_index_covered_index", "Last log entry included in the search index.")?,
            lag: gauge("portcullis_index_lag_entries", "Log entries applied and not indexed.")?,
            pending: gauge("portcullis_index_pending_records", "Unindexed changes scanned by the last query.")?,
            records: IntCounterVec::new(indexed, &["group"])?,
            held: IntGaugeVec::new(held, &["group", "index"])?,
        };
        for vec in [&metrics.covered, &metrics.lag, &metrics.pending] {
            registry.register(Box::new(vec.clone()))?;
        }
        registry.register(Box::new(metrics.records.clone()))?;
        registry.register(Box::new(metrics.held.clone()))?;
        Ok(metrics)
    }

    /// Each index holds so many records.
    pub fn held(&self, group: GroupId, counts: [(&str, u64); 2]) {
        for (index, count) in counts {
            self.held.with_label_values(&[&group.to_string(), index]).set(count as i64);
        }
    }

    /// So many records were written to the index.
    pub fn indexed(&self, group: GroupId, records: usize) {
        self.records.with_label_values(&[&group.to_string()]).inc_by(records as u64);
    }

    /// The index covers the log up to an entry, and lacks so many.
    pub fn covers(&self, group: GroupId, covered: u64, lag: u64) {
        let group = group.to_string();
        self.covered.with_label_values(&[&group]).set(covered as i64);
        self.lag.with_label_values(&[&group]).set(lag as i64);
    }

    /// Changes that a question had to match from the feed.
    pub fn pending(&self, group: GroupId, changes: usize) {
        self.pending.with_label_values(&[&group.to_string()]).set(changes as i64);
    }
}
