//! Canada's Consolidated Autonomous Sanctions List, XML. Element names are English, or English and French joined by a hyphen.
//!
//! Item numbers repeat and change, so an entry's reference is a digest of its regulation, name and birth date.

use model::lookout::{NameKind, RegistrationKind, SubjectKind};

use super::joined::Joined;
use super::list::Parties;
use super::party::{Party, digest};
use super::record::{Record, key};
use crate::import::ImportError;
use crate::import::source::Source;
use crate::import::xml::Trees;

pub const ROOT: &str = "data-set";

const KNOWN: [&str; 14] = [
    "country",
    "lastname",
    "givenname",
    "entity",
    "entityorship",
    "aliases",
    "title",
    "titleorship",
    "titleorshiptype",
    "shipimonumber",
    "dateofbirth",
    "dateofbirthorshipbuilddate",
    "schedule",
    "item",
];

pub fn open(source: Source) -> Result<Parties, ImportError> {
    let mut joined = Joined::new(&source)?;
    for (node, row) in Trees::new(source.name, source.input, ROOT, &["record"]).zip(1..) {
        let mut record = Record::default();
        node?.children.iter().for_each(|it| record.push(&key(it.name.split('-').next().unwrap_or("")), &it.text));
        let identity = ["lastname", "givenname", "entity", "entityorship", "dateofbirth", "dateofbirthorshipbuilddate"];
        let reference = digest(&format!("{}|{}", english(record.get("country")), record.join(&identity, "|")));
        if joined.get(&reference).is_none() {
            joined.insert(&reference, row, Party::new(&reference, subject(&record), "Canadian sanctions"))?;
        }
        joined.get(&reference).into_iter().for_each(|party| read(party, &record));
    }
    Ok(joined.parties())
}

fn subject(record: &Record) -> SubjectKind {
    match (record.get("shipimonumber"), record.any(&["entity", "entityorship"])) {
        ("", "") => SubjectKind::Person,
        ("", _) => SubjectKind::Business,
        _ => SubjectKind::Vessel,
    }
}

fn english(text: &str) -> &str {
    text.split('|').next().and_then(|text| text.split(" / ").next()).unwrap_or("").trim()
}

fn read(party: &mut Party, record: &Record) {
    party.name_parts(NameKind::Primary, record.get("givenname"), record.get("lastname"));
    party.name(NameKind::Primary, record.any(&["entity", "entityorship"]));
    for alias in record.get("aliases").split(';') {
        // A comma may separate names, or a family name from a given name, so both readings are kept.
        let parts = Vec::from_iter(alias.split(',').map(str::trim).filter(|part| part.contains(' ')));
        let is_list = party.is_person() && parts.len() > 1;
        let whole = (!is_list || alias.matches(',').count() == 1).then_some(alias);
        for name in whole.into_iter().chain(parts.into_iter().filter(|_| is_list)) {
            // `Belarusian: Name`
            party.name(NameKind::Alias, name.rsplit_once(':').map_or(name, |(_, name)| name).trim());
        }
    }
    match record.any(&["dateofbirth", "dateofbirthorshipbuilddate"]) {
        date if party.is_person() => party.born_in_prose(date),
        date => party.note("Built", date),
    }
    party.registration(RegistrationKind::Imo, record.get("shipimonumber"));
    // The regulation is named after a country, which is not the party's nationality.
    party.program(english(record.get("country")));
    party.note("Title", english(record.any(&["title", "titleorship", "titleorshiptype"])));
    party.note("Schedule and item", &record.join(&["schedule", "item"], ", "));
    for (_, value) in record.iter().filter(|(key, _)| !KNOWN.contains(key) && *key != "dateoflisting") {
        party.set_aside("Unknown element", value, "is in a new element");
    }
}
