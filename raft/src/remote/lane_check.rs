//! Carries a lane's check from a distant port to a core node, and the answer back (decision 171).

use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::base::limits::MESSAGE_BYTES_MAX;
use serde::{Deserialize, Serialize};

use super::{Call, CoreNode, SeenIndexes, decode, encode};
use crate::error::GroupError;
use crate::groups::Groups;
use crate::network::PIPED_BYTES_MAX;

/// The name of the call between nodes. A change to what it carries needs a new name, and so does its probe.
pub(crate) const LANE_CHECK: &str = "lane-check";

/// How long the core node may take to catch up with the port.
const CATCH_UP: Duration = Duration::from_millis(250);

/// A check or its answer, with what its sender has seen.
#[derive(Serialize, Deserialize)]
struct Message {
    seen: SeenIndexes,
    #[serde(with = "serde_bytes")]
    body: Vec<u8>,
}

#[derive(Serialize, Deserialize)]
enum Reply {
    Served(Message),
    Denied(SeenIndexes),
}

/// What a core node replied to a check.
#[doc(hidden)]
pub enum CoreReply {
    Served {
        body: Vec<u8>,
        /// Set if the answer rests on changes that the port's mirrors have yet to receive.
        lacked: Option<SeenIndexes>,
    },
    /// It denied the caller access, with a directory that was this far.
    Denied(SeenIndexes),
}

impl Groups {
    /// Sends an encoded check to a core node. Fails if that node cannot serve it.
    #[doc(hidden)]
    pub async fn relay_check(
        &self,
        core: &CoreNode,
        check: Vec<u8>,
        deadline: Duration,
    ) -> Result<CoreReply, GroupError> {
        let (id, directory) = (GroupId::Directory, self.get(GroupId::Directory)?);
        let body = encode(id, &Message { seen: self.seen_indexes(), body: check })?;
        let is_bulk = body.len() > PIPED_BYTES_MAX;
        let call = Call { name: LANE_CHECK, body: body.into(), is_bulk, hedge_after: deadline, deadline };
        let reply: Reply = directory.hedged(vec![core.peer.clone()], call, &|it| decode(id, it)).await?;
        Ok(match reply {
            Reply::Served(Message { seen, body }) => CoreReply::Served { body, lacked: self.adopt_indexes(seen) },
            Reply::Denied(seen) => CoreReply::Denied(seen),
        })
    }

    pub(crate) async fn answer_lane_check(&self, from: NodeId, request: &[u8]) -> Result<Vec<u8>, GroupError> {
        self.require_core()?;
        let (id, directory) = (GroupId::Directory, self.get(GroupId::Directory)?);
        let Message { seen, body } = decode(id, request)?;
        // Otherwise the answer could lack a lookout, a revocation or a crossing that the port knows of.
        if !self.catch_up_with(&seen, CATCH_UP).await {
            return Err(directory.unavailable("this node is behind the port"));
        }
        let host = directory.host()?;
        let answer = host.answer_lane_check(from, body).await.map_err(|reason| directory.unavailable(reason))?;
        let reply = match answer {
            Some(body) => Reply::Served(Message { seen: self.seen_indexes(), body }),
            None => Reply::Denied(self.seen_of_directory()),
        };
        let reply = encode(id, &reply)?;
        // A larger message would end the stream, with the other calls on it.
        (reply.len() <= MESSAGE_BYTES_MAX)
            .then_some(reply)
            .ok_or_else(|| directory.unavailable("the answer is too large"))
    }
}
