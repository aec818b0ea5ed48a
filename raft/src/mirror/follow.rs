//! Keeps this node's copy of a group in line with the layout: builds and updates its mirror, switches between mirror
//! and replica without going back in time, and deletes the one that is no longer needed.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use model::base::ids::{GroupId, NodeId};
use model::cluster::feature::Feature;
use model::cluster::layout::Layout;
use model::storage::station::Station;
use model::storage::watch::Changes;
use proto::transport::BoxFuture;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::Mirror;
use super::beat::{Fit, PORT_BEATS, to_changes};
use super::hold::{Hold, moved_after};
use super::pull::{CHECKED_PULL, Checked, PULL, Pull, STATION_PULL, Update};
use super::subscription::BeatUpdate;
use crate::error::GroupError;
use crate::group::Group;
use crate::groups::Groups;
use crate::machine::{State, has_backlog};
use crate::remote::{Call, decode, encode};
use crate::storage::{Op, Part};
use crate::types::Position;

/// The most updates from beats (the periodic messages that a source pushes) that are queued for a busy mirror. Older
/// ones are dropped, and the mirror then pulls.
const UPDATES_MAX: usize = 16;
/// The maximum number of overlapping pulls on a slow link.
const OVERLAP_MAX: u128 = 5;
/// The next source is asked after this time, plus the round-trip time of recent pulls.
pub(super) const HEDGE_AFTER: Duration = Duration::from_millis(150);
/// A pull's deadline. It doubles after a failure while the directory is reachable, because the link may only be slow.
const DEADLINE: Duration = Duration::from_secs(2);
const DEADLINE_MAX: Duration = Duration::from_secs(16);
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// The pause while a copy waits for the search index or for another group.
const WAIT_PAUSE: Duration = Duration::from_millis(20);
/// While the directory is unreachable, one in this many pulls also tries the addresses from the command line.
const CONTACTS_EVERY: u64 = 16;

/// What the users of a mirror share with its follower.
#[derive(Default)]
pub(crate) struct Upstream {
    /// The number of the last pull that was sent, and the number that a read waits for.
    sent: AtomicU64,
    awaited: AtomicU64,
    /// The number of the last confirmed pull, and its index.
    confirmed: watch::Sender<(u64, u64)>,
    wake: Notify,
    updates: Mutex<VecDeque<BeatUpdate>>,
    /// Whether beats keep the mirror current, so that it does not pull by itself.
    pub(super) is_pushed: AtomicBool,
    /// The id of the group's leader, or 0 if it is unknown.
    leader: AtomicU64,
    /// How often a voter was asked in place of an unknown leader.
    pub guesses: AtomicU64,
    /// The last entry that this node has proposed or read remotely while it had no replica. Its queries include it.
    pub written: AtomicU64,
    /// The last entry that this node has proposed, with or without a replica.
    pub proposed: AtomicU64,
    /// Whether the complete mirror was built from a log that differs from the group's, and waits to be replaced.
    pub has_diverged: AtomicBool,
    /// After a slot move: the group whose copy must receive the slots before this mirror is updated.
    pub(super) awaited_group: Mutex<Option<GroupId>>,
}

impl Upstream {
    pub fn leader(&self) -> Option<NodeId> {
        Some(self.leader.load(Ordering::Relaxed)).filter(|id| *id > 0).map(NodeId)
    }

    /// Asks for a new pull at once, and returns its number.
    pub fn request_pull(&self) -> u64 {
        let number = self.sent.load(Ordering::SeqCst) + 1;
        self.awaited.fetch_max(number, Ordering::SeqCst);
        self.wake.notify_one();
        number
    }

    pub(super) fn deliver(&self, update: BeatUpdate) {
        let mut waiting = self.updates.lock().unwrap_or_else(PoisonError::into_inner);
        if waiting.len() >= UPDATES_MAX {
            waiting.pop_front();
        }
        waiting.push_back(update);
        self.wake.notify_one();
    }

