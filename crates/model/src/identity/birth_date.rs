//! Birth dates that cannot be taken as written: placeholders, and years of other calendars.
//!
//! Such a date may support a match through one of its readings, and never contradicts one.

use crate::base::date::{BirthDate, PartialDate};
use crate::base::error::Warning;

/// Nobody born in or before this year still travels.
const TOO_OLD: i16 = 1905;
/// A birth year after this one in a query is never Gregorian. For earlier years, that depends on the query date.
const QUERY_YEAR_MAX: i16 = 2099;
/// A later year in a record is doubtful. Indexes have no clock, so this is fixed; raising it needs a new index version.
const RECORD_YEAR_MAX: i16 = 2026;
/// Defaults of databases and forms that could also be real dates.
const DEFAULTS: [(i16, u8, u8); 4] = [(1911, 11, 11), (1969, 12, 31), (1970, 1, 1), (2000, 1, 1)];

fn is_default(date: BirthDate) -> bool {
    date.to.is_none() && !date.circa && date.from.day().is_some() && DEFAULTS.contains(&date.from.first_day())
}

/// Whether no living person has this birth date, on any day of this century.
pub fn is_impossible(date: BirthDate) -> bool {
    let (first, last) = date.years();
    last <= TOO_OLD || first > QUERY_YEAR_MAX
}

/// Whether a traveller's date may stand for another one, or for none.
pub fn is_doubtful(date: BirthDate) -> bool {
    is_impossible(date) || is_default(date)
}

/// Like [`is_doubtful`], for a record's date. A year after `RECORD_YEAR_MAX` is also doubtful there.
pub fn is_doubtful_in_record(date: BirthDate) -> bool {
    is_doubtful(date) || date.from.year() > RECORD_YEAR_MAX
}

/// The Gregorian dates that a doubtful one may stand for.
pub fn readings(date: BirthDate) -> Vec<BirthDate> {
    let (year, first_day) = (date.from.year(), date.from.first_day());
    let shifted = |years: i16| {
        let from = PartialDate::new(year + years, date.from.month(), date.from.day()).ok()?;
        Some(BirthDate { from, to: None, circa: date.circa })
    };
    // A year of a calendar with another new year's day spans two Gregorian ones.
    let span = |first: i16| {
        let [from, to] = [first, first + 1].map(|year| PartialDate::new(year, None, None).ok());
        Some(BirthDate { from: from?, to, circa: date.circa })
    };
    let lunar = (i32::from(year) * 970_229 + 621_570_000) / 1_000_000;
    let all = match year {
        1 | 1899..=TOO_OLD if matches!(first_day, (_, 1, 1) | (1899, 12, 30 | 31)) => vec![],
        // Taiwan's Minguo years, or a year of two digits.
        1..=120 => vec![shifted(1911), shifted(1900), shifted(2000)],
        // Persian, or Islamic.
        1280..=1460 => vec![span(year + 621), span(lunar as i16)],
        1800..=RECORD_YEAR_MAX => vec![Some(date)],
        // Nepali, or a year of two digits in the wrong century.
        2027..=2130 => vec![Some(date), span(year - 57), shifted(-100)],
        // Thai.
        2440..=2640 => vec![shifted(-543)],
        // Hebrew.
        5660..=5860 => vec![span(year - 3761)],
        _ => vec![],
    };
    all.into_iter().flatten().collect()
}

/// Whether a day of the Ethiopian calendar, whose years look like Gregorian ones, is the same as a Gregorian day.
pub fn is_ethiopian_for(ethiopian: PartialDate, gregorian: PartialDate) -> bool {
    let Some((month, day)) = ethiopian.month().zip(ethiopian.day()) else { return false };
    let year = ethiopian.year();
    if gregorian.day().is_none() || !(7..=8).contains(&(gregorian.year() - year)) {
        return false;
    }
    // From 1900 to 2099 the year begins on 11 September, or a day later after a leap year. Months have 30 days.
    let new_year = jiff::civil::Date::new(year + 7, 9, if year % 4 == 0 { 12 } else { 11 });
    let days = jiff::Span::new().days(30 * (i32::from(month) - 1) + i32::from(day) - 1);
    let converted = new_year.and_then(|date| date.checked_add(days));
    converted.is_ok_and(|date| (date.year(), date.month() as u8, date.day() as u8) == gregorian.first_day())
}

/// What to tell someone whose date cannot be a Gregorian birth date.
pub fn warning(field: impl Into<String>) -> Warning {
    Warning::new(
        field.into(),
        "is a placeholder or of another calendar, so it rules nobody out; give the Gregorian date",
    )
}

/// The warnings for a record's dates.
pub fn warnings(dates: &[BirthDate]) -> impl Iterator<Item = Warning> {
    let doubtful = dates.iter().enumerate().filter(|(_, date)| is_doubtful_in_record(**date) && !is_default(**date));
    doubtful.map(|(at, _)| warning(format!("birth_dates[{at}]")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ethiopian_days_are_converted() {
        let is_same = |one: &str, other: &str| {
            let [one, other] = [one, other].map(|text| text.parse::<BirthDate>().expect("a date").from);
            is_ethiopian_for(one, other)
        };
        // Known dates: the Ethiopian millennium, Adwa Victory Day in 2024, and Ethiopian Christmas in 2025.
        for (ethiopian, gregorian) in
            [("2000-01-01", "2007-09-12"), ("2016-06-23", "2024-03-02"), ("2017-04-29", "2025-01-07")]
        {
            assert!(is_same(ethiopian, gregorian) && !is_same(gregorian, ethiopian), "{ethiopian}");
        }
        assert!(!is_same("2000-01-01", "2007-09-11") && !is_same("2000", "2007-09-12"));
    }

    #[test]
    fn other_calendars_are_converted_and_placeholders_mean_nothing() {
        for (written, expected) in [
            ("2528-03-14", "1985-03-14"),
            ("1360-07-01", "1981/1982 1941/1942"),
            ("1405", "2026/2027 1984/1985"),
            ("2045-04-15", "2045-04-15 1988/1989 1945-04-15"),
            ("0074-03-14", "1985-03-14 1974-03-14 2074-03-14"),
            ("5745", "1984/1985"),
            ("1970-01-01", "1970-01-01"),
            ("1903-05-06", "1903-05-06"),
            ("1900-01-01", ""),
            ("1899-12-30", ""),
            ("0001-01-01", ""),
            ("1753-01-01", ""),
            ("9999-12-31", ""),
        ] {
            let date = written.parse().expect("a date");
            assert!(is_doubtful_in_record(date), "{written}");
            assert_eq!(Vec::from_iter(readings(date).iter().map(ToString::to_string)).join(" "), expected);
        }
        for written in ["1970", "1971-01-01", "1900/1950", "2019-07-15"] {
            assert!(!is_doubtful_in_record(written.parse().expect("a date")), "{written}");
        }
    }
}
