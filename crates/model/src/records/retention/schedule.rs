//! The retention schedule: a term for each class of record, which an owning agency can override.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::Basis;
use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::AgencyId;
use crate::base::known_bugs::{KnownBug, planted};
use crate::records::case::Day;
use crate::records::record::{RecordHeader, Stamp};
use crate::records::travel_document::paper::{APPLICATIONS, is_application};

const YEARS_MAX: u8 = 200;
/// The maximum days of a term. It is less than a year, so that terms compare by years first.
const DAYS_MAX: u16 = 364;
/// The built-in term of travel authorisations and waivers.
const APPLICATION_TERM: Term = Term { years: 15, days: 0 };

crate::coded! {
    /// Records that share a term and the date that it is counted from.
    pub enum Class {
        1 "lookout" => Lookout,
        2 "subject" => Subject,
        /// A crossing by a US citizen or lawful permanent resident.
        3 "crossing-resident" => CrossingResident,
        4 "crossing-other" => CrossingOther,
        5 "i94" => I94,
        6 "seizure" => Seizure,
        /// A seizure whose statute of limitations expired before it was closed.
        7 "seizure-lapsed" => SeizureLapsed,
        8 "case" => Case,
        9 "travel-document" => TravelDocument,
        10 "enhanced-document" => EnhancedDocument,
        11 "manifest" => Manifest,
        /// An account, with its personnel file and training records.
        12 "account" => Account,
        /// Payloads of audit events. They are erased by destroying their encryption key, not by a purge.
        13 "audit" => Audit,
    }
}

impl Class {
    /// Parses the code in a field.
    pub fn read(field: &str, code: &str) -> Result<Self, Invalid> {
        Self::from_code(code).ok_or_else(|| {
            let codes: Vec<&str> = Self::ALL.iter().map(|class| class.code()).collect();
            Invalid::new(field, format!("must be one of {}", codes.join(", ")))
        })
    }

    /// The term in section 5.1 of the TECS Platform's privacy impact assessment.
    pub fn built_in(self) -> Term {
        let years = match self {
            Self::Lookout | Self::Subject | Self::CrossingOther | Self::I94 | Self::Case | Self::Account => 75,
            Self::Audit => 25,
            Self::CrossingResident => 15,
            Self::Seizure => 5,
            Self::SeizureLapsed => 2,
            Self::Manifest => 1,
            Self::TravelDocument => 100,
            Self::EnhancedDocument => 0,
        };
        Term { years, days: 0 }
    }

    /// The date that its term is counted from, in words.
    pub fn counted_from(self) -> &'static str {
        match self {
            Self::Lookout => "last edit, or delisting",
            Self::Subject | Self::Case => "last edit",
            Self::CrossingResident | Self::CrossingOther => "the crossing",
            Self::Account => "closing of the account",
            Self::Audit => "end of the event's month",
            Self::I94 => "date recorded",
            Self::Manifest => "receipt",
            Self::Seizure => "closing of the matter",
            Self::SeizureLapsed => "expiry of the limitation",
            Self::TravelDocument => "date of issue",
            Self::EnhancedDocument => "expiry of the document",
        }
    }
}

/// How long a record is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Term {
    pub years: u8,
    pub days: u16,
}

impl Term {
    /// The last day of a term that is counted from a day.
    pub fn last_day(self, from: Day) -> Day {
        Day::of(from.start().years_later(self.years)).plus(self.days.into())
    }

    fn due(self, from: Day) -> Day {
        if planted(KnownBug::PurgeTooEarly) { self.last_day(from) } else { self.last_day(from).plus(1) }
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}y {}d", self.years, self.days)
    }
}

/// One line of a schedule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rule {
    pub class: Class,
    /// None: every agency without a rule of its own.
    pub owner: Option<AgencyId>,
    pub term: Term,
}

/// Whether a line of a schedule is the one for travel authorisations and waivers. No variant can be added to [`Class`],
/// so that line is stored as a travel document rule with the reserved owner `APPLICATIONS`.
fn is_of_applications(class: Class, owner: Option<&AgencyId>) -> bool {
    class == Class::TravelDocument && owner.is_some_and(|it| it.as_str() == APPLICATIONS)
}

impl Rule {
    /// The agency that the rule applies to, which must exist. None for the default rule and for the reserved owner
    /// `APPLICATIONS`.
    pub(crate) fn agency(&self) -> Option<&AgencyId> {
        self.owner.as_ref().filter(|owner| !is_of_applications(self.class, Some(*owner)))
    }

