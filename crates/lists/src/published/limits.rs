//! Fits a party into the limits of a lookout, so that no single value rejects it and no name or number is lost.

use std::mem::take;
use std::slice::from_ref;

use model::base::limits::*;
use model::identity::identifiers::Identifiers;
use model::identity::ssn::{self, Ssn};
use model::records::addresses;
use model::records::lookout::*;

use super::party::Party;

/// No identifiers: the base for validating one kind of identifier alone.
const NONE: Identifiers = Identifiers { names: &[], countries: &[], documents: &[], plates: &[], registrations: &[] };

/// Moves every invalid value to the remarks, with a warning. Returns a further lookout with the names and numbers that
/// do not fit, if there are any.
pub fn fit(party: &mut Party) -> Option<Lookout> {
    let mut rest = None;
    if party.lookout.validate().is_err() {
        let (names, documents) = (names(party), documents(party));
        let (registrations, plates) = others(party);
        if names.len() + documents.len() + registrations.len() + plates.len() > 0 {
            let primary = party.lookout.names.iter().filter(|name| name.kind == NameKind::Primary).cloned();
            let names = primary.chain(names).collect();
            rest = Some(Lookout { names, documents, registrations, plates, ..party.lookout.clone() });
        }
    }
    party.lookout.names.sort_by_key(|name| name.kind != NameKind::Primary);
    rest
}

/// Sets the reason and the remarks, shortened if need be.
pub fn describe(party: &mut Party, remarks: &str) {
    let Lookout { reason, programs, .. } = &mut party.lookout;
    if !programs.is_empty() {
        *reason = shortened(format!("{reason}: {}", programs.join(", ")), REASON_CHARS_MAX);
    }
    let remarks: String = remarks.chars().filter(|c| !c.is_control() || matches!(c, '\n' | '\t')).collect();
    // Mask Social Security numbers before shortening, because one that is cut in two would not be recognised.
    let remarks = ssn::guarded_text(&remarks);
    if remarks.chars().count() > REMARKS_CHARS_MAX {
        party.warn(format!("remarks: shortened to {REMARKS_CHARS_MAX} characters; see the list for the rest"));
    }
    party.lookout.remarks = (!remarks.trim().is_empty()).then(|| shortened(remarks, REMARKS_CHARS_MAX));
}

/// Appends to the remarks the addresses that fit.
pub fn add_addresses(party: &mut Party, all: &[String]) {
    let mut left_out = 0;
    let mut chars = party.lookout.remarks.as_ref().map_or(0, |remarks| remarks.chars().count());
    for address in all {
        let separator = if chars == 0 { "" } else { "; " };
        let note = format!("{separator}{}", ssn::guarded_text(&addresses::note(address)));
        if chars + note.chars().count() > REMARKS_CHARS_MAX {
            left_out += 1;
        } else {
            chars += note.chars().count();
            party.lookout.remarks.get_or_insert_default().push_str(&note);
        }
    }
    if left_out > 0 {
        party.warn(format!("addresses: {left_out} do not fit into the remarks and cannot be found; see the list"));
    }
}

/// A text of at most `max` characters, which says so if it was cut.
pub fn shortened(text: String, max: usize) -> String {
    const CUT: &str = " [cut: see the list]";
    if text.chars().count() <= max { text } else { text.chars().take(max - CUT.len()).chain(CUT.chars()).collect() }
}

/// Keeps the names that fit in one lookout, and returns the rest. Weak aliases are the first to be moved out.
fn names(party: &mut Party) -> Vec<Name> {
    let valid = |names: &[Name]| Identifiers { names, ..NONE }.validate().is_ok();
    if valid(&party.lookout.names) {
        return Vec::new();
    }
    party.lookout.names.sort_by_key(|name| (name.kind != NameKind::Primary, name.kind == NameKind::WeakAlias));
    keep(party, "Name", usize::MAX, |l| &mut l.names, |name| valid(from_ref(name)), |name| name.full.clone());
    let names = &mut party.lookout.names;
    let counts = Vec::from_iter(1..=names.len().min(NAMES_MAX));
    let fitting = counts.partition_point(|count| valid(&names[..*count]));
    if fitting == 1 && names.len() > 1 {
        // Too long to fit beside the primary name, which every further lookout repeats.
        let name = names.remove(1);
        party.set_aside("Name", &name.full, "is too long");
        return self::names(party);
    }
    names.split_off(fitting)
}

