//! Schedules the checks of the subscriptions whose shards this node leads.
//!
//! Its position in the change log is kept in memory only. A new leader, and a retry after any failure, checks all rows
//! against all records; the stored results keep a match from being reported twice.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::access::function::Function;
use model::access::grants::Grants;
use model::audit::event::{EventKind, EventPayload, Term};
use model::base::time::UnixMillis;
use model::records::case::Day;
use model::records::source::coverage::ListGap;
use node_core::gate::Admitted;
use node_core::gate::cut::Visibility;
use node_core::records::changes::{ChangeCursor, ChangeLog};
use node_core::records::entries::{Batch, CHANGES_MAX, Collection, Expect, Span};
use node_core::runtime::error::ApiError;
use node_core::screening::changed::ChangedRecords;
use tokio::time::Instant;

use crate::subscriptions::SubscriptionService;
use crate::subscriptions::state::{Address, Edit, Head, SHARDS, heads, part_key};

/// The deadline of one query or write.
pub const DEADLINE: Duration = Duration::from_secs(10);
const INTERVAL: Duration = Duration::from_secs(1);
/// How long one subscription is worked on before the next has its turn.
const TIME_SLICE: Duration = Duration::from_millis(250);
/// How often the access of an idle subscription's owner is looked at.
const REVIEW: Duration = Duration::from_secs(60);
const BACK_OFF_MAX: Duration = Duration::from_secs(300);
/// With more changed records than this, all rows are searched.
const CHANGED_MAX: usize = 256;

/// The rows that a pass screens.
#[derive(Clone)]
pub enum Scope {
    All,
    /// The rows that may match these records, and the number of records.
    Changed(Vec<Arc<ChangedRecords>>, usize),
}

impl Scope {
    fn with(self, other: Option<Self>) -> Self {
        match (self, other) {
            (scope, None) => scope,
            (Self::Changed(records, count), Some(Self::Changed(other, more))) if count + more <= CHANGED_MAX => {
                Self::Changed([records, other].concat(), count + more)
            }
            _ => Self::All,
        }
    }
}

/// What decides matches besides the records: the owner's grants, the version of the matching policies, and the day, so
/// that all rows are checked daily for overrides that have expired.
type Conditions = (Option<Arc<Grants>>, u64, Day);

/// One walk over the parts of a subscription.
struct Pass {
    scope: Scope,
    begun: UnixMillis,
    /// The gap in the lists when the pass began. With a gap, the pass still reports its hits, but does not count as a
    /// full check.
    gap: Option<ListGap>,
    next: u32,
    failure: Option<ApiError>,
}

/// The work on one subscription.
#[derive(Default)]
struct Schedule {
    pass: Option<Pass>,
    /// The scope of the next pass.
    pending: Option<Scope>,
    /// The conditions as last seen, and when.
    conditions: Option<(Conditions, Instant)>,
    /// The gap in the lists as last seen. The change log does not show its end, so it is polled.
    gap: Option<ListGap>,
    /// When it last failed, and how long it waits.
    back_off: Option<(Instant, Duration)>,
}

impl Schedule {
    fn is_due(&self) -> bool {
        let period = if self.gap.is_some() { INTERVAL } else { REVIEW };
        let needs_review = self.conditions.as_ref().is_none_or(|(_, seen)| seen.elapsed() >= period);
        self.back_off.is_none_or(|(failed, wait)| failed.elapsed() >= wait)
            && (self.pass.is_some() || self.pending.is_some() || needs_review)
    }

    /// The wait does not grow while a group is unavailable, or checks would resume long after it returns.
    fn note_outage(&mut self, error: &ApiError) {
        if !error.is_refusal() {
            self.back_off = None;
        }
    }

    fn fail(&mut self) {
        let wait = self.back_off.map_or(INTERVAL, |(_, wait)| BACK_OFF_MAX.min(wait * 2));
        *self = Self { back_off: Some((Instant::now(), wait)), ..Self::default() };
    }
}

struct Shard {
    heads: Collection,
    /// The version of `heads` that was read; 0 while there is none, or another node leads.
    version: u64,
    subscriptions: BTreeMap<Address, (Head, Schedule)>,
}

