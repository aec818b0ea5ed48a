//! When an override applies: the query identifies the cleared person, the override has not expired, and nothing points
//! to the listed person. In doubt, the hit remains.

use super::Override;
use crate::base::date::{BirthDate, CIRCA_YEARS, PartialDate};
use crate::base::error::Invalid;
use crate::base::ids::{AgencyId, OverrideId, UserId};
use crate::base::time::UnixMillis;
use crate::identity::birth_date;
use crate::identity::number::{Number, NumberKey, NumberKind, normalise_number};
use crate::records::lookout::Lookout;
use crate::screening::screen::Query;

/// The override, as shown on a hit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    pub id: OverrideId,
    pub expires: UnixMillis,
    /// The override's reason and author. Withheld if the caller sees the lookout only because it is on primary.
    pub told: Option<MarkTold>,
}

/// Why an override was recorded, and by whom.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MarkTold {
    pub reason: String,
    pub recorded_by: UserId,
    pub agency: AgencyId,
}

/// Whether a query has enough to identify a cleared person. Other queries can skip the lookup of overrides.
pub fn may_be_told_apart(query: &Query) -> bool {
    query.document.is_some() || (query.name.is_some() && query.birth_date.and_then(whole_day).is_some())
}

impl Override {
    /// Refuses an override that shares an identifier with the listed person, and names the field. It is checked when
    /// the override is recorded and against every later version of the lookout, where a failure voids the override.
    pub fn check_distinct(&self, lookout: &Lookout) -> Result<(), Invalid> {
        let listed = lookout.number_keys();
        let shared = self.documents.iter().position(|number| shares_key(&listed, NumberKind::Document, number));
        if let Some(at) = shared {
            let reason = "is a document of the lookout itself, or reads like one: it would hide the one looked for";
            let reason = reason.to_string();
            return Err(Invalid::new(format!("documents[{at}]"), reason));
        }
        match self.birth_date {
            Some(date) if lookout.birth_dates.iter().any(|listed| may_be(*listed, date)) => {
                let reason = "may be the date of birth of the one looked for: tell the person apart by a document";
                Err(Invalid::new("birth_date", reason.into()))
            }
            _ => Ok(()),
        }
    }

    /// Whether this override covers the person in a query made at `at`.
    pub fn applies(&self, lookout: &Lookout, query: &Query, at: UnixMillis) -> bool {
        at < self.expires
            && (self.by_document(query) || self.by_name_and_date(query))
            && !self.contradicts(query)
            && !query_has_listed_number(lookout, query)
            && self.check_distinct(lookout).is_ok()
    }

    fn by_document(&self, query: &Query) -> bool {
        let queried = query.document.as_deref().map(normalise_number).filter(|number| !number.is_empty());
        queried.is_some_and(|queried| self.documents.iter().any(|number| normalise_number(number) == queried))
    }

    fn by_name_and_date(&self, query: &Query) -> bool {
        let queried = query.birth_date.and_then(whole_day);
        let same_name = || query.name.as_deref().is_some_and(|name| words(name) == words(&self.name));
        self.birth_date.is_some() && queried == self.birth_date && same_name()
    }

    /// Whether the query and the override give different values for the same field.
    fn contradicts(&self, query: &Query) -> bool {
        let date = query.birth_date.and_then(whole_day).zip(self.birth_date);
        let nationality = query.nationality.as_ref().zip(self.nationality.as_ref());
        date.is_some_and(|(queried, cleared)| queried != cleared)
            || nationality.is_some_and(|(queried, cleared)| queried != cleared)
    }
}

/// Whether the query has a document, plate or registration that equals or resembles the lookout's. The hit is then more
/// than a shared name.
fn query_has_listed_number(lookout: &Lookout, query: &Query) -> bool {
    let listed = lookout.number_keys();
    query.numbers().into_iter().any(|(kind, number)| shares_key(&listed, kind, number))
}

/// Whether any lookup key of a number is in `listed`, which must be sorted.
fn shares_key(listed: &[NumberKey], kind: NumberKind, number: &str) -> bool {
    Number::new(kind, number).keys().iter().any(|key| listed.binary_search(key).is_ok())
}

/// The day, if the date is exact.
pub(crate) fn whole_day(date: BirthDate) -> Option<PartialDate> {
    (date.to.is_none() && !date.circa && date.from.day().is_some()).then_some(date.from)
}

/// Whether a day could be the listed person's date of birth: within its range, or with day and month swapped. 1 January
/// counts as the whole year.
pub(crate) fn may_be(listed: BirthDate, day: PartialDate) -> bool {
    let is_within = |date| is_within(date, day);
    is_within(listed) || (birth_date::is_impossible(listed) && birth_date::readings(listed).into_iter().any(is_within))
}

fn is_within(listed: BirthDate, day: PartialDate) -> bool {
    let parts = |date: PartialDate| (date.year(), date.month(), date.day());
    let (year, month, of_month) = parts(day);
    if let Some(exact) = whole_day(listed)
        && parts(exact) != (exact.year(), Some(1), Some(1))
    {
        return parts(exact) == (year, month, of_month) || parts(exact) == (year, of_month, month);
    }
    let last = listed.to.unwrap_or(listed.from);
    let only_year = listed.circa || whole_day(listed).is_some();
    let slack = if listed.circa { CIRCA_YEARS } else { 0 };
    let first = match only_year {
        true => (listed.from.year() - slack, 1, 1),
        false => (listed.from.year(), listed.from.month().unwrap_or(1), listed.from.day().unwrap_or(1)),
    };
    let last = match only_year {
        true => (last.year() + slack, 12, 31),
        false => (last.year(), last.month().unwrap_or(12), last.day().unwrap_or(31)),
    };
    // A full date has a month and a day.
    (first..=last).contains(&(year, month.unwrap_or(0), of_month.unwrap_or(0)))
}

/// The words of a name in any order, in their own script, without case, accents or punctuation. This is stricter than
/// matching: a name that only sounds like the cleared person's is not cleared.
pub(crate) fn words(name: &str) -> Vec<String> {
    use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};
    // Accents of Latin, Greek and Cyrillic; marks of other scripts are letters of a word.
    let accent = |c: &char| matches!(c, '\u{300}'..='\u{36f}');
    let plain = name.nfkd().filter(|c| !accent(c) && !matches!(c, '\'' | '\u{2019}' | '\u{2bc}'));
    let folded: String = plain.flat_map(char::to_uppercase).collect();
    let words = folded.split(|c: char| !c.is_alphanumeric() && !is_combining_mark(c)).filter(|word| !word.is_empty());
    let mut words: Vec<String> = words.map(str::to_string).collect();
    words.sort_unstable();
    words
}

#[cfg(test)]
#[path = "rule_test.rs"]
mod tests;
