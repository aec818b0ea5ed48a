//! Reads a whole entity, which may have many names, birth dates, nationalities and numbers.
//!
//! Each name is one search, scored with the date and the nationality that agree best. So the work grows with the number
//! of values, not with their combinations.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use model::base::date::BirthDate;
use model::base::error::{Invalid, Warning};
use model::base::limits::{NUMBER_CHARS_MAX, TERM_CHARS_MAX};
use model::base::time::UnixMillis;
use model::identity::number::Number;
use model::identity::wallet;
use model::records::lookout::bounded;
use model::screening::primary::{Checklist, LANE_HITS};
use model::screening::screen::Query;

use crate::query::presented::{Input, NUMBER_CHARS_MIN, Presented, Probe, ROUNDED, UNREADABLE};
use crate::tables::frozen::Tables;

/// The most values in one entity, over all fields. Each number in a text counts.
pub const VALUES_MAX: usize = 2_000;
pub const BYTES_MAX: usize = 128 * 1024;
/// This many numbers of each kind are scored together with the main name. Later ones are searched alone, which still
/// finds an exact match.
const NUMBERS_WITH_NAME: usize = 4;

/// The values of a request, as written. The first name is the main one.
#[derive(Debug, Clone, Copy, Default)]
#[doc(hidden)]
pub struct Values<'a> {
    pub names: &'a [String],
    pub birth_dates: &'a [String],
    pub nationalities: &'a [String],
    pub documents: &'a [String],
    pub plates: &'a [String],
    pub registrations: &'a [String],
}

/// The parsed values of an entity.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Entity {
    /// All searches, each with the first date and nationality.
    pub presented: Presented,
    pub alternatives: Alternatives,
    /// One for each document number.
    pub documents: Vec<Presented>,
}

/// Values of which any may be the true one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Alternatives {
    pub names: Vec<String>,
    pub birth_dates: Vec<BirthDate>,
    pub nationalities: Vec<String>,
    #[doc(hidden)]
    pub numbers: Arc<[Number]>,
}

type Setter = for<'a> fn(Input<'a>, &'a str) -> Input<'a>;

/// A field of an [`Input`].
type Field = (&'static str, Setter);

const NAME: Field = ("name", |input, name| Input { name, ..input });
const BIRTH_DATE: Field = ("birth_date", |input, birth_date| Input { birth_date, ..input });
const NATIONALITY: Field = ("nationality", |input, nationality| Input { nationality, ..input });
const DOCUMENT: Field = ("document", |input, document| Input { document, ..input });
const PLATE: Field = ("plate", |input, plate| Input { plate, ..input });
const REGISTRATION: Field = ("registration", |input, registration| Input { registration, ..input });

/// One value, read in the context of others.
struct Value<'a> {
    text: &'a str,
    /// None if it is too long.
    read: Option<Presented>,
    /// Why it is not fully checked.
    fault: Option<Invalid>,
}

impl Value<'_> {
    fn query(&self) -> Option<&Query> {
        self.read.as_ref().map(|read| &read.main.query)
    }

    fn is_damaged(&self) -> bool {
        self.fault.as_ref().is_some_and(|fault| [UNREADABLE, ROUNDED].iter().any(|it| fault.reason.contains(it)))
    }
}

struct Reader<'a> {
    at: UnixMillis,
    tables: &'a Tables,
    checklist: Checklist,
    warnings: Vec<Warning>,
}

impl Reader<'_> {
    fn read(&self, input: Input<'_>) -> Result<Presented, Invalid> {
        Presented::read(input, self.at, self.tables)
    }

    /// Reads each distinct value of a field together with `base`, and records its faults.
    fn values<'v>(&mut self, (field, set): Field, texts: &'v [String], base: Input<'_>) -> Vec<Value<'v>> {
        let mut values = Vec::new();
        for (number, text) in distinct(texts) {
            let read = self.read(set(base, text));
            let reason = match &read {
                Ok(read) => read.checklist.unchecked().find(|it| it.field == field).map(|it| it.reason),
                Err(error) => Some(error.reason.clone()),
            };
            let fault = reason.map(|reason| Invalid::new(field, format!("value {number} {reason}")));
            fault.iter().for_each(|fault| self.checklist.fail(field, &fault.reason));
            values.push(Value { text, read: read.ok(), fault });
        }
        self.checklist.understood(field);
        values
    }

    fn warn(&mut self, warnings: &[Warning]) {
        for warning in warnings {
            if !self.warnings.contains(warning) {
                self.warnings.push(warning.clone());
            }
        }
    }
}

