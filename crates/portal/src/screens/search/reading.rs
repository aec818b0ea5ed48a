//! Turns the search box and its filters into the fields of a query. Input is used, refused or reported as doubtful.

use std::collections::BTreeMap;

use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::identity::country;
use model::identity::licence;
use model::identity::mrz;
use model::identity::ssn;
use model::identity::written;
use serde::Serialize;

use super::{dates, phrase, references};
use crate::web::{Error, Form};

/// The name of the search box.
pub const BOX: &str = "search";
/// Filters that give one field of the query.
pub const FIELDS: [&str; 6] = ["name", "birth_date", "nationality", "document", "plate", "registration"];
const NUMBERS: [&str; 3] = ["document", "plate", "registration"];
/// A word with fewer characters is taken as part of a name or of a longer number.
const NUMBER_CHARS_MIN: usize = 4;
/// A word with at least this many characters is a complete number.
const WHOLE_NUMBER_CHARS: usize = 7;
const ONLY_NARRATIVES: &str =
    "Only narratives were searched; leave out the quotation marks to search names and lookouts.";
const ONLY_ADDRESSES: &str = "Only addresses were searched, and each word must be spelt as in the record.";

/// How a search was understood.
#[derive(Default, Serialize)]
pub struct Reading {
    /// By the names of `ScreenRequest`.
    pub terms: BTreeMap<&'static str, String>,
    pub record: Option<String>,
    pub phrase: Option<String>,
    /// Whether the phrase is an address.
    pub is_address: bool,
    /// The search text, if it could be a case number. `flight` is set likewise.
    pub case_number: Option<String>,
    pub flight: Option<String>,
    /// Reasons why an empty result would be inconclusive.
    pub doubts: Vec<String>,
}

fn has_digit(word: &str) -> bool {
    word.contains(char::is_numeric)
}

fn looks_like_zone(text: &str) -> bool {
    let is_line =
        |word: &str| word.len() >= 28 && word.bytes().all(|it| matches!(it, b'A'..=b'Z' | b'0'..=b'9' | b'<'));
    text.contains("<<") || text.split_whitespace().any(is_line)
}

/// The field that a word such as "passport" announces.
fn announced(word: &str) -> Option<&'static str> {
    match word.trim_end_matches(':').to_lowercase().as_str() {
        "passport" | "document" => Some("document"),
        "plate" => Some("plate"),
        "vin" | "imo" | "mmsi" | "registration" => Some("registration"),
        _ => None,
    }
}

impl Reading {
    pub fn of(form: &Form, now: UnixMillis) -> Result<Self, Error> {
        let (mut reading, text) = (Self::default(), form.get(BOX));
        let condensed = licence::is_barcode(text).then(|| licence::condensed(text));
        let text = condensed.as_deref().unwrap_or(text);
        if let Some(alone) = Self::alone(text).filter(|_| form.get("read_as").is_empty()) {
            return match FIELDS.into_iter().find(|field| !form.get(field).is_empty()) {
                Some(field) => {
                    Err(Error::invalid(field, "cannot be combined with a phrase, a case number or a flight"))
                }
                None => Ok(alone),
            };
        }
        let typed = condensed.is_none().then_some(BOX);
        if let Some(field) = FIELDS.into_iter().chain(typed).find(|field| form.get(field).contains(['*', '?', '%'])) {
            return Err(Error::invalid(field, "wildcards are not supported; similar spellings are found without them"));
        }
        match form.get("read_as") {
            _ if text.is_empty() => {}
            "name" => reading.set(BOX, "name", text)?,
            "number" => reading.number(text)?,
            _ if text.parse::<RecordId>().is_ok() => reading.record = Some(text.into()),
            _ if condensed.is_some() || looks_like_zone(text) => reading.zone(text, now)?,
            _ => {
                reading.words(text)?;
                reading.case_number = references::is_case_number(text).then(|| text.into());
                reading.flight = references::is_flight_number(text).then(|| text.into());
            }
        }
        for field in FIELDS.into_iter().filter(|field| !form.get(field).is_empty()) {
            reading.filter(field, form.get(field))?;
        }
        let identifies = NUMBERS.iter().chain(&["name"]).any(|field| reading.terms.contains_key(field));
        match (&reading.record, identifies) {
            (Some(_), _) if !reading.terms.is_empty() => {
                Err(Error::invalid(BOX, "a record ID cannot be combined with filters"))
            }
            (None, false) => Err(Error::invalid(BOX, "enter a name or a number; a date or a country is not enough")),
            _ => Ok(reading),
        }
    }

