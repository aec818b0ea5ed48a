//! Moves slots between groups. The directory's leader finds where they are, runs the most urgent task from
//! `model::cluster::scale::tasks`, and repeats. It needs no replica of either group.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::{join_all, try_join};
use model::audit::merkle::Hash;
use model::base::ids::{GroupId, SlotId};
use model::cluster::scale::{Holdings, Order, Task, tasks};
use model::cluster::slot_move::{MoveId, Role};
use model::cluster::slots::SlotSet;
use model::command::move_slots::{MoveSlots, Part, Step};
use model::command::{Command, Outcome};
use raft::error::GroupError;
use raft::group::Group;
use raft::groups::Groups;
use raft::machine::Page;
use raft::outbox::of_the_cluster;
use raft::remote::Query;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::coverage::BackupGate;
use super::pace::{Distance, Pace};
use super::parts::{
    self, BATCH_ROWS, BATCH_SLOTS, MoveBatch, MoveDrained, MoveLitter, MoveRows, PART_ROWS, Pass, Steps, rows_of,
};
use super::prepare::{obstacle, prepare};
use super::{Replicas, split};
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;

/// The polling interval while idle.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The deadline of a step.
pub(super) const DEADLINE: Duration = Duration::from_secs(3);
/// A group that does not respond for this long is unreachable, and slots frozen for it accept writes again.
const REPLY_DEADLINE: Duration = Duration::from_secs(2);
/// The source keeps moved rows this long after adoption. A destination replica that lacks them by then is too stale to
/// answer anyway.
const SOURCE_GRACE_PERIOD: Duration = Duration::from_secs(6);
/// How many times faster rows are purged than copied.
const PURGE_FACTOR: u32 = 2;
/// From this many rows on, slots are not frozen until the destination's index catches up or a time limit passes.
const UNINDEXED_MAX: usize = 256;
const INDEX_WAIT_MAX: Duration = Duration::from_secs(5);
const INDEX_CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// Rows per second for cleanup when there is no order.
const RATE_WITHOUT_ORDER: u32 = 2_000;
/// A split has little to copy, so it compares more rows at a time.
const SPLIT_BATCH_ROWS: usize = 4 * BATCH_ROWS;

/// Slots, each with its move.
type Moves = Vec<(SlotId, MoveId)>;

/// Runs slot moves.
pub struct Mover {
    groups: Groups,
    replicas: Replicas,
    work: Work,
    /// When this node first saw that a slot was adopted by its destination, by slot and ownership epoch of the move.
    adopted: BTreeMap<(SlotId, u64), Instant>,
    distances: BTreeMap<GroupId, Distance>,
    backups: BackupGate,
}

/// The context of a task.
struct MoveContext<'a> {
    directory: &'a Group,
    order: Option<&'a Order>,
    is_split: bool,
    holdings: &'a Holdings,
    from: &'a Group,
    to: &'a Group,
    distances: &'a BTreeMap<GroupId, Distance>,
}

impl MoveContext<'_> {
    /// The pace of entries to a group, at `factor` times the rate.
    fn pace(&self, group: &Group, factor: u32) -> Pace {
        let rate = self.order.map_or(RATE_WITHOUT_ORDER, |order| order.rate);
        Pace::of(rate.saturating_mul(factor), self.distances.get(&group.id()))
    }

    /// Whether this node still leads and the order is unchanged.
    fn is_current(&self) -> Result<bool, GroupError> {
        Ok(self.directory.leads() && self.directory.read(|state| state.scale())?.open() == self.order)
    }

    /// Sleeps. Returns false as soon as the leader or the order changes.
    async fn rest(&self, pause: Duration) -> Result<bool, GroupError> {
        let end = Instant::now() + pause;
        while self.is_current()? {
            if Instant::now() >= end {
                return Ok(true);
            }
            tokio::time::sleep_until(end.min(Instant::now() + CHECK_INTERVAL)).await;
        }
        Ok(false)
    }
}

impl Mover {
    pub fn new(groups: Groups, replicas: Replicas, work: Work) -> Self {
        Self {
            groups,
            replicas,
            work,
            adopted: BTreeMap::new(),
            distances: BTreeMap::new(),
            backups: BackupGate::default(),
        }
    }

