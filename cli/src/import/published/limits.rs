//! Fits a party into the limits of a lookout, so that no single value rejects it.

use std::mem::take;
use std::slice::from_ref;

use model::identifiers::Identifiers;
use model::limits::*;
use model::lookout::*;
use model::ssn::{self, Ssn};

use super::party::Party;

const NONE: Identifiers = Identifiers { names: &[], countries: &[], documents: &[], plates: &[], registrations: &[] };

/// Sets aside every value that is invalid or beyond a limit.
pub fn fit(party: &mut Party) {
    if party.lookout.validate().is_err() {
        names(party);
        documents(party);
        others(party);
    }
    party.lookout.names.sort_by_key(|name| name.kind != NameKind::Primary);
}

/// Sets the reason and the remarks, shortened if need be.
pub fn describe(party: &mut Party, remarks: &str) {
    let Lookout { reason, programs, .. } = &mut party.lookout;
    if !programs.is_empty() {
        *reason = shortened(format!("{reason}: {}", programs.join(", ")), REASON_CHARS_MAX);
    }
    let remarks: String = remarks.chars().filter(|c| !c.is_control() || matches!(c, '\n' | '\t')).collect();
    // Masked first: a number that is cut in two would not be recognised.
    let remarks = ssn::guarded_text(&remarks);
    if remarks.chars().count() > REMARKS_CHARS_MAX {
        party.warn(format!("remarks: shortened to {REMARKS_CHARS_MAX} characters; see the list for the rest"));
    }
    party.lookout.remarks = (!remarks.trim().is_empty()).then(|| shortened(remarks, REMARKS_CHARS_MAX));
}

/// A text of at most `max` characters, which says so if it was cut.
pub fn shortened(text: String, max: usize) -> String {
    const CUT: &str = " [cut: see the list]";
    if text.chars().count() <= max { text } else { text.chars().take(max - CUT.len()).chain(CUT.chars()).collect() }
}

/// Weak aliases are given up first.
fn names(party: &mut Party) {
    let valid = |names: &[Name]| Identifiers { names, ..NONE }.validate().is_ok();
    if valid(&party.lookout.names) {
        return;
    }
    party.lookout.names.sort_by_key(|name| (name.kind != NameKind::Primary, name.kind == NameKind::WeakAlias));
    keep(party, "Name", NAMES_MAX, |l| &mut l.names, |name| valid(from_ref(name)), |name| name.full.clone());
    let names = &mut party.lookout.names;
    if valid(names) {
        return;
    }
    // The words of a family name count twice, and the full name has them too.
    names.iter_mut().skip(1).for_each(|name| (name.family, name.given) = (None, None));
    let fitting = Vec::from_iter(1..=names.len()).partition_point(|count| valid(&names[..*count]));
    for name in names.split_off(fitting) {
        party.set_aside("Name", &name.full, &format!("is beyond the limit of {NAME_WORDS_MAX} words"));
    }
}

/// Passports are given up last.
fn documents(party: &mut Party) {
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
    keep(party, "Document", IDENTIFIERS_MAX, |l| &mut l.documents, valid, |document| document.shown().into_owned());
}

fn others(party: &mut Party) {
    let max = IDENTIFIERS_MAX;
    let is_number = |text: &str| number("", text).is_ok();
    keep(party, "Registration", max, |l| &mut l.registrations, |r| is_number(&r.number), |r| r.number.clone());
    keep(party, "Plate", max, |l| &mut l.plates, |plate| is_number(&plate.number), |plate| plate.number.clone());
    keep(party, "Date of birth", max, |l| &mut l.birth_dates, |_| true, ToString::to_string);
    keep(party, "Place of birth", max, |l| &mut l.birth_places, |place| fits(place, NAME_CHARS_MAX), String::clone);
    keep(party, "Country", max, |l| &mut l.countries, |c| fits(&c.code, NUMBER_CHARS_MAX), |c| c.code.clone());
    keep(party, "Programme", max, |l| &mut l.programs, |code| fits(code, NUMBER_CHARS_MAX), String::clone);
}

fn fits(value: &str, max: usize) -> bool {
    text("", value, max, true).is_ok()
}

/// Keeps the first `max` valid values of a list.
fn keep<T>(
    party: &mut Party,
    field: &str,
    max: usize,
    list: fn(&mut Lookout) -> &mut Vec<T>,
    valid: impl Fn(&T) -> bool,
    written: impl Fn(&T) -> String,
) {
    for value in take(list(&mut party.lookout)) {
        if list(&mut party.lookout).len() >= max {
            party.set_aside(field, &written(&value), &format!("is beyond the limit of {max}"));
        } else if valid(&value) {
            list(&mut party.lookout).push(value);
        } else {
            party.set_aside(field, &written(&value), "is too long or malformed");
        }
    }
}
