//! After a start, asks other nodes (witnesses) to confirm that this node's data directory is neither emptied nor an
//! older copy. It then keeps sending them its incarnation, the counter by which they can tell (decision 92).

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use model::base::ids::{GroupId, NodeId};
use model::cluster::feature::Feature;
use openraft::async_runtime::WatchReceiver;
use proto::peer;
use proto::transport::BoxFuture;
use tokio::time::{Instant, sleep_until};
use tonic::{Code, Status};

use super::Groups;
use super::witness::{Attestation, Electorate, WitnessReply};
use crate::group::Group;
use crate::incarnation::{Clearance, Incarnation};
use crate::network::Router;
use crate::remote::{decode, encode};
use crate::storage::{Engine, ORIGIN_FILE, Part, Result};
use crate::types::{Members, Vote};

/// How often a node whose log grows begins a new incarnation. A rollback by less than this may go unnoticed.
const PERIOD: Duration = Duration::from_secs(1);
/// A call's deadline, besides the time for connecting.
const DEADLINE: Duration = Duration::from_secs(1);
/// How long the other witnesses may take to object once a majority has agreed.
const GRACE: Duration = Duration::from_millis(500);
/// How often a node without a vote asks the voters for their incarnations, if it has no other reason to call them.
const WATCH_PERIOD: Duration = Duration::from_secs(30);
/// If the directory group has been silent this long, its voters may have restarted, so the node asks them at once.
const WATCH_SILENCE: Duration = Duration::from_secs(3);
/// The addresses that the node was last started with, one per line.
pub(super) const CONTACTS_FILE: &str = "CONTACTS";

/// Saves the addresses of this start, if it has any. A node that restarts before the directory group has reached it
/// knows no other witness.
pub(super) fn save_contacts(engine: &dyn Engine, given: &BTreeSet<String>) -> Result<()> {
    let lines = Vec::from_iter(given.iter().map(String::as_str)).join("\n").into_bytes();
    if given.is_empty() || engine.read_file(CONTACTS_FILE)?.is_some_and(|saved| saved == lines) {
        return Ok(());
    }
    engine.write_file(CONTACTS_FILE, &lines)
}

/// A node that is asked to confirm this data directory.
#[derive(Default)]
struct Witness {
    is_busy: bool,
    /// Whether a call has finished, successfully or not.
    is_tried: bool,
    has_answered: bool,
    /// Its software version predates incarnations, so the cluster has none.
    is_older: bool,
    has_shared_all: bool,
    /// When it last answered. Cleared after `WATCH_PERIOD`, or when the directory group falls silent, so that it is
    /// asked again.
    watched_at: Option<Instant>,
    recorded: Option<Incarnation>,
    electorate: Option<Electorate>,
}

struct Reply {
    address: String,
    node: Option<NodeId>,
    wanted_all: bool,
    /// This node's record of the witness, as last sent to it, if this node watches it.
    sent_record: Option<Option<Incarnation>>,
    /// Whether the witness's copies were compared with the logs of this node, the only voter, and have no entry that
    /// those logs lack.
    is_compared: bool,
    witness_reply: std::result::Result<WitnessReply, Status>,
}

struct Attester {
    groups: Groups,
    /// Whether the node started without anything from its cluster.
    is_blank: bool,
    /// Whether the data directory is known to be a copy. Any single witness may be the only one that knows it is
    /// outdated.
    is_copy: bool,
    /// The addresses saved at earlier starts. They are asked while the node knows no voter.
    saved_contacts: BTreeSet<String>,
    /// By address.
    witnesses: BTreeMap<String, Witness>,
    agreed: BTreeSet<u64>,
    majority_at: Option<Instant>,
    calls: FuturesUnordered<BoxFuture<'static, Reply>>,
    /// Each group's vote and last entry when the current incarnation began.
    logs: Option<Vec<(Vote, Option<u64>)>>,
}

impl Groups {
    pub(super) async fn keep_attesting(self, is_blank: bool, is_copy: bool) {
        if is_copy {
            tracing::warn!(
                "the data directory is a copy, so every voter of the directory group must confirm it; \
                 the only voter needs every other member instead; \
                 if one is lost for good and this copy is the newest, delete the file {ORIGIN_FILE} and restart"
            );
        }
        if let Ok(directory) = self.get(GroupId::Directory) {
            // The witnesses are the directory group's voters, which are unknown until its state is rebuilt.
            while directory.machine().is_rebuilding(Part::State) {
                sleep_until(self.0.shared.next_beat(self.0.shared.heartbeat)).await;
            }
            // Once Raft answers, its metrics show the members in its log. A group that has stopped reports that itself.
            drop(directory.raft().with_raft_state(|_| ()).await);
        }
        let (witnesses, agreed, majority_at, calls, logs) = Default::default();
        let (saved_contacts, groups) = (self.saved_addresses(), self);
        Attester { groups, is_blank, is_copy, saved_contacts, witnesses, agreed, majority_at, calls, logs }.run().await;
    }