impl SubscriptionService {
    /// Runs until the node stops.
    pub(crate) async fn keep_subscriptions(self) {
        let work = async {
            let shard = |number| Shard { heads: heads(number), version: 0, subscriptions: BTreeMap::new() };
            let (mut shards, mut cursor) = (Vec::from_iter((0..SHARDS).map(shard)), None);
            let mut is_failing = false;
            loop {
                let round = Box::pin(self.subscription_round(&mut shards, &mut cursor)).await;
                if let (Err(error), false) = (&round, is_failing) {
                    tracing::warn!(%error, "cannot check subscriptions; retrying");
                }
                is_failing = round.is_err();
                match round {
                    Ok(true) => tokio::task::yield_now().await,
                    _ => self.groups.pause(INTERVAL).await,
                }
            }
        };
        self.stopping.run_until_cancelled(work).await;
    }

    /// Gives each subscription that has work one turn. Returns whether a pass is still under way.
    async fn subscription_round(
        &self,
        shards: &mut [Shard],
        cursor: &mut Option<ChangeCursor>,
    ) -> Result<bool, ApiError> {
        for shard in &mut *shards {
            self.read_subscription_shard(shard).await?;
        }
        if shards.iter().all(|shard| shard.subscriptions.is_empty()) {
            *cursor = None;
            return Ok(false);
        }
        let (changed, mut is_busy) = (self.subscription_changes(cursor).await?, false);
        for shard in shards {
            for (head, schedule) in shard.subscriptions.values_mut() {
                if let Some(changed) = changed.clone() {
                    schedule.pending = Some(changed.with(schedule.pending.take()));
                }
                let now = self.gate.now();
                let outcome = if head.is_gone(now) {
                    self.delete_subscription(head.address).await
                } else if head.is_running(now) && schedule.is_due() {
                    let turn = Box::pin(self.subscription_turn(head, schedule)).await;
                    is_busy |= turn.is_ok() && schedule.pass.is_some();
                    let Err(error) = turn else { continue };
                    schedule.fail();
                    self.interrupt_subscription(head, &error).await
                } else {
                    continue;
                };
                if let Err(error) = outcome {
                    tracing::debug!(subscription = %head.address.id, %error, "a subscription will be updated later");
                }
            }
        }
        Ok(is_busy)
    }

    async fn read_subscription_shard(&self, shard: &mut Shard) -> Result<(), ApiError> {
        let entries = &self.entries;
        let version = if entries.leads(shard.heads) { entries.usage(shard.heads).await?.version } else { 0 };
        if version != shard.version {
            let stored = if version == 0 { Vec::new() } else { entries.all(shard.heads, "").await? };
            let mut before = std::mem::take(&mut shard.subscriptions);
            for entry in stored {
                let head: Head = entry.json()?;
                let schedule = before.remove(&head.address).map(|(_, schedule)| schedule).unwrap_or_default();
                shard.subscriptions.insert(head.address, (head, schedule));
            }
            shard.version = version;
        }
        Ok(())
    }

    /// Advances the cursor, and returns the rows that the changes it passed can affect.
    async fn subscription_changes(&self, cursor: &mut Option<ChangeCursor>) -> Result<Option<Scope>, ApiError> {
        let (service, from) = (self.clone(), cursor.clone());
        let read = async move {
            let log = ChangeLog(&service.groups);
            let watched = match &from {
                Some(from) => Some(log.watched(from, CHANGED_MAX).await?),
                None => None,
            };
            let Some(watched) = watched.filter(|it| !it.gap && !it.more) else {
                return Ok::<_, ApiError>((log.head().await?, Some(Scope::All)));
            };
            let count = watched.records.len();
            let changed = ChangedRecords::new(&watched.records, &service.records, &service.tables);
            let scope = changed.map_or(Scope::All, |changed| Scope::Changed(vec![Arc::new(changed)], count));
            Ok((watched.cursor, (count > 0).then_some(scope)))
        };
        let panicked = || ApiError::Internal("reading the change log panicked".into());
        let (next, scope) = self.work.drive(Box::pin(read)).await.ok_or_else(panicked)??;
        *cursor = Some(next);
        Ok(scope)
    }

