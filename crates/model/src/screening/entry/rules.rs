//! A table of entry rules after it has been read.

use std::collections::BTreeSet;

use super::Citation;
use crate::records::case::Day;
use crate::records::crossing::Mode;
use crate::records::travel_document::TravelDocumentKind;

/// The entry rules of a state.
#[derive(Debug, Clone)]
pub struct EntryRules {
    pub title: String,
    /// The day as of which the table states the law.
    pub edition: Day,
    /// The states whose visas, authorisations and residence cards count.
    pub(super) home: Countries,
    /// In order of preference.
    pub(super) rules: Vec<Rule>,
    /// The first that fits a traveller applies.
    pub(super) validities: Vec<ValidityRule>,
}

impl EntryRules {
    /// Whether visas, authorisations and residence cards from this issuing state count under these rules in any period.
    pub fn counts_papers_of(&self, issuer: &str) -> bool {
        self.home.any || self.home.included.iter().any(|(_, codes)| codes.contains(issuer))
    }
}

/// The first and last day on which a row applies.
#[derive(Debug, Clone, Copy)]
pub(super) struct Period {
    pub from: Option<Day>,
    pub until: Option<Day>,
}

impl Period {
    pub const ALWAYS: Self = Self { from: None, until: None };

    pub fn has(self, day: Day) -> bool {
        self.from.is_none_or(|from| from <= day) && self.until.is_none_or(|until| day <= until)
    }
}

/// Countries that belong to a list for a period.
pub(super) type Members = (Period, BTreeSet<&'static str>);

#[derive(Debug, Clone, Default)]
pub(super) struct Countries {
    pub any: bool,
    pub included: Vec<Members>,
    pub excluded: Vec<Members>,
}

impl Countries {
    pub fn has(&self, country: &str, day: Day) -> bool {
        let among = |list: &[Members]| list.iter().any(|(period, codes)| period.has(day) && codes.contains(country));
        (self.any || among(&self.included)) && !among(&self.excluded)
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct Classes {
    /// In order of preference.
    pub named: Vec<String>,
    /// Also every other class of the visa or of the earlier stay.
    pub any: bool,
    pub excluded: Vec<String>,
}

impl Classes {
    pub fn has(&self, class: &str) -> bool {
        let among = |list: &[String]| list.iter().any(|it| it.eq_ignore_ascii_case(class));
        (self.any || among(&self.named)) && !among(&self.excluded)
    }
}

crate::coded! {
    /// What a rule asks for besides a document.
    pub enum Need {
        1 "nothing" => Nothing,
        2 "visa" => Visa,
        3 "authorisation" => Authorisation,
        4 "residence-card" => ResidenceCard,
        /// A visa of any class, even one that has run out.
        5 "earlier-visa" => EarlierVisa,
    }
}

/// Who must have issued the document.
#[derive(Debug, Clone)]
pub(super) enum Issuers {
    Any,
    /// The state of the traveller's nationality.
    Own,
    Among(Countries),
}

/// How long the document must last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Validity {
    /// It may have expired.
    Waived,
    Entry,
    /// For the stay and this many months more.
    Stay(u8),
}

/// The conditions of a return for the rest of an earlier stay.
#[derive(Debug, Clone)]
pub(super) struct Readmission {
    pub from: Countries,
    pub absence_days: Option<u32>,
}

/// One way to enter.
#[derive(Debug, Clone)]
pub(super) struct Rule {
    pub citation: Citation,
    pub period: Period,
    pub nationalities: Countries,
    /// Never empty.
    pub documents: Vec<TravelDocumentKind>,
    pub issuers: Issuers,
    /// Empty for all.
    pub modes: Vec<Mode>,
    pub classes: Classes,
    pub needs: Need,
    /// A class that the visa must list.
    pub visa_class: Option<String>,
    /// None: as the table's validity rows say.
    pub validity: Option<Validity>,
    pub readmission: Option<Readmission>,
}

#[derive(Debug, Clone)]
pub(super) struct ValidityRule {
    pub citation: Citation,
    pub period: Period,
    pub nationalities: Countries,
    pub classes: Classes,
    pub validity: Validity,
}