    /// Begins the next incarnation, which no earlier copy of the data directory has. Returns false if the data
    /// directory is not confirmed, or the cluster's feature level has no incarnations.
    #[doc(hidden)]
    pub async fn begin_incarnation(&self) -> Result<bool> {
        let incarnations = self.router().incarnations();
        let is_allowed = self.get(GroupId::Directory).is_ok_and(|it| it.machine().level().has(Feature::Incarnations));
        if !is_allowed || !incarnations.is_confirmed() {
            return Ok(false);
        }
        let _exclusive = self.0.lineage_writer.lock().await;
        let mut lineage = incarnations.lineage().clone();
        lineage.advance(self.router().start());
        self.0.logs.store().write(vec![lineage.row()?])?;
        // No witness may hear of an incarnation that a power cut could undo.
        self.sync_log().await?;
        *incarnations.lineage() = lineage;
        Ok(true)
    }

    /// Waits until the directory group's latest membership entry has another index than `known`, and returns that
    /// index.
    async fn next_membership(&self, known: Option<u64>) -> Option<u64> {
        let Ok(directory) = self.get(GroupId::Directory) else { return pending().await };
        let mut metrics = directory.raft().server_metrics();
        loop {
            let index = metrics.borrow_watched().membership_config.log_id().map(|id| id.index);
            if index != known {
                return index;
            }
            if metrics.changed().await.is_err() {
                return pending().await;
            }
        }
    }
}

impl Attester {
    fn clearance(&self) -> Clearance {
        self.groups.router().incarnations().clearance()
    }

    async fn run(mut self) {
        let (shared, started, mut due) = (self.groups.0.shared.clone(), Instant::now(), Instant::now());
        let mut membership = None;
        while self.clearance() != Clearance::Outdated {
            let is_due = Instant::now() >= due;
            if is_due && self.clearance() == Clearance::Confirmed {
                if let Err(error) = self.advance().await {
                    tracing::warn!(%error, "the next incarnation was not saved");
                }
                due = shared.next_beat(PERIOD);
            } else if is_due {
                due = Instant::now() + (started.elapsed() / 16).clamp(shared.heartbeat / 5, shared.heartbeat * 2);
            }
            let electorates = self.electorates();
            self.call_witnesses(&electorates, is_due);
            if self.clearance() == Clearance::Pending && self.may_confirm(&electorates) {
                self.confirm();
                due = Instant::now();
                continue;
            }
            let is_sole_voter = electorates.iter().any(|it| it.sole_voter() == Some(self.groups.router().me()));
            let reply = tokio::select! {
                biased;
                Some(reply) = self.calls.next() => reply,
                // A copy of the data directory from before a member joined would not ask that member. So begin a new
                // incarnation as soon as the members change, which such a copy lacks.
                index = self.groups.next_membership(membership), if is_sole_voter => {
                    (membership, due) = (index, Instant::now());
                    continue;
                }
                () = sleep_until(due) => continue,
            };
            self.handle_reply(reply).await;
        }
    }

    /// Every set of voters that may be active. This node's own may be as outdated as its data directory.
    fn electorates(&self) -> Vec<Members> {
        let founders = || Some(Electorate { voters: self.groups.0.founders.get()?.clone(), index: 0, committed: 0 });
        let own = self.groups.electorate().or_else(founders);
        let all = Vec::from_iter(own.iter().chain(self.witnesses.values().flat_map(|it| &it.electorate)));
        let committed = all.iter().map(|it| it.committed).max().unwrap_or(0);
        all.into_iter().filter(|it| it.index >= committed).map(|it| it.voters.clone()).collect()
    }

    /// The non-voting members that serve as witnesses, because this node is the only voter or was when it started.
    fn other_witnesses(&self, electorates: &[Members]) -> BTreeMap<NodeId, String> {
        let router = self.groups.router();
        let is_sole_voter = electorates.iter().any(|it| it.sole_voter() == Some(router.me()));
        if !is_sole_voter && router.incarnations().unheard().is_empty() {
            return BTreeMap::new();
        }
        let Ok(mut members) = self.groups.members() else { return BTreeMap::new() };
        let mut unheard = router.incarnations().unheard();
        // A copy of the directory that is being rebuilt lists no members.
        if members.contains_key(&router.me()) {
            unheard.retain(|node| members.contains_key(node));
        }
        members.retain(|node, _| is_sole_voter || unheard.contains(node));
        members
    }

