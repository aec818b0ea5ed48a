//! Opens a stream at the first endpoint that accepts it, starting a session if one is needed.

use std::future::Future;
use std::time::Duration;

use tokio::time::Instant;

use crate::call::Backoff;
use crate::error::Failure;
use crate::round::Round;
use crate::session::{RENEWALS_MAX, SESSION_NEEDED};
use crate::{Client, ClientError};

impl Client {
    /// Tries each endpoint in turn, starting with the one that worked last, until the deadline.
    pub(crate) async fn open_stream<S, F>(&self, until: Instant, open: impl Fn(usize) -> F) -> Result<S, ClientError>
    where
        F: Future<Output = Result<S, Failure>>,
    {
        let endpoints = &self.shared.endpoints;
        let mut backoff = Backoff::new(self.shared.config.backoff);
        let mut at = endpoints.current();
        let mut round = Round::default();
        let mut renewals = 0;
        self.signed_on(until).await?;
        loop {
            let session = self.shared.session_state.current();
            let begun = Instant::now();
            let failure = match open(at).await {
                Ok(stream) => {
                    endpoints.note_success(at);
                    return Ok(stream);
                }
                Err(failure) => failure,
            };
            self.note_silence(at, &failure, begun);
            if failure.error.code == SESSION_NEEDED && renewals < RENEWALS_MAX {
                renewals += 1;
                self.renew(session, failure.error, until).await?;
                continue;
            }
            if !failure.retry {
                return Err(failure.error);
            }
            let round_is_over;
            (at, round_is_over) = round.after_failure(endpoints, at);
            let mut pause = Duration::ZERO;
            if round_is_over {
                pause = backoff.pause(self.shared.entropy.sixteen()[0]);
            }
            if let Some(ms) = failure.wait_ms {
                pause = pause.max(Duration::from_millis(ms));
            }
            if Instant::now() + pause >= until {
                return Err(failure.error);
            }
            tokio::time::sleep(pause).await;
        }
    }
}

/// The failure of a stream that the node closed before answering everything.
pub(crate) fn broken_off() -> Failure {
    let error = ClientError::unavailable("the node ended the stream");
    Failure { error, retry: true, from_node: false, maybe_done: true, settles: false, wait_ms: None }
}
