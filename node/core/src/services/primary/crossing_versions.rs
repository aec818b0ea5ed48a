//! The versions of a crossing.

use model::access::function::Function;
use model::records::correction::{Corrected, Right, VERSIONS_MAX};
use model::records::record::{RecordKind, RecordState, StoredRecord};
use proto::v1 as message;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::primary::VERSIONS;
use crate::services::primary::crossings::crossing_message;
use crate::services::primary::dispose::Dispositions;
use crate::services::writing::handlers::Reply;

impl Dispositions {
    pub(super) async fn list_crossing_versions(
        &self,
        admitted: &Admitted,
        request: message::GetCrossingRequest,
    ) -> Reply<message::CrossingVersionsResponse> {
        let all = message::HistoryRequest { id: request.id, page_size: VERSIONS_MAX as u32, ..Default::default() };
        let (records, _) = self.reader.read_versions(admitted, RecordKind::Crossing, &all).await?;
        let newest = records
            .first()
            .map(|it| it.get())
            .filter(|it| !self.crossings.was_withdrawn(it))
            .ok_or(ApiError::NoRecord)?;
        let (with_enhanced, mut versions) = (self.crossings.sees_enhanced_documents(admitted), Vec::new());
        for record in &records {
            versions.extend(self.crossing_version(admitted, record.get().clone(), with_enhanced).await?);
        }
        let gate = &self.gate;
        let may_write = newest.header.state == RecordState::Active
            && newest.header.owner == admitted.caller.agency
            && (gate.authority().is_none() || gate.may_use(admitted, Function::CrossingRecord));
        let crossing = self.records.decrypt_as(newest)?;
        let right =
            Right::of(&admitted.caller.user, self.supervises(admitted), (&newest.header, &crossing), admitted.at);
        let [can_correct, can_void] = [Right::Correct, Right::Void].map(|needed| may_write && right >= needed);
        let body = message::CrossingVersionsResponse { versions, can_correct, can_void, audit: None };
        self.reader.release_showing(admitted, VERSIONS, &records, body).await
    }

    /// One version as the API gives it, if the caller may see it.
    pub(super) async fn crossing_version(
        &self,
        admitted: &Admitted,
        record: StoredRecord,
        with_enhanced: bool,
    ) -> Result<Option<message::CrossingVersion>, ApiError> {
        let Some(seen) = self.crossings.open_any_crossing(admitted, Some(record), with_enhanced).await? else {
            return Ok(None);
        };
        let header = &seen.header;
        let version = message::CrossingVersion {
            version: header.version,
            crossing: None,
            written_at: if header.version == 1 { header.created.at } else { header.updated.at }.rfc3339_seconds(),
            written_by: header.updated.by.to_string(),
            reason: self.records.decrypt_as::<Corrected>(&seen.stored)?.reason,
            void: header.state != RecordState::Active,
        };
        Ok(Some(message::CrossingVersion { crossing: Some(crossing_message(seen)), ..version }))
    }
}