    /// Whether another node is the only voter, and is silent. That voter may be running on a copy of its data directory
    /// from before this node joined, and so not know this node.
    fn misses_sole_voter(&self, electorates: &[Members]) -> bool {
        electorates.iter().filter_map(Members::sole_voter).any(|voter| voter != self.groups.router().me())
            && self.is_directory_silent(PERIOD)
    }

    fn is_directory_silent(&self, limit: Duration) -> bool {
        let is_silent = |directory: &Group| directory.silence().is_none_or(|silence| silence > limit);
        self.groups.get(GroupId::Directory).is_ok_and(is_silent)
    }

    /// Calls the witnesses that are new, and if it is time, those that have not answered or lack the current
    /// incarnation.
    fn call_witnesses(&mut self, electorates: &[Members], is_due: bool) {
        let (router, is_pending) = (self.groups.router(), self.clearance() == Clearance::Pending);
        let contacts = if electorates.is_empty() { &self.saved_contacts } else { &self.groups.0.contacts };
        let contacts = contacts.iter().filter(|_| is_pending).map(|address| (address, None));
        let voters = electorates.iter().flat_map(|it| &it.addresses).map(|(id, address)| (address, Some(NodeId(*id))));
        let (others, misses_voter) = (self.other_witnesses(electorates), self.misses_sole_voter(electorates));
        let mut peers = BTreeMap::new();
        peers.extend(contacts.chain(voters).chain(others.iter().map(|(node, address)| (address, Some(*node)))));
        let is_witness = peers.values().any(|node| *node == Some(router.me()));
        // Several voters that are rolled back together confirm each other, so the other members keep evidence too.
        let watches = !is_witness && electorates.iter().any(|it| it.sole_voter().is_none());
        let may_have_restarted = watches && self.is_directory_silent(WATCH_SILENCE);
        peers.retain(|address, node| *node != Some(router.me()) && address.as_str() != router.address());
        let current = router.incarnations().lineage().current().filter(|_| !is_pending);
        for (address, node) in peers {
            let witness = self.witnesses.entry(address.clone()).or_default();
            let wants_all = is_witness && current.is_some() && !witness.has_shared_all;
            let unheard = node.filter(|node| router.incarnations().unheard().contains(node));
            witness.watched_at.take_if(|at| may_have_restarted || at.elapsed() >= WATCH_PERIOD);
            let is_old =
                (current.is_some() && witness.recorded != current) || (watches && witness.watched_at.is_none());
            // Keep asking while this node awaits confirmation, because the set of voters may change meanwhile.
            let is_behind = is_pending || misses_voter || unheard.is_some() || is_old;
            if witness.is_busy || (witness.is_tried && !is_due) || (witness.has_answered && !is_behind && !wants_all) {
                continue;
            }
            witness.is_busy = true;
            let yours = node.and_then(|node| router.incarnations().recorded().get(&node).copied());
            let attestation = Attestation { current, replaces: witness.recorded, yours, wants_all };
            let (groups, address) = (self.groups.clone(), address.clone());
            self.calls.push(Box::pin(async move {
                let witness_reply = call(groups.router(), &address, node, attestation).await;
                let is_compared = match unheard.filter(|_| witness_reply.is_ok()) {
                    Some(node) => groups.compare_with((node, address.clone())).await,
                    None => false,
                };
                Reply {
                    address,
                    node,
                    wanted_all: wants_all,
                    sent_record: watches.then_some(yours),
                    is_compared,
                    witness_reply,
                }
            }));
        }
    }

