//! Rebuilds a lost group on the node that the recovery plan names. The node loads the source (a replica or a backup),
//! adds newer data from mirrors and the retention ledger, makes the group consistent with the others, and starts it.

use std::sync::Arc;
use std::time::Duration;

use model::base::ids::NodeId;
use model::base::known_bugs::injected;
use model::cluster::backup::{Digest, Mark};
use model::cluster::recovery::{Ledger, Recovery, Source, Survey};
use model::cluster::scale::Moved;
use model::cluster::slots::SlotSet;
use model::command::recovery::rebuild::{carry, owned, replay_ledger, resume};
use model::storage::ledger::LedgerEntry;
use raft::group::Group;
use raft::groups::Reseed;
use tokio::time::{Instant, sleep_until};

use super::peers::{Request, WatchPage};
use super::plan::refuse_moved;
use super::{PAUSE, Recoverer, unfit};
use crate::runtime::env::BoxFuture;
use crate::runtime::error::Result;

/// The longest pause between two attempts.
const RETRY_MAX: Duration = Duration::from_secs(15);

/// What earlier attempts have done.
struct Done {
    /// The time from which no node relies on the old log, because all leases have expired.
    fenced_at: Instant,
    has_source: bool,
    /// The log position of the lookouts (the watch set) that were copied from another node.
    carried: Option<Mark>,
}

fn require_current(group: &Group, recovery: &Recovery) -> Result<()> {
    if group.log_start() == recovery.first { Ok(()) } else { Err(unfit("another recovery has replaced this one")) }
}

impl Recoverer {
    /// Returns once the group runs here, or another recovery has replaced this one.
    pub(super) async fn rebuild(&self, group: &Group, recovery: &Recovery) -> Result<()> {
        let Some(reseed) = self.groups.reseed(group, recovery.first).await? else { return Ok(()) };
        let mut done = Done { fenced_at: Instant::now() + group.fence_time(), has_source: false, carried: None };
        let (reseed, mut pause) = (Arc::new(reseed), PAUSE);
        while group.log_start() == recovery.first {
            match self.attempt(group, recovery, &reseed, &mut done).await {
                Err(error) if reseed.applied().is_none_or(|at| at.index < recovery.first) => {
                    self.note(group.id(), error)
                }
                ended => return ended,
            }
            tokio::time::sleep(pause).await;
            pause = RETRY_MAX.min(pause * 2);
        }
        Ok(reseed.give_up().await?)
    }

    async fn attempt(&self, group: &Group, recovery: &Recovery, reseed: &Arc<Reseed>, done: &mut Done) -> Result<()> {
        let (id, plan) = (group.id(), &recovery.plan);
        if !done.has_source {
            self.load(group, &plan.source, reseed).await?;
            done.has_source = true;
        }
        let source_end = reseed.applied().filter(|source_end| *source_end >= plan.source.last);
        let source_end =
            source_end.ok_or_else(|| unfit("the source ends before the entry that the plan names; make a new plan"))?;
        // Wait for the leases to expire before reading the other groups. Until then the old log can still accept their
        // messages, which they would then drop as delivered.
        if Instant::now() < done.fenced_at {
            self.note(id, "waiting until the leases of unreachable nodes have expired");
            sleep_until(done.fenced_at).await;
        }
        let others = self.cut_off_old_log(recovery).await?;
        require_current(group, recovery)?;

        // Any copy that reaches the plan's position is enough, so no particular node is needed.
        let survey = self.survey(group).await?;
        let ahead = survey.best_watch_set().filter(|(_, at)| *at > source_end || at.index > source_end.index);
        if ahead.map_or(source_end, |(_, at)| at.max(source_end)) < plan.watch.last {
            let (node, index) = (plan.watch.node, plan.watch.last.index);
            return Err(unfit(format!("waiting for a node with the lookouts of entry {index}, such as node {node}")));
        }
        let moved = reseed.read(|state| state.moved())?;
        let newest: Moved = match ahead {
            Some((node, _)) => self.ask(group, node, Request::Slots).await?,
            None => moved.clone(),
        };
        let holdings = self.holdings_with(id, moved)?;
        refuse_moved(&holdings, id, source_end.index, &newest)?;
        let slots = owned(&holdings, id);
        if let Some((node, at)) = ahead.filter(|(_, at)| Some(*at) > done.carried && !injected("mirrors-not-carried")) {
            self.note(id, format!("copying the lookouts of entry {} from node {node}", at.index));
            self.carry_over(group, node, at, reseed, slots).await?;
            done.carried = Some(at);
        }
        if let Some(ledger) = &plan.ledger {
            self.replay(group, ledger, &survey, reseed, slots).await?;
        }

        let (around, first) = (self.surroundings(id, holdings, others).await?, recovery.first);
        // Do not start the log if another recovery has replaced this one: that recovery would mistake it for the newest
        // copy.
        require_current(group, recovery)?;
        reseed.start(recovery.ordered, move |view| resume(view, id, first, &around)).await?;
        self.note(id, format!("the group was rebuilt from entry {}, and starts again at {first}", source_end.index));
        Ok(())
    }