    /// Runs until the node stops.
    pub async fn keep(mut self, stopping: CancellationToken) {
        let work = async {
            loop {
                let stepped = self.step().await.inspect_err(|error| tracing::warn!(%error, "a slot move step failed"));
                if !stepped.unwrap_or(false) {
                    self.groups.pause(CHECK_INTERVAL).await;
                }
            }
        };
        stopping.run_until_cancelled(work).await;
    }

    /// Returns whether any work was done.
    async fn step(&mut self) -> Result<bool, ApiError> {
        let groups = self.groups.clone();
        let directory = groups.get(GroupId::Directory)?;
        let scale = if directory.leads() { directory.read(|state| state.scale())? } else { Default::default() };
        if scale == Default::default() {
            return Ok(false);
        }
        let routing = groups.routing()?;
        // While a move blocks writes, contact only the groups that the move waits for, so that no other group delays
        // it.
        let awaited = routing.holdings().awaited();
        let should_contact = |group: GroupId| awaited.is_empty() || awaited.contains(&group);
        for group in scale
            .added()
            .filter(|group| routing.share(*group).is_none() && should_contact(*group))
            .flat_map(|group| groups.get(group))
        {
            if let Err(error) = prepare(directory, group).await {
                tracing::info!(group = %group.id(), %error, "a group that was added is not prepared yet");
            }
        }
        if scale.open().is_none() && routing.holdings().restless().is_empty() {
            return Ok(false);
        }
        directory.linearize(DEADLINE).await?;
        let (scale, splitting) = directory.read(|state| Ok((state.scale()?, state.open_split()?)))?;
        let (started, mut silent) = (Instant::now(), BTreeSet::new());
        let contacted = groups.records().filter(|group| should_contact(group.id()));
        let probes =
            join_all(contacted.map(async |group| {
                (group.id(), group.linearize(REPLY_DEADLINE).await.ok().map(|_| started.elapsed()))
            }));
        for (group, round_trip) in probes.await {
            match round_trip {
                Some(round_trip) => self.distances.entry(group).or_default().note(round_trip),
                None => drop(silent.insert(group)),
            }
        }
        silent.extend(scale.added().filter(|group| groups.get(*group).is_err()));
        let (routing, order) = (groups.routing()?, scale.open());
        let holdings = routing.holdings();
        let is_split = splitting.is_some();
        let unready = splitting.filter(|(split, order)| !split.is_ready && !order.stopped).map(|(_, order)| order);
        // Count the new group of a split as silent until it is ready, so that no task involves it.
        let reachable_split = unready.filter(|order| silent.insert(order.to));
        let open_tasks = tasks(holdings, order, &silent);
        let dropping = open_tasks.iter().filter(|((task, ..), _)| *task == Task::Drop).flat_map(|(_, moves)| moves);
        let since = |key| (key, self.adopted.get(&key).copied().unwrap_or_else(Instant::now));
        self.adopted = dropping.map(|(slot, id)| since((*slot, id.epoch))).collect();
        for ((task, from, to), mut moves) in open_tasks {
            if task == Task::Drop {
                moves.retain(|(slot, id)| {
                    self.adopted.get(&(*slot, id.epoch)).is_some_and(|at| at.elapsed() >= SOURCE_GRACE_PERIOD)
                });
            }
            if let Some(order) = order
                && !self.backup_allows(holdings, order.to, task, &moves).await?
            {
                continue;
            }
            let (from, to) = (groups.get(from)?, groups.get(to)?);
            let context = MoveContext { directory, order, is_split, holdings, from, to, distances: &self.distances };
            if context.is_current()? && self.carry_out(&context, task, moves).await? {
                return Ok(true);
            }
        }
        if let Some(order) = reachable_split {
            return split::make_ready(&groups, &self.replicas, &mut self.backups, &order).await;
        }
        // A silent group that never had a slot has nothing to report, so it is not waited for.
        let all_reported = awaited.is_empty() && silent.iter().all(|group| routing.share(*group).is_none());
        let is_quiet = all_reported && holdings.restless().is_empty();
        let has_arrived =
            |order: &&Order| order.stopped || order.slots.iter().all(|slot| routing.taker(slot) == Some(order.to));
        if let Some(order) = order.filter(has_arrived).filter(|_| is_quiet) {
            directory.propose(&of_the_cluster(Command::MoveSettled(order.id)), DEADLINE).await?;
            tracing::info!(event = "move", to = %order.to, stopped = order.stopped, "the move is over");
        }
        Ok(false)
    }

