//! The field `photograph` in the data of a lookout or subject record: an image in Base64 (decision 165).

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use model::base::error::{Invalid, RefusalCode};
use model::base::ids::RecordId;
use model::cluster::feature::Feature;
use node_core::runtime::error::{ApiError, Result};
use node_core::services::partners::link::Link;
use proto::items::PHOTOGRAPH;
use serde_json::Value;

use crate::interfaces::InterfaceService;

/// The largest photograph that is sent. In Base64 it leaves room for the record in an item that another cluster accepts.
pub(crate) const BYTES_MAX: usize = 512 << 10;

pub(crate) fn encode(content: &[u8]) -> Value {
    STANDARD.encode(content).into()
}

fn not_stored(cause: &str) -> ApiError {
    Invalid::new(format!("data.{PHOTOGRAPH}"), format!("the record is stored, but not this field: {cause}")).into()
}

impl InterfaceService {
    /// Attaches the photograph of an item whose record is stored, so that a bad photograph never keeps a lookout from the
    /// lanes.
    pub(super) async fn store_photograph(&self, link: &Link, record: RecordId, photograph: Value) -> Result<()> {
        if !self.shards.directory(&link.admitted, |state| state.level()).await?.has(Feature::InterfacePhotographs) {
            return Err(not_stored(&format!("it needs feature level {}", Feature::InterfacePhotographs.level())));
        }
        let content = photograph.as_str().and_then(|text| STANDARD.decode(text).ok());
        let content = content.ok_or_else(|| not_stored("it is not Base64"))?;
        self.images.receive_photograph(&link.admitted, record, content).await.map_err(|error| match error {
            ApiError::Invalid(invalid) => not_stored(&invalid.to_string()),
            ApiError::Refused(refusal) if refusal.code == RefusalCode::Held => not_stored(&refusal.text),
            other => other,
        })
    }
}
