//! A simulated process: a separate runtime that the driver advances one millisecond at a time.
//!
//! Turmoil carries the bytes between hosts, while the hosts' code runs here. So a process can be paused while the world
//! continues, run faster or slower than others, or be killed at any instant.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::{Builder, RngSeed, Runtime, UnhandledPanic};

use crate::clock::WallClock;
use crate::rng::mix;

/// How a pause affects a process's view of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Standstill {
    /// The machine was suspended, like a migrated virtual machine: no time has passed for it.
    Machine,
    /// Only the process was stopped: all its timers fire late.
    Process,
}

/// A process that runs, or may run again.
pub struct Process {
    pub name: String,
    pub clock: Arc<WallClock>,
    runtime: Option<Runtime>,
    /// The current pause: its start, end and kind.
    pause: Option<(u64, u64, Standstill)>,
    drift_ppm: i64,
    /// The accumulated drift in nanoseconds that has not been applied yet.
    owed_ns: i64,
    /// How far its wall clock is behind after a suspension.
    behind_ms: i64,
}

const TICK_NS: i64 = 1_000_000;

impl Process {
    /// A process that does not run yet.
    pub fn new(name: String, clock: Arc<WallClock>) -> Self {
        Self { name, clock, runtime: None, pause: None, drift_ppm: 0, owed_ns: 0, behind_ms: 0 }
    }

    /// Whether it is running or paused.
    pub fn is_alive(&self) -> bool {
        self.runtime.is_some()
    }

    /// Whether it is paused.
    pub fn is_paused(&self) -> bool {
        self.pause.is_some()
    }

    /// Starts it.
    pub fn start(&mut self, seed: u64, incarnation: u64, main: impl Future<Output = ()> + Send + 'static) {
        let mut builder = Builder::new_current_thread();
        builder
            .enable_time()
            .start_paused(true)
            .rng_seed(RngSeed::from_bytes(&mix(seed, incarnation).to_le_bytes()))
            .unhandled_panic(UnhandledPanic::ShutdownRuntime);
        #[allow(clippy::expect_used, reason = "a runtime without threads and sockets has nothing that fails")]
        let runtime = builder.build().expect("a runtime");
        // Timers count whole milliseconds, so start on a millisecond boundary.
        runtime.block_on(async { tokio::time::sleep(Duration::from_millis(1)).await });
        drop(runtime.spawn(main));
        self.pause = None;
        self.clock.freeze(None);
        self.runtime = Some(runtime);
    }

    /// Kills it immediately.
    pub fn end(&mut self) {
        self.pause = None;
        self.clock.freeze(None);
        if let Some(runtime) = self.runtime.take() {
            drop(runtime);
        }
    }

    /// Pauses it until `until_ms`.
    pub fn pause_until(&mut self, now_ms: u64, until_ms: u64, how: Standstill) {
        if self.is_alive() {
            self.pause = Some((now_ms, until_ms, how));
            self.clock.freeze(Some(now_ms));
        }
    }

    /// Speeds up its time by this many parts per million.
    pub fn set_drift_ppm(&mut self, ppm: i64) {
        self.drift_ppm = ppm;
        self.clock.set_drift_ppm(ppm);
    }

    /// Corrects the machine's wall clock.
    pub fn set_clock_right(&mut self) {
        self.clock.jump_ms(std::mem::take(&mut self.behind_ms));
    }

    /// Spawns a task beside its main task.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        if let Some(runtime) = &self.runtime {
            drop(runtime.spawn(task));
        }
    }

    /// Advances a process that never drifts or pauses by several milliseconds, at the cost of one tick.
    pub fn advance(&self, ms: u64) {
        if let Some(runtime) = &self.runtime {
            runtime.block_on(async { tokio::time::sleep(Duration::from_millis(ms)).await });
        }
    }

    /// Lets a millisecond pass.
    pub fn tick(&mut self, now_ms: u64) {
        let Some(runtime) = &self.runtime else { return };
        if let Some((since, until, how)) = self.pause {
            if now_ms < until {
                return;
            }
            self.pause = None;
            // Resume the clock first: input that arrived during the pause is processed while the timers catch up.
            self.clock.freeze(None);
            match how {
                // The wall clock stays behind until `set_clock_right` corrects it.
                Standstill::Machine => {
                    self.behind_ms += (now_ms - since) as i64;
                    self.clock.jump_ms(-((now_ms - since) as i64));
                }
                Standstill::Process => {
                    runtime.block_on(async { tokio::time::advance(Duration::from_millis(now_ms - since)).await })
                }
            }
        }
        self.owed_ns += TICK_NS * self.drift_ppm / 1_000_000;
        let mut ticks = 1;
        if self.owed_ns >= TICK_NS {
            self.owed_ns -= TICK_NS;
            ticks = 2;
        } else if self.owed_ns <= -TICK_NS {
            self.owed_ns += TICK_NS;
            ticks = 0;
        }
        if ticks > 0 {
            runtime.block_on(async { tokio::time::sleep(Duration::from_millis(ticks)).await });
        }
    }
}

#[cfg(test)]
mod tests {
    use model::base::time::Clock;

    use super::*;
    use crate::clock::EPOCH_MS;

    #[test]
    fn a_process_that_was_stopped_reads_the_true_time_from_its_first_instruction_on() {
        let clock = Arc::new(WallClock::default());
        let mut process = Process::new("stopped".into(), clock.clone());
        let ((sender, receiver), process_clock) = (std::sync::mpsc::channel(), clock.clone());
        let (send, message) = tokio::sync::oneshot::channel();
        process.start(1, 1, async move {
            message.await.expect("the message arrives");
            sender.send(process_clock.now().0 - EPOCH_MS).expect("the test receives the time");
        });
        process.tick(0);
        process.pause_until(1, 500, Standstill::Process);
        send.send(()).expect("the process waits for the message");
        clock.set_now_ms(500);
        process.tick(500);
        assert_eq!(receiver.try_recv(), Ok(500));
    }
}
