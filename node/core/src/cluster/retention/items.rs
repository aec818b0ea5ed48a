//! Once a day, the directory's leader deletes the dead letters and batch jobs that are past their term and not held.
//! A letter that is marked for replay stays too. Quarantined messages expire by themselves, unless they were ever held.

use std::collections::BTreeSet;

use model::audit::event::EventKind;
use model::base::ids::RecordId;
use model::base::limits::PAGE_MAX;
use model::cluster::feature::Feature;
use model::command::later::Later;
use model::command::retention::items::{ExpireItem, Item, ItemKind};
use model::records::case::Day;
use model::records::job::owner_of;
use model::storage::Slotted;
use model::storage::tables::{ACCOUNT_RETENTION, JOBS, PROFILES};
use raft::routing::Share;

use super::{DEADLINE, Result, RetentionWorker, paced, propose};
use crate::records::entries::queues::{Queue, expiry_notice};
use crate::records::entries::{Batch, Expect};
use crate::runtime::queries::queries;

const NOTICE_KEY: &str = "first-due";
const NOTICE_MS: u64 = 14 * 86_400_000;

/// A job's owner and id.
type JobId = (RecordId, RecordId);

queries! {
    /// The jobs of one page that are due, and where the next page starts.
    heavy JobsDue { on: Day, after: Option<JobId> } -> (Vec<JobId>, Option<JobId>) = |state, _| {
        let jobs = JOBS.scan(state.0).after(after.map(|(owner, job)| (Slotted(owner), job)));
        let page = jobs.page_of(PAGE_MAX, |(Slotted(owner), id), job| ((owner, id), job.updated))?;
        let next = page.rows.last().filter(|_| page.cut).map(|(id, _)| *id);
        let due = page.rows.into_iter().filter(|(_, updated)| ItemKind::Job.is_due(*updated, *on));
        Ok((due.map(|(id, _)| id).collect(), next))
    };
}

impl RetentionWorker {
    /// Deletes the items that are due today. `checked` is the last day for which this node has done so. A failure in
    /// one queue or group does not hold up the others.
    pub(super) async fn expire_items(&self, checked: &mut Option<Day>) -> Result<()> {
        let (on, mut outcome) = (self.today(), Ok(()));
        if *checked == Some(on)
            || !self.directory.leads()
            || !self.level().has(Feature::ItemRetention)
            || self.is_held()?
        {
            return Ok(());
        }
        let Ok(routing) = self.groups.routing() else { return Ok(()) };
        for queue in self.directory.read(|state| Queue::all(state.0))? {
            outcome = outcome.and(self.expire_queue(&queue, on).await);
        }
        for share in Vec::from_iter(routing.shares()) {
            outcome = outcome.and(self.expire_jobs(share, on).await);
        }
        outcome.map(|()| *checked = Some(on))
    }

    async fn expire_queue(&self, queue: &Queue, on: Day) -> Result<()> {
        let (heads, kind) = (queue.heads(), queue.kind());
        let mut exempt_keys = self.entries.held(heads).await?;
        if let Some(replays) = queue.replays() {
            exempt_keys.extend(self.entries.all(replays, "").await?.into_iter().map(|mark| mark.key));
        }
        for head in self.entries.all(heads, "").await? {
            if head.expires.is_none() && kind.is_due(head.updated, on) && !exempt_keys.contains(&head.key) {
                if !self.may_expire(kind).await? {
                    break;
                }
                let share = self.groups.routing()?.holder(heads.id.slot())?.clone();
                self.expire(&share, Item::Entries((kind, queue.entries(&head)?)), kind, queue.name(&head.key)).await?;
            }
        }
        Ok(())
    }

    async fn expire_jobs(&self, share: &Share, on: Day) -> Result<()> {
        let mut after = None;
        loop {
            let (due, next) = share.query(&JobsDue { on, after }).await?;
            if !due.is_empty() {
                let held = self.held_owners().await?;
                for (owner, job) in due {
                    if !held.contains(&owner) && self.may_expire(ItemKind::Job).await? {
                        self.expire(share, Item::Job((owner, job)), ItemKind::Job, job.to_string()).await?;
                    }
                }
            }
            if next.is_none() {
                return Ok(());
            }
            after = next;
        }
    }

    /// Dead letters and jobs had no term before feature level 13. So the first that falls due starts a notice period
    /// (`NOTICE_MS`) in which none is deleted, so that legal holds can be placed.
    async fn may_expire(&self, kind: ItemKind) -> Result<bool> {
        if matches!(kind, ItemKind::Quarantine) {
            return Ok(true);
        }
        if let Some(notice) = self.entries.get(expiry_notice(), NOTICE_KEY).await? {
            return Ok(self.groups.router().clock().now().since(notice.updated) >= NOTICE_MS);
        }
        let mut batch = Batch::default();
        batch.put(expiry_notice(), NOTICE_KEY, Expect::Absent, b"{}".to_vec(), None);
        self.entries.write(batch, None, DEADLINE).await?;
        tracing::warn!(event = "retention", "dead letters and batch jobs past their term will be deleted in 14 days");
        Ok(false)
    }

    /// The owners of jobs whose account is under a legal hold or an internal investigation.
    async fn held_owners(&self) -> Result<BTreeSet<RecordId>> {
        self.directory.linearize(DEADLINE).await?;
        let directory = self.directory.clone();
        let scan = self.scan(async move {
            let mut held = BTreeSet::new();
            directory.read(|state| {
                ACCOUNT_RETENTION.scan(state.0).each(|user, row| {
                    held.extend((!row.holds.holds.is_empty()).then(|| owner_of(&user)));
                    true
                })?;
                PROFILES.scan(state.0).each(|user, account| {
                    held.extend(account.standing.opr_hold.then(|| owner_of(&user)));
                    true
                })
            })?;
            Ok(held)
        });
        scan.await
    }

    async fn expire(&self, share: &Share, item: Item, kind: ItemKind, id: String) -> Result<()> {
        let kind = match kind {
            ItemKind::Quarantine => EventKind::ManifestQuarantine,
            ItemKind::DeadLetter => EventKind::DeadLetter,
            ItemKind::Job => EventKind::JobWrite,
        };
        let event = self.event(kind, &[("action", "expire".into()), ("id", id)])?;
        paced(propose(share.group(), Later::ExpireItem(Box::new(ExpireItem { item, event })).into())).await
    }
}
