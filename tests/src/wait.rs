//! Waiting for a condition with a deadline: the one place that polls.

use std::time::{Duration, Instant};

/// The pause between polls grows with the wait, within these bounds: many polls start a process.
const POLL_MIN: Duration = Duration::from_millis(5);
const POLL_MAX: Duration = Duration::from_millis(200);

/// Prints a duration for `bench/limits` to judge. Tests share a busy machine and do not assert on speed.
pub fn measured(name: &str, took: Duration) {
    println!("\nmeasured {name} {:.3}", took.as_secs_f64());
}

/// Looks until there is something, and returns it; panics with what was waited for when the time is over.
#[track_caller]
pub fn wait_for<T>(what: &str, within: Duration, look: impl FnMut() -> Option<T>) -> T {
    match polled(within, look) {
        Some(found) => found,
        None => panic!("not within {within:?}: {what}"),
    }
}

/// Looks until there is something or the time is over.
pub fn polled<T>(within: Duration, mut look: impl FnMut() -> Option<T>) -> Option<T> {
    let started = Instant::now();
    loop {
        match look() {
            Some(found) => return Some(found),
            None if started.elapsed() >= within => return None,
            None => std::thread::sleep((started.elapsed() / 5).clamp(POLL_MIN, POLL_MAX)),
        }
    }
}
