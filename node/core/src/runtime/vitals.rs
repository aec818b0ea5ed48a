//! Monitors a node's resources, disk and clock, and transfers its leadership while it is degraded (decision 58).

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use model::cluster::ailment::{Ailment, Ailments, Examination, Room, Signs, Use};
use prometheus::{IntCounter, IntGauge, IntGaugeVec};
use raft::group::Group;
use raft::groups::Groups;
use raft::metrics::Registry;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use crate::runtime::env::{Gauges, Work};

/// The interval between checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A check follows each reading of the gauges by this time. Both fall on heartbeats, when the node is awake anyway.
const CHECK_DELAY: Duration = Duration::from_millis(250);

/// The pause after a failed leadership transfer, since each attempt blocks its group's writes.
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// A node's health. Clones share state.
#[derive(Clone)]
pub struct Vitals(Arc<Inner>);

struct Inner {
    room: Mutex<Room>,
    /// Connections accepted since descriptors were last counted, because a flood of connections could use them up
    /// between two counts.
    accepted: AtomicU64,
    used: IntGaugeVec,
    limit: IntGaugeVec,
    degraded: IntGaugeVec,
    refused_connections: IntCounter,
    certificate: IntGauge,
    certificate_fault: Mutex<Option<String>>,
}

impl Vitals {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let inner = Inner {
            room: Mutex::default(),
            certificate_fault: Mutex::default(),
            accepted: AtomicU64::new(0),
            used: registry.gauge_vec("portcullis_resource_used",
                "Resource usage: `disk` and `memory` in bytes, `descriptors` as a count.", &["resource"])?,
            limit: registry.gauge_vec("portcullis_resource_limit", "Capacity of each resource.", &["resource"])?,
            degraded: registry.gauge_vec("portcullis_node_ailing",
                "1 for each health condition that degrades this node.", &["ailment"])?,
            refused_connections: registry.counter("portcullis_connections_refused_total",
                "Connections closed because file descriptors were low.")?,
            certificate: registry.gauge("portcullis_certificate_expiry_timestamp_seconds",
                "Expiry time of this node's certificate; 0 without one.")?,
        };
        Ok(Self(Arc::new(inner)))
    }

    fn room(&self) -> Room {
        *self.0.room.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Why peers refuse this node's certificate, if they do.
    pub fn certificate_fault(&self) -> Option<String> {
        self.0.certificate_fault.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Whether a new connection may stay open. The last file descriptors are reserved for the stores, because a store
    /// that cannot open a file stops the node.
    pub fn accepts_connection(&self) -> bool {
        self.has_spare_descriptors(1)
    }

    /// Whether a new unauthenticated connection may stay. These must leave half of the capacity for the others.
    pub fn accepts_open_connection(&self) -> bool {
        self.has_spare_descriptors(2)
    }

    fn has_spare_descriptors(&self, divisor: u64) -> bool {
        let accepted = self.0.accepted.load(Ordering::Relaxed);
        let counted = |Use { used, limit }| Use { used: used + accepted, limit: limit / divisor };
        let is_short = self.room().descriptors.is_some_and(|before| counted(before).is_short(false));
        match is_short {
            true => self.0.refused_connections.inc(),
            false => drop(self.0.accepted.fetch_add(1, Ordering::Relaxed)),
        }
        !is_short
    }

    /// Reads the gauges until the node stops. It is a separate task, because a hung device can block it.
    pub async fn keep_reading(self, groups: Groups, gauges: Arc<dyn Gauges>, work: Work, stopping: CancellationToken) {
        let read = async {
            loop {
                let (gauges, before) = (gauges.clone(), self.0.accepted.load(Ordering::Relaxed));
                let (room, certificate) =
                    work.run(move || (gauges.room(), gauges.certificate())).await.unwrap_or_default();
                *self.0.room.lock().unwrap_or_else(PoisonError::into_inner) = room;
                self.0.accepted.fetch_sub(before, Ordering::Relaxed);
                let (ends, fault) = certificate.unwrap_or_default();
                self.0.certificate.set((ends.0 / 1_000) as i64);
                *self.0.certificate_fault.lock().unwrap_or_else(PoisonError::into_inner) = fault;
                for (resource, usage) in
                    [("disk", room.disk), ("memory", room.memory), ("descriptors", room.descriptors)]
                {
                    let Some(usage) = usage else { continue };
                    self.0.used.with_label_values(&[resource]).set(usage.used as i64);
                    self.0.limit.with_label_values(&[resource]).set(i64::try_from(usage.limit).unwrap_or(i64::MAX));
                }
                groups.pause(CHECK_INTERVAL).await;
            }
        };
        stopping.run_until_cancelled(read).await;
    }

    /// Checks the node's health until it stops. `reserve` is the minimum free disk space, in bytes.
    pub async fn keep(self, groups: Groups, reserve: u64, stopping: CancellationToken) {
        let (router, mut examination, mut before) = (groups.router(), Examination::new(reserve), Ailments::default());
        let examine = async {
            let mut failed = None;
            loop {
                let (sync_ms, clock_off_ms) = (groups.longest_sync().as_millis() as u64, router.clock_off_ms());
                let room = self.room();
                let ailments = examination.look(Signs { room, sync_ms, clock_off_ms });
                // A node that is below its disk reserve must still be able to catch up, so a snapshot may always use at
                // least half of the free space.
                let free = room.disk.map(|disk| disk.limit.saturating_sub(disk.used));
                let snapshot_room = free.map(|free| free - reserve.min(free / 2));
                router.present(|presence| (presence.ailments, presence.snapshot_room) = (ailments, snapshot_room));
                for ailment in Ailment::ALL {
                    self.0.degraded.with_label_values(&[ailment.code()]).set(ailments.has(*ailment).into());
                }
                match (std::mem::replace(&mut before, ailments) == ailments, ailments.is_well()) {
                    (true, _) => {}
                    (false, true) => tracing::info!(event = "ailment", "this node has recovered"),
                    (false, false) => {
                        tracing::error!(event = "ailment", %ailments, "this node is degraded and will lead only if no other node can")
                    }
                }
                let should_transfer =
                    !ailments.is_well() && failed.is_none_or(|failed: Instant| failed.elapsed() >= RETRY_PAUSE);
                if join_all(groups.iter().filter(|_| should_transfer).map(Group::make_way))
                    .await
                    .iter()
                    .any(Result::is_err)
                {
                    failed = Some(Instant::now());
                }
                sleep_until(groups.pause(CHECK_INTERVAL).deadline() + CHECK_DELAY).await;
            }
        };
        stopping.run_until_cancelled(examine).await;
    }
}
