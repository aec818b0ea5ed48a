//! Calendar dates and local times. They are printed and parsed in ISO 8601 form.

use std::fmt;
use std::str::FromStr;

use serde::{Serialize, Serializer};

/// A date. Only in a date of birth may the day, or the month and the day, be 0 for unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Date {
    pub year: u16,
    pub month: u8,
    pub day: u8,
}

/// A time without a zone. A date that was sent without a time reads as midnight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DateTime {
    pub date: Date,
    pub hour: u8,
    pub minute: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a date such as 2030-12-31 or a time such as 2030-12-31T23:59")]
pub struct InvalidDate;

impl Date {
    pub(crate) fn is_valid(self) -> bool {
        let leap = self.year.is_multiple_of(4) && (!self.year.is_multiple_of(100) || self.year.is_multiple_of(400));
        let days = match self.month {
            0 => 0,
            2 => 28 + u8::from(leap),
            4 | 6 | 9 | 11 => 30,
            _ => 31,
        };
        (1800..=9999).contains(&self.year) && self.month <= 12 && self.day <= days
    }

    pub(crate) fn at(self, hour: u8, minute: u8) -> Option<DateTime> {
        (self.day > 0 && hour < 24 && minute < 60).then_some(DateTime { date: self, hour, minute })
    }
}

/// Parses digits only, with no sign.
pub(crate) fn number<T: FromStr>(text: &str) -> Option<T> {
    text.parse().ok().filter(|_| text.bytes().all(|byte| byte.is_ascii_digit()))
}

impl FromStr for Date {
    type Err = InvalidDate;

    /// `1972-09-07`, `1972-09` or `1972`.
    fn from_str(text: &str) -> Result<Self, InvalidDate> {
        let mut parts = text.splitn(3, '-');
        let year = parts.next().and_then(number).ok_or(InvalidDate)?;
        let mut next = || parts.next().map_or(Some(0), number).ok_or(InvalidDate);
        let date = Self { year, month: next()?, day: next()? };
        date.is_valid().then_some(date).ok_or(InvalidDate)
    }
}

impl FromStr for DateTime {
    type Err = InvalidDate;

    /// `2030-12-31T23:59` or `2030-12-31`. Seconds and a zone are ignored.
    fn from_str(text: &str) -> Result<Self, InvalidDate> {
        let (date, time) = text.split_once(['T', ' ']).unwrap_or((text, "00:00"));
        let (hour, rest) = time.split_once(':').ok_or(InvalidDate)?;
        let (hour, minute) = number(hour).zip(rest.get(..2).and_then(number)).ok_or(InvalidDate)?;
        date.parse::<Date>()?.at(hour, minute).ok_or(InvalidDate)
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04}", self.year)?;
        [self.month, self.day].iter().take_while(|part| **part > 0).try_for_each(|part| write!(f, "-{part:02}"))
    }
}

impl fmt::Display for DateTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}T{:02}:{:02}", self.date, self.hour, self.minute)
    }
}

impl Serialize for Date {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl Serialize for DateTime {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
