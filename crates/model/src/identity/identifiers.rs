//! The identifiers of a person or thing. Lookouts and subject records share them for validation, search and display.

use std::borrow::Cow;

use crate::base::error::{Invalid, Warning};
use crate::base::limits::{IDENTIFIERS_MAX, NAME_CHARS_MAX, NAME_WORDS_MAX, NAMES_MAX, NUMBER_CHARS_MAX};
use crate::base::text::{bounded, text};
use crate::identity::check_digit;
use crate::identity::fields::{
    Country, Document, DocumentKind, Name, NameKind, Plate, Registration, name_letters, number,
};
use crate::identity::number::NumberKey;
use crate::identity::ssn;

/// The identifiers of one subject.
#[derive(Debug, Clone, Copy)]
pub struct Identifiers<'a> {
    pub names: &'a [Name],
    pub countries: &'a [Country],
    pub documents: &'a [Document],
    pub plates: &'a [Plate],
    pub registrations: &'a [Registration],
}

impl<'a> Identifiers<'a> {
    /// Checks every field against its bounds.
    pub fn validate(self) -> Result<(), Invalid> {
        self.check_names()?;
        for (field, count) in [
            ("countries", self.countries.len()),
            ("documents", self.documents.len()),
            ("plates", self.plates.len()),
            ("registrations", self.registrations.len()),
        ] {
            bounded(field, count, IDENTIFIERS_MAX)?;
        }
        for (at, country) in self.countries.iter().enumerate() {
            let named = |error: Invalid| Invalid::new(format!("countries[{at}]"), error.reason);
            text("code", &country.code, NUMBER_CHARS_MAX, true).map_err(named)?;
        }
        check_each("documents", self.documents, |document| {
            if document.kind == DocumentKind::SocialSecurity || ssn::is_masked(&document.number) {
                ssn::check("number", &document.number)?;
            }
            number("number", &document.number)?;
            document.country.iter().try_for_each(|country| text("country", country, NUMBER_CHARS_MAX, true))
        })?;
        check_each("plates", self.plates, |plate| {
            number("number", &plate.number)?;
            plate.jurisdiction.iter().try_for_each(|it| text("jurisdiction", it, NUMBER_CHARS_MAX, true))
        })?;
        check_each("registrations", self.registrations, |registration| number("number", &registration.number))
    }

    fn check_names(self) -> Result<(), Invalid> {
        bounded("names", self.names.len(), NAMES_MAX)?;
        let mut words = 0;
        check_each("names", self.names, |name| {
            text("full", &name.full, NAME_CHARS_MAX, true)?;
            // A name made only of punctuation could never be found.
            name_letters("full", &name.full)?;
            let all = [Some(&name.full), name.family.as_ref(), name.original.as_ref()];
            words += all.into_iter().flatten().map(|text| count_words(text)).sum::<usize>();
            for (part, value) in [("family", &name.family), ("given", &name.given), ("original", &name.original)] {
                if let Some(value) = value {
                    text(part, value, NAME_CHARS_MAX, true)?;
                }
            }
            Ok(())
        })?;
        if words > NAME_WORDS_MAX {
            let reason = format!("have {words} words together, at most {NAME_WORDS_MAX} are allowed");
            return Err(Invalid::new("names", reason));
        }
        Ok(())
    }

    /// Whether there is at least one searchable identifier.
    pub fn can_be_found(self) -> bool {
        !self.names.is_empty()
            || !self.documents.is_empty()
            || !self.plates.is_empty()
            || !self.registrations.is_empty()
    }

    /// The name to display: the primary name, else the first name, else an identifying number.
    pub fn display_name(self) -> &'a str {
        let primary = self.names.iter().find(|name| name.kind == NameKind::Primary);
        if let Some(name) = primary.or(self.names.first()) {
            return &name.full;
        }
        if let Some(plate) = self.plates.first() {
            return plate.shown();
        }
        if let Some(registration) = self.registrations.first() {
            return &registration.number;
        }
        let shown = self.documents.iter().find(|document| matches!(document.shown(), Cow::Borrowed(_)));
        match (shown, self.documents.is_empty()) {
            (Some(document), _) => &document.number,
            (None, false) => "a number of social security",
            (None, true) => "",
        }
    }

    /// The subject's number keys, sorted and deduplicated. Each reading gives at most `number::KEYS_MAX`.
    pub fn number_keys(self) -> Vec<NumberKey> {
        let documents = self.documents.iter().flat_map(Document::readings);
        let reversed = self.plates.iter().filter_map(Plate::reversed).map(|plate| plate.comparable());
        let plates = self.plates.iter().flat_map(Plate::readings).chain(reversed);
        let registrations = self.registrations.iter().flat_map(Registration::readings);
        let mut keys: Vec<_> = documents.chain(plates).chain(registrations).flat_map(|number| number.keys()).collect();
        keys.sort();
        keys.dedup();
        keys
    }

    /// Warnings about numbers that look wrong but are accepted.
    pub fn warnings(self) -> Vec<Warning> {
        let check = |(at, registration): (usize, &Registration)| {
            let warning = check_digit::check(registration.kind, &registration.number)?;
            Some(Warning::new(format!("registrations[{at}].number"), warning.text))
        };
        self.registrations.iter().enumerate().filter_map(check).collect()
    }
}

/// Checks the items of a list. An item's path is formatted only for an error.
fn check_each<T>(list: &str, items: &[T], mut check: impl FnMut(&T) -> Result<(), Invalid>) -> Result<(), Invalid> {
    items
        .iter()
        .enumerate()
        .try_for_each(|(at, item)| check(item).map_err(|error| error.within(&format!("{list}[{at}]"))))
}

/// An upper bound on the number of words that search splits a name into.
fn count_words(name: &str) -> usize {
    use unicode_normalization::UnicodeNormalization;
    let count = |name: &str| name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).count();
    if name.is_ascii() { count(name) } else { count(&name.nfkc().collect::<String>()) }
}
