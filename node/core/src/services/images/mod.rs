//! Images of records (F19.5). Every call is authorised against the record, and a view's event names that record.
//! Quotas, the accounting of disclosures and audit searches therefore treat viewing an image as viewing its record.

pub mod decoder;
mod imported;
mod received;
pub mod view;

use std::sync::Arc;

use access::{Act, Object};
use model::access::admit::Visible;
use model::access::denial::Denial;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{RecordId, RequestId, to_hex};
use model::base::limits::{IMAGE_BYTES_MAX, IMAGES_MAX};
use model::cluster::feature::Feature;
use model::command::attach_image::AttachImage;
use model::command::remove::{RemoveRecord, held};
use model::command::{Command, Outcome};
use model::identity::ssn;
use model::keys::seal::Scope;
use model::records::image::{Image, may_have_images};
use model::records::record::{RecordHeader, RecordKind, RecordState, StoredRecord};
use proto::v1 as message;
use raft::groups::Groups;

use crate::audit::Released;
use crate::gate::{Admitted, Gate, Need};
use crate::records::store::RecordStore;
use crate::records::{Heading, RecordType, Records, crypto_error};
use crate::rpcs;
use crate::runtime::error::ApiError;
use crate::services::images::decoder::Decoder;
use crate::services::images::imported::{IMPORTED_CAPTION, is_importing};
use crate::services::reading::{RecordReader, also_showing, require_visible_as};
use crate::services::requests::image_need::function_for;
use crate::services::requests::{Call, Requests, request_id};
use crate::services::shards::Shards;
use crate::services::writing::{RecordWriter, change_answer};

pub(super) fn id_of(field: &str, text: &str) -> Result<RecordId, Invalid> {
    text.parse().map_err(|_| Invalid::new(field, "expected 32 hexadecimal digits".into()))
}

/// A record that can have images, and the request as authorised for that record.
type WithImages<T> = Result<(Admitted, T), ApiError>;

/// Serves the images attached to records.
#[derive(Clone)]
pub struct ImageService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
    pub decoder: Decoder,
}

rpcs! { images_server::Images for ImageService, |service, admitted, call, it| {
    attach as ATTACH: Call::new("image_attach", EventKind::ImageWrite, Function::RecordUpdate),
        audit ["id" = it.record.clone(), "caption" = ssn::guarded_text(it.caption.trim())]
        => service.attach_image(admitted, it).await;
    detach as DETACH: Call::new("image_detach", EventKind::ImageWrite, Function::RecordUpdate),
        audit ["id" = it.record.clone(), "image" = it.image.clone()]
        => service.detach_image(admitted, it).await;
    list as LIST: Call::new("image_list", EventKind::ImageView, Function::RecordView),
        audit ["id" = it.record.clone()]
        => service.list_images(admitted, it).await;
    get as GET: Call::new("image_get", EventKind::ImageView, Function::RecordView),
        audit ["id" = it.record.clone(), "image" = it.image.clone()]
        => service.get_image(admitted, it).await;
} }

impl ImageService {
    /// A visible record that can have images, from a linearizable read.
    async fn parent_record(&self, call: Call, admitted: &Admitted, record: &str) -> WithImages<Visible<StoredRecord>> {
        let id = id_of("record", record)?;
        let record = self.shards.fresh(admitted, id).await?.any(id, 0).await?;
        // Any other kind reads as missing, and so does a document that only primary inspection may see (R19).
        let kind = record.as_ref().map(|record| record.header.kind).filter(|kind| may_have_images(*kind));
        let kind = kind.unwrap_or(RecordKind::TravelDocument);
        let is_importer = record.as_ref().is_some_and(|it| self.acts_as_importer(call, admitted, &it.header));
        let function = if is_importer { Function::ListImport } else { function_for(call, kind) };
        // Like the case itself, the documents of a redress case are visible only within the agency that owns the case.
        let is_foreign = kind == RecordKind::Redress
            && record.as_ref().is_some_and(|record| record.header.owner != admitted.caller.agency);
        let entitled = self.gate.with_function(admitted, function).filter(|_| !is_foreign);
        let entitled = entitled.ok_or(ApiError::Hidden(Denial::Function));
        let seen = entitled.and_then(|entitled| require_visible_as(&entitled.visibility, kind, record));
        // Missing and hidden records of every kind are refused alike.
        let (mut admitted, need) = (admitted.clone(), if seen.is_ok() { Need::Function(function) } else { call.need });
        self.gate.authorise(&mut admitted, need).await?;
        Ok((admitted, seen?))
    }

