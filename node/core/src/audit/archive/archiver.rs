//! Moves closed years of the logs that this node leads to the archive. The cursor is in the log, so any leader can
//! continue.

use std::sync::Arc;
use std::time::Duration;

use model::audit::archive::{Segment, Year};
use model::audit::shard::year_of;
use model::cluster::feature::Feature;
use model::command::Command;
use model::command::archive::ArchiveRows;
use model::storage::StorageError;
use model::storage::archive::{Archived, Export, due, verify};
use model::storage::tables::SEGMENTS;
use raft::error::GroupError;
use raft::group::Group;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use raft::remote::Probe;

use super::{ArchiveMetrics, Objects, Settings};
use crate::runtime::env::Work;

/// `PAUSE` follows each step. `IDLE` is the polling interval while there is nothing to do.
const PAUSE: Duration = Duration::from_millis(20);
const IDLE: Duration = Duration::from_secs(2);
const DEADLINE: Duration = Duration::from_secs(5);

pub struct Archiver {
    pub groups: Groups,
    pub objects: Arc<Objects>,
    pub work: Work,
    pub metrics: ArchiveMetrics,
    pub settings: Settings,
}

impl Archiver {
    pub async fn keep(self) {
        self.metrics.places.set(self.objects.places().len() as i64);
        if self.objects.need_two_places().is_err() {
            tracing::warn!("closed audit years stay on the replicas until --archive-copy names a second place");
        }
        loop {
            tokio::time::sleep(IDLE).await;
            let logs: Vec<Group> = self.groups.audit().cloned().collect();
            for log in logs {
                if let Err(error) = self.archive(&log).await {
                    self.metrics.failures.inc();
                    tracing::warn!(group = %log.id(), %error, "archiving failed; the rows stay local");
                }
            }
        }
    }

    /// Runs archiving steps until none is due.
    async fn archive(&self, log: &Group) -> Result<(), GroupError> {
        let mut is_first = true;
        while let Some((year, from)) = self.next_step(log)? {
            let (group, objects, limit) = (log.clone(), self.objects.clone(), self.settings.step_rows.get());
            let step = self.work.run(move || export(&group, &objects, &year, from, limit, is_first)).await;
            let step = step.ok_or_else(|| StorageError::Archive("the export panicked".into()))??;
            if let Some(segment) = &step.segment {
                // A folder that only this node can see does not count as a copy, so every voter must be able to read
                // the segment from both archive locations.
                let status = log.status();
                let mut voters = Vec::from_iter(status.addresses);
                voters.retain(|(node, _)| status.voters.contains(node));
                log.probe(voters, &Probe::Segment(segment.clone())).await?;
            }
            log.propose(&of_the_cluster(Command::ArchiveRows(step)), DEADLINE).await?;
            is_first = false;
            tokio::time::sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Updates the metrics, and returns where this node has to continue.
    fn next_step(&self, log: &Group) -> Result<Option<(Year, Vec<u8>)>, GroupError> {
        if log.is_mirror() {
            return Ok(None);
        }
        let (archive, name) = (log.read(|state| state.archive())?, log.id().to_string());
        self.metrics.leaves.with_label_values(&[&name]).set(archive.finished() as i64);
        self.metrics.bytes.with_label_values(&[&name]).set(archive.bytes as i64);
        if !log.leads() || !log.machine().level().has(Feature::AuditArchive) || self.objects.need_two_places().is_err()
        {
            return Ok(None);
        }
        let local_ms = self.settings.local_for.as_millis() as u64;
        let first_local = year_of(self.groups.router().clock().now().before(local_ms));
        Ok(log.read(|state| due(state.0))?.filter(|(year, _)| year.number < first_local))
    }
}

/// Verifies and stores the rows of one step.
fn export(
    log: &Group,
    objects: &Objects,
    year: &Year,
    from: Vec<u8>,
    limit: usize,
    is_first: bool,
) -> Result<ArchiveRows, GroupError> {
    let id = log.id();
    // A leader configured with another archive location than its predecessor must not scatter the archive.
    if is_first && let Some(newest) = log.read(|state| SEGMENTS.scan(state.0).reversed().values(1))?.pop() {
        objects.read(id, &newest)?;
    }
    let Export { rows, next } = log.read(|state| Export::read(state.0, year, &from, limit))?;
    let fetch = |segment: &Segment| objects.fetch(id, segment);
    log.read(|state| verify(&Archived { local: state.0, fetch: Some(&fetch) }, year, &rows))?;
    Ok(ArchiveRows { year: year.number, from, next, segment: objects.write(id, year.number, &rows)? })
}
