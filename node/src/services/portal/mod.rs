//! The services of `portal.proto`.

mod api_keys;
mod catalog;
mod copies;
mod jobs;
mod single_sign_on;

use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::PAGE_MAX;
use model::records::lookout::bounded;

/// Reads the `records` field of a request.
fn record_ids(texts: &[String]) -> Result<Vec<RecordId>, Invalid> {
    bounded("records", texts.len(), PAGE_MAX)?;
    texts.iter().map(|text| text.parse().map_err(|error: Invalid| Invalid::new("records", error.reason))).collect()
}
