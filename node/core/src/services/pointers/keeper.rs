//! Keeps the pointers of the groups that this node leads. One round serves all of them, so a receiving group commits
//! once per round and node, however many records there are.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{join, join_all};
use model::base::ids::GroupId;
use model::cluster::slots::SlotSet;
use model::command::pointers::Change;
use model::storage::pointers::{Coverage, Pointer, Progress, RECORD_COST, slot_of};
use prometheus::IntGauge;
use raft::routing::{Routing, Share};
use tokio::time::{Instant, sleep, timeout};

use super::{DEADLINE, Pointers, VALID_MS, coverage, pointers_of, propose};
use crate::records::Records;
use crate::runtime::env::Work;
use crate::runtime::error::{ApiError, Result};
use crate::services::screening::LOCAL_AGE_MAX;
use crate::services::shards::reach::{is_up, out_of_reach};

/// A cluster with more records groups keeps pointers. Asking so few costs less than pointers do.
pub const GROUPS_WITHOUT_POINTERS: usize = 8;

const ROUND: Duration = Duration::from_secs(2);
/// The shortest rest between rounds while work is left.
const REST_MIN: Duration = Duration::from_millis(20);
/// What one round may read.
const BUDGET: usize = 1_024 * RECORD_COST;
/// A group is covered once it has kept up for this long, so that every copy which a lane may read has the pointers.
const SETTLE: Duration = LOCAL_AGE_MAX.saturating_add(Duration::from_secs(1));
/// How often a group that keeps up stores its progress. The next leader repeats what was done since.
const SAVE_EVERY: Duration = Duration::from_secs(30);
/// The pointers of a purged record are removed after this time, when none can be stored any more. They may have been
/// read from a stale copy, and clocks differ.
const REMOVE_AFTER_MS: u64 = VALID_MS + LOCAL_AGE_MAX.as_millis() as u64 + 5_000;
/// Purged records, and outdated pointers, that one step takes from a group.
const PURGED_MAX: usize = 256;
const OUTDATED_MAX: usize = 2_048;

/// The task that stores and removes pointers.
pub struct PointerKeeper {
    pub pointers: Pointers,
    pub work: Work,
    /// Pointers are started in a cluster with more records groups. Once started they are kept.
    pub above_groups: usize,
    pub missing_groups: IntGauge,
}

/// A group that this node leads. Losing it only repeats work.
struct Led {
    /// What it publishes while it keeps up.
    coverage: Coverage,
    published: Option<Coverage>,
    progress: Progress,
    /// When the progress was last stored, and what it was.
    saved: (Instant, Progress),
    /// Whether the last round read all records that lacked pointers.
    is_complete: bool,
    /// The end of the first round since which that has held.
    complete_since: Option<Instant>,
}

/// How far the removal has come in a group.
#[derive(Default)]
struct Cleaning {
    /// The slots and the generation that the rest is of.
    of: (SlotSet, u32),
    /// The last outdated pointer that was removed.
    after: Option<Pointer>,
    has_no_outdated: bool,
    /// A log index at which nothing was left to remove.
    clean_at: Option<u64>,
}

fn leading(routing: &Routing) -> Vec<&Share> {
    routing.shares().filter(|share| share.group().leads() && share.slots() != SlotSet::default()).collect()
}

fn panicked() -> ApiError {
    ApiError::Internal("reading for pointers panicked".into())
}

impl PointerKeeper {
    /// Never returns.
    pub async fn keep(self) {
        join(self.keep_storing(), self.keep_removing()).await;
    }

