//! The warnings that a record states. None is derived from travel patterns or companions (F8).

use model::base::ids::PortId;
use model::identity::fields::{Document, DocumentState};
use model::records::case::{CaseState, Day};
use model::records::lookout::Action;
use model::records::subject::{Caution, Details};
use model::records::travel_document::DocumentStatus;

use super::seen::{Body, Seen};

/// Most severe first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Warning {
    ArmedAndDangerous,
    EscapeRisk,
    Medical,
    Lookout,
    StolenDocument,
    LostDocument,
    RevokedDocument,
    InvalidDocument,
    Overstay,
    OpenInspection,
}

impl Warning {
    pub fn code(self) -> &'static str {
        match self {
            Self::ArmedAndDangerous => "armed-and-dangerous",
            Self::EscapeRisk => "escape-risk",
            Self::Medical => "medical",
            Self::Lookout => "lookout",
            Self::StolenDocument => "stolen-document",
            Self::LostDocument => "lost-document",
            Self::RevokedDocument => "revoked-document",
            Self::InvalidDocument => "invalid-document",
            Self::Overstay => "overstay",
            Self::OpenInspection => "open-inspection",
        }
    }
}

fn reported(document: &Document) -> Option<Warning> {
    Some(match document.state? {
        DocumentState::Stolen => Warning::StolenDocument,
        DocumentState::Lost => Warning::LostDocument,
        DocumentState::Revoked => Warning::RevokedDocument,
        DocumentState::Invalid => Warning::InvalidDocument,
    })
}

/// `today` gives the date at a port.
pub fn warnings_of(seen: &Seen, today: impl Fn(&PortId) -> Day) -> Vec<Warning> {
    let mut warnings = Vec::new();
    match &seen.body {
        Body::Lookout(lookout) => {
            let is_on_primary = seen.header().life.primary.as_ref().is_some_and(|it| it.stage.is_on_primary());
            warnings.extend((lookout.action == Action::ArmedAndDangerous).then_some(Warning::ArmedAndDangerous));
            warnings.extend(is_on_primary.then_some(Warning::Lookout));
            warnings.extend(lookout.documents.iter().filter_map(reported));
        }
        Body::Subject(subject) => {
            if let Details::Person(person) = &subject.details {
                warnings.extend(person.cautions.iter().map(|caution| match caution {
                    Caution::ArmedAndDangerous => Warning::ArmedAndDangerous,
                    Caution::EscapeRisk => Warning::EscapeRisk,
                    Caution::Medical => Warning::Medical,
                }));
            }
            warnings.extend(subject.documents.iter().filter_map(reported));
        }
        Body::Document(document) => warnings.extend(match document.status {
            DocumentStatus::Valid => None,
            DocumentStatus::Stolen => Some(Warning::StolenDocument),
            DocumentStatus::Lost => Some(Warning::LostDocument),
            DocumentStatus::Revoked => Some(Warning::RevokedDocument),
        }),
        Body::Case(case) => {
            let state = case.state(today(&case.case.port));
            warnings.extend((state == CaseState::Overstay).then_some(Warning::Overstay));
            warnings.extend((case.inspection().is_some() && state.is_open()).then_some(Warning::OpenInspection));
        }
        Body::Crossing(_) | Body::Entry(_) => {}
    }
    warnings
}
