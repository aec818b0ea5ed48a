//! Plans the recovery of a group that has lost its quorum, and submits a signed plan to the directory to start it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::audit::event::EventDraft;
use model::base::error::Invalid;
use model::base::ids::{GroupId, NodeId};
use model::cluster::backup::Moment;
use model::cluster::feature::Feature;
use model::cluster::placement::{self, Cluster, holders_for};
use model::cluster::recovery::{Ledger, PLAN_BYTES_MAX, Plan, SignedPlan, Source, Survey, Watch, disputed_slots};
use model::cluster::scale::{Holdings, Moved};
use model::command::later::Later;
use model::command::recovery::{BeginRecovery, WHOLE_RESTORE, refuse_group, watch_mark};
use model::storage::Overlay;
use raft::group::Group;

use super::peers::Request;
use super::stores::Findings;
use super::{DEADLINE, Recoverer, propose, unfit};
use crate::runtime::error::{ApiError, Result};

/// The deadline for the group's leader, if any, to confirm its leadership.
const LEADER_DEADLINE: Duration = Duration::from_secs(1);
const PLACES_MAX: usize = 64;
const TEXT_CHARS_MAX: usize = 500;

/// An operator's recovery request.
pub struct Wish {
    pub group: GroupId,
    pub reason: String,
    /// Locations of backups.
    pub from: Vec<String>,
    /// The node that reads them, if not the nearest that can.
    pub reader: Option<NodeId>,
}

/// The result of planning a recovery for an operator's request ([`Wish`]).
pub enum Planned {
    /// A [`SignedPlan`] without signatures, in JSON.
    Ready(String),
    /// The caller should retry, for this reason.
    Waiting(String),
}

/// Reads a plan from JSON.
pub fn read_signed(json: &str) -> Result<SignedPlan, Invalid> {
    if json.len() > 2 * PLAN_BYTES_MAX {
        return Err(Invalid::new("plan", "is too long".into()));
    }
    serde_json::from_str(json).map_err(|error| Invalid::new("plan", format!("is not a recovery plan: {error}")))
}

impl Wish {
    fn validate(&self) -> Result<(), Invalid> {
        let is_line = |text: &str| text.chars().count() <= TEXT_CHARS_MAX && !text.contains(char::is_control);
        if self.reason.trim().is_empty() || !is_line(&self.reason) {
            return Err(Invalid::new("reason", format!("expected one line of 1 to {TEXT_CHARS_MAX} characters")));
        }
        let is_place = |place: &String| is_line(place) && (place.starts_with('/') || place.starts_with("s3://"));
        if self.from.len() > PLACES_MAX || !self.from.iter().all(is_place) {
            let text = format!("expected at most {PLACES_MAX} locations, each an absolute path or s3://BUCKET/PREFIX");
            return Err(Invalid::new("from", text));
        }
        Ok(())
    }
}

/// Refuses slots whose owner changed after the source was written. `holdings` has the group's slots according to the
/// source.
pub(super) fn refuse_moved(holdings: &Holdings, group: GroupId, last: u64, newest: &Moved) -> Result<()> {
    let (disputed, what) = (disputed_slots(holdings, group, last, newest), "use a later backup, or a whole restore");
    match disputed.is_empty() {
        true => Ok(()),
        false => {
            Err(unfit(format!("slots {disputed} moved to or from {group} after entry {last} of the source; {what}")))
        }
    }
}

impl Recoverer {
    /// The group and a survey of its surviving copies. Fails unless the group may be recovered now.
    async fn lost(&self, id: GroupId) -> Result<(&Group, Survey)> {
        let directory = self.directory()?;
        if directory.linearize(DEADLINE).await.is_err() {
            return Err(unfit(format!(
                "the directory has no quorum; if it is lost for good, it needs {WHOLE_RESTORE}"
            )));
        }
        if !directory.machine().level().has(Feature::GroupRecovery) {
            return Err(unfit(format!(
                "this needs feature level {}; below it, use a whole restore",
                Feature::GroupRecovery.level()
            )));
        }
        let refusal = directory.read(|state| Ok(refuse_group(&Overlay::new(state.0), id)))?;
        if let Some(reason) = refusal.map_err(|error| ApiError::Internal(error.0))? {
            return Err(unfit(reason));
        }
        let group = self.groups.get(id)?;
        let survey = self.survey(group).await?;
        if survey.has_majority(group.log_start()) || group.linearize(LEADER_DEADLINE).await.is_ok() {
            return Err(unfit(format!("{id} has a majority of its voters, and needs no recovery")));
        }
        Ok((group, survey))
    }

