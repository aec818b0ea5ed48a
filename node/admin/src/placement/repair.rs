//! Shows, pauses and resumes automatic repair. The controller is `node_core::cluster::repair`.

use std::time::Duration;

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::ids::GroupId;
use model::cluster::feature::Feature;
use model::cluster::placement::repair::PAUSED;
use model::command::repair::Change;
use model::storage::tables::REPAIR;
use node_core::audit::Released;
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::Call;
use proto::v1 as message;

use crate::placement::{PlacementService, STATUS_WAIT};

/// The deadline for the directory's leader to report what it is waiting for.
const PROBE: Duration = Duration::from_secs(1);

type RepairReply = Result<Released<message::RepairResponse>, ApiError>;

rpcs! { repair_server::Repair for PlacementService, |service, admitted, call, it| {
    status: Call { name: "repair_status", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.repair_status().await;
    pause as PAUSE: Call::new("repair_pause", EventKind::Administration, Function::ClusterAdministration),
        audit []
        => service.pause_repair(PAUSE, admitted, true).await;
    resume as RESUME: Call::new("repair_resume", EventKind::Administration, Function::ClusterAdministration),
        audit []
        => service.pause_repair(RESUME, admitted, false).await;
} }

impl PlacementService {
    async fn pause_repair(&self, call: Call, admitted: &Admitted, is_paused: bool) -> RepairReply {
        let order = self.operations.order(admitted, Change::Pause(is_paused).into());
        self.operations.administer(call, admitted, order).await?;
        self.repair_status().await
    }

    async fn repair_status(&self) -> RepairReply {
        let directory = self.groups.get(GroupId::Directory)?;
        // Without a quorum, report this node's view.
        drop(directory.linearize(STATUS_WAIT).await);
        let (repair, applied) =
            directory.read(|state| Ok((REPAIR.get(state.0, &())?.unwrap_or_default(), state.placement()?)))?;
        let (is_on, mut status) = (directory.machine().level().has(Feature::AutomaticRepair), directory.status());
        let waits = match status.leader.and_then(|leader| status.addresses.remove_entry(&leader)) {
            _ if !is_on => format!("it needs feature level {}", Feature::AutomaticRepair.level()),
            None => "the directory has no leader".to_string(),
            Some(leader) => match self.groups.inventory_of(leader, PROBE).await {
                Ok(inventory) if repair.is_paused => inventory.repair_waits,
                // The reason is that of the leader's last round, which may have preceded the resume.
                Ok(inventory) => inventory.repair_waits.replace(PAUSED, "it was just resumed, and starts shortly"),
                Err(_) => "the directory's leader does not answer".to_string(),
            },
        };
        let moving = repair.current(applied.as_ref()).map(ToString::to_string);
        let state = match &moving {
            _ if !is_on => "off",
            _ if repair.is_paused => "paused",
            Some(_) => "moving",
            None if waits.is_empty() => "idle",
            None => "waiting",
        };
        Ok(Released::without_record_data(message::RepairResponse {
            state: state.to_string(),
            paused: repair.is_paused,
            dead: repair.dead.iter().map(|node| node.0).collect(),
            moving: moving.unwrap_or_default(),
            waits,
        }))
    }
}
