//! The report: each figure as measured in this run and at the national size, and whether the national figure was
//! measured or extrapolated.

use serde::Serialize;

use super::loading::{Footprint, Loaded, Stage};
use super::windows::{Peak, Usage};
use super::{Measured, NATIONAL, Size, Sizing};
use crate::headroom::GB;
use crate::output::{by_code, figure, figure_or_none, table};
use crate::phases::users::shift::INSPECTION;

const MEASURED: &str = "measured";
const SCALED: &str = "SCALED";
const NOT_SCALED: &str = "smaller run only";

/// One figure.
#[derive(Debug, Serialize)]
pub struct Line {
    name: String,
    in_this_run: f64,
    national: Option<f64>,
    basis: &'static str,
}

impl Line {
    /// `is_national_size` means that the run had the national size in everything that the figure depends on. Otherwise the
    /// national figure is the extrapolation `scaled`, if there is one.
    fn new(name: impl Into<String>, in_this_run: f64, is_national_size: bool, scaled: Option<f64>) -> Self {
        let (national, basis) = match scaled {
            _ if is_national_size => (Some(in_this_run), MEASURED),
            Some(_) => (scaled, SCALED),
            None => (None, NOT_SCALED),
        };
        Self { name: name.into(), in_this_run, national, basis }
    }
}

/// Selects one field of a footprint.
type Part = fn(&Footprint) -> f64;

const PARTS: [(&str, Part); 4] = [
    ("core node, disk", |it| it.core_disk),
    ("core node, memory", |it| it.core_memory),
    ("port node, disk", |it| it.port_disk),
    ("port node, memory", |it| it.port_memory),
];

