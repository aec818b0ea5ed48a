//! A node's metrics registry. Labels name calls, codes and groups, and never hold personal data.

mod cluster;
mod heard_parts;
mod lanes;
#[doc(hidden)]
pub mod manifests;
mod record_index;
mod scans;
mod self_test;
mod trust;
mod unreadable;

use std::time::Duration;

use prometheus::{HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, TextEncoder};
use raft::metrics::{GroupMetrics, LogMetrics, PeerMetrics, Registry, SECONDS};

use crate::audit::island::IslandMetrics;
use crate::audit::{AuditMetrics, PublishMetrics};
use crate::backup::BackupMetrics;
use crate::cluster::repair::RepairMetrics;
use crate::cluster::retention::RetentionMetrics;
use crate::config::Config;
use crate::gate::{AccessMetrics, AdmissionMetrics, DenialMetrics, Seen, SpendingMetrics};
use crate::keys::KeyMetrics;
use crate::keys::passwords::Hashing;
use crate::records::notices;
use crate::runtime::searches::Searches;
use crate::runtime::vitals::Vitals;
pub use crate::screening::index_metrics::SearchMetrics;
use crate::services::monitoring::manifests::ManifestWork;
pub use cluster::ClusterMetrics;
#[doc(hidden)]
pub use heard_parts::HeardParts;
#[doc(hidden)]
pub use record_index::RecordIndexMetrics;
#[doc(hidden)]
pub use self_test::SelfTestMetrics;
#[doc(hidden)]
pub use trust::TrustMetrics;
#[doc(hidden)]
pub use unreadable::UnreadableData;

const REFERENCE_HEAD: &str = "\
# Metrics

Written by `portcullis-node metrics`. A node serves them on `/metrics`; `group` is `directory`, `records-N` or `audit-N`. A counter with
labels appears with its first event, and those of backups only with `--backup-dir`. What to watch is in the
[operator guide](../operate/running-nodes.md#metrics). A counter has at most 1,024 values of `port` and 64 of `partner`; further ones
are `other`. The [portal](../operate/running-nodes.md#portal-metrics) and the [gateway](../integrate/gateway.md#monitoring) have their own metrics.
";

/// All metrics of a node.
#[derive(Clone)]
pub struct Metrics {
    pub registry: Registry,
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
    pub retention: RetentionMetrics,
    #[doc(hidden)]
    pub repair: RepairMetrics,
    pub manifests: ManifestWork,
    pub vitals: Vitals,
    pub cluster: ClusterMetrics,
    pub notices_lost: IntCounter,
    pub looks_back: IntGauge,
    pub sources: IntGaugeVec,
    pub calibration: IntGauge,
    #[doc(hidden)]
    pub without_pointers: IntGauge,
    #[doc(hidden)]
    pub record_index: RecordIndexMetrics,
    pub(crate) scans: scans::ScanMetrics,
    pub(crate) lanes: lanes::LaneMetrics,
    #[doc(hidden)]
    pub trust: TrustMetrics,
    #[doc(hidden)]
    pub self_test: SelfTestMetrics,
    #[doc(hidden)]
    pub unreadable: UnreadableData,
    calls: IntCounterVec,
    seconds: HistogramVec,
    overridden: IntCounter,
    ready: IntGauge,
    pub info: IntGaugeVec,
}

/// The outcomes that the alert `PortcullisQuestionsFail` counts.
const ALERTED_OUTCOMES: [&str; 7] =
    ["unavailable", "audit-unavailable", "island-closed", "outcome-unknown", "deadline", "busy", "internal"];

impl Metrics {
    /// Publishes this node's id, version and location as labels of `portcullis_node_info`, which queries can join to
    /// other series.
    pub fn introduce(&self, Config { node, region, zone, port, .. }: &Config) -> Result<(), prometheus::Error> {
        let labels = [&node.to_string(), env!("CARGO_PKG_VERSION"), region, zone, port];
        self.info.get_metric_with_label_values::<&str>(&labels).map(|info| info.set(1))
    }

    /// A registry with every metric. `searches` is the number of concurrent searches.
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
            retention: RetentionMetrics::new(&registry)?,
            repair: RepairMetrics::new(&registry)?,
            manifests: ManifestWork::new(&registry)?,
            vitals: Vitals::new(&registry)?,
            cluster: ClusterMetrics::new(&registry)?,
            notices_lost: notices::lost(&registry)?,
            sources: registry.gauge_vec(
                "portcullis_sources",
                "Sources that are `stale`, have a `held` import or a `failed` refresh, or had a `large-change` in the last day.",
                &["state"],
            )?,
            calibration: registry.gauge(
                "portcullis_calibration_lookouts",
                "List size that the default matching policy is calibrated for.",
            )?,
            without_pointers: registry.gauge(
                "portcullis_pointers_missing_groups",
                "Records groups that each inspection asks, because their pointers are not complete. 0 in a cluster too small to need pointers.",
            )?,
            record_index: RecordIndexMetrics::new(&registry)?,
            scans: scans::ScanMetrics::new(&registry)?,
            lanes: lanes::LaneMetrics::new(&registry)?,
            trust: TrustMetrics::new(&registry)?,
            self_test: SelfTestMetrics::new(&registry)?,
            unreadable: UnreadableData::default(),
            looks_back: registry
                .gauge("portcullis_looks_back_waiting", "New lookouts waiting for a look-back search.")?,
            calls: registry.counter_vec(
                "portcullis_calls_total",
                "Calls by name and outcome: `ok`, a stable error code, or `gone` if the client left.",
                &["call", "outcome"],
            )?,
            seconds: registry.add(HistogramVec::new(seconds.buckets(SECONDS.to_vec()), &["call"])?)?,
            overridden: registry.counter(
                "portcullis_hits_overridden_total",
                "Hits returned as overridden, so that the traveller was not stopped again.",
            )?,
            ready: registry.gauge("portcullis_ready", "1 while every group has a leader and this node serves.")?,
            info: registry.gauge_vec(
                "portcullis_node_info",
                "Always 1; the labels identify the node and its location.",
                &["node", "version", "region", "zone", "port"],
            )?,
            registry,
        };
        // Create these series at zero, because Prometheus's `rate` misses the first increase of a series that starts
        // above zero.
        for outcome in ALERTED_OUTCOMES {
            metrics.calls.with_label_values(&["inspect", outcome]);
            metrics.calls.with_label_values(&["screen", outcome]);
        }
        Ok(metrics)
    }

    /// docs/reference/metrics.md: every metric that a node may have.
    pub fn reference() -> Result<String, prometheus::Error> {
        let all = Self::new(1)?;
        all.of_backups()?;
        Ok(format!("{REFERENCE_HEAD}\n{}", all.registry.reference()))
    }

    /// Registers the backup metrics. Call this only on a node that keeps backups. Elsewhere they would report a missing
    /// backup.
    pub fn of_backups(&self) -> Result<BackupMetrics, prometheus::Error> {
        BackupMetrics::new(&self.registry)
    }

    /// Records a finished call.
    pub fn called(&self, call: &'static str, outcome: &str, took: Duration) {
        self.calls.with_label_values(&[call, outcome]).inc();
        self.seconds.with_label_values(&[call]).observe(took.as_secs_f64());
    }

    /// Counts the overridden hits of an answer.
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

    /// The exposition text of the metrics selected by name.
    pub fn text_of(&self, wanted: impl Fn(&str) -> bool) -> Result<String, prometheus::Error> {
        let mut families = self.registry.gather();
        families.retain(|family| wanted(family.name()));
        TextEncoder::new().encode_to_string(&families)
    }
}
