//! Which parts of an edit could silence a lookout, and so need a second person.
//!
//! The rule lists what is safe; every other change is a weakening. Values are compared exactly, so even a corrected
//! spelling counts as the loss of the old one.

use crate::records::justification::Justification;
use crate::records::lookout::{Action, Country, CountryRole, Lookout};
use crate::records::source::severity;

/// An edit, split into the part that applies at once and the fields that need a second person's approval.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Split {
    /// The old content with the edit's additions.
    pub at_once: Lookout,
    /// The fields in which the edit lowers the action, drops an instruction or could lose a hit.
    pub weakened: Vec<&'static str>,
}

/// Divides an edit. If nothing is weakened, `at_once` is the edit itself.
pub fn split(before: &Lookout, after: &Lookout) -> Split {
    let mut weakened = Vec::new();
    macro_rules! keep {
        ($field:ident, $rule:expr) => {{
            let safe_part = $rule(&before.$field, &after.$field);
            weakened.extend((safe_part != after.$field).then_some(stringify!($field)));
            safe_part
        }};
    }
    // No `..`, so that a new field must be given a rule here.
    let at_once = Lookout {
        subject: keep!(subject, unchanged),
        names: keep!(names, names),
        sex: keep!(sex, unchanged),
        birth_dates: keep!(birth_dates, alternatives),
        birth_places: keep!(birth_places, alternatives),
        countries: keep!(countries, countries),
        documents: keep!(documents, grown),
        plates: keep!(plates, grown),
        registrations: keep!(registrations, grown),
        action: keep!(action, raised),
        reason: keep!(reason, extended),
        programs: keep!(programs, grown),
        remarks: keep!(remarks, remarks),
        // The notification settings change no answer, and reporting them as weakened would tell the editor whether the
        // creator is notified.
        notify_on_query: after.notify_on_query,
        notify_on_encounter: after.notify_on_encounter,
        justification: keep!(justification, filled_in),
    };
    // The old and the new values together can exceed a limit. Then only the action is raised at once.
    let is_too_large = !weakened.is_empty() && at_once.validate().is_err();
    Split {
        at_once: if is_too_large { Lookout { action: at_once.action, ..before.clone() } } else { at_once },
        weakened,
    }
}

fn unchanged<T: Clone>(old: &T, _: &T) -> T {
    old.clone()
}

fn raised(old: &Action, new: &Action) -> Action {
    if severity(*new) > severity(*old) { *new } else { *old }
}

/// The new list if it has all old values; otherwise the old list followed by the new values.
fn grown<T: Clone + PartialEq>(old: &[T], new: &[T]) -> Vec<T> {
    if old.iter().all(|value| new.contains(value)) { new.to_vec() } else { appended(old, new) }
}

fn appended<T: Clone + PartialEq>(old: &[T], new: &[T]) -> Vec<T> {
    old.iter().chain(new.iter().filter(|value| !old.contains(value))).cloned().collect()
}

/// Merges alternative values. A traveller is compared with the value that fits best, so adding one is safe unless the
/// list was empty: a first value can cause a mismatch.
fn alternatives<T: Clone + PartialEq>(old: &[T], new: &[T]) -> Vec<T> {
    if old.is_empty() { Vec::new() } else { grown(old, new) }
}

/// The first name is the one that officers are shown, so it keeps its place.
fn names<T: Clone + PartialEq>(old: &[T], new: &[T]) -> Vec<T> {
    if old.is_empty() || old.first() == new.first() { alternatives(old, new) } else { appended(old, new) }
}

/// Merges countries. Additions are safe, except for a lookout's first nationality, which can cause a mismatch with a
/// traveller.
fn countries(old: &[Country], new: &[Country]) -> Vec<Country> {
    let is_nationality =
        |it: &Country| matches!(it.role, CountryRole::Nationality | CountryRole::Citizenship | CountryRole::Flag);
    let had_one = old.iter().any(is_nationality);
    grown(old, &Vec::from_iter(new.iter().filter(|it| had_one || !is_nationality(it)).cloned()))
}

/// Text may be added at the end, but not to the last word: `warrant 17` is not part of `warrant 170`.
fn extended(old: &str, new: &str) -> String {
    let rest = new.strip_prefix(old);
    let joins = |rest: &str| old.ends_with(char::is_alphanumeric) && rest.starts_with(char::is_alphanumeric);
    if rest.is_some_and(|rest| !joins(rest)) { new } else { old }.to_string()
}

fn remarks(old: &Option<String>, new: &Option<String>) -> Option<String> {
    match old {
        Some(old) => Some(extended(old, new.as_deref().unwrap_or_default())),
        None => new.clone(),
    }
}

fn filled_in(old: &Justification, new: &Justification) -> Justification {
    let (old, new) = (old.clone(), new.clone());
    Justification {
        category: old.category.or(new.category),
        basis: old.basis.or(new.basis),
        authority: old.authority.or(new.authority),
        stated_by: old.stated_by.or(new.stated_by),
        verified_by: old.verified_by.or(new.verified_by),
    }
}

/// Adds an edit of `base` to the content that an earlier edit proposed, so that neither is lost. Where both change a
/// single value, the later edit wins.
pub fn combine(base: &Lookout, proposed: &Lookout, edit: &Lookout) -> Lookout {
    macro_rules! combined {
        ($($single:ident),+; $($list:ident),+) => {
            Lookout {
                $($single: Clone::clone(if edit.$single == base.$single { &proposed.$single } else { &edit.$single }),)+
                $($list: combine_lists(&base.$list, &proposed.$list, &edit.$list),)+
            }
        };
    }
    combined!(subject, sex, action, reason, remarks, notify_on_query, notify_on_encounter, justification;
        names, birth_dates, birth_places, countries, documents, plates, registrations, programs)
}

fn combine_lists<T: Clone + PartialEq>(base: &[T], proposed: &[T], edit: &[T]) -> Vec<T> {
    if proposed == base {
        return edit.to_vec();
    }
    let kept = proposed.iter().filter(|value| edit.contains(value) || !base.contains(value));
    let added = edit.iter().filter(|value| !base.contains(value) && !proposed.contains(value));
    kept.chain(added).cloned().collect()
}

#[cfg(test)]
#[path = "weakening_test.rs"]
mod tests;
