//! Destroys the core nodes, restores them from backups and reconnects the port, in the order that the manual gives.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{Client, ClientError, v1};
use futures_util::future::join;
use model::audit::groups::FIRST;
use model::base::ids::NodeId;
use model::cluster::backup::Plan;
use model::cluster::placement::Site;
use model::storage::tables::UNDELIVERED;
use node::config::Start;
use raft::groups::Groups;
use tokio::time::{Instant, sleep};

use super::commands::{self, Restored};
use super::lane::{Encounter, Lane, TRAVELLERS, lookout_on};
use super::{AGENT, oracle};
use crate::backup_store::BackupStore;
use crate::disk::Left;
use crate::drive::{Stage, retry};
use crate::fault::Kind;
use crate::people::{CHIEF, CONTROL, MAINTENANCE, PORT_CHIEF};
use crate::rng::Rng;
use crate::workload::{CALL_DEADLINE, QUERY_DEADLINE};
use crate::{event, host};

const STREAM: u64 = 4_001;
/// Above every id of the lost cluster.
const FIRST_MEMBER: u64 = 101;
/// How many travellers are inspected before the restore, and in each round with a fault. The rest come afterwards.
const BATCH: usize = TRAVELLERS.len() / 4;
/// The share of the worlds whose audit key is rotated after the last backup.
const KEY_LOST_PERCENT: u64 = 75;
/// The share of worlds whose port stops gracefully for its `--join`, and the share with two faults. Both are slow.
const ORDERLY_PERCENT: u64 = 20;
const SECOND_FAULT_PERCENT: u64 = 35;

/// The time for a step while nothing is wrong.
const SOON: Duration = Duration::from_secs(15);
/// The time for a step that a fault may have hit: an upload over a broken connection waits for ten seconds.
const AFTER_FAULTS: Duration = Duration::from_secs(40);
const POLL: Duration = Duration::from_millis(300);

type Step<T = ()> = Result<T, String>;

/// By traveller, the id of the lookout that the restored cluster has.
pub type Lookouts = BTreeMap<usize, String>;

