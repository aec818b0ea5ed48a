//! How a call finds the groups of its records, wherever their slots are just now (`raft::routing`).

use std::sync::Arc;
use std::time::Duration;

use model::audit::event::EventPayload;
use model::base::error::RefusalCode;
use model::base::ids::{RecordId, RequestId, SlotId};
use model::command::{Command, Outcome};
use raft::error::GroupError;
use raft::routing::Routing;

use super::Api;
use crate::gate::Admitted;
use crate::records::sharded::patience;
use crate::records::store::RecordStore;
use crate::runtime::error::ApiError;

/// Between two looks at a slot that is between two groups.
const LOOK: Duration = Duration::from_millis(10);

impl Api {
    /// Where the slots are, as this node has them.
    pub(super) fn routing(&self) -> Result<Arc<Routing>, ApiError> {
        Ok(self.0.groups.routing()?)
    }

    /// The same, once it has all records that were acknowledged before.
    pub(super) async fn current(&self, admitted: &Admitted) -> Result<Arc<Routing>, ApiError> {
        let _parked = admitted.park();
        Ok(self.0.groups.linearize(patience(&self.0.groups, admitted.left()?)).await?)
    }

    /// The store, once it has every acknowledged write to the slot of a record.
    pub(super) async fn fresh(
        &self,
        admitted: &Admitted,
        id: RecordId,
    ) -> Result<&(dyn RecordStore + 'static), ApiError> {
        let _parked = admitted.park();
        self.0.store.catch_up(Some(id), admitted.left()?).await?;
        Ok(&*self.0.store)
    }

    /// Where the slots are, once none of these is between two groups.
    pub(super) async fn writable(&self, admitted: &Admitted, slots: &[SlotId]) -> Result<Arc<Routing>, ApiError> {
        loop {
            let routing = self.routing()?;
            if slots.iter().all(|slot| routing.taker(*slot).is_some()) {
                return Ok(routing);
            }
            tokio::time::sleep(LOOK.min(admitted.left()?)).await;
        }
    }

    /// Proposes a command about a record to whichever group takes its slot.
    pub(super) async fn propose_about(
        &self,
        id: RecordId,
        admitted: &Admitted,
        request: RequestId,
        command: Command,
    ) -> Result<Outcome, ApiError> {
        let (slot, mut refused_by) = (id.slot(), None);
        loop {
            let attempt = async {
                let owner = self.writable(admitted, &[slot]).await?.holder(slot)?.id();
                Ok::<_, ApiError>((owner, self.propose(owner, admitted, request, command.clone()).await?))
            };
            match (attempt.await, refused_by) {
                (Ok((owner, Outcome::Refused(refusal))), _) if refusal.code == RefusalCode::WrongGroup => {
                    refused_by = Some(owner);
                    // Each attempt is an entry of a log: the next one waits until this node knows what that group did.
                    drop(self.0.groups.get(owner)?.linearize(admitted.left()?).await);
                    tokio::time::sleep(LOOK).await;
                }
                (Ok((_, outcome)), _) => return Ok(outcome),
                (Err(error), None) => return Err(error),
                // A proposal is repeated where its answer is lost: the group may have taken it before it froze the slot.
                (Err(error), Some(group)) => {
                    return Err(GroupError::Unknown { group, reason: error.to_string() }.into());
                }
            }
        }
    }

    /// Whether the answer that an event tells of lacked a group.
    pub(super) fn was_partial(&self, payload: &EventPayload) -> Result<bool, ApiError> {
        let mut first = self.routing()?.holdings().first.groups();
        first.retain(|group| !self.0.groups.is_removed(*group));
        Ok(payload.partial.is_some() || payload.as_of.len() < first.len())
    }
}