    /// With work left, it takes at most half of the time.
    async fn rest(&self, begun: Instant, has_work: bool) {
        match has_work {
            true => sleep(begun.elapsed().clamp(REST_MIN, ROUND)).await,
            false => self.pointers.groups.pause(ROUND).await,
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
                    self.withdraw().await;
                }
            }
            self.measure();
            self.rest(begun, led.values().any(|it| !it.is_complete)).await;
        }
    }

    fn measure(&self) {
        let Ok(routing) = self.pointers.groups.routing() else { return };
        let groups = routing.shares().count();
        let missing = match groups > self.above_groups {
            true => groups - self.pointers.covered(&routing).map_or(0, |it| it.groups.len()),
            false => 0,
        };
        self.missing_groups.set(missing as i64);
    }

    /// A group that cannot commit this has no leader, and its coverage lapses with the term.
    async fn withdraw(&self) {
        let (Ok(routing), mut calls) = (self.pointers.groups.routing(), Vec::new()) else { return };
        for share in leading(&routing) {
            if self.pointers.has_level() && !matches!(coverage(share, 0), Ok((_, None))) {
                calls.push(propose(share.group(), Change::Cover(None)));
            }
        }
        for error in join_all(calls).await.into_iter().filter_map(Result::err) {
            tracing::debug!(%error, "a coverage was not withdrawn");
        }
    }

    async fn round(&self, mut before: BTreeMap<GroupId, Led>) -> Result<BTreeMap<GroupId, Led>> {
        let (routing, until) = (self.pointers.groups.routing()?, self.pointers.valid_until());
        let shares = leading(&routing);
        let generation = if shares.is_empty() { None } else { self.pointers.generation()? };
        let Some(generation) = generation else { return Ok(BTreeMap::new()) };
        let (is_wanted, mut led, mut first) = (routing.shares().count() > self.above_groups, Vec::new(), Vec::new());
        for share in shares {
            let known = before.remove(&share.id());
            if known.is_some() || is_wanted || share.read(|state| state.keeps_pointers())? {
                let (one, begun) = Led::resume(share, generation, known)?;
                first.extend(begun);
                led.push((share.clone(), one));
            }
        }
        if led.is_empty() {
            return Ok(BTreeMap::new());
        }
        // Lanes use no pointers meanwhile, and nearly every round would fail.
        if let Some(down) = routing.shares().map(Share::group).find(|group| !is_up(group)) {
            return Err(out_of_reach(down.id()));
        }
        // From here on, a purge in these slots removes pointers.
        self.pointers.send(first, |row| row.0, Change::Advance).await?;
        let records = self.pointers.records.clone();
        let (mut led, pointers) =
            self.work.run(move || read(&records, generation, led)).await.ok_or_else(panicked)??;

        let mut calls = Vec::new();
        for (share, one) in &led {
            let due = one.complete_since.filter(|since| since.elapsed() >= SETTLE).map(|_| one.coverage);
            calls.extend((due != one.published).then(|| propose(share.group(), Change::Cover(due))));
        }
        let (published, added) = join(join_all(calls), self.pointers.add(until, pointers)).await;
        published.into_iter().chain([added]).collect::<Result<()>>()?;

        let mut progress = Vec::new();
        for (_, one) in &mut led {
            if !one.is_complete || one.complete_since.is_none() || one.saved.0.elapsed() >= SAVE_EVERY {
                let changed = one.progress.iter().filter(|(slot, it)| one.saved.1.get(*slot) != Some(*it));
                progress.extend(changed.map(|(slot, it)| (*slot, *it)));
                one.saved = (Instant::now(), one.progress.clone());
            }
            one.complete_since = one.complete_since.or(one.is_complete.then(Instant::now));
        }
        self.pointers.send(progress, |row| row.0, Change::Advance).await?;
        Ok(led.into_iter().map(|(share, one)| (share.id(), one)).collect())
    }

    async fn keep_removing(&self) {
        let mut all = BTreeMap::new();
        loop {
            let begun = Instant::now();
            let has_work = Box::pin(self.remove_some(&mut all)).await.unwrap_or_else(|error| {
                tracing::debug!(%error, "pointers are removed later");
                false
            });
            self.rest(begun, has_work).await;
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
            // A purge adds entries to every group, and so does a new generation.
            if cleaning.clean_at == Some(applied) && cleaning.of.0 == share.slots() {
                continue;
            }
            let Some(generation) = self.pointers.generation()? else { break };
            if cleaning.of != (share.slots(), generation) {
                *cleaning = Cleaning { of: (share.slots(), generation), ..Cleaning::default() };
            }
            let (reader, of, after) = (share.clone(), cleaning.of, cleaning.after);
            let (skips, before) =
                (cleaning.has_no_outdated, self.pointers.records.keys().now().before(REMOVE_AFTER_MS));
            let page = self.work.run(move || {
                reader.read(|state| {
                    let outdated = if skips { Vec::new() } else { state.outdated_pointers(of, after, OUTDATED_MAX)? };
                    Ok((outdated, state.purged_with_pointers(before, PURGED_MAX)?))
                })
            });
            let (mut pointers, (purged, has_others)) = page.await.ok_or_else(panicked)??;
            let (last, has_outdated) = (pointers.last().copied(), pointers.len() == OUTDATED_MAX);
            let mut places = Vec::new();
            for (place, record) in purged {
                pointers.extend(record.tokens.into_iter().map(|token| Pointer { generation, token, place }));
                places.push(place);
            }
            has_work |= has_outdated || places.len() == PURGED_MAX;
            self.pointers.send(pointers, |row| slot_of(row.token), Change::Remove).await?;
            self.pointers.send(places, |row| row.id.slot(), Change::Forget).await?;
            let clean_at = (!has_outdated && !has_others).then_some(applied);
            *cleaning = Cleaning { of, after: last, has_no_outdated: !has_outdated, clean_at };
        }
        Ok(has_work)
    }
}

impl Led {
    /// Goes on from the last round, or else from the stored progress. Also returns that of the slots which begin now.
    fn resume(share: &Share, generation: u32, known: Option<Self>) -> Result<(Self, Progress)> {
        let (coverage, published) = coverage(share, generation)?;
        if let Some(known) = known.filter(|it| it.coverage == coverage) {
            return Ok((Self { published, ..known }, Progress::new()));
        }
        let (mut progress, first) = share.read(|state| state.pointer_progress(share.slots(), generation))?;
        progress.extend(first.clone());
        let saved = (Instant::now(), progress.clone());
        Ok((Self { coverage, published, progress, saved, is_complete: false, complete_since: None }, first))
    }
}

/// The groups after a reading, and the pointers that it found.
type Read = (Vec<(Share, Led)>, Vec<(Pointer, bool)>);

/// Groups that keep up come first, so that another's backfill does not cost them their coverage.
fn read(records: &Records, generation: u32, mut led: Vec<(Share, Led)>) -> Result<Read> {
    led.sort_by_key(|(_, one)| !one.is_complete);
    let (mut budget, mut pointers) = (BUDGET, Vec::new());
    for (share, one) in &mut led {
        let (found, is_complete) = share.read(|state| state.without_pointers(&mut one.progress, &mut budget))?;
        (one.is_complete, one.complete_since) = (is_complete, one.complete_since.filter(|_| is_complete));
        pointers.extend(found.iter().flat_map(|record| pointers_of(records, generation, record)));
    }
    Ok((led, pointers))
}