    /// Like `parent_record`, and checks that the caller may read the record.
    async fn parent_to_read(&self, admitted: &Admitted, record: &str) -> WithImages<Visible<StoredRecord>> {
        let (admitted, record) = self.parent_record(GET, admitted, record).await?;
        self.reader.readable(&admitted, &record)?;
        Ok((admitted, record))
    }

    /// Like `parent_record`, and checks that the caller may change the record.
    async fn parent_to_change(&self, admitted: &Admitted, record: &str) -> WithImages<StoredRecord> {
        let (admitted, record) = self.parent_record(ATTACH, admitted, record).await?;
        let record = record.into_inner();
        self.gate.may(&admitted, Act::Update, Object::of(&record.header))?;
        let is_gated_lookout = record.header.kind == RecordKind::Lookout && admitted.authorised.is_some();
        if is_gated_lookout && !is_importing(&admitted) && !self.gate.may_use(&admitted, Function::LookoutUpdate) {
            return Err(admitted.also_needs(Function::LookoutUpdate));
        }
        Ok((admitted, record))
    }

    /// The images or biometric references of a record that the caller sees, oldest first.
    pub(super) async fn attachments<T: RecordType>(&self, record: RecordId) -> Result<Vec<T::Message>, ApiError> {
        let all = self.store.attached(record, self.records.keys().ring().pictured(record)).await?;
        let of_kind = all.iter().filter(|it| it.header.kind == T::KIND);
        of_kind.map(|it| Ok(self.records.decrypt_as::<T>(it)?.message(&it.header))).collect()
    }

    /// An image of this record. Another record's image reads as missing.
    async fn image_of(&self, record: &RecordHeader, image: &str) -> Result<(RecordHeader, Image), ApiError> {
        let id = id_of("image", image)?;
        let stored = self.store.get(record.dataset, id).await?;
        let stored = stored.filter(|stored| stored.header.kind == RecordKind::Image).ok_or(ApiError::NoRecord)?;
        let image: Image = self.records.decrypt_as(&stored)?;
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
        let change_id = request_id(&request.request_id)?;
        let (ref admitted, StoredRecord { header: record, .. }) =
            self.parent_to_change(admitted, &request.record).await?;
        // Wait for the feature level: a replica of an earlier release would refuse this command while the others apply
        // it, and the replicas would diverge.
        if record.kind == RecordKind::Redress
            && !self
                .groups
                .routing()?
                .holder(record.id.slot())?
                .group()
                .machine()
                .level()
                .has(Feature::RedressDocuments)
        {
            let reason = format!(
                "documents of a redress case need feature level {}: finish the upgrade",
                Feature::RedressDocuments.level()
            );
            return Err(Invalid::new("record", reason).into());
        }
        let (content, warnings) = self.to_store(admitted, request.content).await?;
        let image = Image::of(record.id, &ssn::guarded_text(&request.caption), &content)?;
        if is_importing(admitted) && !image.caption.starts_with(IMPORTED_CAPTION) {
            let reason = format!("must be `{IMPORTED_CAPTION}ID` unless you may update the lookout");
            return Err(Invalid::new("caption", reason).into());
        }
        change_answer(self.store_image(admitted, change_id, &record, &image, &content).await?, warnings)
    }

    /// Attaches an image to a record that the caller may change.
    async fn store_image(
        &self,
        admitted: &Admitted,
        change_id: RequestId,
        record: &RecordHeader,
        image: &Image,
        content: &[u8],
    ) -> Result<Outcome, ApiError> {
        let keys = self.records.keys();
        let is_import = image.caption.starts_with(IMPORTED_CAPTION) && self.may_import(admitted, record);
        let id = match is_import {
            true => self.imported_id(record.id, &to_hex(&image.sha256)),
            false => RecordId::of_image(record.id, keys.ring().content(&image.sha256)),
        };
        let mut existing = self.attachments::<Image>(record.id).await?;
        // A shared limit would tell an importer how many other images there are.
        existing.retain(|other| self.is_imported(record.id, other) == is_import);
        if existing.len() >= IMAGES_MAX && existing.iter().all(|other| other.id != id.to_string()) {
            return Err(Invalid::new("record", format!("has {IMAGES_MAX} images: detach one first")).into());
        }
        let heading = Heading::attached_to(record, id, RecordKind::Image);
        keys.ready_for(record.dataset, admitted.left()?).await?;
        let draft = self.records.encrypt(heading, image)?;
        let content = keys.seal_record(record.dataset, Scope::Image(record.dataset, id), content);
        let content = content.map_err(|error| crypto_error("a new image", &error))?;
        let event = self.writer.change_event(admitted, ATTACH.kind, change_id)?;
        let command = Command::AttachImage(AttachImage { record: record.id, draft, content, event });
        self.writer.propose_about(id, admitted, change_id, command).await
    }

