//! Maintains the pointers (index rows that name the records with a search token) of the groups that this node leads.
//! One round serves all these groups, so a receiving group commits once per round and node, however many records there
//! are.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join3;
use model::base::ids::GroupId;
use model::cluster::slots::SlotSet;
use model::command::pointers::Change;
use model::storage::pointers::{Pointer, Progress, RECORD_COST, Traits, slot_of};
use prometheus::IntGauge;
use raft::routing::{Routing, Share};
use tokio::time::{Instant, sleep, timeout};

use super::{DEADLINE, Pointers, VALID_MS, pointers_of};
use crate::records::Records;
use crate::runtime::env::Work;
use crate::runtime::error::{ApiError, Result};
use crate::services::shards::LOCAL_AGE_MAX;
use crate::services::shards::reach::{is_up, out_of_reach};

/// Up to this many records groups, querying them all costs less than maintaining pointers. Such a cluster keeps them
/// only for callers who see just some agencies' crossings.
pub const GROUPS_WITHOUT_POINTERS: usize = 8;

/// The interval between rounds. After a round, the leader claims that its pointers are complete up to a log index. The
/// round, the call that fetches this claim and the heartbeat that takes it to a port must together take well under
/// [`LOCAL_AGE_MAX`].
const ROUND: Duration = Duration::from_secs(1);
const LEARN_EVERY: Duration = Duration::from_millis(500);
/// The pause while there are no pointers to maintain.
const IDLE: Duration = Duration::from_secs(2);
/// The shortest rest between rounds while work is left.
const REST_MIN: Duration = Duration::from_millis(20);
/// What one round may read.
const BUDGET: usize = 1_024 * RECORD_COST;
/// How often a group that keeps up stores its progress. The next leader repeats what was done since.
const SAVE_EVERY: Duration = Duration::from_secs(30);
/// The pointers of a purged record are removed after this time, when no late write can store them again. It allows for
/// pointers that were read from a stale copy, and for differences between clocks.
const REMOVE_AFTER_MS: u64 = VALID_MS + LOCAL_AGE_MAX.as_millis() as u64 + 5_000;
/// Purged records, and outdated pointers, that one step takes from a group.
const PURGED_MAX: usize = 256;
const OUTDATED_MAX: usize = 2_048;

/// The task that stores and removes pointers.
pub struct PointerKeeper {
    pub pointers: Pointers,
    pub work: Work,
    pub missing_groups: IntGauge,
}

/// The state for a group that this node leads. Losing it only repeats work.
struct LeaderState {
    /// The slots and the generation that the other fields refer to.
    of: (SlotSet, u32),
    progress: Progress,
    /// When the progress was last stored, and what it was.
    saved: (Instant, Progress),
    /// Whether the last round read all records that lacked pointers.
    is_complete: bool,
    /// The log index of the last complete read.
    pointed: Option<u64>,
}

/// The progress of pointer removal in a group.
#[derive(Default)]
struct Cleaning {
    /// The slots and the generation that the other fields refer to.
    of: (SlotSet, u32),
    /// The last outdated pointer that was removed.
    after: Option<Pointer>,
    has_no_outdated: bool,
    /// A log index at which nothing was left to remove.
    clean_at: Option<u64>,
}

fn leading(routing: &Routing) -> Vec<&Share> {
    routing.shares().filter(|share| share.group().leads()).collect()
}

fn panicked() -> ApiError {
    ApiError::Internal("reading for pointers panicked".into())
}

impl PointerKeeper {
    /// Never returns.
    pub async fn keep(self) {
        join3(self.keep_storing(), self.keep_learning(), self.keep_removing()).await;
    }

    /// Pauses between rounds. While work is left, the task runs at most half of the time.
    async fn rest(&self, begun: Instant, has_work: bool, period: Duration) {
        match has_work {
            true => sleep(begun.elapsed().clamp(REST_MIN, period)).await,
            false => self.pointers.groups.pause(period).await,
        }
    }

    async fn keep_storing(&self) {
        let mut led = BTreeMap::new();
        loop {
            let (begun, round) = (Instant::now(), Box::pin(self.round(std::mem::take(&mut led))));
            match timeout(DEADLINE, round).await.unwrap_or(Err(ApiError::Deadline)) {
                Ok(next) => led = next,
                Err(error) => {
                    tracing::debug!(%error, "pointers are stored later; lanes ask this node's groups meanwhile");
                }
            }
            let period = if led.is_empty() && !self.polls_leaders() { IDLE } else { ROUND };
            self.rest(begun, led.values().any(|it| !it.is_complete), period).await;
        }
    }