    /// A phrase in quotation marks, or what is announced as an address or as the number of a case or a flight.
    fn alone(text: &str) -> Option<Self> {
        if let Some(phrase) = phrase::quoted(text) {
            return Some(Self { phrase: Some(phrase.into()), doubts: vec![ONLY_NARRATIVES.into()], ..Self::default() });
        }
        let (word, number) = text.split_once(' ').map(|(word, number)| (word.to_lowercase(), number.trim()))?;
        match word.trim_end_matches(':') {
            "case" if references::is_case_number(&number.replace(' ', "")) => {
                Some(Self { case_number: Some(number.into()), ..Self::default() })
            }
            "address" if word.ends_with(':') => Some(Self {
                phrase: Some(number.into()),
                is_address: true,
                doubts: vec![ONLY_ADDRESSES.into()],
                ..Self::default()
            }),
            "flight" if has_digit(number) => Some(Self { flight: Some(number.into()), ..Self::default() }),
            _ => None,
        }
    }

    /// Whether the only term is one word of a name, which scores below the usual threshold.
    pub fn is_one_word(&self) -> bool {
        self.terms.get("name").is_some_and(|name| !name.contains(' '))
            && !NUMBERS.iter().any(|field| self.terms.contains_key(field))
    }

    fn set(&mut self, input: &str, field: &'static str, value: &str) -> Result<(), Error> {
        if NUMBERS.contains(&field) && value.contains([',', ';', '|']) {
            return Err(Error::invalid(input, "search for one number at a time"));
        }
        match self.terms.insert(field, value.into()).filter(|before| before != value) {
            None => Ok(()),
            Some(before) => {
                let field = field.replace('_', " ");
                Err(Error::invalid(
                    input,
                    format!(
                        "both “{before}” and “{value}” could be the {field}; remove one, or enter each under Filters"
                    ),
                ))
            }
        }
    }

    fn filter(&mut self, field: &'static str, text: &str) -> Result<(), Error> {
        let value = match field {
            "birth_date" => dates::read_field(field, text)?
                .ok_or_else(|| Error::invalid(field, "expected YYYY, YYYY-MM or YYYY-MM-DD"))?,
            "nationality" => {
                country::code_of(text).ok_or_else(|| Error::invalid(field, "is not a known country"))?.into()
            }
            "document" => written::document(text).map(|_| text)?.into(),
            "registration" => written::registration(text).map(|_| text)?.into(),
            _ => text.into(),
        };
        self.set(field, field, &value)
    }

    fn zone(&mut self, text: &str, now: UnixMillis) -> Result<(), Error> {
        // Pasting into the box turns line breaks into spaces.
        let between = if licence::is_barcode(text) { " " } else { "\n" };
        let lines = text.split_whitespace().collect::<Vec<_>>().join(between);
        let zone = mrz::read(&lines, now)
            .map_err(|error| Error::invalid(BOX, format!("the machine readable zone {}", error.reason)))?;
        let doubt = |field: &str| {
            format!("The zone’s {} could not be verified. Compare it with the document.", field.replace('_', " "))
        };
        self.doubts.extend(zone.unverified().map(doubt));
        let born = zone.birth_date.map(|date| date.to_string());
        let read = [
            ("mrz", Some(lines)),
            ("name", zone.name),
            ("birth_date", born),
            ("nationality", zone.nationality),
            ("document", zone.number),
        ];
        self.terms.extend(read.into_iter().filter_map(|(field, value)| Some((field, value?))));
        Ok(())
    }