    /// Whether the destination's backup allows a task. Slots are not frozen before the destination has a backup, and
    /// the source keeps its copy until that backup includes the adoption, even if the move was stopped. Steps for which
    /// writes wait are never held up.
    async fn backup_allows(
        &mut self,
        holdings: &Holdings,
        to: GroupId,
        task: Task,
        moves: &Moves,
    ) -> Result<bool, GroupError> {
        let needed = match task {
            Task::Begin | Task::Copy => Some(1),
            Task::Drop => moves.iter().map(|(slot, _)| holdings.held(to, *slot).since).max(),
            _ => None,
        };
        match needed {
            Some(needed) => self.backups.is_open(&self.groups, to, needed).await,
            None => Ok(true),
        }
    }

    /// Returns whether any work was done.
    async fn carry_out(&self, context: &MoveContext<'_>, task: Task, mut moves: Moves) -> Result<bool, ApiError> {
        let MoveContext { from, to, .. } = *context;
        let slots = slots_of(&moves);
        match task {
            Task::Begin if obstacle(&self.groups, to.id())?.is_some() => return Ok(false),
            Task::Begin => {
                moves.truncate(self.run_query(from, MoveBatch { slots, rows: BATCH_ROWS }).await?);
                take(from, each(&moves, |id| Step::Begin(id.to))).await?;
            }
            Task::Copy => {
                // A split begins all its slots at once.
                if context.is_split {
                    moves.truncate(self.run_query(from, MoveBatch { slots, rows: SPLIT_BATCH_ROWS }).await?);
                }
                if self.copy(context, &moves, false).await?.is_some() {
                    take(from, each(&moves, Step::Freeze)).await?;
                }
            }
            Task::Seal => match self.seal(context, &moves).await {
                // A retry might be refused forever while writes wait.
                Err(ApiError::Refused(refusal)) => {
                    tracing::warn!(reason = refusal.text, "a slot copy was not sealed; restarting it");
                    take(from, each(&moves, Step::CallOff)).await?;
                }
                sealed => sealed?,
            },
            Task::HandOver => self.hand_over(context, moves).await?,
            Task::Adopt => {
                let time = from.read(|state| state.position())?.time;
                take(to, each(&moves, |id| Step::Adopt((id, time)))).await?;
                tracing::info!(event = "move", from = %from.id(), to = %to.id(), slots = moves.len(), "slots have moved");
            }
            Task::CallOff => take(from, each(&moves, Step::CallOff)).await?,
            Task::Clear => take(to, each(&moves, Step::Clear)).await?,
            Task::Drop => {
                if !moves.is_empty() {
                    let drained = self.run_query(from, MoveDrained { slots: slots_of(&moves) }).await?;
                    moves.retain(|(slot, _)| drained.contains(*slot));
                }
                if moves.is_empty() {
                    return Ok(false);
                }
                take(from, each(&moves, Step::Drop)).await?;
            }
            Task::Purge if context.is_split => {
                let begun = Instant::now();
                moves.truncate(BATCH_SLOTS);
                propose(from, Command::DropLitter(slots_of(&moves))).await?;
                context.rest(begun.elapsed()).await?;
            }
            Task::Purge => {
                let (pace, begun) = (context.pace(from, PURGE_FACTOR), Instant::now());
                let steps = self.run_query(from, MoveLitter { slots, rows: pace.rows() }).await?;
                let rows = rows_of(&steps);
                take(from, steps).await?;
                context.rest(pace.pause(rows, begun.elapsed())).await?;
            }
        }
        Ok(true)
    }

