//! Routes a call to the groups that currently own its records' slots (`raft::routing`).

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

/// The polling interval for a slot that is moving between groups.
const LOOK: Duration = Duration::from_millis(10);

impl Api {
    /// This node's view of slot ownership.
    pub(super) fn routing(&self) -> Result<Arc<Routing>, ApiError> {
        Ok(self.0.groups.routing()?)
    }

    /// The same, once this node has every acknowledged write.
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

    /// The routing, once none of these slots is moving.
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
                    // Each attempt adds a log entry, so catch up with that group before the next one.
                    drop(self.0.groups.get(owner)?.linearize(admitted.left()?).await);
                    tokio::time::sleep(LOOK).await;
                }
                (Ok((_, outcome)), _) => return Ok(outcome),
                (Err(error), None) => return Err(error),
                // A proposal is retried if its reply is lost, so the group may have applied it before freezing the
                // slot.
                (Err(error), Some(group)) => {
                    return Err(GroupError::Unknown { group, reason: error.to_string() }.into());
                }
            }
        }
    }

    /// Whether an event's answer lacked a group.
    pub(super) fn was_partial(&self, payload: &EventPayload) -> Result<bool, ApiError> {
        let mut first = self.routing()?.holdings().first.groups();
        first.retain(|group| !self.0.groups.is_removed(*group));
        Ok(payload.partial.is_some() || payload.as_of.len() < first.len())
    }
}
