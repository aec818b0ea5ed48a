//! The nine targets, and whether a build's figures meet them.

use serde::Serialize;

use super::figures::Figures;
use super::figures::Quantity::{self, EtcdPerSecond, Failed, P50Ms, PerSecond, Refused, ResidentMb, Seconds};
use super::inspections::CAPACITY_TARGET;
use crate::output::{figure, figure_or_none, table};

/// Screens a second and megabytes on two 2 GHz cores when the targets were set. They stand in for a missing baseline.
const RECORDED_SCREENS: f64 = 612.0;
const RECORDED_MB: f64 = 1_500.0;

/// A workload and one of its quantities.
type Key = (&'static str, Quantity);

#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "snake_case")]
enum Target {
    AtLeast(f64),
    AtMost(f64),
}

/// A row of the table.
#[derive(Debug, Serialize)]
pub struct Verdict {
    work: &'static str,
    baseline: Option<f64>,
    result: Option<f64>,
    target: Target,
    verdict: &'static str,
}

/// A row is met only if none of its requests failed, and beside etcd only if none was refused.
pub fn judge(current: &Figures, baseline: &Figures) -> Vec<Verdict> {
    use Target::{AtLeast, AtMost};
    let row = |work: &'static str, key: Key, divisor: Option<Key>, target: Target| {
        let value = |figures: &Figures| {
            let divisor = divisor.map_or(Some(1.0), |(work, quantity)| figures.get(work, quantity))?;
            Some(figures.get(key.0, key.1)? / divisor).filter(|value| value.is_finite())
        };
        let any = |quantity: Quantity| {
            divisor.into_iter().chain([key]).any(|(work, _)| current.get(work, quantity).is_some_and(|it| it > 0.0))
        };
        let verdict = match (value(current), target) {
            (None, _) => "not measured",
            _ if any(Failed) => "missed: failures",
            _ if any(Refused) => "missed: refusals",
            (Some(result), AtLeast(least)) if result >= least => "met",
            (Some(result), AtMost(most)) if result <= most => "met",
            _ => "missed",
        };
        Verdict { work, baseline: value(baseline), result: value(current), target, verdict }
    };
    let (small, memory) = (("screens-10000", PerSecond), ("memory-1000000", ResidentMb));
    let screens_before = baseline.get(small.0, small.1).unwrap_or(RECORDED_SCREENS);
    let memory_before = baseline.get(memory.0, memory.1).unwrap_or(RECORDED_MB);
    let capacity = AtLeast(CAPACITY_TARGET.into());
    vec![
        row("screens a second, 64 clients, 10,000 lookouts", small, None, AtLeast(3.0 * screens_before)),
        row("at 100,000, as a share of that", ("screens-100000", PerSecond), Some(small), AtLeast(0.7)),
        row("at 1,000,000, as a share of that", ("screens-1000000", PerSecond), Some(small), AtLeast(0.4)),
        row("primary inspection at 50 a second, p50 ms", ("latency", P50Ms), None, AtMost(5.0)),
        row("inspections a second with p99 under 150 ms", ("capacity", PerSecond), None, capacity),
        row(
            "durable writes beside etcd, 64 clients",
            ("write", PerSecond),
            Some(("write", EtcdPerSecond)),
            AtLeast(0.5),
        ),
        row("audited reads beside etcd, 64 clients", ("read", PerSecond), Some(("read", EtcdPerSecond)), AtLeast(0.5)),
        row("import of 100,000 lookouts, seconds", ("import-100000", Seconds), None, AtMost(15.0)),
        row("memory of a node at a million lookouts, MB", memory, None, AtMost(memory_before)),
    ]
}

/// The table.
pub fn to_text(verdicts: &[Verdict]) -> String {
    let row = |it: &Verdict| {
        let target = match it.target {
            Target::AtLeast(least) => format!("at least {}", figure(least)),
            Target::AtMost(most) => format!("at most {}", figure(most)),
        };
        [it.work.to_string(), figure_or_none(it.baseline), figure_or_none(it.result), target, it.verdict.to_string()]
    };
    let rows: Vec<_> = verdicts.iter().map(row).collect();
    format!(
        "{}\nThe first target is three times the baseline, and the last is the baseline. Where that was not measured,\n\
         {RECORDED_SCREENS} a second and {RECORDED_MB} MB stand in, as recorded on two 2 GHz cores.",
        table("Targets", ["work", "baseline", "result", "target", "verdict"], &rows)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_target_is_met_only_by_a_measured_result_without_failures() {
        let (mut current, mut baseline) = (Figures::default(), Figures::default());
        for (work, quantity, value) in [
            ("screens-10000", PerSecond, 1_000.0),
            ("screens-100000", PerSecond, 750.0),
            ("screens-1000000", PerSecond, 390.0),
            ("latency", P50Ms, 1.0),
            ("latency", Failed, 2.0),
            ("write", PerSecond, 900.0),
            ("write", EtcdPerSecond, 0.0),
            ("read", PerSecond, 900.0),
            ("read", EtcdPerSecond, 1_000.0),
            ("read", Refused, 1.0),
            ("import-100000", Seconds, 15.0),
            ("memory-1000000", ResidentMb, 1_501.0),
        ] {
            current.add(work, quantity, value);
        }
        assert_eq!(judge(&current, &baseline)[0].verdict, "missed");
        baseline.add("screens-10000", PerSecond, 300.0);
        let verdicts: Vec<_> = judge(&current, &baseline).iter().map(|it| it.verdict).collect();
        assert_eq!(verdicts[..5], ["met", "met", "missed", "missed: failures", "not measured"]);
        assert_eq!(verdicts[5..], ["not measured", "missed: refusals", "met", "missed"]);
        assert_eq!(current.errors(), 2);
    }
}
