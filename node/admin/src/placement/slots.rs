//! Groups and their slots, as an operator watches, adds and moves them. The steps are taken by
//! `node_core::cluster::scale`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::access::function::Function;
use model::audit::event::{EventKind, Verdict};
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{GroupId, NodeId, SlotId};
use model::cluster::placement::repair::split_order;
use model::cluster::placement::{Cluster, holders_for};
use model::cluster::scale::{Order, choose_founder};
use model::cluster::slots::SlotSet;
use model::command::Command;
use model::command::growth::SplitGroup;
use model::command::scale::{AddGroup, OrderMove};
use node_core::audit::Released;
use node_core::cluster::placement::Survey;
use node_core::cluster::scale::{Coverage, obstacle, remove_group};
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::Call;
use node_core::services::requests::terms::number;
use proto::v1 as message;

use crate::placement::PlacementService;

const ADMINISTRATION: Need = Need::Function(Function::ClusterAdministration);
/// The default rate in rows per second.
const RATE_DEFAULT: u32 = 2_000;
/// Slots that are shown as hot.
const HOT_SLOTS_SHOWN: usize = 5;
/// How long the status waits for the directory's leader before it answers without one.
const STATUS_WAIT: Duration = Duration::from_millis(300);

type SlotsReply = Result<Released<message::SlotsResponse>, ApiError>;

fn records_group(field: &str, text: &str) -> Result<u16, Invalid> {
    match text.parse() {
        Ok(GroupId::Records(number)) => Ok(number),
        _ => Err(Invalid::new(field, "must be a records group, such as records-2".into())),
    }
}

fn too_few_nodes() -> Refusal {
    Refusal::new(RefusalCode::WrongState, "too few nodes are reachable for a new group (`portcullis cluster status`)")
}

