//! How long to wait for a connection to a peer. Its first reply shows how far away the peer is, so a dead connection is
//! replaced quickly on a local network and a slow one is kept on a satellite link.

use std::time::Duration;

use tokio::time::Instant;

/// The timing of one connection.
#[derive(Debug, Clone, Copy)]
pub(super) struct Link {
    opened: Instant,
    /// When the last call began.
    pub used: Instant,
    /// How long calls may go unanswered. At first it is the connect timeout. After the first reply, it is the time from
    /// opening the connection to that reply, if that is shorter.
    pub connect_allowance: Duration,
    /// The quickest call so far; None before the first reply.
    pub round_trip: Option<Duration>,
    unanswered_since: Option<Instant>,
}

impl Link {
    pub fn new(now: Instant, connect_timeout: Duration) -> Self {
        Self { opened: now, used: now, connect_allowance: connect_timeout, round_trip: None, unanswered_since: None }
    }

    pub fn sent(&mut self, now: Instant) {
        self.used = now;
        self.unanswered_since.get_or_insert(now);
    }

    pub fn answered(&mut self, sent: Instant, now: Instant) {
        self.connect_allowance = self.connect_allowance.min(now - self.opened);
        self.round_trip = Some(self.round_trip.unwrap_or(Duration::MAX).min(now - sent));
        self.heard();
    }

    /// Notes that the peer has shown the connection to be alive.
    pub fn heard(&mut self) {
        self.unanswered_since = None;
    }

    /// Whether a call that timed out means that the connection is lost. `patience` is the silence that a slow peer
    /// is allowed.
    pub fn is_dead(&self, now: Instant, patience: Duration) -> bool {
        self.unanswered_since.is_some_and(|since| now - since >= self.connect_allowance.max(patience))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_connection_is_given_up_sooner_if_its_first_reply_was_quick() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        for (first_reply, is_given_up) in [(3, true), (1_800, false)] {
            let mut link = Link::new(start, Duration::from_secs(3));
            link.sent(start);
            assert_eq!(
                [200, 3_000].map(|ms| link.is_dead(at(ms), Duration::ZERO)),
                [false, true],
                "dead only after 3 s to connect"
            );
            link.answered(start, at(first_reply));
            assert!(!link.is_dead(at(5_000), Duration::ZERO));
            link.sent(at(5_000));
            assert_eq!([5_200, 7_000].map(|ms| link.is_dead(at(ms), Duration::ZERO)), [is_given_up, true]);
        }
    }
}
