//! The scan behind previews and purges: which records have reached the end of their term, and what still keeps them.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::base::ids::{RecordId, Token};
use model::base::limits::PAGE_MAX;
use model::records::biometric::Biometric;
use model::records::case::{Case, CaseKey, Day};
use model::records::crossing::Crossing;
use model::records::image::Image;
use model::records::link::Link;
use model::records::record::{Dataset, RecordHeader, RecordKind, RecordState, StoredRecord};
use model::records::retention::{Basis, Schedule, is_lookout_in_force};
use model::records::subject::Discrepancy;
use model::records::travel_document::paper::is_application;
use model::records::travel_document::{DocumentStatus, TravelDocument};
use model::screening::manifest::Passenger;
use raft::routing::Routing;

use super::Records;
use super::store::Result;
use super::survey_reads::{BATCH, Surveyed};
use crate::runtime::error::ApiError;

/// The record after which a scan continues.
pub type Cursor = (Dataset, RecordId);

/// Before every record.
pub const START: Cursor = (Dataset::Tecs, RecordId([0; 16]));

/// What a purge would do with a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    Due,
    Held,
    InForce,
    /// A crossing that belongs to an active matter.
    Linked,
    /// It, or a case that may keep it, cannot be decrypted.
    Unreadable,
    WithinTerm,
}

impl Status {
    /// Its name in the API.
    pub fn code(self) -> &'static str {
        match self {
            Self::Due => "due",
            Self::Held => "held",
            Self::InForce => "in-force",
            Self::Linked => "linked",
            Self::Unreadable => "unreadable",
            Self::WithinTerm => "within-term",
        }
    }
}

/// A record's status within its retention term.
pub struct Assessment {
    pub basis: Basis,
    pub due: Day,
    pub status: Status,
}

/// What an attachment or link belongs to.
pub enum Parent {
    Purged(RecordId),
    /// A parent that is not purged, with the id of the key that encrypts it.
    Kept(u32),
    Unreadable,
}

/// Where to look for another record that may keep one that is due.
enum RetainedBy {
    /// A hold on a flight keeps its whole manifest.
    Flight(RecordId),
    /// A crossing's links, and the cases that have this token of its encounter.
    Matter(Token),
}

pub(super) type IsVisible<'a> = &'a (dyn Fn(&RecordHeader) -> bool + Sync);

/// Reads all records groups, here or on other nodes. Its calls decrypt, so they belong in `Work::drive`.
#[derive(Clone)]
pub struct Survey {
    pub routing: Arc<Routing>,
    pub records: Records,
    pub schedule: Schedule,
    pub on: Day,
}

/// None if a body cannot be decrypted.
fn readable<T>(decrypted: Result<T>) -> Result<Option<T>> {
    match decrypted {
        Err(ApiError::Internal(error)) => {
            tracing::error!(%error, "cannot tell whether a record is due");
            Ok(None)
        }
        decrypted => decrypted.map(Some),
    }
}

impl Survey {
    /// Assesses those records that `sees` accepts and that have a term of their own. Only a matter (a held record,
    /// lookout or open case) that `sees` accepts can keep a crossing from being purged. The answers are in the order of
    /// the page.
    pub async fn assess(&self, page: &[Surveyed], sees: IsVisible<'_>) -> Result<Vec<Option<Assessment>>> {
        let (mut assessed, mut passengers, mut crossings) = (Vec::new(), Vec::new(), Vec::new());
        for row in page {
            let header = &row.record.header;
            let Some(basis) = Basis::of(header).filter(|_| sees(header)) else {
                assessed.push(None);
                continue;
            };
            let (assessment, retained_by) = readable(self.assess_alone(row, basis))?.unwrap_or_else(|| {
                (Assessment { basis, due: self.schedule.due_of(basis, header), status: Status::Unreadable }, None)
            });
            assessed.push(Some(assessment));
            match retained_by {
                Some(RetainedBy::Flight(flight)) => passengers.push((header.id, flight)),
                Some(RetainedBy::Matter(token)) => crossings.push((header.id, token)),
                None => {}
            }
        }
        let flights = Vec::from_iter(passengers.iter().map(|(_, flight)| *flight));
        let flights = self.find(flights).await?;
        let mut kept = self.kept_by_matters(crossings, sees).await?;
        passengers.retain(|(_, flight)| flights.get(flight).is_some_and(|flight| flight.is_held));
        kept.extend(passengers.into_iter().map(|(id, _)| (id, Status::Held)));
        for (row, assessment) in page.iter().zip(&mut assessed) {
            if let (Some(assessment), Some(status)) = (assessment, kept.get(&row.record.header.id)) {
                assessment.status = *status;
            }
        }
        Ok(assessed)
    }

    fn assess_alone(&self, row: &Surveyed, plain: Basis) -> Result<(Assessment, Option<RetainedBy>)> {
        let (record, header, mut encounter) = (&row.record, &row.record.header, None);
        let is_active = header.state == RecordState::Active;
        let (basis, is_in_force) = match header.kind {
            RecordKind::Crossing => {
                let crossing: Crossing = self.records.decrypt_as(record)?;
                encounter = Some(crossing.encounter);
                (Basis::of_crossing(&crossing, header.created.at), false)
            }
            RecordKind::TravelDocument | RecordKind::EnhancedDocument => {
                let document: TravelDocument = self.records.decrypt_as(record)?;
                // A denied application is kept only for its retention term. A document reported lost, stolen or revoked
                // stays in force beyond it, because a traveller may still present it.
                let is_denial = is_application(header) && document.status != DocumentStatus::Valid;
                (plain.with_document(&document), is_active && !is_denial && document.is_needed_on(self.on))
            }
            kind if kind.is_case() => {
                let case: Case = self.records.decrypt_as(record)?;
                (plain.with_case(&case), case.is_needed_on(header, self.on))
            }
            _ => (plain, is_lookout_in_force(header, self.on)),
        };
        let due = self.schedule.due_of(basis, header);
        let (status, retained_by) = match header.kind {
            _ if due > self.on => (Status::WithinTerm, None),
            _ if row.is_held => (Status::Held, None),
            _ if is_in_force => (Status::InForce, None),
            RecordKind::Manifest => {
                (Status::Due, Some(RetainedBy::Flight(self.records.decrypt_as::<Passenger>(record)?.flight)))
            }
            _ => {
                (Status::Due, encounter.map(|it| RetainedBy::Matter(self.records.case_token(&CaseKey::encounter(it)))))
            }
        };
        Ok((Assessment { basis, due, status }, retained_by))
    }

