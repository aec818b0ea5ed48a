//! Manifests have a maximum term, so the cluster orders their purge itself on each day on which one is due.

use model::audit::event::EventKind;
use model::command::Command;
use model::command::retention::order::StartManifestPurge;
use model::records::case::Day;
use model::records::record::Dataset;
use model::storage::tables::RECORDS;

use super::{DEADLINE, Result, RetentionWorker, propose};
use crate::records::survey::{Cursor, START, Status, Survey};
use crate::runtime::queries::queries;

/// Before the first manifest.
pub(super) const FIRST: Cursor = (Dataset::Apis, START.1);
const PAGE: usize = 256;
/// The day has then begun on a majority of clocks.
const AFTER_MIDNIGHT_MS: u64 = 60_000;

queries! {
    light DatasetHasRecords { dataset: Dataset } -> bool = |state, _|
        Ok(RECORDS.under(state.0, &(*dataset,)).count(1)? > 0);
}

impl RetentionWorker {
    /// `checked` is the last day that this node has dealt with.
    pub(super) async fn order_manifest_purge(&self, checked: &mut Option<Day>) -> Result<()> {
        let on = Day::of(self.groups.router().clock().now().before(AFTER_MIDNIGHT_MS));
        if *checked == Some(on) || !self.directory.leads() || !self.has_manifests().await? {
            return Ok(());
        }
        if self.is_a_manifest_due(on).await? {
            let event = self.event(EventKind::PurgeOrder, &[("on", on.to_string()), ("classes", "manifest".into())])?;
            let order = StartManifestPurge { on, by: self.events.2.user.clone(), event };
            propose(&self.directory, Command::StartManifestPurge(order)).await?;
        }
        *checked = Some(on);
        Ok(())
    }

    async fn has_manifests(&self) -> Result<bool> {
        for group in self.records_groups()? {
            if group.query(&DatasetHasRecords { dataset: FIRST.0 }).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn is_a_manifest_due(&self, on: Day) -> Result<bool> {
        let (routing, schedule) = (self.groups.linearize(DEADLINE).await?, self.directory.read(|it| it.schedule())?);
        let survey = Survey { routing, records: self.records.clone(), schedule, on };
        let (mut next, mut is_due) = (Some(FIRST), false);
        while let Some(from) = next.filter(|next| !is_due && next.0 == FIRST.0) {
            let survey = survey.clone();
            let page = self.scan(async move {
                let (mut rows, next) = survey.page(from, PAGE).await?;
                rows.retain(|row| row.record.header.dataset == FIRST.0);
                let assessed = survey.assess(&rows, &|_| true).await?;
                Ok((next, assessed.iter().flatten().any(|it| it.status == Status::Due)))
            });
            (next, is_due) = page.await?;
        }
        Ok(is_due)
    }
}
