//! What an import changes in a source, and how much of that could let a listed person pass.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::identity::fields::Name;
use crate::identity::number::normalise_number;
use crate::records::lookout::{Action, Lookout};
use crate::records::travel_document::{DocumentStatus, TravelDocument, TravelDocumentKind};

/// A change that harms more than this share of a source is large. It is also the default limit.
pub const LARGE_PERCENT: u8 = 10;
/// A change that harms this many entries is also large.
pub const LARGE_ENTRIES: u64 = 1000;

/// The ways in which one entry protects less than before.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Harm {
    pub removed: bool,
    /// It kept none of its names, or none of its numbers.
    pub replaced: bool,
    /// Its action is less severe.
    pub downgraded: bool,
    /// A document is no longer reported lost, stolen or revoked.
    pub lifted: bool,
}

impl Harm {
    /// Compares two versions of a lookout; `after` is none if it is removed.
    pub fn to_lookout(before: &Lookout, after: Option<&Lookout>) -> Self {
        let lifted = !reported(before).is_subset(&after.map(reported).unwrap_or_default());
        let Some(after) = after else { return Self { removed: true, lifted, ..Self::default() } };
        let names = |lookout: &Lookout| lookout.names.iter().map(words).collect::<BTreeSet<_>>();
        let numbers = |lookout: &Lookout| lookout.number_keys().into_iter().collect::<BTreeSet<_>>();
        Self {
            removed: false,
            replaced: all_lost(&names(before), &names(after)) || all_lost(&numbers(before), &numbers(after)),
            downgraded: severity(after.action) < severity(before.action),
            lifted,
        }
    }

    /// Compares two versions of a travel document; `after` is none if it is removed.
    pub fn to_document(before: &TravelDocument, after: Option<&TravelDocument>) -> Self {
        let same = after.filter(|after| after.is_same_as(before));
        let is_reported = |document: &TravelDocument| document.status != DocumentStatus::Valid;
        // A revoked visa refers its holder even if it is not shown.
        let refers = |it: &TravelDocument| it.kind == TravelDocumentKind::Visa && it.status == DocumentStatus::Revoked;
        let frees_holder = refers(before) && !same.is_some_and(|it| refers(it) && it.keeps_holder_of(before));
        Self {
            removed: after.is_none(),
            replaced: after.is_some() && same.is_none(),
            downgraded: false,
            lifted: frees_holder || (is_reported(before) && !same.is_some_and(is_reported)),
        }
    }

    /// The name of the most serious harm that applies, if any.
    pub fn worst(self) -> Option<&'static str> {
        let all = [
            (self.lifted, "lifted"),
            (self.removed, "removed"),
            (self.replaced, "replaced"),
            (self.downgraded, "downgraded"),
        ];
        all.into_iter().find_map(|(applies, name)| applies.then_some(name))
    }
}

fn all_lost<T: Ord>(before: &BTreeSet<T>, after: &BTreeSet<T>) -> bool {
    !before.is_empty() && before.is_disjoint(after)
}

/// A name without regard to case, accents, punctuation and word order.
fn words(name: &Name) -> BTreeSet<String> {
    use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};
    let plain: String = name.full.nfkd().filter(|c| !is_combining_mark(*c)).collect();
    plain.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
}

fn reported(lookout: &Lookout) -> BTreeSet<String> {
    lookout
        .documents
        .iter()
        .filter(|document| document.state.is_some())
        .map(|document| normalise_number(&document.number))
        .collect()
}

pub(crate) fn severity(action: Action) -> u8 {
    match action {
        Action::InformationOnly => 0,
        Action::VerifyVisa => 1,
        Action::Refer | Action::ReferToCustoms | Action::ReferToImmigration | Action::ReferToAgriculture => 2,
        Action::ArmedAndDangerous => 3,
    }
}

/// The counts of an import.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportChange {
    /// Entries of the source before the import.
    pub before: u64,
    pub created: u64,
    pub updated: u64,
    pub unchanged: u64,
    pub removed: u64,
    pub replaced: u64,
    pub downgraded: u64,
    pub lifted: u64,
    /// Entries that were harmed in any of the four ways above, or weakened in another way.
    pub harmed: u64,
}

impl ImportChange {
    /// Counts the harm to one entry.
    pub fn add(&mut self, harm: Harm) {
        self.removed += u64::from(harm.removed);
        self.replaced += u64::from(harm.replaced);
        self.downgraded += u64::from(harm.downgraded);
        self.lifted += u64::from(harm.lifted);
        self.harmed += u64::from(harm != Harm::default());
    }

