//! A mirror's end of a stream of beats: periodic messages in which its source node reports the changes and freshness of
//! its groups.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use model::base::ids::{GroupId, NodeId};
use proto::peer::{FollowReply, FollowRequest};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use tonic::Status;

use super::beat::{Beat, ClockMapping, Entry, PORT_BEATS, Rows};
use super::follow::HEDGE_AFTER;
use super::push::Audience;
use crate::error::GroupError;
use crate::network::{Following, Router};
use crate::remote::{Claim, Peer, decode};

/// The interval at which a mirror sends its source a timestamp to echo. An idle mirror sends nothing else.
const STAMP_EVERY: Duration = Duration::from_secs(3);
/// A stream is given up when a beat is this late, besides what the heartbeat and the distance explain.
const LATE: Duration = Duration::from_secs(1);
/// A longer round trip adds no more to [`LATE`].
const DISTANCE_MAX: Duration = Duration::from_secs(1);
/// A port gives up a source that has not been able to confirm the directory for this long.
const UNCONFIRMED: Duration = Duration::from_secs(2);
/// The maximum staleness of a source's copy of a records group that makes a pull unnecessary. Watch marks give a
/// tighter bound for its lookouts.
const RECORDS_AGE_MAX: Duration = Duration::from_secs(2);

/// How late a beat may be on a link with this round trip. A lost packet holds up the stream until it is sent again,
/// which takes up to two round trips.
fn late_after(distance: Duration) -> Duration {
    LATE + distance.min(DISTANCE_MAX) * 2
}

/// An entry of a beat, dated by this node's clock.
pub(super) struct BeatUpdate {
    pub entry: Entry,
    /// A moment up to which nothing was committed beyond the entry.
    pub confirmed: Option<Instant>,
    /// The time by which the next confirmed entry should arrive. Until then the mirror need not pull. None unless
    /// `confirmed` is recent.
    pub overdue: Option<Instant>,
    pub round_trip: Duration,
}

/// The first request, and then stamps. Each is stamped when the connection takes it.
struct Requests {
    first: Option<FollowRequest>,
    due: mpsc::Receiver<()>,
    began: Instant,
}

impl Stream for Requests {
    type Item = FollowRequest;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<FollowRequest>> {
        let request = match self.first.take() {
            Some(first) => Some(first),
            None => ready!(self.due.poll_recv(context)).map(|()| FollowRequest::default()),
        };
        let stamp_ms = self.began.elapsed().as_millis() as u64;
        Poll::Ready(request.map(|request| FollowRequest { stamp_ms, ..request }))
    }
}

/// An open stream. Dropping it ends the stream.
pub(super) struct Subscription {
    router: Router,
    source: NodeId,
    is_port: bool,
    heartbeat: Duration,
    connection: Following,
    stamps: mpsc::Sender<()>,
    clock_mapping: ClockMapping,
    stamped_at: Instant,
    heard_at: Instant,
    confirmed_at: Instant,
    /// How old the last two beats looked on arrival, which is about a round trip.
    lags: [Duration; 2],
    /// The smallest lag of any beat so far.
    pub distance: Option<Duration>,
    /// The size of the beats so far.
    pub bytes: u64,
    /// From the last beat: the log indexes that this node's copies must reach to hold the pointers (rows that lead from
    /// a search token to a record) of all records up to a given point. See `remote::coverage`.
    pub claim: Option<Claim>,
}

impl Subscription {
    pub async fn open(
        router: &Router,
        peer: &Peer,
        audience: Audience,
        station: String,
        heartbeat: Duration,
    ) -> Result<Self, Status> {
        let (Audience { is_port, wants_all_documents }, (stamps, due)) = (audience, mpsc::channel(1));
        let (route, began) = (Some(router.route(GroupId::Directory, peer.0)), Instant::now());
        let first = Some(FollowRequest { route, is_port, station, wants_all_documents, stamp_ms: 0 });
        let connection = router.follow(peer, Requests { first, due, began }).await?;
        let now = Instant::now();
        Ok(Self {
            router: router.clone(),
            source: peer.0,
            is_port,
            heartbeat,
            connection,
            stamps,
            clock_mapping: ClockMapping::new(began),
            stamped_at: now,
            heard_at: now,
            confirmed_at: now,
            lags: [Duration::ZERO; 2],
            distance: None,
            bytes: 0,
            claim: None,
        })
    }

