//! The expiry index: in each slot, the records by section and by the day that their term starts on (decision 107).
//!
//! A row follows from the record's header and not from the schedule, so a new term needs no new index. The index only
//! tells a purge which records to read; it never decides that one is due.

use serde::{Deserialize, Serialize};

use super::encoding::after_tag;
use super::rows::damaged;
use super::table::Range;
use super::tables::{EXPIRY, EXPIRY_BUILD};
use super::{Key, Page, State};
use crate::base::codec::Stored;
use crate::base::ids::{RecordId, SlotId};
use crate::cluster::slots::SlotSet;
use crate::records::case::Day;
use crate::records::record::{Dataset, RecordHeader, RecordKind, StoredRecord};
use crate::records::retention::{Basis, Class, PurgeScope, Schedule};
use crate::records::travel_document::paper::is_application;

crate::coded! {
    /// A part of the index. It holds the records that, judging by their headers, can have the same retention classes.
    pub enum Section {
        1 "lookout" => Lookout,
        2 "subject" => Subject,
        3 "crossing" => Crossing,
        /// Crossings that a purge has found to be a non-resident's, and so to have the longer term.
        4 "long-crossing" => LongCrossing,
        5 "i94" => I94,
        6 "seizure" => Seizure,
        7 "case" => Case,
        8 "travel-document" => TravelDocument,
        9 "enhanced-document" => EnhancedDocument,
        10 "manifest" => Manifest,
        /// Links, and attachments that may have lost their record.
        11 "dependent" => Dependent,
    }
}

impl Section {
    fn classes(self) -> &'static [Class] {
        match self {
            Self::Lookout => &[Class::Lookout],
            Self::Subject => &[Class::Subject],
            Self::Crossing => &[Class::CrossingResident, Class::CrossingOther],
            Self::LongCrossing => &[Class::CrossingOther],
            Self::I94 => &[Class::I94],
            Self::Seizure => &[Class::Seizure, Class::SeizureLapsed],
            Self::Case => &[Class::Case],
            Self::TravelDocument => &[Class::TravelDocument],
            Self::EnhancedDocument => &[Class::TravelDocument, Class::EnhancedDocument],
            Self::Manifest => &[Class::Manifest],
            Self::Dependent => &[],
        }
    }
}

/// A row of the index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Filed {
    pub section: Section,
    /// The earliest day on which the term can start. It is day 0 if the real date is in the encrypted body.
    pub day: Day,
    pub dataset: Dataset,
    pub id: RecordId,
}

impl Key for Filed {
    fn write(&self, out: &mut Vec<u8>) {
        ((self.id.slot(), self.section.number(), self.day.0), self.dataset, self.id).write(out);
    }

    fn read(input: &mut &[u8]) -> Option<Self> {
        let ((_, section, day), dataset, id) = <((SlotId, u16, u32), Dataset, RecordId)>::read(input)?;
        Some(Self { section: Section::from_number(section)?, day: Day(day), dataset, id })
    }
}

impl Filed {
    /// The row that a new version gets.
    pub fn of(header: &RecordHeader) -> Self {
        let (section, day) = match Basis::of(header) {
            None => (Section::Dependent, Day(0)),
            Some(Basis { class, from }) => match class {
                Class::Lookout => (Section::Lookout, from),
                Class::Subject => (Section::Subject, from),
                Class::CrossingResident | Class::CrossingOther => (Section::Crossing, from),
                Class::I94 => (Section::I94, from),
                Class::Case => (Section::Case, from),
                Class::Manifest => (Section::Manifest, from),
                Class::Seizure | Class::SeizureLapsed => (Section::Seizure, Day(0)),
                // Applications for documents have a short term, so they cannot be in the section of other documents,
                // which no purge reads for decades.
                Class::TravelDocument if is_application(header) => (Section::EnhancedDocument, Day(0)),
                Class::TravelDocument if header.kind == RecordKind::TravelDocument => (Section::TravelDocument, Day(0)),
                Class::TravelDocument | Class::EnhancedDocument => (Section::EnhancedDocument, Day(0)),
                Class::Account | Class::Audit => (Section::Dependent, Day(0)),
            },
        };
        Self { section, day, dataset: header.dataset, id: header.id }
    }

    /// The rows that a version can have. It has at most one of them.
    pub fn all_of(header: &RecordHeader) -> impl Iterator<Item = Self> + use<> {
        let first = Self::of(header);
        std::iter::once(first).chain(first.lengthened())
    }

    /// The row of a crossing once it is known to have the longer term.
    pub fn lengthened(self) -> Option<Self> {
        (self.section == Section::Crossing).then_some(Self { section: Section::LongCrossing, ..self })
    }
}

