//! Pipelined replication to one follower: small appends are sent without waiting for the replies to earlier ones.
//! Appends that no response depends on are held back and merged with later ones.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::task::{Context, Poll};

use futures_util::stream::{BoxStream, unfold};
use futures_util::{FutureExt, Stream, StreamExt};
use openraft::EntryPayload;
use openraft::errors::RPCError;
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult};
use proto::transport::BoxFuture;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::{PIPED_BYTES_MAX, Pace};
use crate::types::{Config, Entry, LogId};

/// The maximum number of unanswered appends to one follower.
const IN_FLIGHT_MAX: usize = 16;
/// Entries that are held back are sent once they are this many, or have this many bytes.
const HELD_MAX: (usize, usize) = (64, PIPED_BYTES_MAX / 2);

pub(super) type Append = AppendEntriesRequest<Config>;
pub(super) type Answer = Result<AppendResult<Config>, RPCError<Config>>;

/// Where appends go.
pub(super) trait Follower: Send + Sync {
    /// Whether small appends reach it in order.
    fn is_piped(&self) -> bool;
    /// Until when a new commit index may wait for entries to carry it. None if it may not wait.
    fn held_until(&self) -> Option<Instant>;
    /// Present for a group whose followers may lag until [`Self::held_until`]. They are told the commit index only
    /// then, and so apply entries in batches.
    fn pace(&self) -> Option<&Pace>;
    /// Whether a quorum is expected without this follower. If so, and the group has a [`Pace`], its entries may be held
    /// back until [`Self::held_until`].
    fn is_spare(&self) -> bool;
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
        held: None,
        sent_commit: None,
        in_flight: VecDeque::new(),
        bytes: 0,
    };
    unfold(Some(Box::new(window)), step).fuse().boxed()
}

async fn step(window: Option<Box<Window<'_>>>) -> Option<(Answer, Option<Box<Window<'_>>>)> {
    let mut window = window?;
    let Sent { answer, last, overlaps, .. } = window.next_answer().await?;
    // After a reconnection an append may have overtaken its predecessor. Reporting the conflict would mean that the
    // follower has lost acknowledged entries. If the stream just ends, openraft sends the append again.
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

/// An append whose answer has not been passed on.
struct InFlight<'a> {
    call: BoxFuture<'a, Sent>,
    ended: Option<Sent>,
}

/// Polls the unanswered appends, and removes the oldest append once it is answered. None if there is no append.
/// `FuturesOrdered` would wake its own task after each new append, and Tokio would then wake another thread.
fn poll_oldest(in_flight: &mut VecDeque<InFlight<'_>>, cx: &mut Context<'_>) -> Poll<Option<Sent>> {
    for append in in_flight.iter_mut().filter(|append| append.ended.is_none()) {
        if let Poll::Ready(sent) = append.call.as_mut().poll(cx) {
            append.ended = Some(sent);
        }
    }
    if in_flight.front().is_some_and(|oldest| oldest.ended.is_none()) {
        return Poll::Pending;
    }
    Poll::Ready(in_flight.pop_front().and_then(|oldest| oldest.ended))
}

/// An append that waits for later ones.
struct Held {
    append: Append,
    due: Instant,
    /// Signals a request to send at once. Only groups with a [`Pace`] have it.
    send_requests: Option<watch::Receiver<Option<Instant>>>,
}

/// Returns when the held append is due or requested. Returns None at once if nothing is held.
async fn until_due(held: &mut Option<Held>, pace: Option<&Pace>) -> Option<()> {
    let Held { append, due, send_requests } = held.as_mut()?;
    let (has_entries, due) = (!append.entries.is_empty(), *due);
    let called = async {
        let (send_requests, pace) = send_requests.as_mut().zip(pace)?;
        loop {
            send_requests.changed().await.ok()?;
            if has_entries || pace.is_prompt() {
                return Some(());
            }
        }
    };
    let reached = async {
        sleep_until(due).await;
        if pace.is_some() {
            // A heartbeat is due too. If it goes first, both share a write, and its reply does not wait for a sync.
            tokio::task::yield_now().await;
        }
    };
    tokio::select! {
        biased;
        Some(()) = called => {}
        () = reached => {}
    }
    Some(())
}

struct Window<'a> {
    follower: &'a dyn Follower,
    input: BoxStream<'static, Append>,
    has_begun: bool,
    has_ended: bool,
    next: Option<Append>,
    /// At most one of `held` and `next` is set.
    held: Option<Held>,
    /// The commit index that was last sent, and until when a newer one may wait.
    sent_commit: Option<(Option<LogId>, Instant)>,
    in_flight: VecDeque<InFlight<'a>>,
    bytes: usize,
}

