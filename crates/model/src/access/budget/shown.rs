//! The records that a quota holder saw in full within a day: a mark for each, with the hour in which it was first
//! shown. A record therefore counts once across all nodes, and duplicate reports have no effect.
//!
//! Up to [`SHOWN_KEPT_MAX`] records are counted exactly. Beyond that, one in two is kept and counts double, then one in
//! four, and so on (adaptive sampling, Flajolet 1990). Marks are derived with a secret key, so a caller cannot pick
//! records that are not sampled. The count is then accurate to about 2%, and storage stays bounded.

use serde::{Deserialize, Serialize};

use super::budgets::Way;
use crate::access::people::Party;
use crate::base::codec::Stored;
use crate::base::ids::{AgencyId, RecordId, UserId};
use crate::base::limits::SHOWN_KEPT_MAX;
use crate::base::time::UnixMillis;

const HOUR_MS: u64 = 60 * 60 * 1000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// A record counts in its own hour and for this many more: between 24 and 25 hours in all.
const HOURS: u32 = 24;

crate::numbered! {
    /// The holder of a quota.
    #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Holder {
        1 => Account(UserId),
        2 => Agency(AgencyId),
        /// A system, by its agency and name (R29).
        3 => System((AgencyId, UserId)),
    }
}

impl Holder {
    /// The two codes that make up its storage key. The second is empty except for a system.
    pub fn codes(&self) -> (&str, &str) {
        match self {
            Self::Account(user) => (user.as_str(), ""),
            Self::Agency(agency) => (agency.as_str(), ""),
            Self::System((agency, system)) => (agency.as_str(), system.as_str()),
        }
    }

    /// Its id in the audit log.
    pub fn object(&self) -> RecordId {
        match self {
            Self::Account(user) => Party::User(user.clone()).object(),
            Self::Agency(agency) => Party::Agency(agency.clone()).object(),
            Self::System((agency, system)) => RecordId::of_object("system", &format!("{agency}/{system}")),
        }
    }
}

/// Represents a record by part of its keyed token, so that the directory does not reveal who saw which record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Mark(pub u32);

impl Mark {
    /// The highest sampling level at which it is kept: half of all marks have level 0, a quarter level 1, and so on.
    fn level(self) -> u32 {
        self.0.trailing_zeros()
    }
}

/// What a holder was shown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shown {
    pub holder: Holder,
    pub way: Way,
    /// The sampling level. Each kept mark represents 2 to this power records.
    level: u32,
    /// In order of mark, each with its hour since 1970.
    marks: Vec<(Mark, u32)>,
    /// When the spent quota was reported. Cleared when it is no longer spent.
    told: Option<UnixMillis>,
}

impl Stored for Shown {
    const TAG: u16 = 80;
    const VERSION: u8 = 1;
}

fn hour(time: UnixMillis) -> u32 {
    u32::try_from(time.0 / HOUR_MS).unwrap_or(u32::MAX)
}

fn still_counts(at: u32, now: u32) -> bool {
    now.saturating_sub(at) <= HOURS
}

impl Shown {
    /// An empty set.
    pub fn none(holder: Holder, way: Way) -> Self {
        Self { holder, way, level: 0, marks: Vec::new(), told: None }
    }

    /// Whether the set is empty. An empty set is not stored.
    pub fn is_empty(&self) -> bool {
        self.marks.is_empty()
    }

    /// Whether all marks have expired.
    pub fn is_over(&self, now: UnixMillis) -> bool {
        !self.marks.iter().any(|(_, at)| still_counts(*at, hour(now)))
    }

    /// The estimated number of records.
    pub fn count(&self, now: UnixMillis) -> u32 {
        let kept = self.marks.iter().filter(|(_, at)| still_counts(*at, hour(now))).count() as u64;
        u32::try_from(kept << self.level.min(32)).unwrap_or(u32::MAX)
    }

    /// Whether a record is known to be in the set. Unsampled records never are.
    pub fn has(&self, mark: Mark, now: UnixMillis) -> bool {
        let found = self.marks.binary_search_by_key(&mark, |(mark, _)| *mark).ok();
        found.is_some_and(|at| still_counts(self.marks[at].1, hour(now)))
    }

