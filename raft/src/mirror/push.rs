//! Makes the beats (messages with the groups' latest changes and positions) that this node sends to the mirrors that
//! follow it (decision 121): one per heartbeat, and one soon after a change. A beat is made once, so a further mirror
//! costs only a write to its connection.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use model::base::ids::{GroupId, NodeId};
use model::base::known_bugs::injected;
use model::storage::station::Station;
use model::storage::watch::Changes;
use proto::transport::BoxFuture;
use tokio::sync::{Notify, broadcast};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::beat::{Beat, Entry, PORT_BEATS, Rows, to_rows};
use super::journal::{Journal, row_bytes};
use super::pull::CONFIRM_DEADLINE;
use crate::error::GroupError;
use crate::group::Group;
use crate::groups::Groups;
use crate::remote::encode;
use crate::types::Position;

/// The maximum number of streams that one node serves.
const STREAMS_MAX: usize = 4_096;
/// A mirror that is further behind than this many beats misses the oldest, and pulls.
const BEATS_KEPT: usize = 16;
/// The maximum size of the rows in one beat, not counting those for single stations. Each mirror pulls a larger change
/// at its own pace.
const BEAT_BYTES: usize = 128 * 1024;
/// The maximum size of the directory's changes that are read for one beat, including the rows of all stations.
const DIRECTORY_BYTES: usize = 2 << 20;
/// After a change, a group's position is sent with every beat for this long, so that mirrors reach its watch mark (the
/// log index that a copy needs in order to count as current).
const EAGER_FOR: Duration = Duration::from_secs(1);

/// Mirrors that get the same beats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Audience {
    /// A port gets the changes of every group. A core node gets only those of the groups that this node leads.
    pub is_port: bool,
    pub wants_all_documents: bool,
}

/// A beat, with the directory's rows for single stations. Both are encoded.
pub(crate) struct Round {
    pub beat: Bytes,
    pub by_station: BTreeMap<Station, Bytes>,
}

type Feed = (Audience, broadcast::Sender<Arc<Round>>);

/// What a node's streams share with the task that makes the beats.
pub(crate) struct Hub {
    feeds: [Feed; 4],
    wake: Arc<Notify>,
}

impl Default for Hub {
    fn default() -> Self {
        let feed = |(is_port, wants_all_documents)| {
            (Audience { is_port, wants_all_documents }, broadcast::channel(BEATS_KEPT).0)
        };
        Self { feeds: [(false, false), (false, true), (true, false), (true, true)].map(feed), wake: Arc::default() }
    }
}

impl Hub {
    /// None if the node has too many streams.
    pub fn subscribe(&self, audience: Audience) -> Option<broadcast::Receiver<Arc<Round>>> {
        let streams: usize = self.feeds.iter().map(|(_, feed)| feed.receiver_count()).sum();
        let (_, feed) = self.feeds.iter().find(|(of, _)| *of == audience && streams < STREAMS_MAX)?;
        let rounds = feed.subscribe();
        self.wake.notify_one();
        Some(rounds)
    }

    fn followed(&self) -> impl Iterator<Item = &Feed> {
        self.feeds.iter().filter(|(_, feed)| feed.receiver_count() > 0)
    }
}

/// What an audience was last told of a group.
struct Cursor {
    position: Arc<Position>,
    leader: Option<NodeId>,
    changed_at: Option<Instant>,
    /// The group's last changes could not be sent (usually too large), so its next entry waits for the heartbeat.
    is_bulky: bool,
}

/// Why a beat is made.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Trigger {
    Heartbeat,
    Change,
    /// A leader has confirmed this group too late for the heartbeat.
    Confirmed(GroupId),
}

/// A beat that is being made.
#[derive(Default)]
struct Draft {
    entries: Vec<Entry>,
    bytes: usize,
    by_station: BTreeMap<Station, Changes>,
}

struct Pusher {
    groups: Groups,
    directory: Group,
    cursors: BTreeMap<(Audience, GroupId), Cursor>,
    heartbeats: u32,
    /// For each group, the start time of its last successful read barrier.
    confirmed: BTreeMap<GroupId, Instant>,
    confirming: BTreeSet<GroupId>,
    barriers: FuturesUnordered<BoxFuture<'static, (GroupId, Option<Instant>)>>,
}

