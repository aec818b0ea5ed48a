//! Keeps the outgoing handshakes whose callers have given up. A server that has accepted the TCP connection is alive,
//! and starting again would only add to its load, so the next connection to it takes over the earlier handshake.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use proto::transport::{BoxFuture, Stream};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout};

use crate::accept::HANDSHAKE;

/// An unclaimed connection is closed this long after its handshake began. A node lets it stay silent for longer.
const KEPT_FOR: Duration = Duration::from_secs(15);
/// The maximum number of unclaimed handshakes. Further ones end with their callers.
const UNCLAIMED_MAX: usize = 1_024;

type Outcome = io::Result<Box<dyn Stream>>;

/// An address, and the name that its certificate must have.
pub(crate) type Target = (String, Option<String>);

/// A handshake that runs in a task of its own. Dropping this ends the handshake, or closes its connection.
struct Handshake {
    target: Target,
    until: Instant,
    outcome: oneshot::Receiver<Outcome>,
}

/// The handshakes that no caller waits for. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct Unclaimed(Arc<Mutex<Vec<Handshake>>>);

impl Unclaimed {
    /// Runs a handshake, which is kept if this call is cancelled.
    pub async fn run(&self, target: Target, handshake: BoxFuture<'static, Outcome>) -> Outcome {
        let (until, all) = (Instant::now() + KEPT_FOR, Arc::downgrade(&self.0));
        let (mut sender, outcome) = oneshot::channel::<Outcome>();
        tokio::spawn(async move {
            let ended = tokio::select! {
                () = sender.closed() => return,
                ended = timeout(HANDSHAKE, handshake) => ended,
            };
            // Sending fails only if the handshake is no longer wanted.
            drop(sender.send(ended.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))));
            sleep_until(until).await;
            if let Some(all) = all.upgrade() {
                Self(all).close_expired();
            }
        });
        self.wait(Handshake { target, until, outcome }).await
    }

    /// The connection of an earlier handshake with this target. None if there is no such handshake, or all fail.
    pub async fn claim(&self, target: &Target) -> Option<Box<dyn Stream>> {
        loop {
            let handshake = self.take(target)?;
            if let Ok(stream) = self.wait(handshake).await {
                return Some(stream);
            }
        }
    }

    fn take(&self, target: &Target) -> Option<Handshake> {
        self.close_expired();
        let mut all = self.all();
        let at = all.iter().position(|handshake| handshake.target == *target)?;
        Some(all.remove(at))
    }

    async fn wait(&self, handshake: Handshake) -> Outcome {
        let mut claim = Claim { unclaimed: self, handshake: Some(handshake) };
        let outcome = match &mut claim.handshake {
            Some(handshake) => (&mut handshake.outcome).await.ok(),
            None => None,
        };
        drop(claim.handshake.take());
        outcome.unwrap_or_else(|| Err(io::Error::other("the handshake was interrupted")))
    }

    fn close_expired(&self) {
        let now = Instant::now();
        self.all().retain(|handshake| handshake.until > now);
    }

    fn all(&self) -> MutexGuard<'_, Vec<Handshake>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Puts a handshake back if its caller gives up.
struct Claim<'a> {
    unclaimed: &'a Unclaimed,
    handshake: Option<Handshake>,
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let Some(handshake) = self.handshake.take() else { return };
        let mut all = self.unclaimed.all();
        if all.len() < UNCLAIMED_MAX {
            all.push(handshake);
        }
    }
}
