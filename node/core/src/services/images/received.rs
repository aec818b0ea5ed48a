//! The photograph of a person, as partner interfaces receive and send it (decision 165).

use access::{Act, Object};
use model::base::ids::RecordId;
use model::command::Outcome;
use model::records::image::Image;
use model::records::record::{RecordHeader, RecordKind, RecordState, StoredRecord};

use super::{DETACH, ImageService};
use crate::gate::Admitted;
use crate::runtime::error::ApiError;

/// The caption of a received photograph. Only an image whose caption starts with this word is sent to partners.
const FACE: &str = "Face";

fn is_face(image: &Image) -> bool {
    image.caption.split(|c: char| !c.is_alphanumeric()).next().is_some_and(|word| word.eq_ignore_ascii_case(FACE))
}

impl ImageService {
    /// The images of a record that show a face, oldest first.
    async fn faces(&self, record: RecordId) -> Result<Vec<(StoredRecord, Image)>, ApiError> {
        let mut faces = Vec::new();
        for stored in self.store.attached(record, self.records.keys().ring().pictured(record)).await? {
            if stored.header.kind == RecordKind::Image {
                let image: Image = self.records.decrypt_as(&stored)?;
                faces.extend(is_face(&image).then_some((stored, image)));
            }
        }
        Ok(faces)
    }

    /// The bytes of the newest image of a record that shows a face and has at most `bytes_max` of them. The caller
    /// has authorised the record, and must name it in the audit event.
    pub async fn photograph_of(&self, record: &RecordHeader, bytes_max: usize) -> Result<Option<Vec<u8>>, ApiError> {
        let faces = self.faces(record.id).await?;
        let Some((stored, _)) = faces.into_iter().rfind(|(_, image)| image.bytes as usize <= bytes_max) else {
            return Ok(None);
        };
        let (_, content) = self.content_of(record, &stored.header.id.to_string()).await?;
        Ok(Some(content))
    }

    /// Makes `content` the only photograph that the calling system has attached to a record that it sent. Empty content
    /// leaves none. It is safe to repeat.
    pub async fn receive_photograph(
        &self,
        admitted: &Admitted,
        id: RecordId,
        content: Vec<u8>,
    ) -> Result<(), ApiError> {
        let record = self.shards.fresh(admitted, id).await?.any(id, 0).await?;
        let Some(record) = record.filter(|it| it.header.state == RecordState::Active) else { return Ok(()) };
        self.gate.may(admitted, Act::Update, Object::of(&record.header))?;
        let (mut outdated, caller) = (self.faces(id).await?, &admitted.caller.user);
        outdated.retain(|(stored, _)| stored.header.updated.by == *caller);
        if !content.is_empty() {
            let (content, _) = self.to_store(admitted, content).await?;
            let (image, count) = (Image::of(id, FACE, &content)?, outdated.len());
            outdated.retain(|(_, other)| other.sha256 != image.sha256);
            if outdated.len() == count {
                let stored = self.store_image(admitted, self.gate.request_id(), &record.header, &image, &content);
                if let Outcome::Refused(refusal) = Box::pin(stored).await? {
                    return Err(refusal.into());
                }
            }
        }
        for (stored, _) in outdated {
            drop(Box::pin(self.detach_from(admitted, DETACH, self.gate.request_id(), &record, stored.header)).await?);
        }
        Ok(())
    }
}
