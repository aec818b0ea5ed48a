//! Keeps this node's clock and the logs' timestamps in step with cluster time (decision 138).

mod conditions;
mod set_back;

use std::sync::Arc;
use std::time::Duration;

use model::audit::event::{EventHeader, EventKind, EventPayload, Term};
use model::base::ids::{GroupId, RequestId};
use model::base::time::{Clock, Entropy, UnixMillis};
use model::cluster::feature::Feature;
use model::cluster::time::{Correction, Poll, SET_MIN_MS, TimeRecord};
use model::command::envelope::{Caller, Envelope};
use model::command::later::Later;
use model::command::time::{ChangeTime, Mark};
use model::command::{Command, Outcome};
use raft::clock::GuardedClock;
use raft::error::GroupError;
use raft::group::Group;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use tokio::time::{Instant, sleep, timeout};

use crate::audit::Pipeline;
use crate::runtime::env::Work;
use crate::runtime::error::{ApiError, AuditError};

const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The interval of the leaders' work, and between two polls that found no majority.
const STEP: Duration = Duration::from_secs(1);
/// The interval between polls that found a majority. Each poll may adjust (slew) the time slightly.
const POLL: Duration = Duration::from_secs(2);
const DEADLINE: Duration = Duration::from_secs(5);

type Result<T> = std::result::Result<T, ApiError>;

/// Raises this node's time to that of its logs, if its clock is earlier. Audit logs are left out, because their time
/// can never be set back. Call it before anything reads the time. A group reports its own read failures.
pub fn start(groups: &Groups) {
    let guard = groups.router().guard();
    for group in groups.iter().filter(|group| !matches!(group.id(), GroupId::Audit(_))) {
        guard.raise(log_time(group).unwrap_or_default());
    }
    guard.note_settings(groups.time_record().ok().flatten().map_or(0, |record| record.settings));
}

fn log_time(group: &Group) -> std::result::Result<UnixMillis, GroupError> {
    group.read(|state| Ok(state.position()?.time))
}

pub struct TimeKeeper {
    pub groups: Groups,
    pub pipeline: Pipeline,
    pub entropy: Arc<dyn Entropy>,
    /// This node.
    pub caller: Caller,
    pub work: Work,
}

impl TimeKeeper {
    /// Runs until it is dropped. The clock is corrected in a loop of its own, which waits for no quorum.
    pub async fn keep(self) {
        if self.guard().is_guarded() {
            tokio::join!(self.keep_correcting(), self.keep_recording(), self.keep_reinstating());
        }
    }

    fn guard(&self) -> &GuardedClock {
        self.groups.router().guard()
    }

    async fn keep_correcting(&self) {
        let mut next_poll = Instant::now();
        loop {
            if let Err(error) = Box::pin(self.correct(&mut next_poll)).await {
                tracing::debug!(%error, "the clocks will be compared again");
            }
            self.groups.pause(CHECK_INTERVAL).await;
        }
    }

    /// Corrects this node's time from a poll of the directory's voters. It polls only while some clock differs.
    async fn correct(&self, next_poll: &mut Instant) -> Result<()> {
        if let Some(record) = self.groups.time_record()? {
            self.follow_setting(&record);
        }
        let is_in_doubt = self.guard().reading().wall_ahead_ms() != 0 || self.groups.router().hears_another_time();
        if !is_in_doubt || Instant::now() < *next_poll {
            return Ok(());
        }
        let poll = self.groups.poll_clocks().await?;
        *next_poll = Instant::now() + if poll.times_agree() { POLL } else { STEP };
        if poll.matches_wall_clocks() {
            self.guard().vouch();
        }
        if let Some(correction) = poll.correction() {
            self.guard().correct(correction);
            if let Correction::Jump(by_ms) = correction {
                tracing::warn!(event = "time", by_ms, "this node took the time of the directory's voters");
            }
        }
        Ok(())
    }

