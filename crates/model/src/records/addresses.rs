//! The postal addresses of records, each as one line. A lookout keeps them in its remarks, as `Address: …` between
//! semicolons or line breaks.

use crate::identity::country;
use crate::records::subject::SubjectRecord;

const LABEL: &str = "Address: ";

/// An address as it is written into remarks.
pub fn note(address: &str) -> String {
    format!("{LABEL}{}", address.replace([';', '\n'], ","))
}

/// The addresses in a lookout's remarks.
pub fn in_remarks(remarks: &str) -> impl Iterator<Item = &str> {
    remarks.split([';', '\n']).filter_map(|note| note.trim().strip_prefix(LABEL))
}

/// The remarks without their addresses.
pub fn other_remarks(remarks: &str) -> String {
    let is_address = |note: &str| note.trim().starts_with(LABEL);
    let others: String = remarks.split_inclusive([';', '\n']).filter(|note| !is_address(note)).collect();
    if others.len() == remarks.len() { others } else { others.trim().trim_end_matches(';').to_string() }
}

/// The addresses of a subject record.
pub fn of_subject(subject: &SubjectRecord) -> Vec<String> {
    let lines = subject.addresses.iter().map(|it| {
        let country = it.country.as_deref().map(|code| country::name_of(code).unwrap_or(code));
        let parts = [&it.street, &it.city, &it.region, &it.postal_code].into_iter().filter_map(Option::as_deref);
        Vec::from_iter(parts.chain(country)).join(", ")
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_separated_from_other_remarks() {
        let remarks = format!("Email Address: a@b.example; {}; {}", note("Unit 4; Quill Road"), note("Colón"));
        assert_eq!(Vec::from_iter(in_remarks(&remarks)), ["Unit 4, Quill Road", "Colón"]);
        assert_eq!(other_remarks(&remarks), "Email Address: a@b.example");
        assert_eq!(other_remarks("Call first;\nthen wait;"), "Call first;\nthen wait;");
    }
}
