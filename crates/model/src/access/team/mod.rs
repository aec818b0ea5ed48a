//! Built-in roles, administrators and the small-team profile (decision 109).

mod roles;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use roles::BuiltInRole;

use crate::access::function::Function;
use crate::access::people::AssignRight;
use crate::access::principal::{Category, Principal};
use crate::base::codec::Stored;
use crate::base::ids::{AgencyId, RecordId, Token, UserId};
use crate::base::time::UnixMillis;
use crate::records::record::{Dataset, Stamp};

/// The account under which an installation imports lists unattended.
pub const REFRESH_USER: &str = "list-refresh";

/// The account under which the Kubernetes controller manages nodes and renews certificates.
#[doc(hidden)]
pub const CONTROLLER_USER: &str = "cluster-controller";

/// The built-in accounts that no person signs in to. They lapse like any other, so `status` warns ahead.
#[doc(hidden)]
pub const SERVICE_USERS: [&str; 2] = [REFRESH_USER, CONTROLLER_USER];

/// What nodes tell the holder of a closed account.
pub const CLOSED: &str = "this account is closed for good; use another";

/// The cluster's administrators and its profile. From feature level 13.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Team {
    /// A listed user is an administrator only while they are a national control officer of the operating agency.
    pub administrators: BTreeSet<UserId>,
    pub small_team: bool,
    /// The second signer of the last change of profile.
    pub switched: Option<Stamp>,
    pub version: u64,
}

impl Stored for Team {
    const TAG: u16 = 213;
    const VERSION: u8 = 1;
}

impl Team {
    /// Its id in the audit log.
    pub fn object() -> RecordId {
        RecordId::of_object("team", "")
    }
}

/// The first person's consent to a change that needs two people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consent {
    /// A digest of what was agreed to.
    pub content: Token,
    pub given: Stamp,
}

impl Stored for Consent {
    const TAG: u16 = 214;
    const VERSION: u8 = 1;
}

/// The rights to assign every function over every dataset in an agency.
pub fn every_right(agency: &AgencyId) -> BTreeSet<AssignRight> {
    let mut rights = BTreeSet::new();
    for &function in Function::ALL {
        rights.extend(Dataset::ALL.iter().map(|&dataset| AssignRight { function, agency: agency.clone(), dataset }));
    }
    rights
}

/// The facts that the access policies get about an administrator who uses a function under the small-team profile. None
/// if the usual facts apply. The profile changes facts instead of policies, so it also works with a cluster's own
/// policies.
pub fn under_profile(administrator: &Principal, function: Function) -> Option<Principal> {
    let acting_as = |category| Principal { category, ..administrator.clone() };
    match function {
        Function::LookoutApprove => Some(acting_as(Category::Supervisor)),
        Function::FindingsRead => Some(acting_as(Category::SecurityAdministrator)),
        // The directory accepts only two changes from a lapsed administrator: the renewal and the reinstatement of
        // another administrator.
        Function::UserView | Function::UserCertify | Function::StandingRecord | Function::UserReinstate => {
            Some(without_lapses(administrator))
        }
        _ => None,
    }
}

/// The same person as if their courses and yearly certification were current.
pub fn without_lapses(principal: &Principal) -> Principal {
    let until = Some(UnixMillis(u64::MAX));
    Principal { course_until: until, certified_until: until, ncic_until: until, ..principal.clone() }
}

/// When the first of a person's investigation, courses and certification ends.
pub fn renew_by(principal: &Principal) -> Option<UnixMillis> {
    let ncic = principal.ncic_until.filter(|_| principal.is_ncic_holder());
    let background = principal.background.map(|(_, until)| until);
    [background, principal.course_until, principal.certified_until, ncic].into_iter().flatten().min()
}
