//! The endpoints of a cluster, and which one is used now. They are numbered: first the configured ones, called seeds, then
//! the learned ones.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::base::known_bugs::{KnownBug, planted};
use proto::transport::{Network, channel};
use tokio::sync::Notify;
use tokio::time::Instant;
use tonic::transport::Channel;

use crate::config::{Config, ConfigError};
use crate::discovery::{Discovery, Probed, probe_all};
use crate::learned::Learned;

/// How long a client that found no connected node does not look for one.
const STAY_WITH_ISLAND: Duration = Duration::from_secs(5);

/// How long a call alone asks a node that was busy, before another one tries in its stead: it may hang.
const ASKED_BY_ONE: Duration = Duration::from_millis(250);
/// Where more calls than so many may ask a node that was busy, and not all do, nobody is held up any longer.
const HELD_MAX: usize = 32;

/// How long an endpoint that was silent is tried last, unless it answers meanwhile.
const SILENT_FOR: Duration = Duration::from_secs(60);
/// The shortest time between two probes of the endpoints.
const PROBE_EVERY: Duration = Duration::from_secs(5);
/// How often a client that has fallen back on a learned node checks whether a seed serves again.
const RETURN_EVERY: Duration = Duration::from_secs(30);

/// How a connection is made. Learned nodes are reached and checked in the same way as seeds.
#[derive(Clone)]
struct Connector {
    network: Arc<dyn Network>,
    timeout: Duration,
}

impl Connector {
    fn open(&self, address: &str) -> Result<Channel, ConfigError> {
        let bad = || ConfigError::Endpoint(address.to_string());
        let port = address.rsplit_once(':').filter(|(host, _)| !host.is_empty()).map(|(_, port)| port);
        port.and_then(|port| port.parse::<u16>().ok()).ok_or_else(bad)?;
        channel(self.network.clone(), address, None, self.timeout).map_err(|_| bad())
    }
}

pub(crate) struct Endpoints {
    seeds: Vec<(Arc<str>, Channel)>,
    /// None if discovery is off.
    learned: Option<Learned>,
    connector: Connector,
    /// A random number that spreads clients over the nodes.
    start: usize,
    /// The endpoint that worked last. Every call begins there, and all move on together when it fails.
    current: AtomicUsize,
    /// Endpoints that were too busy for calls of a kind: a refusal costs them work, too.
    busy: Mutex<BTreeMap<(usize, Kind), Hold>>,
    /// When endpoints last kept a call waiting and gave no answer.
    silent: Mutex<BTreeMap<usize, Instant>>,
    /// When the endpoints were last probed.
    probed: Mutex<Option<Instant>>,
    /// Refusals so far: each begins a hold of its own, and calls of an earlier one say nothing about it.
    refusals: AtomicU64,
    /// Since when an island's answers are taken as they come: no connected node was found then.
    stays: Mutex<Option<Instant>>,
    /// A call of a kind ended that had been held up.
    ended: [Notify; Kind::COUNT],
}

/// How calls come back to a node that was too busy for them: nobody for a while, then one, then one more for each that found room.
/// Together they would find none.
struct Hold {
    number: u64,
    /// Nobody asks before.
    until: Instant,
    /// Calls that may ask at a time, and those that do.
    window: usize,
    asking: usize,
    /// When the last of them began.
    since: Instant,
}

impl Hold {
    /// When the next call may ask.
    fn next(&self) -> Instant {
        if self.asking < self.window { self.until } else { self.until.max(self.since + ASKED_BY_ONE) }
    }
}

/// A call at an endpoint. Dropped without a word, it says nothing about the room there.
pub(crate) struct Turn<'a> {
    endpoints: &'a Endpoints,
    at: usize,
    kind: Kind,
    /// The number of the hold that let it ask, if there was one.
    held: Option<u64>,
}

/// Calls that find room, or none, together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// A question at the lane or at the desk.
    Question,
    /// A question that gives way.
    Batch,
    /// Records, lists and the audit.
    Reading,
    Write,
    /// People, sessions and the cluster.
    Control,
}

impl Kind {
    const COUNT: usize = Self::Control as usize + 1;
}

