//! A records group's part in a purge: its leader reads the expiry index from the stored cursor, a page at a time.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::base::ids::{GroupId, RecordId, SlotId};
use model::cluster::feature::Feature;
use model::cluster::slots::SlotSet;
use model::command::later::Later;
use model::command::retention::progress::{AdvancePurge, Reached, Refile, Work};
use model::records::record::{Dataset, RecordKind, RecordState};
use model::records::retention::{Basis, Class, Purge, Schedule};
use model::storage::Slotted;
use model::storage::expiry::{Filed, Reach, Section};
use model::storage::purges::{Pass, PurgeProgress, Track};
use model::storage::tables::TOMBSTONES;
use raft::routing::{Routing, Share};

use super::findings::{BATCH, Findings, PAGE};
use super::{DEADLINE, IDLE, POLL, Result, RetentionWorker, paced, propose};
use crate::records::handover::Handover;
use crate::records::survey::{Parent, Status};
use crate::records::survey_reads::{FiledPage, SurveyFiled, Surveyed};

/// What a group still has to do in the current pass.
struct Task {
    purge: Purge,
    schedule: Schedule,
    routing: Arc<Routing>,
    share: Share,
    progress: PurgeProgress,
    /// The slots that can be processed now: unfinished, not being transferred, and fully indexed.
    slots: SlotSet,
}

type Refiled = Vec<(Dataset, RecordId, Refile)>;

impl RetentionWorker {
    /// Advances the purge by one page in each group that this node leads.
    pub(super) async fn purge_groups(&self, track: Track) -> Result<Duration> {
        if !self.level().has(Feature::PurgesByGroup)
            || self.directory.read(|state| state.running_purge(track))?.is_none()
        {
            return Ok(IDLE);
        }
        let mut pages = Vec::new();
        for share in self.groups.routing()?.shares().filter(|share| share.group().leads()) {
            pages.push(self.purge_page(track, share.id()));
        }
        let advanced = join_all(pages).await.into_iter().collect::<Result<Vec<bool>>>()?;
        Ok(if advanced.contains(&true) { Duration::ZERO } else { POLL })
    }

    fn task(&self, track: Track, group: GroupId) -> Result<Option<Task>> {
        let order = self.directory.read(|state| match state.running_purge(track)? {
            Some(purge) => Ok(Some((state.purge_stage(purge.number)?.pass, state.schedule()?, purge))),
            None => Ok(None),
        })?;
        let routing = self.groups.routing()?;
        let Some(((pass, schedule, purge), share)) = order.zip(routing.share(group).cloned()) else { return Ok(None) };
        if pass == Pass::Closed {
            return Ok(None);
        }
        let (progress, unindexed) = share
            .read(|state| Ok((state.purge_progress(track, purge.number, pass)?, state.unindexed(share.slots())?)))?;
        let Some(progress) = progress else { return Ok(None) };
        let is_open = |slot: &SlotId| {
            !progress.done.contains(*slot) && !unindexed.contains(*slot) && routing.taker(*slot) == Some(group)
        };
        let slots: SlotSet = share.slots().iter().filter(is_open).collect();
        Ok((!slots.is_empty()).then_some(Task { purge, schedule, routing, share, progress, slots }))
    }

    /// Returns whether the group had anything to do.
    async fn purge_page(&self, track: Track, group: GroupId) -> Result<bool> {
        if self.task(track, group)?.is_none() {
            return Ok(false);
        }
        // Bring the directory's purge order up to date first, so that the group's state includes every record that
        // predates it.
        self.directory.linearize(DEADLINE).await?;
        self.groups.get(group)?.linearize(DEADLINE).await?;
        let Some(task) = self.task(track, group)? else { return Ok(false) };
        let (work, reached) = self.plan_page(&task).await?;
        let (PurgeProgress { purge, stage, steps, .. }, count) = (task.progress, work.len());
        for (step, work) in work.into_iter().enumerate() {
            let (follows, reached) = (steps + step as u64, (step + 1 == count).then_some(reached));
            let command = AdvancePurge { track, purge, pass: stage.pass, follows, work, reached };
            paced(propose(task.share.group(), Later::AdvancePurge(Box::new(command)).into())).await?;
        }
        if reached.after.is_none() {
            tracing::info!(event = "retention", %group, purge, pass = %stage.pass, "a group has ended a pass");
        }
        Ok(true)
    }

    /// The handover whose records a purge deletes, unless it has expired, was lost or is no longer current.
    async fn handover_of(&self, purge: &Purge) -> Result<Option<Handover>> {
        self.entries.catch_up(Handover::collection(), DEADLINE).await?;
        let entry = self.entries.get(Handover::collection(), &Handover::order_key(purge.request)).await?;
        let Some(entry) = entry else { return Ok(None) };
        let handover: Handover = entry.json()?;
        Ok(handover.is_current(&self.groups)?.then_some(handover))
    }

