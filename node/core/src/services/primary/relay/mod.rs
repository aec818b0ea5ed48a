//! A distant port relays each check to its nearest core node, where the reads and the audit event are near. The check
//! then crosses the port's link once (decision 171). Every other call of a lane stays at the port.

mod at_core;
mod at_port;
mod call;
mod declines;
mod facts;
mod notes;

use std::sync::Arc;
use std::time::Duration;

use proto::v1 as message;
use raft::groups::Groups;
use raft::remote::CoreNode;

pub use self::at_core::Unserved;
use self::declines::Declines;
use crate::audit::Released;
use crate::services::primary::PrimaryService;
use crate::services::primary::inspect::Inspector;
use crate::services::requests::Requests;
use crate::services::requests::wire::Server;
use crate::services::shards::reach::is_up;
use crate::services::stays::StayReader;

/// A port relays if its round trip to the nearest core node is at least this long. A nearer one gains too little to
/// justify moving its searches to the core.
pub const RELAYS_FROM: Duration = Duration::from_millis(5);

type Answer = Released<message::InspectResponse>;

/// The server of the lanes' calls. On a core node it also answers the checks that ports relay.
pub struct LaneRelay {
    groups: Groups,
    requests: Arc<Requests>,
    inspector: Arc<Inspector>,
    stays: Arc<StayReader>,
    /// Serves the calls that are not relayed.
    local: Arc<dyn Server>,
    relays_from: Duration,
    declines: Declines<Arc<CoreNode>>,
}

impl LaneRelay {
    pub fn new(primary: &Arc<PrimaryService>, relays_from: Duration) -> Self {
        Self {
            groups: primary.inspector.groups.clone(),
            requests: primary.requests.clone(),
            inspector: primary.inspector.clone(),
            stays: primary.dispositions.stays.clone(),
            local: primary.primary_server(),
            relays_from,
            declines: Declines::new(),
        }
    }

    fn is_gated(&self) -> bool {
        self.requests.gate.authority().is_some()
    }

    fn hears_all_records(&self) -> bool {
        self.groups.routing().is_ok_and(|routing| routing.shares().all(|share| is_up(share.group())))
    }
}
