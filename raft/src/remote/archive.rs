//! Queries that reach archived years of an audit log.

use model::audit::archive::Segment;
use model::cluster::slots::SlotSet;
use model::storage::archive::Archived;
use proto::transport::BoxFuture;
use tokio::sync::oneshot;

use super::{Handler, Query};
use crate::error::GroupError;
use crate::group::Group;
use crate::machine::State;
use crate::storage::{self, StorageError};

/// Runs a query on local rows. If it needs an archived row, it fails with [`StorageError::Archive`].
pub(super) fn run_locally<Q: Query>(query: &Q, state: State<'_>, slots: &SlotSet) -> storage::Result<Q::Output> {
    let guarded = Archived { local: state.0, fetch: None };
    query.run(State(if Q::READS_ARCHIVE { &guarded } else { state.0 }), slots)
}

/// Whether a peer failed because of the archive. Errors cross the network as text.
pub(super) fn is_archive_fault(error: &GroupError) -> bool {
    matches!(error, GroupError::Unavailable { reason, .. } if reason.contains(&StorageError::Archive(String::new()).to_string()))
}

impl Group {
    /// Runs a query with the archive, on another thread and under a limit of its own: a slow store delays no other read.
    pub(super) fn query_archive(&self, handler: Handler, query: Vec<u8>) -> BoxFuture<'_, Result<Vec<u8>, GroupError>> {
        Box::pin(async move {
            let permit = self.shared().archive.clone().acquire_owned().await;
            let (group, host, (done, result)) = (self.clone(), self.host()?, oneshot::channel());
            let work = move || {
                let (_permit, id) = (permit, group.id());
                let fetch = |segment: &Segment| host.segment(id, segment);
                let output = group.read(|state| {
                    let rows = Archived { local: state.0, fetch: Some(&fetch) };
                    (handler.run_with_archive)(id, State(&rows), &SlotSet::all(), &query)
                });
                // The caller may have gone.
                drop(done.send(output));
            };
            self.host()?.offload(Box::new(work)).await;
            match result.await.map_err(|_| self.unavailable("the read panicked"))? {
                Err(GroupError::Storage(error @ StorageError::Archive(_))) => Err(self.unavailable(error.to_string())),
                output => output?,
            }
        })
    }
}
