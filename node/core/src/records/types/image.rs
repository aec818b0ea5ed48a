//! The descriptions of images. Their bytes are in a table of their own.

use model::base::ids::{Token, to_hex};
use model::records::image::Image;
use model::records::record::{RecordHeader, RecordKind};
use proto::v1;

use crate::records::{RecordType, Records};

impl RecordType for Image {
    const KIND: RecordKind = RecordKind::Image;
    type Message = v1::Image;

    fn name(&self) -> &str {
        ""
    }

    fn tokens(&self, records: &Records) -> Vec<Token> {
        vec![records.keys().ring().pictured(self.record)]
    }

    fn message(self, header: &RecordHeader) -> Self::Message {
        let Image { record: _, caption, media_type, width, height, bytes, sha256 } = self;
        v1::Image {
            id: header.id.to_string(),
            state: header.state.to_string(),
            caption,
            media_type: media_type.to_string(),
            width,
            height,
            bytes,
            sha256: to_hex(&sha256),
            attached_at: header.created.at.rfc3339(),
            attached_by: header.created.by.to_string(),
        }
    }
}
