//! Two procedures of the manual: readmitting a node, and emptying and removing a records group.

use std::time::Duration;

use client::{Client, ClientError, v1};
use model::base::ids::GroupId;
use tokio::time::{sleep, timeout};

use super::Office;
use crate::event;
use crate::history::{Answer, Call};
use crate::people;
use crate::topics::readmission::contacts;

const PAUSE: Duration = Duration::from_millis(500);
/// A call of `readmit` reports its progress within 20 s.
const READMIT_PATIENCE: Duration = Duration::from_secs(22);
const PATIENCE: Duration = Duration::from_secs(6);

/// Makes a call and records it. The error is its text.
async fn call<T>(
    office: &Office,
    what: &str,
    patience: Duration,
    answer: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, String> {
    let number = office.history.begin(people::MAINTENANCE, 60_000, Call::Operate { what: what.to_string() });
    let told = timeout(patience, answer).await.map_err(|_| "no answer".to_string());
    let told = told.and_then(|told| {
        office.history.end(number, told.as_ref().map(|_| Answer::Done).map_err(Clone::clone));
        told.map_err(|error| error.text)
    });
    told.inspect_err(|error| event!(office.trace, "failed {what}: {error}"))
}

/// Repeats `cluster readmit`, each time through another node, until it waits for nothing.
pub(super) async fn readmit(office: &Office, client: &Client, node: u64, after_ms: u64) -> bool {
    sleep(Duration::from_millis(after_ms)).await;
    let (clients, contacts) = (client.per_endpoint(PATIENCE), contacts(&office.world, node));
    for turn in 0.. {
        let through = contacts.get(turn % contacts.len().max(1)).and_then(|it| clients.get(*it as usize - 1));
        let answer = through.unwrap_or(client).readmit_node(v1::ReadmitNodeRequest { node });
        match call(office, "readmit", READMIT_PATIENCE, answer).await {
            Ok(answer) if answer.waiting_for.is_empty() => break,
            Ok(answer) => event!(office.trace, "readmit waits for {}", answer.waiting_for),
            Err(_) => sleep(PAUSE).await,
        }
    }
    office.trace.mark(if office.world.is_port(node) { "a port was readmitted" } else { "a node was readmitted" });
    true
}

/// Asks for the removal, and does what a refusal advises. False until the group is removed.
pub(super) async fn remove_group(office: &Office, client: &Client, group: u16, to: u16) -> bool {
    let group = GroupId::Records(group).to_string();
    let mut told = remove(office, client, &group, false).await;
    if told.as_ref().is_err_and(|why| why.contains("--discard-notices")) {
        told = remove(office, client, &group, true).await;
        told.iter().for_each(|()| office.trace.mark("unread notices were discarded"));
    }
    let Err(why) = told else {
        office.trace.mark("a group was removed");
        return true;
    };
    if why.contains("is unreachable") {
        office.trace.mark("a removal waited for a node");
    } else if why.contains("slots; move them") {
        office.trace.mark("a removal was refused for its slots");
        // The next refusal says whether this has to be repeated.
        drop(call(office, "empty a group", PATIENCE, empty(client, &group, to)).await);
    }
    sleep(PAUSE).await;
    false
}

async fn remove(office: &Office, client: &Client, group: &str, discard_notices: bool) -> Result<(), String> {
    let answer = client.remove_group(v1::RemoveGroupRequest { group: group.to_string(), discard_notices });
    call(office, "remove a group", PATIENCE, answer).await.map(drop)
}

async fn empty(client: &Client, group: &str, to: u16) -> Result<(), ClientError> {
    let listed = client.slots_status().await?.groups.into_iter().find(|it| it.group == group);
    // An order without slots would move an even share.
    let Some(slots) = listed.map(|it| it.slots).filter(|slots| !slots.is_empty()) else { return Ok(()) };
    let order = v1::MoveSlotsRequest { to: GroupId::Records(to).to_string(), slots, rate: 32_768, plan: false };
    client.move_slots(order).await.map(drop)
}
