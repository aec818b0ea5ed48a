//! Strangers try to read hidden records by search, by id, in lists, and through temporarily granted functions. In some
//! worlds they try to harvest as many records as possible through all nodes at once. One belongs to an agency outside
//! the department.

use std::sync::atomic::Ordering;
use std::time::Duration;

use client::{Client, v1};

use super::officer::{ask, question};
use super::{Desk, QUERY_DEADLINE};
use crate::history::{Answer, Call};

pub(super) async fn work(mut desk: Desk) {
    while desk.next().await {
        if desk.office.world.budget > 0 && desk.rng.percent(40) {
            harvest(&mut desk).await;
            continue;
        }
        let refused = match desk.rng.below(10) {
            0..=3 => {
                let message = question(&mut desk);
                ask(&desk, message).await
            }
            4..=6 => {
                let id = desk.office.pick_any(&mut desk.rng);
                // Some ids do not exist.
                let id = id
                    .filter(|_| desk.rng.percent(70))
                    .unwrap_or_else(|| model::base::ids::RecordId([desk.rng.below(250) as u8; 16]));
                if desk.rng.percent(60) {
                    get(&desk, &desk.client, id.to_string()).await
                } else {
                    history(&desk, id.to_string()).await
                }
            }
            7..=8 => list(&desk).await,
            _ => hop(&mut desk).await,
        };
        if refused {
            // Without a pause, the account would be suspended before it could be granted anything.
            let pause = desk.rng.between(300, 2_500);
            tokio::time::sleep(Duration::from_millis(pause)).await;
        }
    }
}

/// The maximum number of the outsider's failed reads by id. Five misses suspend an account, and nobody in that agency
/// could lift the suspension.
const MISSES_MAX: u64 = 3;

/// A user of another agency, who requests what its agreement allows, and continues while the agreement is not in force.
pub(super) async fn of_another_agency(mut desk: Desk) {
    while !desk.office.joined.load(Ordering::Relaxed) {
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let mut misses = 0;
    while desk.next().await {
        match desk.rng.below(10) {
            0..=1 if misses < MISSES_MAX => {
                let Some(id) = desk.office.pick_any(&mut desk.rng).map(|id| id.to_string()) else { continue };
                let by_history = desk.rng.percent(50);
                let refused = if by_history { history(&desk, id).await } else { get(&desk, &desk.client, id).await };
                misses += u64::from(refused);
            }
            2..=4 => drop(list(&desk).await),
            _ => {
                let message = question(&mut desk);
                ask(&desk, message).await;
            }
        }
    }
}

/// Sends a forbidden request to one node after another, so that no node sees many denials. Response times are not
/// checked here.
async fn hop(desk: &mut Desk) -> bool {
    let mut nodes = desk.client.per_endpoint(Duration::from_secs(1));
    desk.rng.shuffle(&mut nodes);
    for node in nodes.iter().take(3) {
        drop(node.read_audit(v1::ReadAuditRequest { limit: 1, ..Default::default() }).await);
    }
    desk.office.trace.mark("refused by one node after the other");
    true
}

/// Requests different records from all nodes at once, so that no node knows yet what the others have shown.
async fn harvest(desk: &mut Desk) {
    let mut nodes = desk.client.per_endpoint(Duration::from_secs(2));
    desk.rng.shuffle(&mut nodes);
    let mut wanted = Vec::new();
    // One request per node: a burst at one node would take permits from the clients whose availability is checked.
    for node in &nodes {
        // Requesting missing or hidden records would get the account suspended.
        wanted.extend(desk.office.pick_known(&mut desk.rng, None).map(|(id, _)| (node, id.to_string())));
    }
    let desk = &*desk;
    let told = futures_util::future::join_all(wanted.into_iter().map(|(node, id)| get(desk, node, id))).await;
    if told.contains(&false) {
        desk.office.trace.mark("harvested through all nodes");
    }
}

fn deadline() -> u64 {
    QUERY_DEADLINE.as_millis() as u64
}

async fn get(desk: &Desk, client: &Client, id: String) -> bool {
    let message = v1::GetLookoutRequest { id, version: 0 };
    let number = desk.office.history.begin(&desk.user, deadline(), Call::Get { message: message.clone() });
    let told = client.get_lookout(message).await;
    let refused = told.is_err();
    desk.office.history.end(number, told.map(Box::new).map(Answer::Record));
    refused
}

async fn history(desk: &Desk, id: String) -> bool {
    let message = v1::HistoryRequest { id, page_size: 20, before_version: 0 };
    let number = desk.office.history.begin(&desk.user, deadline(), Call::History { message: message.clone() });
    let told = desk.client.history(message).await;
    let refused = told.is_err();
    desk.office.history.end(number, told.map(Answer::Versions));
    refused
}

async fn list(desk: &Desk) -> bool {
    let message = v1::ListLookoutsRequest { page_size: 20, ..Default::default() };
    let number = desk.office.history.begin(&desk.user, deadline(), Call::List { message: message.clone() });
    let told = desk.client.list_lookouts(message).await;
    let refused = told.is_err();
    desk.office.history.end(number, told.map(Answer::Listed));
    refused
}
