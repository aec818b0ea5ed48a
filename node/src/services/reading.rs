//! Reading records of any kind: one of them, its versions, and lists. Services differ in the kind and in the message
//! alone.

use std::collections::BTreeSet;

use model::access::admit::{Hidden, Visible};
use model::audit::event::{EventPayload, ResultRef};
use model::error::Invalid;
use model::ids::{AgencyId, RecordId, SlotId, SourceList, Token};
use model::life::{Life, Stage};
use model::limits::{LIST_LOOKED_AT_MAX, PAGE_BYTES_MAX, PAGE_MAX};
use model::record::{RecordKind, RecordState, StoredRecord};
use model::time::UnixMillis;
use proto::v1 as message;
use raft::machine::State;
use raft::routing::Routing;
use raft::storage;

use super::lookouts::{record_id, sighted_as};
use super::{Api, Call, page_size, people};
use crate::audit::{Answer, Released, Unreleased};
use crate::error::ApiError;
use crate::gate::Admitted;
use crate::records::DATASET;

/// Records that a list reads at a time at least.
const LIST_CHUNK_MIN: usize = 100;

pub(super) fn result_of(record: &Visible<StoredRecord>) -> ResultRef {
    let header = &record.get().header;
    people::result_of(header.id, header.version)
}

/// What a list shows.
pub(super) struct Walk {
    pub kind: RecordKind,
    /// Only those of a source list.
    pub source: Option<SourceList>,
    /// Only those of an agency.
    pub owner: Option<AgencyId>,
    /// Only those that hold a number, by the tokens of its writings.
    pub number: Option<Vec<Token>>,
    /// Also those out of force.
    pub removed: bool,
    /// Only those in a stage of a lookout's life.
    pub stage: Option<Stage>,
    /// Only those whose time on primary ends by then.
    pub due_by: Option<UnixMillis>,
    /// Only those that may be there for nothing.
    pub proposed_removal: bool,
    pub size: usize,
}

impl Walk {
    /// All records of a kind that are in force, so many on a page.
    pub fn all(kind: RecordKind, size: usize) -> Self {
        Self {
            kind,
            source: None,
            owner: None,
            number: None,
            removed: false,
            stage: None,
            due_by: None,
            proposed_removal: false,
            size,
        }
    }

    fn shows(&self, record: &StoredRecord) -> bool {
        let header = &record.header;
        let listed = header.source.as_ref().map(|source| &source.list);
        header.kind == self.kind
            && (self.removed || header.state == RecordState::Active)
            && self.source.as_ref().is_none_or(|source| listed == Some(source))
            && self.owner.as_ref().is_none_or(|owner| header.owner == *owner)
            && self.lives(&header.life)
    }

    fn lives(&self, life: &Life) -> bool {
        let place = life.primary.as_ref();
        let until = place.and_then(|place| place.until);
        self.stage.is_none_or(|stage| place.is_some_and(|place| place.stage == stage))
            && self.due_by.is_none_or(|due_by| until.is_some_and(|until| until <= due_by))
            && (!self.proposed_removal || life.proposes_removal())
    }

    /// The ids of the next records after one, where an index leads to them.
    fn ids(&self, state: State<'_>, after: Option<RecordId>, wanted: usize) -> storage::Result<Option<Vec<RecordId>>> {
        if let Some(tokens) = &self.number {
            let mut found = BTreeSet::new();
            for token in tokens {
                let held = state.with_token(*token, usize::MAX)?;
                found.extend(held.into_iter().filter(|(dataset, _)| *dataset == DATASET).map(|(_, id)| id));
            }
            let next = found.into_iter().filter(|id| after.is_none_or(|after| *id > after));
            return Ok(Some(next.take(wanted).collect()));
        }
        // Records that are out of force are in no index of their source.
        match self.source.as_ref().filter(|_| !self.removed) {
            Some(source) => state.source_records(source, after, wanted).map(Some),
            None => Ok(None),
        }
    }

    /// The next records of a group after an id, and the id that they reach if more may follow.
    fn page(
        &self,
        state: State<'_>,
        after: Option<RecordId>,
        wanted: usize,
    ) -> storage::Result<(Vec<StoredRecord>, Option<RecordId>)> {
        let Some(ids) = self.ids(state, after, wanted)? else {
            let page = state.records(DATASET, after, wanted)?;
            let reached = page.rows.last().map(|record| record.header.id).filter(|_| page.cut);
            return Ok((page.rows, reached));
        };
        let (mut records, mut bytes) = (Vec::new(), 0);
        let mut reached = ids.last().copied().filter(|_| ids.len() == wanted);
        for id in ids {
            let Some(record) = state.record(DATASET, id)? else { continue };
            bytes += record.sealed.ciphertext.len();
            if bytes > PAGE_BYTES_MAX && !records.is_empty() {
                reached = records.last().map(|last: &StoredRecord| last.header.id);
                break;
            }
            records.push(record);
        }
        Ok((records, reached))
    }

    /// The place of a record in the list. It does not depend on its group, so a list goes on right however slots move between two pages.
    fn place(&self, id: RecordId) -> (Option<SlotId>, RecordId) {
        let by_index = self.number.is_some() || (self.source.is_some() && !self.removed);
        ((!by_index).then(|| id.slot()), id)
    }

