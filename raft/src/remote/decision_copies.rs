//! Carries officers' decisions between the nodes of one port while they are offline (decision 157). From feature
//! level 15.

use std::time::Duration;

use model::audit::event::EventDraft;
use model::base::ids::NodeId;
use serde::{Deserialize, Serialize};

use super::{Call, decode, encode};
use crate::error::GroupError;
use crate::group::Group;

/// The name of the call between nodes. A drill lets it pass, as the loss of a port's link does.
pub(crate) const DECISION_COPIES: &str = "decision-copies";

/// Spooled events that carry decisions, oldest first. Without events, it only introduces the sender.
#[doc(hidden)]
#[derive(Serialize, Deserialize)]
pub struct DecisionCopies {
    /// The sender's port code.
    pub port: String,
    pub events: Vec<EventDraft>,
}

#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum CopyOutcome {
    /// The decisions are durable in the receiver's spools.
    Stored,
    /// The receiver is at the same port, but is connected or cannot spool them now.
    NotNow,
    /// The receiver is no island of that port.
    OtherPort,
}

impl Group {
    /// Sends copies to another node. It needs no quorum.
    #[doc(hidden)]
    pub async fn send_decision_copies(
        &self,
        peer: (NodeId, String),
        copies: &DecisionCopies,
        deadline: Duration,
    ) -> Result<CopyOutcome, GroupError> {
        let (id, body) = (self.id(), encode(self.id(), copies)?.into());
        let call = Call { name: DECISION_COPIES, body, is_bulk: true, hedge_after: deadline, deadline };
        self.hedged(vec![peer], call, &|reply| decode(id, reply)).await
    }

    pub(crate) async fn answer_decision_copies(&self, from: NodeId, request: &[u8]) -> Result<Vec<u8>, GroupError> {
        let (host, copies) = (self.host()?, decode(self.id(), request)?);
        encode(self.id(), &host.store_decision_copies(from, copies).await)
    }
}
