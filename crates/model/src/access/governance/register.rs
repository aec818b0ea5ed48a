//! The register: versioned items that govern access.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Control, Course};
use crate::access::function::Function;
use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::{AgencyId, AgreementId, RecordId, UserId, check_code};
use crate::base::limits::AUTHORITY_CHARS_MAX;
use crate::base::text::{bounded, text};
use crate::base::time::UnixMillis;
use crate::records::record::{Dataset, Stamp};

/// The maximum number of agencies that can be loaded at once.
pub const AGENCIES_LOADED_MAX: usize = 100;
/// The maximum number of open grand jury matters of one agency.
pub const MATTERS_MAX: usize = 1_000;
const MATTER_USERS_MAX: usize = 100;
const NAME_CHARS_MAX: usize = 200;

crate::coded! {
    /// A section of the register, which holds the items of one type.
    pub enum Section {
        1 "controls" => Controls,
        2 "positions" => Positions,
        3 "courses" => Courses,
        4 "agencies" => Agencies,
        5 "charters" => Charters,
        6 "matters" => Matters,
        7 "transfers" => Transfers,
    }
}

impl Section {
    /// The function (permission) that a user needs to change the section.
    pub fn writer(self) -> Function {
        match self {
            Self::Controls | Self::Positions => Function::AccessPolicies,
            Self::Courses => Function::StandingRecord,
            Self::Agencies => Function::AgencyAdministration,
            Self::Charters => Function::AgreementDraft,
            Self::Matters => Function::MemorandumAccept,
            Self::Transfers => Function::DisclosureApprove,
        }
    }

    /// The function that a user needs to list the section.
    pub fn reader(self) -> Function {
        match self {
            Self::Matters => Function::MemorandumAccept,
            Self::Transfers => Function::DisclosureRead,
            Self::Controls | Self::Positions | Self::Courses | Self::Agencies | Self::Charters => Function::UserView,
        }
    }

    /// The key of an item that belongs to the whole cluster.
    pub fn key(self, name: &str) -> ItemKey {
        ItemKey { section: self, agency: None, name: name.into() }
    }

    /// The key of an item that belongs to an agency.
    pub fn key_of(self, agency: &AgencyId, name: &str) -> ItemKey {
        ItemKey { agency: Some(agency.clone()), ..self.key(name) }
    }
}

/// Identifies an item. One with an agency is visible only to that agency and the operator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ItemKey {
    pub section: Section,
    pub agency: Option<AgencyId>,
    pub name: String,
}

impl ItemKey {
    /// Its key in the table.
    pub fn row(&self) -> (u16, String, String) {
        (self.section.number(), self.agency.as_ref().map(ToString::to_string).unwrap_or_default(), self.name.clone())
    }

    /// Its id in the audit log.
    pub fn object(&self) -> RecordId {
        let (section, agency, name) = self.row();
        RecordId::of_object("register", &format!("{section} {agency} {name}"))
    }
}

/// A job position: the most that its holders may use, whatever they are granted (F39).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    pub code: String,
    pub title: String,
    pub functions: BTreeSet<Function>,
    pub datasets: BTreeSet<Dataset>,
}

crate::coded! {
    /// Kinds of agency. A component is part of the Department of Homeland Security; all other kinds are outside it.
    pub enum AgencyKind {
        1 "component" => Component,
        2 "federal" => Federal,
        3 "state" => State,
        4 "local" => Local,
        5 "tribal" => Tribal,
        6 "foreign" => Foreign,
        7 "private" => Private,
    }
}

impl AgencyKind {
    /// Whether it gets data only through ICE (F21).
    pub fn is_indirect(self) -> bool {
        matches!(self, Self::Local | Self::Tribal)
    }
}

/// An agency with its kind (F67).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListedAgency {
    pub id: AgencyId,
    pub name: String,
    pub kind: AgencyKind,
}

