//! Serves the queries and mirrors of other nodes.

use std::sync::Arc;

use model::audit::archive::{Segment, SegmentRows};
use model::base::ids::GroupId;
use model::records::record::StoredRecord;
use model::records::travel_document::{DocumentStatus, TravelDocument};
use model::storage::StorageError;
use raft::remote::{Handler, Host};

use crate::audit::archive::Objects;
use crate::cluster::scale::Replicas;
use crate::records::Records;
use crate::runtime::env::{BoxFuture, Work};

/// Every query that a peer may send.
const QUERIES: &[&[Handler]] = &[
    crate::services::audit_reads::QUERIES,
    crate::cluster::scale::MOVE_QUERIES,
    crate::cluster::scale::REMOVAL_QUERIES,
    crate::records::lane_queries::QUERIES,
    crate::backup::shards::QUERIES,
    crate::cluster::retention::destroy::QUERIES,
    crate::cluster::retention::manifests::QUERIES,
    crate::records::survey_reads::QUERIES,
    crate::services::retention::status::QUERIES,
    crate::records::batches::QUERIES,
    crate::records::changes::QUERIES,
    crate::records::entries::QUERIES,
    crate::records::notices::QUERIES,
    crate::records::sharded::QUERIES,
];

pub(super) struct PeerHost {
    pub records: Records,
    pub archive: Option<Arc<Objects>>,
    pub replicas: Replicas,
    pub work: Work,
}

impl Host for PeerHost {
    fn handler(&self, name: &str) -> Option<Handler> {
        QUERIES.iter().copied().flatten().find(|handler| handler.name == name).copied()
    }

    fn is_reported(&self, document: &StoredRecord) -> bool {
        !self.records.open_as::<TravelDocument>(document).is_ok_and(|it| it.status == DocumentStatus::Valid)
    }

    fn awaits_key(&self, record: &StoredRecord) -> bool {
        let (ring, key) = (self.records.keys().ring(), record.sealed.key);
        !ring.knows(key) && ring.data_key_ids().iter().all(|known| *known < key)
    }

    fn segment(&self, group: GroupId, segment: &Segment) -> Result<Arc<SegmentRows>, StorageError> {
        let missing = || StorageError::Archive(format!("{} is archived; start the node with --archive", segment.year));
        self.archive.as_ref().ok_or_else(missing)?.fetch(group, segment)
    }

    fn check_segment(&self, group: GroupId, segment: &Segment) -> Result<(), StorageError> {
        let missing = || StorageError::Archive("the node was started without --archive".into());
        self.archive.as_ref().ok_or_else(missing)?.read(group, segment).map(drop)
    }

    fn indexed(&self, group: GroupId) -> u64 {
        self.replicas.get(group).map_or(0, |replica| replica.covered())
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
