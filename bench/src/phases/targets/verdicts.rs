//! Judges a build's figures by the goals, and prints the table.

use serde::Serialize;

use super::figures::Figures;
use super::figures::Quantity::{self, Failed, Refused};
use super::goals::{Aside, Goal, Part, ROWS, Source, TableRow};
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
    not_judged: Option<NotJudged>,
}

/// The figures beside a row.
#[derive(Debug, Serialize)]
struct NotJudged {
    what: &'static str,
    baseline: Vec<Option<f64>>,
    result: Vec<Option<f64>>,
}

fn quotient(dividend: Option<f64>, divisor: Option<f64>) -> Option<f64> {
    Some(dividend? / divisor?).filter(|value| value.is_finite())
}

fn value(figures: &Figures, source: &Source) -> Option<f64> {
    let divisor = source.divisor.map_or(Some(1.0), |(work, quantity)| figures.get(work, quantity));
    quotient(figures.get(source.key.0, source.key.1), divisor)
}

/// Whether any workload of a row has a count above zero for `quantity` (failed or refused requests).
fn counted(figures: &Figures, parts: &[Part], quantity: Quantity) -> bool {
    let mut keys = parts.iter().flat_map(|part| part.source.divisor.into_iter().chain([part.source.key]));
    keys.any(|(work, _)| figures.get(work, quantity).is_some_and(|count| count > 0.0))
}

/// Combines a row's checks: false if any failed, otherwise None if any lacks its figure, otherwise true.
fn all(each: Vec<Option<bool>>) -> Option<bool> {
    if each.contains(&Some(false)) { Some(false) } else { each.iter().all(Option::is_some).then_some(true) }
}

fn beside_row(aside: &Aside, current: &Figures, earlier: &Figures) -> NotJudged {
    let values = |figures: &Figures| Vec::from_iter(aside.sources.iter().map(|source| value(figures, source)));
    NotJudged { what: aside.label, baseline: values(earlier), result: values(current) }
}

