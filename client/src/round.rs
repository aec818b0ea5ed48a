//! The order in which one call tries endpoints: each once a round, and those that were silent lately last.

use crate::endpoints::Endpoints;

/// The endpoints that have failed a call in its current round.
#[derive(Default)]
pub(crate) struct Round {
    failed: Vec<usize>,
}

impl Round {
    /// Notes a failure. Returns the endpoint to try next, and whether that starts a new round.
    pub(crate) fn after_failure(&mut self, endpoints: &Endpoints, failed: usize) -> (usize, bool) {
        self.failed.push(failed);
        let is_over = self.failed.len() >= endpoints.len();
        if is_over {
            self.failed.clear();
        }
        (endpoints.after_failure_of(failed, &self.failed), is_over)
    }
}
