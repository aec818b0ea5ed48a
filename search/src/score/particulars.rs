//! Sex and place of birth. They add evidence without weight, so scores, bounds and index rows ignore them, and only the
//! default policy acts on them: a different sex lowers a weak hit to a possible match, and the same place raises a near
//! miss to a hit.

use model::base::error::Invalid;
use model::base::limits::{BIRTH_PLACES_MAX, NAME_CHARS_MAX};
use model::base::text::{bounded, text};
use model::identity::fields::Sex;
use model::identity::number::NumberKind;
use model::records::lookout::Lookout;
use model::screening::screen::{Evidence, Score};

use crate::query::presented::Presented;
use crate::score::evidence::{Field, Tally};
use crate::score::grade::{Dates, Doubt, Grade, NameFacts};
use crate::score::places::{self, Place};
use crate::score::scorer::NameFound;
use crate::tables::frozen::Tables;

/// The fields of the evidence.
pub(crate) const SEX: &str = "sex";
pub(crate) const BIRTH_PLACE: &str = "birth_place";
/// The weight credited for the same place of birth, in hundredths of a bit. It is not fitted, and low because many
/// listed people come from the same few cities.
const SAME_PLACE: i32 = 200;

/// What is known about a person besides the fields of a query.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[doc(hidden)]
pub struct Particulars {
    /// Unspecified once two statements disagree.
    sex: Option<Sex>,
    places: Vec<Place>,
}

impl Particulars {
    /// The sex in a document's machine-readable zone or barcode. It is ignored if the typed name differs from the
    /// document's, because the traveller may then not be its holder.
    pub fn of_document(presented: &Presented) -> Self {
        let check = presented.document_checks.iter().find(|check| check.field == SEX);
        let is_holder = presented.warnings.iter().all(|warning| warning.field != "name");
        let sex = check.and_then(|check| Sex::from_code(&check.value));
        Self { sex: sex.map(|sex| if is_holder { sex } else { Sex::Unspecified }), places: Vec::new() }
    }

    /// Reads a sex as documents, manifests and lists write it.
    pub fn read_sex(written: &str) -> Result<Sex, Invalid> {
        match written.trim().to_ascii_lowercase().as_str() {
            "f" | "female" => Ok(Sex::Female),
            "m" | "male" => Ok(Sex::Male),
            "x" | "u" | "other" | "unknown" | "unspecified" => Ok(Sex::Unspecified),
            _ => Err(Invalid::new(SEX, "must be female, male or unspecified".into())),
        }
    }

    /// Adds a statement of the sex. Statements that disagree cancel each other.
    pub fn add_sex(&mut self, sex: Sex) {
        self.sex = Some(if self.sex.is_none_or(|known| known == sex) { sex } else { Sex::Unspecified });
    }

    /// Adds a place of birth, such as `Kandahar, Afghanistan`. The one that agrees best counts.
    pub fn add_birth_place(&mut self, place: &str, tables: &Tables) -> Result<(), Invalid> {
        text(BIRTH_PLACE, place.trim(), NAME_CHARS_MAX, true)?;
        bounded(BIRTH_PLACE, self.places.len() + 1, BIRTH_PLACES_MAX)?;
        self.places.push(Place::new(place.trim(), tables));
        Ok(())
    }

    pub fn is_empty(&self) -> bool {
        self.sex.is_none() && !self.has_place()
    }

    pub(crate) fn has_place(&self) -> bool {
        !self.places.is_empty()
    }

    /// Adds the evidence for each field that both sides have.
    pub(crate) fn compare(&self, lookout: &Lookout, tables: &Tables, tally: &mut Tally) {
        let agreement = |agrees: bool| if agrees { Score::MAX.parts() } else { 0 };
        let stated = |sex: Option<Sex>| sex.filter(|sex| *sex != Sex::Unspecified);
        if let Some((queried, found)) = stated(self.sex).zip(stated(lookout.sex)) {
            let note = if queried == found { "same sex" } else { "different sex" }.to_string();
            let agreement = agreement(queried == found);
            tally.add(0, Field { name: SEX, asked: queried.code(), found: found.code(), agreement, note });
        }
        let Some(first) = self.places.first().zip(lookout.birth_places.first()) else { return };
        let same = places::find_same(&self.places, &lookout.birth_places, tables);
        let (queried, found) = same.unwrap_or(first);
        let note = if same.is_some() { "same place of birth" } else { "not recognised as the same place" }.to_string();
        let agreement = agreement(same.is_some());
        tally.add(0, Field { name: BIRTH_PLACE, asked: &queried.text, found, agreement, note });
    }
}

fn agrees(evidence: &[Evidence], field: &str) -> Option<bool> {
    evidence.iter().find(|part| part.field == field).map(|part| part.agreement > Score::default())
}

pub(crate) fn has_other_sex(evidence: &[Evidence]) -> bool {
    agrees(evidence, SEX) == Some(false)
}

/// Grades a name with the sex and place of birth in its evidence. `grade_name` grades it without them.
pub(crate) fn grade(
    name: &NameFound,
    evidence: &[Evidence],
    facts: NameFacts<'_>,
    grade_name: impl Fn(&NameFound) -> Grade,
) -> Grade {
    match grade_by_place(name, agrees(evidence, BIRTH_PLACE) == Some(true), grade_name) {
        Grade::Hit if has_other_sex(evidence) && !is_strong(name, evidence, facts) => Grade::Possible(Doubt::WeakName),
        grade => grade,
    }
}

/// Like [`grade`], but ignores the sex, which can only lower a grade.
pub(crate) fn grade_by_place(name: &NameFound, is_same_place: bool, grade_name: impl Fn(&NameFound) -> Grade) -> Grade {
    let supported = || NameFound {
        bits: name.bits + SAME_PLACE,
        bits_beyond_doubt: name.bits_beyond_doubt + SAME_PLACE,
        ..name.clone()
    };
    match grade_name(name) {
        Grade::Possible(_) if is_same_place && grade_name(&supported()) == Grade::Hit => Grade::Hit,
        grade => grade,
    }
}

/// Whether a hit remains one despite a different sex. Lists and carriers sometimes record the sex wrongly, and people
/// change it.
fn is_strong(name: &NameFound, evidence: &[Evidence], facts: NameFacts<'_>) -> bool {
    let words = &name.alignment;
    let is_contained = words.words > 1 && (words.asked_left == 0 || words.held_left == 0);
    let is_number = |part: &Evidence| NumberKind::from_code(&part.field).is_some() && part.agreement > Score::default();
    words.whole.is_some()
        || name.copy.is_some()
        || is_contained
        || facts.dates == Dates::Same
        || evidence.iter().any(is_number)
        || (facts.is_within)(1)
}

#[cfg(test)]
#[path = "particulars_test.rs"]
mod tests;
