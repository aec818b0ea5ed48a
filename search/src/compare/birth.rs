//! Compares birth dates at the precision that both sides have: a day, a month, a year, a range or an approximate year.
//!
//! Lists use 1 January for 'year only', and officers swap day and month or mistype digits. All of these support a
//! match, though less than an equal date. A missing date is no evidence either way.

use model::base::date::{BirthDate, CIRCA_YEARS, PartialDate};
use model::identity::birth_date::{is_doubtful, is_doubtful_in_record, is_ethiopian_for, readings};

/// The result of comparing two dates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Verdict {
    /// How well they agree, in millionths.
    pub agreement: u32,
    /// The evidence in hundredths of a bit; negative if it counts against a match.
    pub gain: i32,
    pub note: &'static str,
}

const fn verdict(agreement: u32, gain: i32, note: &'static str) -> Verdict {
    Verdict { agreement: agreement * 100, gain, note }
}

/// The most that a date can gain.
pub const GAIN_MAX: i32 = 1_000;
pub(crate) const CONFLICT: Verdict = verdict(0, -490, "dates of birth differ");
const DOUBTFUL: Verdict = verdict(5_000, 0, "a date of birth is doubtful, and counts as unknown");

/// The record's best matching date, with its verdict.
pub fn best(query: BirthDate, listed: &[BirthDate]) -> Option<(BirthDate, Verdict)> {
    let all = listed.iter().map(|date| (*date, compare(query, *date)));
    // On a tie, the record's first date wins.
    all.reduce(|best, next| if next.1.gain > best.1.gain { next } else { best })
}

/// Compares a traveller's date of birth with a record's. A doubtful one counts only if one of its readings agrees.
pub fn compare(query: BirthDate, listed: BirthDate) -> Verdict {
    let Some(pairs) = readings_if_doubtful(query, listed) else { return as_written(query, listed) };
    let agreeing = pairs.into_iter().map(|(query, listed)| as_written(query, listed)).filter(|it| it.gain > 0);
    agreeing.max_by_key(|it| it.gain).unwrap_or(DOUBTFUL)
}

/// The pairs of dates that the two may mean; `None` if both are taken as written.
pub(crate) fn readings_if_doubtful(query: BirthDate, listed: BirthDate) -> Option<Vec<(BirthDate, BirthDate)>> {
    let doubts = [(query, is_doubtful(query)), (listed, is_doubtful_in_record(listed))];
    if doubts.iter().all(|(_, is_doubtful)| !is_doubtful) {
        return None;
    }
    let [query, listed] = doubts.map(|(date, is_doubtful)| if is_doubtful { readings(date) } else { vec![date] });
    Some(query.iter().flat_map(|query| listed.iter().map(|listed| (*query, *listed))).collect())
}

pub(crate) fn as_written(a: BirthDate, b: BirthDate) -> Verdict {
    if a.to.is_some() || b.to.is_some() || a.circa || b.circa {
        return spans(a, b);
    }
    let (a, b) = (a.from, b.from);
    let years = i32::from(a.year()).abs_diff(i32::from(b.year()));
    match (day(a), day(b)) {
        (Some(one), Some(other)) => days(a, b, one, other, years),
        _ if years > 1 => CONFLICT,
        _ if years == 1 => verdict(3_000, -50, "a year apart"),
        _ => match (month(a), month(b)) {
            (Some(one), Some(other)) if one == other => verdict(8_000, 640, "same month and year"),
            (Some(_), Some(_)) => verdict(4_000, -100, "same year, another month"),
            _ if a == b && a.day().is_some() => {
                verdict(8_000, 500, "same date, but 1 January often stands for the year")
            }
            _ => verdict(6_000, 380, "same year"),
        },
    }
}

fn days(a: PartialDate, b: PartialDate, one: (u8, u8), other: (u8, u8), years: u32) -> Verdict {
    if a == b {
        return verdict(10_000, GAIN_MAX, "same date");
    }
    if years == 0 && one == (other.1, other.0) {
        return verdict(9_000, 680, "day and month swapped");
    }
    if (years == 0 || one.1 == other.1) && one_digit(a, b) {
        return verdict(7_500, 460, "one digit differs");
    }
    match years {
        7 | 8 if is_ethiopian_for(a, b) || is_ethiopian_for(b, a) => {
            verdict(7_500, 460, "same date in the Ethiopian calendar")
        }
        0 => verdict(4_000, 0, "same year, another day"),
        1 => verdict(2_500, -210, "a year apart, another day"),
        _ => CONFLICT,
    }
}

/// Whether the dates, written as eight digits, differ in one digit or by a swap of adjacent digits.
fn one_digit(a: PartialDate, b: PartialDate) -> bool {
    let digits = |date: PartialDate| {
        let year = date.year().unsigned_abs();
        let (month, day) = (u16::from(date.month().unwrap_or(0)), u16::from(date.day().unwrap_or(0)));
        [year / 1_000, year / 100 % 10, year / 10 % 10, year % 10, month / 10, month % 10, day / 10, day % 10]
    };
    let (a, b) = (digits(a), digits(b));
    let mut differ = (0..8).filter(|at| a[*at] != b[*at]);
    match (differ.next(), differ.next(), differ.next()) {
        (Some(_), None, None) => true,
        (Some(one), Some(other), None) => other == one + 1 && a[one] == b[other] && a[other] == b[one],
        _ => false,
    }
}