/// The values that are neither blank nor repeated, numbered from 1.
fn distinct(texts: &[String]) -> impl Iterator<Item = (usize, &str)> {
    let (numbered, mut seen) = ((1..).zip(texts.iter().map(|text| text.trim())), BTreeSet::new());
    let key = |text: &str| if wallet::is_address(text) { text.to_string() } else { text.to_lowercase() };
    numbered.filter(move |(_, text)| !text.is_empty() && seen.insert(key(text)))
}

/// The words of a text that may be numbers, within the part of the text that an audit event keeps.
pub fn numbers_in(text: &str) -> impl Iterator<Item = &str> {
    let kept = text.char_indices().nth(TERM_CHARS_MAX).map_or(text, |(end, _)| &text[..end]);
    let words = kept.split(|it: char| it.is_whitespace() || it.is_control() || ",;:|()".contains(it));
    let fits = |word: &&str| (NUMBER_CHARS_MIN..=NUMBER_CHARS_MAX).contains(&word.len());
    words.filter(fits).filter(|word| word.contains(char::is_numeric))
}

/// The numbers to search for. If a text is not one number, its words that may be numbers are used.
fn usable_numbers<'a>(values: &[Value<'a>]) -> Vec<&'a str> {
    let mut numbers = Vec::new();
    for value in values {
        if value.query().is_some_and(|query| !query.numbers().is_empty()) {
            numbers.push(value.text);
        } else {
            numbers.extend(numbers_in(value.text));
        }
    }
    numbers
}

