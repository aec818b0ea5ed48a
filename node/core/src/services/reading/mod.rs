//! Reads, histories and lists for any record kind. Services differ only in the kind and the message.

pub mod events;

use std::sync::Arc;

use access::Act;
use model::access::admit::{Hidden, Visible};
use model::access::denial::Denial;
use model::audit::event::{EventPayload, ResultRef};
use model::audit::mentions;
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::known_bugs::injected;
use model::base::limits::{LIST_LOOKED_AT_MAX, PAGE_BYTES_MAX};
use model::records::record::{RecordKind, StoredRecord};
use proto::v1 as message;

use crate::audit::{Answer, Released, Unreleased};
use crate::gate::cut::Visibility;
use crate::gate::{Admitted, Gate};
use crate::records::store::RecordStore;
use crate::records::walk::Walk;
use crate::records::{DATASET, RecordType, Records};
use crate::runtime::error::ApiError;
use crate::services::requests::{Call, Requests, page_size};
use crate::services::shards::Shards;

pub fn record_id(text: &str) -> Result<RecordId, ApiError> {
    Ok(text.parse::<RecordId>()?)
}

/// The record, if it has this kind and the caller sees it. Missing, hidden and wrong-kind records get the same error,
/// before anything is proposed.
pub fn require_visible_as(
    visibility: &Visibility,
    kind: RecordKind,
    record: Option<StoredRecord>,
) -> Result<Visible<StoredRecord>, ApiError> {
    let record = record.ok_or(ApiError::NoRecord)?;
    // An enhanced document is restricted to primary inspection (R19). Only the audit log records why it reads as
    // missing.
    if (kind, record.header.kind) == (RecordKind::TravelDocument, RecordKind::EnhancedDocument) {
        return Err(ApiError::Hidden(Denial::EnhancedDocument));
    }
    if record.header.kind != kind {
        return Err(ApiError::NoRecord);
    }
    visibility.admit(Hidden::new(record)).map_err(ApiError::Hidden)
}

pub fn result_of(record: &Visible<StoredRecord>) -> ResultRef {
    let header = &record.get().header;
    audit_reference(header.id, header.version)
}

/// Reads records and audit events with the visibility of the caller.
#[derive(Clone)]
pub struct RecordReader {
    pub(crate) gate: Arc<Gate>,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
}

impl RecordReader {
    /// A record of a kind, the newest version (0) or another one, if the caller may read it.
    pub async fn read_record(
        &self,
        admitted: &Admitted,
        kind: RecordKind,
        id: &str,
        version: u64,
    ) -> Result<Visible<StoredRecord>, ApiError> {
        let id = record_id(id)?;
        let (store, dataset) = (self.shards.fresh(admitted, id).await?, kind.spec().dataset);
        let version = if version == 0 { None } else { Some(store.version(dataset, id, version).await?) };
        let newest = store.get(dataset, id).await?;
        // The caller must see both this version and the newest, so a restriction also applies to the history.
        let newest = require_visible_as(&admitted.visibility, kind, newest)?;
        let record = version.map_or(Ok(newest), |version| require_visible_as(&admitted.visibility, kind, version))?;
        self.readable(admitted, &record)?;
        Ok(record)
    }

    /// A page of a record's versions, newest first, and the version that the next page starts below, or 0 at the end.
    pub async fn read_versions(
        &self,
        admitted: &Admitted,
        kind: RecordKind,
        request: &message::HistoryRequest,
    ) -> Result<(Vec<Visible<StoredRecord>>, u64), ApiError> {
        let id = record_id(&request.id)?;
        let size = page_size(request.page_size)?;
        let (store, dataset) = (self.shards.fresh(admitted, id).await?, kind.spec().dataset);
        let page = store.history(dataset, id, request.before_version, size).await?;
        let newest = store.get(dataset, id).await?;
        self.readable(admitted, &require_visible_as(&admitted.visibility, kind, newest)?)?;
        let oldest = page.rows.last().map(|last| last.header.version).ok_or(ApiError::NoRecord)?;
        let versions = page.rows.into_iter().map(Hidden::new);
        let versions = versions.filter_map(|version| admitted.visibility.admit(version).ok()).collect();
        Ok((versions, if page.cut { oldest } else { 0 }))
    }