/// Runs until it is dropped, and sleeps while no mirror follows this node.
pub(crate) async fn keep_pushing(groups: Groups, directory: Group) {
    let shared = directory.shared();
    let (hub, gap) = (&shared.hub, shared.heartbeat / 5);
    let (cursors, heartbeats, confirmed, confirming, barriers) = Default::default();
    let mut pusher =
        Pusher { groups, directory: directory.clone(), cursors, heartbeats, confirmed, confirming, barriers };
    // Just after Raft's heartbeat, which has confirmed the groups that this node leads.
    let next_heartbeat = || shared.next_beat(shared.heartbeat) + gap;
    let (mut heartbeat, mut quiet_until) = (next_heartbeat(), Instant::now());
    loop {
        if hub.followed().next().is_none() {
            pusher.forget();
            hub.wake.notified().await;
            heartbeat = next_heartbeat();
            continue;
        }
        let change = async move {
            hub.wake.notified().await;
            sleep_until(quiet_until).await;
        };
        let trigger = tokio::select! {
            biased;
            () = sleep_until(heartbeat) => Trigger::Heartbeat,
            Some(barrier) = pusher.barriers.next() => match pusher.note(barrier) {
                Some(group) => Trigger::Confirmed(group),
                None => Trigger::Change,
            },
            () = change => Trigger::Change,
        };
        if trigger == Trigger::Heartbeat {
            (heartbeat, pusher.heartbeats) = (next_heartbeat(), pusher.heartbeats.wrapping_add(1));
            if hub.followed().any(|(audience, _)| audience.is_port) {
                pusher.confirm().await;
            }
        } else {
            quiet_until = Instant::now() + gap;
        }
        pusher.cursors.retain(|(audience, _), _| hub.followed().any(|(followed, _)| followed == audience));
        for (audience, feed) in hub.followed() {
            match pusher.round(*audience, trigger) {
                // The last stream may have ended.
                Ok(Some(round)) => drop(feed.send(Arc::new(round))),
                Ok(None) => {}
                Err(error) => tracing::warn!(%error, "a beat for mirrors was not made"),
            }
        }
    }
}

/// Whether this node's copy of a group may feed an audience.
fn feeds(group: &Group, audience: Audience) -> bool {
    let is_wanted = match group.id() {
        GroupId::Directory => audience.is_port && !group.is_mirror(),
        GroupId::Records(_) if audience.wants_all_documents && !group.has_all_documents() => false,
        _ => audience.is_port || group.leads(),
    };
    is_wanted && !group.is_superseded() && group.machine().with_journal(Journal::head).is_some()
}

/// The changes after a position, filtered for an audience, and the position that they reach. None if the journal no
/// longer has them, they exceed `bytes_max`, or the journal cannot confirm that the position belongs to its log.
fn changes_after(
    group: &Group,
    audience: Audience,
    after: &Position,
    bytes_max: usize,
) -> Option<(Changes, Arc<Position>)> {
    let (machine, last) = (group.machine(), after.applied?);
    let copy = machine.copy_number();
    let (mut changes, position) = machine.with_journal(|journal| journal.all_since(last.index, bytes_max))?;
    // Check again: since `feeds` accepted the group, this node may have switched to a mirror that lacks the valid
    // documents.
    let lacks_documents = group.id().is_records() && audience.wants_all_documents && !group.has_all_documents();
    let is_continued = position.index() >= last.index
        && !lacks_documents
        && machine.with_journal(|journal| journal.agrees_with(last)) == Some(true)
        && machine.copy_number() == copy;
    if group.id().is_records() && !changes.is_empty() && !audience.wants_all_documents {
        group.keep_reported(&mut changes).ok()?;
    }
    is_continued.then_some((changes, position))
}

impl Draft {
    /// Adds a group's changes, and returns the rows that all stations share. None if they do not fit.
    fn add(&mut self, changes: Changes) -> Option<Rows> {
        let (local, shared): (Changes, Changes) = changes.into_iter().partition(|(key, _)| Station::is_local(key));
        let bytes: usize = shared.iter().map(|(key, value)| row_bytes(key, value)).sum();
        self.bytes = Some(self.bytes + bytes).filter(|bytes| *bytes <= BEAT_BYTES)?;
        for (key, value) in local {
            self.by_station.entry(Station::of_row(&key).unwrap_or_default()).or_default().insert(key, value);
        }
        Some(to_rows(shared))
    }
}

impl Pusher {
    fn forget(&mut self) {
        self.cursors.clear();
        self.confirming.clear();
        self.barriers.clear();
    }

    /// The latest moment at which this node's copy had all that was committed.
    fn fresh_at(&self, group: &Group) -> Option<Instant> {
        group.fresh_at().map(|(at, _)| at).max(self.confirmed.get(&group.id()).copied())
    }

    /// Records the end of a read barrier. Returns its group if it succeeded.
    fn note(&mut self, (group, began): (GroupId, Option<Instant>)) -> Option<GroupId> {
        self.confirming.remove(&group);
        self.confirmed.insert(group, began?);
        Some(group)
    }

    /// Has the leaders confirm the directory and the audit groups, because a port needs to hear of them within a second.
    /// Raft's own heartbeats are recent enough for records groups. Waits briefly for the leaders that answered last time.
    async fn confirm(&mut self) {
        let (heartbeat, began, mut awaited) = (self.directory.shared().heartbeat, Instant::now(), BTreeSet::new());
        for group in std::iter::once(&self.directory).chain(self.groups.audit()) {
            let (id, age) = (group.id(), self.fresh_at(group).map(|at| began.saturating_duration_since(at)));
            let is_heard = group.silence().is_some_and(|silence| silence < CONFIRM_DEADLINE);
            if !is_heard || age.is_some_and(|age| age < heartbeat / 2) || !self.confirming.insert(id) {
                continue;
            }
            awaited.extend(age.filter(|age| *age < heartbeat * 2).map(|_| id));
            let group = group.clone();
            self.barriers
                .push(Box::pin(async move { (id, group.linearize(CONFIRM_DEADLINE).await.ok().map(|_| began)) }));
        }
        while !awaited.is_empty()
            && let Ok(Some(barrier)) = timeout_at(began + heartbeat / 2, self.barriers.next()).await
        {
            awaited.remove(&barrier.0);
            self.note(barrier);
        }
    }

