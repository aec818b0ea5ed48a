//! Dates as people write them, rewritten as `YYYY-MM-DD`. The order of day and month is never guessed.

use std::borrow::Cow;
use std::fmt;
use std::ops::Range;
use std::str::FromStr;

use serde::Serialize;

use crate::birth_dates::Span;
use crate::header::{among, words};
use crate::number::{is_digits, without_decimals};
use crate::{Kind, Options, month};

/// The order of the parts of a date written in digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum DateOrder {
    Dmy,
    Mdy,
    Ymd,
}

const ORDERS: [DateOrder; 3] = [DateOrder::Dmy, DateOrder::Mdy, DateOrder::Ymd];

impl FromStr for DateOrder {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.to_ascii_lowercase().as_str() {
            "dmy" | "day-first" => Ok(Self::Dmy),
            "mdy" | "month-first" => Ok(Self::Mdy),
            "ymd" | "year-first" => Ok(Self::Ymd),
            _ => Err("expected dmy, mdy or ymd"),
        }
    }
}

impl fmt::Display for DateOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(["day first", "month first", "year first"][*self as usize])
    }
}

const FILLERS: &str = "st|nd|rd|th|er|of|de|年|月|日|mon|tue|wed|thu|fri|sat|sun|monday|tuesday|wednesday|thursday|friday|\
                       saturday|sunday|년|월|일|г|года|року";
/// Except in a birth date, a two-digit year is read as at most this many years in the future.
const YEARS_AHEAD_MAX: i16 = 20;
const YEARS: Range<i16> = 1850..2200;

/// The day that a workbook's serial dates count from.
#[derive(Clone, Copy)]
pub(crate) struct Epoch(jiff::civil::Date);

impl Epoch {
    pub(crate) const fn of(is_1904: bool) -> Self {
        Self(if is_1904 { jiff::civil::date(1904, 1, 1) } else { jiff::civil::date(1899, 12, 30) })
    }
}

impl Default for Epoch {
    fn default() -> Self {
        Self::of(false)
    }
}

/// Month and day are 0 where unknown.
#[derive(Clone, Copy, PartialEq)]
struct Date {
    year: i16,
    month: i8,
    day: i8,
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04}", self.year)?;
        [self.month, self.day].iter().take_while(|part| **part > 0).try_for_each(|part| write!(f, "-{part:02}"))
    }
}

enum Parsed {
    Certain(Date),
    /// A spreadsheet's count of days.
    Serial(Date),
    /// The reading in each of [`ORDERS`], of which at least one exists.
    ByOrder([Option<Date>; 3]),
    /// The two possible dates when a month's name means different months in two languages.
    ByLanguage([Date; 2]),
}

/// Splits `1970-01-02 00:00:00` into date and time.
fn split_time(text: &str) -> (&str, &str) {
    let start = text.find(':').and_then(|colon| text[..colon].rfind([' ', 'T']));
    start.map_or((text, ""), |at| (&text[..at], &text[at + 1..]))
}

/// The runs of digits and of letters in a date.
fn tokens(text: &str) -> Vec<Cow<'_, str>> {
    if text.bytes().all(|byte| byte.is_ascii_digit() || b"-/.".contains(&byte)) {
        return text.split_terminator(['-', '/', '.']).map(Cow::Borrowed).collect();
    }
    let words = words(&text.replace("??", "00"));
    let runs = words.iter().flat_map(|word| {
        <[&str; 2]>::from(word.split_at(word.find(|c: char| !c.is_ascii_digit()).unwrap_or(word.len())))
    });
    let runs = runs.filter(|run| !run.is_empty() && !among(FILLERS, run));
    runs.map(|run| if among("xx|dd|mm", run) { "00" } else { run }.to_string()).map(Cow::Owned).collect()
}

/// Parses a value of a field. A birth date keeps the year of another calendar, which is for the caller to convert.
fn parse_as(text: &str, kind: Kind, options: &Options, epoch: Epoch) -> Option<Parsed> {
    let latest = options.this_year.map(|year| if kind == Kind::Date { year + YEARS_AHEAD_MAX } else { year });
    let other_calendar = || parse(text, latest, epoch, 1300..2700).filter(|_| kind == Kind::BirthDate);
    parse(text, latest, epoch, YEARS).or_else(other_calendar)
}

