//! The jobs that only the gateway with an interface's lease runs. They may be cancelled at any point, because no
//! message is acknowledged before it is stored or delivered.

use std::sync::Arc;
use std::time::Duration;

use client::v1;
use futures_util::FutureExt;
use futures_util::future::join_all;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::task::AbortOnDropHandle;

use crate::fault::Fault;
use crate::link::Link;
use crate::outbound::{boarding, feed};
use crate::state::Job;
use crate::wire::Carriage;
use crate::{federation, inbound, replay};

/// A failed query job counts as recovered once it has run for this long without failing again.
const QUERIES_RECOVERED: Duration = Duration::from_secs(10);

/// The running jobs of one lease. They end when this is dropped or the lease expires.
pub struct Jobs {
    epoch: u64,
    until: watch::Sender<Instant>,
    task: AbortOnDropHandle<()>,
}

impl Jobs {
    pub fn start(link: &Arc<Link>, lease: &v1::InterfaceLease, until: Instant) -> Self {
        let declared = &link.declaration;
        let wanted = [
            (Job::Inbound, !declared.inbound.is_empty() && link.transport != Carriage::Https),
            (Job::Outbound, !declared.outbound.is_empty()),
            (Job::Queries, declared.query.is_some()),
            (Job::Replay, true),
        ];
        let jobs = wanted.into_iter().filter(|(_, is_wanted)| *is_wanted);
        let all = join_all(jobs.map(|(job, _)| run(link.clone(), job, feed::Position::of(lease)).boxed()));
        let (until, extended) = watch::channel(until);
        let task = tokio::spawn(async move {
            tokio::select! {
                biased;
                () = expiry(extended) => {}
                _ = all => {}
            }
        });
        Self { epoch: lease.epoch, until, task: AbortOnDropHandle::new(task) }
    }

    /// Extends the jobs' deadline. Returns false if they must be restarted.
    pub fn extend(&self, epoch: u64, until: Instant) -> bool {
        self.epoch == epoch && self.until.send(until).is_ok()
    }

    pub fn have_ended(&self) -> bool {
        self.task.is_finished()
    }

    /// Waits for the jobs to end after a request to stop.
    pub async fn finish(self) {
        drop(self.task.await);
    }
}

async fn expiry(until: watch::Receiver<Instant>) {
    loop {
        let end = *until.borrow();
        if end <= Instant::now() {
            return;
        }
        sleep_until(end).await;
    }
}

async fn run(link: Arc<Link>, job: Job, mut position: feed::Position) {
    loop {
        let attempt = match job {
            Job::Inbound => match link.transport {
                Carriage::Https => return,
                Carriage::Folder | Carriage::Sftp => inbound::files::run(&link).boxed(),
                Carriage::Amqp => inbound::queue::run(&link).boxed(),
                Carriage::Amqp1 => inbound::queue::run_amqp1(&link).boxed(),
            },
            Job::Outbound if link.is_carrier() => boarding::run(&link).boxed(),
            Job::Outbound => feed::run(&link, &mut position).boxed(),
            Job::Replay => replay::run(&link, position.epoch).boxed(),
            Job::Queries => queries(&link).boxed(),
            Job::Lease | Job::AllFlights => return,
        };
        let Err(fault) = attempt.await else { return };
        if link.back_off(job, fault).await.is_err() {
            return;
        }
    }
}

async fn queries(link: &Link) -> Result<(), Fault> {
    let stop = link.state.stop.child_token();
    let _stop_when_cut_off = stop.clone().drop_guard();
    let (client, state) = (link.client.clone(), link.state.clone());
    let (endpoint, sender) = (link.endpoint()?, link.secrets.nlets.clone());
    let mut serving = federation::serve(client, link.declaration.clone(), endpoint, sender, state, stop).boxed();
    if let Ok(ended) = timeout(QUERIES_RECOVERED, &mut serving).await {
        return Ok(ended?);
    }
    link.state.succeeded(Job::Queries);
    Ok(serving.await?)
}
