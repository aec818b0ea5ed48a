//! An entry of the UN list. Unknown elements are ignored; only an entry without a reference or a name is rejected.

use model::base::date::{BirthDate, PartialDate};
use model::base::limits::NAME_CHARS_MAX;
use model::records::lookout::*;
use xml::Node;

use super::published::party::Party;
use super::published::spellings;
use super::{Fault, prose, un_document};

/// The party of an `INDIVIDUAL` or `ENTITY` element.
pub(super) fn party(node: &Node) -> Result<Party, Fault> {
    let reference = node.value("REFERENCE_NUMBER").ok_or_else(|| Fault::new("REFERENCE_NUMBER", "is empty"))?;
    let list = text(node, "UN_LIST_TYPE");
    let title = if list.is_empty() { "UN Security Council: consolidated list" } else { "UN Security Council" };
    let mut party = Party::of_type(&reference, &node.name, title);
    party.program(&list);
    values(node, "TITLE").chain(values(node, "DESIGNATION")).for_each(|text| party.note("", &text));
    primary_name(&mut party, node);
    node.all(&format!("{}_ALIAS", node.name)).for_each(|node| alias(&mut party, node));
    if party.lookout.names.is_empty() {
        return Err(Fault::new("FIRST_NAME", "is empty or too long, and so is every alias").of(&reference));
    }
    party.sex(&text(node, "GENDER"));
    node.all("INDIVIDUAL_DATE_OF_BIRTH").for_each(|date| birth_date(&mut party, date));
    for node in node.all("INDIVIDUAL_PLACE_OF_BIRTH") {
        place(&mut party, ["CITY", "STATE_PROVINCE", "COUNTRY"].map(|part| node.value(part)));
        party.note("Place of birth", &text(node, "NOTE"));
    }
    for node in node.all("INDIVIDUAL_DOCUMENT") {
        let (document, remark) = un_document::read(node);
        if let Some(document) = document {
            party.add_document(document);
        }
        party.note("", &remark.unwrap_or_default());
        party.numbers_in(&text(node, "NOTE"));
        spellings::in_note(&text(node, "NOTE")).iter().for_each(|name| party.name(NameKind::Alias, name));
    }
    values(node, "NATIONALITY").for_each(|country| party.country(CountryRole::Nationality, &country));
    for address in node.all(&format!("{}_ADDRESS", node.name)) {
        party.country(CountryRole::Address, &text(address, "COUNTRY"));
        let parts = ["STREET", "CITY", "STATE_PROVINCE", "ZIP_CODE"].into_iter().filter_map(|part| address.value(part));
        party.address(&Vec::from_iter(parts).join(", "), &text(address, "COUNTRY"));
    }
    // Comments keep their line breaks.
    node.all("COMMENTS1").for_each(|comments| party.prose(comments.text.trim()));
    // Only names after `New AKA:` become aliases. Other names in comments are mostly those of relatives and
    // organisations.
    for added in text(node, "COMMENTS1").split("New AKA:").skip(1) {
        let name = [" with ", ",", ";", ". "].iter().fold(added, |text, end| text.split(end).next().unwrap_or(text));
        party.name(NameKind::Alias, name.trim_end_matches('.'));
        party.birth_date("", prose::mentioned_birth_date(added));
    }
    Ok(party)
}

fn text(node: &Node, name: &str) -> String {
    node.value(name).unwrap_or_default()
}

fn values(node: &Node, name: &str) -> impl Iterator<Item = String> {
    node.at(&[name, "VALUE"]).into_iter().filter_map(Node::line)
}

fn primary_name(party: &mut Party, node: &Node) {
    let parts = ["FIRST_NAME", "SECOND_NAME", "THIRD_NAME", "FOURTH_NAME"].map(|part| text(node, part));
    party.name(NameKind::Primary, &parts.join(" "));
    let Some(original) = node.value("NAME_ORIGINAL_SCRIPT") else { return };
    match party.lookout.names.first_mut() {
        Some(primary) if original.chars().count() <= NAME_CHARS_MAX => primary.original = Some(original),
        _ => party.name(NameKind::Primary, &original),
    }
}

/// The name and the note of an alias may hold further names, a date of birth and documents.
fn alias(party: &mut Party, node: &Node) {
    let kind = match text(node, "QUALITY").to_ascii_lowercase().as_str() {
        "low" => NameKind::WeakAlias,
        "f.k.a." | "fka" => NameKind::Former,
        _ => NameKind::Alias,
    };
    let [names, note, born] = ["ALIAS_NAME", "NOTE", "DATE_OF_BIRTH"].map(|name| text(node, name));
    spellings::separate(&names).iter().for_each(|name| party.name(kind, name));
    spellings::in_note(&note).iter().for_each(|name| party.name(kind, name));
    party.note(&format!("Alias {names}"), &note);
    party.birth_date(&born, day(&born).map(BirthDate::exact));
    for text in [&names, &note] {
        party.numbers_in(text);
        party.birth_date("", prose::mentioned_birth_date(text));
    }
    place(party, [node.value("CITY_OF_BIRTH"), None, node.value("COUNTRY_OF_BIRTH")]);
}

/// Dates come as DATE (`1970-03-12`, at times with a time or a zone after it), YEAR, or FROM_YEAR and TO_YEAR; and
/// where the list has none of these, in NOTE.
fn birth_date(party: &mut Party, node: &Node) {
    let [date, year, from, to, note] = ["DATE", "YEAR", "FROM_YEAR", "TO_YEAR", "NOTE"].map(|field| node.value(field));
    let about = |text: &String| text.eq_ignore_ascii_case("approximately");
    let circa = node.value("TYPE_OF_DATE").as_ref().is_some_and(about) || note.as_ref().is_some_and(about);
    let note = note.filter(|note| !about(note));
    let (written, read) = match (from, to, date.or(year)) {
        (Some(from), Some(to), _) => {
            let range = day(&from).zip(day(&to)).filter(|(from, to)| from.year() <= to.year());
            (format!("{from} to {to}"), range.map(|(from, to)| BirthDate { from, to: Some(to), circa }))
        }
        (Some(text), None, _) | (None, _, Some(text)) | (None, Some(text), None) => {
            let read = day(&text).map(|from| BirthDate { from, to: None, circa });
            (text, read)
        }
        (None, None, None) => {
            let Some(note) = note else { return };
            let read = prose::birth_date(&note).map(|date| BirthDate { circa: circa || date.circa, ..date });
            return party.birth_date(&note, read);
        }
    };
    party.birth_date(&written, read);
    party.note(&format!("Date of birth {written}"), &note.unwrap_or_default());
}

/// Adds a place of birth. `parts` are the city, the province and the country.
fn place(party: &mut Party, parts: [Option<String>; 3]) {
    party.country(CountryRole::Birth, parts[2].as_deref().unwrap_or(""));
    party.birth_place(&parts.into_iter().flatten().collect::<Vec<_>>().join(", "));
}

/// A date or a year of XML Schema: a time and a zone may follow (`1960-01-01-05:00`, `1960Z`).
fn day(text: &str) -> Option<PartialDate> {
    let day = text.split('T').next().unwrap_or(text).trim_end_matches('Z');
    let zone = day.len().checked_sub(6).and_then(|at| day.split_at_checked(at));
    let day = match zone {
        Some((day, zone)) if zone.starts_with(['+', '-']) && zone.find(':') == Some(3) => day,
        _ => day,
    };
    day.parse().ok()
}
