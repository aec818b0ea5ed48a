//! Detects emptied or rolled-back data directories (decision 92). As a witness, this node records each other node's
//! incarnation: a counter that grows as that node's data changes. If a peer's record shows that this node's own data
//! directory is outdated, this node stops.

use std::collections::BTreeMap;

use model::base::ids::{Epoch, GroupId, NodeId};
use model::base::known_bugs::{KnownBug, planted};
use openraft::async_runtime::WatchReceiver;
use serde::{Deserialize, Serialize};

use super::Groups;
use crate::error::GroupError;
use crate::incarnation::{Clearance, Incarnation, Lineage, OUTDATED_FILE, read_recorded};
use crate::mirror::Journal;
use crate::storage::{Engine, REMEDY_DAMAGED, Result, StorageError};
use crate::types::Members;

/// The maximum number of nodes that a witness records.
const RECORDED_MAX: usize = 16_384;

/// What a node tells a witness.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Attestation {
    /// The sender's incarnation. The witness stores it only if its present record equals `replaces`, which the sender
    /// has checked against its own history. So an outdated copy cannot overwrite the record that exposes it.
    pub(super) current: Option<Incarnation>,
    pub(super) replaces: Option<Incarnation>,
    /// What the sender has recorded of the receiver.
    pub(super) yours: Option<Incarnation>,
    /// Whether the sender has become a witness, and wants the records of all nodes.
    pub(super) wants_all: bool,
}

/// A witness's reply.
#[derive(Serialize, Deserialize)]
pub(crate) struct WitnessReply {
    pub(super) witness: NodeId,
    pub(super) recorded: Option<Incarnation>,
    /// Whether the sender is a member that has had data. This needs no feature level.
    pub(super) is_registered: bool,
    pub(super) electorate: Option<Electorate>,
    /// Its own incarnation once that is confirmed, and its records of all nodes if they were asked for.
    pub(super) all: BTreeMap<NodeId, Incarnation>,
}

/// The voters of the directory group, as one node knows them.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Electorate {
    pub voters: Members,
    /// The log index of the membership entry that set these voters. `committed` is the index of the last membership
    /// entry that the node knows to be committed.
    pub index: u64,
    pub committed: u64,
}

pub(super) fn outdated(engine: &dyn Engine, reason: &str) -> StorageError {
    StorageError::Broken {
        what: "outdated data directory",
        place: engine.place(),
        reason: format!("{reason}, so this node may have forgotten votes and entries"),
        remedy: REMEDY_DAMAGED,
    }
}

impl Groups {
    pub(super) fn load_incarnations(&self) -> Result<()> {
        let (log, router) = (&**self.0.logs.store(), self.router());
        *router.incarnations().lineage() = Lineage::read(log, router.past().generation())?;
        *router.incarnations().recorded() = read_recorded(log)?;
        Ok(())
    }

    /// Refuses a data directory that was marked as outdated, regardless of which peers are reachable now.
    pub(super) fn require_unmarked(&self) -> Result<()> {
        let Some(reason) = self.0.engine.read_file(OUTDATED_FILE)? else { return Ok(()) };
        let reason = String::from_utf8_lossy(&reason);
        Err(outdated(&*self.0.engine, if reason.trim().is_empty() { "an operator has marked it" } else { &reason }))
    }

    /// Permanently excludes this node from Raft, and stops it.
    pub(crate) fn mark_outdated(&self, reason: &str) {
        if planted(KnownBug::LostDiskVotes)
            || self.router().incarnations().clearance.send_replace(Clearance::Outdated) == Clearance::Outdated
        {
            return;
        }
        if let Err(error) = self.0.engine.write_file(OUTDATED_FILE, reason.as_bytes()) {
            tracing::error!(%error, "the data directory could not be marked as outdated");
        }
        let error = outdated(&*self.0.engine, reason);
        self.iter().for_each(|group| group.machine().fail(&error));
    }

    /// Compares this data directory with what a peer has recorded of it.
    pub(crate) fn check_incarnation(&self, witness: NodeId, recorded: Option<Incarnation>) {
        let fault = recorded.and_then(|recorded| self.router().incarnations().lineage().fault(&recorded));
        if let Some(fault) = fault {
            self.mark_outdated(&format!("the records of node {witness} show that {fault}"));
        }
    }