impl Endpoints {
    pub(crate) fn new(config: &Config, network: Arc<dyn Network>, start: usize) -> Result<Self, ConfigError> {
        let (connector, mut seeds) = (Connector { network, timeout: config.connect }, Vec::new());
        for address in &config.endpoints {
            seeds.push((address.as_str().into(), connector.open(address)?));
        }
        Ok(Self::of(seeds, connector, start, Discovery::default_for(config)))
    }

    fn of(seeds: Vec<(Arc<str>, Channel)>, connector: Connector, start: usize, discovery: Discovery) -> Self {
        let addresses = seeds.iter().map(|(address, _)| address.to_string());
        let learned = match discovery {
            Discovery::Off => None,
            Discovery::On => Some(Learned::new(addresses.collect(), None)),
            Discovery::SavedIn(file) => Some(Learned::new(addresses.collect(), Some(file))),
        };
        if let Some(learned) = &learned
            && let Some(saved) = learned.load()
        {
            learned.replace(saved.iter().map(String::as_str), start, |address| connector.open(address).ok());
        }
        Self {
            current: AtomicUsize::new(start % seeds.len()),
            seeds,
            learned,
            connector,
            start,
            busy: Mutex::default(),
            silent: Mutex::default(),
            probed: Mutex::default(),
            refusals: AtomicU64::new(0),
            stays: Mutex::default(),
            ended: Default::default(),
        }
    }

    /// The same seeds, over the same connections.
    pub(crate) fn with_discovery(&self, discovery: Discovery) -> Self {
        Self::of(self.seeds.clone(), self.connector.clone(), self.start, discovery)
    }

    /// One endpoint, and never another.
    pub(crate) fn alone(&self, endpoint: (Arc<str>, Channel)) -> Self {
        Self::of(vec![endpoint], self.connector.clone(), 0, Discovery::Off)
    }

    pub(crate) fn open(&self, address: &str) -> Result<Channel, ConfigError> {
        self.connector.open(address)
    }

    pub(crate) fn connect_timeout(&self) -> Duration {
        self.connector.timeout
    }

    pub(crate) fn discovers(&self) -> bool {
        self.learned.is_some()
    }

    pub(crate) fn seeds(&self) -> &[(Arc<str>, Channel)] {
        &self.seeds
    }

    /// All learned endpoints, reachable or not.
    pub(crate) fn learned(&self) -> Vec<(Arc<str>, Channel)> {
        self.learned.as_ref().map(Learned::all).unwrap_or_default()
    }

    /// The learned endpoints that calls may go to.
    pub(crate) fn fallbacks(&self) -> Vec<usize> {
        self.learned.iter().flat_map(Learned::reachable).map(|at| self.seeds.len() + at).collect()
    }

    /// The endpoints that calls may go to.
    pub(crate) fn usable(&self) -> Vec<usize> {
        (0..self.seeds.len()).chain(self.fallbacks()).collect()
    }

    pub(crate) fn len(&self) -> usize {
        self.seeds.len() + self.fallbacks().len()
    }

    /// The endpoint some steps on, in the search for a better answer. From a learned one the seeds are skipped, since
    /// they have failed.
    pub(crate) fn step(&self, at: usize, steps: usize) -> usize {
        let mut ring = self.fallbacks();
        if at < self.seeds.len() || ring.len() < 2 {
            ring = self.usable();
        }
        ring[(ring.iter().position(|it| *it == at).unwrap_or(0) + steps) % ring.len()]
    }

    pub(crate) fn current(&self) -> usize {
        self.current.load(Ordering::Relaxed)
    }

    /// Address and channel of an endpoint. A seed stands in for a learned one that has just been forgotten.
    pub(crate) fn get(&self, at: usize) -> (Arc<str>, Channel) {
        let learned = at.checked_sub(self.seeds.len()).and_then(|at| self.learned.as_ref()?.get(at));
        learned.unwrap_or_else(|| self.seeds[at % self.seeds.len()].clone())
    }

    /// Whether the next call should ask for the members' addresses.
    pub(crate) fn wants_members(&self) -> bool {
        self.learned.as_ref().is_some_and(Learned::is_due)
    }

