//! The clock that a whole node reads: cluster time, which no step of the machine's wall clock moves (decision 138).

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use model::base::time::{Clock, UnixMillis};
use model::cluster::time::{Correction, Machine, Reading, Steady};

/// Cluster time at one node. If the machine's clock reports no uptime, this passes its time through and ignores
/// corrections.
pub struct GuardedClock {
    machine: Arc<dyn Clock>,
    steady: Option<Mutex<Steady>>,
    settings: AtomicU64,
}

impl GuardedClock {
    pub fn new(machine: Arc<dyn Clock>) -> Self {
        let steady = read(&*machine).map(|now| Mutex::new(Steady::start(now)));
        Self { machine, steady, settings: AtomicU64::new(0) }
    }

    pub fn is_guarded(&self) -> bool {
        self.steady.is_some()
    }

    /// The machine's wall clock.
    pub fn wall(&self) -> UnixMillis {
        self.machine.now()
    }

    pub fn reading(&self) -> Reading {
        // Read the count of applied time corrections (`settings`) first, so that the time below reflects at least that
        // many.
        let settings = self.settings.load(Ordering::SeqCst);
        let guarded = self.with(|steady, machine| (steady.read(machine), machine.wall, steady.since()));
        let (time, wall, since) = guarded.unwrap_or_else(|| {
            let wall = self.wall();
            (wall, wall, UnixMillis(0))
        });
        Reading { time, wall, since, settings }
    }

    /// The time used to check certificates and an operator's account status. If the node started behind its log, this
    /// is the wall clock, so that a log that is far ahead cannot lock out the people who would correct it.
    pub fn credential_time(&self) -> UnixMillis {
        let guarded = self.with(|steady, machine| {
            let time = steady.read(machine);
            if steady.is_raised() { machine.wall } else { time }
        });
        guarded.unwrap_or_else(|| self.wall())
    }

    /// Moves the time forward to the log's time, if the node started with its clock behind that.
    pub fn raise(&self, log_time: UnixMillis) {
        self.with(|steady, machine| steady.raise(log_time, machine));
    }

    pub fn correct(&self, correction: Correction) {
        self.with(|steady, machine| match correction {
            Correction::Jump(by_ms) => steady.jump(by_ms, machine),
            Correction::Slew(by_ms) => steady.slew(by_ms),
        });
    }

    /// Records that the wall clocks of a majority agree with this node's time.
    pub fn vouch(&self) {
        self.with(|steady, _| steady.vouch());
    }

    /// Records how many of the directory's corrections of the time the node has applied.
    pub fn note_settings(&self, settings: u64) {
        self.settings.store(settings, Ordering::SeqCst);
    }

    /// The machine's clocks are read under the lock, so that no older reading follows a newer one.
    fn with<T>(&self, work: impl FnOnce(&mut Steady, Machine) -> T) -> Option<T> {
        let mut steady = self.steady.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner);
        Some(work(&mut steady, read(&*self.machine)?))
    }
}

impl Clock for GuardedClock {
    fn now(&self) -> UnixMillis {
        self.with(Steady::read).unwrap_or_else(|| self.wall())
    }
}

/// A [`Clock`] that returns [`GuardedClock::credential_time`].
pub struct CredentialClock(pub Arc<GuardedClock>);

impl Clock for CredentialClock {
    fn now(&self) -> UnixMillis {
        self.0.credential_time()
    }
}

fn read(clock: &dyn Clock) -> Option<Machine> {
    Some(Machine { wall: clock.now(), uptime_ms: clock.uptime_ms()? })
}
