//! Turns a FollowTheMoney entity into screening requests, each of which has one name, date, country and number.

use std::collections::{BTreeMap, BTreeSet};

use client::v1::ScreenRequest;
use model::country;
use serde::Deserialize;
use serde_json::{Value, json};

use super::filter::{Subjects, subjects_of};
use crate::gateway::problem::Problem;

/// Screening requests for one query.
const REQUESTS_MAX: usize = 100;
const NAMES: [&str; 4] = ["name", "alias", "previousName", "pastNames"];
const NAME_PARTS: [&str; 6] = ["firstName", "secondName", "middleName", "fatherName", "motherName", "lastName"];
const COUNTRIES: [&str; 6] = ["nationality", "citizenship", "country", "mainCountry", "jurisdiction", "flag"];
const REGISTRATIONS: [&str; 4] = ["imoNumber", "mmsi", "callSign", "serialNumber"];
const DOCUMENTS: [&str; 13] = [
    "passportNumber",
    "idNumber",
    "socialSecurityNumber",
    "licenseNumber",
    "taxNumber",
    "innCode",
    "vatCode",
    "ogrnCode",
    "okpoCode",
    "uscCode",
    "dunsCode",
    "leiCode",
    "swiftBic",
];

/// An entity as the caller sent it.
#[derive(Deserialize)]
pub struct Example {
    id: Option<String>,
    schema: String,
    properties: BTreeMap<String, Value>,
    #[serde(default)]
    filters: Value,
}

pub struct Query {
    pub subjects: Subjects,
    pub requests: Vec<ScreenRequest>,
    /// The entity as it was understood, and the names of the properties that are not compared.
    pub echo: Value,
}

pub fn is_blank(value: &Value) -> bool {
    match value {
        Value::Array(values) => values.iter().all(is_blank),
        Value::Object(fields) => fields.values().all(is_blank),
        other => other.is_null(),
    }
}

/// The alpha-3 code of a country, or of the country of a region such as `gb-sct`.
pub fn country_code(text: &str) -> Result<&'static str, Problem> {
    let of_region = || country::code_of(text.split_once('-').filter(|(state, _)| state.len() == 2)?.0);
    country::code_of(text)
        .or_else(of_region)
        .ok_or_else(|| Problem::invalid(format!("`{text}` is not a known country")))
}

fn check_count(count: usize) -> Result<(), Problem> {
    if count <= REQUESTS_MAX {
        return Ok(());
    }
    Err(Problem::invalid(format!(
        "has over {REQUESTS_MAX} numbers or combinations of name, date and country; split it"
    )))
}

struct Properties {
    unread: BTreeMap<String, Value>,
    read: BTreeMap<&'static str, Vec<String>>,
}

