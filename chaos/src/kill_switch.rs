//! Kills a process at a chosen step of auditing an answer (T08), at the end of the millisecond in which the step is
//! reached. Data already written to its disk and sockets survives or is lost as in any crash. The process cannot be
//! stopped in the middle of its tasks: tokio aborts if a runtime is shut down from inside while tasks wake each other.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use node::audit::{self, Steps};
use serde::{Deserialize, Serialize};

use crate::disk::Left;

/// A step of auditing an answer. The node reports `Drafted`, `Queued` and `Released`; the disk observes most others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// The answer is computed, and its event is not yet queued.
    Drafted,
    Queued,
    /// An entry with events is in a log, and is not yet replicated.
    Proposed,
    /// A quorum has it, and this replica has not applied it.
    Committed,
    /// The entry is applied, and its outcome is not yet reported.
    Applied,
    /// The answer may be sent, but has not been.
    Released,
    /// The answer has been sent.
    Answered,
}

impl Step {
    /// All of them, in their order.
    pub const ALL: [Self; 7] =
        [Self::Drafted, Self::Queued, Self::Proposed, Self::Committed, Self::Applied, Self::Released, Self::Answered];

    /// The name under which `report` counts it.
    pub fn mark(self) -> &'static str {
        match self {
            Self::Drafted => "killed with an event drafted",
            Self::Queued => "killed with an event queued",
            Self::Proposed => "killed with an event proposed",
            Self::Committed => "killed with an event committed",
            Self::Applied => "killed with an event applied",
            Self::Released => "killed with an answer released",
            Self::Answered => "killed with an answer gone",
        }
    }
}

/// How a process is to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Kill {
    pub step: Step,
    pub left: Left,
    pub down_ms: u64,
}

/// The kill switch of a process; clones share it.
#[derive(Clone, Default)]
pub struct KillSwitch(Arc<Mutex<Inner>>);

#[derive(Default)]
struct Inner {
    armed: Option<Kill>,
    triggered: Option<Kill>,
}

impl KillSwitch {
    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Kills the process the next time that it reaches the step.
    pub fn arm(&self, kill: Kill) {
        self.inner().armed = Some(kill);
    }

    /// Cancels the pending kill.
    pub fn disarm(&self) {
        self.inner().armed = None;
    }

    /// Whether it is to be killed at a step.
    pub fn awaits(&self, step: Step) -> bool {
        self.inner().armed.is_some_and(|kill| kill.step == step)
    }

    /// Notes that the process has reached a step. A kill takes effect at the end of the millisecond.
    pub fn reached(&self, step: Step) {
        let mut inner = self.inner();
        if let Some(kill) = inner.armed.take_if(|kill| kill.step == step) {
            inner.triggered = Some(kill);
        }
    }

    /// The hook through which the node reports its steps.
    pub fn steps(&self) -> Steps {
        let kill_switch = self.clone();
        Steps::told(move |step| match step {
            audit::Step::Drafted => kill_switch.reached(Step::Drafted),
            audit::Step::Queued => kill_switch.reached(Step::Queued),
            audit::Step::Released => {
                kill_switch.reached(Step::Released);
                kill_switch.reached(Step::Answered);
            }
        })
    }

    /// Calls `run`, which advances the process, and returns the kill if it reached the armed step.
    pub fn watch(&self, run: impl FnOnce()) -> Option<Kill> {
        run();
        self.inner().triggered.take()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::time::Duration;

    use super::*;
    use crate::clock::WallClock;
    use crate::process::Process;

    #[test]
    fn nothing_of_a_process_runs_after_the_millisecond_of_the_step_at_which_it_is_killed() {
        let (kill_switch, done) = (KillSwitch::default(), Arc::new(AtomicU32::new(0)));
        let mut process = Process::new("one".into(), Arc::new(WallClock::default()));
        let (switch, count) = (kill_switch.clone(), done.clone());
        process.start(1, 1, async move {
            for _ in 0..3 {
                let (switch, count) = (switch.clone(), count.clone());
                tokio::spawn(async move {
                    switch.reached(Step::Queued);
                    count.fetch_add(1, Ordering::Relaxed);
                    switch.reached(Step::Proposed);
                    count.fetch_add(10, Ordering::Relaxed);
                });
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        });
        let kill = Kill { step: Step::Proposed, left: Left::All, down_ms: 1 };
        let mut killed = Vec::new();
        for now in 0..20 {
            if now == 4 {
                kill_switch.arm(kill);
            }
            killed.extend(kill_switch.watch(|| process.tick(now)).map(|kill| (now, kill)));
            if !killed.is_empty() {
                break;
            }
        }
        assert_eq!((killed.len(), killed[0].1), (1, kill));
        process.end();
        assert_eq!(
            done.load(Ordering::Relaxed),
            22,
            "tasks that began before the kill finish, and later ones never start"
        );
    }

    #[test]
    fn a_process_that_is_spared_or_misses_the_step_is_not_killed() {
        let kill_switch = KillSwitch::default();
        kill_switch.arm(Kill { step: Step::Applied, left: Left::All, down_ms: 1 });
        assert_eq!(kill_switch.watch(|| kill_switch.reached(Step::Queued)), None);
        assert!(kill_switch.awaits(Step::Applied));
        kill_switch.disarm();
        assert_eq!(kill_switch.watch(|| kill_switch.reached(Step::Applied)), None);
    }
}
