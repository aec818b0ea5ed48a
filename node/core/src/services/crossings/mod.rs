//! Reads crossings with the visibility of the caller.

pub(crate) mod padding;
pub(crate) mod sight;

use std::sync::{Arc, LazyLock};

use access::Object;
use model::access::labels::Labels;
use model::base::ids::{RecordId, Token};
use model::base::limits::{LIST_LOOKED_AT_MAX, PAGE_BYTES_MAX};
use model::base::time::UnixMillis;
use model::records::correction::{Corrected, VERSIONS_MAX};
use model::records::crossing::{Crossing, Wanted, Way};
use model::records::record::{AccessLevel, RecordHeader, RecordKind, RecordState, StoredRecord};
use model::storage::view::Timed;

use crate::gate::{Admitted, Gate};
use crate::records::store::RecordStore;
use crate::records::{CROSSINGS, Records};
use crate::runtime::error::ApiError;
use crate::services::documents::DocumentLookup;
use crate::services::reading::require_visible_as;

/// A crossing that the caller sees.
#[derive(Clone)]
pub struct VisibleCrossing {
    pub header: RecordHeader,
    pub crossing: Crossing,
    pub stored: StoredRecord,
}

/// Maximum rows per read.
const ROWS: usize = 100;

/// Reads crossings with the visibility of the caller.
#[derive(Clone)]
pub struct CrossingReader {
    pub(crate) gate: Arc<Gate>,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) documents: Arc<DocumentLookup>,
}

impl CrossingReader {
    /// Whether a crossing was removed by the partner that sent it, rather than voided here. Such a crossing is no
    /// longer shown.
    pub(super) fn was_withdrawn(&self, newest: &StoredRecord) -> bool {
        newest.header.state != RecordState::Active
            && !self.records.decrypt_as::<Corrected>(newest).is_ok_and(|it| !it.reason.is_empty())
    }

    /// A crossing as of a given time, for rebuilding an answer.
    pub(super) async fn seen_crossing_at(
        &self,
        admitted: &Admitted,
        id: RecordId,
        at: UnixMillis,
        with_enhanced: bool,
    ) -> Result<Option<VisibleCrossing>, ApiError> {
        let versions = self.store.history(CROSSINGS, id, 0, VERSIONS_MAX).await?.rows;
        if versions.first().is_some_and(|newest| self.was_withdrawn(newest)) {
            return Ok(None);
        }
        let version_then = versions.iter().find(|it| it.header.updated.at <= at).or(versions.last()).cloned();
        self.open_crossing(admitted, version_then, with_enhanced).await
    }

    /// Whether the caller may see tribal cards and enhanced licences, which the policies restrict to one agency at
    /// primary (R19).
    pub(super) fn sees_enhanced_documents(&self, admitted: &Admitted) -> bool {
        if let Some(recheck) = admitted.recheck {
            return recheck.sees_enhanced_documents;
        }
        self.would_open_own(admitted, true)
    }

    /// Whether the policies let the caller see the crossings of their own agency. Unlike the request's grants, this
    /// also holds on an island.
    pub(super) fn sees_own_crossings(&self, admitted: &Admitted) -> bool {
        self.would_open_own(admitted, false)
    }

    fn would_open_own(&self, admitted: &Admitted, enhanced_document: bool) -> bool {
        let (user, agency) = (&admitted.caller.user, &admitted.caller.agency);
        let level = AccessLevel::One;
        let labels = Labels::new(CROSSINGS, agency, level, &[], user);
        let object = Object { labels, level, creator: user.clone(), enhanced_document, owner_approves: false };
        self.gate.would_open(admitted, object)
    }

    /// The newest matching crossings on this node. Empty criteria match nothing.
    pub(super) async fn newest_crossings(
        &self,
        admitted: &Admitted,
        wanted: &Wanted,
        limit: usize,
    ) -> Result<Vec<VisibleCrossing>, ApiError> {
        Ok(self.crossings_after(admitted, wanted, (None, None), limit).await?.0)
    }

