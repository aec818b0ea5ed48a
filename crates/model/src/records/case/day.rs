//! Calendar days, for terms and deadlines.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::error::Invalid;
use crate::base::time::UnixMillis;

pub(super) const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
/// How far the earliest time zone is ahead of UTC.
const AHEAD_MS: u64 = 14 * 60 * 60 * 1_000;

/// Days since 1970-01-01, in UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Day(pub u32);

impl Day {
    /// The day of a time.
    pub fn of(time: UnixMillis) -> Self {
        Self(u32::try_from(time.0 / DAY_MS).unwrap_or(u32::MAX))
    }

    /// Parses `YYYY-MM-DD`.
    pub fn read(field: &str, text: &str) -> Result<Self, Invalid> {
        let reason = if text.trim().is_empty() { "is missing" } else { "expected a date from 1970 on, as YYYY-MM-DD" };
        UnixMillis::of_day(text.trim()).map(Self::of).ok_or_else(|| Invalid::new(field, reason.into()))
    }

    /// Parses a day that has begun in some time zone.
    pub fn read_past(field: &str, text: &str, now: UnixMillis) -> Result<Self, Invalid> {
        let day = Self::read(field, text)?;
        super::require(day <= Self::of(now.after(AHEAD_MS)), field, "is in the future").map(|()| day)
    }

    /// Its first millisecond.
    pub fn start(self) -> UnixMillis {
        UnixMillis(u64::from(self.0) * DAY_MS)
    }

    /// The day `days` days later.
    pub fn plus(self, days: u32) -> Self {
        Self(self.0.saturating_add(days))
    }

    /// The same day `months` months later, or the last day of that month if the month is too short.
    pub fn plus_months(self, months: u8) -> Self {
        let later = self.date().saturating_add(jiff::Span::new().months(i64::from(months)));
        UnixMillis::of_day(&later.to_string()).map_or(self, Self::of)
    }

    /// The same day `months` months earlier, or the last day of that month if the month is too short.
    pub(crate) fn minus_months(self, months: u8) -> Self {
        if months == 0 {
            return self;
        }
        let earlier = self.date().saturating_sub(jiff::Span::new().months(i64::from(months)));
        UnixMillis::of_day(&earlier.to_string()).map_or(Self(0), Self::of)
    }

    /// The day `days` weekdays later. Holidays count as working days, so a deadline is never shown too late.
    pub fn plus_working_days(self, days: u8) -> Self {
        // Day 0 was a Thursday.
        let weekdays = (self.0..=u32::MAX).skip(1).filter(|day| !matches!(day % 7, 2 | 3));
        weekdays.take(days.into()).last().map_or(self, Self)
    }

    pub(crate) fn date(self) -> jiff::civil::Date {
        jiff::civil::date(1970, 1, 1).saturating_add(jiff::SignedDuration::from_hours(i64::from(self.0) * 24))
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.date().fmt(f)
    }
}
