//! Compares the logs of groups in which this node is the only voter with whatever else has their entries: its own
//! state, its backup and the other members (decision 139). Such a node commits only what it has synced, so a committed
//! entry of its own that its log lacked at the start proves a loss.

use std::collections::BTreeMap;
use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::base::known_bugs::{KnownBug, planted};
use model::cluster::backup::Mark;
use model::storage::tables::LAYOUT;
use openraft::storage::{RaftLogReader, RaftLogStorage};
use proto::peer::{self, call, reply};
use proto::transport::BoxFuture;
use tonic::Code;

use super::{Groups, StartError};
use crate::error::GroupError;
use crate::log_store::LogStore;
use crate::machine::Machine;
use crate::mirror::Journal;
use crate::remote::{Peer, decode, encode};
use crate::storage::{Part, Result, StorageError};
use crate::types::{Members, Position};

/// The name of the call that asks a member for the last committed entry of each of its copies.
pub(crate) const COMMITTED: &str = "committed-entries";
const DEADLINE: Duration = Duration::from_secs(1);

/// Committed entries, each with its group.
#[doc(hidden)]
pub type Committed = Vec<(GroupId, Mark)>;

/// Where a log ended when the node started.
#[derive(Clone, Copy)]
pub(super) struct LogEnd {
    index: u64,
    /// The term of its vote. Every entry since the start has a later term.
    term: u64,
}

impl Groups {
    /// Records where the log ends in each group in which this node is the only voter, and refuses to start if one is
    /// behind its state or the backup. Call it before any group runs.
    pub(super) async fn check_sole_voter(
        &self,
        opened: &mut [(GroupId, Machine, LogStore)],
        backed_up: BoxFuture<'static, Committed>,
    ) -> std::result::Result<(), StartError> {
        let (me, mut ends, mut applied) = (self.router().me(), BTreeMap::new(), Committed::new());
        for (id, machine, log) in opened {
            let (group, position) = (*id, machine.replica_position());
            let failed = |error: std::io::Error| StartError::Group { group, reason: error.to_string() };
            let Some(members) = self.last_members(machine)?.filter(|it| it.sole_voter() == Some(me)) else { continue };
            // Skip a group that is being recovered: the recovery replaces the log, and meanwhile its vote names no
            // node.
            let vote = log.read_vote().await.map_err(failed)?.filter(|vote| vote.leader_id.node_id == me.0);
            let Some(vote) = vote else { continue };
            let index = log.get_log_state().await.map_err(failed)?.last_log_id.map_or(0, |last| last.index);
            ends.insert(group, LogEnd { index, term: vote.leader_id.term });
            applied.extend(position.applied.map(|entry| (group, Mark::from(entry))));
            if group == GroupId::Directory {
                let ports = machine.read(|state| LAYOUT.get(state.0, &()))?.unwrap_or_default().ports;
                let others = members.addresses.into_keys().map(NodeId).chain(ports.into_keys());
                *self.router().incarnations().unheard() = others.filter(|node| *node != me).collect();
            }
        }
        if self.0.sole_voter.get_or_init(|| ends).is_empty() {
            return Ok(());
        }
        self.require_entries("its state", applied)?;
        Ok(self.require_entries("its backup", backed_up.await)?)
    }

    /// Refuses an empty data directory of a node that has written backups. A sole voter would otherwise bootstrap its
    /// cluster again.
    pub(super) async fn check_blank(&self, backed_up: BoxFuture<'static, Committed>) -> Result<()> {
        match planted(KnownBug::LostDiskVotes) || backed_up.await.is_empty() {
            true => Ok(()),
            false => Err(self.refuse("it is empty, and this node has written backups")),
        }
    }

    pub(super) fn refuse(&self, reason: &str) -> StorageError {
        self.mark_outdated(reason);
        super::witness::outdated(&*self.0.engine, reason)
    }

    /// The members that Raft will start with.
    fn last_members(&self, machine: &Machine) -> Result<Option<Members>> {
        let (id, position) = (machine.group(), machine.replica_position());
        if machine.is_rebuilding(Part::State) {
            return Ok(self.remains(id)?.members);
        }
        let (logged, _) = self.scan_log(id, position.applied.map_or(0, |applied| applied.index + 1))?;
        Ok(logged.or_else(|| position.members.clone()))
    }

    fn log_end(&self, group: GroupId) -> Option<LogEnd> {
        self.0.sole_voter.get()?.get(&group).copied()
    }

    /// Marks the data directory as outdated if it lacked one of these entries, which `holder` had before this start.
    #[doc(hidden)]
    pub fn require_entries(&self, holder: &str, entries: Committed) -> Result<()> {
        for (group, Mark { node, index, .. }) in entries {
            if let Some(end) = self.log_end(group).filter(|end| node == self.router().me().0 && index > end.index) {
                let reason = format!("{holder} has entry {index} of {group}, and its log ended at {}", end.index);
                return Err(self.refuse(&reason));
            }
        }
        Ok(())
    }

    /// Runs [`Self::require_entries`] on a member's last committed entries. True if it has answered, and has no entry
    /// that this node has lost.
    pub(super) async fn compare_with(&self, member: Peer) -> bool {
        let Some(mut entries) = self.fetch_committed(&member).await else { return false };
        if self.router().incarnations().is_confirmed() {
            // The member may have received entries that this node wrote since its start, through another member. Those
            // prove no loss.
            entries.retain(|(group, entry)| self.log_end(*group).is_some_and(|end| entry.term <= end.term));
        }
        self.require_entries(&format!("node {}", member.0), entries).is_ok()
    }

    /// None if the member did not answer. A member that cannot determine its entries counts as having none.
    async fn fetch_committed(&self, member: &Peer) -> Option<Committed> {
        let (router, id) = (self.router(), GroupId::Directory);
        let (route, deadline) = (Some(router.route(id, member.0)), DEADLINE + router.connect_allowance(member));
        let request = peer::ShardRequest { route, name: COMMITTED.into(), body: Default::default(), is_bulk: false };
        let expected = |body| if let reply::Body::Shard(reply) = body { Some(reply) } else { None };
        let to = (member.1.as_str(), Some(member.0));
        match router.call_piped("query", to, deadline, call::Body::Shard(request), expected).await {
            // An earlier release does not know the call.
            Ok(reply) if reply.fault.is_some() => Some(Committed::new()),
            Ok(reply) => decode(id, &reply.body).ok(),
            // A member that has no copy of the directory yet does not know this node.
            Err(status) => matches!(status.code(), Code::PermissionDenied | Code::Unimplemented).then(Committed::new),
        }
    }

    /// Answers a [`COMMITTED`] call.
    pub(crate) fn answer_committed(&self) -> std::result::Result<Vec<u8>, GroupError> {
        let entries = self.iter().filter_map(|group| {
            let position = group.committed_part(Position::clone(&group.machine().with_journal(Journal::position)));
            Some((group.id(), Mark::from(position.applied?)))
        });
        encode(GroupId::Directory, &Committed::from_iter(entries))
    }
}
