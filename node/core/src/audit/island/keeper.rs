//! The background tasks of an island (a node that answers while offline): spool events with one sync per batch, upload
//! them once the audit group is reachable, and record the replicas' freshness while connected.

use std::time::Duration;

use futures_util::future::{OptionFuture, join};
use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload};
use model::audit::groups::FIRST;
use model::base::ids::{GroupId, RequestId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::AUDIT_BATCH_MAX;
use model::cluster::island::{Closed, SpooledEvent};
use model::command::island::hand_over::{HandOver, HandedOver};
use model::command::{Command, Outcome};
use proto::metadata::CONNECTED;
use raft::outbox::of_the_cluster;
use raft::restore::upload::Successor;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::spools::Mark;
use super::{Dependencies, ISLAND_AFTER, Island, Waiting};
use crate::audit::Receipt;
use crate::runtime::error::ApiError;

/// The interval between status checks, and between upload attempts.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The interval between freshness marks, and between retries of a failed device. A node that starts offline
/// overestimates its staleness by up to this much.
const MARK_EVERY: Duration = Duration::from_secs(10);
/// The deadline of a call to the audit group.
const DEADLINE: Duration = Duration::from_secs(3);
/// The code of the closing event that follows lost events.
const DAMAGED: &str = "spools-damaged";

impl Island {
    /// Drafts an event about the island itself.
    fn own_event(&self, kind: EventKind, code: Option<&str>) -> Option<EventDraft> {
        let Dependencies { pipeline, clock, entropy, caller, .. } = &self.0.dependencies;
        let mut header = EventHeader::new(kind, RequestId::new(clock.now(), entropy.sixteen()), caller, clock.now());
        header.code = code.map(str::to_string);
        let draft = pipeline.draft(header, &EventPayload::default());
        draft.inspect_err(|error| tracing::error!(%error, %kind, "cannot record an island event")).ok()
    }

    /// Spools events, preceded by an "opened" event if these are the first since the node went offline. A short loss of
    /// contact, such as a leader election, thus leaves no audit event if nothing was queried during it.
    pub(super) async fn spool(&self, events: Vec<EventDraft>) -> Result<Vec<Receipt>, Closed> {
        let mut is_open = self.0.is_open.lock().await;
        let opening = if *is_open { None } else { self.own_event(EventKind::IslandOpen, None) };
        let opening_events = usize::from(opening.is_some());
        let positions = self.0.spools.append(opening.into_iter().chain(events).collect()).await?;
        if !std::mem::replace(&mut *is_open, true) {
            tracing::warn!(event = "island", "the island is open: primary queries are answered from this node's copy");
        }
        self.0.dependencies.metrics.events.inc_by(positions.len() as u64);
        self.0.spooled.notify_one();
        self.0.neighbours.wake();
        Ok(positions.into_iter().skip(opening_events).map(|position| Receipt(position.head)).collect())
    }

    /// Records that an open island has closed. The closing event keeps its time in the spools, so setting the clock
    /// back cannot undo it.
    pub(super) async fn close(&self, code: &str) {
        let mut is_open = self.0.is_open.lock().await;
        if std::mem::take(&mut *is_open) {
            let what = match code {
                CONNECTED => "the node is connected again",
                super::restored::RESTORED => "the node goes on as an island, and receives no new lookouts",
                _ => "the island is closed",
            };
            tracing::warn!(event = "island", why = code, "{what}");
            let closing = self.own_event(EventKind::IslandClose, Some(code));
            // The spools report their own failures.
            drop(self.0.spools.append(closing.into_iter().collect()).await);
            self.0.spooled.notify_one();
        }
    }

    /// Spools events until the node has served its last call.
    pub async fn keep_spooling(self, mut waiting: mpsc::Receiver<Waiting>, served: CancellationToken) {
        let mut batch = Vec::new();
        while served.run_until_cancelled(waiting.recv_many(&mut batch, AUDIT_BATCH_MAX)).await.is_some_and(|n| n > 0) {
            self.0.dependencies.metrics.queue.set(waiting.len() as i64);
            let (drafts, answers): (Vec<_>, Vec<_>) = batch.drain(..).map(|one| (one.draft, one.done)).unzip();
            let mut receipts = self.spool(drafts).await.map(Vec::into_iter);
            for done in answers {
                let receipt =
                    receipts.as_mut().map_err(|closed| *closed).and_then(|all| all.next().ok_or(Closed::NoSpool));
                // The caller may be gone; the event is kept anyway.
                let _ = done.send(receipt);
            }
        }
    }

    /// Uploads spooled events, oldest first, until the node stops.
    pub async fn keep_uploading(self, stopping: CancellationToken) {
        let work = async {
            loop {
                match self.upload_next_batch().await {
                    Ok(true) => {
                        self.publish();
                    }
                    Ok(false) => self.0.spooled.notified().await,
                    Err(error) => {
                        tracing::debug!(%error, "uploading spooled events will be retried");
                        sleep(CHECK_INTERVAL).await;
                    }
                }
            }
        };
        stopping.run_until_cancelled(work).await;
    }

    /// Returns whether there was anything to upload.
    async fn upload_next_batch(&self) -> Result<bool, ApiError> {
        let (waiting, _) = self.spooled();
        let Some((events, last)) = self.0.spools.oldest().await? else {
            return if waiting > 0 { self.close_after_lost_events().await } else { Ok(false) };
        };
        if planted(KnownBug::SpoolForgottenUntaken) {
            self.0.spools.forget(last).await;
        }
        let successor = self.successor();
        let uploaded = self.upload(successor.as_ref(), events).await?;
        if uploaded.incidents > 0 {
            self.0.dependencies.metrics.incidents.inc_by(uploaded.incidents);
            tracing::error!(upto = last.sequence, "the uploaded spools have a gap or a fork: events may be lost");
        }
        match successor {
            Some(_) => self.0.spools.forget_all_but_decisions(last).await,
            None => self.0.spools.forget(last).await,
        }
        Ok(true)
    }

    /// The audit group learns of lost events only from a later one, so this appends one. Returns false if the spools
    /// are closed.
    async fn close_after_lost_events(&self) -> Result<bool, ApiError> {
        let mut is_open = self.0.is_open.lock().await;
        let closing = self.own_event(EventKind::IslandClose, Some(DAMAGED));
        let closing = closing.ok_or_else(|| ApiError::Internal("cannot record the gap in the spools".into()))?;
        let is_appended = self.0.spools.append(vec![closing]).await.is_ok();
        *is_open &= !is_appended;
        Ok(is_appended)
    }

    /// Sends events to the audit group, or to that of the restored cluster.
    async fn upload(&self, successor: Option<&Successor>, events: Vec<SpooledEvent>) -> Result<HandedOver, ApiError> {
        let groups = &self.0.dependencies.groups;
        if let Some(successor) = successor {
            return Ok(groups.upload_to(successor, events).await.inspect_err(|error| {
                tracing::warn!(address = successor.address, %error, "the restored cluster did not take an upload");
                self.set_successor(None);
            })?);
        }
        let envelope = of_the_cluster(Command::HandOver(HandOver { node: groups.router().me(), events }));
        match groups.get(FIRST)?.propose(&envelope, DEADLINE).await? {
            Outcome::HandedOver(uploaded) => Ok(uploaded),
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(ApiError::Internal(format!("a spool upload was answered with {}", other.name()))),
        }
    }

    /// Until the node stops, closes the island when it expires and keeps a connected node ready for island mode.
    pub async fn keep_monitoring(self, stopping: CancellationToken) {
        let work = async {
            let mut marked: Option<Instant> = None;
            loop {
                let connected = self.isolated_for() < ISLAND_AFTER;
                if let Some(code) = if connected { Some(CONNECTED) } else { self.closed().map(Closed::code) } {
                    self.close(code).await;
                }
                if marked.is_none_or(|at| at.elapsed() >= MARK_EVERY) && self.maintain_spools(connected).await {
                    marked = Some(Instant::now());
                }
                self.publish();
                // A removed node gets no messages, so it must ask to learn of its removal.
                let directory = self.0.dependencies.groups.get(GroupId::Directory).ok().filter(|_| !connected);
                let pause = self.0.dependencies.groups.pause(CHECK_INTERVAL);
                join(pause, OptionFuture::from(directory.map(|directory| directory.linearize(CHECK_INTERVAL)))).await;
            }
        };
        stopping.run_until_cancelled(work).await;
    }

    /// Retries closed spools and writes a freshness mark. Returns false if it should be retried soon.
    async fn maintain_spools(&self, connected: bool) -> bool {
        let closed = self.0.spools.standing().closed;
        if closed.is_some() {
            let Dependencies { groups, .. } = &self.0.dependencies;
            let tip = async {
                let audit = groups.get(FIRST).ok().filter(|_| connected)?;
                audit.linearize(DEADLINE).await.ok()?;
                audit.read(|state| state.chain(groups.router().me())).ok().map(|chain| chain.tip)
            };
            let tip = tip.await;
            if closed == Some(Closed::NoSpool) && tip.is_none() {
                return false;
            }
            self.0.spools.load(tip).await;
            self.0.spooled.notify_one();
        }
        if self.0.spools.standing().closed.is_some() {
            return true;
        }
        // Read the ages first, so that the applied indexes are at least those that the ages refer to.
        let oldest = self.copied().try_fold(Duration::ZERO, |oldest, group| Some(oldest.max(group.watch_staleness()?)));
        let Some(age) = oldest.filter(|_| connected) else { return false };
        let at = self.0.dependencies.clock.now().before(age.as_millis() as u64);
        let applied = self.copied().map(|group| (group.id().number(), group.machine().progress().borrow().applied));
        self.0.spools.mark(Mark { at, applied: applied.collect() }).await;
        true
    }
}