    /// Takes the answer to that request. Ports, nodes that are cut off and older versions name nobody.
    pub(crate) fn learn(&self, members: Option<&str>) {
        let Some(learned) = &self.learned else { return };
        learned.note_asked();
        let Some(members) = members else { return };
        let (current, first) = (self.current(), self.seeds.len());
        let (address, _) = self.get(current);
        if !learned.replace(members.split(','), self.start, |address| self.open(address).ok()) {
            return;
        }
        // The learned endpoints have new numbers.
        self.silent.lock().unwrap_or_else(PoisonError::into_inner).retain(|at, _| *at < first);
        self.busy().retain(|(at, _), _| *at < first);
        if current >= first {
            self.current.store(learned.position(&address).map_or(0, |at| first + at), Ordering::Relaxed);
        }
        learned.save();
    }

    /// An endpoint failed or gave an incomplete answer, so the learned ones may be needed.
    pub(crate) fn prepare_fallbacks(self: &Arc<Self>) {
        self.probe_every(PROBE_EVERY);
    }

    /// Starts a probe in the background, unless there was one within this time.
    fn probe_every(self: &Arc<Self>, interval: Duration) {
        if self.learned.as_ref().is_some_and(|learned| learned.claim_probe(interval)) {
            tokio::spawn(probe_all(self.clone()));
        }
    }

    /// Takes one result of that probe. A seed that serves is preferred to any learned endpoint.
    pub(crate) fn note_probe(&self, address: &str, found: Probed) {
        let seed = self.seeds.iter().position(|(seed, _)| **seed == *address);
        match (seed, &self.learned) {
            (Some(at), _) if found == Probed::Silent => self.set_silent(at, true),
            (Some(at), _) if found == Probed::Serving && self.current() >= self.seeds.len() => {
                self.current.store(at, Ordering::Relaxed);
            }
            (None, Some(learned)) => {
                learned.set_reachable(address, matches!(found, Probed::Serving | Probed::Answering));
            }
            _ => {}
        }
    }

    /// Notes whether an endpoint kept a call waiting and gave no answer.
    pub(crate) fn set_silent(&self, at: usize, is_silent: bool) {
        let mut silent = self.silent.lock().unwrap_or_else(PoisonError::into_inner);
        if is_silent && !planted(KnownBug::SilentNodesRetried) {
            silent.insert(at, Instant::now());
        } else {
            silent.remove(&at);
        }
    }

    pub(crate) fn is_silent(&self, at: usize) -> bool {
        self.silent
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .get(&at)
            .is_some_and(|since| since.elapsed() < SILENT_FOR)
    }

    /// Whether the caller may probe the endpoints now. One call does it for all.
    pub(crate) fn claim_probe(&self) -> bool {
        let mut probed = self.probed.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = probed.is_none_or(|last| last.elapsed() >= PROBE_EVERY);
        if is_due {
            *probed = Some(Instant::now());
        }
        is_due
    }

    /// The other seeds in list order after this endpoint, then the learned ones likewise. Silent ones come last, the most
    /// recent at the end.
    pub(crate) fn others(&self, at: usize) -> Vec<usize> {
        let mut others = self.usable();
        others.retain(|other| *other != at);
        others.sort_by_key(|other| (*other >= self.seeds.len(), *other < at));
        let silent = self.silent.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        others.sort_by_key(|at| silent.get(at).filter(|since| now < **since + SILENT_FOR));
        others
    }

    /// The endpoint after one that failed, skipping those already tried. When many calls fail at once, the first moves all and
    /// none moves twice.
    pub(crate) fn after_failure_of(self: &Arc<Self>, failed: usize, tried: &[usize]) -> usize {
        self.prepare_fallbacks();
        let next = self.others(failed).into_iter().find(|at| !tried.contains(at)).unwrap_or(failed);
        let _ = self.current.compare_exchange(failed, next, Ordering::Relaxed, Ordering::Relaxed);
        next
    }

    /// An endpoint worked: later calls begin there.
    pub(crate) fn worked(self: &Arc<Self>, at: usize) {
        self.set_silent(at, false);
        let is_seed = at < self.seeds.len();
        // A late answer from before the client returned to its seeds does not move it off them again.
        if is_seed || self.current() >= self.seeds.len() {
            self.current.store(at, Ordering::Relaxed);
        }
        if !is_seed {
            self.probe_every(RETURN_EVERY);
        }
    }

