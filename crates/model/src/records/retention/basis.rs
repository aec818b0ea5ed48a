//! The class of a record and the day that its term is counted from. Both are derived, so older records need no rewriting.

use serde::{Deserialize, Serialize};

use super::Class;
use crate::base::date::PartialDate;
use crate::base::time::UnixMillis;
use crate::records::case::i94::RESIDENT_CLASSES;
use crate::records::case::seizure::Dates;
use crate::records::case::{Case, Day, Details};
use crate::records::crossing::Crossing;
use crate::records::disposition::Disposition::{Admitted, CheckpointReleased, Departed};
use crate::records::life::Stage;
use crate::records::record::{RecordHeader, RecordKind, RecordState};
use crate::records::travel_document::{DocumentStatus, TravelDocument};

/// A lookout is kept this many days after it leaves primary inspection, so that the answers that an offline port gave
/// can still be checked against it.
const OFF_PRIMARY_DAYS: u32 = 7;
/// A seizure is kept at least this many days after its last change. Its dates are typed by one person, so a wrong year
/// must not make it due for purging at once.
const SEIZURE_REVIEW_DAYS: u32 = 90;

/// What a record's term depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Basis {
    pub class: Class,
    pub from: Day,
}

impl Basis {
    /// The basis as far as the header determines it. Where the class depends on the encrypted body, the class with the
    /// longer term is assumed. `None` for attachments and links, which are kept as long as their records.
    pub fn of(header: &RecordHeader) -> Option<Self> {
        let written = header.life.written.at;
        let (class, from) = match header.kind {
            // Each import of a source list counts as collecting the entry again, until the list drops it.
            RecordKind::Lookout if header.source.is_some() => (Class::Lookout, header.updated.at),
            RecordKind::Lookout => (Class::Lookout, written),
            RecordKind::Subject => (Class::Subject, written),
            RecordKind::TravelDocument | RecordKind::EnhancedDocument => (Class::TravelDocument, written),
            RecordKind::Crossing => (Class::CrossingOther, header.created.at),
            RecordKind::I94 => (Class::I94, header.created.at),
            RecordKind::Manifest => (Class::Manifest, header.created.at),
            // A flight's record is rewritten with each of its manifest entries, so it outlasts them.
            RecordKind::Flight => (Class::Manifest, header.updated.at),
            RecordKind::Seizure => (Class::Seizure, written),
            RecordKind::Secondary
            | RecordKind::Moir
            | RecordKind::Cmir
            | RecordKind::Warning
            | RecordKind::Redress
            | RecordKind::Check => (Class::Case, written),
            RecordKind::Link | RecordKind::Note | RecordKind::Image | RecordKind::Biometric => return None,
        };
        Some(Self { class, from: Day::of(from) })
    }

    /// The basis of a crossing made at `at`. Without a class of admission, US nationality counts only if the officer
    /// accepted it.
    pub fn of_crossing(crossing: &Crossing, at: UnixMillis) -> Self {
        let passed = matches!(crossing.decided(), Admitted | Departed | CheckpointReleased);
        let is_resident = match crossing.class_of_admission.as_deref() {
            Some(class) => RESIDENT_CLASSES.contains(&class),
            None => passed && crossing.nationality.as_deref() == Some("USA"),
        };
        Self { class: if is_resident { Class::CrossingResident } else { Class::CrossingOther }, from: Day::of(at) }
    }

    /// Refined by the body of a case.
    pub fn with_case(self, case: &Case) -> Self {
        if let Details::Seizure(seizure) = &case.details { self.with_dates(seizure.dates) } else { self }
    }

    pub(super) fn with_dates(self, dates: Dates) -> Self {
        match (dates.closed, dates.limitation) {
            (Some(closed), Some(from)) if from < closed => Self { class: Class::SeizureLapsed, from },
            (Some(from), _) => Self { from, ..self },
            (None, _) => self,
        }
    }

    /// Refined by the body of a travel document.
    pub fn with_document(self, document: &TravelDocument) -> Self {
        match document.expires.filter(|_| document.kind.is_enhanced()) {
            Some(expires) => Self { class: Class::EnhancedDocument, from: last_day(expires) },
            None => Self { from: document.issued.map_or(self.from, last_day), ..self },
        }
    }

    /// Whether some body could give this basis with that header. Replicas check this, since they cannot decrypt.
    pub fn fits(self, header: &RecordHeader) -> bool {
        Self::of(header).is_some_and(|plain| match (plain.class, self.class) {
            (Class::CrossingOther, Class::CrossingResident) => self.from == plain.from,
            (Class::Seizure, Class::Seizure | Class::SeizureLapsed) => true,
            (Class::TravelDocument, Class::TravelDocument) => true,
            (_, Class::EnhancedDocument) => header.kind == RecordKind::EnhancedDocument,
            _ => self == plain,
        })
    }
}

/// A partial date counts from its end, and one before 1970 from 1970.
fn last_day(date: PartialDate) -> Day {
    let (year, month, day) = date.last_day();
    let end = (1..=day).rev().find_map(|day| UnixMillis::of_day(&format!("{year:04}-{month:02}-{day:02}")));
    end.map_or(Day(if year < 1970 { 0 } else { u32::MAX }), Day::of)
}

impl Case {
    /// Whether the case must be kept even if its retention term has ended.
    pub fn is_needed_on(&self, header: &RecordHeader, today: Day) -> bool {
        let is_open = header.state == RecordState::Active && self.state.is_open();
        match self.details {
            // Many departures are never recorded, so an open I-94 is kept only until the built-in term ends.
            Details::I94(_) => is_open && today <= Class::I94.built_in().last_day(Day::of(header.created.at)),
            Details::Seizure(_) => is_open || today <= Day::of(header.updated.at).plus(SEIZURE_REVIEW_DAYS),
            _ => is_open,
        }
    }
}

impl TravelDocument {
    /// Whether primary inspection still needs the document: it is reported lost, stolen or revoked, or has not expired.
    pub fn is_needed_on(&self, today: Day) -> bool {
        self.status != DocumentStatus::Valid || self.expires.is_some_and(|expires| today <= last_day(expires))
    }
}

/// Whether a record is a lookout that is on its source list, is on primary, or has only just left it.
pub fn is_lookout_in_force(header: &RecordHeader, today: Day) -> bool {
    header.life.primary.as_ref().is_some_and(|place| {
        let is_listed = header.source.is_some() && header.state == RecordState::Active;
        let left_recently = place.stage != Stage::Draft && today < Day::of(place.since).plus(OFF_PRIMARY_DAYS);
        is_listed || place.stage.is_on_primary() || left_recently
    })
}
