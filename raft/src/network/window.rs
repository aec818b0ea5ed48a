//! Pipelined replication to one follower: small appends are sent without waiting for the replies to earlier ones.

use std::time::Duration;

use futures_util::stream::{BoxStream, FuturesOrdered, unfold};
use futures_util::{Stream, StreamExt};
use openraft::EntryPayload;
use openraft::errors::RPCError;
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult};
use proto::transport::BoxFuture;
use tokio::time::{Instant, sleep_until};

use super::PIPED_BYTES_MAX;
use crate::types::{Config, Entry, LogId};

/// Unanswered appends to one follower.
const IN_FLIGHT_MAX: usize = 16;

pub(super) type Append = AppendEntriesRequest<Config>;
pub(super) type Answer = Result<AppendResult<Config>, RPCError<Config>>;

/// Where appends go.
pub(super) trait Follower: Send + Sync {
    /// Whether small appends reach it in order.
    fn is_piped(&self) -> bool;
    /// How long a new commit index may wait for entries to carry it.
    fn commit_delay(&self) -> Duration;
    /// `overlaps`: earlier appends are still unanswered.
    fn send(&self, append: Append, overlaps: bool) -> BoxFuture<'_, Answer>;
}

/// The size of an append's commands.
pub(super) fn payload_bytes(append: &Append) -> usize {
    let bytes = |entry: &Entry| match &entry.payload {
        EntryPayload::Normal(proposal) => proposal.0.len(),
        _ => 0,
    };
    append.entries.iter().map(bytes).sum()
}

/// Sends the appends and yields their answers in order, up to the first that is not a full success.
pub(super) fn replicate<'a>(
    follower: &'a dyn Follower,
    input: impl Stream<Item = Append> + Send + 'static,
) -> BoxStream<'a, Answer> {
    let window = Window {
        follower,
        input: input.boxed(),
        has_begun: false,
        has_ended: false,
        next: None,
        delayed: None,
        in_flight: FuturesOrdered::new(),
        bytes: 0,
    };
    unfold(Some(window), step).fuse().boxed()
}

async fn step(window: Option<Window<'_>>) -> Option<(Answer, Option<Window<'_>>)> {
    let mut window = window?;
    let Sent { answer, last, overlaps, .. } = window.next_answer().await?;
    // After a reconnection it may have overtaken its predecessor. Reported, the conflict would mean that the follower has
    // lost acknowledged entries. When the stream just ends, openraft sends it again.
    if overlaps && matches!(answer, Ok(Err(AppendError::Conflict { .. }))) {
        return None;
    }
    let goes_on = matches!(&answer, Ok(Ok(matched)) if *matched == last);
    Some((answer, goes_on.then_some(window)))
}

struct Sent {
    answer: Answer,
    last: Option<LogId>,
    bytes: usize,
    overlaps: bool,
}

struct Window<'a> {
    follower: &'a dyn Follower,
    input: BoxStream<'static, Append>,
    has_begun: bool,
    has_ended: bool,
    next: Option<Append>,
    /// An append without entries, and when it is due. Any later append replaces it.
    delayed: Option<(Append, Instant)>,
    in_flight: FuturesOrdered<BoxFuture<'a, Sent>>,
    bytes: usize,
}

