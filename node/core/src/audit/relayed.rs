//! Answers that a core node has audited and released for a port (decision 171). The port passes on their exact bytes.

use std::time::Duration;

use model::base::codec::{self, CodecError};
use model::base::ids::NodeId;
use prost::Message;
use proto::v1::InspectResponse;
use raft::error::GroupError;
use raft::groups::Groups;
use raft::remote::{CoreNode, CoreReply, SeenIndexes};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::Released;

#[derive(Serialize, Deserialize)]
enum Reply<N> {
    Rejected,
    Declined { node: NodeId, reason: String },
    Answered { node: NodeId, answer: Vec<u8>, notes: N },
}

/// A core node's answer to a check.
pub(crate) struct Relayed<N> {
    pub node: NodeId,
    pub answer: Released<InspectResponse>,
    /// For the port's node only, never for its caller.
    pub notes: N,
    /// Set if the answer rests on changes that the port's mirrors have yet to receive.
    pub lacked: Option<SeenIndexes>,
}

/// What became of a check at a core node.
pub(crate) enum Outcome<N> {
    Answered(Box<Relayed<N>>),
    /// The request is not valid, whoever sends it.
    Rejected,
    /// The node can serve none of this port's checks for now.
    Declined {
        node: NodeId,
        reason: String,
    },
    /// The caller was denied access, by a directory that was this far.
    Denied(SeenIndexes),
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum RelayError {
    #[error(transparent)]
    Group(#[from] GroupError),
    #[error(transparent)]
    Codec(#[from] CodecError),
    #[error("the reply is not an answer that a quorum has audited")]
    Unaudited,
}

/// Encodes a core node's reply.
pub(crate) fn reply<N: Serialize>(
    node: NodeId,
    answer: Released<InspectResponse>,
    notes: N,
) -> Result<Vec<u8>, CodecError> {
    codec::bytes_of(&Reply::Answered { node, answer: answer.into_encoded(|body| body.encode_to_vec()), notes })
}

/// Encodes a core node's reply to a request that is not valid.
pub(crate) fn rejection() -> Result<Vec<u8>, CodecError> {
    codec::bytes_of(&Reply::<()>::Rejected)
}

/// Encodes the reply of a core node that can serve none of a port's checks for now.
pub(crate) fn decline(node: NodeId, reason: String) -> Result<Vec<u8>, CodecError> {
    codec::bytes_of(&Reply::<()>::Declined { node, reason })
}

/// Sends an encoded check to a core node.
pub(crate) async fn ask<N: DeserializeOwned>(
    groups: &Groups,
    core: &CoreNode,
    check: Vec<u8>,
    deadline: Duration,
) -> Result<Outcome<N>, RelayError> {
    let (body, lacked) = match groups.relay_check(core, check, deadline).await? {
        CoreReply::Served { body, lacked } => (body, lacked),
        CoreReply::Denied(directory) => return Ok(Outcome::Denied(directory)),
    };
    let (node, answer, notes) = match codec::payload::<Reply<N>>(&body)? {
        Reply::Rejected => return Ok(Outcome::Rejected),
        Reply::Declined { node, reason } => return Ok(Outcome::Declined { node, reason }),
        Reply::Answered { node, answer, notes } => (node, answer, notes),
    };
    let answer = Released::relayed(answer).ok_or(RelayError::Unaudited)?;
    Ok(Outcome::Answered(Box::new(Relayed { node, answer, notes, lacked })))
}

#[cfg(test)]
mod tests {
    use proto::v1::AuditRef;

    use super::*;

    #[test]
    fn only_an_answer_that_a_quorum_audited_is_passed_on() {
        let passed_on = |released_by: Option<&str>| {
            let audit = released_by.map(|by| AuditRef { released_by: by.into(), ..Default::default() });
            let sent = InspectResponse { audit, ..Default::default() }.encode_to_vec();
            Released::relayed(sent.clone()).map(|answer| answer.into_encoded(|_| Vec::new()) == sent)
        };
        assert_eq!([Some("quorum"), Some("spool"), None].map(passed_on), [Some(true), None, None]);
    }
}
