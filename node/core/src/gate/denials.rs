//! Reports denials that count against an account (R23) to the directory. All nodes thus share one count, and the entry
//! that crosses the threshold suspends the account.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use model::access::denial::Denial;
use model::access::people::scores::DenialKind;
use model::audit::event::{EventHeader, EventKind, EventPayload};
use model::base::ids::{RequestId, UserId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{DENIALS_MAX, DENIALS_QUEUE_MAX};
use model::base::time::{Clock, Entropy, UnixMillis};
use model::command::Command;
use model::command::envelope::{Caller, Envelope};
use model::command::people::denials::{Denied, RecordDenials};
use model::keys::seal::Keyring;
use prometheus::{IntCounter, IntGauge};
use raft::group::Group;
use raft::metrics::Registry;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::Admitted;
use super::admission::lock;
use super::status_refusals::{Count, StatusRefusals};
use crate::audit::Pipeline;
use crate::runtime::gather::gather;

/// The batching delay after the first denial.
const LINGER: Duration = Duration::from_millis(100);
const DEADLINE: Duration = Duration::from_secs(5);
/// Attempts at one batch; each has the same request id, so it counts once.
const ATTEMPTS: usize = 5;

#[derive(Clone)]
pub struct DenialMetrics {
    waiting: IntGauge,
    lost: IntCounter,
}

impl DenialMetrics {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        Ok(Self {
            waiting: registry.gauge("portcullis_denials_queue", "Denials waiting to be recorded in the directory.")?,
            lost: registry.counter("portcullis_denials_lost_total",
                "Denials that did not reach the directory, and so did not count against their account.")?,
        })
    }
}

/// The queue of denials. Clones share it.
#[derive(Clone)]
pub struct Denials {
    queue: mpsc::Sender<Queued>,
    status_refusals: Arc<Mutex<StatusRefusals>>,
    metrics: DenialMetrics,
}

/// A denial that waits to be reported.
pub struct Queued {
    denied: Denied,
    /// The request id under which other nodes may report it too.
    shared: Option<RequestId>,
}

/// What the reporting task needs.
pub struct DenialReporter {
    pub directory: Group,
    pub pipeline: Pipeline,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
    /// This node.
    pub caller: Caller,
}

/// The kind under which a denial counts against an account. None if it is caused by something that has expired, such as
/// a certification, because that is no attempt at misuse.
pub fn counts_as(denial: Denial) -> Option<DenialKind> {
    match denial {
        Denial::Function | Denial::Duty | Denial::SystemLink | Denial::Delegation => Some(DenialKind::Function),
        Denial::Transaction | Denial::Station => Some(DenialKind::TransactionOrStation),
        Denial::Redissemination => Some(DenialKind::Export),
        Denial::LevelThree
        | Denial::LevelFour
        | Denial::BackgroundType
        | Denial::EnhancedDocument
        | Denial::Owner
        | Denial::TransactionRecord
        | Denial::Closed => Some(DenialKind::MissedId),
        _ => None,
    }
}

impl Denials {
    /// Pass the returned receiver to [`Denials::keep`].
    pub fn new(metrics: DenialMetrics) -> (Self, mpsc::Receiver<Queued>) {
        let (queue, queued_denials) = mpsc::channel(DENIALS_QUEUE_MAX);
        (Self { queue, status_refusals: Arc::default(), metrics }, queued_denials)
    }

    /// Counts a denial against a caller.
    pub fn report(&self, caller: &Caller, kind: DenialKind) {
        self.enqueue(caller, kind, None);
    }

    /// Counts a refused status call, unless the CLI command that made it has already been counted here or at another
    /// node.
    pub(crate) fn report_once(&self, admitted: &Admitted, kind: DenialKind, ring: &Keyring) {
        let caller = &admitted.caller;
        let count = match &admitted.remote {
            Some(remote) => lock(&self.status_refusals).add(&caller.user, &remote.address, admitted.at),
            None => Count::Alone,
        };
        match count {
            Count::Repeat => {}
            Count::Alone => self.report(caller, kind),
            Count::Shared { period, number } => {
                // Derive the request id with a secret key. Otherwise the user could send a request with that id first,
                // and the directory would drop the denial as a duplicate.
                let name = format!("refused status call {} {kind} {} {number}", caller.user, period.0);
                self.enqueue(caller, kind, Some(RequestId::new(period, ring.content(name.as_bytes()).0)));
            }
        }
    }

