//! Simulates the supervisor of a port that is sometimes cut off. The supervisor authorises offline operation (island
//! mode), and then works a lane whose terminal knows only the port's node. If there are several ports, the same
//! travellers cross at all of them.

use std::time::Duration;

use client::{Client, v1};
use model::base::time::UnixMillis;

use super::{Actor, CALL_DEADLINE, ClientEnv, QUERY_DEADLINE, client_at, lane, officer, regulars, visit};
use crate::clock::EPOCH_MS;
use crate::history::{Answer, Call};
use crate::people;
use crate::topics::airport;

/// The operation that is recorded once the node reports that it can be an island.
pub const READY: &str = "island ready";
/// Longer than any run.
const AUTHORISED_MS: u64 = 12 * 60 * 60 * 1_000;
/// How long one regular traveller is presented at every port.
const VISIT_MS: u64 = 2_000;

/// The node of a port's supervisor.
fn node_of(actor: &Actor) -> Option<u64> {
    let mut ports = people::PORT_CHIEFS.into_iter().zip(actor.shared.world.islands());
    ports.find(|(chief, _)| *chief == actor.user).map(|(_, node)| node)
}

/// The node of the supervisor's port, if it may crash late in the run while the rest of the cluster is healthy;
/// otherwise None. That happens only in worlds with several ports. A decision sent to such a node may go unanswered.
pub(super) fn crashing_node(actor: &Actor) -> Option<u64> {
    let world = &actor.shared.world;
    node_of(actor).filter(|_| !world.further_ports.is_empty() && world.port.is_some_and(|port| !port.spared))
}

/// A client that contacts only the port's nodes, once they have been started.
async fn own_client(actor: &Actor, node: u64, env: &ClientEnv) -> Option<Client> {
    let world = &actor.shared.world;
    if airport::is_in(world) {
        return client_at(world, &actor.user, airport::nodes(world), env, QUERY_DEADLINE);
    }
    if node <= world.nodes {
        return actor.client.per_endpoint(QUERY_DEADLINE).into_iter().nth(node as usize - 1);
    }
    let added_ms = world.faults.iter().find(|fault| fault.kind.added_nodes().contains(&node))?.at_ms;
    while actor.shared.trace.now_ms() <= added_ms {
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    client_at(world, &actor.user, vec![node], env, QUERY_DEADLINE)
}

pub(super) async fn work(mut actor: Actor, env: ClientEnv) {
    let Some(node) = node_of(&actor) else { return };
    let Some(port_client) = own_client(&actor, node, &env).await else { return };
    actor.client = port_client;
    let has_several = !actor.shared.world.further_ports.is_empty();
    while !is_ready(&actor.client).await {
        if actor.shared.is_closing() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    if airport::is_in(&actor.shared.world) {
        for client in actor.client.per_endpoint(QUERY_DEADLINE) {
            while !actor.shared.is_closing() && !is_ready(&client).await {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
        drop(tokio::spawn(airport::refuse_travellers(actor.fork(2))));
    }
    let number = actor.begin_operation(READY.to_string());
    actor.shared.history.end(number, Ok(Answer::Done));
    let (world, visitor) = (actor.shared.world.clone(), actor.fork(1));
    let other = world.islands().into_iter().find(|other| *other != node && *other <= world.nodes);
    let visits = async {
        if let Some(other) = other.filter(|_| world.sharded.is_some() && world.has_topic("ports")) {
            visit::keep_visiting(&visitor, &env, other).await;
        }
        std::future::pending::<()>().await
    };
    tokio::select! {
        biased;
        () = work_at_the_lane(&mut actor, has_several) => {}
        () = visits => {}
    }
    if has_several || crate::topics::documents::is_in(&actor.shared.world) {
        let number = actor.shared.history.begin(&actor.user, CALL_DEADLINE.as_millis() as u64, Call::LateHits);
        actor.shared.history.aim(number, node);
        let result = actor.client.late_hits(v1::LateHitsRequest { page_size: 1_000, ..Default::default() }).await;
        actor.shared.history.end(number, result.map(Answer::LateHits));
    }
}

async fn work_at_the_lane(actor: &mut Actor, has_several: bool) {
    while actor.next().await {
        if has_several && actor.rng.percent(15) {
            let message = regulars::inspection(actor.shared.trace.now_ms() / VISIT_MS, 1);
            lane::encounter_of(actor, message).await;
        } else if actor.rng.percent(30) {
            lane::encounter(actor).await;
        } else {
            let message = v1::ScreenRequest { freshness: "local".into(), ..officer::draw_query(actor) };
            officer::ask(actor, message).await;
        }
    }
}

/// Whether the node could be an island now. Authorises it if only that is missing.
async fn is_ready(client: &Client) -> bool {
    let Ok(status) = client.island_status().await else { return false };
    let port = client.config().port.clone();
    if status.authorisations.iter().all(|given| given.port != port) {
        let until = UnixMillis(EPOCH_MS + AUTHORISED_MS).rfc3339_seconds();
        // The next check shows the outcome.
        drop(client.authorise_island(v1::AuthoriseIslandRequest { port, until, ..Default::default() }).await);
        return false;
    }
    status.spools == "ready"
}
