//! Grounds: findings that refer a traveller or inform the officer. Each names its cause, its subject and its lookout,
//! so that it can be hidden from readers who may not see that lookout. [`Cause::rule`] says what each cause leads to.

use std::fmt;
use std::str::FromStr;

use crate::base::error::Invalid;
use crate::base::ids::RecordId;
use crate::identity::fields::DocumentState;
use crate::records::lookout::Action;
use crate::records::travel_document::StandingState;
use crate::screening::screen::Hit;

crate::coded! {
    /// Where a traveller is referred to.
    pub enum Referral {
        1 "customs" => Customs,
        2 "immigration" => Immigration,
        3 "agriculture" => Agriculture,
        4 "other" => Other,
    }
}

crate::coded! {
    /// The cause of a referral or notice, most severe first.
    pub enum Cause {
        1 "armed-and-dangerous" => ArmedAndDangerous,
        2 "document-stolen" => DocumentStolen,
        3 "document-revoked" => DocumentRevoked,
        4 "document-lost" => DocumentLost,
        5 "document-invalid" => DocumentInvalid,
        6 "document-of-another" => DocumentOfAnother,
        7 "for-customs" => ForCustoms,
        8 "for-immigration" => ForImmigration,
        9 "for-agriculture" => ForAgriculture,
        10 "lookout" => Lookout,
        11 "verify-visa" => VerifyVisa,
        12 "document-expired" => DocumentExpired,
        15 "possibly-armed-and-dangerous" => PossiblyArmed,
        16 "possible" => Possible,
        13 "information" => Information,
        14 "overridden" => Overridden,
    }
}

/// What a cause leads to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rule {
    /// `None` if the cause does not refer.
    pub referral: Option<Referral>,
    /// The reason, in the stored wording: see [`crate::base::wording`].
    pub line: &'static str,
    /// The code of an officer safety warning.
    pub safety: Option<&'static str>,
}

impl Cause {
    /// The cause of a match with a lookout's action.
    pub fn of(action: Action, is_possible: bool) -> Self {
        match action {
            Action::ArmedAndDangerous if is_possible => Self::PossiblyArmed,
            _ if is_possible => Self::Possible,
            Action::Refer => Self::Lookout,
            Action::ReferToCustoms => Self::ForCustoms,
            Action::ReferToImmigration => Self::ForImmigration,
            Action::ReferToAgriculture => Self::ForAgriculture,
            Action::ArmedAndDangerous => Self::ArmedAndDangerous,
            Action::VerifyVisa => Self::VerifyVisa,
            Action::InformationOnly => Self::Information,
        }
    }

    /// What this cause leads to. Old answers are reconstructed from these lines, so they must not change.
    pub const fn rule(self) -> Rule {
        use Referral::{Agriculture, Customs, Immigration, Other};
        let (referral, line) = match self {
            Self::ArmedAndDangerous => (Some(Other), "Armed and dangerous: keep your distance"),
            Self::DocumentStolen => (Some(Immigration), "The document is reported stolen"),
            Self::DocumentRevoked => (Some(Immigration), "The document is revoked"),
            Self::DocumentLost => (Some(Immigration), "The document is reported lost"),
            Self::DocumentInvalid => (Some(Immigration), "The document is reported invalid"),
            Self::DocumentOfAnother => (Some(Immigration), "The document was issued to somebody else"),
            Self::ForCustoms => (Some(Customs), "A lookout says to refer to customs"),
            Self::ForImmigration => (Some(Immigration), "A lookout says to refer to immigration"),
            Self::ForAgriculture => (Some(Agriculture), "A lookout says to refer to agriculture"),
            Self::Lookout => (Some(Other), "A lookout says to refer"),
            Self::VerifyVisa => (Some(Immigration), "The visa is to be verified"),
            Self::DocumentExpired => (Some(Immigration), "The document has expired"),
            Self::PossiblyArmed => {
                (None, "Possible match with an armed and dangerous person: take care, and compare the details")
            }
            Self::Possible => (None, "No hit, but a possible match: compare the details"),
            Self::Information => (None, "A lookout has information, and nobody is to be referred for it"),
            Self::Overridden => (None, "The one who is looked for is another person"),
        };
        let safety = match self {
            Self::ArmedAndDangerous | Self::PossiblyArmed => Some("armed-and-dangerous"),
            _ => None,
        };
        Rule { referral, line, safety }
    }
}

/// The position of the vehicle. Travellers are numbered from 1.
pub const VEHICLE: u16 = 0;

/// One finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ground {
    pub cause: Cause,
    /// The traveller's position, or [`VEHICLE`].
    pub whom: u16,
    /// The lookout that matched.
    pub record: Option<RecordId>,
}

impl fmt::Display for Ground {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.cause, self.whom)?;
        self.record.map_or(Ok(()), |record| write!(f, " {record}"))
    }
}

impl FromStr for Ground {
    type Err = Invalid;

    /// Reads what `Display` writes.
    fn from_str(text: &str) -> Result<Self, Invalid> {
        let bad = || Invalid::new("ground", "expected a cause, a place and the id of a record".into());
        let mut parts = text.split(' ');
        let cause = parts.next().and_then(Cause::from_code).ok_or_else(bad)?;
        let whom = parts.next().and_then(|position| position.parse().ok()).ok_or_else(bad)?;
        let record = parts.next().map(str::parse).transpose()?;
        if parts.next().is_some() { Err(bad()) } else { Ok(Self { cause, whom, record }) }
    }
}

/// The grounds of a query's hits. An overridden hit yields only [`Cause::Overridden`].
pub fn of_hits(whom: u16, hits: &[Hit]) -> Vec<Ground> {
    hits.iter().flat_map(|hit| causes(hit).map(move |cause| Ground { cause, whom, record: Some(hit.id) })).collect()
}

/// The one or two causes of a hit.
pub(super) fn causes(hit: &Hit) -> impl Iterator<Item = Cause> {
    if hit.overridden.is_some() {
        return std::iter::once(Cause::Overridden).chain(None);
    }
    let action = Cause::of(hit.action, hit.is_possible());
    let reported = hit.document_state.map(|state| match state {
        DocumentState::Lost => Cause::DocumentLost,
        DocumentState::Stolen => Cause::DocumentStolen,
        DocumentState::Revoked => Cause::DocumentRevoked,
        DocumentState::Invalid => Cause::DocumentInvalid,
    });
    std::iter::once(action).chain(reported)
}

/// The grounds of a document's status code. An unrecognised code counts as invalid.
pub fn of_document(whom: u16, state: &str, holder_differs: bool) -> Vec<Ground> {
    let cause = match StandingState::from_exact_code(state) {
        Some(StandingState::Valid | StandingState::Unknown) => None,
        Some(StandingState::Lost) => Some(Cause::DocumentLost),
        Some(StandingState::Stolen) => Some(Cause::DocumentStolen),
        Some(StandingState::Revoked) => Some(Cause::DocumentRevoked),
        Some(StandingState::Expired) => Some(Cause::DocumentExpired),
        None => (!state.is_empty()).then_some(Cause::DocumentInvalid),
    };
    let another = holder_differs.then_some(Cause::DocumentOfAnother);
    cause.into_iter().chain(another).map(|cause| Ground { cause, whom, record: None }).collect()
}
