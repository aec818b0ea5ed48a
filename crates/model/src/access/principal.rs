//! The facts that authorisation uses about a caller: their profile, agency and agreements, read at one applied index of
//! the directory. Dates are compared with the time of each decision, so an expiry between two requests affects the
//! second.

use std::collections::BTreeSet;

use crate::access::function::Function;
use crate::base::ids::{AgencyId, PortId, UserId};
use crate::base::time::UnixMillis;
pub use crate::records::labels::ClassId;
use crate::records::record::Dataset;

crate::coded! {
    /// The five categories of users (F35, R09).
    pub enum Category {
        1 "general" => General,
        2 "supervisor" => Supervisor,
        3 "control-officer" => ControlOfficer,
        4 "maintenance" => Maintenance,
        5 "security-administrator" => SecurityAdministrator,
    }
}

crate::coded! {
    /// Kinds of background investigation (F15, F16).
    pub enum BackgroundKind {
        /// Type 1: valid for 10 years. Other agencies' data needs a grant from its owner.
        1 "anaci" => Anaci,
        /// Type 2: valid for 5 years.
        2 "bi" => Full,
    }
}

/// A caller, as seen by authorisation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Principal {
    pub user: UserId,
    pub agency: AgencyId,
    pub category: Category,
    /// The versions of the profile and agreements that a decision is based on.
    pub profile_version: u64,
    pub agreement_version: u64,
    /// The account's revocation epoch. A group that has received this epoch as its minimum (a floor) refuses decisions
    /// based on a lower one.
    pub epoch: u64,

    /// Closed, lapsed, suspended or not yet approved accounts are not active (R23).
    pub active: bool,
    /// The kind and expiry (R02) of the caller's background investigation. `None` unless it is adjudicated and the
    /// Office of Professional Responsibility has placed no hold on the account (R01).
    pub background: Option<(BackgroundKind, UnixMillis)>,
    /// When the course expires (R04).
    pub course_until: Option<UnixMillis>,
    /// A national, or a foreign service national (R05).
    pub national: bool,
    pub foreign_service_national: bool,
    /// When the account's certification expires (R07).
    pub certified_until: Option<UnixMillis>,
    /// When the NCIC certification expires. Only holders of NCIC functions need it (R10).
    pub ncic_until: Option<UnixMillis>,
    /// For an external agency, the scope of the agreements in force (R06). `None` if no agreement is needed.
    pub agreement: Option<AgreementScope>,

    /// The functions of the caller's roles (R11).
    pub functions: BTreeSet<Function>,
    /// Temporarily assigned functions, each with its inclusive start and exclusive end (R12).
    pub transactions: Vec<(Function, UnixMillis, UnixMillis)>,
    /// The stations where the caller works (R14).
    pub stations: BTreeSet<PortId>,

    /// The datasets that the caller may see (F79).
    pub datasets: BTreeSet<Dataset>,
    /// The caller's classes: their agency's own, and those from memoranda currently in force (R17).
    pub classes: BTreeSet<ClassId>,
    /// Whether the caller may see other agencies' level 1 records.
    pub level_one: bool,
}

impl Principal {
    /// A caller in the department without any function, station, dataset or class. Tests and benchmarks extend it with
    /// `..`; production code sets every field explicitly.
    pub fn of_nothing(user: UserId, agency: AgencyId) -> Self {
        Self {
            user,
            agency,
            category: Category::General,
            profile_version: 1,
            agreement_version: 0,
            epoch: 0,
            active: true,
            background: None,
            course_until: None,
            national: true,
            foreign_service_national: false,
            certified_until: None,
            ncic_until: None,
            agreement: None,
            functions: BTreeSet::new(),
            transactions: Vec::new(),
            stations: BTreeSet::new(),
            datasets: BTreeSet::new(),
            classes: BTreeSet::new(),
            level_one: false,
        }
    }
}

/// The combined scope of an agency's agreements in force.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AgreementScope {
    /// The earliest time at which one of the agreements that grant the access ends or needs review. `None` if none is
    /// in force.
    pub until: Option<UnixMillis>,
    pub functions: BTreeSet<Function>,
    pub datasets: BTreeSet<Dataset>,
    /// Whether the data may be redisseminated (R27).
    pub redissemination: bool,
}

impl Principal {
    /// Whether the caller holds a function through a role or an active temporary assignment.
    pub fn holds(&self, function: Function, now: UnixMillis) -> bool {
        self.functions.contains(&function) || self.transaction(function, now).is_some()
    }

    /// The inclusive start and exclusive end of an active temporary assignment of a function.
    pub fn transaction(&self, function: Function, now: UnixMillis) -> Option<(UnixMillis, UnixMillis)> {
        let is_active = |(assigned, from, to): &&(Function, UnixMillis, UnixMillis)| {
            *assigned == function && *from <= now && now < *to
        };
        self.transactions.iter().find(is_active).map(|(_, from, to)| (*from, *to))
    }

    /// Whether the caller holds a function that needs the NCIC certification, even through an inactive assignment.
    pub fn is_ncic_holder(&self) -> bool {
        let functions = self.functions.iter().chain(self.transactions.iter().map(|(function, ..)| function));
        functions.copied().any(Function::needs_ncic)
    }
}