/// Why an agreement gives access (F77).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Charter {
    pub agency: AgencyId,
    pub agreement: AgreementId,
    pub reason: String,
    pub scope: String,
    pub purpose: String,
    /// The offices that concurred.
    pub concurrences: String,
}

/// A grand jury matter, with the users who may see its material (F13).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Matter {
    pub agency: AgencyId,
    pub code: String,
    pub users: BTreeSet<UserId>,
}

/// One agency's written authority for another to pass records on (F65).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfer {
    pub grantor: AgencyId,
    pub sender: AgencyId,
    /// The receiving agency, as disclosures name it. For printouts and downloads it is the sender.
    pub recipient: String,
    /// The record that may be passed on; None means any record.
    pub record: Option<RecordId>,
    /// The letter or order.
    pub reference: String,
    pub until: UnixMillis,
}

impl Transfer {
    /// The key of an authority. The recipient's name is compared case-insensitively.
    pub fn key(grantor: &AgencyId, sender: &AgencyId, recipient: &str, record: Option<RecordId>) -> ItemKey {
        let record = record.map_or("any".into(), |id| id.to_string());
        Section::Transfers.key_of(grantor, &format!("{sender} {record} {}", recipient.trim().to_ascii_uppercase()))
    }
}

crate::numbered! {
    /// An item of the register.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Item {
        1 => Controls(BTreeSet<Control>),
        2 => Position(Position),
        3 => Course(Course),
        4 => Agency(ListedAgency),
        5 => Charter(Charter),
        6 => Matter(Matter),
        7 => Transfer(Transfer),
    }
}

impl Item {
    /// Its key.
    pub fn key(&self) -> ItemKey {
        match self {
            Self::Controls(_) => Section::Controls.key("cluster"),
            Self::Position(it) => Section::Positions.key(&it.code),
            Self::Course(it) => Section::Courses.key(it.kind.code()),
            Self::Agency(it) => Section::Agencies.key(it.id.as_str()),
            Self::Charter(it) => Section::Charters.key_of(&it.agency, it.agreement.as_str()),
            Self::Matter(it) => Section::Matters.key_of(&it.agency, &it.code),
            Self::Transfer(it) => Transfer::key(&it.grantor, &it.sender, &it.recipient, it.record),
        }
    }

    /// Checks every field.
    pub fn validate(&self) -> Result<(), Invalid> {
        let name = |field: &str, value: &str| text(field, value, NAME_CHARS_MAX, true);
        let non_empty = |field: &str, count: usize| match count {
            0 => Err(Invalid::new(field, "is empty; name at least one".into())),
            _ => Ok(()),
        };
        match self {
            Self::Controls(_) => Ok(()),
            Self::Position(it) => {
                check_code("code", &it.code)?;
                name("title", &it.title)?;
                non_empty("functions", it.functions.len())?;
                non_empty("datasets", it.datasets.len())
            }
            Self::Course(it) => it.validate(),
            Self::Agency(it) => name("name", &it.name),
            Self::Charter(Charter { reason, scope, purpose, concurrences, .. }) => {
                let texts =
                    [("reason", reason), ("scope", scope), ("purpose", purpose), ("concurrences", concurrences)];
                texts.into_iter().try_for_each(|(field, value)| text(field, value, AUTHORITY_CHARS_MAX, false))
            }
            Self::Matter(it) => {
                check_code("code", &it.code)?;
                non_empty("users", it.users.len())?;
                bounded("users", it.users.len(), MATTER_USERS_MAX)
            }
            Self::Transfer(it) => name("recipient", &it.recipient).and(name("reference", &it.reference)),
        }
    }
}

/// An item as it is stored. The audit log has its earlier versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub item: Item,
    pub put: Stamp,
    /// The agency of the user who put it.
    pub put_for: AgencyId,
    pub version: u64,
}

impl Stored for Entry {
    const TAG: u16 = 210;
    const VERSION: u8 = 1;
}
