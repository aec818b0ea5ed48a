//! Reads the file of a crawl: each notice becomes a party.

use model::records::lookout::{Action, CountryRole, DocumentKind, NameKind, SubjectKind};
use serde_json::Value;

use super::Kind;
use crate::published::dates;
use crate::published::json_lines::{JsonLines, elements, text, texts};
use crate::published::list::Parties;
use crate::published::party::{Party, Pending};
use crate::source::Source;
use crate::{Fault, Format, ImportError};

/// The labels and fields of the remarks.
const REMARKS: [(&str, &str); 21] = [
    ("Missing since", "date_of_event"),
    ("Missing from", "place"),
    ("Missing from country", "country"),
    ("Distinguishing marks", "distinguishing_marks"),
    ("Height in m", "height"),
    ("Weight in kg", "weight"),
    ("Eyes", "eyes_colors_id"),
    ("Hair", "hairs_id"),
    ("Languages", "languages_spoken_ids"),
    ("Father's given name", "father_forename"),
    ("Father's family name", "father_name"),
    ("Mother's given name", "mother_forename"),
    ("Mother's family name", "mother_name"),
    ("UN reference", "un_reference"),
    ("Listed on", "un_reference_date"),
    ("Measures", "purposes"),
    ("Profession", "profession"),
    ("Activity", "main_activity"),
    ("Legal form", "legal_form"),
    ("Summary", "summary"),
    ("Further information", "additional_information"),
];

pub(in crate::published) fn open(
    kind: Kind,
    source: Source,
    incomplete: &mut Option<String>,
) -> Result<Parties, ImportError> {
    let mut lines = JsonLines::new(source.name, source.input);
    let header = lines.next().transpose()?.and_then(|(_, header)| header.ok()).unwrap_or_default();
    if header.get("incomplete") != Some(&Value::Null) {
        *incomplete = Some(format!("the crawl is incomplete: {}", text(&header["incomplete"])));
    }
    Ok(Box::new(lines.map(move |line| line.map(|(row, line)| (row, line.and_then(|line| party(kind, &line)))))))
}

/// Whether a line becomes a lookout.
pub(super) fn is_usable(kind: Kind, line: &Value) -> bool {
    party(kind, line).and_then(|party| party.finish(Format::Auto, "", 0, &mut Pending::default())).is_ok()
}

fn party(kind: Kind, line: &Value) -> Result<Party, Fault> {
    let (id, notice) = (text(&line["id"]), &line["notice"]);
    if text(&notice["entity_id"]) != id {
        return Err(Fault::new("entity_id", "is missing, or is not that of the notice that was asked for").of(&id));
    }
    let (action, reason) = match kind {
        Kind::Red => (Action::Refer, "INTERPOL Red Notice (wanted person)"),
        // An abducted child must not get GO, so this refers too, but not as a wanted person.
        Kind::Yellow => (Action::ReferToImmigration, "INTERPOL Yellow Notice (missing person, not wanted)"),
        Kind::Un => (Action::Refer, "INTERPOL-UN Security Council Special Notice"),
    };
    let is_entity = line["is_entity"].as_bool() == Some(true);
    let mut party = Party::new(&id, if is_entity { SubjectKind::Business } else { SubjectKind::Person }, reason);
    party.lookout.action = action;
    identity(&mut party, NameKind::Primary, notice);
    for family in ["birth_name", "name_at_birth"].into_iter().flat_map(|field| values(&notice[field])) {
        name(&mut party, NameKind::Alias, &value(&notice["forename"]), &family);
    }
    values(&notice["formerly_known_as"]).for_each(|former| party.name(NameKind::Alias, &former));
    // The description has texts for aliases and documents, where the service sends objects.
    for alias in elements(&notice["aliases"]) {
        party.name(NameKind::Alias, &value(alias));
        identity(&mut party, NameKind::Alias, alias);
    }
    elements(&notice["identity_documents"]).iter().for_each(|it| document(&mut party, it));
    party.documents(DocumentKind::Other, &value(&notice["registration_number"]), "", None);
    values(&notice["sex_id"]).filter(|sex| sex != "U").for_each(|sex| party.sex(&sex));
    values(&notice["un_resolution"]).for_each(|number| party.program(&format!("UNSCR {number}")));
    values(&notice["adresses"]).for_each(|address| party.address(&address, ""));
    for warrant in elements(&notice["arrest_warrants"]) {
        party.note("Wanted by", &value(&warrant["issuing_country_id"]));
        party.note("Charge", &value(&warrant["charge"]));
        party.note("Charge, translated", &value(&warrant["charge_translation"]));
    }
    for (label, field) in REMARKS {
        party.note(label, &Vec::from_iter(values(&notice[field])).join(", "));
    }
    Ok(party)
}

/// The texts of a field, without those that stand for an unknown value.
fn values(field: &Value) -> impl Iterator<Item = String> {
    texts(field).filter(|text| !matches!(text.as_str(), "" | "-" | "0" | "0.0" | "0000/00/00"))
}

fn value(field: &Value) -> String {
    values(field).next().unwrap_or_default()
}

/// Adds the names, birth and nationalities of a notice or of one of its aliases.
fn identity(party: &mut Party, kind: NameKind, of: &Value) {
    name(party, kind, &value(&of["forename"]), &value(&of["name"]));
    name(party, NameKind::Alias, &value(&of["forename_in_original_script"]), &value(&of["name_in_original_script"]));
    values(&of["date_of_birth"]).for_each(|date| party.birth_date(&date, dates::day_first(&date)));
    values(&of["place_of_birth"]).for_each(|place| party.birth_place(&place));
    values(&of["country_of_birth_id"]).for_each(|code| party.country(CountryRole::Birth, &code));
    values(&of["nationalities"]).for_each(|code| party.country(CountryRole::Nationality, &code));
}

fn name(party: &mut Party, kind: NameKind, given: &str, family: &str) {
    if given.is_empty() || family.is_empty() {
        party.name(kind, &format!("{given}{family}"));
    } else {
        party.name_parts(kind, given, family);
    }
}

fn document(party: &mut Party, document: &Value) {
    let Some(fields) = document.as_object() else { return party.prose(&value(document)) };
    let Some(number) = values(&document["nr"]).next() else {
        let written = Vec::from_iter(fields.values().flat_map(values)).join(" ");
        return party.set_aside("Document", &written, "has no recognisable number");
    };
    let kind = match value(&document["type"]).to_lowercase() {
        kind if kind.contains("passport") => DocumentKind::Passport,
        kind if kind.contains("national") => DocumentKind::NationalId,
        _ => DocumentKind::Other,
    };
    party.documents(kind, &number, &value(&document["issuing_country_id"]), None);
}