pub async fn play(stage: Stage) -> Step {
    let (world, trace) = (stage.shared.world.clone(), stage.shared.trace.clone());
    let (port, mut rng) = (world.port.ok_or("the world has no port")?.node, Rng::new(world.seed, STREAM));
    let members = Vec::from_iter(FIRST_MEMBER..FIRST_MEMBER + if world.sharded.is_some() { 4 } else { 3 });
    let at_port = stage.client(PORT_CHIEF, vec![port], QUERY_DEADLINE)?;
    let mut lane = Lane { client: at_port.clone(), trace: trace.clone(), encounters: Vec::new() };

    let backups = lose_the_core(&stage, port, rng.percent(KEY_LOST_PERCENT)).await?;
    let lost_ms = trace.now_ms();
    eventually("the port is no island", SOON, || is_an_island(&at_port)).await?;
    lane.work(0..BATCH).await;
    oracle::all_acknowledged(&lane.encounters, BATCH)?;

    let plan = restore(&stage, backups, &members).await?;
    let contact = FIRST_MEMBER + rng.below(members.len() as u64);
    stage.set_up(port, move |config, _| config.start = Start::Join(host::address(contact))).await;
    let restart = if rng.percent(ORDERLY_PERCENT) { Kind::Bounce { node: port } } else { crash(port, &mut rng) };
    stage.fault(restart).await;
    // The port needs seconds to find the new cluster, so these lookouts are entered before its upload.
    let (agent, mut lookouts) = (stage.client(AGENT, members.clone(), CALL_DEADLINE)?, Lookouts::new());
    enter_lookouts(&stage, &members, &agent, 0, &mut lookouts).await?;

    let (listed_ms, rounds) = (trace.now_ms(), if rng.percent(SECOND_FAULT_PERCENT) { 2 } else { 1 });
    for round in 1..=rounds {
        let accepted = Upload::of(&stage, port, &members).await.accepted;
        let disruption = disrupt_next_upload(&stage, port, contact, &members, accepted, &mut rng);
        join(lane.work(round * BATCH..(round + 1) * BATCH), disruption).await.1?;
    }
    lane.work((rounds + 1) * BATCH..TRAVELLERS.len()).await;
    let encounters = lane.encounters;
    oracle::marked_as_old(&encounters, lost_ms)?;
    if encounters.iter().any(|it| it.requested_ms > listed_ms && lookouts.contains_key(&it.traveller) && is_passed(it))
    {
        trace.mark(super::PASSED);
    }

    eventually("the spools are not delivered", AFTER_FAULTS, || is_emptied(&at_port)).await?;
    eventually("a decision is not one record", AFTER_FAULTS, || has_records(&stage, &members, &encounters)).await?;
    event!(trace, "delivered");
    let chief = stage.client(PORT_CHIEF, members.clone(), CALL_DEADLINE)?;
    eventually("a traveller is not screened again", SOON, || has_late_hits(&chief, &encounters, &lookouts)).await?;
    enter_lookouts(&stage, &members, &agent, 1, &mut lookouts).await?;
    eventually("a later lookout is no late hit", SOON, || has_late_hits(&chief, &encounters, &lookouts)).await?;
    eventually("the spools did not arrive whole", SOON, || has_no_incident(&chief)).await?;
    eventually("the backups held more", SOON, || has_the_backups(&stage, &members, &plan)).await?;
    eventually("the port has more lookouts", AFTER_FAULTS, || has_the_lookouts(&stage, &members, port)).await?;

    let mut lane = Lane { client: chief, trace: trace.clone(), encounters: Vec::new() };
    lane.work(0..1).await;
    oracle::served(&lane.encounters, &lookouts)?;
    trace.mark(if world.sharded.is_some() { super::SHARDED } else { super::UNSHARDED });
    Ok(())
}

/// Repeats a check until it passes.
async fn eventually<T, F: Future<Output = Step<T>>>(failure: &str, within: Duration, check: impl Fn() -> F) -> Step<T> {
    let end = Instant::now() + within;
    retry(POLL, || Instant::now() >= end, check).await.map_err(|why| format!("{failure} after {within:?}: {why}"))
}

fn error_text(error: ClientError) -> String {
    format!("{} {error}", error.code)
}

/// Destroys every node but the port's. Returns the sound backups, which lack the last moments.
async fn lose_the_core(stage: &Stage, port: u64, loses_key: bool) -> Step<Vec<BackupStore>> {
    let mut backup_stores = stage.backup_stores().await;
    backup_stores.retain(|node, _| !stage.first.seen().rotted(*node));
    let backups = Vec::from_iter(backup_stores.values().map(BackupStore::copy));
    let mut core = stage.living().await;
    core.retain(|node| *node != port);
    let agent = stage.client(AGENT, core.clone(), CALL_DEADLINE)?;
    let mut request = lookout_on(&agent, 0);
    request.lookout.iter_mut().flat_map(|it| &mut it.names).for_each(|name| name.full = "Quirinus Zabludovsky".into());
    // The agent may be suspended.
    if agent.create_lookout(request).await.is_ok() {
        // Wait until the port has the lookout.
        sleep(Duration::from_millis(600)).await;
        stage.shared.trace.mark(super::LOOKOUT_LOST);
    }
    if loses_key {
        let operator = stage.client(MAINTENANCE, core.clone(), CALL_DEADLINE)?;
        operator.rotate_keys(v1::RotateKeysRequest { set: "audit".into() }).await.map_err(error_text)?;
        // Wait until the port has the new key.
        sleep(Duration::from_millis(600)).await;
        stage.shared.trace.mark(super::KEY_LOST);
    }
    for node in core {
        stage.fault(Kind::LoseNode { node }).await;
    }
    Ok(backups)
}

