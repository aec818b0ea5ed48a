//! What a handover (the export of all of an agency's own records) contains of each kind of record, and what it leaves
//! out.

use model::base::ids::{PortId, RecordId};
use model::keys::seal::Scope;
use model::records::biometric::Biometric;
use model::records::image::Image;
use model::records::link::Link;
use model::records::record::{RecordKind, StoredRecord};
use model::records::subject::Discrepancy;
use node_core::gate::Admitted;
use node_core::records::handover::left_out_kind;
use node_core::records::rights::Rights;
use node_core::records::{RecordType, crypto_error};
use node_core::runtime::error::ApiError;
use node_core::runtime::topology::NO_PORT;
use node_core::services::cases::visibility::SeenCase;
use proto::convert::links::link_to;
use proto::convert::lookout_shown;
use proto::convert::papers::paper_to;
use proto::convert::subjects::subject_shown;
use proto::v1;
use serde_json::Value;

use crate::feeds::FeedService;
use crate::interfaces::json;
use crate::interfaces::json::write;

pub const NOTES: [&str; 4] = [
    "Records of other agencies, purged records and later changes are not included.",
    "Overrides, legal holds, screening results and audit events are not included.",
    "Social Security numbers are masked. Enhanced licences and tribal cards are removed from crossings, cases and manifests.",
    "Cases lack their matches and log entries about records that the system may not see.",
];

impl FeedService {
    /// Why one of the owner's records is left out of the handover, if it is.
    pub(super) async fn exclusion_reason(
        &self,
        rights: &Rights,
        record: &StoredRecord,
    ) -> Result<Option<&'static str>, ApiError> {
        Ok(match record.header.kind {
            kind if left_out_kind(kind).is_some() => left_out_kind(kind),
            _ if !rights.cover(&record.header) => Some("restricted"),
            RecordKind::Link => {
                for end in self.records.decrypt_as::<Link>(record)?.ends() {
                    if !self.store.any(end, 0).await?.is_some_and(|end| rights.cover(&end.header)) {
                        return Ok(Some("restricted"));
                    }
                }
                None
            }
            _ => None,
        })
    }

    /// One version as a line of JSON.
    pub(super) async fn handover_line(&self, admitted: &Admitted, record: &StoredRecord) -> Result<String, ApiError> {
        let (header, (data, attached_to)) = (&record.header, self.handover_data(admitted, record).await?);
        let (source, primary) = (header.source.as_ref(), header.life.primary.as_ref());
        let line = serde_json::json!({
            "id": header.id, "version": header.version, "kind": header.kind, "state": header.state,
            "owner": header.owner, "level": header.level, "labels": header.labels, "came": header.life.came,
            "source": source.map(|it| &it.list), "source_ref": source.map(|it| &it.reference),
            "created_at": header.created.at.rfc3339(), "created_by": header.created.by,
            "updated_at": header.updated.at.rfc3339(), "updated_by": header.updated.by,
            "stage": primary.map(|it| it.stage), "until": primary.and_then(|it| it.until).map(|it| it.rfc3339()),
            "attached_to": attached_to, "data": data,
        });
        Ok(line.to_string())
    }

    /// The content of a version, and the record that it is attached to.
    async fn handover_data(
        &self,
        admitted: &Admitted,
        record: &StoredRecord,
    ) -> Result<(Value, Option<RecordId>), ApiError> {
        use RecordKind as K;
        let (records, header, mut attached_to) = (&self.records, &record.header, None);
        let data = match header.kind {
            K::Lookout => write("Lookout", &lookout_shown(&records.decrypt_lookout(record)?)),
            K::Subject => json::write("Subject", &subject_shown(&records.decrypt_as(record)?)),
            K::TravelDocument => document_data(paper_to(&records.decrypt_as(record)?)),
            K::Crossing => self.crossing_data(record).await,
            K::Link => json::write("LinkRecord", &link_to(header, &records.decrypt_as(record)?)),
            K::Manifest => json::write(
                "Manifest",
                &self.manifest_service.manifest_of_record(record).await?.ok_or(ApiError::NoRecord)?.0,
            ),
            K::Note => {
                let note: Discrepancy = records.decrypt_as(record)?;
                attached_to = Some(note.record);
                json::write("DiscrepancyNote", &note.message(header))
            }
            K::Biometric => {
                let biometric: Biometric = records.decrypt_as(record)?;
                attached_to = Some(biometric.crossing);
                json::write("BiometricReference", &biometric.message(header))
            }
            K::Image => {
                let image: Image = records.decrypt_as(record)?;
                attached_to = Some(image.record);
                let stored = self.store.image(header.dataset, header.id).await?;
                let stored = stored.ok_or_else(|| ApiError::Internal(format!("image {} has no bytes", header.id)))?;
                let content = records.keys().open(Scope::Image(header.dataset, header.id), &stored.sealed);
                let content = content.map_err(|error| crypto_error(&format!("image {}", header.id), &error))?;
                json::write(
                    "GetImageResponse",
                    &v1::GetImageResponse { image: Some(image.message(header)), content, audit: None },
                )
            }
            K::Secondary | K::Moir | K::Cmir | K::Seizure | K::Warning | K::I94 | K::Check => {
                let seen = SeenCase::for_export(header.clone(), records.decrypt_as(record)?, false);
                // Read as a caller without a port. Otherwise a system could name a port and get the details that only
                // officers there see of an open inspection.
                let mut reader = admitted.clone();
                reader.caller.port = PortId::new(NO_PORT)?;
                let mut message = self.case_reader.case_summary(&reader, &seen).await?;
                self.case_reader.add_matches_and_log(&reader, &seen.case, &mut message).await?;
                // The name would disclose the lookout, which may be another agency's.
                message.matches.iter_mut().for_each(|found| found.name.clear());
                self.case_data(&seen.case, &message).await
            }
            K::EnhancedDocument | K::Redress | K::Flight => Err(ApiError::NoRecord),
        };
        Ok((data?, attached_to))
    }
}

/// A document, with the passport that it is tied to if there is one.
fn document_data(paper: v1::Paper) -> Result<Value, ApiError> {
    let mut data = json::write("TravelDocument", &paper.document.unwrap_or_default())?;
    if !paper.passport_number.is_empty() {
        (data["passport_number"], data["passport_country"]) =
            (paper.passport_number.into(), paper.passport_country.into());
    }
    Ok(data)
}
