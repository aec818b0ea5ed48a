//! Turns a FollowTheMoney entity into a screening request.

use std::collections::{BTreeMap, BTreeSet};

use client::v1::{Particulars, ScreenEntityRequest};
use model::base::limits::{BIRTH_PLACES_MAX, NAME_CHARS_MAX};
use model::identity::country;
use serde::Deserialize;
use serde_json::Value;

use super::filter::{Subjects, subjects_of};
use crate::gateway::problem::Problem;

/// The maximum number of names that may result from combining name parts, such as first and last names.
const JOINED_MAX: usize = 1_000;
const JOINED_BYTES_MAX: usize = 64 * 1024;
const NAMES: [&str; 4] = ["name", "alias", "previousName", "pastNames"];
const NAME_PARTS: [&str; 6] = ["firstName", "secondName", "middleName", "fatherName", "motherName", "lastName"];
const COUNTRIES: [&str; 6] = ["nationality", "citizenship", "country", "mainCountry", "jurisdiction", "flag"];
const REGISTRATIONS: [&str; 4] = ["imoNumber", "mmsi", "callSign", "serialNumber"];
const DOCUMENTS: [&str; 14] = [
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
    "publicKey",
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
    pub request: ScreenEntityRequest,
    pub particulars: Particulars,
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

struct Properties {
    unread: BTreeMap<String, Value>,
    read: BTreeMap<&'static str, Vec<String>>,
}

impl Properties {
    /// The distinct values of some properties, in the order in which they were sent.
    fn take(&mut self, names: &[&'static str]) -> Result<Vec<String>, Problem> {
        let (mut all, mut seen) = (Vec::new(), BTreeSet::new());
        for name in names {
            let given = self.unread.remove(*name).unwrap_or_default();
            let values = given.as_array().map_or(std::slice::from_ref(&given), Vec::as_slice);
            for value in values.iter().filter(|value| !value.is_null()) {
                let text = match value {
                    Value::String(text) => text.trim().to_owned(),
                    Value::Number(number) if number.is_u64() => number.to_string(),
                    _ => return Err(Problem::invalid(format!("{name}: expected a list of strings"))),
                };
                if !text.is_empty() {
                    self.read.entry(name).or_default().push(text.clone());
                    all.extend(seen.insert(text.clone()).then_some(text));
                }
            }
        }
        Ok(all)
    }

    /// The numbers of the passports, other documents or wallets that are nested in a property.
    fn nested_numbers(&mut self, property: &'static str) -> Result<Vec<String>, Problem> {
        let has_number =
            |it: &&Value| ["Passport", "Identification", "CryptoWallet"].iter().any(|schema| it["schema"] == *schema);
        let nested = self.unread.get(property).and_then(Value::as_array).into_iter().flatten();
        let numbers = nested
            .filter(has_number)
            .flat_map(|it| ["number", "passportNumber", "publicKey"].map(|key| &it["properties"][key]));
        let numbers = numbers.flat_map(|it| it.as_array().map_or(std::slice::from_ref(it), Vec::as_slice));
        let numbers = Value::from_iter(numbers.cloned());
        if is_blank(&numbers) {
            return Ok(Vec::new());
        }
        self.unread.insert(property.into(), numbers);
        self.take(&[property])
    }

    /// A further name made of `firstName` and `lastName`, unless one of the `whole` names already contains both. None
    /// if either property has several values, because it is not known which belong together.
    fn name_from_parts(&mut self, whole: &[String]) -> Result<Option<String>, Problem> {
        let is_single =
            |part: &&str| self.unread.get(*part).is_some_and(|it| it.as_array().is_none_or(|all| all.len() == 1));
        if !["firstName", "lastName"].iter().all(is_single) {
            return Ok(None);
        }
        let parts = [self.take(&["firstName"])?, self.take(&["lastName"])?].concat();
        let has_both = |name: &String| parts.iter().all(|part| name.to_lowercase().contains(&part.to_lowercase()));
        Ok((parts.len() == 2 && !whole.iter().any(has_both)).then(|| parts.join(" ")))
    }

    /// The weak aliases. If there is a name, a one-word alias is too vague and is ignored, except in
    /// scripts without spaces.
    fn weak_aliases(&mut self, has_name: bool) -> Result<Vec<String>, Problem> {
        let is_screened = |alias: &str| !has_name || alias.trim().contains(|c| c == ' ' || c >= '\u{2e80}');
        let given = self.unread.remove("weakAlias").unwrap_or_default();
        let values = given.as_array().map_or(std::slice::from_ref(&given), Vec::as_slice).iter().cloned();
        let (long, short): (Vec<_>, Vec<_>) = values.partition(|it| it.as_str().is_some_and(is_screened));
        self.unread.insert("weakAlias".into(), long.into());
        let aliases = self.take(&["weakAlias"]);
        self.unread.insert("weakAlias".into(), short.into());
        aliases
    }

    /// The whole names, and those that their parts make.
    fn names(&mut self) -> Result<Vec<String>, Problem> {
        let mut whole = self.take(&NAMES)?;
        if self.read.contains_key("name") {
            let from_parts = self.name_from_parts(&whole)?;
            whole.extend(from_parts);
            return Ok(whole);
        }
        let mut joined = vec![String::new()];
        for part in NAME_PARTS {
            let words = self.take(&[part])?;
            words.iter().try_for_each(|word| model::records::lookout::text(part, word, NAME_CHARS_MAX, true))?;
            let bytes = |texts: &[String]| texts.iter().map(|text| text.len() + 1).sum::<usize>();
            if joined.len() * words.len() > JOINED_MAX
                || bytes(&joined) * words.len() + bytes(&words) * joined.len() > JOINED_BYTES_MAX
            {
                return Err(Problem::invalid("the parts of its name make too many names; send `name`"));
            }
            if !words.is_empty() {
                joined =
                    joined.iter().flat_map(|name| words.iter().map(move |word| format!("{name} {word}"))).collect();
            }
        }
        let joined = joined.iter().map(|name| name.trim().to_owned()).filter(|name| !name.is_empty());
        Ok(joined.chain(whole).collect())
    }

    /// The gender and the places of birth, and a description of each value that cannot be used.
    fn particulars(&mut self) -> Result<(Particulars, Vec<String>), Problem> {
        let genders = BTreeSet::from_iter(self.take(&["gender"])?.iter().map(|it| it.to_lowercase()));
        let is_usable =
            |it: &String| genders.len() == 1 && ["female", "male", "f", "m", "other"].contains(&it.as_str());
        let mut ignored = Vec::from_iter(genders.iter().filter(|it| !is_usable(it)).map(|it| format!("gender {it}")));
        let sex = genders.iter().find(|it| is_usable(it)).cloned().unwrap_or_default();
        let mut birth_places = Vec::new();
        for place in self.take(&["birthPlace"])? {
            let is_valid = model::records::lookout::text("birthPlace", &place, NAME_CHARS_MAX, true).is_ok();
            if is_valid && birth_places.len() < BIRTH_PLACES_MAX {
                birth_places.push(place);
            } else {
                ignored.push(format!("birthPlace {place}"));
            }
        }
        Ok((Particulars { sex, birth_places }, ignored))
    }

    /// A request for the numbers. What a `registrationNumber` is depends on the schema.
    fn numbers(&mut self, subjects: Subjects) -> Result<ScreenEntityRequest, Problem> {
        let registered = self.take(&["registrationNumber"])?;
        let of = |kinds: Subjects| match kinds.iter().any(|kind| subjects.contains(kind)) {
            true => registered.clone(),
            false => Vec::new(),
        };
        Ok(ScreenEntityRequest {
            documents: [
                self.take(&DOCUMENTS)?,
                self.nested_numbers("identification")?,
                self.nested_numbers("cryptoWallets")?,
                of(&["person", "business"]),
            ]
            .concat(),
            registrations: [self.take(&REGISTRATIONS)?, of(&["vehicle", "vessel", "aircraft"])].concat(),
            plates: of(&["vehicle"]),
            ..Default::default()
        })
    }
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
        let mut names = properties.names()?;
        names.extend(properties.weak_aliases(!names.is_empty())?);
        let mut request = ScreenEntityRequest { names, ..properties.numbers(subjects)? };
        if request == ScreenEntityRequest::default() {
            return Err(Problem::invalid("has no name or number that can be screened"));
        }
        request.birth_dates = properties.take(&["birthDate"])?.iter().map(|date| without_time(date).into()).collect();
        // FollowTheMoney has codes for former states and unions, such as `suhh`. Omitting a country excludes no lookout.
        let countries = properties.take(&COUNTRIES)?;
        let unknown = countries.iter().filter(|it| country_code(it).is_err()).map(|it| format!("country {it}"));
        request.nationalities = countries.iter().filter_map(|it| country_code(it).ok().map(String::from)).collect();
        let (particulars, unused) = properties.particulars()?;
        let ignored: Vec<_> = properties
            .unread
            .iter()
            .filter(|(_, it)| !is_blank(it))
            .map(|(name, _)| name.clone())
            .chain(unknown)
            .chain(unused)
            .collect();
        // `json!` would copy the values.
        let echo = Value::from_iter([
            ("id", Value::from(self.id)),
            ("schema", Value::from(self.schema)),
            ("properties", Value::from_iter(properties.read)),
            ("ignored", Value::from(ignored)),
        ]);
        Ok(Query { subjects, request, particulars, echo })
    }
}
