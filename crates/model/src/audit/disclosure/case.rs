//! A disclosure case (R28, F64), for a record that no agreement covers. One person submits the recipient's need,
//! intended use and authority in writing, and another determines the condition that permits it. An approved case can be
//! used once.

use serde::{Deserialize, Serialize};

use crate::access::people::agency::check_text;
use crate::audit::disclosure::{Basis, Inquiry, Recipient};
use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::{AgencyId, RecordId, RequestId};
use crate::base::limits::{AUTHORITY_CHARS_MAX, DISCLOSURE_CASE_VALID_MS};
use crate::base::time::UnixMillis;
use crate::crypto::sealed::Sealed;
use crate::records::record::Stamp;

crate::coded! {
    /// The stage of a case.
    pub enum CaseStage {
        1 "requested" => Requested,
        2 "approved" => Approved,
        3 "refused" => Refused,
        4 "used" => Used,
    }
}

/// The decision on a case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseDecision {
    pub by: Stamp,
    /// The decider's agency, which thereby consents to the disclosure of its own records (F65).
    pub agency: AgencyId,
    /// The condition that permits the disclosure. `None` if the case was refused.
    pub basis: Option<Basis>,
}

/// The disclosure that a case was used for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseUse {
    pub by: Stamp,
    /// The version of the record that was disclosed.
    pub record_version: u64,
}

/// A case as it is stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisclosureCase {
    pub id: RecordId,
    /// The one record that it is about.
    pub record: RecordId,
    pub requested: Stamp,
    pub decided: Option<CaseDecision>,
    pub used: Option<CaseUse>,
    /// The [`CaseText`].
    pub text: Sealed,
    pub version: u64,
}

impl Stored for DisclosureCase {
    const TAG: u16 = 90;
    const VERSION: u8 = 1;
}

/// The names and reasons in a case. They are encrypted before being proposed to the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseText {
    pub inquiry: Inquiry,
    pub to: Recipient,
    /// What information is needed.
    pub need: String,
    /// What it is to be used for.
    pub intended_use: String,
    /// By which authority the recipient may have it.
    pub authority: String,
}

impl Stored for CaseText {
    const TAG: u16 = 92;
    const VERSION: u8 = 1;
}

impl CaseText {
    /// Checks every field (F64: all three are stated in writing).
    pub fn validate(&self) -> Result<(), Invalid> {
        self.to.validate().map_err(|error| error.within("to"))?;
        let stated = [("need", &self.need), ("intended_use", &self.intended_use), ("authority", &self.authority)];
        stated.into_iter().try_for_each(|(field, text)| check_text(field, text, AUTHORITY_CHARS_MAX))
    }
}

impl DisclosureCase {
    /// The id of the case that a request creates.
    pub fn id_of(request: RequestId) -> RecordId {
        RecordId::of_object("disclosure-case", &request.to_string())
    }

    /// The current stage.
    pub fn stage(&self) -> CaseStage {
        match (&self.used, &self.decided) {
            (Some(_), _) => CaseStage::Used,
            (None, Some(CaseDecision { basis: Some(_), .. })) => CaseStage::Approved,
            (None, Some(_)) => CaseStage::Refused,
            (None, None) => CaseStage::Requested,
        }
    }

    /// Whether it permits the disclosure at `now`: approved, unused and not expired (R28).
    pub fn is_open(&self, now: UnixMillis) -> bool {
        let approved = self.decided.as_ref().filter(|_| self.stage() == CaseStage::Approved);
        approved.is_some_and(|decision| now.since(decision.by.at) < DISCLOSURE_CASE_VALID_MS)
    }

    /// Whether the owner of its record has agreed that it is passed on (F65).
    pub fn owner_approves(&self, owner: &AgencyId) -> bool {
        self.decided.as_ref().is_some_and(|decision| decision.basis.is_some() && decision.agency == *owner)
    }
}