    async fn load(&self, group: &Group, source: &Source, reseed: &Reseed) -> Result<()> {
        let Some(backup) = &source.backup else {
            self.note(group.id(), "applying the rest of the replica's log");
            return Ok(reseed.apply_own_log().await?);
        };
        let found = self.planned_backup(backup.clone()).await?;
        self.note(group.id(), format!("loading {} from {}", backup.name, backup.place));
        let (work, archive, name) = (self.work, found.archive, found.name);
        let open = move |object: Digest| -> BoxFuture<'static, Result<Vec<u8>, String>> {
            let (archive, name) = (archive.clone(), name.clone());
            let read = move || archive.get(&name, object).map_err(|error| error.to_string());
            Box::pin(async move { work.run(read).await.unwrap_or_else(|| Err("reading a backup panicked".into())) })
        };
        Ok(reseed.load(&found.chain, &open).await?)
    }

    async fn carry_over(
        &self,
        group: &Group,
        node: NodeId,
        at: Mark,
        reseed: &Arc<Reseed>,
        slots: SlotSet,
    ) -> Result<()> {
        let mut next = Some(Vec::new());
        while let Some(from) = next {
            let (position, rows, rest): WatchPage = self.ask(group, node, Request::Watch(from.clone())).await?;
            if position != Some(at) {
                return Err(unfit(format!("the copy on node {node} changed while it was read")));
            }
            let reseed = reseed.clone();
            next = rest.clone();
            self.run_blocking(
                move || Ok(reseed.write(|view| carry(view, &slots, (&from[..], rest.as_deref()), rows))?),
            )
            .await?;
        }
        Ok(())
    }

    /// Applies the entries of the retention ledger that the source lacks, from the first node that has them.
    async fn replay(
        &self,
        group: &Group,
        ledger: &Ledger,
        survey: &Survey,
        reseed: &Arc<Reseed>,
        slots: SlotSet,
    ) -> Result<()> {
        let (id, before) = (group.id(), reseed.read(|state| state.ledger_length())?);
        let mut readers = Vec::from_iter(survey.0.iter().filter(|(_, it)| !it.is_port).map(|(node, _)| (*node, None)));
        readers.push((ledger.node, ledger.place.clone()));
        let mut after = before;
        while after < ledger.entries {
            let Some((node, place)) = readers.last().cloned() else {
                return Err(unfit(format!("waiting for the retention ledger, which node {} could read", ledger.node)));
            };
            let entries = self.ask::<Vec<LedgerEntry>>(group, node, Request::Ledger { place, after }).await;
            let entries = entries.inspect_err(|error| self.note(id, error)).unwrap_or_default();
            if entries.is_empty() {
                readers.pop();
            }
            after += entries.len() as u64;
            let reseed = reseed.clone();
            self.run_blocking(move || {
                for entry in &entries {
                    reseed.write(|view| replay_ledger(view, id, &slots, entry))?;
                }
                Ok(())
            })
            .await?;
        }
        if after > before {
            self.note(id, format!("{} entries of the retention ledger were applied again", after - before));
            reseed.compact().await?;
        }
        Ok(())
    }
}