    /// After cluster time was set, jumps to this node's wall clock if that shows the time that was set. If it does not,
    /// because it is wrong or the node learns of the setting late, a later poll of the voters corrects the time
    /// instead.
    fn follow_setting(&self, record: &TimeRecord) {
        let own_clock = self.guard().reading();
        if record.settings > own_clock.settings && own_clock.wall.0.abs_diff(record.set_to.0) <= SET_MIN_MS {
            self.guard().correct(Correction::Jump(own_clock.wall_ahead_ms()));
            tracing::warn!(event = "time", from = %own_clock.time, to = %own_clock.wall, "cluster time was set to the wall clock");
        }
        self.guard().note_settings(record.settings);
    }

    async fn keep_recording(&self) {
        loop {
            self.groups.pause(STEP).await;
            let reported = conditions::report(&self.groups).map_err(ApiError::from);
            let recorded = Box::pin(self.record()).await;
            if let Err(error) = reported.and(recorded).and(Box::pin(self.rewind_logs()).await) {
                tracing::debug!(%error, "recording the time will be retried");
                sleep(STEP).await;
            }
        }
    }

    /// On the directory's leader: records the current time in the directory, or undoes a wrong jump forward.
    async fn record(&self) -> Result<()> {
        let directory = self.groups.get(GroupId::Directory)?;
        if !directory.leads() || !directory.machine().level().has(Feature::GuardedTime) {
            return Ok(());
        }
        let (record, own_clock) = (self.groups.time_record()?, self.guard().reading());
        let change = |change| of_the_cluster(Later::ChangeTime(change).into());
        if record.as_ref().is_none_or(|record| record.needs_mark(own_clock.time)) {
            let mark =
                ChangeTime::Mark(Mark { since: own_clock.since, now: own_clock.time, settings: own_clock.settings });
            // Do not forward to another leader: this node's own time must pass the check against its voters.
            let marked = timeout(DEADLINE, directory.propose_here(change(mark))).await;
            marked
                .map_err(|_| GroupError::Unavailable { group: directory.id(), reason: "it has no quorum".into() })??;
        } else if record
            .is_some_and(|it| it.settings == own_clock.settings && it.is_undone_by(own_clock.time, own_clock.wall))
            && self.agreed().await?.is_some_and(|poll| poll.wall_clocks_agree())
        {
            let terms = [("operation", "set_time_back".to_string()), ("to", own_clock.wall.rfc3339_seconds())];
            let (header, payload) = self.event(&terms);
            let recorded = timeout(DEADLINE, self.pipeline.record(header, &payload)).await;
            recorded.map_err(|_| AuditError::Late)??;
            propose(directory, &change(ChangeTime::Undo(self.guard().wall()))).await?;
        }
        Ok(())
    }

    /// Returns a poll if a majority agrees with this node's time.
    async fn agreed(&self) -> Result<Option<Poll>> {
        Ok(Some(self.groups.poll_clocks().await?).filter(Poll::times_agree))
    }

    fn event(&self, terms: &[(&str, String)]) -> (EventHeader, EventPayload) {
        let now = self.guard().now();
        let id = RequestId::new(now, self.entropy.sixteen());
        let terms = terms.iter().map(|(field, value)| Term { field: field.to_string(), value: value.clone() });
        let payload = EventPayload { terms: terms.collect(), ..EventPayload::default() };
        (EventHeader::new(EventKind::Administration, id, &self.caller, now), payload)
    }

    fn envelope(&self, command: impl Into<Command>) -> Envelope {
        Envelope { caller: Some(self.caller.clone()), ..of_the_cluster(command.into()) }
    }
}

async fn propose(group: &Group, envelope: &Envelope) -> Result<()> {
    match group.propose(envelope, DEADLINE).await? {
        Outcome::Refused(refusal) => Err(refusal.into()),
        _ => Ok(()),
    }
}
