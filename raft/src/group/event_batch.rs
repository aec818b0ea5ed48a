//! Batches audit events at the leader. Events that arrive while an entry is in flight share the next entry, and with it
//! the messages, syncs and wakeups on three nodes. An event that arrives at an idle leader does not wait.

use std::time::Duration;

use model::audit::event::EventDraft;
use model::base::codec::{self, CodecError};
use model::base::limits::{AUDIT_BATCH_MAX, COMMAND_BYTES_MAX};
use model::command::append::AppendEvents;
use model::command::{Appended, Command, Outcome};
use tokio::sync::{mpsc, oneshot};

use super::proposer::Written;
use super::{Group, Places, WeakGroup};
use crate::error::GroupError;
use crate::outbox::of_the_cluster;

/// The longest that a batch waits for the previous entry, so that a distant follower does not cost two round trips.
const IN_FLIGHT_MAX: Duration = Duration::from_millis(20);

/// Events that wait for the next entry.
pub(super) struct Waiting {
    events: Vec<EventDraft>,
    bytes: usize,
    /// Counts against the limit on waiting proposals until the entry takes its own permits.
    places: Places,
    done: oneshot::Sender<Written>,
}

impl Group {
    /// Adds events to the next batch. This node must be the leader.
    pub(super) async fn append_here(&self, events: Vec<EventDraft>) -> Written {
        let refused = |error: CodecError| self.refused(error.to_string());
        let sizes = events.iter().map(|event| codec::encode(event).map(|bytes| bytes.len()));
        let bytes = sizes.sum::<Result<usize, _>>().map_err(refused)?;
        let (places, (done, written)) = (self.places(bytes)?, oneshot::channel());
        let waiting = Waiting { events, bytes, places, done };
        self.0.event_batch.try_send(waiting).map_err(|_| GroupError::Busy { group: self.0.id })?;
        // The entry may or may not have been committed.
        let stopped = || GroupError::Unknown { group: self.0.id, reason: "the replica has stopped".into() };
        written.await.unwrap_or_else(|_| Err(stopped()))
    }
}

/// Turns waiting events into log entries until the group stops.
pub(super) async fn worker(group: WeakGroup, mut waiting: mpsc::Receiver<Waiting>) {
    let mut next = None;
    loop {
        let first = match next.take() {
            Some(first) => first,
            None => match waiting.recv().await {
                Some(first) => first,
                None => return,
            },
        };
        let (mut events, mut bytes) = (first.events.len(), first.bytes);
        let mut batch = vec![first];
        while let Ok(one) = waiting.try_recv() {
            (events, bytes) = (events + one.events.len(), bytes + one.bytes);
            if events > AUDIT_BATCH_MAX || bytes > COMMAND_BYTES_MAX / 2 {
                next = Some(one);
                break;
            }
            batch.push(one);
        }
        let Some(group) = group.upgrade() else { return };
        let written = tokio::spawn(async move { write(&group, batch).await });
        // The task reports its outcome to the callers, also after this timeout.
        drop(tokio::time::timeout(IN_FLIGHT_MAX, written).await);
    }
}

/// Writes one entry and sends each caller its part of the outcome.
async fn write(group: &Group, batch: Vec<Waiting>) {
    let (mut events, mut parts) = (Vec::new(), Vec::with_capacity(batch.len()));
    for Waiting { events: of_one, places, done, .. } in batch {
        drop(places);
        parts.push((of_one.len(), done));
        events.extend(of_one);
    }
    group.machine().metrics().event_entries.inc();
    let written = group.enter(of_the_cluster(Command::AppendEvents(AppendEvents { events }))).await;
    let mut from = 0;
    for (length, done) in parts {
        let part = written.clone().map(|(outcome, index)| (part_of(outcome, from, length), index));
        from += length;
        // The caller may have disconnected.
        drop(done.send(part));
    }
}

