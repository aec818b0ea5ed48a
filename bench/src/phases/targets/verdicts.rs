//! Judges a build's figures by the goals, and prints the table.

use serde::Serialize;

use super::figures::Figures;
use super::figures::Quantity::{self, Failed, Refused};
use super::goals::{Goal, Part, ROWS};
use crate::output::{figure_or_none, table};

const TARGET_MET: &str = "target met";
const REQUIRED_MET: &str = "required met";

/// A row of the table. Each list has one entry for each of its figures.
#[derive(Debug, Serialize)]
pub struct Verdict {
    work: &'static str,
    baseline: Vec<Option<f64>>,
    result: Vec<Option<f64>>,
    ratio: Vec<Option<f64>>,
    required: Vec<Option<String>>,
    target: Vec<String>,
    verdict: &'static str,
    /// Whether requests of the baseline failed. Its figure then understates its performance.
    baseline_had_failures: bool,
}

fn quotient(dividend: Option<f64>, divisor: Option<f64>) -> Option<f64> {
    Some(dividend? / divisor?).filter(|value| value.is_finite())
}

fn value(figures: &Figures, part: &Part) -> Option<f64> {
    let divisor = part.divisor.map_or(Some(1.0), |(work, quantity)| figures.get(work, quantity));
    quotient(figures.get(part.key.0, part.key.1), divisor)
}

/// Whether any workload of a row has a count above zero for `quantity` (failed or refused requests).
fn counted(figures: &Figures, parts: &[Part], quantity: Quantity) -> bool {
    let mut keys = parts.iter().flat_map(|part| part.divisor.into_iter().chain([part.key]));
    keys.any(|(work, _)| figures.get(work, quantity).is_some_and(|count| count > 0.0))
}

/// Combines a row's checks: false if any failed, otherwise None if any lacks its figure, otherwise true.
fn all(each: Vec<Option<bool>>) -> Option<bool> {
    if each.contains(&Some(false)) { Some(false) } else { each.iter().all(Option::is_some).then_some(true) }
}

fn row(work: &'static str, parts: &[Part], current: &Figures, earlier: &Figures) -> Verdict {
    let baseline = Vec::from_iter(parts.iter().map(|part| value(earlier, part)));
    let result = Vec::from_iter(parts.iter().map(|part| value(current, part)));
    let ratio = Vec::from_iter(result.iter().zip(&baseline).map(|(new, old)| quotient(*new, *old)));
    let holds = |goal: fn(&Part) -> Option<Goal>| {
        all(parts.iter().enumerate().filter_map(|(at, part)| Some(goal(part)?.holds(result[at], ratio[at]))).collect())
    };
    let verdict = match (holds(|part| part.required), holds(|part| Some(part.target))) {
        _ if result.iter().all(Option::is_none) => "not measured",
        _ if counted(current, parts, Failed) => "MISSED: failures",
        _ if counted(current, parts, Refused) => "target missed: refusals",
        (Some(false), _) => "MISSED",
        _ if result.contains(&None) => "partly measured",
        (None, _) => "no baseline",
        (Some(true), Some(true)) => TARGET_MET,
        _ if parts.iter().all(|part| part.required.is_none()) => "target missed",
        _ => REQUIRED_MET,
    };
    let required = parts.iter().map(|part| part.required.map(Goal::text)).collect();
    let target = parts.iter().map(|part| part.target.text()).collect();
    let baseline_had_failures = counted(earlier, parts, Failed);
    Verdict { work, baseline, result, ratio, required, target, verdict, baseline_had_failures }
}

/// Judges every row. A row passes only if none of its requests failed, and a comparison with etcd only if none was
/// refused either.
pub fn judge(current: &Figures, baseline: &Figures) -> Vec<Verdict> {
    ROWS.into_iter().map(|(work, parts)| row(work, parts, current, baseline)).collect()
}