/// The fault that would make any answer misleading, if there is one. Published records often have odd values among good
/// ones. Those are not fatal, and are only listed as unchecked.
fn fatal_fault(names: &[Value<'_>], dates: &[Value<'_>], numbers: &[&Value<'_>]) -> Option<Invalid> {
    let is_good = |value: &Value<'_>| value.fault.is_none();
    if let Some(damaged) = names.iter().take_while(|name| !is_good(name)).find(|name| name.is_damaged()) {
        return damaged.fault.clone();
    }
    if !names.iter().chain(numbers.iter().copied()).any(is_good) {
        let first = names.first().or(numbers.first().copied()).and_then(|value| value.fault.clone());
        return first.or_else(|| Some(Invalid::new("names", "an entity needs a name or a number".into())));
    }
    // A publisher may mask digits with stars, or write a word for a date.
    let is_lost = |number: &&Value<'_>| number.is_damaged() && !number.text.contains('*');
    let lost =
        numbers.iter().copied().find(is_lost).filter(|_| names.len() < 2 && !numbers.iter().any(|it| is_good(it)));
    let unread = dates.iter().find(|date| date.text.contains(char::is_numeric)).filter(|_| !dates.iter().any(is_good));
    lost.or(unread).and_then(|value| value.fault.clone())
}

impl Entity {
    /// Reads an entity as of a time. A bad value is listed as unchecked.
    ///
    /// Fails if the entity is too large, if no name or number is good, if no birth date can be read, or if its main
    /// name was corrupted in transit. A corrupted number also fails if it is all that the entity has besides one name.
    pub fn read(values: Values<'_>, at: UnixMillis, tables: &Tables) -> Result<Self, Invalid> {
        // No `..` in this pattern, so that a new field fails to compile until it is handled.
        let Values { names, birth_dates, nationalities, documents, plates, registrations } = values;
        let fields = [
            (NAME, names),
            (BIRTH_DATE, birth_dates),
            (NATIONALITY, nationalities),
            (DOCUMENT, documents),
            (PLATE, plates),
            (REGISTRATION, registrations),
        ];
        let all = || fields.iter().flat_map(|(_, texts)| texts.iter());
        let texts = [documents, plates, registrations].into_iter().flatten();
        let extra_numbers: usize = texts.map(|text| numbers_in(text.trim()).skip(1).count()).sum();
        bounded("values", all().count() + extra_numbers, VALUES_MAX)?;
        if all().map(String::len).sum::<usize>() > BYTES_MAX {
            return Err(Invalid::new("values", format!("have over {BYTES_MAX} bytes in all")));
        }
        let checklist =
            Checklist::of(fields.map(|(field, texts)| (field.0, distinct(texts).next().map_or("", |it| it.1))));
        let mut reader = Reader { at, tables, checklist, warnings: Vec::new() };

        let none = Input::default();
        let dates = reader.values(BIRTH_DATE, birth_dates, none);
        let countries = reader.values(NATIONALITY, nationalities, none);
        let numbers = [(DOCUMENT, documents), (PLATE, plates), (REGISTRATION, registrations)];
        let numbers = numbers.map(|(field, texts)| reader.values(field, texts, none));
        let [birth_date, nationality] =
            [&dates, &countries].map(|values| values.iter().find(|it| it.fault.is_none()).map_or("", |it| it.text));
        let base = Input { birth_date, nationality, ..none };
        let mut names = reader.values(NAME, names, base);
        if let Some(fault) = fatal_fault(&names, &dates, &Vec::from_iter(numbers.iter().flatten())) {
            return Err(fault);
        }
        names.retain(|name| name.query().is_some_and(|query| query.name.is_some()));
        names.sort_by_key(|name| name.fault.is_some());
        let main = Input { name: names.first().map_or("", |name| name.text), ..base };

        let mut alternatives = Alternatives {
            names: names.iter().map(|name| name.text.to_string()).collect(),
            birth_dates: Vec::new(),
            nationalities: countries.iter().filter_map(|it| it.query()?.nationality.clone()).collect(),
            numbers: (numbers.iter().flatten().filter_map(Value::query).flat_map(Query::numbers))
                .map(|(kind, number)| Number::new(kind, number))
                .collect(),
        };
        // An unreadable or future date could be any date.
        let mut may_be_undated = dates.iter().any(|date| date.fault.is_some());
        for date in dates.iter().filter(|date| date.fault.is_none()) {
            // The main name has already been read with the first date.
            let read = match names.first().and_then(|name| name.read.as_ref()).filter(|_| date.text == birth_date) {
                Some(read) => Cow::Borrowed(read),
                None => Cow::Owned(reader.read(Input { birth_date: date.text, ..main })?),
            };
            reader.warn(&read.warnings);
            may_be_undated |= read.probes().any(|probe| probe.query.birth_date.is_none());
            alternatives.birth_dates.extend(read.probes().filter_map(|probe| probe.query.birth_date));
        }

        let [documents, plates, registrations] = numbers.each_ref().map(|values| usable_numbers(values));
        let mut parts = Vec::new();
        for row in 0..documents.len().max(plates.len()).max(registrations.len()) {
            let [document, plate, registration] =
                [&documents, &plates, &registrations].map(|all| all.get(row).copied().unwrap_or_default());
            let mut part = reader.read(Input { document, plate, registration, ..main })?;
            if row >= NUMBERS_WITH_NAME {
                part.main.query.name = None;
                part.others.retain(|probe| probe.query.name.is_none());
            }
            parts.push(part);
        }
        let documents = Vec::from_iter(parts.iter().filter(|part| !part.documents.is_empty()).cloned());
        let mut undated = Vec::new();
        for query in names.iter().filter_map(Value::query).filter(|_| may_be_undated) {
            undated.extend(Some(Query { birth_date: None, ..query.clone() }).filter(|it| it.validate().is_ok()));
        }
        let with_numbers = usize::from(!parts.is_empty());
        parts.extend(names.into_iter().skip(with_numbers).filter_map(|name| name.read));

        let mut presented = reader.read(none)?;
        let mut probes = Vec::new();
        for part in parts {
            reader.warn(&part.warnings);
            probes.extend([part.main].into_iter().chain(part.others));
            presented.documents.extend(part.documents);
            presented.doubtful_documents.extend(part.doubtful_documents);
        }
        let mut probes = probes.into_iter().chain(undated.into_iter().map(Probe::from));
        presented.main = probes.next().unwrap_or_default();
        presented.main.query.limit = LANE_HITS;
        let presented = Presented {
            others: probes.collect(),
            warnings: reader.warnings,
            checklist: reader.checklist,
            errors: Vec::new(),
            ..presented
        };
        Ok(Self { presented, alternatives, documents })
    }
}

#[cfg(test)]
#[path = "entity_test.rs"]
mod tests;