rpcs! { slots_server::Slots for PlacementService, |service, admitted, call, it| {
    add_group as ADD: Call { name: "slots_add_group", kind: EventKind::Administration, need: ADMINISTRATION },
        audit ["group" = it.group.clone()]
        => service.add_group(admitted, it).await;
    r#move as MOVE: Call { name: "slots_move", kind: EventKind::Administration, need: ADMINISTRATION },
        audit ["to" = it.to.clone(), "slots" = it.slots.clone(), "rate" = number(it.rate)]
        => service.move_slots(admitted, it).await;
    split as SPLIT: Call { name: "slots_split", kind: EventKind::Administration, need: ADMINISTRATION },
        audit ["group" = it.group.clone()]
        => service.split_group(admitted, it).await;
    remove_group as REMOVE: Call { name: "slots_remove_group", kind: EventKind::Administration, need: ADMINISTRATION },
        audit ["group" = it.group.clone(), "discard_notices" = it.discard_notices.to_string()]
        => service.retire_group(admitted, it).await;
    status: Call { name: "slots_status", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.slots(None).await;
    stop as STOP: Call { name: "slots_stop", kind: EventKind::Administration, need: ADMINISTRATION },
        audit []
        => service.stop_move(admitted).await;
} }

impl PlacementService {
    /// The slot assignment, with the planned move or else the last one ordered.
    async fn slots(&self, planned: Option<&Order>) -> SlotsReply {
        let directory = self.groups.get(GroupId::Directory)?;
        drop(directory.linearize(STATUS_WAIT).await);
        let (cluster, scale) = directory.read(|state| Ok((state.cluster()?, state.scale()?)))?;
        let (removed, split) = directory.read(|state| Ok((state.removed_groups()?, state.open_split()?)))?;
        let (routing, mut writes) = (self.groups.routing()?, BTreeMap::<SlotId, u64>::new());
        for (slot, count) in self.groups.records().flat_map(|group| group.machine().writes()) {
            *writes.entry(slot).or_default() += count;
        }
        let slots_of = |group| routing.share(group).map(|share| share.slots()).unwrap_or_default();
        let mut body = message::SlotsResponse::default();
        for group in (0..cluster.map_or(0, |cluster| cluster.records_groups)).map(GroupId::Records) {
            let is_receiving = scale.open().is_some_and(|order| order.to == group);
            let lacks_backup = if is_receiving { self.lacks_backup(group).await? } else { None };
            let waits = match &split {
                _ if removed.contains(&group) => continue,
                Some((split, order)) if order.to == group && !split.is_ready => {
                    format!("it is being copied from {} by node {}", split.parent, split.founder)
                }
                _ => obstacle(&self.groups, group)?.unwrap_or_default().to_string(),
            };
            let waits = lacks_backup.unwrap_or(waits);
            body.groups.push(message::SlotGroup {
                group: group.to_string(),
                slots: slots_of(group).to_string(),
                writes: slots_of(group).iter().filter_map(|slot| writes.get(&slot)).sum(),
                waits,
            });
        }
        let mut hot: Vec<(SlotId, u64)> = writes.into_iter().collect();
        hot.sort_by_key(|(_, writes)| Reverse(*writes));
        for (slot, writes) in hot.into_iter().take(HOT_SLOTS_SHOWN) {
            let group = routing.holder(slot).map(|share| share.id().to_string()).unwrap_or_default();
            body.hot.push(message::HotSlot { slot: slot.0.into(), group, writes });
        }
        body.last = planned.or(scale.order.as_ref()).map(|order| message::SlotMove {
            id: if planned.is_some() { String::new() } else { order.id.to_string() },
            state: match (order.settled, order.stopped) {
                _ if planned.is_some() => "planned",
                (false, false) => "under-way",
                (false, true) => "stopping",
                (true, true) => "stopped",
                (true, false) => "done",
            }
            .to_string(),
            to: order.to.to_string(),
            slots: order.slots.to_string(),
            moved: order.slots.iter().filter(|slot| routing.holder(*slot).is_ok_and(|it| it.id() == order.to)).count()
                as u32,
            rate: order.rate,
        });
        Ok(Released::without_record_data(body))
    }

    /// Why a group that is otherwise ready waits for a backup.
    async fn lacks_backup(&self, group: GroupId) -> Result<Option<String>, ApiError> {
        if obstacle(&self.groups, group)?.is_some() {
            return Ok(None);
        }
        let holders = self.groups.get(group)?.status().addresses.into_keys().collect();
        Ok(Coverage::survey(&self.groups, group, 1, STATUS_WAIT).await?.obstacle(&holders))
    }

    /// The voters of a new group: by zone and load if there is a layout, and otherwise those of the directory.
    fn first_holders(
        &self,
        cluster: &Cluster,
        group: GroupId,
        founder: Option<NodeId>,
    ) -> Result<BTreeSet<NodeId>, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        if self.groups.layout()?.is_none() {
            return Ok(directory.status().voters);
        }
        let wish = directory.read(|state| state.placement())?.map(|applied| applied.placement.wish).unwrap_or_default();
        Ok(holders_for(cluster, &wish, group, BTreeSet::from_iter(founder))?)
    }

    async fn add_group(&self, admitted: &Admitted, request: message::AddGroupRequest) -> SlotsReply {
        let number = records_group("group", &request.group)?;
        let directory = self.groups.get(GroupId::Directory)?;
        let add = async {
            directory.linearize(admitted.left()?).await?;
            let mut status = directory.status();
            if status.joint {
                return Err(Refusal::new(RefusalCode::WrongState, "the voters are changing just now; try again").into());
            }
            if self.groups.layout()?.is_some() {
                let survey = Survey::of(&self.groups, &[], STATUS_WAIT).await?;
                status.voters = self.first_holders(&survey.cluster, GroupId::Records(number), None)?;
            }
            status.addresses.retain(|node, _| status.voters.contains(node));
            self.operations.order(admitted, Command::AddGroup(AddGroup { number, founders: status.addresses })).await
        };
        self.operations.administer(ADD, admitted, add).await?;
        self.slots(None).await
    }

    async fn move_slots(&self, admitted: &Admitted, request: message::MoveSlotsRequest) -> SlotsReply {
        let to = GroupId::Records(records_group("to", &request.to)?);
        let named: Option<SlotSet> = (!request.slots.is_empty()).then(|| request.slots.parse()).transpose()?;
        let follows = self.shards.directory(admitted, |state| state.scale()).await?.order.map(|order| order.id);
        let routing = self.shards.current(admitted).await?;
        let slots = named.unwrap_or_else(|| routing.holdings().even_share(to));
        let rate = if request.rate == 0 { RATE_DEFAULT } else { request.rate };
        let order = Order { id: admitted.request, slots, to, rate, stopped: false, settled: false };
        if request.plan {
            self.operations.note(MOVE, admitted, Verdict::Answered, None).await?;
            return self.slots(Some(&order)).await;
        }
        self.operations
            .administer(
                MOVE,
                admitted,
                self.operations.order(admitted, Command::OrderMove(OrderMove { order, follows })),
            )
            .await?;
        self.slots(None).await
    }

    async fn split_group(&self, admitted: &Admitted, request: message::SplitGroupRequest) -> SlotsReply {
        let parent = GroupId::Records(records_group("group", &request.group)?);
        let split = async {
            let (cluster, scale) =
                self.shards.directory(admitted, |state| Ok((state.cluster()?, state.scale()?))).await?;
            if self.groups.get(parent).is_err() {
                return Err(Invalid::new("group", "is not a group of this cluster".into()).into());
            }
            let owned = self.shards.current(admitted).await?.holdings().slots_of(parent);
            let survey = Survey::of(&self.groups, &[], STATUS_WAIT).await?;
            let founder = choose_founder(&survey.cluster, parent).ok_or_else(too_few_nodes)?;
            let to = GroupId::Records(cluster.map_or(0, |cluster| cluster.records_groups));
            let holders = self.first_holders(&survey.cluster, to, Some(founder))?;
            let order = split_order(admitted.request, owned, to);
            let moving = OrderMove { order, follows: scale.order.map(|order| order.id) };
            self.operations.order(admitted, Command::SplitGroup(SplitGroup { parent, founder, holders, moving })).await
        };
        self.operations.administer(SPLIT, admitted, split).await?;
        self.slots(None).await
    }

    async fn retire_group(&self, admitted: &Admitted, request: message::RemoveGroupRequest) -> SlotsReply {
        let group = GroupId::Records(records_group("group", &request.group)?);
        let removal = remove_group(&self.groups, group, request.discard_notices, admitted.left()?);
        self.operations.administer(REMOVE, admitted, Box::pin(removal)).await?;
        self.slots(None).await
    }

    async fn stop_move(&self, admitted: &Admitted) -> SlotsReply {
        let stop = async {
            match self.shards.directory(admitted, |state| state.scale()).await?.open() {
                Some(order) => self.operations.order(admitted, Command::StopMove(order.id)).await,
                None => Ok(()),
            }
        };
        self.operations.administer(STOP, admitted, stop).await?;
        self.slots(None).await
    }
}