/// Restores the backups, and starts the new members.
async fn restore(stage: &Stage, backups: Vec<BackupStore>, members: &[u64]) -> Step<Plan> {
    let (world, mut sites) = (&stage.shared.world, BTreeMap::new());
    for member in members {
        let config = host::config(world, *member, None);
        sites.insert(NodeId(*member), Site { region: config.region, zone: config.zone, port: None });
    }
    let planned = stage.env.clock.now();
    let command = move || commands::restore(&backups, &sites, planned).map_err(|error| format!("no restore: {error}"));
    let Restored { plan, has_layout, disks } = stage.offline(command).await?;
    if has_layout != world.sharded.is_some() {
        return Err(format!("the plan has a layout: {has_layout}"));
    }
    event!(stage.shared.trace, "restored");
    for (member, disk) in disks {
        // Nothing would read the new cluster's backups.
        stage.set_up(member, |config, env| (config.start, env.vault) = (Start::Known, None)).await;
        stage.start_on(member, disk).await;
    }
    Ok(plan)
}

/// Enters a lookout on every other traveller, from this one on.
async fn enter_lookouts(stage: &Stage, members: &[u64], agent: &Client, first: usize, lookouts: &mut Lookouts) -> Step {
    for traveller in (first..TRAVELLERS.len()).step_by(2) {
        let request = lookout_on(agent, traveller);
        let id = eventually("the restored cluster takes no lookout", SOON, || create(stage, members, agent, &request))
            .await?;
        lookouts.insert(traveller, id);
    }
    Ok(())
}

async fn create(stage: &Stage, members: &[u64], agent: &Client, request: &v1::CreateLookoutRequest) -> Step<String> {
    let created = agent.create_lookout(request.clone()).await.map_err(error_text);
    // In a long run before the restore, the agent may ask for five records that were removed, which suspends its
    // account.
    if created.as_ref().is_err_and(|why| why.contains("R23 SUSPEND")) {
        reinstate_agent(stage, members).await?;
    }
    Ok(created?.id)
}

/// Lifts the agent's suspension, which needs both the control officer and the supervisor. Errors are ignored, since one
/// of them may already have acted before the backup.
async fn reinstate_agent(stage: &Stage, members: &[u64]) -> Step {
    for user in [CONTROL[0], CHIEF] {
        let client = stage.client(user, members.to_vec(), CALL_DEADLINE)?;
        let account = client.get_user(v1::GetUserRequest { user: AGENT.into() }).await.map_err(error_text)?;
        let request = v1::ChangeUserRequest {
            request_id: client.new_request_id().to_string(),
            user: AGENT.into(),
            expected_version: account.version,
            change: Some(v1::change_user_request::Change::Reinstate(v1::Nothing {})),
        };
        drop(client.change_user(request).await);
    }
    Ok(())
}

fn crash(node: u64, rng: &mut Rng) -> Kind {
    let left = *rng.pick(&[Left::Nothing, Left::Part, Left::Torn, Left::All]).unwrap_or(&Left::Nothing);
    Kind::Crash { node, left, down_ms: rng.between(50, 800), silent: rng.percent(50) }
}

/// What the restored cluster's first audit log shows of the port's uploads.
#[derive(Default)]
struct Upload {
    /// How many of the port's spooled events the log has accepted.
    accepted: u64,
    has_undelivered: bool,
    leader: Option<u64>,
}

impl Upload {
    async fn of(stage: &Stage, port: u64, members: &[u64]) -> Self {
        let mut upload = Self::default();
        for (member, groups) in running(stage, members).await {
            let Some(log) = groups.get(FIRST).ok().filter(|log| !log.is_mirror()) else { continue };
            let read = log.read(|state| {
                Ok((state.chain(NodeId(port))?.tip.sequence, UNDELIVERED.scan(state.0).keys(1, |leaf| leaf)?))
            });
            let (accepted, undelivered) = read.unwrap_or_default();
            upload.accepted = upload.accepted.max(accepted);
            upload.has_undelivered |= !undelivered.is_empty();
            upload.leader = upload.leader.or(log.leads().then_some(member));
        }
        upload
    }
}

