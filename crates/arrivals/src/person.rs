//! The rules for a person's identity that both formats share.

use crate::fields::{Fields, joined};
use crate::{Document, Traveller};

const PLACEHOLDERS: [&str; 7] = ["TBA", "TBD", "TBN", "NTBA", "NONAME", "UNKNOWN", "NOTPROVIDED"];

/// Where a format has the fields of an identity.
pub struct Identity {
    pub surname: &'static str,
    pub first_name: &'static str,
    pub middle_name: &'static str,
    pub birth_date: &'static str,
    pub sex: &'static str,
    /// The code first, then any field with the country's name.
    pub nationality: &'static [&'static str],
}

impl Identity {
    pub fn read(&self, fields: &mut Fields) -> Traveller {
        let surname = fields.required(self.surname);
        let given = [fields.required(self.first_name), fields.text(self.middle_name)];
        for (path, name) in [(self.surname, &surname), (self.first_name, &given[0]), (self.middle_name, &given[1])] {
            note_garbled(fields, path, name);
        }
        let letters = String::from_iter(surname.chars().filter(|it| it.is_alphabetic())).to_uppercase();
        if !surname.is_empty() && (letters.is_empty() || PLACEHOLDERS.contains(&letters.as_str())) {
            fields.fault(self.surname, "is a placeholder");
        }
        let birth_date = fields.required_date(self.birth_date);
        let nationality = fields.any(self.nationality);
        if let Some(path) = self.nationality.first().filter(|_| nationality.is_empty()) {
            fields.fault(path, "is missing");
        }
        // Any other value contradicts no lookout.
        let sex = match fields.text(self.sex).to_uppercase().as_str() {
            "M" | "MALE" => "M",
            "F" | "FEMALE" => "F",
            _ => "",
        };
        let given_names = joined(&given, " ");
        Traveller { surname, given_names, birth_date, sex: sex.into(), nationality, ..Traveller::default() }
    }
}

fn note_garbled(fields: &mut Fields, path: &str, value: &str) {
    if value.contains(['?', char::REPLACEMENT_CHARACTER]) {
        fields.fault(path, "has a character that was lost in a conversion; send UTF-8");
    }
}

/// Reads a document, if there is a number at `path`.
pub fn document(
    fields: &mut Fields,
    kind: &'static str,
    path: &str,
    country: &[&str],
    expires: &str,
) -> Option<Document> {
    let number = fields.text(path);
    note_garbled(fields, path, &number);
    (!number.is_empty()).then(|| Document { kind, number, country: fields.any(country), expires: fields.date(expires) })
}