    /// The sampling level, which resets once all marks have expired.
    fn level(&self, now: UnixMillis) -> u32 {
        if self.is_over(now) { 0 } else { self.level }
    }

    /// How many records each mark represents.
    pub fn each(&self, now: UnixMillis) -> u32 {
        1 << self.level(now).min(31)
    }

    /// The marks that would increase the count: those that are sampled and not yet in the set.
    pub fn new_of(&self, marks: impl Iterator<Item = Mark>, now: UnixMillis) -> Vec<Mark> {
        let level = self.level(now);
        marks.filter(|mark| mark.level() >= level && !self.has(*mark, now)).collect()
    }

    /// Adds records, and returns whether the set changed.
    pub fn add(&mut self, marks: &[Mark], now: UnixMillis) -> bool {
        if self.new_of(marks.iter().copied(), now).is_empty() {
            return false;
        }
        let now = hour(now);
        self.marks.retain(|(_, at)| still_counts(*at, now));
        if self.marks.is_empty() {
            self.level = 0;
        }
        for mark in marks {
            if mark.level() < self.level {
                continue;
            }
            if let Err(at) = self.marks.binary_search_by_key(mark, |(mark, _)| *mark) {
                self.marks.insert(at, (*mark, now));
            }
            while self.marks.len() > SHOWN_KEPT_MAX {
                self.level += 1;
                let level = self.level;
                self.marks.retain(|(mark, _)| mark.level() >= level);
            }
        }
        true
    }

    /// Whether the quota is spent and this has not been reported within a day. If so, marks it as reported.
    pub fn is_news(&mut self, budget: u32, now: UnixMillis) -> bool {
        let spent = self.count(now) >= budget;
        let last_report = self.told.filter(|at| spent && now.since(*at) < DAY_MS);
        self.told = last_report.or(spent.then_some(now));
        spent && last_report.is_none()
    }