    fn enqueue(&self, caller: &Caller, kind: DenialKind, shared: Option<RequestId>) {
        match self.queue.try_send(Queued { denied: Denied { user: caller.user.clone(), kind }, shared }) {
            Ok(()) => self.metrics.waiting.inc(),
            Err(_) => self.metrics.lost.inc(),
        }
    }

    /// Reports denials until the node has served its last call, then flushes the queue.
    pub async fn keep(
        self,
        mut queued_denials: mpsc::Receiver<Queued>,
        reporter: DenialReporter,
        served: CancellationToken,
    ) {
        // Used only by an injected bug.
        let mut held: Vec<Denied> = Vec::new();
        while let Some(queued) = gather(&mut queued_denials, LINGER, DENIALS_MAX, &served).await {
            self.metrics.waiting.sub(queued.len() as i64);
            let (shared, unshared): (Vec<Queued>, Vec<Queued>) = queued.into_iter().partition(|it| it.shared.is_some());
            let mut batch = Vec::from_iter(unshared.into_iter().map(|it| it.denied));
            if planted(KnownBug::DenialsCountedPerNode) {
                held.append(&mut batch);
                let enough = |user: &UserId| held.iter().filter(|one| one.user == *user).count() >= 3;
                let users: Vec<UserId> = held.iter().map(|one| one.user.clone()).filter(enough).collect();
                batch = held.extract_if(.., |one| users.contains(&one.user)).collect();
            }
            let count = batch.len();
            if count > 0 && !reporter.report(batch, None).await {
                self.metrics.lost.inc_by(count as u64);
            }
            for Queued { denied, shared } in shared {
                if !reporter.report(vec![denied], shared).await {
                    self.metrics.lost.inc();
                }
            }
        }
    }
}

impl DenialReporter {
    async fn report(&self, denials: Vec<Denied>, shared: Option<RequestId>) -> bool {
        let now = self.clock.now();
        let request = shared.unwrap_or_else(|| RequestId::new(now, self.entropy.sixteen()));
        let header = EventHeader::new(EventKind::Denials, request, &self.caller, now);
        let event = match self.pipeline.draft(header, &EventPayload::default()) {
            Ok(event) => event,
            Err(error) => {
                tracing::error!(%error, "cannot record denials");
                return false;
            }
        };
        let command = Command::RecordDenials(RecordDenials { denials, event });
        let envelope =
            Envelope { request, caller: None, decision: None, time: UnixMillis(0), command, signature: None };
        for _ in 0..ATTEMPTS {
            match self.directory.propose(&envelope, DEADLINE).await {
                Ok(model::command::Outcome::Refused(refusal)) => {
                    tracing::error!(text = refusal.text, "the directory rejected a batch of denials");
                    return false;
                }
                Ok(_) => return true,
                Err(error) => tracing::debug!(%error, "retrying a batch of denials"),
            }
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The count must not reveal hidden records, and a user whose training expired overnight is not suspended for
    /// querying (R04).
    #[test]
    fn hidden_records_count_as_misses_by_id_and_expiry_does_not_count() {
        for hidden in [Denial::LevelThree, Denial::LevelFour, Denial::BackgroundType, Denial::Closed, Denial::Owner] {
            assert_eq!(counts_as(hidden), Some(DenialKind::MissedId), "{hidden}");
        }
        for lapsed in [
            Denial::BackgroundMissing,
            Denial::BackgroundStale,
            Denial::Course,
            Denial::Certification,
            Denial::Ncic,
            Denial::Agreement,
            Denial::Nationality,
            Denial::Suspended,
            Denial::Consent,
        ] {
            assert_eq!(counts_as(lapsed), None, "{lapsed}");
        }
        assert_eq!(counts_as(Denial::Function), Some(DenialKind::Function));
        assert_eq!(counts_as(Denial::Station), Some(DenialKind::TransactionOrStation));
        assert_eq!(counts_as(Denial::Redissemination), Some(DenialKind::Export));
    }
}