/// Keeps the documents that fit in one lookout, and returns the rest. Passports are the last to be moved out.
fn documents(party: &mut Party) -> Vec<Document> {
    let mut documents = take(&mut party.lookout.documents);
    if documents.len() > IDENTIFIERS_MAX {
        documents.sort_by_key(|document| document.kind != DocumentKind::Passport);
    }
    for Document { kind, number, country, .. } in &mut documents {
        if *kind == DocumentKind::SocialSecurity && Ssn::read(number).is_none() && !ssn::is_masked(number) {
            *kind = DocumentKind::NationalId;
        }
        if let Some(issuer) = country.take_if(|issuer| !fits(issuer, NUMBER_CHARS_MAX)) {
            party.set_aside("Issuer", &issuer, "is too long or malformed");
        }
    }
    party.lookout.documents = documents;
    let valid = |document: &Document| Identifiers { documents: from_ref(document), ..NONE }.validate().is_ok();
    keep(party, "Document", IDENTIFIERS_MAX, |l| &mut l.documents, valid, |document| document.shown().into_owned())
}

/// Fits the remaining fields into one lookout, and returns the registrations and plates that do not fit.
fn others(party: &mut Party) -> (Vec<Registration>, Vec<Plate>) {
    let max = IDENTIFIERS_MAX;
    let dates = keep(party, "Date of birth", max, |l| &mut l.birth_dates, |_| true, ToString::to_string);
    let places =
        keep(party, "Place of birth", max, |l| &mut l.birth_places, |it| fits(it, NAME_CHARS_MAX), String::clone);
    let countries =
        keep(party, "Country", max, |l| &mut l.countries, |c| fits(&c.code, NUMBER_CHARS_MAX), |c| c.code.clone());
    let programs =
        keep(party, "Programme", max, |l| &mut l.programs, |code| fits(code, NUMBER_CHARS_MAX), String::clone);
    if !dates.is_empty() {
        // Keeping only the dates that fit would rule out a person born on one of the others.
        party.lookout.birth_dates.clear();
        party.warn(format!("date of birth: more than {max} are listed, so none is compared"));
    }
    let cause = format!("is beyond the limit of {max}");
    places.iter().for_each(|place| party.set_aside("Place of birth", place, &cause));
    countries.iter().for_each(|country| party.set_aside("Country", &country.code, &cause));
    programs.iter().for_each(|code| party.set_aside("Programme", code, &cause));
    let is_number = |text: &str| number("", text).is_ok();
    (
        keep(party, "Registration", max, |l| &mut l.registrations, |r| is_number(&r.number), |r| r.number.clone()),
        keep(party, "Plate", max, |l| &mut l.plates, |plate| is_number(&plate.number), |plate| plate.number.clone()),
    )
}

fn fits(value: &str, max: usize) -> bool {
    text("", value, max, true).is_ok()
}

/// Keeps the first `max` valid values of a list, and returns the other valid ones.
fn keep<T>(
    party: &mut Party,
    field: &str,
    max: usize,
    list: fn(&mut Lookout) -> &mut Vec<T>,
    valid: impl Fn(&T) -> bool,
    written: impl Fn(&T) -> String,
) -> Vec<T> {
    let (mut values, invalid): (Vec<T>, Vec<T>) = take(list(&mut party.lookout)).into_iter().partition(valid);
    invalid.iter().for_each(|value| party.set_aside(field, &written(value), "is too long or malformed"));
    let rest = values.split_off(values.len().min(max));
    *list(&mut party.lookout) = values;
    rest
}
