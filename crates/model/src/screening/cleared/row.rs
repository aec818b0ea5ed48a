//! Who a row of a file is about.

use super::Facts;
use crate::base::date::{BirthDate, PartialDate};
use crate::base::error::Invalid;
use crate::base::text::bounded;
use crate::base::time::UnixMillis;
use crate::identity::number::{Number, NumberKind, normalise_number, plate_with_state};
use crate::identity::{mrz, written};
use crate::records::lookout::Lookout;
use crate::screening::overrides::{may_be_born_on, name_words, whole_day};

const QUERIES_MAX: usize = 16;
const QUERY_BYTES_MAX: usize = 8 << 10;
const REFERENCE_BYTES_MAX: usize = 512;
/// A shorter number is shared by many.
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
    /// Reads a row. Its reference counts only if nothing else tells it from a namesake.
    pub fn read(queries: &[RowQuery], reference: &str, at: UnixMillis) -> Result<Self, Invalid> {
        bounded("queries", queries.len(), QUERIES_MAX)?;
        bounded("reference", reference.len(), REFERENCE_BYTES_MAX)?;
        let (mut facts, mut birth_days, mut numbers) = (Facts::default(), Vec::new(), Vec::new());
        let mut has_own_number = false;
        for query in queries {
            let RowQuery { name, birth_date, nationality, document, plate, registration, mrz: zone } = query;
            let fields = [name, birth_date, nationality, document, plate, registration, zone];
            if fields.iter().map(|field| field.len()).sum::<usize>() > QUERY_BYTES_MAX {
                return Err(Invalid::new("queries", format!("one has over {QUERY_BYTES_MAX} bytes")));
            }
            facts.add("name", &[&name_words(name).join(" ")]);
            facts.add("birth_date", &[birth_date.trim()]);
            facts.add("nationality", &[&nationality.trim().to_uppercase()]);
            facts.add("document", &[&normalise_number(document)]);
            facts.add("plate", &[&normalise_number(plate)]);
            facts.add("registration", &[&normalise_number(registration)]);
            facts.add("mrz", &[&zone.split_whitespace().collect::<String>().to_uppercase()]);

            let scanned = mrz::read(zone, at).ok();
            birth_days.extend(birth_date.trim().parse::<BirthDate>().ok().and_then(whole_day));
            birth_days.extend(scanned.as_ref().and_then(|it| it.birth_date).filter(|date| date.day().is_some()));
            let all = [
                (NumberKind::Document, written::number_in(document).to_owned()),
                (NumberKind::Document, scanned.and_then(|it| it.number).unwrap_or_default()),
                (NumberKind::Plate, plate_with_state(plate)),
                (NumberKind::Registration, written::number_in(registration).to_owned()),
            ];
            for (kind, text) in all.into_iter().filter(|(_, text)| !text.is_empty()) {
                has_own_number |= is_distinctive(&text);
                numbers.push(Number::new(kind, &text));
            }
        }
        if facts.0.is_empty() {
            return Err(Invalid::new("queries", "must have a name or a number".into()));
        }
        // 1 January often stands for an unknown day.
        let has_birthday = birth_days.iter().any(|day| (day.month(), day.day()) != (Some(1), Some(1)));
        if !has_own_number && !has_birthday {
            if reference.trim().is_empty() {
                let reason = "is needed, because the row has neither a full date of birth nor a number";
                return Err(Invalid::new("reference", reason.into()));
            }
            facts.add("reference", &[reference.trim()]);
        }
        Ok(Self { identity: facts.encode(), birth_days, numbers })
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
            || self.birth_days.iter().any(|day| lookout.birth_dates.iter().any(|own| may_be_born_on(*own, *day)))
    }
}

/// Whether a number can stand for one party. `000000` and `unknown` cannot.
fn is_distinctive(number: &str) -> bool {
    let characters = Vec::from_iter(normalise_number(number).chars());
    characters.len() >= NUMBER_CHARS_MIN
        && characters.iter().any(|it| it.is_numeric())
        && characters.windows(2).any(|pair| pair[0] != pair[1])
}