    /// Copies the source's rows to the destination and returns their digests. Frozen slots are not throttled; for
    /// others, None means that the leader or the order changed.
    async fn copy(
        &self,
        context: &MoveContext<'_>,
        moves: &Moves,
        frozen: bool,
    ) -> Result<Option<BTreeMap<SlotId, Hash>>, ApiError> {
        let source = context.distances.get(&context.from.id()).filter(|_| context.from.is_mirror());
        let pace = context.pace(context.to, 1).after_fetch(source);
        let (mut pass, mut copied) = (Pass::over(slots_of(moves)), 0);
        if !frozen {
            // Makes the group the destination of every slot, including those without a difference.
            take(context.to, each(moves, |id| Step::Stage((id, Part::default())))).await?;
        }
        while let (Some(owner), Some(destination)) = (pass.query(), pass.query()) {
            let (owner, destination) =
                try_join(self.run_query(context.from, owner), self.run_query(context.to, destination)).await?;
            let mut differing = pass.compare(owner, destination);
            while !differing.is_empty() {
                let (count, begun) =
                    (differing.len().min(if frozen { PART_ROWS } else { pace.rows() }), Instant::now());
                let rows = self.run_query(context.from, MoveRows { places: differing[..count].to_vec() }).await?;
                let count = count.min(rows.len());
                let steps = parts::staging(moves, differing.drain(..count).zip(rows));
                take(context.to, steps).await?;
                copied += count;
                if !frozen && !context.rest(pace.pause(count, begun.elapsed())).await? {
                    return Ok(None);
                }
            }
            if !frozen && !context.is_current()? {
                return Ok(None);
            }
        }
        if !frozen && copied >= UNINDEXED_MAX {
            self.await_index(context.to).await?;
        }
        Ok(Some(pass.digests))
    }

    /// Waits, up to `INDEX_WAIT_MAX`, for the destination to index the copied rows, because every query has to decrypt
    /// and score adopted rows until they are indexed. This node's index is taken as representative of all replicas.
    async fn await_index(&self, destination: &Group) -> Result<(), ApiError> {
        let (copied, replica, begun) =
            (destination.linearize(DEADLINE).await?, self.replicas.get(destination.id())?, Instant::now());
        while replica.covered() < copied && begun.elapsed() < INDEX_WAIT_MAX {
            tokio::time::sleep(INDEX_CHECK_INTERVAL).await;
        }
        Ok(())
    }

    async fn seal(&self, context: &MoveContext<'_>, moves: &Moves) -> Result<(), ApiError> {
        let digests = self.copy(context, moves, true).await?.unwrap_or_default();
        let seal = |(slot, id): &(SlotId, MoveId)| Some((*slot, Step::Seal((*id, *digests.get(slot)?))));
        take(context.to, moves.iter().filter_map(seal).collect()).await
    }

    /// Reads the source's rows again, and aborts the move if they changed while frozen.
    async fn hand_over(&self, context: &MoveContext<'_>, moves: Moves) -> Result<(), ApiError> {
        let mut pass = Pass::over(slots_of(&moves));
        while let Some(query) = pass.query() {
            let page = self.run_query(context.from, query).await?;
            pass.compare(page, Page { rows: Vec::new(), cut: false });
        }
        let source_digests = Vec::from_iter(pass.digests.into_values());
        let step = |((slot, id), source_digest): ((SlotId, MoveId), Hash)| match context.holdings.of(id.to, slot).role {
            Role::Taker { sealed: Some(sealed), .. } if sealed == source_digest => {
                (slot, Step::HandOver((id, source_digest, sealed)))
            }
            _ => {
                tracing::error!(slot = slot.0, ?id, "a slot copy differs from its source; restarting it");
                (slot, Step::CallOff(id))
            }
        };
        take(context.from, moves.into_iter().zip(source_digests).map(step).collect()).await
    }

    /// Runs a query on a group. A local read runs on a worker thread, so that it does not block Raft or lane queries.
    async fn run_query<Q: Query>(&self, group: &Group, query: Q) -> Result<Q::Output, ApiError> {
        if group.is_mirror() {
            return Ok(group.query(&query).await?);
        }
        let group = group.clone();
        let read = self.work.run(move || group.read(|state| query.run(state, &SlotSet::all()))).await;
        Ok(read.ok_or_else(|| ApiError::Internal("reading a slot panicked".into()))??)
    }
}

fn each(moves: &Moves, step: impl Fn(MoveId) -> Step) -> Steps {
    moves.iter().map(|(slot, id)| (*slot, step(*id))).collect()
}

fn slots_of(moves: &Moves) -> SlotSet {
    moves.iter().map(|(slot, _)| *slot).collect()
}

pub(super) async fn take(group: &Group, steps: Steps) -> Result<(), ApiError> {
    propose(group, Command::MoveSlots(MoveSlots { steps })).await
}

pub async fn propose(group: &Group, command: Command) -> Result<(), ApiError> {
    match group.propose(&of_the_cluster(command), DEADLINE).await? {
        Outcome::Refused(refusal) => Err(refusal.into()),
        _ => Ok(()),
    }
}