    /// Plans a recovery. It changes nothing.
    pub async fn plan(&self, wish: Wish) -> Result<Planned> {
        wish.validate()?;
        let (id, directory, router) = (wish.group, self.directory()?, self.groups.router());
        let (group, survey) = self.lost(id).await?;
        let mut findings = Findings::default();
        if !wish.from.is_empty() {
            let reader = self.reader(&wish, &survey)?;
            match self.ask::<Option<Findings>>(group, reader, Request::Search(wish.from.clone())).await? {
                Some(found) => findings = found,
                None => return Ok(Planned::Waiting(format!("node {reader} is reading the backups"))),
            }
        }
        // The last candidate wins a tie, which favours a replica: it need not be loaded first.
        let source = findings.source.into_iter().chain(survey.best_replica()).max_by_key(|source| source.last);
        let source = source.ok_or_else(|| match wish.from.is_empty() {
            true => unfit(format!("no replica of {id} answers; name the backups of a node that held it with --from")),
            false => unfit(format!("no replica of {id} answers, and no --from has a backup of it")),
        })?;
        let mark = directory.read(|state| watch_mark(state.0, id))?;
        let watch = survey.watch(&source, mark).ok_or_else(|| unfit(format!("no node has a copy of {id}")))?;
        let cluster = crate::cluster::placement::Survey::of(&self.groups, &[], DEADLINE).await?.cluster;
        let leaderless = cluster.groups.iter().filter(|(other, members)| **other != id && members.leader.is_none());
        let leaderless = Vec::from_iter(leaderless.map(|(other, _)| *other));
        if let Some(other) = leaderless.iter().find(|other| !other.is_records()) {
            return Err(unfit(format!(
                "{other} has no quorum either; if it is lost for good, it needs {WHOLE_RESTORE}"
            )));
        }
        self.check_source(group, &source, &watch).await?;
        let mut plan = Plan {
            cluster: router.cluster(),
            epoch: router.epoch(),
            group: id,
            reason: wish.reason,
            planned: Moment(router.clock().now()),
            follows: self.recovery(id)?.map_or(0, |last| last.first),
            lost_nodes: survey.lost_nodes(),
            ledger: self.longest_ledger(group, &survey, findings.ledger).await,
            holders: self.holders(cluster, id, source.node)?,
            source,
            watch,
            may_be_lost: Vec::new(),
        };
        plan.may_be_lost = plan.losses();
        if !leaderless.is_empty() {
            let others = Vec::from_iter(leaderless.iter().map(GroupId::to_string)).join(", ");
            plan.may_be_lost.push(format!("Time: the recovery waits for {others}, which must return or be recovered."));
        }
        let json = serde_json::to_string(&SignedPlan { plan, signatures: Vec::new() });
        Ok(Planned::Ready(json.map_err(|error| ApiError::Internal(error.to_string()))?))
    }

    /// Chooses the node that reads the backups: a core node that serves the group from a mirror, so that its replica
    /// store is free to load a backup into.
    fn reader(&self, wish: &Wish, survey: &Survey) -> Result<NodeId> {
        let eligible =
            survey.0.iter().filter(|(_, it)| !it.is_port && it.applied.is_some() && it.last_in_log.is_none());
        let (eligible, me) = (BTreeSet::from_iter(eligible.map(|(node, _)| *node)), self.groups.router().me());
        let chosen =
            wish.reader.or(eligible.get(&me).or(eligible.first()).copied()).filter(|node| eligible.contains(node));
        chosen.ok_or_else(|| unfit(format!("backups must be read by a core node that has a mirror of {}", wish.group)))
    }

    /// Refuses a source that is older than a slot move or the destruction of a key.
    async fn check_source(&self, group: &Group, source: &Source, watch: &Watch) -> Result<()> {
        let until = source.complete_until.0;
        // An old log time alone does not show that the source is behind: an idle replica has one too.
        let may_be_behind = source.backup.is_some() || watch.mark.is_some_and(|mark| source.last.index < mark);
        let retired = self.directory()?.read(|state| state.retired_keys())?;
        if let Some(key) = retired.iter().find(|key| may_be_behind && key.destroyed.is_some_and(|at| at > until)) {
            return Err(unfit(format!(
                "key {} was destroyed after the source ends at {until}; use a later backup",
                key.id
            )));
        }
        let newest: Moved = self.ask(group, watch.node, Request::Slots).await?;
        // The slot state in a backup or an unapplied log is known only once it is applied, and is checked then.
        let source_moves: Moved = match source.backup.is_none() && source.committed == source.last.index {
            true => self.ask(group, source.node, Request::Slots).await?,
            false => newest.clone(),
        };
        refuse_moved(&self.holdings_with(group.id(), source_moves)?, group.id(), source.last.index, &newest)
    }

