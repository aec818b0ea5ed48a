//! Whether a visa or an authorisation can be used on a day.

use super::{Fault, Paper, PaperKind, PaperStatus, Traveller};
use crate::identity::number::normalise_number;
use crate::records::travel_document::TravelDocumentKind;

impl PaperStatus {
    /// Whether the issuer has withdrawn or refused it, or it is reported missing.
    pub fn is_adverse(self) -> bool {
        matches!(self, Self::Revoked | Self::Denied | Self::Lost | Self::Stolen)
    }
}

impl Fault {
    pub(super) fn is_adverse(self) -> bool {
        matches!(self, Self::Status(status) if status.is_adverse())
    }
}

impl Paper {
    /// Why the paper cannot be used, or None if only its class remains to be checked. A visa stays valid when its
    /// holder gets a new passport; an authorisation is tied to the passport that it was issued for.
    pub(super) fn fault(&self, kind: PaperKind, traveller: &Traveller) -> Option<Fault> {
        let is_shown = |number: &String| {
            let mut passports = traveller.documents.iter().filter(|it| it.kind == TravelDocumentKind::Passport);
            passports.any(|it| normalise_number(&it.number) == normalise_number(number))
        };
        match self.status {
            status if status.is_adverse() => Some(Fault::Status(status)),
            _ if self.until.is_some_and(|last| last < traveller.day) => Some(Fault::Status(PaperStatus::Expired)),
            _ if self.from.is_some_and(|first| traveller.day < first) => Some(Fault::NotYetValid),
            _ if kind == PaperKind::Authorisation && !self.passport.as_ref().is_none_or(is_shown) => {
                Some(Fault::OtherPassport)
            }
            PaperStatus::Valid => None,
            status => Some(Fault::Status(status)),
        }
    }

    /// Whether this paper's adverse status also invalidates `other`. It does if both have the same number, or if they
    /// are authorisations and this one is not known to be the older.
    pub(super) fn cancels(&self, other: &Self, kind: PaperKind) -> bool {
        let is_older = self.from.zip(other.from).is_some_and(|(this, other)| this < other);
        self.status.is_adverse()
            && (normalise_number(&self.number) == normalise_number(&other.number)
                || (kind == PaperKind::Authorisation && !is_older))
    }
}
