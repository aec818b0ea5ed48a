//! Serves the queries and mirrors of other nodes.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use model::audit::archive::{Segment, SegmentRows};
use model::base::ids::{GroupId, NodeId};
use model::cluster::slots::SlotSet;
use model::keys::data_key::DataKey;
use model::records::record::StoredRecord;
use model::records::travel_document::{DocumentStatus, TravelDocument};
use model::storage::StorageError;
use raft::machine::State;
use raft::remote::{CopyOutcome, DecisionCopies, Handler, Host, IndexStep};

use node_core::audit::archive::Objects;
use node_core::audit::island::Island;
use node_core::cluster::scale::Replicas;
use node_core::records::Records;
use node_core::runtime::env::{BoxFuture, Work};
use node_core::services::primary::relay::LaneRelay;
use node_core::services::take_back;
use node_records::RecordIndexes;

/// Every query that a peer may send.
const QUERIES: &[&[Handler]] = &[
    node_core::services::shards::log_reads::QUERIES,
    node_core::services::take_back::QUERIES,
    node_core::cluster::scale::MOVE_QUERIES,
    node_core::cluster::scale::REMOVAL_QUERIES,
    node_core::cluster::scale::removed_changes::QUERIES,
    node_core::gate::sign_ins::QUERIES,
    node_core::records::lane_lists::QUERIES,
    node_core::records::lane_queries::QUERIES,
    node_core::backup::recovery::QUERIES,
    node_core::backup::shards::QUERIES,
    node_core::cluster::retention::destroy::QUERIES,
    node_core::cluster::retention::items::QUERIES,
    node_core::cluster::retention::manifests::QUERIES,
    node_core::cluster::retention::orders::QUERIES,
    node_core::records::survey_reads::QUERIES,
    node_retention::QUERIES,
    node_cases::QUERIES,
    node_core::records::batches::QUERIES,
    node_core::records::changes::QUERIES,
    node_core::records::entries::QUERIES,
    node_core::records::marks::QUERIES,
    node_core::records::notices::QUERIES,
    node_core::records::sharded::QUERIES,
    node_core::records::traveller_events::QUERIES,
];

pub(super) struct PeerHost {
    pub records: Records,
    pub archive: Option<Arc<Objects>>,
    pub replicas: Replicas,
    pub indexes: RecordIndexes,
    pub work: Work,
    /// Set once the spools are open, if the node has any.
    pub island: Arc<OnceLock<Island>>,
    /// Set once the services have started.
    pub lanes: Arc<OnceLock<Arc<LaneRelay>>>,
    pub offers: take_back::Receiver,
}

impl Host for PeerHost {
    fn handler(&self, name: &str) -> Option<Handler> {
        QUERIES.iter().copied().flatten().find(|handler| handler.name == name).copied()
    }

    fn is_reported(&self, document: &StoredRecord) -> bool {
        !self.records.decrypt_as::<TravelDocument>(document).is_ok_and(|it| it.status == DocumentStatus::Valid)
    }

    fn awaits_key(&self, record: &StoredRecord) -> bool {
        let (ring, key) = (self.records.keys().ring(), record.sealed.key);
        !ring.knows(key) && ring.data_key_ids().iter().all(|known| *known < key)
    }

    fn adopt_keys(&self, keys: Vec<DataKey>, within: Duration) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move { self.records.keys().adopt(&keys, within).await.map_err(|error| error.to_string()) })
    }

    fn take_back(&self, from: NodeId, offer: Vec<u8>) -> BoxFuture<'_, Result<Vec<u8>, String>> {
        Box::pin(async move { self.offers.take(from, &offer).await.map_err(|error| error.as_cause()) })
    }

    fn store_decision_copies(&self, from: NodeId, copies: DecisionCopies) -> BoxFuture<'_, CopyOutcome> {
        Box::pin(async move {
            match self.island.get() {
                Some(island) => island.store_copies(from, copies).await,
                None => CopyOutcome::OtherPort,
            }
        })
    }

    fn answer_lane_check(&self, from: NodeId, check: Vec<u8>) -> BoxFuture<'_, Result<Option<Vec<u8>>, String>> {
        Box::pin(async move {
            let lanes = self.lanes.get().cloned().ok_or_else(|| "the node is starting".to_string())?;
            lanes.answer(from, check).await.map_err(|error| error.to_string())
        })
    }

    fn segment(&self, group: GroupId, segment: &Segment) -> Result<Arc<SegmentRows>, StorageError> {
        let missing = || StorageError::Archive(format!("{} is archived; start the node with --archive", segment.year));
        self.archive.as_ref().ok_or_else(missing)?.fetch(group, segment)
    }

    fn check_segment(&self, group: GroupId, segment: &Segment) -> Result<(), StorageError> {
        let missing = || StorageError::Archive("the node was started without --archive".into());
        self.archive.as_ref().ok_or_else(missing)?.confirm(group, segment)
    }

    fn indexed(&self, group: GroupId) -> u64 {
        self.replicas.get(group).map_or(0, |replica| replica.covered())
    }

    fn index_steps(&self, group: GroupId, after: u64) -> BoxFuture<'_, Option<Vec<IndexStep>>> {
        Box::pin(async move { self.replicas.get(group).ok()?.steps_after(after).await })
    }

    fn search_records(
        &self,
        group: GroupId,
        among: (State<'_>, &SlotSet),
        search: &[u8],
    ) -> Result<Result<Vec<u8>, String>, StorageError> {
        Ok(self.indexes.search(group, among, search)?.map_err(|error| error.to_string()))
    }

    fn offload(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'_, ()> {
        // The caller notices a panic by the missing result.
        Box::pin(async move { self.work.run(work).await.unwrap_or_default() })
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_query_has_a_name_of_its_own() {
        let mut names = std::collections::BTreeSet::new();
        for handler in super::QUERIES.concat() {
            assert!(names.insert(handler.name), "{}", handler.name);
        }
    }
}