impl Window<'_> {
    async fn next_answer(&mut self) -> Option<Sent> {
        loop {
            self.send_next();
            let has_room = self.in_flight.is_empty()
                || (self.follower.is_piped() && self.in_flight.len() < IN_FLIGHT_MAX && self.bytes <= PIPED_BYTES_MAX);
            let due = self.delayed.as_ref().map(|(_, due)| *due);
            tokio::select! {
                biased;
                Some(sent) = self.in_flight.next() => {
                    self.bytes -= sent.bytes;
                    return Some(sent);
                }
                append = self.input.next(), if has_room && self.next.is_none() && !self.has_ended => self.accept(append),
                Some(()) = async { sleep_until(due?).await; Some(()) } => {
                    self.next = self.delayed.take().map(|(append, _)| append);
                }
                else => return None,
            }
        }
    }

    fn accept(&mut self, append: Option<Append>) {
        let (delayed, delay) = (self.delayed.take(), self.follower.commit_delay());
        match append {
            // The first of a stream may be a heartbeat or a probe, which must not wait.
            Some(append) if append.entries.is_empty() && self.has_begun && !delay.is_zero() => {
                self.delayed = Some((append, delayed.map_or_else(|| Instant::now() + delay, |(_, due)| due)));
            }
            Some(append) => (self.next, self.has_begun) = (Some(append), true),
            None => (self.next, self.has_ended) = (delayed.map(|(append, _)| append), true),
        }
    }

    fn send_next(&mut self) {
        let overlaps = !self.in_flight.is_empty();
        // A large append travels outside the pipe, and so alone.
        let Some(append) = self.next.take_if(|next| !overlaps || payload_bytes(next) <= PIPED_BYTES_MAX) else {
            return;
        };
        let (last, bytes) = (append.last_log_id(), payload_bytes(&append));
        let answer = self.follower.send(append, overlaps);
        self.bytes += bytes;
        self.in_flight.push_back(Box::pin(async move { Sent { answer: answer.await, last, bytes, overlaps } }));
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use futures_util::{FutureExt, stream};
    use tokio::sync::oneshot;

    use super::*;
    use crate::types::{Proposal, StoredLogId, StoredVote};

    type Received = (Append, oneshot::Sender<AppendResult<Config>>);

    #[derive(Default)]
    struct Scripted {
        is_released: bool,
        delay: Duration,
        received: Mutex<Vec<Received>>,
    }

    impl Follower for Scripted {
        fn is_piped(&self) -> bool {
            !self.is_released
        }
        fn commit_delay(&self) -> Duration {
            self.delay
        }
        fn send(&self, append: Append, _: bool) -> BoxFuture<'_, Answer> {
            let (reply, answer) = oneshot::channel();
            self.received.lock().expect("whole").push((append, reply));
            Box::pin(async move { Ok(answer.await.expect("answered")) })
        }
    }

    impl Scripted {
        fn take(&self) -> Vec<Received> {
            std::mem::take(&mut *self.received.lock().expect("whole"))
        }
    }

    fn id(index: u64) -> LogId {
        StoredLogId { term: 1, node: 1, index }.into()
    }

    /// One append per size; 0 carries only the commit index.
    fn appends(sizes: &[usize]) -> stream::Iter<std::vec::IntoIter<Append>> {
        let (mut all, mut last) = (Vec::new(), 0);
        for size in sizes {
            let entry = Entry { log_id: id(last + 1), payload: EntryPayload::Normal(Proposal(vec![0; *size].into())) };
            let (vote, before) = (StoredVote { term: 1, node: 1, committed: true }.into(), Some(id(last)));
            let entries = Vec::from_iter((*size > 0).then_some(entry));
            last += entries.len() as u64;
            all.push(Append { vote, prev_log_id: before, entries, leader_commit: before });
        }
        stream::iter(all)
    }

    /// How many appends are in flight in each round trip. The follower answers each round backwards.
    async fn rounds(follower: Scripted, sizes: &[usize]) -> Vec<usize> {
        let (mut answers, mut rounds) = (replicate(&follower, appends(sizes)), Vec::new());
        while tokio::task::coop::unconstrained(answers.next()).now_or_never().is_none() {
            let received = follower.take();
            let expected = Vec::from_iter(received.iter().map(|(append, _)| append.last_log_id()));
            rounds.push(received.len());
            for (append, reply) in received.into_iter().rev() {
                reply.send(Ok(append.last_log_id())).expect("awaited");
            }
            for last in expected {
                assert!(matches!(answers.next().await, Some(Ok(Ok(matched))) if matched == last));
            }
        }
        rounds
    }

    #[tokio::test]
    async fn small_appends_overlap_up_to_a_limit_and_others_go_alone() {
        assert_eq!(rounds(Scripted::default(), &[1; 20]).await, [IN_FLIGHT_MAX, 4]);
        assert_eq!(rounds(Scripted::default(), &[1, 1, PIPED_BYTES_MAX + 1, 1, 1]).await, [2, 1, 2]);
        assert_eq!(rounds(Scripted { is_released: true, ..Scripted::default() }, &[1; 3]).await, [1; 3]);
    }

    #[tokio::test]
    async fn a_delayed_commit_index_rides_with_the_next_entries_or_goes_when_due() {
        let delaying = |delay| Scripted { delay, ..Scripted::default() };
        assert_eq!(rounds(delaying(Duration::ZERO), &[0, 1, 0, 1, 0]).await, [5]);
        assert_eq!(rounds(delaying(Duration::from_secs(3_600)), &[0, 1, 0, 1, 0]).await, [4]);
        let follower = delaying(Duration::from_millis(1));
        let mut answers = replicate(&follower, appends(&[1, 0]).chain(stream::pending()));
        let sent = async {
            while follower.received.lock().expect("whole").len() < 2 {
                assert!(tokio::time::timeout(follower.delay, answers.next()).await.is_err());
            }
        };
        tokio::time::timeout(Duration::from_secs(60), sent).await.expect("the commit index is sent");
    }

    #[tokio::test]
    async fn a_conflict_is_reported_only_if_the_append_cannot_have_overtaken_another() {
        for (conflicting, reported) in [(0, [false]), (1, [true])] {
            let follower = Scripted::default();
            let mut answers = replicate(&follower, appends(&[1; 3]));
            assert!(answers.next().now_or_never().is_none());
            for (at, (append, reply)) in (0..).zip(follower.take()) {
                let conflict = AppendError::Conflict { log_id: id(at), hint: None };
                reply.send(if at == conflicting { Err(conflict) } else { Ok(append.last_log_id()) }).expect("awaited");
            }
            assert_eq!(answers.map(|answer| matches!(answer, Ok(Ok(_)))).collect::<Vec<_>>().await, reported);
        }
    }
}
