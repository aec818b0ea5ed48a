//! A log entry: a command with all of its inputs, so that `apply` reads nothing else.

use serde::{Deserialize, Serialize};

pub use crate::base::caller::{Caller, Decision};
use crate::base::codec::{CodecError, Stored, payload};
use crate::base::ids::RequestId;
use crate::base::time::UnixMillis;
use crate::command::Command;
use crate::command::signed::Signature;
use crate::compat::envelope_v1::{EnvelopeV1, EnvelopeV2};

/// One entry of a group's log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    pub request: RequestId,
    /// None for what the cluster does by itself (deliveries, ticks, bootstrap).
    pub caller: Option<Caller>,
    pub decision: Option<Decision>,
    /// The leader's clock when it proposed the entry. Log time is the maximum of these so far.
    pub time: UnixMillis,
    pub command: Command,
    /// The caller's signature over the command's statement, for commands that grant rights.
    pub signature: Option<Signature>,
}

impl Stored for Envelope {
    const TAG: u16 = 5;
    const VERSION: u8 = 3;

    fn of_version(version: u8, bytes: &[u8]) -> Option<Result<Self, CodecError>> {
        match version {
            1 => Some(payload::<EnvelopeV1>(bytes).map(Self::from)),
            2 => Some(payload::<EnvelopeV2>(bytes).map(Self::from)),
            _ => None,
        }
    }
}
