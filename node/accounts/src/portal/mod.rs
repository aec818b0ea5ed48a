//! The services of `portal.proto`.

pub(crate) mod api_keys;
pub(crate) mod catalog;
pub(crate) mod copies;
pub(crate) mod jobs;

use std::sync::Arc;

use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::PAGE_MAX;
use model::records::lookout::bounded;
use node_core::gate::Gate;
use node_core::records::Records;
use node_core::records::store::RecordStore;
use node_core::services::reading::RecordReader;
use node_core::services::requests::Requests;
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use raft::groups::Groups;

/// Reads the `records` field of a request.
fn record_ids(texts: &[String]) -> Result<Vec<RecordId>, Invalid> {
    bounded("records", texts.len(), PAGE_MAX)?;
    texts.iter().map(|text| text.parse().map_err(|error: Invalid| Invalid::new("records", error.reason))).collect()
}

/// Serves what only the portal needs: API keys, jobs, copies and the catalogue.
#[derive(Clone)]
pub struct PortalService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
}
