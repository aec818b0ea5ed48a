//! The record index: subjects and crossings are written, renamed and removed, while a reader searches by misspelt names.

mod oracle;
mod writer;

use std::time::Duration;

use client::v1;
use model::records::record::RecordKind;
pub(crate) use oracle::judge;

use super::{Topic, moves};
use crate::history::{Answer, Call};
use crate::people;
use crate::rng::Rng;
use crate::workload::{Actor, CALL_DEADLINE, ClientEnv, Shared, client_of};
use crate::world::World;

/// The first seed that can have this topic. It is above every seed recorded as catching an injected bug, so that the
/// worlds of those seeds do not change.
pub const FIRST_SEED: u64 = 34_001;
/// Shorter than in production, so that a run has many commits, and searches meet both indexed and pending records.
pub(crate) const INDEX_DELAY: Duration = Duration::from_secs(2);
/// Each name as it is written, and the misspelling that is searched for. None resembles another.
const NAMES: [(&str, &str); 3] = [
    ("Viktor Goncharenko", "Viktor Goncharemko"),
    ("Ottilie Vandermolen", "Ottilie Vandernolen"),
    ("Casimir Dolgorukov", "Casimir Dolgorunov"),
];
/// The random streams of the two clients.
const STREAMS: [u64; 2] = [8_101, 8_102];
const PAUSE: Duration = Duration::from_millis(300);
/// How many times each name is searched for after the other clients have stopped, unless an answer is complete sooner.
const LAST_ATTEMPTS: usize = 3;

pub const TOPIC: Topic = Topic {
    name: "names",
    // An upgrade may never reach the feature level that the index needs.
    fits: |world| world.seed >= FIRST_SEED && !world.upgraded,
    draw: |world, rng| {
        // Analysts change the thresholds that decide which names match, and the oracle knows only the intended matches.
        world.clients.analysts = 0;
        moves::add(world, rng, "384-639", 1);
    },
    marks: &[oracle::FOUND, oracle::FOUND_MOVED, oracle::HIDDEN, oracle::GONE],
    bugs: &[],
};

/// Whether a world has this topic.
pub(crate) fn is_in(world: &World) -> bool {
    world.has_topic(TOPIC.name)
}

/// With authentication, only a supervisor could change a loaded crossing, so such worlds write no crossings. They hide
/// some subjects instead.
fn kinds(world: &World) -> &'static [RecordKind] {
    if world.gated { &[RecordKind::Subject] } else { &[RecordKind::Subject, RecordKind::Crossing] }
}

/// Starts both clients, on accounts that are never suspended.
pub(crate) fn start(shared: &Shared, env: &ClientEnv) {
    let actor = |number: usize| {
        let (user, rng) = (people::CONTROL[number].to_string(), Rng::new(shared.world.seed, STREAMS[number]));
        let client = client_of(&shared.world, &user, env, CALL_DEADLINE)?;
        Some(Actor { shared: shared.clone(), client, user, rng, calls: 0 })
    };
    let Some((author, reader)) = actor(0).zip(actor(1)) else {
        return shared.trace.mark("a client without a configuration");
    };
    drop(tokio::spawn(writer::work(author, reader.client.clone())));
    drop(tokio::spawn(search(reader)));
}

async fn search(mut actor: Actor) {
    while actor.next().await {
        let (_, misspelt) = NAMES[actor.rng.below(NAMES.len() as u64) as usize];
        find(&actor, misspelt).await;
        tokio::time::sleep(PAUSE).await;
    }
    // A minimised world limits each client's calls, so the loop above may end early. Wait for the other clients to
    // stop.
    while !actor.shared.is_closing() {
        tokio::time::sleep(PAUSE).await;
    }
    for (_, misspelt) in NAMES {
        for _ in 0..LAST_ATTEMPTS {
            if find(&actor, misspelt).await.is_some_and(|answer| oracle::is_complete(&answer)) {
                break;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }
}

async fn find(actor: &Actor, name: &str) -> Option<v1::FindResponse> {
    let question = v1::ScreenRequest { name: name.into(), freshness: "linearizable".into(), ..Default::default() };
    let kinds = kinds(&actor.shared.world).iter().map(|kind| kind.code().to_string()).collect();
    let message = v1::FindRequest { question: Some(question), kinds, page_size: 1_000, ..Default::default() };
    actor.call(&actor.client, Call::Find { name: name.into() }, actor.client.find(message), Answer::Found).await
}
