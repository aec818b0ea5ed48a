//! The report of a soak: each span, the jobs, and the verdict on each figure.

use super::flat::{DISK, MEMORY, P99, Trend, Verdict};
use super::jobs::Finished;
use super::readings::Reading;
use super::{AtEnd, Soak, Span};
use crate::cluster::NODES;
use crate::headroom::GB;
use crate::output::{figure, table};
use crate::phases::users::shift::INSPECTION;

const MB: f64 = 1e6;
const NODE_NAMES: [&str; NODES + 1] = ["node 1", "node 2", "node 3", "port"];
const TITLE: &str =
    "Three core nodes, of which only node 1 keeps backups; one port node; mirror clients as other ports";
const RULE: &str = "\
Flat: the median of the last third is within the limit that the middle third's median sets. The first third is not
judged, because caches fill then; it has the purge. Unclear: a figure is missing, or the disk was still shrinking.
Memory is anonymous memory, and disk leaves out the Raft log and the backups. Both are a span's lowest readings.
The Raft log is not judged; each span shows its highest reading on any node.";

/// The figures of one span that are judged.
struct Figures {
    memory_mb: [f64; NODES + 1],
    /// The growth of the disk since the previous span, in bytes per crossing.
    core_bytes: f64,
    port_bytes: f64,
    p99_ms: f64,
}

fn figures(before: &Reading, spans: &[Span]) -> Vec<Figures> {
    let earlier = std::iter::once(before).chain(spans.iter().map(|span| &span.lowest));
    let of = |(span, earlier): (&Span, &Reading)| Figures {
        memory_mb: span.lowest.memory.map(|bytes| bytes / MB),
        core_bytes: (span.lowest.core_disk() - earlier.core_disk()) / f64::from(span.crossings),
        port_bytes: (span.lowest.port_disk() - earlier.port_disk()) / f64::from(span.crossings),
        p99_ms: span.calls.iter().find(|it| it.name == INSPECTION).map_or(f64::NAN, |it| it.latency_ms.p99),
    };
    spans.iter().zip(earlier).map(of).collect()
}

pub(super) fn trends(before: &Reading, spans: &[Span]) -> Vec<Trend> {
    let all = figures(before, spans);
    let column = |of: &dyn Fn(&Figures) -> f64| Vec::from_iter(all.iter().map(of));
    let mut trends = Vec::new();
    for (node, name) in NODE_NAMES.iter().enumerate() {
        trends.push(Trend::of(format!("{name}, memory, MB"), &column(&|it| it.memory_mb[node]), MEMORY));
    }
    trends.push(Trend::of("core node, disk bytes per crossing", &column(&|it| it.core_bytes), DISK));
    trends.push(Trend::of("port, disk bytes per crossing", &column(&|it| it.port_bytes), DISK));
    trends.push(Trend::of("inspection, p99 ms", &column(&|it| it.p99_ms), P99));
    trends
}

/// Minutes and seconds.
fn clock(second: u64) -> String {
    format!("{}:{:02}", second / 60, second % 60)
}

fn spans_table(soak: &Soak) -> String {
    let row = |(span, it): (&Span, Figures)| {
        let (from, to) = (span.from_second as f64, (span.from_second + soak.span_seconds) as f64);
        let running = soak.jobs.iter().filter(|job| job.from_second < to && job.to_second > from);
        let mut jobs = Vec::from_iter(running.map(|job| job.job.name()));
        jobs.dedup();
        let [one, two, three, port] = it.memory_mb.map(figure);
        let [core_bytes, port_bytes, log, p99] =
            [it.core_bytes, it.port_bytes, span.largest_log / MB, it.p99_ms].map(figure);
        let (from, crossings, failed) =
            (clock(span.from_second), span.crossings.to_string(), span.errors().to_string());
        [from, crossings, failed, one, two, three, port, core_bytes, port_bytes, log, p99, jobs.join(", ")]
    };
    let rows = Vec::from_iter(soak.spans.iter().zip(figures(&soak.before, &soak.spans)).map(row));
    let [one, two, three, port] = NODE_NAMES;
    let head =
        ["from", "crossings", "failed", one, two, three, port, "core disk", "port disk", "Raft log", "p99 ms", "jobs"];
    table("Each span: memory and Raft log in MB, disk in bytes per crossing, and the inspection's p99", head, &rows)
}