/// The outcome for some of an entry's events.
fn part_of(outcome: Outcome, from: usize, length: usize) -> Outcome {
    match outcome {
        Outcome::Appended(all) => Outcome::Appended(Appended {
            leaves: all.leaves.into_iter().skip(from).take(length).collect(),
            first: all.first + from as u64,
            ..all
        }),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::pin::pin;
    use std::sync::Arc;

    use futures_util::FutureExt;
    use futures_util::future::join_all;
    use model::audit::event::{EventHeader, EventKind};
    use model::base::ids::{AgencyId, ClusterId, GroupId, NodeId, PortId, Purpose, RequestId, Token, UserId};
    use model::base::time::{Clock, UnixMillis};
    use model::command::envelope::Caller;
    use model::keys::seal::Sealed;
    use proto::transport::Tcp;

    use super::*;
    use crate::groups::{Groups, StartError, Timings};
    use crate::metrics::{GroupMetrics, LogMetrics, PeerMetrics, Registry};
    use crate::network::{Ground, Router};
    use crate::storage::memory::MemoryEngine;
    use crate::types::Seeded;

    const AUDIT: GroupId = GroupId::Audit(0);

    struct Noon;

    impl Clock for Noon {
        fn now(&self) -> UnixMillis {
            UnixMillis(1_800_000_000_000)
        }
    }

    /// The audit group of a cluster of one node.
    async fn alone() -> Groups {
        let registry = Registry::default();
        let metrics = PeerMetrics::new(&registry).expect("registers");
        let ground = Ground { network: Arc::new(Tcp), clock: Arc::new(Noon), metrics, start: 1 };
        let (me, address) = (NodeId(1), "n1:1".to_string());
        let router = Router::new((ClusterId([1; 16]), Default::default()), me, Token([1; 16]), address.clone(), ground);
        let metrics = (LogMetrics::new(&registry), GroupMetrics::new(&registry));
        let metrics = (metrics.0.expect("registers"), metrics.1.expect("registers"));
        let engine = Arc::new(MemoryEngine::default());
        let started = async {
            let groups = Groups::start(&[AUDIT], engine, router, BTreeSet::new(), Timings::default(), metrics).await?;
            groups.initialise(&[AUDIT], &BTreeMap::from([(me, address)])).await?;
            Ok::<_, StartError>(groups)
        };
        Seeded::scope(1, started).await.expect("starts")
    }

    fn event() -> EventDraft {
        let caller = Caller {
            user: UserId::new("officer").expect("code"),
            agency: AgencyId::new("CBP").expect("code"),
            port: PortId::new("2404").expect("code"),
            purpose: Purpose::new("primary").expect("code"),
            node: NodeId(1),
        };
        let header = EventHeader::new(EventKind::Query, RequestId([1; 16]), &caller, UnixMillis(1));
        let payload = Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: Vec::new() };
        EventDraft { header, payload, tokens: Vec::new() }
    }

    #[tokio::test]
    async fn events_that_come_together_wait_among_the_proposals_and_share_an_entry() {
        let groups = alone().await;
        let group = groups.get(AUDIT).expect("a replica");
        let append = || of_the_cluster(Command::AppendEvents(AppendEvents { events: vec![event()] }));
        // As soon as there is a leader.
        group.propose(&append(), Duration::from_secs(60)).await.expect("appended");
        let entries = group.machine().metrics().event_entries.get();
        let mut together = pin!(join_all((0..3).map(|_| group.propose_here(append()))));
        assert!((&mut together).now_or_never().is_none());
        assert_eq!(group.waiting().0, 3);
        let first = |written: Written| match written {
            Ok((Outcome::Appended(appended), _)) => appended.first,
            other => panic!("{other:?}"),
        };
        assert_eq!(together.await.into_iter().map(first).collect::<Vec<_>>(), [1, 2, 3]);
        assert_eq!((group.machine().metrics().event_entries.get(), group.waiting().0), (entries + 1, 0));
    }

    #[test]
    fn each_caller_gets_the_outcome_of_its_own_events() {
        let leaves: Vec<[u8; 32]> = (0..5).map(|leaf| [leaf; 32]).collect();
        let all = Outcome::Appended(Appended { leaves: leaves.clone(), first: 40, size: 45, root: [9; 32] });
        let Outcome::Appended(part) = part_of(all, 2, 2) else { panic!("appended") };
        assert_eq!((part.leaves, part.first, part.size), (leaves[2..4].to_vec(), 42, 45));
        assert_eq!(part_of(Outcome::Done(()), 1, 1), Outcome::Done(()));
    }
}