    /// Like [`Self::check_incarnation`], for the record that a peer sent in an attestation, with one exception. Two
    /// restores from one plan share an epoch, and a record that the first left in a backup store must not stop the
    /// members of the second. A node that sends a record from its backup store sends no incarnation of its own.
    pub(crate) fn check_attestation(&self, sender: NodeId, attestation: &Attestation) {
        let is_of_other_restore = |recorded: &Incarnation| {
            attestation.current.is_none()
                && self.router().epoch() != Epoch::FOUNDED
                && self.router().incarnations().lineage().has_replaced(recorded)
        };
        self.check_incarnation(sender, attestation.yours.filter(|recorded| !is_of_other_restore(recorded)));
    }

    pub(crate) async fn answer_attestation(
        &self,
        node: NodeId,
        attestation: Attestation,
    ) -> std::result::Result<WitnessReply, GroupError> {
        let (directory, incarnations) = (self.get(GroupId::Directory)?, self.router().incarnations());
        let Attestation { current, replaces, wants_all, .. } = attestation;
        self.record(current.map(|current| (node, current)), |old, _| old == replaces).await?;
        let is_registered = current.is_none()
            && directory.address_of(node).is_some()
            && directory.read(|state| state.nodes())?.iter().any(|known| known.node == node);
        let electorate = self.electorate();
        let own = incarnations.lineage().current().filter(|_| incarnations.is_confirmed());
        let records = incarnations.recorded();
        let mut all = if wants_all { records.clone() } else { BTreeMap::new() };
        all.extend(own.map(|own| (self.router().me(), own)));
        Ok(WitnessReply {
            witness: self.router().me(),
            recorded: records.get(&node).copied(),
            is_registered,
            electorate,
            all,
        })
    }

    /// Durably records those incarnations that may replace what is recorded now.
    pub(super) async fn record(
        &self,
        incarnations: impl IntoIterator<Item = (NodeId, Incarnation)>,
        may_replace: impl Fn(Option<Incarnation>, Incarnation) -> bool,
    ) -> Result<()> {
        if self.write_records(incarnations, may_replace)? { self.sync_log().await } else { Ok(()) }
    }

    /// Like [`Self::record`], but does not sync the log. Returns whether any incarnation was written.
    pub(super) fn write_records(
        &self,
        incarnations: impl IntoIterator<Item = (NodeId, Incarnation)>,
        may_replace: impl Fn(Option<Incarnation>, Incarnation) -> bool,
    ) -> Result<bool> {
        let mut is_changed = false;
        for (node, new) in incarnations {
            let mut recorded = self.router().incarnations().recorded();
            let old = recorded.get(&node).copied();
            let has_room = old.is_some() || recorded.len() < RECORDED_MAX;
            if node != self.router().me() && has_room && old != Some(new) && may_replace(old, new) {
                self.0.logs.store().write(vec![new.row(node)?])?;
                recorded.insert(node, new);
                is_changed = true;
            }
        }
        Ok(is_changed)
    }

    pub(super) async fn sync_log(&self) -> Result<()> {
        self.0.logs.sync().await.map_err(|error| StorageError::Broken {
            what: "saving an incarnation",
            place: self.0.engine.place(),
            reason: error.to_string(),
            remedy: "check the disk",
        })
    }

    /// None until the directory group has reached this node.
    pub(super) fn electorate(&self) -> Option<Electorate> {
        let directory = self.get(GroupId::Directory).ok()?;
        let applied = directory.machine().with_journal(Journal::position);
        let committed = applied.members_at.map_or(0, |id| id.index);
        let logged = directory.raft().metrics().borrow_watched().membership_config.clone();
        let (index, mut voters) = match (*logged.log_id()).filter(|id| id.index >= committed) {
            Some(id) => (id.index, Members::from(logged.membership())),
            None => (committed, applied.members.clone()?),
        };
        voters.addresses.retain(|node, _| voters.voters.iter().any(|set| set.contains(node)));
        Some(Electorate { voters, index, committed })
    }
}