/// The table. `baseline_from` names the other run that the baseline's figures are from.
pub fn to_text(verdicts: &[Verdict], baseline_from: Option<&str>) -> String {
    let joined = |values: &[Option<f64>]| Vec::from_iter(values.iter().copied().map(figure_or_none)).join("; ");
    let marked = |values: &[Option<f64>]| {
        let is_saved = baseline_from.is_some() && values.iter().any(Option::is_some);
        joined(values) + if is_saved { "*" } else { "" }
    };
    let cells = |it: &Verdict| {
        let required = Vec::from_iter(it.required.iter().map(|goal| goal.as_deref().unwrap_or("-"))).join("; ");
        let (baseline, result, ratio) = (marked(&it.baseline), joined(&it.result), marked(&it.ratio));
        [it.work.to_string(), baseline, result, ratio, required, it.target.join("; "), it.verdict.to_string()]
    };
    let head = ["work", "baseline", "result", "ratio", "required", "target", "verdict"];
    let rows = Vec::from_iter(verdicts.iter().map(cells));
    let required = Vec::from_iter(verdicts.iter().filter(|it| it.required.iter().any(Option::is_some)));
    let met = required.iter().filter(|it| [TARGET_MET, REQUIRED_MET].contains(&it.verdict)).count();
    let mut lines = vec![
        table("Targets (x: a bound on the ratio)", head, &rows),
        format!("{met} of {} required figures hold.", required.len()),
    ];
    lines.extend(baseline_from.map(|from| {
        format!("* The baseline is from ANOTHER RUN ({from}). Machines drift, so confirm these ratios with --baseline.")
    }));
    let flawed = verdicts.iter().filter(|it| it.baseline_had_failures);
    lines.extend(flawed.map(|it| format!("Requests of the baseline failed in: {}.", it.work)));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::super::figures::Quantity::*;
    use super::*;

    fn figures(all: &[(&str, Quantity, f64)]) -> Figures {
        let mut figures = Figures::default();
        for (work, quantity, value) in all {
            figures.add(work, *quantity, *value);
        }
        figures
    }

    #[test]
    fn a_row_holds_only_by_measured_results_without_failures() {
        let current = figures(&[
            ("screens-10000", PerSecond, 1_700.0),
            ("screens-1000000", PerSecond, 500.0),
            ("match", ServerCpuMs, 1.0),
            ("latency", P50Ms, 3.0),
            ("latency", P99Ms, 16.0),
            ("capacity", PerSecond, 2_000.0),
            ("users-3000", P99Ms, 10.0),
            ("users-3000", Failed, 1.0),
            ("write", PerSecond, 700.0),
            ("write", EtcdPerSecond, 1_000.0),
            ("read", PerSecond, 600.0),
            ("read", EtcdPerSecond, 1_000.0),
            ("groups-3-core", NodeCpuMs, 2.0),
            ("groups-24-core", NodeCpuMs, 2.0),
            ("each-port", IdleCpuMs, 0.8),
        ]);
        let baseline = figures(&[
            ("screens-10000", PerSecond, 1_000.0),
            ("screens-1000000", PerSecond, 300.0),
            ("match", ServerCpuMs, 15.0),
            ("latency", P50Ms, 8.0),
            ("users-3000", P99Ms, 1_000.0),
            ("import-100000", Seconds, 40.0),
            ("each-port", IdleCpuMs, 3.5),
        ]);
        let judged = judge(&current, &baseline);
        let verdicts: Vec<_> = judged.iter().map(|it| it.verdict).collect();
        assert_eq!(verdicts[..5], [REQUIRED_MET, "MISSED", TARGET_MET, REQUIRED_MET, "no baseline"]);
        assert_eq!(verdicts[5..], ["MISSED: failures", "target missed", "not measured", "partly measured", "MISSED"]);

        let (fresh, saved) = (to_text(&judged, None), to_text(&judged, Some("old.json")));
        assert!(fresh.contains("3 of 9 required") && !fresh.contains('*'), "{fresh}");
        assert!(saved.contains("1.70*") && saved.contains("ANOTHER RUN (old.json)"), "{saved}");
    }
}