/// Month and day, unless they are 1 January, which means 'unknown'.
pub(crate) fn day(date: PartialDate) -> Option<(u8, u8)> {
    date.month().zip(date.day()).filter(|known| *known != (1, 1))
}

/// The month, unless the date is 1 January.
fn month(date: PartialDate) -> Option<u8> {
    date.month().filter(|_| (date.month(), date.day()) != (Some(1), Some(1)))
}

fn spans(a: BirthDate, b: BirthDate) -> Verdict {
    let ((a_from, a_to), (b_from, b_to)) = (span(a), span(b));
    if a_from <= b_to && b_from <= a_to {
        let years = (a_to.0 - a_from.0).max(b_to.0 - b_from.0);
        return match years {
            0..=1 => verdict(7_000, 380, "within the range of dates"),
            2..=5 => verdict(6_000, 280, "within the range of years"),
            _ => verdict(5_000, 100, "within a wide range of years"),
        };
    }
    let apart = if a_to < b_from { b_from.0 - a_to.0 } else { a_from.0 - b_to.0 };
    if apart <= 1 { verdict(3_000, -50, "just outside the range") } else { CONFLICT }
}

type Day = (i32, u8, u8);

/// First and last day that a date may mean.
pub(crate) fn span(date: BirthDate) -> (Day, Day) {
    let slack = if date.circa { i32::from(CIRCA_YEARS) } else { 0 };
    let last = date.to.unwrap_or(date.from);
    let known = |date: PartialDate| if slack == 0 { (month(date), date.day()) } else { (None, None) };
    let (from, to) = (known(date.from), known(last));
    let from = (i32::from(date.from.year()) - slack, from.0.unwrap_or(1), from.0.and(from.1).unwrap_or(1));
    let to = (i32::from(last.year()) + slack, to.0.unwrap_or(12), to.0.and(to.1).unwrap_or(31));
    (from, to)
}

#[cfg(test)]
mod tests {
    use super::*;

    use proptest::prelude::*;

    fn notes(a: &str, b: &str) -> &'static str {
        compare(a.parse().expect("a date"), b.parse().expect("a date")).note
    }

    #[test]
    fn dates_are_compared_at_their_shared_precision() {
        for (a, b, note) in [
            ("1970-03-04", "1970-03-04", "same date"),
            ("1970-03-04", "1970-04-03", "day and month swapped"),
            ("1970-03-04", "1980-03-04", "one digit differs"),
            ("1970-03-12", "1970-03-21", "one digit differs"),
            ("1970-03-04", "1970", "same year"),
            ("1970-03-04", "1970-01-01", "same year"),
            ("1970-01-01", "1970-01-01", "same date, but 1 January often stands for the year"),
            ("1970-03-04", "1970-03", "same month and year"),
            ("1970-03-04", "1970-10-25", "same year, another day"),
            ("1970-03-04", "1969-10-25", "a year apart, another day"),
            ("1970-03-04", "1951-10-25", "dates of birth differ"),
            ("1970-03-04", "1969/1971", "within the range of years"),
            ("1970-03-04", "circa 1972", "within the range of years"),
            ("1970-03-04", "circa 1990", "dates of birth differ"),
            ("1970-03-04", "1971/1975", "just outside the range"),
            ("1985-03-14", "1977-07-05", "same date in the Ethiopian calendar"),
            ("1985-03-14", "2528-03-14", "same date"),
            ("1981-09-23", "1360-07-01", "within the range of dates"),
            ("1951-10-25", "2528-03-14", DOUBTFUL.note),
            ("1951-10-25", "1900-01-01", DOUBTFUL.note),
            ("1951-10-25", "1970-01-01", DOUBTFUL.note),
        ] {
            assert_eq!(notes(a, b), note, "{a} {b}");
            assert_eq!(notes(b, a), note, "{b} {a}");
        }
    }

    proptest! {
        #[test]
        fn comparing_is_the_same_from_both_sides(
            years in (1906i16..2020, 0i16..4), months in (1u8..=12, 1u8..=12), days in (1u8..=28, 1u8..=28), shape in 0u8..16,
        ) {
            let date = |year, month, day, shape: u8| {
                let month = (shape & 1 == 0).then_some(month);
                let from = PartialDate::new(year, month, month.map(|_| day)).expect("valid");
                BirthDate { from, to: None, circa: shape & 2 != 0 }
            };
            let a = date(years.0, months.0, days.0, shape);
            let b = date(years.0 + years.1, months.1, days.1, shape >> 2);
            prop_assert_eq!(compare(a, b), compare(b, a));
            prop_assert!(compare(a, a).gain > 0);
        }
    }
}