impl Properties {
    /// The distinct values of some properties.
    fn take(&mut self, names: &[&'static str]) -> Result<BTreeSet<String>, Problem> {
        let mut all = BTreeSet::new();
        for name in names {
            let given = self.unread.remove(*name).unwrap_or_default();
            let values = given.as_array().map_or(std::slice::from_ref(&given), Vec::as_slice);
            check_count(values.len())?;
            for value in values.iter().filter(|value| !value.is_null()) {
                let text = match value {
                    Value::String(text) => text.trim().to_owned(),
                    Value::Number(number) if number.is_u64() => number.to_string(),
                    _ => return Err(Problem::invalid(format!("{name}: expected a list of strings"))),
                };
                if !text.is_empty() {
                    model::lookout::text(name, &text, model::limits::NAME_CHARS_MAX, true)?;
                    self.read.entry(name).or_default().push(text.clone());
                    all.insert(text);
                }
            }
        }
        Ok(all)
    }

    /// As in yente, the parts of a name count only where there is no whole name.
    fn names(&mut self) -> Result<BTreeSet<String>, Problem> {
        let mut names = self.take(&NAMES)?;
        if !self.read.contains_key("name") {
            let mut joined = vec![String::new()];
            for part in NAME_PARTS {
                joined = combine(joined, &self.take(&[part])?, |name, word| name.extend([" ", word]))?;
            }
            names.extend(joined.iter().map(|name| name.trim().to_owned()).filter(|name| !name.is_empty()));
        }
        Ok(names)
    }

    fn numbers(&mut self, subjects: Subjects) -> Result<Vec<ScreenRequest>, Problem> {
        let blank = ScreenRequest::default;
        let mut numbers = Vec::new();
        numbers.extend(self.take(&DOCUMENTS)?.into_iter().map(|document| ScreenRequest { document, ..blank() }));
        numbers.extend(
            self.take(&REGISTRATIONS)?.into_iter().map(|registration| ScreenRequest { registration, ..blank() }),
        );
        for number in self.take(&["registrationNumber"])? {
            let of = |kinds: Subjects| match kinds.iter().any(|kind| subjects.contains(kind)) {
                true => number.clone(),
                false => String::new(),
            };
            let (document, registration) = (of(&["person", "business"]), of(&["vehicle", "vessel", "aircraft"]));
            numbers.push(ScreenRequest { document, registration, plate: of(&["vehicle"]), ..blank() });
        }
        check_count(numbers.len())?;
        Ok(numbers)
    }
}

/// Every item with every value; the items as they are if there are no values.
fn combine<T: Clone>(items: Vec<T>, values: &BTreeSet<String>, set: fn(&mut T, &str)) -> Result<Vec<T>, Problem> {
    check_count(items.len() * values.len())?;
    let mut combined = Vec::new();
    for value in values {
        for mut item in items.iter().cloned() {
            set(&mut item, value);
            combined.push(item);
        }
    }
    Ok(if values.is_empty() { items } else { combined })
}

fn without_time(date: &str) -> &str {
    date.split_once('T').map(|(day, _)| day).filter(|day| day.len() == "YYYY-MM-DD".len()).unwrap_or(date)
}

impl Example {
    pub fn into_query(self) -> Result<Query, Problem> {
        if !is_blank(&self.filters) {
            return Err(Problem::unsupported("filters"));
        }
        let subjects = subjects_of(&self.schema)?;
        let mut properties = Properties { unread: self.properties, read: BTreeMap::new() };
        let (names, mut numbers) = (properties.names()?, properties.numbers(subjects)?);
        if names.is_empty() && numbers.is_empty() {
            return Err(Problem::invalid("has no name or number that can be screened"));
        }
        let dates = properties.take(&["birthDate"])?;
        // FollowTheMoney has codes for former states and unions, such as `suhh`. A country left out rules nobody out.
        let countries = properties.take(&COUNTRIES)?;
        let unknown = countries.iter().filter(|it| country_code(it).is_err()).map(|it| format!("country {it}"));
        let known = countries.iter().filter_map(|it| country_code(it).ok().map(String::from)).collect();
        let identities = combine(vec![ScreenRequest::default()], &names, |it, name| it.name = name.into())?;
        let identities = combine(identities, &dates, |it, date| it.birth_date = without_time(date).into())?;
        let identities = combine(identities, &known, |it, code| it.nationality = code.into())?;
        // An exact number matches under any name, so each needs to be sent only once.
        numbers.resize_with(numbers.len().max(1), ScreenRequest::default);
        let count = identities.len().max(numbers.len());
        let pairs = identities.iter().cycle().zip(numbers.iter().cycle().cloned()).take(count);
        let requests = pairs.map(|(identity, ScreenRequest { document, plate, registration, .. })| ScreenRequest {
            document,
            plate,
            registration,
            ..identity.clone()
        });
        let ignored: Vec<_> = properties
            .unread
            .iter()
            .filter(|(_, it)| !is_blank(it))
            .map(|(name, _)| name.clone())
            .chain(unknown)
            .collect();
        let echo = json!({ "id": self.id, "schema": self.schema, "properties": properties.read, "ignored": ignored });
        Ok(Query { subjects, requests: requests.collect(), echo })
    }
}