    /// A number of unknown kind is searched as every kind that it could be.
    fn number(&mut self, text: &str) -> Result<(), Error> {
        let (document, registration) = (written::document(text), written::registration(text));
        let fields: &[&str] = match (&document, &registration) {
            _ if ssn::Ssn::read_grouped(text).is_some() => &["document"],
            (Ok(document), _) if document.kind.is_some() => &["document"],
            (_, Ok((Some(_), _))) => &["registration"],
            (Ok(_), Ok(_)) => &NUMBERS,
            (Ok(_), Err(_)) => &["document", "plate"],
            (Err(_), _) => {
                self.doubts
                    .push(format!("“{text}” was read as a plate and its state. If it is not, leave out the colon."));
                &["plate"]
            }
        };
        if dates::may_be_compact(text) {
            self.doubts
                .push(format!("“{text}” was read as a number. If it is a date of birth, write it as YYYY-MM-DD."));
        }
        fields.iter().try_for_each(|field| self.set(BOX, field, text))
    }

    fn words(&mut self, text: &str) -> Result<(), Error> {
        if text.contains('@') {
            return Err(Error::invalid(BOX, "email addresses cannot be searched"));
        }
        let mut words: Vec<&str> = text.split([',', ';']).flat_map(str::split_whitespace).collect();
        if let Some(last) = words.iter().rposition(|word| has_digit(word)) {
            let tail = words[last + 1..].join(" ");
            // In a text as short as a plate, the letters belong to the number.
            if let Some(code) = country::code_of(&tail).filter(|_| tail.len() > 2 && text.len() > 10) {
                self.set(BOX, "nationality", code)?;
                words.truncate(last + 1);
            }
        }
        let words = self.take_dates(&words)?;
        self.name_and_numbers(&words)?;
        self.doubts.extend(self.doubt_about_name(text));
        Ok(())
    }

    fn doubt_about_name(&self, text: &str) -> Option<String> {
        let name = self.terms.get("name")?;
        let has_year_only = self.terms.get("birth_date").is_some_and(|date| date.len() == 4);
        let is_capitals = text.len() <= 8 && text.bytes().all(|it| it.is_ascii_uppercase() || it == b'-');
        if is_capitals || (has_year_only && name.len() <= 3) {
            return Some(format!("“{text}” was read as a name, but could be a plate or registration."));
        }
        let last = name.split(' ').skip(2).last()?;
        let is_other =
            (last.len() > 2 && country::code_of(last).is_some()) || (has_year_only && dates::month(last).is_some());
        is_other.then(|| format!("“{last}” was read as part of the name. If it is not, use Filters."))
    }

