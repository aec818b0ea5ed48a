//! The warnings that a record states. None is derived from travel patterns or companions (F8).

use model::base::ids::PortId;
use model::identity::fields::{Document, DocumentState};
use model::records::case::{CaseState, Day, MatchVerdict};
use model::records::lookout::Action;
use model::records::subject::{Caution, Details};
use model::records::travel_document::DocumentStatus;
use node_core::gate::Admitted;
use node_core::services::cases::summary::is_open_at_callers_port;
use node_core::services::cases::visibility::SeenCase;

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

/// Whether an inspection shows the reader a safety warning that is not a companion's. The warning stays in the case
/// after all matches behind it are rejected, but is then no longer shown for the person. A warning with no known match
/// behind it is always shown.
fn warns_of_arms(seen: &SeenCase, reader: &Admitted) -> bool {
    let is_shown = !seen.result_only && is_open_at_callers_port(reader, &seen.case);
    let code = Warning::ArmedAndDangerous.code();
    let is_stated = seen.inspection().is_some_and(|it| it.safety.iter().any(|stated| stated == code));
    let lookout_matches = seen.case.matches.iter().filter(|it| matches!(it.hit, Some((Action::ArmedAndDangerous, _))));
    let of_partners = seen.annex.partner_hits.iter().filter(|it| it.dangerous);
    let verdicts = Vec::from_iter(lookout_matches.map(|it| it.verdict).chain(of_partners.map(|it| it.verdict)));
    is_shown && is_stated && (verdicts.is_empty() || verdicts.iter().any(|it| *it != MatchVerdict::Rejected))
}

/// `today` gives the date at a port.
pub fn warnings_of(seen: &Seen, reader: &Admitted, today: impl Fn(&PortId) -> Day) -> Vec<Warning> {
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
            if case.inspection().is_some() && state.is_open() {
                warnings.push(Warning::OpenInspection);
                warnings.extend(warns_of_arms(case, reader).then_some(Warning::ArmedAndDangerous));
            }
        }
        Body::Crossing(_) | Body::Entry(_) => {}
    }
    warnings
}