/// The part of the index that one pass of a purge reads: sections in order, each with an exclusive end day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reach(Vec<(Section, Day)>);

impl Reach {
    /// Covers every record that can be due in a scope, whichever agency owns it.
    pub fn of(schedule: &Schedule, scope: &PurgeScope) -> Self {
        let end = |section: Section| {
            let classes = section.classes().iter().filter(|class| scope.includes(**class));
            let has_applications = section == Section::EnhancedDocument && scope.includes(Class::TravelDocument);
            let of_applications = has_applications.then(|| schedule.first_application_not_due(scope.on));
            let ends = classes.map(|class| schedule.first_start_not_due(*class, scope.on)).chain(of_applications);
            ends.max().filter(|end| end.0 > 0)
        };
        Self(Section::ALL.iter().filter_map(|section| Some((*section, end(*section)?))).collect())
    }

    /// Covers the links and attachments.
    pub fn dependents() -> Self {
        Self(vec![(Section::Dependent, Day(1))])
    }
}

/// How far a group has checked that its records have their rows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpiryBuild {
    /// Counts the changes of this row, so that a command based on an outdated read of it is refused.
    pub steps: u64,
    pub complete: SlotSet,
    /// The last record that was checked in a slot that is not complete.
    pub after: Option<(Dataset, RecordId)>,
}

impl Stored for ExpiryBuild {
    const TAG: u16 = 570;
    const VERSION: u8 = 1;
}

/// The result of checking one page of records for missing index rows.
#[derive(Debug, Default)]
pub struct Unfiled {
    /// The records that have no row.
    pub records: Vec<StoredRecord>,
    /// The slots whose end the page has reached.
    pub completes: SlotSet,
    pub after: Option<(Dataset, RecordId)>,
}

impl State<'_> {
    /// Those of these slots whose index may lack a record.
    pub fn unindexed(&self, among: SlotSet) -> super::Result<SlotSet> {
        let complete = EXPIRY_BUILD.get(self, &())?.unwrap_or_default().complete;
        Ok(among.iter().filter(|slot| !complete.contains(*slot)).collect())
    }

    /// The rows of some slots within a reach, in key order.
    pub fn filed(
        &self,
        slots: SlotSet,
        reach: &Reach,
        after: Option<Filed>,
        limit: usize,
    ) -> super::Result<Page<Filed>> {
        let next = after.map(|row| [EXPIRY.key(&row), vec![0]].concat()).unwrap_or_default();
        let mut rows = Vec::new();
        for slot in slots.iter() {
            for (section, end) in &reach.0 {
                let bound = |day: u32| after_tag(EXPIRY.tag, &(slot, section.number(), day));
                let range = Range { state: self, from: bound(0).max(next.clone()), to: bound(end.0), reversed: false };
                let parse =
                    &mut |key: &[u8], _: &[u8]| EXPIRY.parse(key).ok_or_else(|| damaged(key, "is no index row"));
                let page = range.page(limit - rows.len(), parse)?;
                rows.extend(page.rows);
                if page.cut {
                    return Ok(Page { rows, cut: true });
                }
            }
        }
        Ok(Page { rows, cut: false })
    }

    /// Checks up to `limit` records of some slots, and at least one.
    pub fn unfiled(&self, slots: SlotSet, after: Option<(Dataset, RecordId)>, limit: usize) -> super::Result<Unfiled> {
        let (mut found, mut completes, mut remaining) = (Unfiled::default(), Vec::new(), limit.max(1));
        'slots: for slot in slots.iter() {
            let resume = after.filter(|(_, id)| id.slot() == slot);
            for dataset in Dataset::in_use().filter(|dataset| resume.is_none_or(|(first, _)| first <= *dataset)) {
                let last = resume.filter(|(first, _)| *first == dataset).map(|(_, id)| id);
                let Page { rows, cut } = self.slot_records(dataset, slot, last, remaining)?;
                remaining -= rows.len();
                found.after = rows.last().filter(|_| cut || remaining == 0).map(|last| (dataset, last.header.id));
                for record in rows {
                    if !self.is_filed(&record.header)? {
                        found.records.push(record);
                    }
                }
                if found.after.is_some() {
                    break 'slots;
                }
            }
            completes.push(slot);
        }
        Ok(Unfiled { completes: completes.into_iter().collect(), ..found })
    }

    fn is_filed(&self, header: &RecordHeader) -> super::Result<bool> {
        for row in Filed::all_of(header) {
            if EXPIRY.get(self, &row)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