    /// Slot ownership, with one group's state replaced by `moved`.
    pub(super) fn holdings_with(&self, group: GroupId, moved: Moved) -> Result<Holdings> {
        let mut holdings = self.groups.routing()?.holdings().clone();
        holdings.groups.insert(group, Arc::new(moved));
        Ok(holdings)
    }

    async fn longest_ledger(&self, group: &Group, survey: &Survey, found: Option<Ledger>) -> Option<Ledger> {
        let cores = Vec::from_iter(survey.0.iter().filter(|(_, copy)| !copy.is_port).map(|(node, _)| *node));
        let mut calls = Vec::new();
        for node in &cores {
            calls.push(self.ask::<Option<u64>>(group, *node, Request::LedgerLength));
        }
        let lengths = join_all(calls).await;
        let in_own_backups = cores.into_iter().zip(lengths);
        let in_own_backups =
            in_own_backups.filter_map(|(node, entries)| Some(Ledger { entries: entries.ok()??, node, place: None }));
        found.into_iter().chain(in_own_backups).max_by_key(|ledger| ledger.entries)
    }

    /// The nodes that will hold the group: as many voters as the placement wants, or all nodes if there are fewer.
    fn holders(&self, mut cluster: Cluster, group: GroupId, first: NodeId) -> Result<BTreeSet<NodeId>> {
        let applied = self.directory()?.read(|state| state.placement())?;
        let mut wish = applied.as_ref().map(|applied| applied.placement.wish.clone()).unwrap_or_default();
        if applied.is_none() {
            wish.voters = self.directory()?.status().voters.len() as u32;
        }
        let drained = applied.map(|applied| applied.placement.removed).unwrap_or_default();
        cluster.nodes.retain(|node, _| *node == first || !drained.contains(node));
        // Ignore the old replicas: they would not reduce the data to copy.
        cluster.groups.insert(group, Default::default());
        let of_size =
            |voters| holders_for(&cluster, &placement::Wish { voters, ..wish.clone() }, group, [first].into());
        Ok((1..=wish.voters).rev().find_map(|voters| of_size(voters).ok()).unwrap_or_else(|| [first].into()))
    }

    /// Whether this is the latest plan that the directory has accepted.
    pub async fn is_ordered(&self, plan: &Plan) -> Result<bool> {
        self.directory()?.linearize(DEADLINE).await?;
        Ok(self.recovery(plan.group)?.is_some_and(|recovery| recovery.plan == *plan))
    }

    /// Gives a plan to the directory, which checks its signatures, if it still describes the cluster.
    pub async fn order(&self, signed: SignedPlan, event: EventDraft) -> Result<()> {
        let (plan, directory) = (&signed.plan, self.directory()?);
        if plan.epoch != self.groups.router().epoch() {
            return Err(unfit("the plan is from before a restore"));
        }
        let (_, survey) = self.lost(plan.group).await?;
        if let Some(newer) = survey.best_replica().filter(|replica| replica.last > plan.source.last) {
            return Err(unfit(format!(
                "node {} has a replica that is newer than the source; make a new plan",
                newer.node
            )));
        }
        if !survey.0.contains_key(&plan.source.node) {
            return Err(unfit(format!("node {} does not answer; start it, or make a new plan", plan.source.node)));
        }
        propose(directory, Later::BeginRecovery(Box::new(BeginRecovery { signed, event })).into()).await?;
        directory.linearize(DEADLINE).await?;
        Ok(())
    }

    /// Whether the recovery by an ordered plan is done.
    pub fn is_done(&self, plan: &Plan) -> Result<bool> {
        let recovery = self.recovery(plan.group)?.filter(|recovery| recovery.plan == *plan);
        Ok(recovery.ok_or_else(|| unfit("another recovery of the group was ordered"))?.is_done)
    }

    /// The latest status from the node that rebuilds the group. Never empty.
    pub async fn progress(&self, plan: &Plan) -> Result<String> {
        let note = self.ask::<String>(self.groups.get(plan.group)?, plan.source.node, Request::Note).await;
        let note = note.unwrap_or_else(|error| error.to_string());
        Ok(if note.is_empty() { format!("node {} has not begun", plan.source.node) } else { note })
    }
}
