//! Detects dates that are in the future in every time zone.

use crate::base::date::PartialDate;
use crate::base::error::Invalid;
use crate::base::limits::AHEAD_OF_UTC_MAX_MS;
use crate::base::time::UnixMillis;

/// The current date in the time zone that is furthest ahead (UTC+14). `None` beyond the calendar's range.
#[derive(Debug, Clone, Copy)]
pub struct Today(Option<PartialDate>);

impl Today {
    /// The date at a given time.
    pub fn at(now: UnixMillis) -> Self {
        Self(now.after(AHEAD_OF_UTC_MAX_MS).day())
    }

    /// Refuses a date that has not begun in any time zone.
    pub fn has_seen(self, field: &str, date: PartialDate) -> Result<(), Invalid> {
        match self.0 {
            Some(today) if date > today => Err(Invalid::new(field, "is in the future".into())),
            _ => Ok(()),
        }
    }

    /// Its year.
    pub fn year(self) -> u16 {
        self.0.map_or(9999, |today| today.year().unsigned_abs())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_future_date_has_not_begun_in_any_time_zone() {
        let noon = UnixMillis::read("now", "2026-11-27T12:00:00Z").expect("a time");
        let is_accepted = |date: &str| Today::at(noon).has_seen("date", date.parse().expect("a date")).is_ok();
        // At noon UTC it is already 02:00 on the next day in the earliest time zone, UTC+14.
        for (date, has_begun) in [
            ("2026-11-28", true),
            ("2026-11-29", false),
            ("2026-11", true),
            ("2026-12", false),
            ("2026", true),
            ("2027", false),
        ] {
            assert_eq!(is_accepted(date), has_begun, "{date}");
        }
        assert_eq!(Today::at(noon).year(), 2026);
    }
}