fn job_row(it: &Finished) -> [String; 4] {
    let outcome = if it.failure.is_some() { "FAILED" } else { "done" };
    [it.job.name().to_string(), clock(it.from_second as u64), figure(it.to_second - it.from_second), outcome.into()]
}

fn trend_row(it: &Trend) -> [String; 6] {
    let [middle, last, limit, highest] = [it.middle, it.last, it.limit, it.highest].map(figure);
    let verdict = match it.verdict {
        Verdict::Flat => "flat",
        Verdict::Grows => "GROWS",
        Verdict::Unclear => "UNCLEAR",
    };
    [it.name.clone(), middle, last, limit, highest, verdict.into()]
}

fn sizes_table(at_end: &AtEnd) -> String {
    let sizes = [
        ("core node, disk without the Raft log", at_end.footprint.core_disk),
        ("core node, Raft log", at_end.footprint.core_log),
        ("port, disk", at_end.footprint.port_disk),
        ("backups of node 1", at_end.backups),
        ("all files of the cluster", at_end.all_files),
        ("core node, resident memory", at_end.footprint.core_memory),
        ("port, resident memory", at_end.footprint.port_memory),
    ];
    table("At the end", ["", "GB"], &sizes.map(|(name, bytes)| [name.to_string(), figure(bytes / GB)]))
}

/// Formats the results as tables.
pub fn to_text(soak: &Soak) -> String {
    let (jobs, trends) = (Vec::from_iter(soak.jobs.iter().map(job_row)), soak.trends.iter().map(trend_row));
    let verdicts = ["", "middle third", "last third", "limit", "highest span", "verdict"];
    let mut parts =
        vec![soak.size.to_table(TITLE), spans_table(soak), table("Jobs", ["", "from", "seconds", ""], &jobs)];
    parts.extend(soak.jobs.iter().filter_map(|job| job.failure.as_ref()).map(|failure| format!("  {failure}")));
    parts.extend(soak.at_end.as_ref().map(sizes_table));
    parts.extend(soak.journal_mib.as_ref().map(|mib| format!("  The nodes ran with PORTCULLIS_JOURNAL_MIB={mib}.")));
    parts.push(match &soak.stopped {
        Some(reason) => format!("\nSTOPPED EARLY, so there is no verdict: {reason}"),
        None => table("Does it stay flat?", verdicts, &Vec::from_iter(trends)),
    });
    parts.push(RULE.to_string());
    parts.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_node_is_judged_alone_and_a_disk_that_grows_with_the_crossings_is_flat() {
        let reading = |spans: f64| Reading {
            memory: [900.0 * MB, (900.0 + 50.0 * spans) * MB, 900.0 * MB, 800.0 * MB],
            disk: [GB + spans * 2.0 * MB, GB + spans * 2.0 * MB, GB + spans * 2.0 * MB, GB + spans * spans * MB],
            ..Reading::default()
        };
        let span = |number: u32| Span {
            from_second: 0,
            crossings: 1_000,
            calls: Vec::new(),
            lowest: reading(number.into()),
            largest_log: 0.0,
        };
        let all = trends(&reading(0.0), &Vec::from_iter((1..=12).map(span)));
        let (flat, grows, unclear) = (Verdict::Flat, Verdict::Grows, Verdict::Unclear);
        assert_eq!(Vec::from_iter(all.iter().map(|it| it.verdict)), [flat, grows, flat, flat, flat, grows, unclear]);
        assert_eq!((all[4].middle, all[4].highest), (2_000.0, 2_000.0));
    }
}
