//! Tells a slow peer from a dead connection. Replacing the connection to a slow peer costs it a TLS handshake, and so
//! makes it slower still.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::base::ids::NodeId;
use tokio::time::Instant;

use super::Router;
use super::pipe::Pipe;

/// How long a peer counts as slow after it has answered on a connection that was given up.
const SLOW_FOR: Duration = Duration::from_secs(30);

/// The slow peers by address: when each was found slow, and how long its connections may be silent.
#[derive(Default)]
pub(super) struct SlowPeers(BTreeMap<String, (Instant, Duration)>);

impl SlowPeers {
    /// How long a connection to this address may be silent. Zero unless the peer is slow.
    pub fn patience(&self, address: &str, now: Instant) -> Duration {
        self.0.get(address).filter(|(at, _)| now - *at < SLOW_FOR).map_or(Duration::ZERO, |(_, patience)| *patience)
    }

    fn note(&mut self, address: String, patience: Duration, now: Instant) {
        let patience = patience.max(self.patience(&address, now));
        self.0.retain(|_, (at, _)| now - *at < SLOW_FOR);
        self.0.insert(address, (now, patience));
    }
}

impl Router {
    /// Pings, in the background, the pipe of a call that is late. A reply keeps the connection. If the connection has
    /// been given up by then, its successors may be silent for twice as long, up to the connect timeout.
    pub(super) fn check_pipe(&self, to: (&str, Option<NodeId>), number: u64, sent: Instant, pipe: Arc<Pipe>) {
        if !pipe.claim_ping() {
            return;
        }
        let (router, address, node) = (self.clone(), to.0.to_string(), to.1);
        let limit = self.channels().connect_timeout();
        tokio::spawn(async move {
            if !pipe.ping(limit).await {
                return;
            }
            let (mut channels, now) = (router.channels(), Instant::now());
            match channels.get(&address, node).filter(|open| open.number == number) {
                Some(open) => open.link.heard(),
                None => channels.slow.note(address, ((now - sent) * 2).min(limit), now),
            }
        });
    }
}

#[cfg(test)]
#[path = "slow_test.rs"]
mod tests;
