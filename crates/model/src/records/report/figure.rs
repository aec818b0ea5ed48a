//! The columns of reports, and the exact arithmetic behind them.

use std::collections::BTreeMap;

use crate::records::case::Cents;
use crate::records::case::secondary::SpecialOutcome;

const MINUTE_MS: u64 = 60_000;

macro_rules! figures {
    ($($figure:ident $name:literal $title:literal,)+) => {
        /// A column.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Figure { $($figure),+ }

        impl Figure {
            /// Its name in JSON.
            pub fn name(self) -> &'static str {
                match self { $(Self::$figure => $name),+ }
            }

            /// Its heading.
            pub fn title(self) -> &'static str {
                match self { $(Self::$figure => $title),+ }
            }
        }
    };
}

figures! {
    Crossings "crossings" "Crossings",
    Inbound "inbound" "Inbound",
    Outbound "outbound" "Outbound",
    Referred "referred" "Referred",
    ReferredPercent "referred_percent" "Referred (%)",
    SecondaryOutcomes "secondary_outcomes" "Secondary outcomes",
    Inspections "inspections" "Inspections",
    Open "open" "Open",
    Admitted "admitted" "Admitted",
    Departed "departed" "Departed",
    Refused "refused" "Refused",
    Withdrawn "withdrawn" "Withdrawn",
    OtherOutcome "other_outcome" "Other outcome",
    WithFindings "with_findings" "With findings",
    NotTaken "not_taken" "Not yet taken",
    MedianWait "median_wait_minutes" "Median wait (min)",
    P90Wait "p90_wait_minutes" "90th percentile wait (min)",
    LongestWait "longest_wait_minutes" "Longest wait (min)",
    MedianStay "median_stay_minutes" "Median stay (min)",
    Seizures "seizures" "Seizures",
    Items "items" "Items",
    Unappraised "not_appraised" "Not appraised",
    Value "value_usd" "Value (USD)",
    Overstays "overstays" "Overstays",
    UpTo30Days "days_1_to_30" "1 to 30 days",
    UpTo180Days "days_31_to_180" "31 to 180 days",
    UpTo365Days "days_181_to_365" "181 to 365 days",
    Over365Days "days_over_365" "Over 365 days",
    Matches "matches" "Matches",
    Confirmed "confirmed" "Confirmed",
    Rejected "rejected" "Rejected",
    Undecided "undecided" "Undecided",
    RejectedPercent "false_match_percent" "False matches (%)",
    Overrides "overrides_requested" "Overrides requested",
    Received "received" "Received",
    Decided "decided" "Decided",
    Granted "granted" "Granted, fully or in part",
    Pending "pending" "Pending",
    Appeals "on_appeal" "On appeal",
    Overdue "overdue" "Overdue",
    Oldest "oldest_pending_days" "Oldest pending (days)",
}

/// What has been counted for one row.
#[derive(Debug, Clone, Default)]
pub struct Counts {
    sums: BTreeMap<Figure, u64>,
    pub(super) special: BTreeMap<SpecialOutcome, u64>,
    pub(super) waits_ms: Vec<u64>,
    pub(super) stays_ms: Vec<u64>,
    pub(super) oldest_days: Option<u32>,
}

impl Counts {
    pub(super) fn add(&mut self, figure: Figure, amount: impl Into<u64>) {
        let sum = self.sums.entry(figure).or_default();
        *sum = sum.saturating_add(amount.into());
    }

    pub(super) fn add_one(&mut self, figure: Figure) {
        self.add(figure, 1_u64);
    }

    pub(super) fn sum(&self, figure: Figure) -> u64 {
        self.sums.get(&figure).copied().unwrap_or(0)
    }

    /// How many inspections ended with an outcome.
    pub fn special(&self, outcome: SpecialOutcome) -> u64 {
        self.special.get(&outcome).copied().unwrap_or(0)
    }

    /// A figure as a decimal; None if it is undefined.
    pub fn value(&self, figure: Figure) -> Option<String> {
        let percent = |part, whole| quotient(self.sum(part).saturating_mul(100), whole);
        match figure {
            Figure::ReferredPercent => percent(Figure::Referred, self.sum(Figure::Crossings)),
            Figure::RejectedPercent => {
                percent(Figure::Rejected, self.sum(Figure::Rejected) + self.sum(Figure::Confirmed))
            }
            Figure::MedianWait => minutes(&self.waits_ms, 50),
            Figure::P90Wait => minutes(&self.waits_ms, 90),
            Figure::LongestWait => minutes(&self.waits_ms, 100),
            Figure::MedianStay => minutes(&self.stays_ms, 50),
            Figure::Oldest => self.oldest_days.map(|days| days.to_string()),
            Figure::Value => Some(Cents(self.sum(figure)).to_string()),
            _ => Some(self.sum(figure).to_string()),
        }
    }
}

/// A percentile by nearest rank, so it is always a time that occurred.
fn minutes(times_ms: &[u64], percentile: usize) -> Option<String> {
    let rank = (times_ms.len() * percentile).div_ceil(100).checked_sub(1)?;
    quotient(*times_ms.to_vec().select_nth_unstable(rank).1, MINUTE_MS)
}

/// Rounded to one decimal.
fn quotient(dividend: u64, divisor: u64) -> Option<String> {
    let tenths = dividend.saturating_mul(10).saturating_add(divisor / 2).checked_div(divisor)?;
    Some(format!("{}.{}", tenths / 10, tenths % 10))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_use_the_nearest_rank_and_empty_data_has_no_value() {
        let times: Vec<u64> = (1..=11).rev().map(|minutes| minutes * MINUTE_MS).collect();
        assert_eq!([50, 90, 100].map(|it| minutes(&times, it).expect("defined")), ["6.0", "10.0", "11.0"]);
        assert_eq!((minutes(&[], 50), quotient(0, 0), quotient(200, 3)), (None, None, Some("66.7".into())));
    }
}