    /// None if there is nothing to tell before the next heartbeat.
    fn round(&mut self, audience: Audience, trigger: Trigger) -> Result<Option<Round>, GroupError> {
        let (groups, mut draft) = (self.groups.clone(), Draft::default());
        // Take the claim of how far the groups' pointers are complete (see `remote::coverage`) first, so that the
        // positions in this beat are at least those that it requires.
        let has_claim = audience.is_port && trigger == Trigger::Heartbeat && self.heartbeats.is_multiple_of(PORT_BEATS);
        let claim = has_claim.then(|| groups.accepted_claim()).flatten();
        for group in groups.iter() {
            if !feeds(group, audience) {
                self.cursors.remove(&(audience, group.id()));
                continue;
            }
            // Register for a wake-up before anything is read, so that no change is missed.
            group.machine().with_journal(|journal| journal.wake_at_next_change(&group.shared().hub.wake));
            if self.is_due(group, audience, trigger) {
                self.add_entry(group, audience, &mut draft);
            }
        }
        if draft.entries.is_empty() && trigger != Trigger::Heartbeat {
            return Ok(None);
        }
        let (router, mut by_station) = (groups.router(), BTreeMap::new());
        for (station, changes) in draft.by_station {
            by_station.insert(station, Bytes::from(encode(GroupId::Directory, &to_rows(changes))?));
        }
        let (at_ms, clock_ms) = (router.stamps().give(Instant::now()).at_ms, router.clock().now().0);
        let beat = encode(GroupId::Directory, &Beat { at_ms, clock_ms, entries: draft.entries, claim })?.into();
        Ok(Some(Round { beat, by_station }))
    }

    fn is_due(&self, group: &Group, audience: Audience, trigger: Trigger) -> bool {
        let Some(cursor) = self.cursors.get(&(audience, group.id())) else { return trigger == Trigger::Heartbeat };
        let (head, index) = group.machine().with_journal(|journal| (journal.head(), journal.position().index()));
        let is_eager = cursor.changed_at.is_some_and(|at| at.elapsed() < EAGER_FOR);
        let has_update = head > Some(cursor.position.index()) || (is_eager && index > cursor.position.index());
        match trigger {
            Trigger::Heartbeat if audience.is_port && group.id().is_records() => {
                has_update || self.heartbeats.is_multiple_of(PORT_BEATS) || group.leader() != cursor.leader
            }
            Trigger::Heartbeat => true,
            Trigger::Confirmed(id) if id == group.id() && audience.is_port => true,
            Trigger::Confirmed(_) | Trigger::Change => has_update && !cursor.is_bulky,
        }
    }

    /// Adds a group to a beat. If its changes cannot be sent, the entry starts after them, and so mirrors pull.
    fn add_entry(&mut self, group: &Group, audience: Audience, draft: &mut Draft) {
        // Read the freshness before the position, so that the position is at least as new as that time.
        let (id, fresh_at) = (group.id(), self.fresh_at(group));
        let old = self.cursors.remove(&(audience, id));
        let bytes_max = if id == GroupId::Directory { DIRECTORY_BYTES } else { BEAT_BYTES };
        let sent = old.as_ref().and_then(|old| {
            let (changes, position) = changes_after(group, audience, &old.position, bytes_max)?;
            let rows = draft.add(changes)?;
            Some((old.position.clone(), position, if injected("beat-without-its-rows") { Rows::new() } else { rows }))
        });
        let is_bulky = old.is_some() && sent.is_none();
        let (before, position, rows) = sent.unwrap_or_else(|| {
            let position = group.machine().with_journal(Journal::position);
            (position.clone(), position, Rows::new())
        });
        let Some(from) = before.applied else { return };
        let to = (position.index() > from.index).then(|| Position {
            members: if position.members_at == before.members_at { None } else { position.members.clone() },
            ..*position
        });
        let has_changed = id.is_records() && (is_bulky || !rows.is_empty());
        let changed_at = if has_changed { Some(Instant::now()) } else { old.and_then(|old| old.changed_at) };
        let (leader, has_all_documents) = (group.leader(), audience.wants_all_documents && id.is_records());
        let fresh_ms = fresh_at.map(|at| group.router().stamps().give(at).at_ms);
        draft.entries.push(Entry { group: id, from, to, rows, has_all_documents, fresh_ms, leader });
        self.cursors.insert((audience, id), Cursor { position, leader, changed_at, is_bulky });
    }
}