fn row(goals: &TableRow, current: &Figures, earlier: &Figures) -> Verdict {
    let (work, parts) = (goals.title, goals.parts);
    let baseline = Vec::from_iter(parts.iter().map(|part| value(earlier, &part.source)));
    let result = Vec::from_iter(parts.iter().map(|part| value(current, &part.source)));
    let ratio = Vec::from_iter(result.iter().zip(&baseline).map(|(new, old)| quotient(*new, *old)));
    let holds = |goal: fn(&Part) -> Option<Goal>| {
        all(parts.iter().enumerate().filter_map(|(at, part)| Some(goal(part)?.holds(result[at], ratio[at]))).collect())
    };
    let verdict = match (holds(|part| part.required), holds(|part| Some(part.target))) {
        _ if result.iter().all(Option::is_none) => "not measured",
        _ if counted(current, parts, Failed) => "MISSED: failures",
        _ if counted(current, parts, Refused) => "MISSED: refusals",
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
    let not_judged = goals.aside.as_ref().map(|aside| beside_row(aside, current, earlier));
    Verdict { work, baseline, result, ratio, required, target, verdict, baseline_had_failures, not_judged }
}

/// Judges every row. A row passes only if none of its requests failed, and a comparison with etcd only if none was
/// refused either.
pub fn judge(current: &Figures, baseline: &Figures) -> Vec<Verdict> {
    ROWS.iter().map(|goals| row(goals, current, baseline)).collect()
}

/// The table. `baseline_from` names the other run that the baseline's figures are from.
pub fn to_text(verdicts: &[Verdict], baseline_from: Option<&str>) -> String {
    let joined = |values: &[Option<f64>]| Vec::from_iter(values.iter().copied().map(figure_or_none)).join("; ");
    let marked = |values: &[Option<f64>]| {
        let is_saved = baseline_from.is_some() && values.iter().any(Option::is_some);
        joined(values) + if is_saved { "*" } else { "" }
    };
    let beside = |it: &NotJudged| format!("{}: {} (baseline {})", it.what, joined(&it.result), marked(&it.baseline));
    let cells = |it: &Verdict| {
        let required = Vec::from_iter(it.required.iter().map(|goal| goal.as_deref().unwrap_or("-"))).join("; ");
        let (baseline, result, ratio) = (marked(&it.baseline), joined(&it.result), marked(&it.ratio));
        let (target, not_judged) = (it.target.join("; "), it.not_judged.as_ref().map(beside).unwrap_or_default());
        [it.work.to_string(), baseline, result, ratio, required, target, it.verdict.to_string(), not_judged]
    };
    let head = ["work", "baseline", "result", "ratio", "required", "target", "verdict", "not judged"];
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

    fn verdicts_of(current: &[(&str, Quantity, f64)]) -> Vec<&'static str> {
        judge(&figures(current), &Figures::default()).iter().map(|it| it.verdict).collect()
    }

    #[test]
    fn the_table_has_these_bounds() {
        let bounds = |it: &Verdict| {
            let required = Vec::from_iter(it.required.iter().map(|goal| goal.as_deref().unwrap_or("-")));
            format!("{} | {}", required.join(" "), it.target.join(" "))
        };
        let expected = [
            "<=0.2x | <=2.5",
            "<=0.6x | <=0.75",
            "<=0.8x <=0.8x | <=2 <=2",
            "<=0.1x | <=2",
            ">=1x >=1x | >=5000 >=2000",
            ">=1x | >=3000",
            ">=0.45 >=0.55 | >=0.7 >=0.8",
            "<=1x | <=60",
            "- | <=60",
        ];
        assert_eq!(Vec::from_iter(judge(&Figures::default(), &Figures::default()).iter().map(bounds)), expected);
    }

    #[test]
    fn a_row_holds_only_by_measured_results_without_failures() {
        let current = figures(&[
            ("match", ServerCpuMs, 0.5),
            ("latency", P50Ms, 3.0),
            ("latency", NodeCpuMs, 3.5),
            ("border", IdleCpuMs, 30.0),
            ("latency-partial", P50Ms, 1.0),
            ("latency-partial", Failed, 1.0),
            ("screens-10000", PerSecond, 6_000.0),
            ("capacity", PerSecond, 1_700.0),
            ("write", PerSecond, 500.0),
            ("write", EtcdPerSecond, 1_000.0),
            ("read", PerSecond, 900.0),
            ("read", EtcdPerSecond, 1_000.0),
            ("import-1000000", Seconds, 50.0),
            ("purge-100000-of-1000000-at-50", Seconds, 70.0),
        ]);
        let baseline = figures(&[
            ("match-ofac", P50Ms, 27.0),
            ("match", ServerCpuMs, 2.5),
            ("latency", P50Ms, 4.0),
            ("latency", NodeCpuMs, 4.0),
            ("border", IdleCpuMs, 40.0),
            ("latency-partial", P50Ms, 200.0),
            ("screens-10000", PerSecond, 2_000.0),
            ("screens-1000000", PerSecond, 900.0),
            ("capacity", PerSecond, 1_000.0),
        ]);
        let judged = judge(&current, &baseline);
        let verdicts: Vec<_> = judged.iter().map(|it| it.verdict).collect();
        assert_eq!(verdicts[..5], ["not measured", TARGET_MET, "MISSED", "MISSED: failures", "partly measured"]);
        assert_eq!(verdicts[5..], [REQUIRED_MET, REQUIRED_MET, "no baseline", "target missed"]);

        let (fresh, saved) = (to_text(&judged, None), to_text(&judged, Some("old.json")));
        assert!(fresh.contains("3 of 8 required") && !fresh.contains('*'), "{fresh}");
        assert!(saved.contains("1.70*") && saved.contains("ANOTHER RUN (old.json)"), "{saved}");
        let latency = fresh.lines().find(|line| line.contains("inspection at 50 a second")).expect("the row");
        assert!(latency.ends_with("idle CPU ms a second: 30.0 (baseline 40.0)"), "{latency}");
    }

    #[test]
    fn plain_etcd_decides_the_verdict_and_etcd_with_tls_is_only_shown() {
        let mut all = Vec::new();
        for (work, ours) in [("write", 400.0), ("read", 600.0), ("write-tls", 800.0), ("read-tls", 900.0)] {
            all.extend([(work, PerSecond, ours), (work, EtcdPerSecond, 1_000.0)]);
        }
        assert_eq!(verdicts_of(&all)[6], "MISSED");
        let text = to_text(&judge(&figures(&all), &Figures::default()), None);
        assert!(text.contains("of etcd's with TLS: 0.80; 0.90 (baseline -; -)"), "{text}");

        all[0].2 = 700.0;
        all.push(("write-tls", Refused, 1.0));
        assert_eq!(verdicts_of(&all)[6], REQUIRED_MET);
        all.push(("write", Refused, 1.0));
        assert_eq!(verdicts_of(&all)[6], "MISSED: refusals");
    }
}
