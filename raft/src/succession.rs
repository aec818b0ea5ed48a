//! A leader whose process has ended is not waited for: its machine refuses connections then, and says so at once (decision 55).
//!
//! A voter that is refused forgets its own lease of that leader, and asks the others whether they would elect it. They say no while they
//! hear the leader, so one who alone is refused disturbs nobody. A machine that is silent is waited for as before.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use model::ids::NodeId;
use openraft::async_runtime::WatchReceiver;
use openraft::raft::TransferLeaderRequest;

use crate::group::Group;
use crate::groups::Groups;
use crate::types::Vote;

/// Looks after the leaders that this node's voters follow, for ever.
pub async fn keep(groups: Groups, heartbeat: Duration) {
    let (router, patience) = (groups.router(), heartbeat * 3 / 2);
    let mut given_up = BTreeMap::new();
    loop {
        let (mut wait, mut silent) = (patience, BTreeMap::<String, Vec<_>>::new());
        for group in groups.iter() {
            let vote = group.raft().metrics().borrow_watched().vote;
            let status = group.status();
            let follows = |leader: &NodeId| *leader != router.me() && status.voters.contains(&router.me());
            let Some(leader) = status.leader.filter(follows).filter(|_| given_up.get(&group.id()) != Some(&vote))
            else {
                continue;
            };
            match patience.checked_sub(router.silent_for(leader).unwrap_or_default()) {
                Some(left) => wait = wait.min(left),
                None => {
                    let address = status.addresses.get(&leader).cloned().unwrap_or_default();
                    silent.entry(address).or_default().push((group, vote, leader, status.voters));
                }
            }
        }
        let mut orphans = Vec::new();
        for (address, led) in silent {
            if router.is_refused_at(&address).await {
                orphans.extend(led);
            }
        }
        given_up.extend(orphans.iter().map(|(group, vote, ..)| (group.id(), *vote)));
        join_all(
            orphans.iter().map(|(group, vote, leader, voters)| stand(group, *vote, (*leader, voters), heartbeat / 8)),
        )
        .await;
        tokio::time::sleep(wait.max(heartbeat / 5)).await;
    }
}

/// Stands for election in the place of a leader, unless a voter before this one does within his `turn`.
async fn stand(group: &Group, vote: Vote, (leader, voters): (NodeId, &BTreeSet<NodeId>), turn: Duration) {
    tracing::info!(event = "election", group = %group.id(), %leader, "the leader's process is gone");
    let raft = group.raft();
    // To a node that is not named, a hand-over says no more than that the lease is over. A group that has stopped says so itself.
    drop(raft.handle_transfer_leader(TransferLeaderRequest::new(vote, leader.0, None)).await);
    let me = NodeId(*raft.node_id());
    let before = voters.iter().filter(|voter| **voter != leader && **voter < me).count() as u32;
    tokio::time::sleep(turn * (before + 1)).await;
    if raft.metrics().borrow_watched().vote == vote {
        drop(raft.trigger().elect(true).await);
    }
}
