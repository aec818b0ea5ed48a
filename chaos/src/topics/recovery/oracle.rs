//! Recovered: a recovery loses only what its plan said, and nothing that was acknowledged after it. No lane clears a
//! wanted traveller, the other groups and the lanes are served meanwhile, and the group serves again at every node.

use client::{Client, ErrorKind, v1};
use futures_util::future::join_all;
use model::base::ids::RecordId;
use model::cluster::recovery::Plan;
use model::records::record::Dataset;

use super::act::eventually;
use super::ground::{Target, groups_of};
use super::load::{Observed, Served, Writer, Written};
use super::{OLD_QUORUM_WROTE, SERVED, WRITE_LOST};
use crate::clock::EPOCH_MS;
use crate::drive::{STEADY_AFTER_MS, Stage};
use crate::workload::QUERY_DEADLINE;

/// A plan's times are those of nodes, whose clocks are off by less than this.
const SKEW_MS: u64 = 500;
/// Records that are read at once.
const READS_MAX: usize = 16;

/// What happened during the loss and the recovery (the second act; the first act is the usual run).
pub(super) struct RecoveryRecord {
    pub target: Target,
    pub plan: Plan,
    pub lost_ms: u64,
    /// When the operators were told that the group is recovered.
    pub done_ms: u64,
    /// When each fault began and ended.
    pub faults: Vec<(u64, u64)>,
    /// The group's records from the first act, with their versions.
    pub earlier: Vec<(RecordId, u64)>,
    pub observed: Observed,
}

impl RecoveryRecord {
    fn may_be_lost(&self, written: &Written) -> bool {
        let Plan { source, watch, .. } = &self.plan;
        let complete_ms = source.complete_until.0.0.saturating_sub(EPOCH_MS);
        // Two wrong clocks earlier in the run may have pushed the log's time into the future. `complete_ms` then does
        // not show which writes the source has.
        let is_after_source = written.acknowledged_ms + SKEW_MS >= complete_ms || complete_ms > self.done_ms;
        written.is_in_target
            && written.acknowledged_ms < self.done_ms
            && is_after_source
            && !(written.is_lookout && watch.is_mark_reached)
    }

    fn is_steady(&self, call: &Served) -> bool {
        self.faults.iter().all(|(from_ms, to_ms)| call.ended_ms < *from_ms || call.begun_ms >= to_ms + STEADY_AFTER_MS)
    }
}

async fn versions_on(stage: &Stage, node: u64, target: &Target, ids: &[RecordId]) -> Result<Vec<u64>, String> {
    let (groups, mut versions) = (groups_of(stage, node).await?, Vec::new());
    let group = groups.get(target.group).map_err(|error| error.to_string())?;
    for id in ids {
        let record = group.read(|state| state.record(Dataset::Tecs, *id)).map_err(|error| error.to_string())?;
        versions.push(record.map_or(0, |record| record.header.version));
    }
    Ok(versions)
}

/// The records that the first act left in the group. Crossings are left out, because a purge may still be running.
pub(super) async fn earlier_records(stage: &Stage, target: &Target) -> Result<Vec<(RecordId, u64)>, String> {
    let mut ids = Vec::from_iter(stage.first.seen().stored.keys().map(|(id, _)| *id));
    ids.retain(|id| target.slots.contains(id.slot()));
    ids.dedup();
    let versions = versions_on(stage, target.holders.first().copied().unwrap_or(1), target, &ids).await?;
    Ok(ids.into_iter().zip(versions).filter(|(_, version)| *version > 0).collect())
}

pub(super) async fn has_new_voters(stage: &Stage, target: &Target, plan: &Plan) -> Result<(), String> {
    let voters = stage.voters().await.remove(&target.group).unwrap_or_default();
    match voters.len() >= plan.holders.len() && voters.is_disjoint(&target.victims) {
        true => Ok(()),
        false => Err(format!("the voters of {} are {voters:?}, and not {:?}", target.group, plan.holders)),
    }
}

pub(super) async fn judge(stage: &Stage, recovery: &RecoveryRecord) -> Result<(), String> {
    let RecoveryRecord { observed, lost_ms, .. } = recovery;
    if let Some((lookout, at_ms, node)) = observed.cleared.iter().find(|(lookout, ..)| !recovery.may_be_lost(lookout)) {
        return Err(format!("at {at_ms} ms {node} said GO in spite of {lookout:?}"));
    }
    judge_service(stage, recovery)?;
    let surviving = judge_losses(stage, recovery).await?;
    eventually(stage, || has_sound_replicas(stage, recovery)).await?;
    if observed.written.iter().any(|it| it.writer == Writer::Stranded && it.begun_ms > *lost_ms) {
        stage.shared.trace.mark(OLD_QUORUM_WROTE);
    }
    // The last lookout of the old log, and the last of the new one.
    let lookouts = Vec::from_iter(surviving.into_iter().filter(|it| it.is_lookout && it.is_in_target));
    let wanted = [lookouts.iter().rfind(|it| it.begun_ms < *lost_ms), lookouts.last()];
    let mut searches = Vec::new();
    for node in stage.living().await {
        for lookout in wanted.into_iter().flatten() {
            searches.push(is_found(stage, node, lookout));
        }
    }
    join_all(searches).await.into_iter().collect()
}