    /// The record after which a list continues; None for an empty token.
    pub fn page_position(&self, token: &str) -> Result<Option<RecordId>, ApiError> {
        if token.is_empty() {
            return Ok(None);
        }
        let position = self.records.decrypt_page_token(token).and_then(|position| position.try_into().ok());
        Ok(Some(RecordId(position.ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))?)))
    }

    /// A page of a list and the next page token, which is empty at the end.
    pub async fn read_list(
        &self,
        admitted: &Admitted,
        walk: &Walk,
        page_token: &str,
    ) -> Result<(Vec<Visible<StoredRecord>>, String), ApiError> {
        let after = self.page_position(page_token)?;
        self.requests.spending.load(admitted).await?;
        let size = self.requests.spending.page_size(admitted, walk.size)?;
        let parked = admitted.park();
        self.store.catch_up(None, admitted.left()?).await?;
        drop(parked);
        let (records, next) = self.visible_page(after, walk, size, admitted).await?;
        Ok((records, next.map(|after| self.records.encrypt_page_token(&after.0)).transpose()?.unwrap_or_default()))
    }

    /// A page of visible records and the position to continue after. It ends when it is full and another record
    /// follows, at the end of the list, or at the scan limit.
    async fn visible_page(
        &self,
        mut after: Option<RecordId>,
        walk: &Walk,
        size: usize,
        admitted: &Admitted,
    ) -> Result<(Vec<Visible<StoredRecord>>, Option<RecordId>), ApiError> {
        let mut shown: Vec<Visible<StoredRecord>> = Vec::new();
        let (mut bytes, mut looked_at) = (0, 0);
        loop {
            let (page, reached) = self.store.scan(walk, after).await?;
            looked_at += page.len().max(1);
            for record in page {
                let length = record.sealed.ciphertext.len();
                let visible = walk.shows(&record).then(|| admitted.visibility.admit(Hidden::new(record)));
                let Some(Ok(record)) = visible else { continue };
                if shown.len() >= size || !shown.is_empty() && bytes + length > PAGE_BYTES_MAX {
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

    /// Releases an answer that shows these records.
    pub async fn release_showing<T: Answer>(
        &self,
        admitted: &Admitted,
        call: Call,
        records: &[Visible<StoredRecord>],
        body: T,
    ) -> Result<Released<T>, ApiError> {
        let named = if injected("event-names-first-record-only") { 1 } else { records.len() };
        let payload =
            EventPayload { results: records.iter().take(named).map(result_of).collect(), ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(call.kind), payload)).await
    }

    /// Decrypts and converts a record that the caller may see.
    pub fn message<T: RecordType>(&self, record: &Visible<StoredRecord>) -> Result<T::Message, ApiError> {
        Ok(self.records.decrypt_as::<T>(record.get())?.message(&record.get().header))
    }

    /// The newest version of a record of a kind, if the caller sees it and may act on it.
    pub(super) async fn get_visible_as(
        &self,
        admitted: &Admitted,
        kind: RecordKind,
        act: Act,
        id: RecordId,
    ) -> Result<Visible<StoredRecord>, ApiError> {
        let record = self.shards.fresh(admitted, id).await?.get(kind.spec().dataset, id).await?;
        let record = require_visible_as(&admitted.visibility, kind, record)?;
        self.gate.may_on(admitted, act, &record.get().header)?;
        Ok(record)
    }

    /// Checks the access policies for a record that its labels make visible. If they deny it, it is hidden (R13).
    pub fn readable(&self, admitted: &Admitted, record: &Visible<StoredRecord>) -> Result<(), ApiError> {
        self.gate.may_on(admitted, Act::Read, &record.get().header).map_err(|error| match error {
            ApiError::Denied { denial, .. } => ApiError::Hidden(denial),
            other => other,
        })
    }

    /// The newest version of a visible lookout, from a linearizable read.
    pub async fn get_visible(&self, admitted: &Admitted, id: RecordId) -> Result<Visible<StoredRecord>, ApiError> {
        require_visible(&admitted.visibility, self.shards.fresh(admitted, id).await?.get(DATASET, id).await?)
    }

    /// Like `get_visible`, if the policies allow the action. A caller who sees the lookout is told which rule refuses
    /// it.
    pub async fn get_visible_for(
        &self,
        admitted: &Admitted,
        act: Act,
        id: RecordId,
    ) -> Result<Visible<StoredRecord>, ApiError> {
        self.get_visible_as(admitted, RecordKind::Lookout, act, id).await
    }
}

/// A lookout, if there is one and the caller sees it: see [`require_visible_as`].
pub fn require_visible(
    visibility: &Visibility,
    record: Option<StoredRecord>,
) -> Result<Visible<StoredRecord>, ApiError> {
    require_visible_as(visibility, RecordKind::Lookout, record)
}

/// A copy of the request whose audit event also names these records as shown. They count neither towards the quota nor
/// in the accounting of disclosures.
pub fn also_showing<T: ToString>(admitted: &Admitted, ids: impl IntoIterator<Item = T>) -> Admitted {
    let mut admitted = admitted.clone();
    admitted.terms.extend(ids.into_iter().map(mentions::record));
    admitted
}

/// The audit reference to a returned object.
pub fn audit_reference(id: RecordId, version: u64) -> ResultRef {
    ResultRef { id: id.0, version, score: 0, overridden: false, minimal: false }
}
