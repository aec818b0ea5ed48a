//! The data of an item: a record in the shape of the public API, without enhanced licences and tribal cards (F55).

use model::access::interface::ItemKind;
use model::identity::ssn;
use model::records::case::{Case, CaseState, Details, StepKind};
use model::records::crossing::{Crossing, DocumentUsed, is_enhanced};
use model::records::record::StoredRecord;
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::partners::link::Link;
use node_core::services::primary::crossings::crossing_record;
use proto::convert::lookout_shown;
use proto::convert::papers::paper_to;
use proto::convert::subjects::subject_shown;
use proto::v1;
use serde_json::Value;

use crate::feeds::FeedService;
use crate::feeds::fields::redact;
use crate::feeds::items::Revision;
use crate::interfaces::json;
use crate::interfaces::json::write;

impl FeedService {
    pub(super) async fn item_data(
        &self,
        link: &Link,
        record: &StoredRecord,
        revision: Revision,
    ) -> Result<Value, ApiError> {
        let records = &self.records;
        // A receiver would refuse the whole record for a masked Social Security number.
        let is_whole = |document: &v1::Document| !ssn::is_masked(&document.number);
        match revision.class.1 {
            ItemKind::Lookout => {
                let mut lookout = lookout_shown(&records.decrypt_lookout(record)?);
                lookout.documents.retain(is_whole);
                write("Lookout", &lookout)
            }
            ItemKind::Subject => {
                let mut subject = subject_shown(&records.decrypt_as(record)?);
                subject.documents.retain(is_whole);
                json::write("Subject", &subject)
            }
            ItemKind::TravelDocument => {
                json::write("TravelDocument", &paper_to(&records.decrypt_as(record)?).document.unwrap_or_default())
            }
            ItemKind::Crossing => self.crossing_data(record).await,
            ItemKind::Manifest => {
                let (manifest, _) =
                    self.manifest_service.manifest_for_partner(link, record).await?.ok_or(ApiError::NoRecord)?;
                json::write("Manifest", &manifest)
            }
            kind @ (ItemKind::Secondary | ItemKind::Moir | ItemKind::Cmir | ItemKind::I94) => {
                let (mut header, mut case) = (record.header.clone(), records.decrypt_as::<Case>(record)?);
                if kind == ItemKind::Moir {
                    // Recording the delivery must not change the item.
                    case.log.retain(|entry| entry.step != StepKind::SarSent);
                    (case.state, header.version, header.updated.at) = (CaseState::Nominated, 0, revision.at);
                }
                let seen = SeenCase::for_export(header, case, kind == ItemKind::Secondary);
                // Read the case as of its revision, so that the item does not depend on the current date.
                let mut reader = link.admitted.clone();
                reader.at = revision.at;
                self.case_data(&seen.case, &self.case_reader.case_summary(&reader, &seen).await?).await
            }
        }
    }

    pub(super) async fn crossing_data(&self, record: &StoredRecord) -> Result<Value, ApiError> {
        let mut crossing: Crossing = self.records.decrypt_as(record)?;
        let is_withheld = match &crossing.document {
            Some(document) => self.is_never_shared(document).await?,
            None => false,
        };
        let withheld = crossing.document.take_if(|_| is_withheld);
        let mut data =
            json::write("CrossingRecord", &crossing_record(record.header.id, &record.header.created, crossing))?;
        withheld.iter().for_each(|document| redact(&mut data, &document.number));
        Ok(data)
    }

    /// A case as JSON. Its message already lacks the withheld documents of its people, but its texts may repeat them.
    pub(super) async fn case_data(&self, case: &Case, message: &v1::CaseRecord) -> Result<Value, ApiError> {
        let mut documents = Vec::from_iter(case.people.iter().filter_map(|person| person.document.as_ref()));
        if let Details::Secondary(inspection) = &case.details {
            documents.extend(&inspection.crossing.document);
        }
        let mut data = json::write("CaseRecord", message)?;
        for document in documents {
            if self.is_never_shared(document).await? {
                redact(&mut data, &document.number);
            }
        }
        Ok(data)
    }

    async fn is_never_shared(&self, document: &DocumentUsed) -> Result<bool, ApiError> {
        Ok(document.kind.as_deref().is_some_and(is_enhanced)
            || self.documents.is_primary_only(&document.number).await?)
    }
}
