//! Routing: which group holds a record, and reads at a required freshness.

pub mod copy_age;
pub mod health;
mod leaves;
pub mod log_reads;
pub mod logs;
pub mod reach;

use std::sync::Arc;
use std::time::Duration;

use model::audit::event::EventPayload;
use model::base::ids::{GroupId, RecordId, SlotId};
use model::screening::policy::Policies;
use raft::groups::Groups;
use raft::machine::State;
use raft::routing::Routing;

use crate::audit::island::Island;
use crate::gate::Admitted;
use crate::records::sharded::patience;
use crate::records::store::RecordStore;
use crate::runtime::error::ApiError;

/// A replica that has not heard from its group for longer than this gives no local answer: it may have been removed
/// from the group. An island has its own limit.
pub const LOCAL_AGE_MAX: Duration = Duration::from_secs(5);

/// The polling interval for a slot that is moving between groups.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// Finds the groups and logs that hold data, and reads them at the required freshness.
#[derive(Clone)]
pub struct Shards {
    pub(crate) groups: Groups,
    pub(crate) island: Option<Island>,
    pub(crate) store: Arc<dyn RecordStore>,
}

impl Shards {
    /// The matching policies in force, as this node's directory replica knows them.
    pub fn policies(&self) -> Result<Policies, ApiError> {
        Ok(self.groups.get(GroupId::Directory)?.read(|state| state.policies())?.unwrap_or_default())
    }

    /// This node's view of slot ownership.
    pub fn routing(&self) -> Result<Arc<Routing>, ApiError> {
        Ok(self.groups.routing()?)
    }

    /// The routing, once this node has every acknowledged write.
    pub async fn current(&self, admitted: &Admitted) -> Result<Arc<Routing>, ApiError> {
        let _parked = admitted.park();
        Ok(self.groups.linearize(patience(&self.groups, admitted.left()?)).await?)
    }

    /// The store, once it has every acknowledged write to the slot of a record.
    pub async fn fresh(&self, admitted: &Admitted, id: RecordId) -> Result<&(dyn RecordStore + 'static), ApiError> {
        let _parked = admitted.park();
        self.store.catch_up(Some(id), admitted.left()?).await?;
        Ok(&*self.store)
    }

    /// The routing, once none of these slots is moving.
    pub async fn writable(&self, admitted: &Admitted, slots: &[SlotId]) -> Result<Arc<Routing>, ApiError> {
        loop {
            let routing = self.routing()?;
            if slots.iter().all(|slot| routing.taker(*slot).is_some()) {
                return Ok(routing);
            }
            tokio::time::sleep(CHECK_INTERVAL.min(admitted.left()?)).await;
        }
    }

    /// Whether the answer that an audit event records was partial, because a records group was not searched.
    pub fn was_partial(&self, payload: &EventPayload) -> Result<bool, ApiError> {
        let mut first = self.routing()?.holdings().first.groups();
        first.retain(|group| !self.groups.is_removed(*group));
        Ok(payload.partial.is_some() || payload.as_of.len() < first.len())
    }

    /// The directory as of everything acknowledged before, from this node's replica.
    pub async fn directory<T>(
        &self,
        admitted: &Admitted,
        read: impl FnOnce(State<'_>) -> raft::storage::Result<T>,
    ) -> Result<T, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        directory.linearize(admitted.left()?).await?;
        Ok(directory.read(read)?)
    }
}