    async fn handle_reply(
        &mut self,
        Reply { address, node, wanted_all, sent_record, is_compared, witness_reply }: Reply,
    ) {
        let is_blank = self.is_blank && self.clearance() == Clearance::Pending;
        let witness = self.witnesses.entry(address).or_default();
        (witness.is_busy, witness.is_tried) = (false, true);
        let mut witness_reply = match witness_reply {
            Ok(witness_reply) => witness_reply,
            Err(status) if status.code() == Code::Unimplemented => {
                (witness.has_answered, witness.is_older, witness.watched_at) = (true, true, Some(Instant::now()));
                self.agreed.extend(node.map(|node| node.0));
                self.note_heard(node);
                return;
            }
            Err(status) => {
                tracing::debug!(?node, reason = status.message(), "a witness did not answer");
                return;
            }
        };
        self.groups.check_incarnation(witness_reply.witness, witness_reply.recorded);
        if is_blank && witness_reply.is_registered {
            self.groups.mark_outdated(&format!("it is empty, and node {} knows this node's id", witness_reply.witness));
        }
        self.agreed.insert(witness_reply.witness.0);
        (witness.has_answered, witness.recorded, witness.electorate) =
            (true, witness_reply.recorded, witness_reply.electorate);
        witness.watched_at = Some(Instant::now());
        if let Some((reported, sent_record)) = witness_reply.all.remove(&witness_reply.witness).zip(sent_record) {
            // Replace this node's record of the witness only if it is still the one that the witness has just checked
            // against its own history. So an outdated copy of the witness cannot overwrite the record that exposes it.
            if let Err(error) =
                self.groups.write_records([(witness_reply.witness, reported)], |old, _| old == sent_record)
            {
                tracing::warn!(%error, "the incarnation of a voter was not saved");
            }
        }
        let may_replace =
            |old: Option<Incarnation>, new: Incarnation| old.is_none_or(|old| old.generation < new.generation);
        match self.groups.record(witness_reply.all, may_replace).await {
            Ok(()) => witness.has_shared_all |= wanted_all,
            Err(error) => tracing::warn!(%error, "the incarnations of other nodes were not saved"),
        }
        self.note_heard(node.filter(|_| is_compared));
    }

    fn note_heard(&self, node: Option<NodeId>) {
        if let Some(node) = node.filter(|_| self.clearance() != Clearance::Outdated) {
            self.groups.router().incarnations().unheard().remove(&node);
        }
    }

    /// Whether a majority of the voters has agreed, and the others have had their chance to object. A data directory
    /// that is known to be a copy needs the agreement of all voters.
    fn may_confirm(&mut self, electorates: &[Members]) -> bool {
        let me = self.groups.router().me().0;
        let agrees = |voter: &u64| *voter == me || self.agreed.contains(voter);
        let has_heard_all = self.groups.router().incarnations().unheard().is_empty();
        if self.is_copy && !(has_heard_all && electorates.iter().flat_map(|it| &it.voters).flatten().all(agrees)) {
            return false;
        }
        let is_majority = |voters: &BTreeSet<u64>| voters.iter().filter(|it| agrees(it)).count() * 2 > voters.len();
        let has_majority = match electorates {
            [] => self.witnesses.values().any(|witness| witness.is_older),
            _ => electorates.iter().flat_map(|it| &it.voters).any(is_majority),
        };
        self.majority_at = has_majority.then(|| self.majority_at.unwrap_or_else(Instant::now));
        let are_all_tried = self.witnesses.values().all(|witness| witness.is_tried);
        // A sole voter is a majority by itself, which proves nothing, so it waits until every call has ended.
        self.majority_at.is_some_and(|at| are_all_tried || (has_heard_all && at.elapsed() >= GRACE))
    }

    fn confirm(&self) {
        if let Err(error) = self.groups.0.engine.mark_original() {
            tracing::warn!(%error, "the data directory was not marked as the original");
        }
        self.groups.router().incarnations().clearance.send_if_modified(|clearance| {
            let is_pending = *clearance == Clearance::Pending;
            if is_pending {
                *clearance = Clearance::Confirmed;
            }
            is_pending
        });
        tracing::info!(witnesses = ?self.agreed, "the data directory is confirmed");
        self.groups.iter().for_each(|group| group.gate_elections());
    }

    /// Begins the next incarnation after a start, and whenever a vote or a log has changed.
    async fn advance(&mut self) -> Result<()> {
        let logs = Vec::from_iter(self.groups.iter().map(|group| {
            let metrics = group.raft().metrics();
            let metrics = metrics.borrow_watched();
            (metrics.vote, metrics.last_log_index)
        }));
        if self.logs.as_ref() != Some(&logs) && self.groups.begin_incarnation().await? {
            self.logs = Some(logs);
        }
        Ok(())
    }
}

pub(super) async fn call(
    router: &Router,
    address: &str,
    node: Option<NodeId>,
    attestation: Attestation,
) -> std::result::Result<WitnessReply, Status> {
    let (group, to) = (GroupId::Directory, node.unwrap_or(NodeId(0)));
    let body = encode(group, &attestation).map_err(|error| Status::internal(error.to_string()))?;
    let request = peer::AttestRequest { route: Some(router.route(group, to)), body: body.into() };
    let deadline = DEADLINE + router.connect_allowance(&(to, address.to_string()));
    let reply = router.call("attest", (address, node), deadline, async |mut peer| peer.attest(request).await).await?;
    decode(group, &reply.body).map_err(|error| Status::internal(error.to_string()))
}
