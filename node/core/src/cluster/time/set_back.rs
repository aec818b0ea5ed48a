//! What the leaders do after cluster time was set back: they rewind their logs' time, and reinstate lookouts.

use std::collections::BTreeMap;

use model::base::ids::{GroupId, RecordId};
use model::base::limits::{DECISION_VALID_MS, SWEEP_MAX};
use model::base::time::Clock;
use model::cluster::feature::Feature;
use model::cluster::slots::SlotSet;
use model::cluster::time::TimeRecord;
use model::command::later::Later;
use model::command::time::ReinstateLookouts;
use model::records::record::Dataset;
use raft::group::Group;
use raft::outbox::of_the_cluster;
use raft::routing::Share;

use super::{POLL, Result, TimeKeeper, log_time, propose};
use crate::runtime::error::ApiError;

impl TimeKeeper {
    /// The time record, if something may still be dated in the future and this node has applied the last time setting.
    fn set_back(&self) -> Result<Option<TimeRecord>> {
        let own_clock = self.guard().reading();
        Ok(self
            .groups
            .time_record()?
            .filter(|it| it.settings == own_clock.settings && it.may_be_dated_after(own_clock.time)))
    }

    fn is_ahead(&self, group: &Group) -> Result<bool> {
        Ok(log_time(group)?.since(self.guard().now()) > DECISION_VALID_MS)
    }

    /// Runs repeatedly, because a slot move, or a leader that had not yet applied the setting, can put a log ahead
    /// again.
    pub(super) async fn rewind_logs(&self) -> Result<()> {
        if self.set_back()?.is_none() {
            return Ok(());
        }
        let mut outcome = Ok(());
        for group in Vec::from_iter(self.groups.iter()) {
            let may_rewind =
                !matches!(group.id(), GroupId::Audit(_)) && group.machine().level().has(Feature::GuardedTime);
            if may_rewind && group.leads() && self.is_ahead(group)? && self.agreed().await?.is_some() {
                outcome = outcome.and(propose(group, &of_the_cluster(Later::RewindLog(()).into())).await);
            }
        }
        outcome
    }

    /// Reinstates lookouts that expired only because the time was ahead. Each leader scans its group once each time
    /// that cluster time is set, and again if the group's slots change.
    pub(super) async fn keep_reinstating(&self) {
        let mut scanned = BTreeMap::new();
        loop {
            self.groups.pause(POLL).await;
            let (Ok(Some(record)), Ok(routing)) = (self.set_back(), self.groups.routing()) else { continue };
            for share in Vec::from_iter(routing.shares()) {
                let task: (u64, SlotSet) = (record.settings, share.slots());
                if !share.group().leads() || scanned.get(&share.id()) == Some(&task) {
                    continue;
                }
                match Box::pin(self.reinstate(share)).await {
                    Ok(true) => drop(scanned.insert(share.id(), task)),
                    Ok(false) => {}
                    Err(error) => tracing::warn!(group = %share.id(), %error, "reinstating lookouts will be retried"),
                }
            }
        }
    }

    /// Scans a group and reinstates its lookouts. Returns true only if it found none to reinstate, so the caller
    /// repeats the scan until one confirms that none is left.
    async fn reinstate(&self, share: &Share) -> Result<bool> {
        share.group().linearize(super::DEADLINE).await?;
        if self.is_ahead(share.group())? {
            return Ok(false);
        }
        let (mut after, mut is_clean) = (None, true);
        loop {
            let (reader, now) = (share.clone(), self.guard().now());
            let read = move || reader.read(|state| state.records(Dataset::Tecs, after, SWEEP_MAX));
            let page = self.work.run(read).await.ok_or_else(|| ApiError::Internal("a scan panicked".into()))??;
            let expired = page.rows.iter().filter(|record| record.header.life.reinstated(now).is_some());
            let lookouts: Vec<RecordId> = expired.map(|record| record.header.id).collect();
            if !lookouts.is_empty() {
                is_clean = false;
                let (header, payload) = self.event(&[("operation", "reinstate_lookouts".to_string())]);
                let command = ReinstateLookouts { lookouts, event: self.pipeline.draft(header, &payload)? };
                propose(share.group(), &self.envelope(Later::ReinstateLookouts(command))).await?;
            }
            after = page.rows.last().map(|record| record.header.id);
            if !page.cut {
                return Ok(is_clean);
            }
        }
    }
}
