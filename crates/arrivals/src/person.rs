//! The rules for a person's identity that both formats share.

use crate::fields::{Fields, date, joined};
use crate::{Document, Traveller};

const PLACEHOLDERS: [&str; 7] = ["TBA", "TBD", "TBN", "NTBA", "NONAME", "UNKNOWN", "NOTPROVIDED"];
/// Placeholders only for a document's number, as they can be names.
const NO_NUMBER: [&str; 4] = ["NA", "NONE", "NIL", "PENDING"];
/// Programs write this day or an earlier one for a date that is not set.
const UNSET_DATE: &str = "1900-01-01";
/// The API's limit.
const OTHER_NAMES_MAX: usize = 8;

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
        let birth_date = fields.required_date(self.birth_date);
        let is_placeholder = |name: &str| PLACEHOLDERS.contains(&only(name, char::is_alphabetic).as_str());
        let has_no_letter = !surname.is_empty() && !surname.contains(char::is_alphabetic);
        let placeholders = [
            (self.surname, has_no_letter || is_placeholder(&surname)),
            (self.first_name, is_placeholder(&given[0])),
            (self.birth_date, date(&birth_date).is_some_and(|it| it <= UNSET_DATE)),
        ];
        placeholders.iter().filter(|it| it.1).for_each(|it| fields.fault(it.0, "is a placeholder"));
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
        let (other_names, sex) = (self.other_names(fields), sex.into());
        Traveller { surname, given_names, other_names, birth_date, sex, nationality, ..Traveller::default() }
    }

    /// The names after the first, paired by position. A surname or first name that is given once is shared.
    fn other_names(&self, fields: &Fields) -> Vec<String> {
        let [first, middle, last] = [self.first_name, self.middle_name, self.surname].map(|it| fields.values(it));
        let name = |at: usize| {
            let parts = [first.get(at).or(first.last()), middle.get(at), last.get(at).or(last.last())];
            joined(&parts.map(|it| it.cloned().unwrap_or_default()), " ")
        };
        let mut names = Vec::new();
        for name in (0..first.len().max(middle.len()).max(last.len())).map(name) {
            if names.len() <= OTHER_NAMES_MAX && !names.contains(&name) {
                names.push(name);
            }
        }
        names.into_iter().skip(1).collect()
    }
}

/// The characters of one kind, in capitals.
fn only(text: &str, is_kept: fn(char) -> bool) -> String {
    String::from_iter(text.chars().filter(|it| is_kept(*it))).to_uppercase()
}

fn note_garbled(fields: &mut Fields, path: &str, value: &str) {
    // UTF-8 that was read as Latin-1 has such a capital and a sign for most accented letters.
    let is_misread = |(first, next): (char, char)| {
        matches!(first, '\u{c2}'..='\u{c5}' | '\u{d0}' | '\u{d1}') && !next.is_ascii() && !next.is_alphabetic()
    };
    if value.contains(['?', char::REPLACEMENT_CHARACTER]) || value.chars().zip(value.chars().skip(1)).any(is_misread) {
        fields.fault(path, "has a character that was lost in a conversion; send UTF-8");
    }
}

/// Reads a document, if there is a number at `path` that is no placeholder.
pub fn document(
    fields: &mut Fields,
    kind: &'static str,
    path: &str,
    country: &[&str],
    expires: &str,
) -> Option<Document> {
    let number = fields.text(path);
    note_garbled(fields, path, &number);
    let plain = only(&number, char::is_alphanumeric);
    let is_unknown = plain.bytes().all(|it| it == b'0') || PLACEHOLDERS.iter().chain(&NO_NUMBER).any(|it| *it == plain);
    if is_unknown {
        return None;
    }
    Some(Document { kind, number, country: fields.any(country), expires: fields.date(expires) })
}