/// Parses a date. A year of two digits is the last such year up to `latest`.
fn parse(text: &str, latest: Option<i16>, epoch: Epoch, years: Range<i16>) -> Option<Parsed> {
    if text.len() > 64 || text.contains(['<', '>', '~']) {
        return None;
    }
    let text = without_decimals(text).filter(|digits| digits.len() >= 4).unwrap_or(split_time(text).0);
    let date = |year: &str, month: &str, day: &str| {
        let year = match (year.len(), year.parse::<i16>().ok()?) {
            (4, year) if years.contains(&year) => year,
            (2, short) => latest? - (latest? - short).rem_euclid(100),
            _ => return None,
        };
        let (month, day) = (month.parse::<i8>().ok()?, day.parse::<i8>().ok()?);
        let exists = jiff::civil::Date::new(year, month.max(1), day.max(1)).is_ok() && (month > 0 || day == 0);
        exists.then_some(Date { year, month, day })
    };
    let by_order =
        |readings: [Option<Date>; 3]| readings.iter().any(Option::is_some).then_some(Parsed::ByOrder(readings));
    let tokens = tokens(text);
    let (numbers, names): (Vec<&str>, Vec<&str>) = tokens.iter().map(|token| &**token).partition(|it| is_digits(it));
    if !names.is_empty() {
        let (year, day) = match numbers[..] {
            [year] if year.len() == 4 => (year, "0"),
            [year, day] if year.len() == 4 => (year, day),
            [day, year] => (year, day),
            _ => return None,
        };
        let in_month = |number: usize| date(year, &number.to_string(), day);
        return match month::meanings(&names)[..] {
            [only] => in_month(only).map(Parsed::Certain),
            [one, other] => match (in_month(one), in_month(other)) {
                (Some(one), Some(other)) => Some(Parsed::ByLanguage([one, other])),
                (one, other) => one.or(other).map(Parsed::Certain),
            },
            _ => None,
        };
    }
    match numbers[..] {
        [year] if year.len() == 4 => date(year, "0", "0").map(Parsed::Certain),
        [days] if days.len() == 5 => {
            let elapsed = jiff::SignedDuration::from_hours(24 * days.parse::<i64>().ok()?);
            let day = epoch.0.checked_add(elapsed).ok().filter(|_| !days.starts_with('0'))?;
            (day.year() <= latest?)
                .then(|| Parsed::Serial(Date { year: day.year(), month: day.month(), day: day.day() }))
        }
        [all] if matches!(all.len(), 6 | 8) => {
            let (first, second, last, (year, rest)) = (&all[..2], &all[2..4], &all[4..], all.split_at(all.len() - 4));
            by_order([date(last, second, first), date(last, first, second), date(year, &rest[..2], &rest[2..])])
        }
        [year, month] | [month, year] if year.len() == 4 && month.len() <= 2 => {
            date(year, month, "0").map(Parsed::Certain)
        }
        [year, month, day] if year.len() == 4 => date(year, month, day).map(Parsed::Certain),
        [first, second, last] => {
            by_order([date(last, second, first), date(last, first, second), date(first, second, last)])
        }
        _ => None,
    }
}

/// Parses a text that is clearly a date. Bare digits, which could be any number, give `None`.
fn plain(text: &str) -> Option<Date> {
    let is_candidate = !is_digits(text) && text.contains(|c: char| c.is_ascii_digit());
    match is_candidate.then(|| parse(text, Some(2050), Epoch::default(), YEARS))?? {
        Parsed::Certain(date) | Parsed::ByLanguage([date, _]) => Some(date),
        Parsed::ByOrder(readings) => readings.into_iter().flatten().next(),
        Parsed::Serial(_) => None,
    }
}

pub(crate) fn is_date(text: &str) -> bool {
    plain(text).is_some()
}

pub(crate) fn is_before(text: &str, year: i16) -> bool {
    plain(text).is_some_and(|date| date.year < year && date.day > 0)
}

/// What the values of a column show about how it writes dates.
#[derive(Default)]
pub(crate) struct Evidence {
    epoch: Epoch,
    /// For each order, whether some value is impossible in it.
    excluded: [bool; 3],
    /// For each pair of orders, the first row that reads differently in them.
    differs: [[Option<u64>; 3]; 3],
    pub(crate) has_serials: bool,
    /// Among dates in ISO form: whether any could have day and month swapped, and whether any could not.
    has_swappable: bool,
    has_unswappable: bool,
}

impl Evidence {
    pub(crate) fn new(epoch: Epoch) -> Self {
        Self { epoch, ..Self::default() }
    }

    /// Records the evidence from one value of the column.
    pub(crate) fn add(&mut self, row: u64, text: &str, kind: Kind, options: &Options) {
        match parse_as(text, kind, options, self.epoch) {
            Some(Parsed::ByOrder(readings)) => {
                for (one, reading) in readings.iter().enumerate() {
                    self.excluded[one] |= reading.is_none();
                    for other in (0..one).filter(|other| reading.zip(readings[*other]).is_some_and(|(a, b)| a != b)) {
                        self.differs[one][other].get_or_insert(row);
                    }
                }
            }
            Some(Parsed::Serial(_)) => self.has_serials = true,
            Some(Parsed::Certain(date)) => {
                self.has_swappable = self.has_swappable || (1..=12).contains(&date.day) && date.to_string() == text;
                self.has_unswappable |= date.day > 12;
            }
            Some(Parsed::ByLanguage(_)) | None => {}
        }
    }

