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

/// Refuses an unknown type of image, and names all types that are accepted. It decodes nothing.
fn check_type(content: &[u8]) -> Result<()> {
    if content.is_empty() || portrait::is_jpeg2000(content) {
        return Ok(());
    }
    match portrait::viewable(content, content.len(), || true) {
        Err(error @ portrait::Error::UnknownFormat) => Err(not_stored(&format!("it {error}"))),
        _ => Ok(()),
    }
}

/// Turns a decision about a photograph into a refusal of its item. Errors that a retry can cure still fail the call.
fn for_item(error: ApiError) -> ApiError {
    use RefusalCode::{
        AuditSplit, DecisionLapsed, DecisionRevoked, KeyReplaced, OutboxGap, RequestTooOld, StaleVersion, WrongGroup,
    };
    let is_temporary = |code| {
        matches!(
            code,
            AuditSplit
                | DecisionLapsed
                | DecisionRevoked
                | KeyReplaced
                | OutboxGap
                | RequestTooOld
                | StaleVersion
                | WrongGroup
        )
    };
    match &error {
        ApiError::Refused(refusal) if is_temporary(refusal.code) => error,
        _ if error.is_refusal() => not_stored(&error.to_string()),
        _ => error,
    }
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
        check_type(&content)?;
        self.images.receive_photograph(&link.admitted, record, content).await.map_err(for_item)
    }
}

#[cfg(test)]
mod tests {
    use model::access::denial::Denial;
    use model::base::error::Refusal;

    use super::*;

    #[test]
    fn an_unknown_type_of_image_is_refused_with_the_accepted_types() {
        assert!(matches!(check_type(b"junk"), Err(ApiError::Invalid(it)) if it.reason.ends_with("PNG or JPEG 2000")));
        assert!(check_type(b"").is_ok());
    }

    #[test]
    fn a_refused_photograph_refuses_only_its_item_and_an_outage_fails_the_call() {
        let refused = |code| ApiError::from(Refusal::new(code, "refused"));
        for error in [ApiError::denied(Denial::Function), refused(RefusalCode::Held), refused(RefusalCode::WrongState)]
        {
            assert!(matches!(for_item(error), ApiError::Invalid(it) if it.field == "data.photograph"));
        }
        for error in [ApiError::Deadline, refused(RefusalCode::WrongGroup), refused(RefusalCode::DecisionLapsed)] {
            let code = error.code().to_string();
            assert_eq!(for_item(error).code(), code);
        }
    }
}
