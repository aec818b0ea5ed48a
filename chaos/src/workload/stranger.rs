//! Strangers: they look for what is hidden from them, by searches, by its id, in lists, and by functions that they have
//! at times; and in some worlds they want to see as many records as there are, through all nodes at once. One is of an
//! agency outside the department.

use std::sync::atomic::Ordering;
use std::time::Duration;

use client::{Client, v1};

use super::officer::{ask, question};
use super::{Desk, QUESTION_DEADLINE};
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
                // Some are of nothing that there is.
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
            // Who goes on at once is suspended before anybody can give him anything.
            let pause = desk.rng.between(300, 2_500);
            tokio::time::sleep(Duration::from_millis(pause)).await;
        }
    }
}

/// Records that the outsider looks for by their ids and does not get: who misses five is suspended, and nobody of his
/// agency could lift that.
const MISSES_MAX: u64 = 3;

/// Somebody of another agency, who asks for what its agreement opens, and goes on while it does not.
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

/// Asks one node after the other for what it never gets, so that no node sees much of it. Whether they answer in time is not
/// asked here.
async fn hop(desk: &mut Desk) -> bool {
    let mut nodes = desk.client.per_endpoint(Duration::from_secs(1));
    desk.rng.shuffle(&mut nodes);
    for node in nodes.iter().take(3) {
        drop(node.read_audit(v1::ReadAuditRequest { limit: 1, ..Default::default() }).await);
    }
    desk.office.trace.mark("refused by one node after the other");
    true
}

/// Asks all nodes for other records at the same time, so that none knows yet what the others show.
async fn harvest(desk: &mut Desk) {
    let mut nodes = desk.client.per_endpoint(Duration::from_secs(2));
    desk.rng.shuffle(&mut nodes);
    let mut wanted = Vec::new();
    // Each once: a burst at one node would take the places of those who are judged by how they are answered.
    for node in &nodes {
        // What is missing, or hidden, would have him suspended.
        wanted.extend(desk.office.pick_known(&mut desk.rng, None).map(|(id, _)| (node, id.to_string())));
    }
    let desk = &*desk;
    let told = futures_util::future::join_all(wanted.into_iter().map(|(node, id)| get(desk, node, id))).await;
    if told.contains(&false) {
        desk.office.trace.mark("harvested through all nodes");
    }
}

fn deadline() -> u64 {
    QUESTION_DEADLINE.as_millis() as u64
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