    /// Returns the words that are not part of a date.
    fn take_dates<'a>(&mut self, mut words: &[&'a str]) -> Result<Vec<&'a str>, Error> {
        let mut others = Vec::new();
        'words: while let [first, rest @ ..] = words {
            for (candidate, after) in (1..=3).rev().filter_map(|count| words.split_at_checked(count)) {
                if let Some(date) = dates::read(BOX, &candidate.join(" "))? {
                    self.set(BOX, "birth_date", &date)?;
                    others.pop_if(|word: &mut &str| ["born", "dob", "DOB"].contains(&word.trim_end_matches(':')));
                    words = after;
                    continue 'words;
                }
            }
            others.push(*first);
            words = rest;
        }
        Ok(others)
    }

    fn name_and_numbers(&mut self, words: &[&str]) -> Result<(), Error> {
        let is_group = |word: &&str| {
            announced(word).is_none()
                && word.chars().count() < if has_digit(word) { WHOLE_NUMBER_CHARS } else { NUMBER_CHARS_MIN }
        };
        if words.iter().all(is_group) && words.iter().any(|word| has_digit(word)) {
            let number = words.join(" ");
            self.doubts.extend((words.len() > 1).then(|| format!("“{number}” was read as one number.")));
            return self.number(&number);
        }
        let mut name: Vec<&str> = Vec::new();
        for run in words.chunk_by(|a, b| has_digit(a) && has_digit(b) && a.len().min(b.len()) < WHOLE_NUMBER_CHARS) {
            let text = run.join(" ");
            if !has_digit(&text) {
                name.extend(run);
            } else if let Some(field) = name.last().and_then(|word| announced(word)) {
                name.pop();
                self.set(BOX, field, &text)?;
            } else if text.len() < NUMBER_CHARS_MIN {
                self.doubts.push(format!("“{text}” was read as part of the name."));
                name.extend(run);
            } else {
                if run.len() > 1 || text.len() < WHOLE_NUMBER_CHARS || name.last().is_some_and(is_group) {
                    self.doubts.push(format!("“{text}” was read as one complete number."));
                }
                self.number(&text)?;
            }
        }
        if name.is_empty() { Ok(()) } else { self.set(BOX, "name", &name.join(" ")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Reading, Error> {
        Reading::of(&Form { fields: vec![(BOX.into(), text.into())], ..Form::default() }, UnixMillis(1_800_000_000_000))
    }

    #[test]
    fn each_part_goes_to_its_field() {
        for (text, expected) in [
            ("Ana Silva born 2 Jan 1970 Brazil", "birth_date=1970-01-02 name=Ana Silva nationality=BRA"),
            ("Theresa May 1956", "birth_date=1956 name=Theresa May"),
            ("25.03.1970 Michael Jordan", "birth_date=1970-03-25 name=Michael Jordan"),
            ("Li Wu 02JAN1970 passport E1234567", "birth_date=1970-01-02 document=E1234567 name=Li Wu"),
            ("ABC 123", "document=ABC 123 plate=ABC 123 registration=ABC 123"),
            ("IMO 9074729", "registration=9074729"),
            ("Ocean Star 7", "name=Ocean Star 7"),
            ("سمير حداد circa 1970", "birth_date=circa 1970 name=سمير حداد"),
        ] {
            let terms: Vec<_> =
                read(text).expect(text).terms.iter().map(|(field, value)| format!("{field}={value}")).collect();
            assert_eq!(terms.join(" "), expected);
        }
    }

    #[test]
    fn phrases_case_numbers_and_flights_are_recognised() {
        for (text, expected, has_terms) in [
            ("\"100% sure?\"", [Some("100% sure?"), None, None], false),
            ("“false floor”", [Some("false floor"), None, None], false),
            ("7K2M9QXR4TB", [None, Some("7K2M9QXR4TB"), None], true),
            ("case 7k2m-9qxr-4tb", [None, Some("7k2m-9qxr-4tb"), None], false),
            ("QZ 481", [None, None, Some("QZ 481")], true),
            ("Flight Coach 402", [None, None, Some("Coach 402")], false),
            ("Goncharenko", [None; 3], true),
            ("Case Johnson", [None; 3], true),
            ("\"Jack\" Smith \"Junior\"", [None; 3], true),
            ("Ana Lima 1970", [None; 3], true),
            ("ABC1234", [None; 3], true),
        ] {
            let reading = read(text).expect(text);
            let found = [&reading.phrase, &reading.case_number, &reading.flight].map(|it| it.as_deref());
            assert_eq!((found, !reading.terms.is_empty()), (expected, has_terms), "{text}");
        }
    }

    #[test]
    fn unclear_input_is_refused_or_doubted() {
        for text in [
            "",
            "1970-01-02",
            "Ana 03/04/1970",
            "Ana 25/03/70",
            "Ana 1970-02-30",
            "Sil*",
            "P<UTOSILVA<<ANA",
            "X1234567 Y1234567",
        ] {
            assert!(read(text).is_err(), "{text}");
        }
        for text in ["Ana Silva 19700102", "Ana Silva Brazil", "ABC 1984", "AB 1234567", "dob:1970-01-02"] {
            assert!(!read(text).expect(text).doubts.is_empty(), "{text}");
        }
        assert_eq!(read("\"Ana Silva\"").expect("a phrase").doubts, [ONLY_NARRATIVES]);
        let address = read("Address: 12 Quill Road").expect("an address");
        assert_eq!((address.phrase.as_deref(), address.is_address), (Some("12 Quill Road"), true));
    }
}