/// Each stage with its name and its national number of rows.
fn stages(loaded: &Loaded) -> [(&'static str, &Stage, u32); 3] {
    [
        ("lookout", &loaded.lookouts, NATIONAL.lookouts),
        ("account", &loaded.accounts, NATIONAL.users),
        ("stolen document", &loaded.documents, NATIONAL.documents),
    ]
}

/// The cost that the rows missing from the national size would add. `each` gives the cost of one row of a stage.
fn shortfall(loaded: &Loaded, each: impl Fn(&Stage) -> f64) -> f64 {
    stages(loaded).into_iter().map(|(_, stage, goal)| each(stage) * (f64::from(goal) - f64::from(stage.count))).sum()
}

fn stored(loaded: &Loaded, footprint: &Footprint) -> Vec<Line> {
    let is_national_size = stages(loaded).into_iter().all(|(_, stage, goal)| stage.count == goal);
    let line = |(name, of): (&str, Part)| {
        let scaled = of(footprint) + shortfall(loaded, |stage| stage.each(of));
        Line::new(format!("{name}, GB"), of(footprint) / GB, is_national_size, Some(scaled / GB))
    };
    let seconds: f64 =
        stages(loaded).into_iter().map(|(_, stage, _)| stage.seconds_each() * f64::from(stage.count)).sum();
    let scaled = seconds + shortfall(loaded, Stage::seconds_each);
    let mut lines = Vec::from(PARTS.map(line));
    lines.push(Line::new("loading, minutes", seconds / 60.0, is_national_size, Some(scaled / 60.0)));
    lines.push(Line::new("core node, Raft log besides its disk, GB", footprint.core_log / GB, is_national_size, None));
    lines
}

impl Measured {
    /// Idle CPU milliseconds a second that each simulated port adds to the core nodes.
    fn port_cost(&self) -> f64 {
        (self.all_ports.usage.core_cpu_ms - self.one_port.usage.core_cpu_ms).max(0.0) / f64::from(self.size.ports - 1)
    }

    /// CPU milliseconds above idle for each of a window's travellers or changes.
    fn cost(&self, usage: &Usage, count: u32, of: fn(&Usage) -> f64) -> f64 {
        (of(usage) - of(&self.all_ports.usage)) * usage.seconds / f64::from(count)
    }

    fn peaks(&self) -> [(&'static str, &Peak); 2] {
        [("through one port", &self.through_port), ("by all ports' officers at the core", &self.at_core)]
    }
}

impl Size {
    /// This size beside the national one.
    pub(super) fn to_table(self, title: &str) -> String {
        let sizes = self.named().into_iter().zip(NATIONAL.named());
        let rows = sizes.map(|((name, run), (_, goal))| [name.to_string(), run.to_string(), goal.to_string()]);
        table(title, ["", "in this run", "national"], &Vec::from_iter(rows))
    }

    fn named(self) -> [(&'static str, u32); 5] {
        [
            ("ports", self.ports),
            ("signed-in users", self.users),
            ("lookouts", self.lookouts),
            ("stolen documents", self.documents),
            ("travellers a second", self.travellers_per_second),
        ]
    }
}

/// Sizes and CPU are scaled linearly. Latencies never are.
pub(super) fn lines(it: &Measured) -> Vec<Line> {
    let (has_ports, is_national_size) = (it.size.ports == NATIONAL.ports, it.size.named() == NATIONAL.named());
    let idle = it.one_port.usage.core_cpu_ms + it.port_cost() * f64::from(NATIONAL.ports - 1);
    let mut lines = stored(&it.loaded, &it.footprint);
    lines.extend([
        Line::new("idle: CPU of the core, cores", it.all_ports.usage.core_cpu_ms / 1e3, has_ports, Some(idle / 1e3)),
        Line::new("idle: oldest copy at a port, ms", it.all_ports.staleness_ms, has_ports, None),
    ]);
    if let Some(changes) = &it.changes {
        lines.push(Line::new("a new lookout at every port: p50 ms", changes.everywhere_ms.p50, has_ports, None));
        lines.push(Line::new("a new lookout at every port: max ms", changes.everywhere_ms.max, has_ports, None));
    }
    for (name, peak) in it.peaks() {
        let each = it.cost(&peak.usage, peak.travellers, |usage| usage.core_cpu_ms);
        let cores = (idle + each * f64::from(NATIONAL.travellers_per_second)) / 1e3;
        lines.push(Line::new(
            format!("{name}: CPU of the core, cores"),
            peak.usage.core_cpu_ms / 1e3,
            is_national_size,
            Some(cores),
        ));
        for calls in peak.calls.iter().filter(|calls| calls.name == INSPECTION) {
            lines.push(Line::new(format!("{name}: inspection p50 ms"), calls.latency_ms.p50, is_national_size, None));
            lines.push(Line::new(format!("{name}: inspection p99 ms"), calls.latency_ms.p99, is_national_size, None));
        }
        lines.push(Line::new(format!("{name}: oldest copy at a port, ms"), peak.staleness_ms, is_national_size, None));
    }
    lines
}

fn unit_costs(it: &Measured) -> Vec<[String; 2]> {
    let (idle, port) = (&it.all_ports.usage, &it.through_port);
    let mut costs = vec![
        ("idle CPU of the core with one port, ms a second".to_string(), it.one_port.usage.core_cpu_ms),
        ("idle CPU that a further port adds to the core, ms a second".to_string(), it.port_cost()),
        ("idle CPU of a port node, ms a second".to_string(), idle.port_cpu_ms),
        ("bytes a second to an idle port".to_string(), idle.port_bytes),
        ("bytes a second to a port at the peak".to_string(), it.at_core.usage.port_bytes),
        (
            "CPU ms per traveller on the port node".to_string(),
            it.cost(&port.usage, port.travellers, |usage| usage.port_cpu_ms),
        ),
        ("sign-ins a second".to_string(), f64::from(it.size.users) / it.sign_in_seconds),
    ];
    if let Some(changes) = &it.changes {
        let each = it.cost(&changes.usage, changes.count, |usage| usage.core_cpu_ms);
        costs.push(("core CPU ms per new lookout, for all ports".to_string(), each));
    }
    for (name, peak) in it.peaks() {
        let each = it.cost(&peak.usage, peak.travellers, |usage| usage.core_cpu_ms);
        costs.push((format!("core CPU ms per traveller, {name}"), each));
    }
    for (row, stage, _) in stages(&it.loaded) {
        costs.extend(PARTS.map(|(part, of)| (format!("bytes per {row}: {part}"), stage.each(of))));
        costs.push((format!("{row}s loaded a second"), f64::from(stage.count) / stage.seconds));
    }
    costs.into_iter().map(|(name, value)| [name, figure(value)]).collect()
}

/// Formats the results as tables.
pub fn to_text(Sizing { measured: it, lines }: &Sizing) -> String {
    let mut calls = Vec::new();
    for (name, peak) in it.peaks() {
        for kind in &peak.calls {
            let [p50, p99, max] = [kind.latency_ms.p50, kind.latency_ms.p99, kind.latency_ms.max].map(figure);
            calls.push([
                format!("{name}: {}", kind.name),
                kind.calls.to_string(),
                by_code(&kind.failed),
                p50,
                p99,
                max,
            ]);
        }
    }
    let line = |it: &Line| [it.name.clone(), figure(it.in_this_run), figure_or_none(it.national), it.basis.to_string()];
    let title = format!(
        "Three core nodes with {} records groups, one port node, and mirror clients as the other ports",
        it.groups
    );
    let session = if it.oldest_session_live { "still works" } else { "no longer works" };
    [
        it.size.to_table(&title),
        table("Calls at the peak", ["", "calls", "failed", "p50 ms", "p99 ms", "max ms"], &calls),
        format!("  The oldest session {session}."),
        format!("  The lanes and mirror clients used {} cores themselves.", figure(it.at_core.usage.own_cpu_ms / 1e3)),
        table("Unit costs (CPU per traveller or lookout is above idle)", ["", "measured"], &unit_costs(it)),
        table("Results", ["", "in this run", "national", "basis"], &Vec::from_iter(lines.iter().map(line))),
        format!(
            "{SCALED}: not measured, but computed linearly from the unit costs. Scaled memory includes caches that"
        ),
        "have a limit, and scaled CPU takes a traveller's cost with this run's lookouts and documents.".to_string(),
    ]
    .join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_not_loaded_is_scaled_and_it_is_marked() {
        let disk = |core_disk: f64| Footprint { core_disk, ..Footprint::default() };
        let stage = |count: u32, from: f64, to: f64| Stage {
            count,
            earlier: 0,
            seconds: 60.0,
            before: disk(from),
            after: disk(to),
        };
        let (lookouts, accounts) = (stage(NATIONAL.lookouts, 0.0, GB), stage(NATIONAL.users, GB, GB));
        let shown = |documents: u32| {
            let loaded = Loaded { lookouts, accounts, documents: stage(documents, GB, 2.0 * GB) };
            let lines = stored(&loaded, &disk(3.0 * GB));
            [&lines[0], &lines[4]].map(|it| (figure(it.in_this_run), figure_or_none(it.national), it.basis))
        };
        let row = |run: &str, national: &str, basis: &'static str| (run.to_string(), national.to_string(), basis);
        assert_eq!(shown(1_000_000), [row("3.00", "12.0", SCALED), row("3.00", "12.0", SCALED)]);
        assert_eq!(shown(NATIONAL.documents), [row("3.00", "3.00", MEASURED), row("3.00", "3.00", MEASURED)]);
        assert_eq!(Line::new("p99", 5.0, false, None).national, None);
    }
}
