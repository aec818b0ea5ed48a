//! Images of records (F19.5). Every call names the record and is decided on it, and the event of a view names it as what was shown:
//! so budgets, the accounting of disclosures and the audit's questions take a look at an image for a look at its record.

use access::{Act, Object};
use model::access::admit::Visible;
use model::access::denial::Denial;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::command::Command;
use model::command::attach_image::AttachImage;
use model::command::remove::{RemoveRecord, held};
use model::error::Invalid;
use model::ids::RecordId;
use model::image::{Image, may_have_images};
use model::limits::IMAGES_MAX;
use model::record::{RecordHeader, RecordKind, RecordState, StoredRecord};
use model::seal::Scope;
use model::ssn;
use proto::v1 as message;

use super::writing::{change_answer, sighted_as};
use super::{Api, Call, request_id};
use crate::audit::Released;
use crate::gate::{Admitted, Need};
use crate::records::{DATASET, Heading, RecordType, unopened};
use crate::runtime::error::ApiError;

const ATTACH: Call =
    Call { name: "image_attach", kind: EventKind::ImageWrite, need: Need::Function(Function::RecordUpdate) };
const DETACH: Call =
    Call { name: "image_detach", kind: EventKind::ImageWrite, need: Need::Function(Function::RecordUpdate) };
const LIST: Call = Call { name: "image_list", kind: EventKind::ImageView, need: Need::Function(Function::RecordView) };
const GET: Call = Call { name: "image_get", kind: EventKind::ImageView, need: Need::Function(Function::RecordView) };

fn id_of(field: &str, text: &str) -> Result<RecordId, Invalid> {
    text.parse().map_err(|_| Invalid::new(field, "expected 32 hexadecimal digits".into()))
}

impl Api {
    /// A record that may have images, as of everything acknowledged before, if the caller sees it.
    async fn pictured(&self, admitted: &Admitted, record: &str) -> Result<Visible<StoredRecord>, ApiError> {
        let id = id_of("record", record)?;
        let record = self.fresh(admitted, id).await?.get(DATASET, id).await?;
        // Any other kind is missing, and a document for the lane alone is hidden (R19).
        let kind = record.as_ref().map(|record| record.header.kind).filter(|kind| may_have_images(*kind));
        sighted_as(&admitted.cut, kind.unwrap_or(RecordKind::TravelDocument), record)
    }

    /// The same, if he may read it.
    async fn pictured_to_read(&self, admitted: &Admitted, record: &str) -> Result<Visible<StoredRecord>, ApiError> {
        let record = self.pictured(admitted, record).await?;
        self.readable(admitted, &record)?;
        Ok(record)
    }

    /// The same, if he may change it.
    async fn pictured_to_change(&self, admitted: &Admitted, record: &str) -> Result<StoredRecord, ApiError> {
        let record = self.pictured(admitted, record).await?.into_inner();
        self.0.gate.may(admitted, Act::Update, Object::of(&record.header))?;
        let is_gated_lookout = record.header.kind == RecordKind::Lookout && admitted.authorised.is_some();
        if is_gated_lookout && !self.0.gate.may_use(admitted, Function::LookoutUpdate) {
            return Err(ApiError::denied(Denial::Function));
        }
        Ok(record)
    }

    /// The images of a record that are attached, the oldest first.
    async fn images_of(&self, record: &RecordHeader) -> Result<Vec<StoredRecord>, ApiError> {
        self.0.store.attached(record.id, self.0.records.keys().ring().pictured(record.id)).await
    }

    /// An image of this record; that of another one is missing.
    async fn image_of(&self, record: &RecordHeader, image: &str) -> Result<(RecordHeader, Image), ApiError> {
        let id = id_of("image", image)?;
        let stored = self.0.store.get(DATASET, id).await?;
        let stored = stored.filter(|stored| stored.header.kind == RecordKind::Image).ok_or(ApiError::NoRecord)?;
        let image: Image = self.0.records.open_as(&stored)?;
        if image.record != record.id {
            return Err(ApiError::NoRecord);
        }
        Ok((stored.header, image))
    }