    /// A page of matching crossings, and the position of the next page. `range` has the oldest time to include and the
    /// position to continue after. The page ends when it is full and another crossing follows, or at the scan limit.
    pub(super) async fn crossings_after(
        &self,
        admitted: &Admitted,
        wanted: &Wanted,
        range: (Option<UnixMillis>, Option<Timed>),
        size: usize,
    ) -> Result<(Vec<VisibleCrossing>, Option<Timed>), ApiError> {
        self.crossings_by(admitted, &wanted.ways(), &|crossing: &Crossing| wanted.is(crossing), range, size).await
    }

    /// Like `crossings_after`, for crossings that match one of these keys and pass the filter in their visible form.
    pub(super) async fn crossings_by(
        &self,
        admitted: &Admitted,
        ways: &[Way],
        is_wanted: &(impl Fn(&Crossing) -> bool + Sync),
        (from, mut after): (Option<UnixMillis>, Option<Timed>),
        size: usize,
    ) -> Result<(Vec<VisibleCrossing>, Option<Timed>), ApiError> {
        let ring = self.records.keys().ring();
        let tokens: Vec<Token> = ways.iter().map(|way| ring.crossing(way)).collect();
        let (mut found, mut looked_at, mut bytes) = (Vec::new(), 0, 0);
        if tokens.is_empty() {
            return Ok((found, None));
        }
        let (chunk, with_enhanced) = (ROWS.min(size + 1), LazyLock::new(|| self.sees_enhanced_documents(admitted)));
        loop {
            admitted.left()?;
            let rows = self.store.timeline(&tokens, after, chunk).await?;
            let is_last = rows.len() < chunk;
            let wanted = Vec::from_iter(rows.iter().map(|position| (CROSSINGS, position.id, None)));
            let records = self.store.get_many(&wanted).await?;
            for (position, record) in rows.into_iter().zip(records) {
                if from.is_some_and(|from| position.at < from) {
                    return Ok((found, None));
                }
                if looked_at == LIST_LOOKED_AT_MAX {
                    return Ok((found, after));
                }
                looked_at += 1;
                let seen = self.open_crossing(admitted, record, *with_enhanced).await?;
                if let Some(one) = seen.filter(|one| is_wanted(&one.crossing)) {
                    bytes += one.stored.sealed.ciphertext.len();
                    if found.len() == size || (bytes > PAGE_BYTES_MAX && !found.is_empty()) {
                        return Ok((found, after));
                    }
                    found.push(one);
                }
                after = Some(position);
            }
            if is_last {
                return Ok((found, None));
            }
        }
    }

    /// A visible crossing. A document restricted to primary is removed unless the caller may see it (R19).
    pub async fn seen_crossing(
        &self,
        admitted: &Admitted,
        id: RecordId,
        with_enhanced: bool,
    ) -> Result<Option<VisibleCrossing>, ApiError> {
        self.open_crossing(admitted, self.store.get(CROSSINGS, id).await?, with_enhanced).await
    }

    /// Like `seen_crossing`, for a record that has already been fetched.
    pub async fn open_crossing(
        &self,
        admitted: &Admitted,
        record: Option<StoredRecord>,
        with_enhanced: bool,
    ) -> Result<Option<VisibleCrossing>, ApiError> {
        self.open_any_crossing(admitted, record.filter(|it| it.header.state == RecordState::Active), with_enhanced)
            .await
    }

    /// Like `open_crossing`, for any version, even a void one.
    pub(super) async fn open_any_crossing(
        &self,
        admitted: &Admitted,
        record: Option<StoredRecord>,
        with_enhanced: bool,
    ) -> Result<Option<VisibleCrossing>, ApiError> {
        let Ok(record) = require_visible_as(&admitted.visibility, RecordKind::Crossing, record) else {
            return Ok(None);
        };
        let record = record.into_inner();
        let mut crossing = self.records.decrypt_as::<Crossing>(&record)?;
        if !with_enhanced {
            crossing = crossing.without_enhanced_document();
            // The issuer's record may restrict the document, whatever kind the officer entered.
            if let Some(document) = &crossing.document
                && self.documents.is_primary_only(&document.number).await?
            {
                crossing.document = None;
            }
        }
        Ok(Some(VisibleCrossing { header: record.header.clone(), crossing, stored: record }))
    }
}
