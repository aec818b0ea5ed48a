//! The photograph of a person, as partner interfaces receive and send it (decision 165).

use std::time::Duration;

use access::{Act, Object};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::command::Outcome;
use model::records::image::Image;
use model::records::record::{RecordHeader, RecordKind, RecordState, StoredRecord};

use super::{DETACH, ImageService};
use crate::gate::Admitted;
use crate::runtime::error::ApiError;

/// The caption of a received photograph. Only an image whose caption starts with this word is sent to partners.
const FACE: &str = "Face";
/// With less time left no conversion starts, so that the call can still answer for the other items.
const LEFT_MIN: Duration = Duration::from_secs(2);

/// A conversion that is too slow or fails is the image's fault. As an error of the call, it would make the gateway
/// repeat the batch for ever, and hold up every later lookout.
fn as_fault_of_image(error: ApiError) -> ApiError {
    match error {
        ApiError::Deadline | ApiError::Internal(_) => {
            Invalid::new("content", "could not be converted from JPEG 2000 in time".into()).into()
        }
        other => other,
    }
}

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
            if portrait::is_jpeg2000(&content) && admitted.left()? < LEFT_MIN {
                return Err(as_fault_of_image(ApiError::Deadline));
            }
            let (content, _) = self.to_store(admitted, content).await.map_err(as_fault_of_image)?;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_conversion_refuses_only_its_item() {
        for error in [ApiError::Deadline, ApiError::Internal("a decoder failed".into())] {
            assert!(matches!(as_fault_of_image(error), ApiError::Invalid(_)));
        }
    }
}