fn judge_service(stage: &Stage, recovery: &RecoveryRecord) -> Result<(), String> {
    // As in the first act, no call is judged near an automatic move, and the loss triggers a series of them.
    if stage.shared.world.repair_after_ms().is_some() {
        return Ok(());
    }
    // If no surviving copy has the group's last acknowledged lookout change (its watch mark), lookouts may be missing,
    // so lanes must not answer.
    let must_succeed =
        |call: &&Served| recovery.is_steady(call) && (!call.is_lane || recovery.plan.watch.is_mark_reached);
    for Served { is_lane, begun_ms, ended_ms, failure } in recovery.observed.served.iter().filter(must_succeed) {
        if let Some(failure) = failure {
            let what = if *is_lane { "an inspection" } else { "a write to another group" };
            return Err(format!("{what} at {begun_ms} ms failed: {failure}"));
        }
        if *is_lane && *begun_ms > recovery.lost_ms && *ended_ms < recovery.done_ms {
            stage.shared.trace.mark(SERVED);
        }
    }
    Ok(())
}

/// Fails if an acknowledged write is lost that the plan should have kept. Returns the writes that still exist.
async fn judge_losses(stage: &Stage, recovery: &RecoveryRecord) -> Result<Vec<Written>, String> {
    let nodes = (1..=stage.shared.world.nodes).filter(|node| !recovery.target.holders.contains(node)).collect();
    let (client, mut surviving) = (stage.client("agency-0", nodes, QUERY_DEADLINE)?, Vec::new());
    for some in recovery.observed.written.chunks(READS_MAX) {
        let (client, mut reads) = (&client, Vec::new());
        for written in some {
            reads.push(eventually(stage, move || exists(client, written)));
        }
        let found = join_all(reads).await;
        for (written, exists) in some.iter().zip(found) {
            match exists? {
                true => surviving.push(written.clone()),
                false if recovery.may_be_lost(written) => stage.shared.trace.mark(WRITE_LOST),
                false => {
                    let (done_ms, plan) = (recovery.done_ms, recovery.plan.text());
                    return Err(format!("{written:?} is lost; the recovery was done at {done_ms} ms, by\n{plan}"));
                }
            }
        }
    }
    Ok(surviving)
}

async fn exists(client: &Client, Written { id, is_lookout, .. }: &Written) -> Result<bool, String> {
    let read = match is_lookout {
        true => client.get_lookout(v1::GetLookoutRequest { id: id.to_string(), version: 0 }).await.map(drop),
        false => client.get_subject(v1::GetSubjectRequest { id: id.to_string(), version: 0 }).await.map(drop),
    };
    match read {
        Ok(()) => Ok(true),
        Err(error) if error.kind == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(format!("{id} cannot be read: {error}")),
    }
}

/// Each replica has the records of the first act, and the group has delivered its messages.
async fn has_sound_replicas(
    stage: &Stage,
    RecoveryRecord { target, earlier, .. }: &RecoveryRecord,
) -> Result<(), String> {
    let (ids, before): (Vec<RecordId>, Vec<u64>) = earlier.iter().copied().unzip();
    for node in stage.voters().await.remove(&target.group).unwrap_or_default() {
        let after = versions_on(stage, node, target, &ids).await?;
        if let Some(at) = (0..ids.len()).find(|at| after[*at] < before[*at]) {
            return Err(format!("node {node} has version {} of {}, and not {}", after[at], ids[at], before[at]));
        }
        let groups = groups_of(stage, node).await?;
        let waiting = groups.get(target.group).and_then(|group| group.read(|state| state.outbox_length(1)));
        if waiting.map_err(|error| error.to_string())? > 0 {
            return Err(format!("{} does not deliver its outbox", target.group));
        }
    }
    Ok(())
}

/// The node eventually answers a linearizable query, and its first complete answer has the lookout.
async fn is_found(stage: &Stage, node: u64, lookout: &Written) -> Result<(), String> {
    let client = stage.client("officer-0", vec![node], QUERY_DEADLINE)?;
    let hits = eventually(stage, || search(&client, &lookout.name)).await;
    let hits = hits.map_err(|error| format!("node {node} does not serve the recovered group: {error}"))?;
    hits.contains(&lookout.id.to_string()).then_some(()).ok_or_else(|| format!("node {node} misses {lookout:?}"))
}

async fn search(client: &Client, name: &str) -> Result<Vec<String>, String> {
    let request = v1::ScreenRequest { name: name.into(), freshness: "linearizable".into(), ..Default::default() };
    let answer = client.screen(request).await.map_err(|error| error.to_string())?;
    (!answer.partial).then(|| answer.hits.into_iter().map(|hit| hit.id).collect()).ok_or_else(|| "it is partial".into())
}
