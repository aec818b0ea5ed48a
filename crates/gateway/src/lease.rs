//! Follows one interface's declaration and secrets, and runs its jobs while this gateway holds its lease.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use client::{Credentials, ErrorKind, v1};
use model::base::error::RefusalCode;
use tokio::time::{Instant, timeout};
use tokio_util::task::AbortOnDropHandle;

use crate::fault::{Fault, blocking};
use crate::gateway::{DRAIN, Gateway};
use crate::jobs::Jobs;
use crate::link::{Link, one_line};
use crate::outbound::boarding;
use crate::secrets::Secrets;
use crate::state::{Counts, Job, State, lock};
use crate::wire::{Carriage, Wire};

/// The longest interval between lease renewals. It also bounds how long a changed declaration goes unnoticed.
const RENEW_AT_LEAST_EVERY: Duration = Duration::from_secs(5);
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);

struct LeaseKeeper {
    gateway: Arc<Gateway>,
    state: Arc<State>,
    link: Option<Arc<Link>>,
    jobs: Option<Jobs>,
    /// The task that pushes boarding results to a carrier while an outage prevents renewing the lease.
    unleased: Option<AbortOnDropHandle<()>>,
    reported: Counts,
}

/// Runs until the interface's key is removed or the gateway stops.
pub async fn keep(gateway: Arc<Gateway>, state: Arc<State>) {
    let length = Duration::from_secs(gateway.settings.lease_seconds.into());
    let mut keeper = LeaseKeeper {
        gateway,
        state: state.clone(),
        link: None,
        jobs: None,
        unleased: None,
        reported: Counts::default(),
    };
    // The expiry is counted from before the call, so the lease ends in this gateway before it does in the cluster.
    while let Some(renewed) = state.stop.run_until_cancelled(keeper.renew(Instant::now() + length)).await {
        match renewed {
            Ok(()) => state.succeeded(Job::Lease),
            Err(fault) => keeper.not_renewed(&fault),
        }
        state.pause((length / 4).min(RENEW_AT_LEAST_EVERY)).await;
    }
    keeper.release().await;
    lock(&keeper.gateway.interfaces).remove(&state.name);
}

impl LeaseKeeper {
    fn report(&self, release: bool) -> (v1::InterfaceLeaseRequest, Counts) {
        let current = self.state.current();
        let fault = current.faults.iter().find(|(job, _)| **job != Job::Lease);
        let request = v1::InterfaceLeaseRequest {
            interface: self.state.name.clone(),
            holder: self.gateway.holder().into(),
            seconds: self.gateway.settings.lease_seconds,
            release,
            error: fault.map(|(_, (_, cause))| one_line(cause)).unwrap_or_default(),
            lag_seconds: current.lag_seconds(self.gateway.now()),
            sent: current.counts.sent > self.reported.sent,
            received: current.counts.received > self.reported.received,
        };
        (request, current.counts)
    }

    async fn renew(&mut self, until: Instant) -> Result<(), Fault> {
        let (dir, name) = (self.gateway.settings.secrets.clone(), self.state.name.clone());
        let secrets = Arc::new(blocking(move || Secrets::read(&dir, &name)).await??);
        self.state.current().secrets = secrets.clone();
        let credentials = Credentials::ApiKey { key: &secrets.key, purpose: None };
        let client = self.gateway.settings.client.acting_for(credentials, Ipv4Addr::UNSPECIFIED.into());
        let client = client.map_err(|error| Fault::Internal(error.to_string()))?;
        let (request, counts) = self.report(false);
        let mut lease = client.lease_interface(request).await?;
        (self.reported, self.unleased) = (counts, None);

        let declaration = lease.interface.take().unwrap_or_default();
        let link = match self.link.take().filter(|link| link.declaration == declaration && link.secrets == secrets) {
            Some(unchanged) => unchanged,
            None => {
                self.jobs = None;
                let known = Wire::named(&declaration.format).zip(Carriage::named(&declaration.transport));
                let (format, transport) = known.ok_or(Fault::Setup("the format or transport needs a newer gateway"))?;
                let (gateway, state, boarding_order) = (self.gateway.clone(), self.state.clone(), Default::default());
                Arc::new(Link { gateway, state, client, declaration, secrets, format, transport, boarding_order })
            }
        };
        if !lease.held {
            self.stand_by();
        } else if !self.jobs.as_ref().is_some_and(|jobs| jobs.extend(lease.epoch, until)) {
            self.stand_by();
            tracing::info!(interface = self.state.name, epoch = lease.epoch, version = lease.version, "running");
            self.jobs = Some(Jobs::start(&link, &lease, until));
        }
        let mut current = self.state.current();
        (current.link, current.status) = (Arc::downgrade(&link), lease.status.unwrap_or_default());
        (current.reaches_cluster, current.holds_lease) = (true, lease.held);
        if current.status.replays > 0 {
            self.state.replays.notify_one();
        }
        self.link = Some(link);
        Ok(())
    }

    fn stand_by(&mut self) {
        self.jobs = None;
        let mut current = self.state.current();
        (current.holds_lease, current.behind_since) = (false, None);
        current.faults.retain(|job, _| *job == Job::Lease);
    }

    fn not_renewed(&mut self, fault: &Fault) {
        let error = if let Fault::Cluster(error) = fault { Some(error) } else { None };
        let is_outage = error.is_some_and(|error| matches!(error.kind, ErrorKind::Unavailable | ErrorKind::Internal));
        // A disabled interface is not a failure. A lapsed agreement has the same error code but must be reported as a
        // failure, so the text is checked too.
        if error
            .is_some_and(|error| error.code == RefusalCode::WrongState.code() && error.text.ends_with("is disabled"))
        {
            if self.link.is_some() || !self.state.current().reaches_cluster {
                tracing::info!(interface = self.state.name, %fault, "not running");
            }
            self.state.succeeded(Job::Lease);
        } else {
            self.state.failed(Job::Lease, fault);
        }
        // In an outage, jobs go on until the lease runs out.
        if !is_outage || (self.unleased.is_none() && self.jobs.as_ref().is_none_or(Jobs::have_ended)) {
            self.stand_by();
            let carrier =
                self.link.clone().filter(|it| is_outage && it.is_carrier() && !it.declaration.outbound.is_empty());
            self.unleased = carrier.map(|link| AbortOnDropHandle::new(tokio::spawn(boarding::run_without_lease(link))));
        }
        let mut current = self.state.current();
        current.reaches_cluster = error.is_some() && !is_outage;
        if !is_outage {
            (self.link, current.link, current.status) = Default::default();
        }
    }

    async fn release(&mut self) {
        let Some((jobs, link)) = self.jobs.take().zip(self.link.take()) else { return };
        let _ = timeout(DRAIN, jobs.finish()).await;
        let released = timeout(RELEASE_TIMEOUT, link.client.lease_interface(self.report(true).0)).await;
        if !matches!(released, Ok(Ok(_))) {
            tracing::warn!(interface = self.state.name, "the lease was not released; it will run out");
        }
    }
}
