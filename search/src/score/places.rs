//! Recognises the same place of birth in free text. Places are renamed, translated and given at any level from village
//! to country, so a failure to match is never taken as evidence that two places differ.

use model::base::limits::BIRTH_PLACES_MAX;
use model::identity::country;
use model::records::lookout::{Action, Lookout, Name, NameKind, SubjectKind};
use model::screening::screen::{Query, THRESHOLD_DEFAULT};

use crate::query::prepared::{PreparedQuery, PreparedRecord};
use crate::score::scorer::score;
use crate::tables::frozen::Tables;

/// The most localities of one place that are compared.
const LOCALITIES_MAX: usize = 4;
/// Words that name no locality: kinds of place, placeholders, and former unions of countries.
const NO_LOCALITY: &str = "city town village district county province region oblast governorate state republic of near the unknown none ussr soviet union";

/// A query's place of birth.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Place {
    pub text: String,
    localities: Vec<(Query, PreparedQuery)>,
    countries: Vec<&'static str>,
}

/// The parts of a place as written, the smallest first.
#[derive(Default)]
struct Parts {
    localities: Vec<String>,
    countries: Vec<&'static str>,
}

impl Parts {
    fn of(place: &str) -> Self {
        let is_name = |word: &&str| !NO_LOCALITY.split(' ').any(|other| other.eq_ignore_ascii_case(word));
        let mut parts = Self::default();
        for part in place.split([',', ';', '/', '(', ')', '،', '，']).map(str::trim) {
            let name = Vec::from_iter(part.split_whitespace().filter(is_name)).join(" ");
            if let Some(code) = country::code_of(part) {
                parts.countries.push(code);
            } else if name.chars().filter(|c| c.is_alphabetic()).count() > 1 {
                parts.localities.push(name);
            }
        }
        parts.localities.truncate(LOCALITIES_MAX);
        parts
    }
}

impl Place {
    pub fn new(text: &str, tables: &Tables) -> Self {
        let Parts { localities, countries } = Parts::of(text);
        let prepare = |name: String| {
            let query = Query { name: Some(name), ..Query::default() };
            let prepared = PreparedQuery::new(&query, tables);
            (query, prepared)
        };
        Self { text: text.to_string(), localities: localities.into_iter().map(prepare).collect(), countries }
    }

    /// Whether the smallest locality of either place is among the localities of the other, and their countries do not
    /// differ. Localities are compared as whole names, in any spelling and script.
    fn is_same(&self, listed: &Parts, tables: &Tables) -> bool {
        let shares_country = self.countries.iter().any(|code| listed.countries.contains(code));
        if !shares_country && !self.countries.is_empty() && !listed.countries.is_empty() {
            return false;
        }
        listed.localities.iter().enumerate().any(|(level, locality)| {
            let mut lookout = Lookout::new(SubjectKind::Person, Action::InformationOnly, "");
            let full = locality.clone();
            lookout.names.push(Name { kind: NameKind::Primary, full, family: None, given: None, original: None });
            let record = PreparedRecord::new(&lookout, tables);
            self.localities.iter().take(if level == 0 { LOCALITIES_MAX } else { 1 }).any(|(query, prepared)| {
                let scored = score(query, prepared, &lookout, &record, tables);
                scored.score >= THRESHOLD_DEFAULT && scored.name.is_some_and(|name| name.alignment.whole.is_some())
            })
        })
    }
}

/// The first pair of places that are the same.
pub(crate) fn find_same<'a>(
    queried: &'a [Place],
    listed: &'a [String],
    tables: &Tables,
) -> Option<(&'a Place, &'a String)> {
    listed.iter().take(BIRTH_PLACES_MAX).find_map(|text| {
        let parts = Parts::of(text);
        Some((queried.iter().find(|place| place.is_same(&parts, tables))?, text))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_the_same_only_by_its_smallest_locality() {
        let tables = Tables::shared();
        for (queried, listed, expected) in [
            ("kandahar", "Kandahar City, Kandahar Province, Afghanistan", true),
            ("Sao Paulo, Brazil", "SÃO PAULO", true),
            ("Paghman (Kabul)", "Kabul Province", true),
            ("Tripoli, Lebanon", "Tripoli, Libya", false),
            ("Springfield, Illinois", "Chicago, Illinois", false),
            ("York", "New York", false),
            ("Yemen", "Sanaa, Yemen", false),
            ("Unknown", "unknown", false),
        ] {
            let is_same = Place::new(queried, tables).is_same(&Parts::of(listed), tables);
            assert_eq!(is_same, expected, "{queried} / {listed}");
        }
    }
}