    /// Whether this is a core node of a cluster with pointers. A port receives the claims with its heartbeats.
    fn polls_leaders(&self) -> bool {
        let groups = &self.pointers.groups;
        let is_port = groups.layout().ok().flatten().is_some_and(|it| it.ports.contains_key(&groups.router().me()));
        let is_wanted = || groups.routing().is_ok_and(|routing| self.pointers.are_wanted(&routing));
        !is_port && (groups.has_pointer_claims() || is_wanted())
    }

    async fn keep_learning(&self) {
        loop {
            let generation = self.polls_leaders().then(|| self.pointers.generation().ok().flatten()).flatten();
            let pause = self.pointers.groups.pause(if generation.is_some() { LEARN_EVERY } else { IDLE });
            if let Some(generation) = generation
                && let Err(error) = Box::pin(self.pointers.groups.learn_pointer_claims(generation)).await
            {
                tracing::debug!(%error, "the leaders were not asked how far their pointers are");
            }
            // As a side effect, measuring makes a leader note its commit index, which it uses to tell how old a claim
            // of complete pointers is.
            self.measure();
            pause.await;
        }
    }

    fn measure(&self) {
        let Ok(routing) = self.pointers.groups.routing() else { return };
        let groups = routing.shares().count();
        let covered = self.pointers.covered(&routing).map(|it| it.groups.len());
        let missing = if self.pointers.are_wanted(&routing) { groups - covered.unwrap_or(0) } else { 0 };
        self.missing_groups.set(missing as i64);
    }

    async fn round(&self, mut before: BTreeMap<GroupId, LeaderState>) -> Result<BTreeMap<GroupId, LeaderState>> {
        let (routing, until) = (self.pointers.groups.routing()?, self.pointers.valid_until());
        let shares = leading(&routing);
        let generation = if shares.is_empty() { None } else { self.pointers.generation()? };
        let Some(generation) = generation else { return Ok(BTreeMap::new()) };
        let (mut led, mut first) = (Vec::<(Share, LeaderState)>::new(), Vec::new());
        let is_wanted = self.pointers.are_wanted(&routing);
        let mut has_resumed = false;
        for share in shares {
            let known = before.remove(&share.id());
            if known.is_some() || is_wanted || share.read(|state| state.keeps_pointers())? {
                let known = known.filter(|it| it.of == (share.slots(), generation));
                has_resumed |= known.is_none();
                let (leader, begun) = match known {
                    Some(known) => (known, Progress::new()),
                    None => LeaderState::resume(share, generation)?,
                };
                first.extend(begun);
                led.push((share.clone(), leader));
            }
        }
        if led.is_empty() {
            return Ok(BTreeMap::new());
        }
        // Skip the round while a group is down: lanes use no pointers then, and nearly every round would fail.
        if let Some(down) = routing.shares().map(Share::group).find(|group| !is_up(group)) {
            return Err(out_of_reach(down.id()));
        }
        // Store the first progress of new slots. From then on, purging a record in those slots also removes its
        // pointers.
        self.pointers.send(first, |row| row.0, Change::Advance).await?;
        if has_resumed {
            // A claim must also cover what earlier leaders have stored.
            self.pointers.groups.linearize(DEADLINE).await?;
        }
        if !led.iter().all(|(share, leader)| leader.is_current(share)) {
            let (records, earlier) = (self.pointers.records.clone(), std::mem::take(&mut led));
            let (later, pointers) =
                self.work.run(move || read(&records, generation, earlier)).await.ok_or_else(panicked)??;
            led = later;
            self.pointers.add(until, pointers).await?;
        }
        let pointed = BTreeMap::from_iter(led.iter().filter_map(|(share, leader)| Some((share.id(), leader.pointed?))));
        self.pointers.groups.claim_pointers(generation, pointed)?;

        let mut progress = Vec::new();
        for (_, leader) in &mut led {
            let has_backfilled = leader.saved.1.values().any(|it| it.backfill.is_some());
            if !leader.is_complete || has_backfilled || leader.saved.0.elapsed() >= SAVE_EVERY {
                let changed = leader.progress.iter().filter(|(slot, it)| leader.saved.1.get(*slot) != Some(*it));
                progress.extend(changed.map(|(slot, it)| (*slot, *it)));
                leader.saved = (Instant::now(), leader.progress.clone());
            }
        }
        self.pointers.send(progress, |row| row.0, Change::Advance).await?;
        Ok(led.into_iter().map(|(share, leader)| (share.id(), leader)).collect())
    }

