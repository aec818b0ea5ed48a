//! The rows of the table of targets: what each measures, the bound that it must meet, and the target that it aims for.
//! Ratios are to the release fec49ebf, built the same way.

use Goal::{AtLeast, AtMost, TimesAtLeast, TimesAtMost};

use super::figures::Quantity::{self, EtcdPerSecond, IdleCpuMs, NodeCpuMs, P50Ms, PerSecond, Seconds, ServerCpuMs};

/// A workload and one of its quantities.
pub type Key = (&'static str, Quantity);

/// A bound on a result, or on its ratio to the baseline's.
#[derive(Debug, Clone, Copy)]
pub enum Goal {
    AtLeast(f64),
    AtMost(f64),
    TimesAtLeast(f64),
    TimesAtMost(f64),
}

impl Goal {
    /// Whether the bound is met. None if the result or ratio that it needs was not measured.
    pub fn holds(self, result: Option<f64>, ratio: Option<f64>) -> Option<bool> {
        match self {
            AtLeast(least) => Some(result? >= least),
            AtMost(most) => Some(result? <= most),
            TimesAtLeast(least) => Some(ratio? >= least),
            TimesAtMost(most) => Some(ratio? <= most),
        }
    }

    /// As the table shows it.
    pub fn text(self) -> String {
        let (sign, bound, times) = match self {
            AtLeast(least) => (">=", least, ""),
            AtMost(most) => ("<=", most, ""),
            TimesAtLeast(least) => (">=", least, "x"),
            TimesAtMost(most) => ("<=", most, "x"),
        };
        format!("{sign}{}{times}", (bound * 1e3).round() / 1e3)
    }
}

/// Where a figure of the table comes from.
pub struct Source {
    pub key: Key,
    /// If set, the figure `key` is divided by this other figure, measured on the same build.
    pub divisor: Option<Key>,
}

/// One figure of a row.
pub struct Part {
    pub source: Source,
    pub required: Option<Goal>,
    pub target: Goal,
}

/// Figures that are shown beside a row, and do not affect its verdict.
pub struct Aside {
    pub label: &'static str,
    pub sources: &'static [Source],
}

/// A row of the table.
pub struct TableRow {
    pub title: &'static str,
    pub parts: &'static [Part],
    pub aside: Option<Aside>,
}

const fn direct(key: Key) -> Source {
    Source { key, divisor: None }
}

const fn share_of_etcd(work: &'static str) -> Source {
    Source { key: (work, PerSecond), divisor: Some((work, EtcdPerSecond)) }
}

const fn plain(key: Key, required: Goal, target: Goal) -> Part {
    Part { source: direct(key), required: Some(required), target }
}

/// The target for an inspection's p50, whoever the officer is.
const INSPECTION_P50: Goal = AtMost(2.0);
const IDLE: Aside = Aside { label: "idle CPU ms a second", sources: &[direct(("border", IdleCpuMs))] };
const ETCD_WITH_TLS: Aside =
    Aside { label: "of etcd's with TLS", sources: &[share_of_etcd("write-tls"), share_of_etcd("read-tls")] };

/// The table.
pub const ROWS: [TableRow; 9] = [
    TableRow {
        title: "/match, one client, OFAC's list: p50 ms",
        parts: &[plain(("match-ofac", P50Ms), TimesAtMost(0.2), AtMost(2.5))],
        aside: None,
    },
    TableRow {
        title: "CPU ms per /match query, 45,000 lookouts",
        parts: &[plain(("match", ServerCpuMs), TimesAtMost(0.6), AtMost(0.75))],
        aside: None,
    },
    TableRow {
        title: "inspection at 50 a second, ms: p50; CPU",
        parts: &[
            plain(("latency", P50Ms), TimesAtMost(0.8), INSPECTION_P50),
            plain(("latency", NodeCpuMs), TimesAtMost(0.8), AtMost(2.0)),
        ],
        aside: Some(IDLE),
    },
    TableRow {
        title: "the same p50 for an officer who sees only some crossings",
        parts: &[plain(("latency-partial", P50Ms), TimesAtMost(0.1), INSPECTION_P50)],
        aside: None,
    },
    TableRow {
        title: "screens a second at 10,000; at a million",
        parts: &[
            plain(("screens-10000", PerSecond), TimesAtLeast(1.0), AtLeast(5_000.0)),
            plain(("screens-1000000", PerSecond), TimesAtLeast(1.0), AtLeast(2_000.0)),
        ],
        aside: None,
    },
    TableRow {
        title: "inspections a second with p99 under 150 ms",
        parts: &[plain(("capacity", PerSecond), TimesAtLeast(1.0), AtLeast(3_000.0))],
        aside: None,
    },
    TableRow {
        title: "writes; reads, as a share of etcd's",
        parts: &[
            Part { source: share_of_etcd("write"), required: Some(AtLeast(0.45)), target: AtLeast(0.7) },
            Part { source: share_of_etcd("read"), required: Some(AtLeast(0.55)), target: AtLeast(0.8) },
        ],
        aside: Some(ETCD_WITH_TLS),
    },
    TableRow {
        title: "import of a million lookouts, s",
        parts: &[plain(("import-1000000", Seconds), TimesAtMost(1.0), AtMost(60.0))],
        aside: None,
    },
    TableRow {
        title: "purge of 100,000 crossings of a million, s",
        parts: &[Part {
            source: direct(("purge-100000-of-1000000-at-50", Seconds)),
            required: None,
            target: AtMost(60.0),
        }],
        aside: None,
    },
];
