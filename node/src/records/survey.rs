//! The scan behind previews and purges: which records have reached the end of their term, and what still keeps them.

use std::sync::Arc;

use model::command::reseal::Body;
use model::crossing::Crossing;
use model::ids::{RecordId, RequestId};
use model::image::Image;
use model::known_bugs::{KnownBug, planted};
use model::limits::{PAGE_MAX, SLOTS};
use model::link::Link;
use model::record::{Dataset, RecordHeader, RecordKind, RecordState, StoredRecord};
use model::records::biometric::Biometric;
use model::records::case::{Case, CaseKey, Day};
use model::records::retention::{Basis, Holds, Schedule, is_lookout_in_force};
use model::screening::manifest::Passenger;
use model::storage::tables::{LEGAL_HOLDS, LINKED, RECORDS, VERSIONS};
use model::storage::{self, BodyRow, Slotted};
use model::subject::Discrepancy;
use model::travel_document::TravelDocument;
use raft::machine::State;
use raft::routing::Routing;

use super::Records;
use super::store::Result;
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

/// Where a record stands in its term.
pub struct Assessment {
    pub basis: Basis,
    pub due: Day,
    pub status: Status,
}

type Sees<'a> = &'a dyn Fn(&RecordHeader) -> bool;

/// Reads this node's replicas. Its calls block.
#[derive(Clone)]
pub struct Survey {
    pub routing: Arc<Routing>,
    pub records: Records,
    pub schedule: Schedule,
    pub on: Day,
}

fn start_of(slot: u16) -> RecordId {
    RecordId((u128::from(slot) << 112).to_be_bytes())
}

