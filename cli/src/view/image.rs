//! Image metadata.

use batch::answer::AuditRef;
use client::v1;
use serde::Serialize;

/// An image of a record, without its bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Image {
    pub id: String,
    pub state: String,
    pub caption: String,
    pub media_type: String,
    pub width: u32,
    pub height: u32,
    pub bytes: u32,
    pub sha256: String,
    pub attached_at: String,
    pub attached_by: String,
}

impl From<v1::Image> for Image {
    fn from(message: v1::Image) -> Self {
        let v1::Image { id, state, caption, media_type, width, height, bytes, sha256, attached_at, attached_by } =
            message;
        Self { id, state, caption, media_type, width, height, bytes, sha256, attached_at, attached_by }
    }
}

impl Image {
    /// The image on one line.
    pub fn to_line(&self) -> String {
        let Self { id, caption, media_type, width, height, attached_at, attached_by, .. } = self;
        let (kib, detached) = (self.bytes.div_ceil(1_024), if self.state == "removed" { ", detached" } else { "" });
        format!(
            "{id}  {caption} ({media_type}, {width} x {height}, {kib} KiB{detached}), {attached_at} by {attached_by}"
        )
    }
}

/// An image that was written to a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Fetched {
    #[serde(flatten)]
    pub image: Image,
    pub audit: Option<AuditRef>,
}