    /// The entries of the next beat. The call is safe to cancel. After an error the stream is of no more use.
    pub async fn next(&mut self) -> Result<Vec<BeatUpdate>, Status> {
        let reply = tokio::select! {
            biased;
            sent = &mut self.connection.sending => sent.err().map(Err),
            reply = self.connection.replies.next() => reply,
            () = sleep_until(self.heard_at + self.heartbeat * 2 + late_after(self.distance.unwrap_or_default())) => {
                return Err(Status::deadline_exceeded("the source is silent"));
            }
        };
        let reply = reply.ok_or_else(|| Status::unavailable("the source has closed the connection"))?;
        self.read(reply.map_err(|error| Status::unavailable(error.to_string()))?)
    }

    fn read(&mut self, reply: FollowReply) -> Result<Vec<BeatUpdate>, Status> {
        self.router.refuse_beats()?;
        let (now, unreadable) = (Instant::now(), |error: GroupError| Status::internal(error.to_string()));
        let Beat { at_ms, clock_ms, mut entries, claim } =
            decode(GroupId::Directory, &reply.beat).map_err(unreadable)?;
        if let Some(directory) = entries.iter_mut().find(|entry| entry.group == GroupId::Directory)
            && !reply.station_rows.is_empty()
        {
            directory.rows.extend(decode::<Rows>(GroupId::Directory, &reply.station_rows).map_err(unreadable)?);
        }
        (self.heard_at, self.bytes) = (now, self.bytes + (reply.beat.len() + reply.station_rows.len()) as u64);
        self.claim = claim;
        self.router.saw_clock(self.source, clock_ms);
        self.clock_mapping.note(reply.echo_ms, reply.echo_came_ms);
        if now - self.stamped_at >= STAMP_EVERY && self.stamps.try_send(()).is_ok() {
            self.stamped_at = now;
        }
        if let Some(sent) = self.clock_mapping.earliest(at_ms) {
            self.note_lag(now.checked_duration_since(sent))?;
        }
        let updates = Vec::from_iter(entries.into_iter().map(|entry| self.date(entry, at_ms, now)));
        if updates.iter().any(|update| update.entry.group == GroupId::Directory && update.overdue.is_some()) {
            self.confirmed_at = now;
        }
        match self.is_port && now - self.confirmed_at > UNCONFIRMED {
            true => Err(Status::unavailable("the source cannot confirm the directory")),
            false => Ok(updates),
        }
    }

    fn note_lag(&mut self, lag: Option<Duration>) -> Result<(), Status> {
        let lag = lag.ok_or_else(|| Status::aborted("a beat is from the future, so this node's clock stood still"))?;
        self.lags = [lag, if self.distance.is_some() { self.lags[0] } else { lag }];
        let distance = *self.distance.insert(self.distance.map_or(lag, |least| least.min(lag)));
        // Fall back to pulls, which never request more than the link carries.
        match lag > distance + late_after(distance) {
            true => Err(Status::resource_exhausted("the beats queue up on their way")),
            false => Ok(()),
        }
    }

    fn date(&self, entry: Entry, at_ms: u64, now: Instant) -> BeatUpdate {
        let confirmed =
            entry.fresh_ms.and_then(|fresh_ms| self.clock_mapping.earliest(fresh_ms)).filter(|at| *at <= now);
        let age = Duration::from_millis(at_ms.saturating_sub(entry.fresh_ms.unwrap_or(0)));
        let (age_max, overdue_after) = match entry.group {
            GroupId::Records(_) if self.is_port => (RECORDS_AGE_MAX, self.heartbeat * PORT_BEATS + LATE),
            _ => (self.heartbeat * 3 / 2, self.heartbeat + HEDGE_AFTER),
        };
        let overdue = confirmed.filter(|_| age <= age_max).map(|_| now + overdue_after);
        BeatUpdate { entry, confirmed, overdue, round_trip: self.lags[0].min(self.lags[1]) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_distant_stream_outlasts_a_lost_packet() {
        let allowed = [0, 600, 30_000].map(|ms| late_after(Duration::from_millis(ms)).as_millis());
        assert_eq!(allowed, [1_000, 2_200, 3_000]);
    }
}