    /// Parses the fields of a request.
    pub fn read(class: &str, owner: &str, years: u32, days: u32) -> Result<Self, Invalid> {
        let years = u8::try_from(years).ok().filter(|years| *years <= YEARS_MAX);
        let days = u16::try_from(days).ok().filter(|days| *days <= DAYS_MAX);
        let term = Term {
            years: years.ok_or_else(|| Invalid::new("years", format!("must be 0 to {YEARS_MAX}")))?,
            days: days.ok_or_else(|| Invalid::new("days", format!("must be 0 to {DAYS_MAX}")))?,
        };
        let owner = (!owner.is_empty()).then(|| AgencyId::new(owner)).transpose();
        let owner = owner.map_err(|error| Invalid::new("owner", error.reason))?;
        Ok(Self { class: Class::read("class", class)?, owner, term })
    }

    /// Checks the limits of the audit term. Verifiers report a payload that vanishes before the built-in term as tampering.
    pub fn validate(&self) -> Result<(), Invalid> {
        let least = self.class.built_in();
        match self.class {
            Class::Audit if self.owner.is_some() => {
                Err(Invalid::new("owner", "all agencies share one audit term".into()))
            }
            Class::Audit if self.term < least => {
                Err(Invalid::new("years", format!("must be at least {} for the audit log", least.years)))
            }
            _ => Ok(()),
        }
    }
}

/// A shorter term that awaits a second person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposedTerm {
    pub rule: Rule,
    pub proposed: Stamp,
}

impl Stored for ProposedTerm {
    const TAG: u16 = 191;
    const VERSION: u8 = 1;
}

/// One version of the schedule.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    pub version: u64,
    pub terms: BTreeMap<(Class, Option<AgencyId>), Term>,
    /// The one or two people who set it.
    pub set: Vec<Stamp>,
}

impl Stored for Schedule {
    const TAG: u16 = 190;
    const VERSION: u8 = 1;
}

impl Default for Schedule {
    fn default() -> Self {
        let terms = Class::ALL.iter().map(|class| ((*class, None), class.built_in())).collect();
        Self { version: 1, terms, set: Vec::new() }
    }
}

impl Schedule {
    /// The term for an agency's records of a class.
    pub fn term(&self, class: Class, owner: Option<&AgencyId>) -> Term {
        let owners_term = self.terms.get(&(class, owner.cloned()));
        if is_of_applications(class, owner) {
            return owners_term.copied().unwrap_or(APPLICATION_TERM);
        }
        owners_term.or_else(|| self.terms.get(&(class, None))).copied().unwrap_or(class.built_in())
    }

    /// The first day on which a record may be purged.
    pub fn due(&self, basis: Basis, owner: &AgencyId) -> Day {
        self.term(basis.class, Some(owner)).due(basis.from)
    }

    /// Like [`Self::due`], with the owner taken from a record's header. Travel authorisations and waivers have one term
    /// of their own, whoever owns them.
    #[doc(hidden)]
    pub fn due_of(&self, basis: Basis, header: &RecordHeader) -> Day {
        let applications = if is_application(header) { AgencyId::new(APPLICATIONS).ok() } else { None };
        self.due(basis, applications.as_ref().unwrap_or(&header.owner))
    }

    /// The earliest start day for which no agency's record of a class is due on the day `on`.
    pub(crate) fn first_start_not_due(&self, class: Class, on: Day) -> Day {
        let terms = self.terms.iter().filter(|((of, _), _)| *of == class).map(|(_, term)| *term);
        first_start_not_due(terms.fold(self.term(class, None), Term::min), on)
    }

    /// The earliest start day for which no travel authorisation or waiver is due on the day `on`.
    pub(crate) fn first_application_not_due(&self, on: Day) -> Day {
        first_start_not_due(self.term(Class::TravelDocument, AgencyId::new(APPLICATIONS).ok().as_ref()), on)
    }
}

fn first_start_not_due(term: Term, on: Day) -> Day {
    let (mut low, mut high) = (0_u32, on.plus(1).0);
    while low < high {
        let middle = low.midpoint(high);
        if term.due(Day(middle)) <= on { low = middle + 1 } else { high = middle }
    }
    Day(low)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn applications_do_not_follow_the_term_of_other_documents() {
        let (mut schedule, owner) = (Schedule::default(), AgencyId::new(APPLICATIONS).expect("a code"));
        let years = |schedule: &Schedule| [Some(&owner), None].map(|it| schedule.term(Class::TravelDocument, it).years);
        schedule.terms.insert((Class::TravelDocument, None), Term { years: 2, days: 0 });
        assert_eq!(years(&schedule), [15, 2]);
        schedule.terms.insert((Class::TravelDocument, Some(owner.clone())), Term { years: 3, days: 0 });
        assert_eq!(years(&schedule), [3, 2]);
    }
}
