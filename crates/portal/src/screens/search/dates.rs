//! Recognises dates of birth as people type them. A date that could mean two days is refused, never guessed.

use model::base::date::{BirthDate, PartialDate};

use crate::web::Error;

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];

pub fn month(word: &str) -> Option<u8> {
    let word = word.to_lowercase();
    (1..).zip(MONTHS).find(|(_, name)| word.len() >= 3 && name.starts_with(&word)).map(|(number, _)| number)
}

fn year(word: &str) -> Option<i16> {
    word.parse().ok().filter(|year| word.len() == 4 && (1900..2100).contains(year))
}

fn small(word: &str) -> Option<u8> {
    word.parse().ok().filter(|_| word.len() <= 2)
}

/// The runs of digits and of letters in a text, without ordinal endings.
fn pieces(text: &str) -> Vec<String> {
    let letters: Vec<char> = text.chars().collect();
    let runs = letters.chunk_by(|a, b| (a.is_numeric(), a.is_alphabetic()) == (b.is_numeric(), b.is_alphabetic()));
    runs.map(String::from_iter)
        .filter(|run| run.contains(char::is_alphanumeric) && !["st", "nd", "rd", "th"].contains(&run.as_str()))
        .collect()
}

/// The date as the API takes it; `None` if the text does not look like one.
pub fn read(field: &str, text: &str) -> Result<Option<String>, Error> {
    if let Some(date) = text.parse::<BirthDate>().ok().filter(|date| year(&date.from.year().to_string()).is_some()) {
        return Ok(Some(date.to_string()));
    }
    let refuse = |why: &str| Error::invalid(field, format!("“{text}” {why}"));
    let pieces = pieces(text);
    let [a, b, c] = &pieces[..] else { return Ok(None) };
    let named = month(a).zip(small(b)).or(month(b).zip(small(a)));
    let numeric = small(a).zip(small(b));
    let date = match (year(a), year(c), numeric) {
        (Some(year), ..) => small(b).or(month(b)).zip(small(c)).map(|day| (year, day)),
        (_, Some(year), Some((a @ 1..=12, b @ 1..=12))) if a != b => {
            return Err(refuse(&format!(
                "could be two dates; write {year}-{a:02}-{b:02} or {year}-{b:02}-{a:02} (year, month, day)"
            )));
        }
        (_, Some(year), Some((a, b))) => Some((year, (a.min(b), a.max(b)))),
        (_, Some(year), None) => named.map(|day| (year, day)),
        _ if small(c).is_some() && named.or(numeric).is_some() => {
            return Err(refuse("looks like a date; write it as YYYY-MM-DD, or enter a number under Filters"));
        }
        _ => None,
    };
    let date = date.map(|(year, (month, day))| PartialDate::new(year, Some(month), Some(day))).transpose();
    Ok(date.map_err(|error| refuse(&format!("is not a date: {}", error.reason)))?.map(|date| date.to_string()))
}

/// Whether a number could be a date without separators.
pub fn may_be_compact(number: &str) -> bool {
    let is_day =
        |a: &str, b: &str| small(a).zip(small(b)).is_some_and(|(a, b)| (1..=12).contains(&a.min(b)) && a.max(b) <= 31);
    let is_date = |y: &str, rest: &str| year(y).is_some() && is_day(&rest[..2], &rest[2..]);
    number.len() == 8
        && number.is_ascii()
        && (is_date(&number[..4], &number[4..]) || is_date(&number[4..], &number[..4]))
}
