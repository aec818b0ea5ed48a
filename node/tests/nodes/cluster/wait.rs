//! Polling with a deadline, for results that a cluster reaches in the background.

use std::time::{Duration, Instant};

use serde_json::Value;

use super::DEADLINE;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Repeats an attempt until it succeeds. Panics with `what` and the last error when the time is up.
#[track_caller]
pub fn retry<T>(what: &str, mut attempt: impl FnMut() -> Result<T, String>) -> T {
    let begun = Instant::now();
    loop {
        match attempt() {
            Ok(value) => return value,
            // A single attempt may take a whole deadline.
            Err(error) => assert!(begun.elapsed() < 2 * DEADLINE, "{what}: {error}"),
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Pauses, and then polls until there is a value.
#[track_caller]
pub fn eventually<T>(mut poll: impl FnMut() -> Option<T>) -> T {
    std::thread::sleep(POLL_INTERVAL);
    retry("a condition", || poll().ok_or_else(|| "it does not hold in time".to_string()))
}

/// Polls until an answer is the expected one, and returns it.
#[track_caller]
pub fn poll_until(poll: impl Fn() -> Value, is_expected: impl Fn(&Value) -> bool) -> Value {
    retry("the last answer", || {
        let answer = poll();
        if is_expected(&answer) { Ok(answer) } else { Err(answer.to_string()) }
    })
}
