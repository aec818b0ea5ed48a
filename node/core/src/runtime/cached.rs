//! A value that is read from a replica once for each applied position, and so is never older than the replica.

use std::sync::{Arc, Mutex, PoisonError};

use raft::error::GroupError;
use raft::group::Group;
use raft::machine::State;
use raft::storage;

/// A cached read of a replica. Each use of one instance must name the same group and make the same read.
pub struct Cached<T>(Mutex<Option<(u64, Arc<T>)>>);

impl<T> Default for Cached<T> {
    fn default() -> Self {
        Self(Mutex::new(None))
    }
}

impl<T> Cached<T> {
    /// The value as of the group's applied position, or a later one.
    pub fn read(
        &self,
        group: &Group,
        read: impl FnOnce(State<'_>) -> storage::Result<T>,
    ) -> Result<Arc<T>, GroupError> {
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // Take the position before reading the state, so that the value is at least that new. Read barriers, replies to
        // writes and staleness checks use the same position, so their guarantees hold for the cached value too.
        let applied = group.machine().progress_now().applied;
        if let Some((_, value)) = cached.as_ref().filter(|(at, _)| *at == applied) {
            return Ok(value.clone());
        }
        let value = Arc::new(group.read(read)?);
        *cached = Some((applied, value.clone()));
        Ok(value)
    }
}