    /// Later calls begin here, even if it is a learned endpoint and a seed has not failed.
    pub(crate) fn move_to(self: &Arc<Self>, at: usize) {
        self.current.store(at, Ordering::Relaxed);
        self.worked(at);
    }

    /// Goes on with an island, since no connected node was found.
    pub(crate) fn stay_with_island(self: &Arc<Self>, at: usize) {
        self.worked(at);
        *self.stays.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    /// Whether that was so lately that none is looked for again.
    pub(crate) fn stays_with_island(&self) -> bool {
        self.stays
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .is_some_and(|since| since.elapsed() < STAY_WITH_ISLAND)
    }

    /// A turn at the first endpoint from this one on that may be asked, as soon as there is one. Error: when there would be one, where
    /// that is too late.
    pub(crate) async fn turn(&self, from: usize, kind: Kind, until: Instant) -> Result<Turn<'_>, Instant> {
        loop {
            // Whoever ends between the look and the wait is heard.
            let mut ended = pin!(self.ended[kind as usize].notified());
            ended.as_mut().enable();
            match self.turn_from(from, kind, Instant::now()) {
                Ok(turn) => return Ok(turn),
                Err(again) if again >= until => return Err(again),
                Err(again) => drop(tokio::time::timeout_at(again, ended).await),
            }
        }
    }

