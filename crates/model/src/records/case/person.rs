//! The people that a case is about, and when two records are of the same one.

use serde::{Deserialize, Serialize};

use crate::base::date::BirthDate;
use crate::identity::country;
use crate::identity::fields::sorted_words;
use crate::identity::licence::are_different;
use crate::identity::number::normalise_number;
use crate::records::crossing::{Crossing, DocumentUsed, Way};
use crate::records::travel_document::same_name::{family_word, is_one_name};

/// A person named in a case. A business is stored as a `Person` with only a name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Person {
    pub name: String,
    pub birth_date: Option<BirthDate>,
    pub nationality: Option<String>,
    pub document: Option<DocumentUsed>,
    pub address: String,
}

impl Person {
    /// The traveller of a crossing. A tribal card or enhanced licence is left out, since cases are shared.
    pub fn of(crossing: &Crossing) -> Self {
        let Crossing { name, birth_date, nationality, document, .. } = crossing.clone().without_enhanced_document();
        Self { name: name.unwrap_or_default(), birth_date, nationality, document, address: String::new() }
    }

    /// The exact-match lookup keys for this person's crossings: the document number, and the name with the date of
    /// birth.
    pub fn ways(&self) -> Vec<Way> {
        let documents = self.document.iter().flat_map(|document| Way::document(&document.number));
        documents.chain(self.birth_date.and_then(|date| Way::person(&self.name, date))).collect()
    }

    /// The key that finds a visitor's crossings and I-94s under other spellings of the name. Crossings of earlier
    /// releases lack it, and their I-94s get it in the background.
    #[doc(hidden)]
    pub fn family_way(&self) -> Option<Way> {
        let nationality = self.nationality.as_deref()?;
        let born = self.birth_date.filter(|date| date.from.day().is_some())?;
        Some(Way::Person(format!("~{} {born} {nationality}", family_word(&self.name)?)))
    }

    /// Like [`Self::is`], but the names may be spelt differently if the nationality and the full date of birth are the
    /// same.
    #[doc(hidden)]
    pub fn is_in_any_spelling(&self, other: &Self) -> bool {
        self.is(other)
            || (self.nationality.is_some()
                && (&self.nationality, self.birth_date) == (&other.nationality, other.birth_date)
                && self.birth_date.is_some_and(|date| date.from.day().is_some())
                && is_one_name(&self.name, &other.name))
    }

    /// Whether the two share a document, or a name with a date of birth.
    pub fn may_be(&self, other: &Self) -> bool {
        self.shares_document(other) || self.shares_name_and_birth(other)
    }

    /// Like [`Self::may_be`], but also requires that no field which both have differs.
    pub fn is(&self, other: &Self) -> bool {
        if self.shares_document(other) {
            return self.birth_date.zip(other.birth_date).is_none_or(|(one, other)| one == other);
        }
        let nationalities = self.nationality.as_ref().zip(other.nationality.as_ref());
        self.shares_name_and_birth(other)
            && self.birth_date.is_some_and(|date| date.from.day().is_some())
            && nationalities.is_none_or(|(one, other)| one == other)
    }

    fn shares_document(&self, other: &Self) -> bool {
        self.document.as_ref().zip(other.document.as_ref()).is_some_and(|(one, other)| {
            let issuers = one.country.as_deref().zip(other.country.as_deref());
            normalise_number(&one.number) == normalise_number(&other.number)
                && !are_different(one.kind.as_deref(), other.kind.as_deref())
                && issuers.is_none_or(|(one, other)| country::may_be_one_issuer(one, other))
        })
    }

    fn shares_name_and_birth(&self, other: &Self) -> bool {
        let key = |person: &Self| sorted_words(&person.name).zip(person.birth_date);
        key(self).is_some_and(|this| Some(this) == key(other))
    }
}
