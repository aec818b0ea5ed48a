//! Findings that come from neither a lookout nor a document, and what each means for the verdict.

use super::State;
use crate::screening::primary::Referral;

crate::coded! {
    /// What partners, the manifest or earlier crossings add, the most severe first.
    #[non_exhaustive]
    pub enum Flag {
        1 "partner-armed-and-dangerous" => PartnerArmed,
        2 "partner-hit" => PartnerHit,
        /// An officer denied boarding for this very journey.
        3 "boarding-denied" => BoardingDenied,
        4 "partner-unchecked" => PartnerUnchecked,
        5 "partner-pending" => PartnerPending,
        /// A safety warning on a partner's record that refers nobody.
        6 "partner-safety-warning" => PartnerWarning,
        /// A safety warning on the traveller's manifest entry, which may have other names and documents.
        11 "manifest-safety-warning" => ManifestWarning,
        7 "open-inspection" => OpenInspection,
        8 "recent-refusal" => RecentRefusal,
        /// The traveller's manifest entry is not cleared to board.
        9 "manifest-alert" => ManifestAlert,
        10 "partner-information" => PartnerInformation,
    }
}

impl Flag {
    /// The flag for a partner's record.
    pub fn of_partner_hit(refers: bool, is_dangerous: bool) -> Self {
        match (refers, is_dangerous) {
            (true, true) => Self::PartnerArmed,
            (true, false) => Self::PartnerHit,
            (false, true) => Self::PartnerWarning,
            (false, false) => Self::PartnerInformation,
        }
    }

    /// The most lenient state that a verdict with this flag can have.
    pub fn state(self) -> State {
        match self {
            Self::PartnerArmed | Self::PartnerHit | Self::BoardingDenied => State::Refer,
            Self::PartnerUnchecked => State::AskAgain,
            Self::PartnerPending => State::Wait,
            Self::PartnerWarning | Self::ManifestWarning => State::Compare,
            Self::OpenInspection | Self::RecentRefusal | Self::ManifestAlert => State::Compare,
            Self::PartnerInformation => State::Go,
        }
    }

    /// The reason, as an officer reads it.
    pub fn line(self) -> &'static str {
        match self {
            Self::PartnerArmed => "A partner system reports a hit: armed and dangerous",
            Self::PartnerHit => "A partner system reports a hit",
            Self::BoardingDenied => "An officer denied boarding for this journey",
            Self::PartnerUnchecked => "No local reason to refer, but not all partners were checked",
            Self::PartnerPending => "No local reason to refer; partners have not answered yet",
            Self::PartnerWarning => "A partner system has a safety warning: take care, and compare the details",
            Self::ManifestWarning => {
                "The traveller's manifest entry has a safety warning: take care, and compare the details"
            }
            Self::OpenInspection => "An earlier referral to secondary is still open",
            Self::RecentRefusal => "Entry was refused within the last 30 days",
            Self::ManifestAlert => "The traveller's manifest entry was not cleared to board",
            Self::PartnerInformation => "A partner system has information, which is no reason to refer",
        }
    }

    /// Whether it comes from partners.
    pub fn is_from_partner(self) -> bool {
        !matches!(
            self,
            Self::BoardingDenied
                | Self::OpenInspection
                | Self::RecentRefusal
                | Self::ManifestAlert
                | Self::ManifestWarning
        )
    }

    /// Whether it says that a check is missing.
    pub fn is_gap(self) -> bool {
        matches!(self.state(), State::AskAgain | State::Wait)
    }

    pub(super) fn is_dangerous(self) -> bool {
        matches!(self, Self::PartnerArmed | Self::PartnerWarning | Self::ManifestWarning)
    }

    pub(super) fn referral(self) -> Option<Referral> {
        let to = if self == Self::BoardingDenied { Referral::Immigration } else { Referral::Other };
        (self.state() == State::Refer).then_some(to)
    }
}
