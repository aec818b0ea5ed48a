//! The recovery scenario, which follows the usual run: a records group loses its replicas, and operators recover it.

use std::time::Duration;

use client::{Client, ErrorKind, v1};
use futures_util::future::join;
use model::base::ids::GroupId;
use model::cluster::recovery::{Plan, SignedPlan};

use super::ground::{self, Target, groups_of};
use super::load::Load;
use super::oracle::{self, RecoveryRecord};
use super::{ALL_LOST, CARRIED, FROM_BACKUP, FROM_SURVIVOR, Loss, RETURNED, STREAM, location};
use crate::disk::Left;
use crate::drive::{Stage, retry};
use crate::event;
use crate::fault::Kind;
use crate::people::MAINTENANCE;
use crate::rng::Rng;
use crate::workload::CALL_DEADLINE;

/// The longest wait for anything but the recovery itself.
const STEP_MS: u64 = 30_000;
/// The recovery is done within this time.
const RECOVERY_MS: u64 = 90_000;
/// A fault duration longer than the whole scenario, so that the fault lasts until it is healed explicitly.
const UNTIL_HEALED_MS: u64 = 600_000;
const DOWN_MS: u64 = 500;

pub(super) async fn pause(ms: u64) {
    tokio::time::sleep(Duration::from_millis(ms)).await;
}

pub(super) async fn eventually<T, F>(stage: &Stage, attempt: impl Fn() -> F) -> Result<T, String>
where
    F: Future<Output = Result<T, String>>,
{
    let end_ms = stage.shared.trace.now_ms() + STEP_MS;
    retry(Duration::from_millis(100), || stage.shared.trace.now_ms() >= end_ms, attempt).await
}

async fn has_written(load: &Load, is_lookout: bool, since_ms: u64) -> Result<(), String> {
    let what = if is_lookout { "lookout" } else { "subject record" };
    load.has_written(is_lookout, since_ms).then_some(()).ok_or_else(|| format!("the group acknowledges no {what}"))
}

pub(super) async fn play(stage: Stage) -> Result<(), String> {
    let (stage, world, trace) = (&stage, &stage.shared.world, &stage.shared.trace);
    let (loss, mut rng) = (Loss::of(world), Rng::new(world.seed, STREAM + 1));
    let Some(target) = ground::choose(stage, loss, &mut rng).await? else {
        trace.mark("recovery: no group could be lost alone");
        return Ok(());
    };
    event!(trace, "recovery of {} on {:?} without {:?}: {loss:?}", target.group, target.holders, target.victims);
    let earlier = oracle::earlier_records(stage, &target).await?;
    if loss.is_total {
        let applied = applied_on(stage, &target).await?;
        eventually(stage, || is_backed_up(stage, &target, applied)).await?;
    }
    let load = Load::start(stage, &target, loss)?;
    pause(2_000).await;

    let begun_ms = trace.now_ms();
    lose(stage, &target, loss, &load, rng.between(0, 400)).await?;
    let lost_ms = trace.now_ms();
    // The other groups elect their leaders first.
    pause(2_000).await;
    let (plan, crash_ms) = recover(stage, &target, loss, rng.between(0, 8_000)).await?;
    let done_ms = trace.now_ms();
    trace.mark(if plan.source.backup.is_some() { FROM_BACKUP } else { FROM_SURVIVOR });
    for (mark, is_reached) in [(ALL_LOST, loss.is_total), (CARRIED, plan.watch.last > plan.source.last)] {
        if is_reached {
            trace.mark(mark);
        }
    }
    for is_lookout in [true, false] {
        eventually(stage, || has_written(&load, is_lookout, done_ms)).await?;
    }
    eventually(stage, || oracle::has_new_voters(stage, &target, &plan)).await?;

    let mut faults = vec![(begun_ms, lost_ms)];
    faults.extend(crash_ms.map(|at_ms| (at_ms, at_ms + DOWN_MS)));
    if loss.is_cut_off {
        // Wait until a write was sent to the cut-off replicas after the recovery. They must not acknowledge it.
        while !load.has_tried_stranded(done_ms) {
            pause(100).await;
        }
        faults.push((trace.now_ms(), trace.now_ms()));
        stage.heal().await;
        pause(2_000).await;
    }
    let observed = load.stop();
    oracle::judge(stage, &RecoveryRecord { target, plan, lost_ms, done_ms, faults, earlier, observed }).await?;
    if loss.is_cut_off {
        trace.mark(RETURNED);
    }
    Ok(())
}

async fn applied_on(stage: &Stage, target: &Target) -> Result<u64, String> {
    let groups = groups_of(stage, target.holders.first().copied().unwrap_or(1)).await?;
    Ok(groups.get(target.group).map_err(|error| error.to_string())?.status().applied)
}