    async fn subscription_turn(&self, head: &Head, schedule: &mut Schedule) -> Result<(), ApiError> {
        let owner = self.gate.admit_delegated(&head.owner, Function::BatchVetting, DEADLINE);
        let (owner, begun) = (owner.inspect_err(|error| schedule.note_outage(error))?, Instant::now());
        let grants = if let Visibility::Gated { grants, .. } = &owner.visibility { Some(grants.clone()) } else { None };
        let conditions = (grants, self.shards.policies()?.version, Day::of(owner.at));
        let gap = self.searcher.list_gap(&owner)?;
        if schedule.gap != gap || schedule.conditions.as_ref().is_none_or(|(before, _)| *before != conditions) {
            schedule.pending = Some(Scope::All);
        }
        schedule.conditions = Some((conditions, begun));
        schedule.gap.clone_from(&gap);
        let start = |scope| Pass { scope, begun: owner.at, gap, next: 0, failure: None };
        let Some(mut pass) = schedule.pass.take().or_else(|| schedule.pending.take().map(start)) else { return Ok(()) };
        loop {
            if let Err(error) = self.check_subscription_part(&owner, head.address, pass.next, &pass.scope).await {
                self.store.catch_up(None, DEADLINE).await.inspect_err(|error| schedule.note_outage(error))?;
                pass.failure.get_or_insert(error);
            }
            pass.next += 1;
            if pass.next >= head.added.parts {
                break;
            }
            if begun.elapsed() >= TIME_SLICE {
                schedule.pass = Some(pass);
                return Ok(());
            }
        }
        pass.failure.map_or(Ok(()), Err)?;
        if let Some(gap) = pass.gap {
            self.interrupt_subscription(head, &ApiError::Refused(gap.refusal())).await?;
        } else if matches!(pass.scope, Scope::All) {
            self.record_subscription_check(&owner, head, pass.begun).await?;
        }
        schedule.back_off = None;
        Ok(())
    }

    /// Records a full check. Its audit event is the same with and without hits, so it tells an auditor nothing about
    /// hidden records.
    async fn record_subscription_check(
        &self,
        owner: &Admitted,
        head: &Head,
        begun: UnixMillis,
    ) -> Result<(), ApiError> {
        let terms = [("subscription", head.address.id.to_string()), ("rows", head.rows.to_string())];
        let terms = terms.map(|(field, value)| Term { field: field.into(), value }).into();
        let payload = EventPayload { terms, ..owner.payload() };
        let event = self.pipeline.draft(owner.event(EventKind::SubscriptionCheck), &payload)?;
        let edit: &Edit<'_> = &|head, _| {
            (head.progress.checked, head.progress.problem) = (Some(begun), None);
            Ok(())
        };
        self.update_subscription(head.address, Some(event), edit).await
    }

    /// Shows the owner why the rows are not being checked.
    async fn interrupt_subscription(&self, head: &Head, error: &ApiError) -> Result<(), ApiError> {
        let problem = match error.is_refusal() {
            true => error.to_string(),
            false => format!("not all rows could be checked ({}); the check will be repeated", error.code()),
        };
        if head.progress.problem.as_ref() == Some(&problem) {
            return Ok(());
        }
        tracing::warn!(subscription = %head.address.id, %error, "standing vetting is interrupted");
        let edit: &Edit<'_> = &|head, _| {
            head.progress.problem = Some(problem.clone());
            Ok(())
        };
        self.update_subscription(head.address, None, edit).await
    }

    /// Deletes a page of results, and with the last page the head.
    async fn delete_subscription(&self, address: Address) -> Result<(), ApiError> {
        let Some(head) = self.entries.get(address.heads(), &address.key()).await? else { return Ok(()) };
        let page = self.entries.list(address.results(), Span::new("", CHANGES_MAX - 2)).await?;
        let mut batch = Batch::default();
        // Rows expire by the log's time, so one wrong clock cannot delete a running subscription.
        batch.check(address.rows(), &part_key(0), Expect::Absent);
        page.rows.iter().for_each(|entry| batch.delete(address.results(), &entry.key, Expect::Any));
        match page.cut {
            true => batch.check(address.heads(), &head.key, Expect::Version(head.version)),
            false => batch.delete(address.heads(), &head.key, Expect::Version(head.version)),
        }
        self.entries.write(batch, None, DEADLINE).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_grows_with_refusals_but_not_with_an_outage() {
        let mut schedule = Schedule::default();
        let waits = [ApiError::NotAUser, ApiError::NotAUser, ApiError::Deadline, ApiError::Deadline].map(|error| {
            schedule.note_outage(&error);
            schedule.fail();
            schedule.back_off.map(|(_, wait)| wait)
        });
        assert_eq!(waits, [1, 2, 1, 1].map(|intervals| Some(INTERVAL * intervals)));
    }
}