    /// Whether an order remains possible. In a column that contradicts itself, all do.
    fn allows(&self, order: usize) -> bool {
        !self.excluded[order] || self.excluded == [true; 3]
    }

    /// The order that the column settles.
    pub(crate) fn order(&self) -> Option<DateOrder> {
        let mut allowed = ORDERS.into_iter().filter(|order| self.allows(*order as usize));
        allowed.next().filter(|_| allowed.next().is_none())
    }

    /// The first row that still has two readings.
    pub(crate) fn ambiguous_row(&self) -> Option<u64> {
        let open = [(1, 0), (2, 0), (2, 1)].into_iter().filter(|(one, other)| self.allows(*one) && self.allows(*other));
        open.filter_map(|(one, other)| self.differs[one][other]).min()
    }

    /// Whether a spreadsheet set to the other order converted the dates that it could, and left the rest as text.
    pub(crate) fn looks_swapped(&self) -> bool {
        let has_text_dates = self.excluded[0] != self.excluded[1] && self.differs[1][0].is_none();
        has_text_dates && self.has_swappable && !self.has_unswappable
    }

    /// The possible readings of a value; `None` if it contradicts the order that the user gave. A text that is not
    /// understood stays as it is, for the caller to parse or reject.
    pub(crate) fn read(&self, text: &str, kind: Kind, options: &Options, with_swapped: bool) -> Option<Vec<String>> {
        let mut dates = match parse_as(text, kind, options, self.epoch) {
            None => return Some(vec![approximate(text).unwrap_or_else(|| text.to_string())]),
            Some(Parsed::Certain(date)) if with_swapped && self.looks_swapped() && date.day > 0 => {
                vec![date, Date { month: date.day, day: date.month, ..date }]
            }
            Some(Parsed::Certain(date) | Parsed::Serial(date)) => vec![date],
            Some(Parsed::ByLanguage(readings)) if with_swapped => readings.to_vec(),
            Some(Parsed::ByLanguage(_)) => return Some(vec![text.to_string()]),
            Some(Parsed::ByOrder([None, None, Some(date)])) if is_digits(text) && text.len() == 8 => vec![date],
            Some(Parsed::ByOrder(readings)) => match options.date_order {
                Some(order) => vec![readings[order as usize]?],
                None => (0..ORDERS.len()).filter(|at| self.allows(*at)).filter_map(|at| readings[at]).collect(),
            },
        };
        dates.dedup();
        let time = if kind == Kind::Moment { time(split_time(text).1, options) } else { String::new() };
        Some(dates.iter().map(|date| format!("{date}{time}")).collect())
    }
}

/// Rewrites `c. 1970` as `circa 1970`, and `1970 to 1975` as `1970/1975`. Each end must have only one reading.
fn approximate(text: &str) -> Option<String> {
    let Span { is_approximate, from, to } = Span::of(text)?;
    let certain = |text: &str| match parse(text, None, Epoch::default(), 1300..2700)? {
        Parsed::Certain(date) => Some(date),
        _ => None,
    };
    let start = format!("{}{}", if is_approximate { "circa " } else { "" }, certain(&from)?);
    match to {
        Some(to) => Some(format!("{start}/{}", certain(&to)?)),
        None => is_approximate.then_some(start),
    }
}

/// The time of a moment as RFC 3339 writes it, from the `T` on.
fn time(text: &str, options: &Options) -> String {
    let Some((hour, rest)) = text.split_once(':') else { return String::new() };
    let rest = rest.to_uppercase().replace(' ', "");
    let (minutes, zone) =
        rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && !":.".contains(c)).unwrap_or(rest.len()));
    let (hour, zone) = match (hour.parse::<u8>(), zone.split_at_checked(2)) {
        (Ok(hour @ 1..=12), Some(("AM", zone))) => (hour % 12, zone),
        (Ok(hour @ 1..=12), Some(("PM", zone))) => (hour % 12 + 12, zone),
        (Ok(hour), _) => (hour, zone),
        (Err(_), _) => return format!("T{text}"),
    };
    let zone = match zone {
        "" => options.utc_offset.as_deref().unwrap_or_default(),
        "UTC" | "GMT" => "Z",
        zone => zone,
    };
    format!("T{hour:02}:{minutes}{}{zone}", if minutes.contains(':') { "" } else { ":00" })
}

/// Whether a moment has a time but no offset.
pub(crate) fn lacks_offset(moment: &str) -> bool {
    moment.split_once('T').is_some_and(|(_, time)| time.contains(':') && !time.contains(['Z', '+', '-']))
}
