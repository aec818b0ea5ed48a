//! The figures of one build, by workload and quantity.

use serde::Serialize;

use crate::output::{figure, figure_or_none, table};

/// What a figure measures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Quantity {
    PerSecond,
    P50Ms,
    P50FromSendMs,
    P99Ms,
    NodeCpuMs,
    ClientCpuMs,
    Failed,
    Refused,
    Candidates,
    Fetched,
    ListedFoundPercent,
    ListedFlaggedPercent,
    UnlistedHitPercent,
    ResidentMb,
    PeakMb,
    Seconds,
    SecondsUntilIndexed,
    PartialPercent,
    EtcdPerSecond,
    EtcdCpuMs,
}

impl Quantity {
    /// As the report shows it.
    pub fn label(self) -> &'static str {
        match self {
            Self::PerSecond => "per s",
            Self::P50Ms => "p50 ms",
            Self::P50FromSendMs => "p50 ms from sending",
            Self::P99Ms => "p99 ms",
            Self::NodeCpuMs => "node CPU ms each",
            Self::ClientCpuMs => "client CPU ms each",
            Self::Failed => "failed",
            Self::Refused => "refused",
            Self::Candidates => "candidates per query",
            Self::Fetched => "fetched per query",
            Self::ListedFoundPercent => "listed found %",
            Self::ListedFlaggedPercent => "listed possible or cut off %",
            Self::UnlistedHitPercent => "unlisted with a hit %",
            Self::ResidentMb => "largest node MB",
            Self::PeakMb => "peak MB so far",
            Self::Seconds => "seconds",
            Self::SecondsUntilIndexed => "further seconds until indexed",
            Self::PartialPercent => "partial or failed just after %",
            Self::EtcdPerSecond => "etcd per s",
            Self::EtcdCpuMs => "etcd CPU ms each",
        }
    }
}

#[derive(Debug, Serialize)]
struct Figure {
    work: String,
    quantity: Quantity,
    value: f64,
}

/// In the order of measurement.
#[derive(Debug, Default, Serialize)]
pub struct Figures {
    figures: Vec<Figure>,
    /// Measurements that ended with an error.
    pub failures: Vec<String>,
}

impl Figures {
    /// Keeps a figure.
    pub fn add(&mut self, work: &str, quantity: Quantity, value: f64) {
        self.figures.push(Figure { work: work.to_string(), quantity, value });
    }

    /// None if it was not measured.
    pub fn get(&self, work: &str, quantity: Quantity) -> Option<f64> {
        self.figures.iter().find(|it| it.work == work && it.quantity == quantity).map(|it| it.value)
    }

    /// Failed requests and measurements.
    pub fn errors(&self) -> u64 {
        let failed = self.figures.iter().filter(|it| it.quantity == Quantity::Failed);
        failed.map(|it| it.value as u64).sum::<u64>() + self.failures.len() as u64
    }

    /// Each figure beside the baseline's.
    pub fn to_text(&self, baseline: &Self) -> String {
        let row = |Figure { work, quantity, value }: &Figure| {
            [format!("{work}: {}", quantity.label()), figure_or_none(baseline.get(work, *quantity)), figure(*value)]
        };
        let rows: Vec<_> = self.figures.iter().map(row).collect();
        table("Figures (node CPU is the sum over all nodes)", ["work", "baseline", "result"], &rows)
    }
}