async fn is_backed_up(stage: &Stage, target: &Target, index: u64) -> Result<(), String> {
    for node in &target.victims {
        if groups_of(stage, *node).await?.get(target.group).is_ok_and(|group| group.backup_end() >= index) {
            return Ok(());
        }
    }
    Err(format!("no backup of {} reaches entry {index}", target.group))
}

/// Isolates the surviving replica so that it misses a new lookout, and gives the mirrors `lag_ms` to receive that
/// lookout. Then destroys or cuts off the other replicas.
async fn lose(stage: &Stage, target: &Target, loss: Loss, load: &Load, lag_ms: u64) -> Result<(), String> {
    let survivors = Vec::from_iter(target.holders.difference(&target.victims).copied());
    if !survivors.is_empty() {
        stage.fault(Kind::Isolate { nodes: survivors, for_ms: UNTIL_HEALED_MS }).await;
    }
    let since_ms = stage.shared.trace.now_ms() + 10;
    eventually(stage, || has_written(load, true, since_ms)).await?;
    pause(lag_ms).await;
    stage.heal().await;
    let victims = Vec::from_iter(target.victims.iter().copied());
    if loss.is_cut_off {
        stage.fault(Kind::Split { nodes: victims, for_ms: UNTIL_HEALED_MS }).await;
    } else {
        for node in victims {
            stage.fault(Kind::LoseNode { node }).await;
        }
    }
    Ok(())
}

/// Plans and applies the recovery. Returns the plan that was carried out, and when the node that rebuilds the group was
/// crashed, if it was.
async fn recover(
    stage: &Stage,
    target: &Target,
    loss: Loss,
    crash_after_ms: u64,
) -> Result<(Plan, Option<u64>), String> {
    let (world, trace) = (&stage.shared.world, &stage.shared.trace);
    let cores = Vec::from_iter((1..=world.nodes).filter(|it| !world.is_port(*it) && !target.holders.contains(it)));
    let (witness, end_ms) = (cores.first().copied().unwrap_or(1), trace.now_ms() + RECOVERY_MS);
    let client = stage.client(MAINTENANCE, cores, CALL_DEADLINE)?;
    let from = target.victims.iter().copied().filter(|_| loss.names_backups && world.backed_up).map(location).collect();
    let request = v1::PlanRecoveryRequest { group: target.group.to_string(), reason: "a fire".into(), from, reader: 0 };
    let crash = async {
        if loss.has_crash { crash_the_source(stage, witness, target.group, crash_after_ms, end_ms).await } else { None }
    };
    let (plan, crash_ms) = join(operate(stage, &client, request, end_ms), crash).await;
    Ok((plan?, crash_ms))
}

/// Repeats each command until it succeeds, and plans again when told to.
async fn operate(
    stage: &Stage,
    client: &Client,
    request: v1::PlanRecoveryRequest,
    end_ms: u64,
) -> Result<Plan, String> {
    let (trace, mut planned, mut last_reply) = (&stage.shared.trace, String::new(), String::new());
    while trace.now_ms() < end_ms {
        if planned.is_empty() {
            (planned, last_reply) = match client.plan_recovery(request.clone()).await {
                Ok(answer) => (answer.plan, answer.progress),
                Err(error) => (String::new(), error.to_string()),
            };
        } else {
            last_reply = match client.apply_recovery(v1::ApplyRecoveryRequest { plan: planned.clone() }).await {
                Ok(answer) if answer.done => {
                    let signed: SignedPlan = serde_json::from_str(&planned).map_err(|error| error.to_string())?;
                    return Ok(signed.plan);
                }
                Ok(answer) => answer.progress,
                Err(error) => {
                    if error.kind == ErrorKind::Refused && error.text.contains("make a new") {
                        planned.clear();
                    }
                    error.to_string()
                }
            };
        }
        event!(trace, "recovery: {}", if last_reply.is_empty() { &planned } else { &last_reply });
        pause(200).await;
    }
    Err(format!("{} is not recovered after {RECOVERY_MS} ms: {last_reply}", request.group))
}

/// Crashes the node that rebuilds the group, `after_ms` after `witness` has learnt of the recovery. Returns the time of
/// the crash.
async fn crash_the_source(stage: &Stage, witness: u64, group: GroupId, after_ms: u64, end_ms: u64) -> Option<u64> {
    while stage.shared.trace.now_ms() < end_ms {
        pause(100).await;
        let Some(node) = source_known_to(stage, witness, group).await else { continue };
        pause(after_ms).await;
        stage.fault(Kind::Crash { node, left: Left::Nothing, down_ms: DOWN_MS, silent: true }).await;
        return Some(stage.shared.trace.now_ms());
    }
    None
}

async fn source_known_to(stage: &Stage, node: u64, group: GroupId) -> Option<u64> {
    let groups = stage.groups(node).await?;
    let directory = groups.get(GroupId::Directory).ok()?;
    let recoveries = directory.read(|state| model::command::recovery::recoveries(state.0)).ok()?;
    recoveries.into_iter().find(|it| it.plan.group == group).map(|it| it.plan.source.node.0)
}
