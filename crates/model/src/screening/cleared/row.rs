//! The identity of the party in one row of a batch file.

use super::Facts;
use crate::base::date::{BirthDate, PartialDate};
use crate::base::error::Invalid;
use crate::base::text::bounded;
use crate::base::time::UnixMillis;
use crate::identity::number::{Number, NumberKind, normalise_number, plate_with_state};
use crate::identity::{mrz, written};
use crate::records::lookout::Lookout;
use crate::screening::overrides::{may_be_born_on, name_words, whole_day};

/// The maximum number of queries for one row, including those from its additional columns.
const QUERIES_MAX: usize = 128;
const QUERY_BYTES_MAX: usize = 8 << 10;
const REFERENCE_BYTES_MAX: usize = 512;
/// The minimum length of a distinctive number. A shorter one is shared by many parties.
const NUMBER_CHARS_MIN: usize = 5;

/// The identity fields of one query, as they were sent.
#[derive(Debug, Clone, Default)]
pub struct RowQuery {
    pub name: String,
    pub birth_date: String,
    pub nationality: String,
    pub document: String,
    pub plate: String,
    pub registration: String,
    pub mrz: String,
}

/// A row as it is compared with earlier rows and with a lookout.
pub struct Row {
    identity: Vec<u8>,
    birth_days: Vec<PartialDate>,
    numbers: Vec<Number>,
}

impl Row {
    /// Reads a row. `reference` (the row's key, or its position in the file) is part of its identity, unless the first
    /// query has a birth date or number that tells it from a namesake. Later queries do not count for this: they may
    /// hold the numbers and dates of additional columns, which many rows can share.
    pub fn read(queries: &[RowQuery], reference: &str, at: UnixMillis) -> Result<Self, Invalid> {
        bounded("queries", queries.len(), QUERIES_MAX)?;
        bounded("reference", reference.len(), REFERENCE_BYTES_MAX)?;
        let (mut facts, mut birth_days, mut numbers) = (Facts::default(), Vec::<PartialDate>::new(), Vec::new());
        let mut is_distinguished = false;
        for (index, query) in queries.iter().enumerate() {
            let RowQuery { name, birth_date, nationality, document, plate, registration, mrz: zone } = query;
            let fields = [name, birth_date, nationality, document, plate, registration, zone];
            if fields.iter().map(|field| field.len()).sum::<usize>() > QUERY_BYTES_MAX {
                return Err(Invalid::new("queries", format!("one has over {QUERY_BYTES_MAX} bytes")));
            }
            // One fact for each query, so that a birth date or number stays with its name.
            let parts = [
                name_words(name).join(" "),
                birth_date.trim().to_owned(),
                nationality.trim().to_uppercase(),
                normalise_number(document),
                normalise_number(plate),
                normalise_number(registration),
                zone.split_whitespace().collect::<String>().to_uppercase(),
            ];
            facts.add("query", &parts.each_ref().map(String::as_str));

            let scanned = mrz::read(zone, at).ok();
            birth_days.extend(birth_date.trim().parse::<BirthDate>().ok().and_then(whole_day));
            birth_days.extend(scanned.as_ref().and_then(|it| it.birth_date).filter(|date| date.day().is_some()));
            is_distinguished |= index == 0 && birth_days.iter().any(is_birthday);
            let all = [
                (NumberKind::Document, written::number_in(document).to_owned()),
                (NumberKind::Document, scanned.and_then(|it| it.number).unwrap_or_default()),
                (NumberKind::Plate, plate_with_state(plate)),
                (NumberKind::Registration, written::number_in(registration).to_owned()),
            ];
            for (kind, text) in all.into_iter().filter(|(_, text)| !text.is_empty()) {
                is_distinguished |= index == 0 && is_distinctive(&text);
                numbers.push(Number::new(kind, &text));
            }
        }
        if facts.0.is_empty() {
            return Err(Invalid::new("queries", "must have a name or a number".into()));
        }
        if !is_distinguished {
            if reference.trim().is_empty() {
                let reason = "is needed, because the row has neither a full date of birth nor a number";
                return Err(Invalid::new("reference", reason.into()));
            }
            facts.add("reference", &[reference.trim()]);
        }
        Ok(Self { identity: facts.encode(), birth_days, numbers })
    }

    /// Adds the sex and the places of birth to the identity, so that changing either invalidates earlier decisions
    /// about the row.
    pub fn with_particulars(mut self, sex: &str, birth_places: &[String]) -> Result<Self, Invalid> {
        bounded("particulars", sex.len() + birth_places.iter().map(|it| it.len() + 1).sum::<usize>(), QUERY_BYTES_MAX)?;
        let mut facts = Facts::default();
        facts.add("sex", &[sex]);
        birth_places.iter().for_each(|place| facts.add("birth_place", &[&name_words(place).join(" ")]));
        self.identity.extend(facts.encode());
        Ok(self)
    }

    /// Equal for two rows about the same party.
    pub fn identity(&self) -> &[u8] {
        &self.identity
    }

    /// Whether the row has more in common with a lookout than a name: a number, or a possible day of birth.
    pub fn is_close_to(&self, lookout: &Lookout) -> bool {
        let listed = lookout.number_keys();
        let shares_number = self.numbers.iter().flat_map(Number::query_keys).any(|key| listed.contains(&key));
        shares_number
            || self
                .birth_days
                .iter()
                .any(|day| lookout.birth_dates.iter().any(|listed_date| may_be_born_on(*listed_date, *day)))
    }
}

/// 1 January often stands for an unknown day.
fn is_birthday(day: &PartialDate) -> bool {
    (day.month(), day.day()) != (Some(1), Some(1))
}

/// Whether a number can stand for one party. `000000` and `unknown` cannot.
fn is_distinctive(number: &str) -> bool {
    let characters = Vec::from_iter(normalise_number(number).chars());
    characters.len() >= NUMBER_CHARS_MIN
        && characters.iter().any(|it| it.is_numeric())
        && characters.windows(2).any(|pair| pair[0] != pair[1])
}
