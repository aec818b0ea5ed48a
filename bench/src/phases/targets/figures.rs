//! The figures of one build, by workload and quantity.

use serde::{Deserialize, Serialize};

use crate::output::{figure, table};

/// What a figure measures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Quantity {
    PerSecond,
    P50Ms,
    P50FromSendMs,
    P99Ms,
    NodeCpuMs,
    ClientCpuMs,
    PortalCpuMs,
    ServerCpuMs,
    Cores,
    IdleCpuMs,
    Failed,
    OthersFailed,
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
            Self::PortalCpuMs => "portal CPU ms each",
            Self::ServerCpuMs => "CPU ms each, all servers",
            Self::Cores => "cores used by nodes",
            Self::IdleCpuMs => "idle CPU ms per s",
            Self::Failed => "failed",
            Self::OthersFailed => "calls of desks failed",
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

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Figure {
    work: String,
    quantity: Quantity,
    /// One for each round.
    values: Vec<f64>,
}

impl Figure {
    /// Combines the rounds: the sum for counts of failures and refusals, and the median for every other quantity.
    fn value(&self) -> f64 {
        if matches!(self.quantity, Quantity::Failed | Quantity::OthersFailed | Quantity::Refused) {
            return self.values.iter().sum();
        }
        let mut sorted = self.values.clone();
        sorted.sort_by(f64::total_cmp);
        let at = |index: usize| sorted.get(index).copied().unwrap_or(f64::NAN);
        (at(sorted.len().saturating_sub(1) / 2) + at(sorted.len() / 2)) / 2.0
    }

    /// Formats the value, followed by the range over its rounds if they differ.
    fn cell(&self) -> String {
        let least = self.values.iter().copied().fold(f64::INFINITY, f64::min);
        let most = self.values.iter().copied().fold(f64::NEG_INFINITY, f64::max);
        let range = if least < most { format!(" ({} to {})", figure(least), figure(most)) } else { String::new() };
        figure(self.value()) + &range
    }
}

/// All figures of one build, in the order of measurement.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Figures {
    figures: Vec<Figure>,
    /// Measurements that ended with an error.
    pub failures: Vec<String>,
}

impl Figures {
    /// Keeps the figure of one round.
    pub fn add(&mut self, work: &str, quantity: Quantity, value: f64) {
        match self.figures.iter().position(|it| it.work == work && it.quantity == quantity) {
            Some(at) => self.figures[at].values.push(value),
            None => self.figures.push(Figure { work: work.to_string(), quantity, values: vec![value] }),
        }
    }

    fn find(&self, work: &str, quantity: Quantity) -> Option<&Figure> {
        self.figures.iter().find(|it| it.work == work && it.quantity == quantity)
    }

    /// None if it was not measured.
    pub fn get(&self, work: &str, quantity: Quantity) -> Option<f64> {
        self.find(work, quantity).map(Figure::value)
    }

    /// Replaces the figures of every workload that `newer` has, and keeps the others.
    pub fn update(&mut self, newer: &Self) {
        self.figures.retain(|old| newer.figures.iter().all(|new| new.work != old.work));
        self.figures.extend_from_slice(&newer.figures);
    }

    /// Failed requests and measurements.
    pub fn errors(&self) -> u64 {
        let failed = self.figures.iter().filter(|it| it.quantity == Quantity::Failed);
        failed.map(|it| it.value() as u64).sum::<u64>() + self.failures.len() as u64
    }

    /// Each figure beside the baseline's.
    pub fn to_text(&self, baseline: &Self) -> String {
        let row = |it: &Figure| {
            let earlier = baseline.find(&it.work, it.quantity).map_or_else(|| "-".to_string(), Figure::cell);
            [format!("{}: {}", it.work, it.quantity.label()), earlier, it.cell()]
        };
        let rows: Vec<_> = self.figures.iter().map(row).collect();
        table("Figures (node CPU is the sum over all nodes)", ["work", "baseline", "result"], &rows)
    }
}

#[cfg(test)]
mod tests {
    use super::Quantity::{Failed, PerSecond};
    use super::*;

    #[test]
    fn rounds_give_their_median_and_all_their_failures() {
        let mut figures = Figures::default();
        for (rate, failed, median) in [(30.0, 0.0, 30.0), (10.0, 2.0, 20.0), (11.0, 0.0, 11.0)] {
            figures.add("read", PerSecond, rate);
            figures.add("read", Failed, failed);
            assert_eq!(figures.get("read", PerSecond), Some(median));
        }
        assert_eq!(figures.errors(), 2);
        assert!(figures.to_text(&Figures::default()).contains("11.0 (10.0 to 30.0)"));
    }
}