    /// Adds the counts of another batch of the same import.
    pub fn merge(&mut self, other: &Self) {
        self.created += other.created;
        self.updated += other.updated;
        self.unchanged += other.unchanged;
        self.removed += other.removed;
        self.replaced += other.replaced;
        self.downgraded += other.downgraded;
        self.lifted += other.lifted;
        self.harmed += other.harmed;
    }

    /// Whether it harms more than this share of the source.
    pub fn exceeds(&self, percent: u8) -> bool {
        self.harmed.saturating_mul(100) > self.before.saturating_mul(percent.into())
    }

    /// Whether it calls for a confirmation, a warning and an alert.
    pub fn is_large(&self) -> bool {
        self.downgraded > 0 || self.lifted > 0 || self.harmed >= LARGE_ENTRIES || self.exceeds(LARGE_PERCENT)
    }

    /// Whether it does no more harm of any kind than the other.
    pub fn is_within(&self, other: &Self) -> bool {
        self.harms().iter().zip(other.harms()).all(|((count, _), (other, _))| *count <= other)
    }

    fn harms(&self) -> [(u64, &'static str); 4] {
        [
            (self.removed, "removed"),
            (self.replaced, "replaced"),
            (self.downgraded, "downgraded"),
            (self.lifted, "with a lost, stolen or revoked report lifted"),
        ]
    }
}

/// The harm, such as `3 removed, 1 downgraded (of 40 entries)`.
impl fmt::Display for ImportChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let others = self.harms().iter().fold(self.harmed, |rest, (count, _)| rest.saturating_sub(*count));
        let harms = self.harms().into_iter().chain([(others, "weakened")]).filter(|(count, _)| *count > 0);
        let harms: Vec<String> = harms.map(|(count, what)| format!("{count} {what}")).collect();
        write!(
            f,
            "{} (of {} entries)",
            if harms.is_empty() { "none removed".into() } else { harms.join(", ") },
            self.before
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::fields::NameKind;
    use crate::records::lookout::SubjectKind;

    fn lookout(name: &str, document: &str, action: Action) -> Lookout {
        let mut lookout = Lookout::new(SubjectKind::Person, action, "test");
        lookout.names.push(Name {
            kind: NameKind::Primary,
            full: name.into(),
            family: None,
            given: None,
            original: None,
        });
        lookout.documents.push(crate::identity::written::document(document).expect("a document").into());
        lookout
    }

    #[test]
    fn a_lookout_is_harmed_by_another_identity_or_a_weaker_action_and_not_by_spelling() {
        let before = lookout("José Marín", "P1234567", Action::Refer);
        for (name, document, action, expected) in [
            ("MARIN, Jose", "p 1234567", Action::ReferToCustoms, None),
            ("José Marín", "P1234567", Action::ArmedAndDangerous, None),
            ("Ada Quill", "P1234567", Action::Refer, Some("replaced")),
            ("José Marín", "X7654321", Action::Refer, Some("replaced")),
            ("José Marín", "P1234567", Action::InformationOnly, Some("downgraded")),
        ] {
            assert_eq!(
                Harm::to_lookout(&before, Some(&lookout(name, document, action))).worst(),
                expected,
                "{name} {document}"
            );
        }
        let stolen = lookout("José Marín", "passport:P1234567:ESP:stolen", Action::Refer);
        assert_eq!(Harm::to_lookout(&stolen, Some(&before)).worst(), Some("lifted"));
    }

    #[test]
    fn a_report_is_lifted_by_status_by_removal_and_by_another_number() {
        let document = |number, status| TravelDocument {
            status,
            ..TravelDocument::new(TravelDocumentKind::Passport, number, "USA")
        };
        let lifts = |after: Option<TravelDocument>| {
            Harm::to_document(&document("123456", DocumentStatus::Stolen), after.as_ref()).lifted
        };
        assert!(lifts(None));
        assert!(lifts(Some(document("123456", DocumentStatus::Valid))));
        assert!(lifts(Some(document("654321", DocumentStatus::Stolen))));
        assert!(!lifts(Some(document("123 456", DocumentStatus::Lost))));
    }

    #[test]
    fn a_change_is_large_by_share_by_count_or_by_kind() {
        let removing = |removed, before| ImportChange { before, removed, harmed: removed, ..ImportChange::default() };
        assert!(!removing(0, 0).is_large() && !removing(10, 100).is_large() && !removing(999, 1_000_000).is_large());
        assert!(removing(11, 100).is_large() && removing(1000, 1_000_000).is_large());
        assert!(ImportChange { lifted: 1, ..removing(1, 1_000_000) }.is_large());
    }
}