    async fn keep_removing(&self) {
        let mut all = BTreeMap::new();
        loop {
            let begun = Instant::now();
            let has_work = Box::pin(self.remove_some(&mut all)).await.unwrap_or_else(|error| {
                tracing::debug!(%error, "pointers are removed later");
                false
            });
            self.rest(begun, has_work, IDLE).await;
        }
    }

    /// Takes one step in each group. Returns whether a step was full.
    async fn remove_some(&self, all: &mut BTreeMap<GroupId, Cleaning>) -> Result<bool> {
        let (routing, mut has_work) = (self.pointers.groups.routing()?, false);
        let shares = leading(&routing);
        all.retain(|group, _| shares.iter().any(|share| share.id() == *group));
        for share in shares {
            let (cleaning, applied) =
                (all.entry(share.id()).or_default(), share.group().machine().progress_now().applied);
            // Skip a group that has applied nothing since it was last found clean. A purge or a new generation would
            // have added log entries to every group.
            if cleaning.clean_at == Some(applied) && cleaning.of.0 == share.slots() {
                continue;
            }
            let Some(generation) = self.pointers.generation()? else { break };
            if cleaning.of != (share.slots(), generation) {
                *cleaning = Cleaning { of: (share.slots(), generation), ..Cleaning::default() };
            }
            let (reader, slots, after) = (share.clone(), cleaning.of.0, cleaning.after);
            let (skips, before) =
                (cleaning.has_no_outdated, self.pointers.records.keys().now().before(REMOVE_AFTER_MS));
            let page = self.work.run(move || {
                reader.read(|state| {
                    let outdated = if skips {
                        Vec::new()
                    } else {
                        state.outdated_pointers(slots, generation, after, OUTDATED_MAX)?
                    };
                    Ok((outdated, state.purged_with_pointers(before, PURGED_MAX)?))
                })
            });
            let (mut pointers, (purged, has_others)) = page.await.ok_or_else(panicked)??;
            let (last, has_outdated) = (pointers.last().copied(), pointers.len() == OUTDATED_MAX);
            let mut forgotten = Vec::new();
            for (place, record) in purged {
                pointers.extend(record.tokens.into_iter().map(|token| Pointer { generation, token, place }));
                forgotten.push(place);
            }
            has_work |= has_outdated || forgotten.len() == PURGED_MAX;
            self.pointers.send(pointers, |row| slot_of(row.token), Change::Remove).await?;
            self.pointers.send(forgotten, |row| row.id.slot(), Change::Forget).await?;
            let clean_at = (!has_outdated && !has_others).then_some(applied);
            *cleaning = Cleaning { of: cleaning.of, after: last, has_no_outdated: !has_outdated, clean_at };
        }
        Ok(has_work)
    }
}

impl LeaderState {
    /// Resumes from the stored progress. Also returns the progress of the slots that start now.
    fn resume(share: &Share, generation: u32) -> Result<(Self, Progress)> {
        let (mut progress, first) = share.read(|state| state.pointer_progress(share.slots(), generation))?;
        progress.extend(first.clone());
        let (of, saved) = ((share.slots(), generation), (Instant::now(), progress.clone()));
        Ok((Self { of, progress, saved, is_complete: false, pointed: None }, first))
    }

    /// Whether the group has applied nothing since its last complete reading.
    fn is_current(&self, share: &Share) -> bool {
        self.is_complete && self.pointed >= Some(share.group().machine().progress_now().applied)
    }
}

/// The groups after a reading, and the pointers that it found.
type Read = (Vec<(Share, LeaderState)>, Vec<(Pointer, Traits)>);

/// Reads the records that lack pointers. Groups that are up to date come first, so that another group's backfill cannot
/// use up the budget and make their pointers stale.
fn read(records: &Records, generation: u32, mut led: Vec<(Share, LeaderState)>) -> Result<Read> {
    led.sort_by_key(|(_, leader)| !leader.is_complete);
    let (mut budget, mut pointers) = (BUDGET, Vec::new());
    for (share, leader) in led.iter_mut().filter(|(share, leader)| !leader.is_current(share)) {
        let (found, pointed) = share.read(|state| {
            let (found, is_complete) = state.without_pointers(&mut leader.progress, &mut budget)?;
            // A slot that the group has just adopted was not read.
            let (is_complete, index) = (is_complete && !share.has_gained(state)?, state.position()?.index());
            Ok((found, is_complete.then_some(index)))
        })?;
        (leader.is_complete, leader.pointed) = (pointed.is_some(), pointed.or(leader.pointed));
        pointers.extend(found.iter().flat_map(|record| pointers_of(records, generation, record)));
    }
    Ok((led, pointers))
}
