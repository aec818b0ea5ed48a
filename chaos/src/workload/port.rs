//! The supervisor of a port that is cut off at times: he authorises its island, and then stands at a lane whose terminal knows the
//! port's node alone.

use std::time::Duration;

use client::{Client, v1};
use model::base::time::UnixMillis;

use super::{Desk, lane, officer};
use crate::clock::EPOCH_MS;
use crate::history::Answer;
use crate::people;

/// What he has done once his node says that it can be an island.
pub const READY: &str = "island ready";
/// Longer than any run.
const AUTHORISED_MS: u64 = 12 * 60 * 60 * 1_000;

pub(super) async fn work(mut desk: Desk, node: u64) {
    let Some(own) = desk.client.per_endpoint(super::QUESTION_DEADLINE).into_iter().nth(node as usize - 1) else {
        return;
    };
    desk.client = own;
    while !is_ready(&desk.client).await {
        if desk.office.over() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let number = desk.operate(READY.to_string());
    desk.office.history.end(number, Ok(Answer::Done));
    while desk.next().await {
        if desk.rng.percent(30) {
            lane::encounter(&mut desk).await;
        } else {
            let message = v1::ScreenRequest { freshness: "local".into(), ..officer::question(&mut desk) };
            officer::ask(&desk, message).await;
        }
    }
}

/// Whether the node could be an island now; authorises it where that is what it lacks.
async fn is_ready(client: &Client) -> bool {
    let Ok(status) = client.island_status().await else { return false };
    if status.authorisations.is_empty() {
        let (port, until) = (people::STATION.to_string(), UnixMillis(EPOCH_MS + AUTHORISED_MS).rfc3339_seconds());
        // What came of it the next look tells.
        drop(client.authorise_island(v1::AuthoriseIslandRequest { port, until, ..Default::default() }).await);
        return false;
    }
    status.spools == "ready"
}