    /// The next records of all groups in one order, as far as the pages of all reach; and that id if more may follow.
    fn merged(
        &self,
        routing: &Routing,
        after: Option<RecordId>,
    ) -> Result<(Vec<StoredRecord>, Option<RecordId>), ApiError> {
        let chunk = (self.size + 1).clamp(LIST_CHUNK_MIN, PAGE_MAX);
        let (mut records, mut ends) = (Vec::new(), Vec::new());
        for share in routing.shares() {
            let (page, reached) = share.read(|state| self.page(state, after, chunk))?;
            records.extend(page);
            ends.extend(reached);
        }
        let reached = ends.into_iter().min_by_key(|id| self.place(*id));
        records.retain(|record| reached.is_none_or(|reached| self.place(record.header.id) <= self.place(reached)));
        records.sort_by_key(|record| self.place(record.header.id));
        Ok((records, reached))
    }

    /// A page after a record: it ends when it is full of records that the caller sees and there is another one, when all are through, or
    /// when enough was looked at. Returns after which the next one goes on.
    fn after(
        &self,
        mut after: Option<RecordId>,
        routing: &Routing,
        admitted: &Admitted,
    ) -> Result<(Vec<Visible<StoredRecord>>, Option<RecordId>), ApiError> {
        let mut shown: Vec<Visible<StoredRecord>> = Vec::new();
        let (mut bytes, mut looked_at) = (0, 0);
        loop {
            let (page, reached) = self.merged(routing, after)?;
            looked_at += page.len().max(1);
            for record in page {
                let length = record.sealed.ciphertext.len();
                let opened = self.shows(&record).then(|| admitted.cut.admit(Hidden::new(record)));
                let Some(Ok(record)) = opened else { continue };
                if shown.len() >= self.size || !shown.is_empty() && bytes + length > PAGE_BYTES_MAX {
                    let last = shown.last().map(|last| last.get().header.id);
                    return Ok((shown, last));
                }
                bytes += length;
                shown.push(record);
            }
            if reached.is_none() || looked_at >= LIST_LOOKED_AT_MAX {
                return Ok((shown, reached));
            }
            after = reached;
        }
    }
}

impl Api {
    /// A record of a kind, the newest version (0) or another one, if the caller may read it.
    pub(super) async fn read_record(
        &self,
        admitted: &Admitted,
        kind: RecordKind,
        id: &str,
        version: u64,
    ) -> Result<Visible<StoredRecord>, ApiError> {
        let id = record_id(id)?;
        let found = self.fresh(admitted, id, |state| {
            let version = match version {
                0 => None,
                version => Some(state.version(DATASET, id, version)?),
            };
            Ok((state.record(DATASET, id)?, version))
        });
        let (newest, version) = found.await?;
        // A version is seen by whoever sees both it and the newest: what was narrowed is narrow in its history too.
        let newest = sighted_as(&admitted.cut, kind, newest)?;
        let record = version.map_or(Ok(newest), |version| sighted_as(&admitted.cut, kind, version))?;
        self.readable(admitted, &record)?;
        Ok(record)
    }

    /// A page of the versions of a record of a kind, newest first, and before which the next page goes on; 0 where
    /// there are no more.
    pub(super) async fn read_versions(
        &self,
        admitted: &Admitted,
        kind: RecordKind,
        request: &message::HistoryRequest,
    ) -> Result<(Vec<Visible<StoredRecord>>, u64), ApiError> {
        let id = record_id(&request.id)?;
        let size = page_size(request.page_size)?;
        let (newest, page) = self
            .fresh(admitted, id, |state| {
                Ok((state.record(DATASET, id)?, state.history(DATASET, id, request.before_version, size)?))
            })
            .await?;
        self.readable(admitted, &sighted_as(&admitted.cut, kind, newest)?)?;
        let oldest = page.rows.last().map(|last| last.header.version).ok_or(ApiError::NoRecord)?;
        let versions = page.rows.into_iter().map(Hidden::new);
        let versions = versions.filter_map(|version| admitted.cut.admit(version).ok()).collect();
        Ok((versions, if page.cut { oldest } else { 0 }))
    }

    /// A page of a list after a token, and the token that it ends with; empty where the list does.
    pub(super) async fn read_list(
        &self,
        admitted: &Admitted,
        walk: &Walk,
        page_token: &str,
    ) -> Result<(Vec<Visible<StoredRecord>>, String), ApiError> {
        let after = match page_token {
            "" => None,
            token => {
                let place = self.0.records.place_of(token).and_then(|place| place.try_into().ok());
                Some(RecordId(place.ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))?))
            }
        };
        let (records, next) = walk.after(after, &*self.current(admitted).await?, admitted)?;
        Ok((records, next.map(|after| self.0.records.place_token(&after.0)).transpose()?.unwrap_or_default()))
    }

    /// Releases an answer that shows these records.
    pub(super) async fn release_showing<T: Answer>(
        &self,
        admitted: &Admitted,
        call: Call,
        records: &[Visible<StoredRecord>],
        body: T,
    ) -> Result<Released<T>, ApiError> {
        let payload = EventPayload { results: records.iter().map(result_of).collect(), ..admitted.payload() };
        self.release(admitted, Unreleased::new(body, None, admitted.event(call.kind), payload)).await
    }
}