impl Window<'_> {
    async fn next_answer(&mut self) -> Option<Sent> {
        loop {
            // The follower's last reply may have made it necessary for the quorum, and then its entries must not wait.
            if self.held.as_ref().is_some_and(|held| !held.append.entries.is_empty()) && !self.follower.is_spare() {
                self.release();
            }
            self.send_next();
            let has_room = self.in_flight.is_empty()
                || (self.follower.is_piped() && self.in_flight.len() < IN_FLIGHT_MAX && self.bytes <= PIPED_BYTES_MAX);
            tokio::select! {
                biased;
                Some(sent) = poll_fn(|cx| poll_oldest(&mut self.in_flight, cx)) => {
                    self.bytes -= sent.bytes;
                    return Some(sent);
                }
                append = self.input.next(), if has_room && self.next.is_none() && !self.has_ended => self.accept(append),
                Some(()) = until_due(&mut self.held, self.follower.pace()) => self.release(),
                else => return None,
            }
        }
    }

    fn release(&mut self) {
        self.next = self.held.take().map(|held| held.append);
    }

    fn accept(&mut self, append: Option<Append>) {
        let Some(mut append) = append else {
            self.has_ended = true;
            return self.release();
        };
        let (mut due, mut send_requests) = (None, None);
        if let Some(mut held) = self.held.take() {
            // Each append of a stream begins where the one before it ends.
            held.append.entries.append(&mut append.entries);
            (append.prev_log_id, append.entries) = (held.append.prev_log_id, held.append.entries);
            (due, send_requests) = (Some(held.due), held.send_requests);
        }
        // The first of a stream may be a heartbeat or a probe, which must not wait.
        if !std::mem::replace(&mut self.has_begun, true) {
            self.next = Some(append);
            return;
        }
        // Subscribe before consulting the pace, so that no send request is missed in between.
        let send_requests = send_requests.or_else(|| self.follower.pace().map(Pace::send_requests));
        match self.due_of(&append) {
            None => self.next = Some(append),
            Some(latest) => self.held = Some(Held { append, due: due.unwrap_or(latest), send_requests }),
        }
    }

    /// When an append must be sent. None: at once.
    fn due_of(&self, append: &Append) -> Option<Instant> {
        let is_command = |entry: &Entry| matches!(entry.payload, EntryPayload::Normal(_));
        let may_wait = match self.follower.pace() {
            None => append.entries.is_empty(),
            Some(pace) if pace.is_prompt() => false,
            Some(_) if append.entries.is_empty() => true,
            Some(_) => {
                let has_room = append.entries.len() < HELD_MAX.0 && payload_bytes(append) < HELD_MAX.1;
                has_room && append.entries.iter().all(is_command) && self.follower.is_spare()
            }
        };
        if may_wait { self.follower.held_until() } else { None }
    }

    /// Keeps the previous commit index in an append until the next is due. This applies only while the append has
    /// uncommitted entries: their commit causes another append, so the newest index is always sent eventually.
    fn delay_commit_index(&mut self, append: &mut Append) {
        let Some(pace) = self.follower.pace() else { return };
        let may_wait = !append.entries.is_empty() && append.leader_commit < append.last_log_id() && !pace.is_prompt();
        match self.sent_commit {
            Some((sent_commit, _)) if sent_commit == append.leader_commit => {}
            Some((sent_commit, until)) if may_wait && Instant::now() < until => append.leader_commit = sent_commit,
            _ => self.sent_commit = self.follower.held_until().map(|until| (append.leader_commit, until)),
        }
    }

    fn send_next(&mut self) {
        let overlaps = !self.in_flight.is_empty();
        // A large append travels outside the pipe, and so alone.
        let Some(mut append) = self.next.take_if(|next| !overlaps || payload_bytes(next) <= PIPED_BYTES_MAX) else {
            return;
        };
        self.delay_commit_index(&mut append);
        let (last, bytes) = (append.last_log_id(), payload_bytes(&append));
        self.bytes += bytes;
        let call = self.follower.send(append, overlaps).map(move |answer| Sent { answer, last, bytes, overlaps });
        self.in_flight.push_back(InFlight { call: Box::pin(call), ended: None });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::time::Duration;

    use futures_util::stream;
    use tokio::sync::oneshot;

    use super::*;
    use crate::types::{Proposal, StoredLogId, StoredVote};

    type Received = (Append, oneshot::Sender<AppendResult<Config>>);

    #[derive(Default)]
    struct Scripted {
        is_unpiped: bool,
        delay: Duration,
        /// Replaces the delay.
        beat: Option<Instant>,
        pace: Option<Pace>,
        is_spare: AtomicBool,
        received: Mutex<Vec<Received>>,
    }

    impl Follower for Scripted {
        fn is_piped(&self) -> bool {
            !self.is_unpiped
        }
        fn held_until(&self) -> Option<Instant> {
            self.beat.or((!self.delay.is_zero()).then_some(Instant::now() + self.delay))
        }
        fn pace(&self) -> Option<&Pace> {
            self.pace.as_ref()
        }
        fn is_spare(&self) -> bool {
            self.is_spare.load(Ordering::Relaxed)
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
        assert_eq!(rounds(Scripted { is_unpiped: true, ..Scripted::default() }, &[1; 3]).await, [1; 3]);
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

    const PERIOD: Duration = Duration::from_millis(100);

    fn paced(is_spare: bool) -> Scripted {
        Scripted { delay: PERIOD, pace: Some(Pace::default()), is_spare: is_spare.into(), ..Scripted::default() }
    }

    /// Lets the window run for a while. For each append that was sent, returns the previous index, the number of its
    /// entries and its commit index.
    async fn sent_within(answers: &mut BoxStream<'_, Answer>, to: &Scripted, span: Duration) -> Vec<(u64, usize, u64)> {
        assert!(tokio::time::timeout(span, answers.by_ref().count()).await.is_err());
        let index = |id: Option<LogId>| id.map_or(0, |id| id.index);
        let sent = to.take().into_iter().map(|(append, reply)| {
            reply.send(Ok(append.last_log_id())).expect("awaited");
            (index(append.prev_log_id), append.entries.len(), index(append.leader_commit))
        });
        sent.collect()
    }

    #[tokio::test(start_paused = true)]
    async fn a_needed_follower_gets_entries_at_once_and_the_commit_index_once_in_a_period() {
        let follower = paced(false);
        let mut answers = replicate(&follower, appends(&[1, 0, 1, 0, 1, 0]).chain(stream::pending()));
        assert_eq!(sent_within(&mut answers, &follower, PERIOD / 2).await, [(0, 1, 0), (1, 1, 0), (2, 1, 0)]);
        assert_eq!(sent_within(&mut answers, &follower, PERIOD).await, [(3, 0, 3)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_spare_follower_gets_one_batch_when_it_is_due_called_for_or_needed() {
        let calls: [fn(&Scripted, &Pace); 4] = [
            |_, _| {},
            |_, pace| pace.send_entries(),
            |_, pace| pace.suspend_batching(PERIOD),
            |follower, _| follower.is_spare.store(false, Ordering::Relaxed),
        ];
        for (number, call) in calls.into_iter().enumerate() {
            let follower = paced(true);
            let mut answers = replicate(&follower, appends(&[1, 0, 1, 0, 1, 0]).chain(stream::pending()));
            assert_eq!(sent_within(&mut answers, &follower, PERIOD / 4).await, [(0, 1, 0)]);
            call(&follower, follower.pace().expect("paced"));
            let soon = sent_within(&mut answers, &follower, PERIOD / 4).await;
            assert_eq!(soon.is_empty(), number == 0);
            assert_eq!([soon, sent_within(&mut answers, &follower, PERIOD * 3).await].concat(), [(1, 2, 3)]);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_batch_goes_on_the_beat_however_late_it_began() {
        let follower = Scripted { beat: Some(Instant::now() + PERIOD), ..paced(true) };
        tokio::time::sleep(PERIOD / 2).await;
        let mut answers = replicate(&follower, appends(&[1, 0, 1, 0]).chain(stream::pending()));
        assert_eq!(sent_within(&mut answers, &follower, PERIOD / 4).await, [(0, 1, 0)]);
        assert_eq!(sent_within(&mut answers, &follower, PERIOD / 2).await, [(1, 1, 2)]);
    }

    #[tokio::test(start_paused = true)]
    async fn neither_a_backlog_nor_a_new_leaders_entry_waits() {
        let blank = appends(&[1, 1]).map(|mut append| {
            append.entries[0].payload = EntryPayload::Blank;
            append
        });
        let inputs = [
            (appends(&[1; HELD_MAX.0 + 1]).boxed(), HELD_MAX.0),
            (appends(&[1, HELD_MAX.1]).boxed(), 1),
            (blank.boxed(), 1),
        ];
        for (input, entries) in inputs {
            let follower = paced(true);
            let mut answers = replicate(&follower, input.chain(stream::pending()));
            assert_eq!(sent_within(&mut answers, &follower, PERIOD / 2).await, [(0, 1, 0), (1, entries, 0)]);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn an_answer_waits_for_earlier_ones_and_waiting_wakes_no_task() {
        let follower = Scripted::default();
        let (mut answers, mut polls) = (replicate(&follower, appends(&[1, 1])), 0);
        let counted = poll_fn(|cx| {
            polls += 1;
            answers.poll_next_unpin(cx)
        });
        assert!(tokio::time::timeout(PERIOD, counted).await.is_err());
        assert_eq!(polls, 2, "at the start and at the timeout");
        for (append, reply) in follower.take().into_iter().rev() {
            assert!(answers.next().now_or_never().is_none());
            reply.send(Ok(append.last_log_id())).expect("awaited");
        }
        for index in [1, 2] {
            assert!(matches!(answers.next().await, Some(Ok(Ok(matched))) if matched == Some(id(index))));
        }
        assert!(answers.next().await.is_none());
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