    /// The crossings whose links or encounter lead to an active matter, or to one that cannot be read.
    async fn kept_by_matters(
        &self,
        crossings: Vec<(RecordId, Token)>,
        sees: IsVisible<'_>,
    ) -> Result<BTreeMap<RecordId, Status>> {
        let (ids, tokens): (Vec<RecordId>, Vec<Token>) = crossings.into_iter().unzip();
        let links = self.linked(ids.clone()).await?;
        let mut all_links = Vec::from_iter(links.values().flatten().copied());
        // A link that only separates a traveller from a lookout must not retain the crossing.
        for (id, link) in self.find(all_links.clone()).await? {
            if self.records.decrypt_as::<Link>(&link.record).is_ok_and(|link| link.separation().is_some()) {
                all_links.retain(|other| *other != id);
            }
        }
        let ends = self.linked(all_links).await?;
        let cases = self.cases(tokens).await?;
        let (mut kept, mut pairs) = (BTreeMap::new(), Vec::new());
        for (id, mut related) in ids.into_iter().zip(cases) {
            related.extend(links.get(&id).into_iter().flatten().filter_map(|link| ends.get(link)).flatten());
            // Keep the crossing if it has too many related records to check.
            if related.len() >= PAGE_MAX {
                kept.insert(id, Status::Linked);
            } else {
                pairs.extend(related.into_iter().filter(|other| *other != id).map(|other| (id, other)));
            }
        }
        for pairs in pairs.chunks(BATCH) {
            let others = Vec::from_iter(pairs.iter().map(|(_, other)| *other));
            let others = self.find(others).await?;
            for (id, other) in pairs {
                let Some(other) = others.get(other).filter(|other| sees(&other.record.header)) else { continue };
                let status = match readable(self.is_active_matter(other))? {
                    Some(false) => continue,
                    Some(true) => Status::Linked,
                    None => Status::Unreadable,
                };
                kept.entry(*id).or_insert(status);
            }
        }
        Ok(kept)
    }

    /// Whether a record is held, a lookout in force or an open case.
    fn is_active_matter(&self, Surveyed { record, is_held }: &Surveyed) -> Result<bool> {
        let header = &record.header;
        // An open I-94 is a stay, not an enforcement matter.
        let is_case = header.kind.is_case() && header.kind != RecordKind::I94 && header.state == RecordState::Active;
        let is_open = is_case && self.records.decrypt_as::<Case>(record)?.state.is_open();
        Ok(is_open || is_lookout_in_force(header, self.on) || *is_held)
    }

    /// The parent of each attachment and link, in the order of the page. A link stays while its other end is held.
    pub async fn parents(&self, page: &[Surveyed]) -> Result<Vec<Option<Parent>>> {
        let (mut named, mut pairs) = (Vec::new(), Vec::new());
        for Surveyed { record, .. } in page {
            let parents = readable(self.records.parents(record))?;
            pairs.extend(parents.iter().flatten().map(|parent| (*parent, record.header.clone())));
            named.push((record.header.id, parents));
        }
        let ids = Vec::from_iter(pairs.iter().map(|(parent, _)| *parent));
        let orphaned = self.orphaned(pairs).await?;
        let found = self.find(ids).await?;
        let parent_of = |(id, parents): (RecordId, Option<Vec<RecordId>>)| {
            let Some(parents) = parents else { return Some(Parent::Unreadable) };
            let (purged, kept): (Vec<RecordId>, Vec<RecordId>) =
                parents.into_iter().partition(|parent| orphaned.contains(&[*parent, id]));
            let is_held = kept.iter().filter_map(|parent| found.get(parent)).any(|parent| parent.is_held);
            match purged.last() {
                Some(parent) if !is_held => Some(Parent::Purged(*parent)),
                _ => Some(Parent::Kept(found.get(kept.last()?)?.record.sealed.key)),
            }
        };
        Ok(named.into_iter().map(parent_of).collect())
    }
}

impl Records {
    /// The tokens by which a record's attachments are found.
    pub(crate) fn attachment_tokens(&self, parent: RecordId) -> [Token; 2] {
        let ring = self.keys().ring();
        [ring.pictured(parent), ring.noted(parent)]
    }

    /// The record that an attachment belongs to, or the ends of a link.
    pub fn parents(&self, record: &StoredRecord) -> Result<Vec<RecordId>> {
        Ok(match record.header.kind {
            RecordKind::Image => vec![self.decrypt_as::<Image>(record)?.record],
            RecordKind::Note => vec![self.decrypt_as::<Discrepancy>(record)?.record],
            RecordKind::Biometric => vec![self.decrypt_as::<Biometric>(record)?.crossing],
            RecordKind::Link => self.decrypt_as::<Link>(record)?.ends().to_vec(),
            _ => Vec::new(),
        })
    }
}
