//! Canada's Consolidated Autonomous Sanctions List, XML. Element names are English, or English and French joined by a
//! hyphen.
//!
//! Item numbers repeat and change, so an entry's reference is a digest of its regulation, name and birth date.

use model::records::lookout::{NameKind, RegistrationKind, SubjectKind};

use super::joined::Joined;
use super::list::Parties;
use super::party::{Party, digest};
use super::record::{Record, key};
use crate::source::Source;
use crate::trees::trees;
use crate::{ImportError, prose};

pub const ROOT: &str = "data-set";

/// Excel counts days from this date.
const EXCEL_EPOCH: jiff::civil::Date = jiff::civil::date(1899, 12, 30);
/// The day counts of 1927 to 2036. A smaller number cannot be told from a year.
const EXCEL_DAYS: std::ops::Range<i32> = 10_000..50_000;
/// A year of two digits below this is read in both centuries.
const BOTH_CENTURIES_BELOW: u8 = 27;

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

/// Whether the start of a file with this root has the list's elements. Spreadsheets export any table under the same
/// root.
pub fn is_list(head: &[u8]) -> bool {
    let text = String::from_utf8_lossy(head);
    text.contains("<Country") && (text.contains("<Item") || text.contains("<Schedule"))
}

pub fn open(source: Source) -> Result<Parties, ImportError> {
    let mut joined = Joined::new(&source)?;
    for (node, row) in trees(source.name, source.input, ROOT, &["record"]).zip(1..) {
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

/// A comma may separate names, or a family name from a given name, so both readings are kept.
fn aliases(party: &mut Party, text: &str) {
    // A language may introduce a spelling: `Russian: Name`, or `Name (Russian: Name)`.
    let mut pieces = text.split(':').peekable();
    while let Some(piece) = pieces.next() {
        let piece = match pieces.peek() {
            None => piece,
            Some(_) => piece.trim_end().rsplit_once([' ', '(', ',']).map_or("", |(before, _language)| before),
        };
        let piece = if text.contains(':') { piece.trim_matches([' ', '(', ')', ',']) } else { piece };
        let parts = Vec::from_iter(piece.split(',').map(str::trim).filter(|_| party.is_person()));
        if parts.len() <= 2 {
            party.name(NameKind::Alias, piece);
        }
        if parts.len() > 2 || parts.iter().all(|part| part.contains(' ')) {
            for part in parts {
                party.name(if part.contains(' ') { NameKind::Alias } else { NameKind::WeakAlias }, part);
            }
        }
    }
}

/// Rewrites a date as Excel left it: a day count such as `31801`, or a month such as `Aug-72`.
fn from_excel(text: &str) -> Option<String> {
    let Some((month, year)) = text.split_once('-') else {
        let days = text.parse::<i32>().ok().filter(|days| EXCEL_DAYS.contains(days))?;
        return EXCEL_EPOCH.checked_add(jiff::Span::new().days(days)).ok().map(|date| date.to_string());
    };
    let (month, year) = (prose::month(month)?, year.parse::<u8>().ok().filter(|_| year.len() == 2)?);
    let date = format!("{year:02}-{month:02}");
    Some(if year < BOTH_CENTURIES_BELOW { format!("19{date} or 20{date}") } else { format!("19{date}") })
}

fn born(party: &mut Party, text: &str) {
    let dates = text.split(" or ").map(|date| from_excel(date.trim()).unwrap_or_else(|| date.to_string()));
    party.born_in_prose(&Vec::from_iter(dates).join(" or "));
}

fn read(party: &mut Party, record: &Record) {
    party.name_parts(NameKind::Primary, record.get("givenname"), record.get("lastname"));
    party.name(NameKind::Primary, record.any(&["entity", "entityorship"]));
    record.get("aliases").split(';').for_each(|alias| aliases(party, alias));
    match record.any(&["dateofbirth", "dateofbirthorshipbuilddate"]) {
        date if party.is_person() => born(party, date),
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
