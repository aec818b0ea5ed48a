//! The versions of a crossing.

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::records::correction::{Corrected, Right, VERSIONS_MAX};
use model::records::record::{RecordKind, RecordState, StoredRecord};
use proto::v1 as message;

use super::crossings::{Seen, crossing_message};
use crate::gate::{Admitted, Need};
use crate::records::CROSSINGS;
use crate::runtime::error::ApiError;
use crate::services::handlers::Reply;
use crate::services::{Api, Call};

pub(super) const VERSIONS: Call =
    Call { name: "crossing_versions", kind: EventKind::CrossingList, need: Need::Function(Function::QueryHistory) };

impl Api {
    pub(super) async fn list_crossing_versions(
        &self,
        admitted: &Admitted,
        request: message::GetCrossingRequest,
    ) -> Reply<message::CrossingVersionsResponse> {
        let all = message::HistoryRequest { id: request.id, page_size: VERSIONS_MAX as u32, ..Default::default() };
        let (records, _) = self.read_versions(admitted, RecordKind::Crossing, &all).await?;
        let newest =
            records.first().map(|it| it.get()).filter(|it| !self.was_withdrawn(it)).ok_or(ApiError::NoRecord)?;
        let (with_enhanced, mut versions) = (self.sees_enhanced_documents(admitted), Vec::new());
        for record in &records {
            versions.extend(self.crossing_version(admitted, record.get().clone(), with_enhanced).await?);
        }
        let gate = &self.0.gate;
        let may_write = newest.header.state == RecordState::Active
            && newest.header.owner == admitted.caller.agency
            && (gate.authority().is_none() || gate.may_use(admitted, Function::CrossingRecord));
        let crossing = self.0.records.open_as(newest)?;
        let right =
            Right::of(&admitted.caller.user, self.supervises(admitted), (&newest.header, &crossing), admitted.at);
        let [can_correct, can_void] = [Right::Correct, Right::Void].map(|needed| may_write && right >= needed);
        let body = message::CrossingVersionsResponse { versions, can_correct, can_void, audit: None };
        self.release_showing(admitted, VERSIONS, &records, body).await
    }

    /// Whether a crossing was removed by the partner that sent it, and not voided here. It is shown no more.
    fn was_withdrawn(&self, newest: &StoredRecord) -> bool {
        newest.header.state != RecordState::Active
            && !self.0.records.open_as::<Corrected>(newest).is_ok_and(|it| !it.reason.is_empty())
    }

    /// One version as the API gives it, if the caller may see it.
    pub(super) async fn crossing_version(
        &self,
        admitted: &Admitted,
        record: StoredRecord,
        with_enhanced: bool,
    ) -> Result<Option<message::CrossingVersion>, ApiError> {
        let Some(seen) = self.open_any_crossing(admitted, Some(record), with_enhanced).await? else { return Ok(None) };
        let header = &seen.header;
        let version = message::CrossingVersion {
            version: header.version,
            crossing: None,
            written_at: if header.version == 1 { header.created.at } else { header.updated.at }.rfc3339_seconds(),
            written_by: header.updated.by.to_string(),
            reason: self.0.records.open_as::<Corrected>(&seen.stored)?.reason,
            void: header.state != RecordState::Active,
        };
        Ok(Some(message::CrossingVersion { crossing: Some(crossing_message(seen)), ..version }))
    }

    /// A crossing as it stood at a time, for an answer that is built again.
    pub(super) async fn seen_crossing_at(
        &self,
        admitted: &Admitted,
        (id, at): (RecordId, UnixMillis),
        with_enhanced: bool,
    ) -> Result<Option<Seen>, ApiError> {
        let versions = self.0.store.history(CROSSINGS, id, 0, VERSIONS_MAX).await?.rows;
        if versions.first().is_some_and(|newest| self.was_withdrawn(newest)) {
            return Ok(None);
        }
        let then = versions.iter().find(|it| it.header.updated.at <= at).or(versions.last()).cloned();
        self.open_crossing(admitted, then, with_enhanced).await
    }
}
