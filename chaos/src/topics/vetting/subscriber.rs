//! The subscriber keeps a few subscriptions of four people each, reads and acknowledges their hits, and replaces them.

use std::time::Duration;

use client::v1;
use futures_util::future::join_all;
use model::records::case::Day;

use super::Request;
use super::oracle::WITHIN_MS;
use super::roster::{self, FIRST_ACTION, Listed, PEOPLE};
use crate::history::{Answer, Call};
use crate::workload::{CALL_DEADLINE, Desk};

const SUBSCRIPTIONS: usize = 3;
const ROWS: usize = 4;
const POLL: Duration = Duration::from_secs(1);
/// The attempts for one request. After a night, it is too old for any further attempt.
const ATTEMPTS: usize = 3;

pub(super) async fn work(mut desk: Desk, listed: Listed) {
    let mut open = Vec::<String>::new();
    while !desk.office.over() {
        if open.len() < SUBSCRIPTIONS && (open.is_empty() || desk.rng.percent(50)) {
            open.extend(subscribe(&mut desk, &listed).await);
        } else if open.len() == SUBSCRIPTIONS && desk.rng.percent(15) {
            // The first one lives through all faults.
            let id = open.remove(desk.rng.between(1, SUBSCRIPTIONS as u64 - 1) as usize);
            cancel(&desk, &id).await;
        }
        // Unread hits have time to be withdrawn.
        for id in open.clone() {
            if desk.rng.percent(35) && !desk.office.over() {
                read(&desk, &id).await;
            }
        }
        tokio::time::sleep(POLL).await;
    }
    tokio::time::sleep(Duration::from_millis(WITHIN_MS)).await;
    join_all(Vec::from_iter(open.iter().map(|id| hits(&desk, id)))).await;
}

async fn subscribe(desk: &mut Desk, listed: &Listed) -> Option<String> {
    let mut people = Vec::from_iter(1..=PEOPLE as u32);
    desk.rng.shuffle(&mut people);
    people.truncate(ROWS);
    people.sort_unstable();
    let mut rows = Vec::new();
    for row in people {
        let record = listed.of(row).filter(|_| desk.rng.percent(40));
        let known = record.map(|record| v1::KnownMatch { record, action: FIRST_ACTION.into(), ..Default::default() });
        let (queries, known) = (vec![roster::query(row)], Vec::from_iter(known));
        rows.push(v1::SubscriptionRow { row, queries, known, incomplete: false });
    }
    let request = desk.client.new_request_id();
    let (request_id, until) = (request.to_string(), Day::of(request.time()).plus(7).to_string());
    let call = Call::Vetting(Request::Subscribe { request_id: request_id.clone(), rows: rows.clone() });
    let message = v1::CreateSubscriptionRequest { request_id, name: "crew".into(), until, rows: 0 };
    for _ in 0..ATTEMPTS {
        // It takes two calls.
        let number = desk.office.history.begin(&desk.user, 2 * CALL_DEADLINE.as_millis() as u64, call.clone());
        let told = desk.client.subscribe(message.clone(), rows.clone()).await;
        desk.office.history.end(number, told.clone().map(Answer::Accepted));
        if let Ok(created) = told {
            return Some(created.id);
        }
    }
    None
}

/// Cancels a subscription, and asks for its hits once more.
async fn cancel(desk: &Desk, id: &str) {
    let message =
        v1::CancelSubscriptionRequest { request_id: desk.client.new_request_id().to_string(), subscription: id.into() };
    for _ in 0..ATTEMPTS {
        let (call, sending) = (Request::Cancel { id: id.into() }, desk.client.cancel_subscription(message.clone()));
        if desk.call(&desk.client, Call::Vetting(call), sending, Answer::Accepted).await.is_some() {
            hits(desk, id).await;
            return;
        }
    }
}

async fn hits(desk: &Desk, id: &str) -> Option<v1::SubscriptionHitsResponse> {
    let message = v1::SubscriptionHitsRequest { subscription: id.into(), after: None, page_size: 100 };
    let call = Call::Vetting(Request::Hits { id: id.into() });
    desk.call(&desk.client, call, desk.client.subscription_hits(message), |it| Answer::Hits(Box::new(it))).await
}

async fn read(desk: &Desk, id: &str) {
    let Some(page) = hits(desk, id).await.filter(|page| !page.hits.is_empty()) else { return };
    let message = v1::AcknowledgeSubscriptionRequest { subscription: id.into(), last: page.last, ..Default::default() };
    let call = Call::Vetting(Request::Acknowledge { id: id.into(), last: page.last });
    desk.call(&desk.client, call, desk.client.acknowledge_subscription(message), Answer::Accepted).await;
}
