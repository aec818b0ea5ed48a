//! The rule for whether a figure stays flat.
//!
//! The first third of the spans is not judged, because caches fill then. A figure is flat if its median in the last third
//! exceeds its median in the middle third by no more than an allowance. Medians ignore a single span in which a
//! compaction frees much space or a backup slows the lanes.

use std::ops::Range;

use serde::Serialize;

/// How much a flat figure may rise: a share of its earlier value, or `least` if that is more.
#[derive(Debug, Clone, Copy)]
pub struct Allowance {
    pub share: f64,
    pub least: f64,
}

/// In megabytes.
pub const MEMORY: Allowance = Allowance { share: 0.03, least: 10.0 };
/// In bytes per crossing.
pub const DISK: Allowance = Allowance { share: 0.25, least: 250.0 };
/// In milliseconds.
pub const P99: Allowance = Allowance { share: 0.25, least: 2.0 };

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    Flat,
    Grows,
    /// A figure is missing, or compaction freed more than was written, which hides what a crossing costs.
    Unclear,
}

/// One figure over the whole run.
#[derive(Debug, Serialize)]
pub struct Trend {
    pub name: String,
    /// The medians of the middle and of the last third.
    pub middle: f64,
    pub last: f64,
    /// The greatest `last` that is flat.
    pub limit: f64,
    /// Of all spans, including those that are not judged.
    pub highest: f64,
    pub verdict: Verdict,
}

impl Trend {
    /// Judges a figure by its value in each span.
    pub fn of(name: impl Into<String>, values: &[f64], allowance: Allowance) -> Self {
        let [middle, last] = judged_thirds(values.len()).map(|third| median(&values[third]));
        let limit = middle.max(0.0) + (middle * allowance.share).max(allowance.least);
        let is_known = |median: f64| median >= -allowance.least;
        let verdict = if !is_known(middle) || !is_known(last) {
            Verdict::Unclear
        } else if last <= limit {
            Verdict::Flat
        } else {
            Verdict::Grows
        };
        let highest = values.iter().copied().fold(f64::NAN, f64::max);
        Self { name: name.into(), middle, last, limit, highest, verdict }
    }
}

/// The spans of the middle and of the last third. The first third takes any remainder.
pub fn judged_thirds(spans: usize) -> [Range<usize>; 2] {
    let third = spans / 3;
    [spans - 2 * third..spans - third, spans - third..spans]
}

/// NaN if there is no value, or if one is not finite.
fn median(values: &[f64]) -> f64 {
    if values.is_empty() || values.iter().any(|value| !value.is_finite()) {
        return f64::NAN;
    }
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    (sorted[(sorted.len() - 1) / 2] + sorted[sorted.len() / 2]) / 2.0
}

#[cfg(test)]
mod tests {
    use super::Verdict::{Flat, Grows, Unclear};
    use super::*;

    /// The verdict on twelve spans.
    fn judge(allowance: Allowance, value: impl Fn(u32) -> f64) -> Verdict {
        Trend::of("", &Vec::from_iter((0..12).map(value)), allowance).verdict
    }

    #[test]
    fn a_cache_that_fills_is_flat_and_a_leak_is_not() {
        assert_eq!(judge(MEMORY, |span| 1_000.0 + 100.0 * f64::from(span.min(5))), Flat);
        assert_eq!(judge(MEMORY, |span| 1_000.0 + 10.0 * f64::from(span)), Grows);
        assert_eq!(judge(MEMORY, |span| 1_500.0 - 10.0 * f64::from(span)), Flat);
        // The memory that a load left behind is freed early, and does not hide the leak.
        assert_eq!(judge(MEMORY, |span| if span < 4 { 2_000.0 } else { 1_000.0 + 10.0 * f64::from(span) }), Grows);
    }

    #[test]
    fn one_compaction_neither_makes_nor_hides_growth() {
        for compacted in 0..12 {
            let with = |span: u32, bytes: f64| if span == compacted { -50_000.0 } else { bytes };
            assert_eq!(judge(DISK, |span| with(span, 2_400.0)), Flat);
            assert_eq!(judge(DISK, |span| with(span, if span < 8 { 2_400.0 } else { 3_600.0 })), Grows);
        }
    }

    #[test]
    fn one_slow_span_is_shown_but_only_a_lasting_rise_is_growth() {
        let trend = Trend::of("", &[20.0, 900.0, 20.0, 20.0, 20.0, 20.0, 21.0, 400.0, 21.0], P99);
        assert_eq!((trend.middle, trend.last, trend.limit), (20.0, 21.0, 25.0));
        assert_eq!((trend.highest, trend.verdict), (900.0, Flat));
        assert_eq!(judge(P99, |span| if span < 9 { 20.0 } else { 30.0 }), Grows);
    }

    #[test]
    fn the_allowance_is_a_share_with_a_least_amount() {
        let step = |from: f64, to: f64| judge(P99, |span| if span < 8 { from } else { to });
        assert_eq!([step(40.0, 50.0), step(40.0, 50.1), step(4.0, 6.0), step(4.0, 6.1)], [Flat, Grows, Flat, Grows]);
    }

    #[test]
    fn missing_figures_and_a_disk_that_keeps_shrinking_are_never_called_flat() {
        assert_eq!(Trend::of("", &[1.0, 1.0], P99).verdict, Unclear);
        assert_eq!(judge(P99, |span| if span == 11 { f64::NAN } else { 20.0 }), Unclear);
        assert_eq!(judge(DISK, |span| if span < 8 { -900.0 } else { 2_400.0 }), Unclear);
        assert_eq!(judge(DISK, |span| if span < 8 { 2_400.0 } else { -900.0 }), Unclear);
        // A port stores no crossings, so its figure varies around zero.
        assert_eq!(judge(DISK, |span| if span < 8 { -40.0 } else { 60.0 }), Flat);
    }

    #[test]
    fn the_first_third_takes_the_remainder() {
        assert_eq!([judged_thirds(12), judged_thirds(11)], [[4..8, 8..12], [5..8, 8..11]]);
    }
}
