//! OFAC's labelled details, which its two XML formats and the Consolidated Screening List share.

use model::records::lookout::*;

use super::party::{self, Party};
use super::wallets;
use crate::ofac_remarks::Coverage;
use crate::{ofac_numbers, prose};

/// The kind of an alias by its type, such as `f.k.a.`.
pub fn alias_kind(kind: &str, weak: bool) -> NameKind {
    match weak {
        true => NameKind::WeakAlias,
        false if kind.eq_ignore_ascii_case("f.k.a.") => NameKind::Former,
        false => NameKind::Alias,
    }
}

/// Adds a detail. One that has an issuer is a document, whatever its label.
pub fn detail(party: &mut Party, label: &str, value: &str, issuer: &str) {
    match label {
        "Gender" => party.sex(value),
        "Birthdate" => party.born(value),
        "Place of Birth" => party.birth_place(value),
        "Nationality Country" => party.country(CountryRole::Nationality, value),
        "Citizenship Country" => party.country(CountryRole::Citizenship, value),
        "Vessel Flag" | "Former Vessel Flag" | "Other Vessel Flag" | "Nationality of Registration" => {
            party.country(CountryRole::Flag, value);
        }
        "Vessel Call Sign" | "Other Vessel Call Sign" => party.registration(RegistrationKind::CallSign, value),
        _ if label.starts_with(wallets::OFAC_LABEL) => {
            party.wallet(value);
            // The note names the currency.
            party.note(label.trim_end_matches([':', '-', ' ']), value);
        }
        _ if !issuer.is_empty() || label == VESSEL_NUMBER => document(party, label, value, issuer, None),
        _ => {
            if !known_number(party, label, value, issuer, None) {
                party.note(label.trim_end_matches([':', '-', ' ']), value);
            }
        }
    }
}

const VESSEL_NUMBER: &str = "Vessel Registration Identification";

/// Adds a detail that is certainly a document or a registration.
pub fn document(party: &mut Party, label: &str, value: &str, issuer: &str, state: Option<DocumentState>) {
    if known_number(party, label, value, issuer, state) {
        return;
    }
    match label {
        VESSEL_NUMBER => party.registration(RegistrationKind::OfficialNumber, value),
        _ => party.documents(prose::kind_of(label).unwrap_or(DocumentKind::Other), value, issuer, state),
    }
}

/// Reads a number as it would be read from the remarks of the CSV files.
fn known_number(party: &mut Party, label: &str, value: &str, issuer: &str, state: Option<DocumentState>) -> bool {
    let mut found = Lookout::new(party.lookout.subject, Action::Refer, "");
    let coverage = ofac_numbers::read(&format!("{label} {value}"), &mut found);
    for document in found.documents {
        let country = party::country(issuer).or(document.country);
        party.add_document(Document { country, state, ..document });
    }
    found.registrations.iter().for_each(|found| party.registration(found.kind, &found.number));
    if coverage == Coverage::Part {
        party.note(label, value);
    }
    coverage != Coverage::Nothing
}