    /// JPEG 2000 is stored as PNG, which browsers and released clients can show.
    async fn to_store(
        &self,
        admitted: &Admitted,
        content: Vec<u8>,
    ) -> Result<(Vec<u8>, Vec<message::Warning>), ApiError> {
        if !portrait::is_jpeg2000(&content) {
            return Ok((content, Vec::new()));
        }
        let picture = self.decoder.viewable(admitted, "content", &content, IMAGE_BYTES_MAX).await?;
        let how = if picture.is_reduced { "reduced to" } else { "of" };
        let text = format!("JPEG 2000 is stored as a PNG {how} {} by {} pixels", picture.width, picture.height);
        Ok((picture.content, vec![message::Warning { field: "content".into(), text }]))
    }

    async fn detach_image(
        &self,
        admitted: &Admitted,
        request: message::DetachImageRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let change_id = request_id(&request.request_id)?;
        let (ref admitted, record) = self.parent_to_change(admitted, &request.record).await?;
        let (header, image) = self.image_of(&record.header, &request.image).await?;
        if is_importing(admitted) && header.id != self.imported_id(image.record, &to_hex(&image.sha256)) {
            return Err(ApiError::Hidden(Denial::Function));
        }
        self.detach_from(admitted, DETACH, change_id, &record, header).await
    }

    /// Detaches an image or biometric reference from a record that the caller may change.
    pub(super) async fn detach_from(
        &self,
        admitted: &Admitted,
        call: Call,
        change_id: RequestId,
        record: &StoredRecord,
        RecordHeader { id, state, dataset, .. }: RecordHeader,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        // If it is already detached, the log decides whether this request is a retry.
        if state == RecordState::Active {
            if record.header.state != RecordState::Active {
                return Err(ApiError::NoRecord);
            }
            held(record).map_or(Ok(()), Err)?;
        }
        let event = self.writer.change_event(admitted, call.kind, change_id)?;
        let remove = RemoveRecord { dataset, id, expected_version: None, event };
        let outcome = self.writer.propose_about(id, admitted, change_id, Command::RemoveRecord(remove)).await?;
        change_answer(outcome, Vec::new())
    }

    async fn list_images(
        &self,
        admitted: &Admitted,
        request: message::ListImagesRequest,
    ) -> Result<Released<message::ListImagesResponse>, ApiError> {
        let (ref admitted, record) = self.parent_record(LIST, admitted, &request.record).await?;
        if is_importing(admitted) {
            // `list-import` reads no record, so the list is a part of the right to change the images.
            self.gate.may(admitted, Act::Update, Object::of(&record.get().header))?;
        } else {
            self.reader.readable(admitted, &record)?;
        }
        let id = record.get().header.id;
        let mut images = self.attachments::<Image>(id).await?;
        images.retain(|image| !is_importing(admitted) || self.is_imported(id, image));
        let admitted = also_showing(admitted, images.iter().map(|image| &image.id));
        self.reader
            .release_showing(&admitted, LIST, &[record], message::ListImagesResponse { images, audit: None })
            .await
    }

    async fn get_image(
        &self,
        admitted: &Admitted,
        request: message::GetImageRequest,
    ) -> Result<Released<message::GetImageResponse>, ApiError> {
        let (ref admitted, record) = self.parent_to_read(admitted, &request.record).await?;
        self.release_image(admitted, record, &request.image).await
    }

    async fn release_image(
        &self,
        admitted: &Admitted,
        record: Visible<StoredRecord>,
        image: &str,
    ) -> Result<Released<message::GetImageResponse>, ApiError> {
        let (image, content) = self.content_of(&record.get().header, image).await?;
        let admitted = also_showing(admitted, [&image.id]);
        let body = message::GetImageResponse { image: Some(image), content, audit: None };
        self.reader.release_showing(&admitted, GET, &[record], body).await
    }

    /// An image with its bytes. The caller has authorised the record, and must name it in the audit event.
    pub async fn content_of(&self, record: &RecordHeader, image: &str) -> Result<(message::Image, Vec<u8>), ApiError> {
        let (header, image) = self.image_of(record, image).await?;
        let stored = self.store.image(header.dataset, header.id).await?;
        let stored = stored.ok_or_else(|| ApiError::Internal(format!("image {} has no bytes", header.id)))?;
        let content = self.records.keys().open(Scope::Image(header.dataset, header.id), &stored.sealed);
        let content = content.map_err(|error| crypto_error(&format!("image {}", header.id), &error))?;
        Ok((image.message(&header), content))
    }
}