    /// Reads the next page and re-encrypts what it must. Returns at least one step, and where the last leaves the cursor.
    async fn plan_page(&self, task: &Task) -> Result<(Vec<Work>, Reached)> {
        let Task { purge, schedule, routing, share, progress, slots } = task;
        let is_first_pass = progress.stage.pass == Pass::Records;
        let is_of_handover = is_first_pass && purge.scope.is_handover() && !purge.stopped;
        let handover = if is_of_handover { Box::pin(self.handover_of(purge)).await? } else { None };
        let incomplete = is_of_handover && handover.is_none();
        if is_first_pass && (purge.stopped || incomplete) {
            // The next pass waits for this step, so no record is purged after that pass has read its links.
            return Ok((vec![Work::Refile(Vec::new())], Reached { completes: *slots, after: None, incomplete }));
        }
        let (schedule, scope) = match &handover {
            Some(handover) => (Handover::schedule(), handover.scope(purge.scope.on)),
            None => (schedule.clone(), purge.scope.clone()),
        };
        let reach = if is_first_pass { Reach::of(&schedule, &scope) } else { Reach::dependents() };
        // The cursor applies only if it is in the lowest open slot. If a lower slot has moved here since, that slot is
        // processed first, and the cursor's slot is later read again from its start.
        let after = progress.after.filter(|after| slots.iter().next() == Some(after.id.slot()));
        let (reader, query) = (share.clone(), SurveyFiled { among: *slots, reach, after, limit: PAGE });
        let page: FiledPage = self.scan(async move { Ok(reader.query(&query).await?) }).await?;
        let after = page.rows.last().filter(|_| page.cut).map(|(filed, _)| *filed);
        let completes = slots.iter().filter(|slot| after.is_none_or(|after| *slot < after.id.slot())).collect();
        let (filed, rows): (Vec<Filed>, Vec<Surveyed>) =
            page.rows.into_iter().filter_map(|(filed, row)| Some((filed, row?))).unzip();

        // Only crossings, links and handed-over records depend on records of other groups.
        let looks_elsewhere = (is_of_handover && !rows.is_empty())
            || rows.iter().any(|it| matches!(it.record.header.kind, RecordKind::Crossing | RecordKind::Link));
        let routing = if looks_elsewhere { self.groups.linearize(DEADLINE).await? } else { routing.clone() };
        let (mut findings, reader) = (self.findings(routing, schedule, scope), share.clone());
        let scan = self.scan(async move {
            let refiled = match &handover {
                Some(handover) => {
                    findings.take_handed_over(handover, rows).await?;
                    reopened(&findings, &reader)?
                }
                None if is_first_pass => take_records(&mut findings, &reader, &filed, &rows).await?,
                None => take_dependents(&mut findings, &reader, &rows).await?,
            };
            Ok((refiled, findings))
        });
        let (refiled, findings): (Refiled, Findings) = scan.await?;
        self.rekey(&findings).await?;

        // Attachments are re-indexed before their record is purged, so an interruption cannot orphan them.
        let mut work = Vec::from_iter(refiled.chunks(BATCH).map(|rows| Work::Refile(rows.to_vec())));
        work.extend(self.batches(purge.number, &findings)?.into_iter().map(|(_, batch)| Work::Purge(Box::new(batch))));
        if work.is_empty() {
            work.push(Work::Refile(Vec::new()));
        }
        Ok((work, Reached { completes, after, incomplete: findings.incomplete }))
    }
}

/// Runs [`Findings::take_records`], and returns the changes to the expiry index: for crossings that are kept beyond the
/// shorter term for residents, and for the attachments of the records to purge.
async fn take_records(findings: &mut Findings, share: &Share, filed: &[Filed], rows: &[Surveyed]) -> Result<Refiled> {
    let (assessed, mut refiled) = (findings.take_records(rows).await?, Refiled::new());
    let survey = &findings.survey;
    for ((filed, row), assessment) in filed.iter().zip(rows).zip(assessed) {
        let (header, resident) = (&row.record.header, Basis { class: Class::CrossingResident, from: filed.day });
        let has_longer_term =
            assessment.is_some_and(|it| it.status == Status::WithinTerm && it.basis.class == Class::CrossingOther);
        if has_longer_term
            && filed.section == Section::Crossing
            && survey.schedule.due(resident, &header.owner) <= survey.on
        {
            refiled.push((header.dataset, header.id, Refile::Lengthen(header.version)));
        }
    }
    refiled.extend(reopened(findings, share)?);
    Ok(refiled)
}

/// The changes that return the attachments of the records to purge to the expiry index.
fn reopened(findings: &Findings, share: &Share) -> Result<Refiled> {
    let mut refiled = Refiled::new();
    share.read(|state| {
        for token in findings.candidates().flat_map(|id| findings.survey.records.attachment_tokens(id)) {
            let attachments = state.with_token(token, usize::MAX)?;
            refiled.extend(attachments.into_iter().map(|(dataset, id)| (dataset, id, Refile::Reopen(()))));
        }
        Ok(())
    })?;
    Ok(refiled)
}

/// Runs [`Findings::take_dependents`], and returns the attachments that need no row in the expiry index, because a
/// purge of their record will find them.
async fn take_dependents(findings: &mut Findings, share: &Share, rows: &[Surveyed]) -> Result<Refiled> {
    let (parents, mut refiled) = (findings.take_dependents(rows).await?, Refiled::new());
    let records = &findings.survey.records;
    for (Surveyed { record, .. }, parent) in rows.iter().zip(parents) {
        let header = &record.header;
        if !matches!(parent, Some(Parent::Kept(_)))
            || header.kind == RecordKind::Link
            || header.state != RecordState::Active
        {
            continue;
        }
        for parent in records.parents(record)? {
            let is_found = records.attachment_tokens(parent).iter().any(|token| header.tokens.contains(token));
            // With a tombstone, the attachment may belong to an earlier record of that id.
            if is_found && share.read(|state| TOMBSTONES.get(state.0, &Slotted(parent)))?.is_none() {
                refiled.push((header.dataset, header.id, Refile::Settle(header.version)));
            }
        }
    }
    Ok(refiled)
}