/// Waits until the log has more than `accepted` events of the port, and then injects a fault on one side, at once or during
/// the delivery.
async fn disrupt_next_upload(
    stage: &Stage,
    port: u64,
    contact: u64,
    members: &[u64],
    accepted: u64,
    rng: &mut Rng,
) -> Step {
    let end = Instant::now() + AFTER_FAULTS;
    // Each check takes a few milliseconds.
    while Upload::of(stage, port, members).await.accepted <= accepted {
        if Instant::now() >= end {
            return Err(format!("the port uploaded nothing for {AFTER_FAULTS:?}"));
        }
    }
    if rng.percent(40) {
        sleep(Duration::from_millis(rng.below(600))).await;
    }
    let upload = Upload::of(stage, port, members).await;
    let (kind, mark) = match rng.below(4) {
        0 => (crash(port, rng), super::PORT_CRASHED),
        1 => (Kind::Split { nodes: vec![port], for_ms: rng.between(200, 1_500) }, super::PORT_CUT),
        2 => (crash(contact, rng), super::CORE_CRASHED),
        _ => (crash(upload.leader.unwrap_or(contact), rng), super::CORE_CRASHED),
    };
    stage.fault(kind).await;
    stage.shared.trace.mark(mark);
    if upload.has_undelivered {
        stage.shared.trace.mark(super::UNDELIVERED);
    }
    Ok(())
}

async fn running(stage: &Stage, members: &[u64]) -> Vec<(u64, Groups)> {
    let mut all = Vec::new();
    for member in members {
        if let Some(groups) = stage.groups(*member).await {
            all.push((*member, groups));
        }
    }
    all
}

fn is_passed(encounter: &Encounter) -> bool {
    encounter.answer.advice == "go"
}

async fn is_an_island(at_port: &Client) -> Step {
    let status = at_port.island_status().await.map_err(error_text)?;
    if status.connected || status.spools != "ready" { Err(format!("{status:?}")) } else { Ok(()) }
}

async fn is_emptied(at_port: &Client) -> Step {
    let status = at_port.island_status().await.map_err(error_text)?;
    if status.spooled > 0 || status.spools != "ready" { Err(format!("{status:?}")) } else { Ok(()) }
}

async fn has_records(stage: &Stage, members: &[u64], encounters: &[Encounter]) -> Step {
    oracle::recorded_once(&running(stage, members).await, encounters).map_err(|error| error.to_string())
}

async fn has_the_backups(stage: &Stage, members: &[u64], plan: &Plan) -> Step {
    let nodes = running(stage, members).await;
    if nodes.len() < members.len() {
        return Err("a restored node does not run".into());
    }
    oracle::nothing_lost(&nodes, &stage.first.seen(), plan).map_err(|error| error.to_string())
}

async fn has_the_lookouts(stage: &Stage, members: &[u64], port: u64) -> Step {
    let port = stage.groups(port).await.ok_or("the port does not run")?;
    oracle::taken_back(&running(stage, members).await, &port).map_err(|error| error.to_string())
}

async fn has_late_hits(chief: &Client, encounters: &[Encounter], lookouts: &Lookouts) -> Step {
    // One page is enough: the newest hits come first, and those from before the restore are older.
    let request = v1::LateHitsRequest { page_size: 100, ..Default::default() };
    oracle::screened_again(&chief.late_hits(request).await.map_err(error_text)?.answers, encounters, lookouts)
}

async fn has_no_incident(chief: &Client) -> Step {
    let status = chief.island_status().await.map_err(error_text)?;
    let has_incident = status.episodes.iter().any(|episode| episode.incidents > 0);
    let is_done = status.decisions_undelivered == 0 && status.unreachable_logs.is_empty();
    if has_incident || !is_done { Err(format!("{status:?}")) } else { Ok(()) }
}