    fn take_updates(&self) -> VecDeque<BeatUpdate> {
        std::mem::take(&mut *self.updates.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn is_awaited(&self) -> bool {
        self.awaited.load(Ordering::SeqCst) > self.sent.load(Ordering::SeqCst)
    }
}

impl Group {
    /// The station whose sessions and quotas this node mirrors, if it is a port.
    #[doc(hidden)]
    pub fn station(&self) -> Station {
        Station::new(&self.router().presence().site.port.unwrap_or_default())
    }

    /// The read index, from a pull that is sent after this call. None once a replica has taken over.
    pub(crate) async fn pulled_read_index(&self) -> Option<u64> {
        let (number, mut confirmed) = (self.upstream().request_pull(), self.upstream().confirmed.subscribe());
        while self.is_mirror() {
            if let Ok(Ok(pull)) = timeout(HEDGE_AFTER, confirmed.wait_for(|pull| pull.0 >= number)).await {
                return Some(pull.1);
            }
            self.upstream().request_pull();
        }
        None
    }
}

/// A mirror that is being copied.
struct Building {
    mirror: Arc<Mirror>,
    page_from: Option<Vec<u8>>,
    /// The index of its newest page. It is consistent from there on.
    complete_at: u64,
    /// The send time and index of the last pull that a leader confirmed.
    confirmed: Option<(Instant, u64)>,
    /// When the mirror became ready to serve except for a leader's confirmation.
    ready_at: Option<Instant>,
}

impl Building {
    fn new(mirror: Arc<Mirror>, page_from: Option<Vec<u8>>) -> Self {
        Self { mirror, page_from, complete_at: 0, confirmed: None, ready_at: None }
    }
}

struct Pulled {
    number: u64,
    sent: Instant,
    update: Option<Update>,
    /// Whether a source no longer had the changes.
    met_gap: bool,
    /// Whether a source found that the mirror was built from a log that differs from the group's.
    has_diverged: bool,
}

struct Follower {
    groups: Groups,
    group: Group,
    building: Option<Building>,
    /// The mirror that is being copied, set aside while a pull updates the mirror that serves.
    paused: Option<Building>,
    /// The pulls in flight. All are for the mirror from [`Self::target`], and are dropped when that changes.
    pulls: FuturesUnordered<BoxFuture<'static, Pulled>>,
    due: Instant,
    /// How long the last two pulls took.
    took: [Duration; 2],
    deadline: Duration,
    is_port: bool,
    hold: Hold,
    /// The station whose sessions and quotas are mirrored. Set only for the directory group.
    station: Option<Station>,
    has_only_own_station: bool,
}

/// Runs until it is dropped, or storage fails.
pub(crate) async fn follow(groups: Groups, group: Group) {
    let (paused, pulls, took, is_port, hold, has_only_own_station) = Default::default();
    let station = (group.id() == GroupId::Directory).then(|| group.station());
    let (building, due) = (group.machine().staged_mirror().map(|mirror| Building::new(mirror, None)), Instant::now());
    let mut follower = Follower {
        groups,
        group,
        building,
        paused,
        pulls,
        took,
        due,
        deadline: DEADLINE,
        is_port,
        hold,
        station,
        has_only_own_station,
    };
    loop {
        match follower.step().await {
            Ok(()) => {}
            Err(GroupError::Storage(error)) => {
                // A failed read of the directory has been noted there, and says nothing about this mirror.
                let directory = follower.groups.get(GroupId::Directory).ok();
                return match directory.and_then(|directory| directory.machine().damage()) {
                    Some(_) => follower.group.machine().fail(&error),
                    None => follower.group.machine().fail_in_either(&error),
                };
            }
            Err(error) => {
                tracing::debug!(group = %follower.group.id(), %error, "the mirror was not updated");
                sleep(follower.group.shared().heartbeat).await;
            }
        }
    }
}

impl Follower {
    async fn step(&mut self) -> Result<(), GroupError> {
        let group = self.group.clone();
        let (machine, me, shared) = (group.machine(), group.router().me(), group.shared());
        self.drop_other_stations()?;
        if machine.has_stale_index() {
            sleep(RETRY_PAUSE).await;
            return Ok(());
        }
        if machine.switch_to_snapshot(self.may_wait_for_index()?).await? {
            sleep(WAIT_PAUSE).await;
            return Ok(());
        }
        machine.switch_copy(me).await?;
        // After a crash the directory may not have the layout yet, and a port's only copy of it may have been damaged.
        let needs_mirror = group.is_mirror() || (machine.is_rebuilding(Part::Mirror) && !group.knows_members());
        let layout = self.groups.layout()?.or_else(|| needs_mirror.then(Arc::default));
        let is_member = || group.id() == GroupId::Directory || machine.replica_position().has_member(me);
        let is_wanted =
            |layout: &&Arc<Layout>| needs_mirror || layout.holds(me, group.id()) == Some(false) || !is_member();
        let Some(layout) = layout.as_ref().filter(is_wanted) else {
            self.pulls.clear();
            self.paused = None;
            if layout.is_some() && (self.building.take().is_some() || machine.mirror().is_some()) {
                machine.drop_mirrors().await?;
            }
            sleep_until(shared.next_beat(shared.heartbeat * 2)).await;
            return Ok(());
        };
        let wants_documents = group.id().is_records() && layout.documents.contains(&me);
        let fits = |target: &Arc<Mirror>| self.paused.is_some() || target.has_all_documents == wants_documents;
        let Some(target) = self.target().filter(fits) else {
            return self.rebuild(wants_documents).await;
        };
        let is_port = layout.ports.contains_key(&me);
        self.is_port = is_port;
        self.adopt_if_ready().await?;
        self.apply_beat_updates(&target).await?;
        if self.pulls.is_empty() && self.awaits_index(&target)? {
            self.alternate();
            sleep(WAIT_PAUSE).await;
            return Ok(());
        }
        // Pulls of a records group never overlap: its updates are large, and the directory confirms its freshness.
        let is_serial = self.building.is_some() || group.id().is_records();
        let overlap = if is_serial { 0 } else { self.round_trip().as_millis() / shared.heartbeat.as_millis().max(1) };
        let has_room = self.pulls.len() as u128 <= overlap.min(OVERLAP_MAX);
        let is_due = Instant::now() >= self.due;
        if is_due {
            group.upstream().is_pushed.store(false, Ordering::Relaxed);
        }
        if has_room && (is_due || (self.pulls.is_empty() && group.upstream().is_awaited())) {
            let beats = if is_port && group.id().is_records() && group.is_mirror() { PORT_BEATS } else { 1 };
            let period = shared.heartbeat * beats;
            // By the wall clock, so that all nodes pull together and a source asks the leader once for them.
            let past = Duration::from_millis(group.router().clock().now().0 % (period.as_millis() as u64).max(1));
            let wait = period - past;
            self.due = self.due.max(Instant::now() + if wait < period / 8 { wait + period } else { wait });
            let pull = self.pull(&target, layout, is_port)?;
            self.pulls.push(pull);
            return Ok(());
        }
        tokio::select! {
            biased;
            Some(pulled) = self.pulls.next() => {
                self.apply_pull(&target, pulled).await?;
                self.alternate();
            }
            () = group.upstream().wake.notified() => {}
            () = sleep_until(self.due), if has_room => {}
        }
        Ok(())
    }

    /// Deletes other stations' rows from the mirror. This runs once after the start, because the node may have had
    /// another port code before.
    fn drop_other_stations(&mut self) -> Result<(), GroupError> {
        let station = self.station.as_ref().filter(|_| !self.has_only_own_station);
        if let Some(station) = station
            && let Some(mirror) = self.group.machine().mirror()
        {
            let keys = station.foreign_keys(State(&*mirror.store).0)?;
            if !keys.is_empty() {
                mirror.store.write(keys.into_iter().map(Op::Delete).collect())?;
            }
        }
        self.has_only_own_station = true;
        Ok(())
    }

    /// Applies the entries of beats that continue the mirror, and puts off the next pull while they are on time.
    async fn apply_beat_updates(&mut self, target: &Arc<Mirror>) -> Result<(), GroupError> {
        let (group, mut needs_sync) = (self.group.clone(), false);
        let all = group.upstream().take_updates();
        let serves = group.machine().serving_mirror().is_some_and(|serving| Arc::ptr_eq(&serving, target));
        if !serves || self.building.is_some() || self.paused.is_some() || group.has_diverged() {
            return Ok(());
        }
        for BeatUpdate { entry, confirmed, overdue, round_trip } in all {
            let (own, index, leader) = (target.journal.position(), entry.last().index, entry.leader);
            let is_usable = index >= group.log_start() && entry.has_all_documents == target.has_all_documents;
            let Some(last) = own.applied.filter(|_| is_usable) else { continue };
            match (entry.fit(last), entry.position_after(&own)) {
                (Fit::Known, _) => {}
                (Fit::Outdated, _) => continue,
                (Fit::Continues, Some(position)) if entry.rows.is_empty() || !self.awaits_index(target)? => {
                    needs_sync |= !entry.rows.is_empty();
                    self.write(target, position, to_changes(entry.rows)).await?;
                }
                (Fit::Continues | Fit::Gap, _) => {
                    if self.pulls.is_empty() {
                        self.due = Instant::now();
                    }
                    continue;
                }
            }
            if let Some(at) = confirmed {
                self.confirm(at, index, round_trip)?;
            }
            if let Some(overdue) = overdue {
                self.due = self.due.max(overdue);
                group.upstream().leader.store(leader.map_or(0, |leader| leader.0), Ordering::Relaxed);
                group.upstream().is_pushed.store(true, Ordering::Relaxed);
            }
        }
        if needs_sync {
            target.store.sync().await?;
        }
        Ok(())
    }

    /// Stores changes. If they give slots away, a port first waits until its copy of the receiving group has those
    /// slots.
    async fn write(&mut self, target: &Mirror, position: Position, mut changes: Changes) -> Result<(), GroupError> {
        let group = self.group.clone();
        if let Some(station) = &self.station {
            // A pull from before the raise to level 14 names no station.
            changes.retain(|key, _| station.mirrors(key));
        }
        let may_be_held = self.is_port && group.id().is_records() && group.is_mirror() && self.building.is_none();
        let moved = if may_be_held { moved_after(&group.machine().moved().1, &changes)? } else { None };
        while moved.clone().is_some_and(|moved| self.hold.applies(&self.groups, &group, moved)) {
            sleep(WAIT_PAUSE).await;
        }
        Ok(group.machine().write_mirror(target, position, changes)?)
    }

    /// Notes that, as of the moment `at`, the group had committed nothing beyond `index`.
    fn confirm(&self, at: Instant, index: u64, round_trip: Duration) -> Result<(), GroupError> {
        let (group, router) = (&self.group, self.group.router());
        group.pulled(at, index, round_trip);
        // A lagging peer may have wrongly told this port that it was removed. Undo that if the current directory lists
        // it.
        if router.was_removed()
            && group.applied_now() >= index
            && group.id() == GroupId::Directory
            && self.groups.members()?.contains_key(&router.me())
        {
            router.forget_removal();
        }
        Ok(())
    }

    /// Whether a snapshot may wait for the search index: at a port under full replication. A voter may come to lead,
    /// and must then read what it applies.
    fn may_wait_for_index(&self) -> Result<bool, GroupError> {
        let (group, router) = (&self.group, self.group.router());
        Ok(group.id().is_records()
            && self.groups.layout()?.is_none()
            && router.presence().site.port.is_some()
            && !group.status().voters.contains(&router.me()))
    }

    /// Whether the next pull must wait for the search index. It is better for lanes to work offline from an old copy
    /// than from one with more unindexed changes than a query can score.
    fn awaits_index(&self, target: &Arc<Mirror>) -> Result<bool, GroupError> {
        let (group, store) = (&self.group, &*target.store);
        let indexed = match group.machine().next_as(Some(target)) {
            Some(next) => next.indexed(),
            None if self.is_port && group.id().is_records() && group.is_mirror() && self.building.is_none() => {
                Some(group.host().map_or(u64::MAX, |host| host.indexed(group.id())))
            }
            None => return Ok(false),
        };
        let Some(indexed) = indexed else { return Ok(self.building.is_some()) };
        // If the feed was trimmed past the search index, the index is being rebuilt anyway, and pausing would not help.
        Ok(State(store).feed_trimmed()? <= indexed && has_backlog(store, indexed)?)
    }

    /// Adopts the new mirror once it is complete, no older than the present one, and ready to serve any reads that
    /// would switch to it.
    async fn adopt_if_ready(&mut self) -> Result<(), GroupError> {
        let group = self.group.clone();
        let machine = group.machine();
        let old = machine.mirror().filter(|_| !group.has_diverged()).map_or(0, |old| old.index());
        let is_complete = |it: &&Building| it.page_from.is_none() && it.mirror.index() >= it.complete_at.max(old);
        let Some(mirror) = self.building.as_ref().filter(is_complete).map(|it| it.mirror.clone()) else {
            return Ok(());
        };
        if !group.id().is_records() || !machine.would_read(&mirror, group.router().me()) {
            machine.unstage()?;
        } else if !self.may_serve(&mirror).await? {
            return Ok(());
        }
        self.building = None;
        machine.adopt_mirror(mirror).await?;
        group.upstream().has_diverged.store(false, Ordering::SeqCst);
        Ok(())
    }

    /// Whether reads may switch to a complete new mirror of a records group.
    async fn may_serve(&mut self, mirror: &Arc<Mirror>) -> Result<bool, GroupError> {
        let (groups, group, round_trip) = (self.groups.clone(), self.group.clone(), self.round_trip());
        let (machine, directory) = (group.machine(), groups.get(GroupId::Directory)?);
        let is_held = self.is_port && self.hold.applies(&groups, &group, State(&*mirror.store).moved()?);
        if is_held && machine.next_as(Some(mirror)).is_none() {
            return Ok(false);
        }
        // The marker that lets a staged mirror survive a restart needs its feature level. An older release could build
        // another mirror in that store, which the marker would then wrongly show as complete.
        let is_indexed =
            machine.prepare_mirror(mirror, directory.machine().level().has(Feature::ResumedMirrors)).await?;
        let Some(building) = self.building.as_mut() else { return Ok(false) };
        if is_held || !is_indexed {
            (building.confirmed, building.ready_at) = (None, None);
            return Ok(false);
        }
        let is_queried = !groups.routing().is_ok_and(|routing| routing.share(group.id()).is_none());
        if !self.is_port || group.is_mirror() || is_queried {
            return Ok(true);
        }
        // Queries may switch to this group at once, and need its staleness. If it has no leader, the directory's watch
        // mark provides that.
        if let Some((sent, index)) = building.confirmed {
            group.pulled(sent, index, round_trip);
            return Ok(true);
        }
        if building.ready_at.is_none() {
            group.upstream().request_pull();
        }
        let is_overdue = building.ready_at.get_or_insert_with(Instant::now).elapsed() >= DEADLINE;
        Ok(is_overdue && directory.silence().is_some_and(|silence| silence < DEADLINE / 2))
    }

    /// Alternates pulls between the new mirror and the serving one, if the new one is built only to add or drop the
    /// valid documents. This keeps the serving mirror fresh.
    fn alternate(&mut self) {
        let both = self.building.as_ref().zip(self.group.machine().serving_mirror());
        let differ = both.is_some_and(|(new, old)| new.mirror.has_all_documents != old.has_all_documents);
        if differ || self.paused.is_some() {
            self.pulls.clear();
            std::mem::swap(&mut self.building, &mut self.paused);
            self.due = Instant::now();
        }
    }

    /// The mirror that pulls are for.
    fn target(&self) -> Option<Arc<Mirror>> {
        self.building.as_ref().map(|building| building.mirror.clone()).or_else(|| self.group.machine().mirror())
    }

    fn round_trip(&self) -> Duration {
        self.took[0].min(self.took[1])
    }

    async fn rebuild(&mut self, has_all_documents: bool) -> Result<(), GroupError> {
        tracing::info!(group = %self.group.id(), "copying the watch set");
        self.pulls.clear();
        let mirror = self.group.machine().empty_mirror(has_all_documents).await?;
        self.building = Some(Building::new(mirror, Some(Vec::new())));
        self.due = Instant::now();
        Ok(())
    }

    fn pull(&self, target: &Mirror, layout: &Layout, is_port: bool) -> Result<BoxFuture<'static, Pulled>, GroupError> {
        let (groups, group) = (self.groups.clone(), self.group.clone());
        let pull = Pull {
            after: Some(target.index()).filter(|index| *index > 0),
            page_from: self.building.as_ref().and_then(|building| building.page_from.clone()),
            wants_all_documents: target.has_all_documents,
            is_port,
            is_urgent: group.upstream().is_awaited(),
            station: self.station.clone(),
        };
        let (number, sent) = (group.upstream().sent.fetch_add(1, Ordering::SeqCst) + 1, Instant::now());
        let directory = self.groups.get(GroupId::Directory)?;
        let sources = group.sources(directory, layout, number);
        let last = target.journal.position().applied.filter(|_| directory.machine().level().has(Feature::CheckedPulls));
        let station = pull.station.as_ref().filter(|_| directory.machine().level().has(Feature::StationMirrors));
        let (name, body) = match (station, last) {
            (Some(station), _) => (STATION_PULL, encode(group.id(), &(&pull, last, station))?),
            (None, Some(last)) => (CHECKED_PULL, encode(group.id(), &(&pull, last))?),
            (None, None) => (PULL, encode(group.id(), &pull)?),
        };
        let call = Call {
            name,
            body: body.into(),
            is_bulk: group.id().is_records() || pull.page_from.is_some(),
            hedge_after: HEDGE_AFTER + self.round_trip(),
            deadline: self.deadline,
        };
        let is_building = self.building.is_some();
        Ok(Box::pin(async move {
            // A replica that is about to be dropped is copied without the network.
            if pull.page_from.is_some()
                && !group.is_mirror()
                && last.is_none_or(|last| group.machine().with_journal(|it| it.agrees_with(last)) == Some(true))
                && group.silence().is_some_and(|silence| silence < DEADLINE)
                && let Ok(Some(update)) = group.feed(pull.clone()).await
                && (update.page.is_some() || update.has_more)
            {
                return Pulled { number, sent, update: Some(update), met_gap: false, has_diverged: false };
            }
            let (met_gap, has_diverged) = (AtomicBool::new(false), AtomicBool::new(false));
            let accept = |reply: &[u8]| {
                let checked = match name {
                    PULL => Checked::from(decode::<Option<Update>>(group.id(), reply)?),
                    _ => decode(group.id(), reply)?,
                };
                has_diverged.fetch_or(matches!(checked, Checked::Diverged), Ordering::Relaxed);
                let update = if let Checked::Update(update) = checked { Some(*update) } else { None };
                met_gap.fetch_or(update.is_none(), Ordering::Relaxed);
                update
                    .filter(|it| it.position.index() >= group.log_start())
                    .filter(|it| it.confirmed.is_some() || it.page.is_some() || Some(it.position.index()) > pull.after)
                    .ok_or_else(|| group.unavailable("the source has nothing new"))
            };
            let mut update = group.hedged(sources, call.clone(), &accept).await.ok();
            let is_lost = group.id() == GroupId::Directory && group.silence().is_none_or(|it| it > DEADLINE_MAX);
            if update.is_none() && is_lost && (number.is_multiple_of(CONTACTS_EVERY) || is_building) {
                // Every core node that the mirror knows may have been replaced.
                let contacts = groups.unlisted_contacts(DEADLINE).await;
                update = group.hedged(contacts, call, &accept).await.ok();
            }
            Pulled { number, sent, update, met_gap: met_gap.into_inner(), has_diverged: has_diverged.into_inner() }
        }))
    }

    /// Stops serving a mirror that was built from a log that differs from its group's, and starts a new copy.
    async fn replace_diverged(&mut self, has_all_documents: bool) -> Result<(), GroupError> {
        let group = self.group.clone();
        tracing::error!(group = %group.id(), "the mirror does not match the group's log; it is copied again");
        self.pulls.clear();
        (self.building, self.paused) = (None, None);
        group.upstream().written.store(0, Ordering::Relaxed);
        group.forget_freshness();
        if group.id().is_records() {
            group.machine().discard_mirrors().await?;
            // Reset again: the directory's watch mark may have marked the old mirror as fresh in the meantime.
            group.forget_freshness();
            return Ok(());
        }
        // Keep the diverged mirror until its replacement is complete, because the node finds its sources in the
        // directory. It never counts as fresh again.
        group.upstream().has_diverged.store(true, Ordering::SeqCst);
        self.rebuild(has_all_documents).await
    }

    async fn apply_pull(&mut self, target: &Mirror, pulled: Pulled) -> Result<(), GroupError> {
        let (group, Pulled { number, sent, update, met_gap, has_diverged }) = (self.group.clone(), pulled);
        if has_diverged {
            return self.replace_diverged(target.has_all_documents).await;
        }
        let (machine, upstream) = (group.machine(), group.upstream());
        let Some(mut update) = update else {
            let is_connected = self.groups.get(GroupId::Directory)?.silence().is_some_and(|it| it < DEADLINE / 2);
            let is_slow = is_connected && sent.elapsed() >= self.deadline;
            self.deadline = if is_slow { DEADLINE_MAX.min(self.deadline * 2) } else { DEADLINE };
            if group.silence().is_none_or(|silence| silence > DEADLINE) {
                upstream.leader.store(0, Ordering::Relaxed);
            }
            sleep(RETRY_PAUSE).await;
            let must_copy = met_gap && self.paused.is_none();
            return if must_copy { self.rebuild(target.has_all_documents).await } else { Ok(()) };
        };
        self.took = [sent.elapsed(), self.took[0]];
        self.deadline = (sent.elapsed() * 2).clamp(DEADLINE, DEADLINE_MAX);
        upstream.leader.store(update.leader.map_or(0, |leader| leader.0), Ordering::Relaxed);
        let changes = update.take_changes();
        let needs_sync = !changes.is_empty() && (self.building.is_none() || machine.staged_mirror().is_some());
        if update.position.index() > target.index() || update.page.is_some() {
            self.write(target, update.position, changes).await?;
        }
        if update.has_more || update.page.is_some() {
            self.due = Instant::now();
        }
        if let Some((building, (index, next))) = self.building.as_mut().zip(update.page) {
            (building.complete_at, building.page_from) = (building.complete_at.max(index), next);
        }
        if let Some(building) = &mut self.building {
            building.confirmed = update.confirmed.filter(|index| *index <= target.index()).map(|index| (sent, index));
        }
        self.adopt_if_ready().await?;
        machine.switch_copy(group.router().me()).await?;
        if let Some(index) = update.confirmed.filter(|_| group.is_mirror() && self.building.is_none()) {
            self.confirm(sent, index, self.round_trip())?;
            upstream.confirmed.send_modify(|last| *last = (*last).max((number, index)));
        }
        if needs_sync {
            target.store.sync().await?;
        }
        Ok(())
    }
}