    async fn attach_image(
        &self,
        admitted: &Admitted,
        request: message::AttachImageRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let own = request_id(&request.request_id)?;
        let record = self.pictured_to_change(admitted, &request.record).await?.header;
        let image = Image::of(record.id, &ssn::guarded_text(&request.caption), &request.content)?;
        let keys = self.0.records.keys();
        let id = RecordId::of_image(record.id, keys.ring().content(&image.sha256));
        let there = self.images_of(&record).await?;
        if there.len() >= IMAGES_MAX && there.iter().all(|other| other.header.id != id) {
            return Err(Invalid::new("record", format!("has {IMAGES_MAX} images: detach one first")).into());
        }
        let heading = Heading::beside(&record, id, RecordKind::Image);
        keys.ready_for(DATASET, admitted.left()?).await?;
        let draft = self.0.records.encrypt(heading, &image)?;
        let content = keys.seal_record(DATASET, Scope::Image(DATASET, id), &request.content);
        let content = content.map_err(|error| unopened("a new image", &error))?;
        let event = self.change_event(admitted, ATTACH.kind, own)?;
        let command = Command::AttachImage(AttachImage { record: record.id, draft, content, event });
        change_answer(self.propose_about(id, admitted, own, command).await?, Vec::new())
    }

    async fn detach_image(
        &self,
        admitted: &Admitted,
        request: message::DetachImageRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let own = request_id(&request.request_id)?;
        let record = self.pictured_to_change(admitted, &request.record).await?;
        let (RecordHeader { id, state, .. }, _) = self.image_of(&record.header, &request.image).await?;
        // Of one that is off already the log says whether this request did it.
        if state == RecordState::Active {
            if record.header.state != RecordState::Active {
                return Err(ApiError::NoRecord);
            }
            held(&record).map_or(Ok(()), Err)?;
        }
        let event = self.change_event(admitted, DETACH.kind, own)?;
        let remove = RemoveRecord { dataset: DATASET, id, expected_version: None, event };
        let outcome = self.propose_about(id, admitted, own, Command::RemoveRecord(remove)).await?;
        change_answer(outcome, Vec::new())
    }

    async fn list_images(
        &self,
        admitted: &Admitted,
        request: message::ListImagesRequest,
    ) -> Result<Released<message::ListImagesResponse>, ApiError> {
        let record = self.pictured_to_read(admitted, &request.record).await?;
        let mut images = Vec::new();
        for image in self.images_of(&record.get().header).await? {
            images.push(self.0.records.open_as::<Image>(&image)?.message(&image.header));
        }
        self.release_showing(admitted, LIST, &[record], message::ListImagesResponse { images, audit: None }).await
    }

    async fn get_image(
        &self,
        admitted: &Admitted,
        request: message::GetImageRequest,
    ) -> Result<Released<message::GetImageResponse>, ApiError> {
        let record = self.pictured_to_read(admitted, &request.record).await?;
        let (header, image) = self.image_of(&record.get().header, &request.image).await?;
        let stored = self.0.store.image(DATASET, header.id).await?;
        let stored = stored.ok_or_else(|| ApiError::Internal(format!("image {} has no bytes", header.id)))?;
        let content = self.0.records.keys().open(Scope::Image(DATASET, header.id), &stored.sealed);
        let content = content.map_err(|error| unopened(&format!("image {}", header.id), &error))?;
        let body = message::GetImageResponse { image: Some(image.message(&header)), content, audit: None };
        self.release_showing(admitted, GET, &[record], body).await
    }
}

serve! {
    images_server::Images {
        attach: ATTACH => attach_image,
        detach: DETACH => detach_image,
        list: LIST => list_images,
        get: GET => get_image,
    }
}