impl Survey {
    fn read<T>(&self, id: RecordId, read: impl FnOnce(State<'_>) -> storage::Result<T>) -> Result<T> {
        Ok(self.routing.holder(id.slot())?.read(read)?)
    }

    /// A record of any dataset.
    pub fn record(&self, id: RecordId) -> Result<Option<StoredRecord>> {
        self.read(id, |state| Dataset::in_use().find_map(|dataset| state.record(dataset, id).transpose()).transpose())
    }

    /// Visits up to `limit` records, in an order that slot moves do not change, until `visit` declines one. Returns where
    /// to continue.
    pub fn walk(
        &self,
        (mut dataset, mut after): Cursor,
        mut limit: usize,
        visit: &mut dyn FnMut(&StoredRecord) -> Result<bool>,
    ) -> Result<Option<Cursor>> {
        while limit > 0 {
            let next_slot = Some(after.slot().0 + 1).filter(|slot| *slot < SLOTS).map(start_of);
            let page = self.read(after, |state| {
                let rest = RECORDS.under(state.0, &(dataset,)).after(Some((dataset, Slotted(after))));
                match next_slot {
                    Some(end) => rest.before(&(dataset, Slotted(end))).page(limit),
                    None => rest.page(limit),
                }
            })?;
            for record in &page.rows {
                if !visit(record)? {
                    return Ok(Some((dataset, after)));
                }
                (after, limit) = (record.header.id, limit - 1);
            }
            if !page.cut {
                let next_dataset = || Dataset::in_use().find(|next| *next > dataset).map(|next| (next, START.1));
                let Some(next) = next_slot.map(|slot| (dataset, slot)).or_else(next_dataset) else { return Ok(None) };
                (dataset, after) = next;
            }
        }
        Ok(Some((dataset, after)))
    }

    /// The legal holds of one record, or of the next records that ever had one.
    pub fn holds(&self, of: Option<RecordId>, after: RecordId, limit: usize) -> Result<Vec<(RecordId, Holds)>> {
        if let Some(id) = of {
            let holds = self.read(id, |state| LEGAL_HOLDS.get(state.0, &Slotted(id)))?;
            return Ok(holds.map(|holds| (id, holds)).into_iter().collect());
        }
        let mut all = Vec::new();
        for share in self.routing.shares() {
            all.extend(share.read(|state| {
                LEGAL_HOLDS.scan(state.0).after(Some(Slotted(after))).rows(limit, |Slotted(id), holds| (id, holds))
            })?);
        }
        all.sort_by_key(|(id, _)| (id.slot(), *id));
        all.truncate(limit);
        Ok(all)
    }

    fn is_held(&self, header: &RecordHeader) -> Result<bool> {
        Ok(self.read(header.id, |state| state.is_held(header))? && !planted(KnownBug::PurgeIgnoresHold))
    }

    /// A hold on a flight keeps its whole manifest.
    fn is_on_held_flight(&self, record: &StoredRecord) -> Result<bool> {
        if record.header.kind != RecordKind::Manifest {
            return Ok(false);
        }
        let flight = self.record(self.records.open_as::<Passenger>(record)?.flight)?;
        flight.map_or(Ok(false), |flight| self.is_held(&flight.header))
    }

    /// Assesses a record that has a term of its own. Only matters that `sees` accepts keep a crossing.
    pub fn assess(&self, record: &StoredRecord, sees: Sees<'_>) -> Result<Option<Assessment>> {
        let Some(basis) = Basis::of(&record.header) else { return Ok(None) };
        match self.assess_body(record, basis, sees) {
            Err(ApiError::Internal(error)) => {
                tracing::error!(%error, "cannot tell whether a record is due");
                Ok(Some(Assessment {
                    basis,
                    due: self.schedule.due(basis, &record.header.owner),
                    status: Status::Unreadable,
                }))
            }
            assessed => assessed.map(Some),
        }
    }

    fn assess_body(&self, record: &StoredRecord, plain: Basis, sees: Sees<'_>) -> Result<Assessment> {
        let (header, mut encounter) = (&record.header, None);
        let is_active = header.state == RecordState::Active;
        let (basis, is_in_force) = match header.kind {
            RecordKind::Crossing => {
                let crossing: Crossing = self.records.open_as(record)?;
                encounter = Some(crossing.encounter);
                (Basis::of_crossing(&crossing, header.created.at), false)
            }
            RecordKind::TravelDocument | RecordKind::EnhancedDocument => {
                let document: TravelDocument = self.records.open_as(record)?;
                (plain.with_document(&document), is_active && document.is_needed_on(self.on))
            }
            kind if kind.is_case() => {
                let case: Case = self.records.open_as(record)?;
                (plain.with_case(&case), case.is_needed_on(header, self.on))
            }
            _ => (plain, is_lookout_in_force(header, self.on)),
        };
        let due = self.schedule.due(basis, &header.owner);
        let status = match encounter {
            _ if due > self.on => Status::WithinTerm,
            _ if self.is_held(header)? || self.is_on_held_flight(record)? => Status::Held,
            _ if is_in_force => Status::InForce,
            Some(encounter) if self.has_active_matter(header.id, encounter, sees)? => Status::Linked,
            _ => Status::Due,
        };
        Ok(Assessment { basis, due, status })
    }

    /// Whether a crossing's links or encounter lead to a held record, a lookout in force or an open case.
    fn has_active_matter(&self, id: RecordId, encounter: RequestId, sees: Sees<'_>) -> Result<bool> {
        let linked = |id: RecordId| self.read(id, |it| LINKED.under(it.0, &(Slotted(id),)).keys(PAGE_MAX, |key| key.1));
        let (mut related, token) = (Vec::new(), self.records.case_token(&CaseKey::encounter(encounter)));
        for link in linked(id)? {
            related.extend(linked(link)?);
        }
        for share in self.routing.shares() {
            related.extend(share.read(|state| state.timed(token, None, PAGE_MAX))?.iter().map(|case| case.id));
        }
        for other in related.iter().filter(|other| **other != id) {
            let Some(other) = self.record(*other)?.filter(|other| sees(&other.header)) else { continue };
            let header = &other.header;
            // An open I-94 is a stay, not an enforcement matter.
            let is_case =
                header.kind.is_case() && header.kind != RecordKind::I94 && header.state == RecordState::Active;
            let is_open = is_case && self.records.open_as::<Case>(&other)?.state.is_open();
            if is_open || is_lookout_in_force(header, self.on) || self.is_held(header)? {
                return Ok(true);
            }
        }
        // With more than can be checked, the crossing stays.
        Ok(related.len() >= PAGE_MAX)
    }

    /// The purged record that an attachment or link belongs to. A link stays while it or its other end is held.
    pub fn orphan_of(&self, record: &StoredRecord) -> Result<Option<RecordId>> {
        let mut purged = None;
        for parent in self.records.parents(record)? {
            if self.read(parent, |state| state.is_orphan(&record.header, parent))? {
                purged = Some(parent);
            } else if self.record(parent)?.map(|it| self.is_held(&it.header)).transpose()? == Some(true) {
                return Ok(None);
            }
        }
        Ok(purged)
    }

    /// The ciphertexts of a record's newest versions, and of its image.
    pub fn bodies(&self, &RecordHeader { dataset, id, .. }: &RecordHeader) -> Result<Vec<BodyRow>> {
        self.read(id, |state| {
            let mut versions = Vec::from_iter(state.record(dataset, id)?);
            versions.extend(VERSIONS.under(state.0, &(dataset, Slotted(id))).reversed().values(PAGE_MAX)?);
            versions.dedup_by_key(|record| record.header.version);
            let row = |StoredRecord { header, sealed }| BodyRow {
                body: Body::Version((dataset, id, header.version)),
                sealed,
            };
            let mut rows = Vec::from_iter(versions.into_iter().map(row));
            let image = state.image(dataset, id)?;
            rows.extend(image.map(|image| BodyRow { body: Body::Image((dataset, id)), sealed: image.sealed }));
            Ok(rows)
        })
    }
}

impl Records {
    /// The record that an attachment belongs to, or the ends of a link.
    pub fn parents(&self, record: &StoredRecord) -> Result<Vec<RecordId>> {
        Ok(match record.header.kind {
            RecordKind::Image => vec![self.open_as::<Image>(record)?.record],
            RecordKind::Note => vec![self.open_as::<Discrepancy>(record)?.record],
            RecordKind::Biometric => vec![self.open_as::<Biometric>(record)?.crossing],
            RecordKind::Link => self.open_as::<Link>(record)?.ends().to_vec(),
            _ => Vec::new(),
        })
    }
}
