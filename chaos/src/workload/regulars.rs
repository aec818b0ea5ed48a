//! A few regular travellers in a sharded world. Their passports are entered, they cross, and every node is queried about
//! them.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use client::{ClientError, v1};
use futures_util::future::join;

use super::{Actor, QUERY_DEADLINE, lane};
use crate::history::{Answer, Call};

/// The caller in a world without accounts. This user's single attempt lasts the whole deadline, so it outlasts a node's
/// wait for a group that does not respond.
pub(super) const READER: &str = "reader";
const REGULARS: u64 = 9;
/// The crossings of each regular. It is fewer than a lane can show, so the history shown at a lane is complete.
const CROSSINGS_EACH: u64 = 4;

/// What the issuer says of a regular's passport.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Passport {
    Valid,
    /// Valid, but issued to another person. Only the issuer record shows that.
    Borrowed,
    Stolen,
}

impl Passport {
    /// None if the number is not a regular's.
    pub fn of(document: &str) -> Option<Self> {
        let number: usize = document.strip_prefix("RGQ")?.parse().ok()?;
        Some([Self::Valid, Self::Borrowed, Self::Stolen][number % 3])
    }
}

fn traveller(number: u64) -> v1::Traveller {
    v1::Traveller {
        name: "Quillon Zabrowik".into(),
        birth_date: "1961-02-03".into(),
        document: format!("RGQ{:06}", number % REGULARS),
        document_kind: "passport".into(),
        document_country: "CAN".into(),
        ..Default::default()
    }
}

pub(super) fn inspection(first: u64, count: u64) -> v1::InspectRequest {
    let travellers = (first..first + count).map(traveller).collect();
    v1::InspectRequest { lane: "4".into(), travellers, ..Default::default() }
}

/// Enters the passports, some before the rebalance and some after it.
pub(super) async fn issue(mut actor: Actor) {
    for number in 0..REGULARS {
        if !actor.next().await {
            return;
        }
        let shown = traveller(number);
        let passport = Passport::of(&shown.document);
        let (name, birth_date) = match passport {
            Some(Passport::Borrowed) => ("Edith Marsh".to_string(), "1988-11-24".to_string()),
            _ => (shown.name, shown.birth_date),
        };
        let document = Some(v1::TravelDocument {
            kind: shown.document_kind,
            number: shown.document.clone(),
            country: shown.document_country,
            names: vec![name],
            birth_date,
            expires: "2033-01-01".into(),
            status: if passport == Some(Passport::Stolen) { "stolen" } else { "valid" }.into(),
            ..Default::default()
        });
        let created = actor.client.create_document(v1::CreateDocumentRequest { document, ..Default::default() });
        actor.call(&actor.client, Call::Issue { document: shown.document }, created, Answer::Changed).await;
        tokio::time::sleep(Duration::from_millis(500 * number)).await;
    }
}

/// Starts the readers of each node, and records the crossings. Recording uses an officer's client: a reader's single
/// attempt uses up the deadline, so it could not fail over from a node that does not respond.
pub(super) async fn cross(mut actor: Actor, reader: Actor) {
    let listed: Arc<Mutex<String>> = Arc::default();
    for (node, client) in (1..).zip(reader.client.per_endpoint(QUERY_DEADLINE)) {
        drop(tokio::spawn(inspect(Actor { client: client.clone(), ..reader.fork(100 + node) }, node)));
        drop(tokio::spawn(read(Actor { client, ..reader.fork(node) }, node, listed.clone())));
    }
    for number in 0..REGULARS * CROSSINGS_EACH {
        if !actor.next().await {
            return;
        }
        lane::encounter_of(&mut actor, inspection(number, 1)).await;
        tokio::time::sleep(Duration::from_millis(40 * number)).await;
    }
}

/// Inspects regulars at one node. This runs separately from [`read`], whose list calls hang while a mirror lags.
async fn inspect(mut actor: Actor, node: u64) {
    while actor.next().await {
        let message = inspection(actor.rng.below(REGULARS), actor.rng.between(1, 3));
        let call = Call::Inspect { message: message.clone() };
        let answer = async { actor.client.inspect(message).await.map(Box::new).map(Answer::Inspected) };
        record_call(&actor, node, call, answer).await;
        tokio::time::sleep(Duration::from_millis(4 * actor.shared.world.clients.pause_ms)).await;
    }
}

/// Lists a regular's crossings at one node, and gets the crossing that any node has `listed` last.
async fn read(mut actor: Actor, node: u64, listed: Arc<Mutex<String>>) {
    while actor.next().await {
        let document = traveller(actor.rng.below(REGULARS)).document;
        let id = listed.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let list = record_call(&actor, node, Call::Travels { document: document.clone() }, async {
            let message = v1::CrossingsRequest { document, page_size: 100, ..Default::default() };
            let answer = actor.client.crossings(message).await;
            if let Some(newest) = answer.as_ref().ok().and_then(|answer| answer.crossings.first()) {
                listed.lock().unwrap_or_else(PoisonError::into_inner).clone_from(&newest.id);
            }
            answer.map(Answer::Crossed)
        });
        let get = async {
            if !id.is_empty() {
                let message = v1::GetCrossingRequest { id: id.clone() };
                let answer = async { actor.client.get_crossing(message).await.map(Box::new).map(Answer::Crossing) };
                record_call(&actor, node, Call::GetCrossing { id }, answer).await;
            }
        };
        join(list, get).await;
        tokio::time::sleep(Duration::from_millis(4 * actor.shared.world.clients.pause_ms)).await;
    }
}

async fn record_call(actor: &Actor, node: u64, call: Call, answer: impl Future<Output = Result<Answer, ClientError>>) {
    let number = actor.shared.history.begin(&actor.user, QUERY_DEADLINE.as_millis() as u64, call);
    actor.shared.history.aim(number, node);
    actor.shared.history.end(number, answer.await);
}