    fn turn_from(&self, from: usize, kind: Kind, now: Instant) -> Result<Turn<'_>, Instant> {
        let mut busy = self.busy();
        let mut first: Option<Instant> = None;
        for at in std::iter::once(from).chain(std::iter::once_with(|| self.others(from)).flatten()) {
            let turn = |held| Turn { endpoints: self, at, kind, held };
            let Some(hold) = busy.get_mut(&(at, kind)) else { return Ok(turn(None)) };
            let next = hold.next();
            if next <= now {
                hold.asking += 1;
                hold.since = now;
                return Ok(turn(Some(hold.number)));
            }
            first = first.map_or(Some(next), |first| Some(first.min(next)));
        }
        Err(first.unwrap_or(now))
    }

    fn busy(&self) -> MutexGuard<'_, BTreeMap<(usize, Kind), Hold>> {
        self.busy.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Turn<'_> {
    /// The endpoint whose turn it is.
    pub(crate) fn at(&self) -> usize {
        self.at
    }

    /// It answered, so there was room: of those who wait, more and more come back.
    pub(crate) fn found_room(self) {
        if let Some(hold) = self.hold(&mut self.endpoints.busy()) {
            hold.window += 1;
        }
    }

    /// It said that it is too busy, until then.
    pub(crate) fn found_none(self, until: Instant) {
        let mut busy = self.endpoints.busy();
        let number = self.endpoints.refusals.fetch_add(1, Ordering::Relaxed);
        let until = busy.get(&(self.at, self.kind)).map_or(until, |hold| hold.until.max(until));
        busy.insert((self.at, self.kind), Hold { number, until, window: 1, asking: 0, since: until });
    }

    /// The hold that let it ask, if it still stands: who was let in before the node refused others says nothing about now.
    fn hold<'a>(&self, busy: &'a mut BTreeMap<(usize, Kind), Hold>) -> Option<&'a mut Hold> {
        let number = self.held?;
        busy.get_mut(&(self.at, self.kind)).filter(|hold| hold.number == number)
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let mut busy = self.endpoints.busy();
        let ended = &self.endpoints.ended[self.kind as usize];
        let Some(hold) = self.hold(&mut busy) else { return };
        let all_taken = hold.asking >= hold.window;
        hold.asking = hold.asking.saturating_sub(1);
        if hold.window > HELD_MAX && !all_taken {
            busy.remove(&(self.at, self.kind));
            ended.notify_waiters();
        } else {
            // A window that grew by one leaves two turns.
            (hold.asking..hold.window).take(2).for_each(|_| ended.notify_one());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Behaviour, Fake};

    const SECOND: Duration = Duration::from_secs(1);

    fn endpoints() -> Endpoints {
        let fake = Fake::new([&[Behaviour::Work]]);
        let config = Config::new(vec!["n1:1".to_string()], "officer", "CBP", "2404", "primary");
        Endpoints::new(&config, Arc::new(fake), 0).expect("endpoints")
    }

    fn turn(endpoints: &Endpoints, now: Instant) -> Turn<'_> {
        turn_of(endpoints, Kind::Question, now)
    }

    fn turn_of(endpoints: &Endpoints, kind: Kind, now: Instant) -> Turn<'_> {
        endpoints.turn_from(0, kind, now).expect("a turn")
    }

    /// How many turns there are at once, taken and dropped without a word.
    fn turns(endpoints: &Endpoints, now: Instant) -> usize {
        let taken: Vec<_> = (0..100).map_while(|_| endpoints.turn_from(0, Kind::Question, now).ok()).collect();
        taken.len()
    }

    #[tokio::test]
    async fn calls_come_back_one_by_one_and_one_more_for_each_that_found_room() {
        let (endpoints, now) = (endpoints(), Instant::now());
        assert_eq!(turns(&endpoints, now), 100, "nobody is held up");
        let early = turn(&endpoints, now);
        turn(&endpoints, now).found_none(now + SECOND);
        assert_eq!(turns(&endpoints, now), 0);
        assert!(endpoints.turn_from(0, Kind::Batch, now).is_ok(), "another kind");
        // An answer that was on its way says nothing of the room there is now.
        early.found_room();
        assert_eq!(turns(&endpoints, now), 0);
        for window in 1..=HELD_MAX {
            assert_eq!(turns(&endpoints, now + SECOND), window);
            turn(&endpoints, now + SECOND).found_room();
        }
        turn(&endpoints, now + SECOND).found_room();
        assert_eq!(turns(&endpoints, now + SECOND), 100, "nobody is held up any longer");
    }

    #[tokio::test]
    async fn who_is_refused_again_holds_all_up_again_and_one_that_hangs_for_a_moment() {
        let (endpoints, now) = (endpoints(), Instant::now());
        turn(&endpoints, now).found_none(now);
        (0..4).for_each(|_| turn(&endpoints, now).found_room());
        turn(&endpoints, now).found_none(now + SECOND);
        assert_eq!((turns(&endpoints, now), turns(&endpoints, now + SECOND)), (0, 1));
        // However many were let in before the refusal and are answered after it.
        let before: Vec<_> = (0..8).map_while(|_| endpoints.turn_from(0, Kind::Reading, now).ok()).collect();
        turn_of(&endpoints, Kind::Reading, now).found_none(now);
        drop(before);
        let early: Vec<_> = (0..4)
            .map(|_| {
                turn_of(&endpoints, Kind::Reading, now).found_room();
                turn_of(&endpoints, Kind::Reading, now)
            })
            .collect();
        assert_eq!(early.len(), 4);
        turn_of(&endpoints, Kind::Reading, now).found_none(now + SECOND);
        early.into_iter().for_each(Turn::found_room);
        let later = now + SECOND;
        let first = turn_of(&endpoints, Kind::Reading, later);
        assert!(endpoints.turn_from(0, Kind::Reading, later).is_err(), "one at a time");
        drop(first);
        let later = now + SECOND;
        let hangs = turn(&endpoints, later);
        assert_eq!(turns(&endpoints, later), 0, "one asks");
        assert_eq!(turns(&endpoints, later + ASKED_BY_ONE), 1, "another in its stead");
        drop(hangs);
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_waits_for_its_turn_hears_of_one_that_ended() {
        let (endpoints, now) = (endpoints(), Instant::now());
        turn(&endpoints, now).found_none(now);
        // It began in a time to come, so that nobody asks in its stead soon.
        let first = turn(&endpoints, now + 60 * SECOND);
        let waits = endpoints.turn(0, Kind::Question, now + 120 * SECOND);
        let (second, ()) = tokio::join!(waits, async { first.found_room() });
        assert!(second.is_ok() && now.elapsed() < 30 * SECOND);
    }
}