    /// When enough marks expire for the count to fall below the quota.
    pub fn frees(&self, budget: u32, now: UnixMillis) -> UnixMillis {
        let mut hours: Vec<u32> =
            self.marks.iter().map(|(_, at)| *at).filter(|at| still_counts(*at, hour(now))).collect();
        hours.sort_unstable();
        let excess = u64::from(self.count(now)).saturating_add(1).saturating_sub(budget.into());
        let must_expire = usize::try_from(excess.div_ceil(1 << self.level.min(32))).unwrap_or(usize::MAX);
        match must_expire.checked_sub(1).map(|last| hours.get(last).or(hours.last())) {
            Some(Some(last)) => UnixMillis((u64::from(*last) + u64::from(HOURS) + 1) * HOUR_MS),
            _ => now,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use sha2::{Digest, Sha256};
    use std::collections::BTreeSet;

    const START: UnixMillis = UnixMillis(500_000 * HOUR_MS);

    fn nothing() -> Shown {
        Shown::none(Holder::Account(UserId::new("officer").expect("code")), Way::Desk)
    }

    /// Uniformly distributed marks, like those from a keyring.
    fn mark(record: u32) -> Mark {
        let digest = Sha256::digest(record.to_be_bytes());
        Mark(u32::from_be_bytes([digest[0], digest[1], digest[2], digest[3]]))
    }

    fn marks(records: std::ops::Range<u32>) -> Vec<Mark> {
        records.map(mark).collect()
    }

    #[test]
    fn t02_a_record_counts_for_a_day_at_least_and_an_hour_more_at_most() {
        for begun in [0, 1, HOUR_MS - 1] {
            let mut shown = nothing();
            shown.add(&[mark(1)], START.after(begun));
            assert_eq!(shown.count(START.after(begun + DAY_MS)), 1, "{begun}");
            assert_eq!(shown.count(START.after(begun + DAY_MS + HOUR_MS)), 0, "{begun}");
            assert!(shown.is_over(START.after(begun + DAY_MS + HOUR_MS)));
        }
    }

    #[test]
    fn t02_the_sampled_count_stays_close_to_the_true_count() {
        let (mut shown, mut at_once) = (nothing(), nothing());
        let records = 40 * SHOWN_KEPT_MAX as u32;
        for first in (0..records).step_by(1_000) {
            shown.add(&marks(first..(first + 1_000).min(records)), START);
            assert!(shown.marks.len() <= SHOWN_KEPT_MAX);
        }
        let off = shown.count(START).abs_diff(records);
        assert!(off < records / 15, "{} of {records}", shown.count(START));
        at_once.add(&marks(0..records), START);
        assert_eq!(shown, at_once, "the order does not matter");
        assert!(
            shown.new_of(marks(0..records).into_iter(), START).is_empty(),
            "no counted record is new, whether sampled or not"
        );
        let new = shown.new_of(marks(records..2 * records).into_iter(), START).len() as u32 * shown.each(START);
        assert!(new.abs_diff(records) < records / 15, "{new}");
        // A day later all marks have expired, and counting is exact again.
        shown.add(&marks(0..10), START.after(2 * DAY_MS));
        assert_eq!((shown.count(START.after(2 * DAY_MS)), shown.level), (10, 0));
    }

    #[test]
    fn t02_a_spent_budget_is_reported_once_a_day_and_again_after_it_recovers() {
        let mut shown = nothing();
        shown.add(&marks(0..9), START);
        assert!(!shown.is_news(10, START));
        shown.add(&marks(9..12), START);
        assert!(shown.is_news(10, START) && !shown.is_news(10, START.after(HOUR_MS)));
        shown.add(&marks(20..32), START.after(DAY_MS));
        assert!(shown.is_news(10, START.after(DAY_MS)), "a day later");
        let free = START.after(3 * DAY_MS);
        shown.add(&marks(40..41), free);
        assert!(!shown.is_news(10, free));
        shown.add(&marks(41..60), free);
        assert!(shown.is_news(10, free));
    }

    proptest! {
        /// Compares with an exact count that keeps one set per hour.
        #[test]
        fn t02_counts_distinct_records_per_day(
            steps in proptest::collection::vec((0u64..20, proptest::collection::vec(0u32..60, 0..12)), 1..40),
            budget in 1u32..40,
        ) {
            let (mut shown, mut now, mut plain) = (nothing(), START, Vec::<(Mark, u32)>::new());
            for (hours, records) in steps {
                now = now.after(hours * HOUR_MS);
                let marks: Vec<Mark> = records.into_iter().map(mark).collect();
                shown.add(&marks, now);
                plain.retain(|(_, at)| still_counts(*at, hour(now)));
                for mark in &marks {
                    if !plain.iter().any(|(known, _)| known == mark) {
                        plain.push((*mark, hour(now)));
                    }
                }
                prop_assert_eq!(shown.count(now) as usize, plain.len());
                prop_assert!(marks.iter().all(|mark| shown.has(*mark, now)));
                let again = shown.clone();
                prop_assert!(!shown.add(&marks, now), "reported twice");
                prop_assert_eq!(&shown, &again);
                let free = shown.frees(budget, now);
                if shown.count(now) >= budget {
                    prop_assert!(free > now && shown.count(free) < budget && shown.count(free.before(1)) >= budget);
                } else {
                    prop_assert_eq!(free, now);
                }
            }
        }

        #[test]
        fn t02_the_order_of_node_reports_does_not_matter(
            records in proptest::collection::vec(proptest::collection::vec(0u32..300, 0..40), 1..10),
        ) {
            let reports: Vec<Vec<Mark>> = records.into_iter().map(|records| records.into_iter().map(mark).collect()).collect();
            let (mut forth, mut back) = (nothing(), nothing());
            for (first, last) in reports.iter().zip(reports.iter().rev()) {
                forth.add(first, START);
                back.add(last, START);
            }
            prop_assert_eq!(&forth, &back);
            let all: BTreeSet<Mark> = reports.into_iter().flatten().collect();
            prop_assert_eq!(forth.count(START) as usize, all.len());
        }
    }
}
