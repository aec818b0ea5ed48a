//! T08: repeatedly kills a node with `kill -9` at random points of answering. Every answer has its event, and the log
//! has every event once and in order, or shows that it does not.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::Client;
use portcullis_tests::{Events, Playground, Rng, query_named, seed, wait_for};
use tokio::sync::RwLock;

/// The number of kills: by default, and with `PORTCULLIS_LONG` set.
const KILLS: [usize; 2] = [20, 1_000];
const QUERY_CLIENTS: usize = 8;
/// The maximum number of answers between a start and the next kill, so that kills hit random points of a node's work.
const ANSWERS_BETWEEN: usize = 150;
/// This many starts happen under load. The others have none, or the long run would spend hours on answers that no kill
/// affects.
const STARTS_UNDER_LOAD: usize = 20;
const ANSWERED_WITHIN: Duration = Duration::from_secs(30);

/// One caller's responses, in order.
#[derive(Default)]
struct Outcomes {
    receipts: Vec<String>,
    errors: Vec<String>,
}

async fn keep_screening(client: Client, stop: Arc<AtomicBool>, pause: Arc<RwLock<()>>, outcomes: Arc<Mutex<Outcomes>>) {
    while !stop.load(Ordering::Relaxed) {
        drop(pause.read().await);
        let answer = client.screen(query_named("Leontine Okonjo-Baptiste", "local")).await;
        let mut outcomes = outcomes.lock().unwrap();
        match answer {
            Ok(answer) => outcomes.receipts.push(answer.audit.expect("an audit reference").receipt),
            Err(error) => outcomes.errors.push(format!("{error:?}")),
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: scripts/test --full"]
async fn t08_kills_at_random_moments_leave_no_answer_without_its_event() {
    let kills = KILLS[usize::from(std::env::var("PORTCULLIS_LONG").is_ok())];
    let (mut rng, playground) = (Rng::from_state(seed()), Playground::start());
    let (stop, pause) = (Arc::new(AtomicBool::new(false)), Arc::new(RwLock::new(())));
    let outcomes: Vec<Arc<Mutex<Outcomes>>> = (0..QUERY_CLIENTS).map(|_| Arc::default()).collect();
    let spawn_client = |outcomes: &Arc<Mutex<Outcomes>>| {
        tokio::spawn(keep_screening(playground.client(), stop.clone(), pause.clone(), outcomes.clone()))
    };
    let query_clients: Vec<_> = outcomes.iter().map(spawn_client).collect();
    let answers = || outcomes.iter().map(|outcomes| outcomes.lock().unwrap().receipts.len()).sum::<usize>();
    let more_answers = |count: usize| {
        let goal = answers() + count;
        wait_for("queries are answered", ANSWERED_WITHIN, || (answers() >= goal).then_some(()));
    };

    let (auditor, mut events) = (playground.auditor(), Events::default());
    let mut checked_up_to = [0; QUERY_CLIENTS];
    for kill in 1..=kills {
        more_answers(1 + rng.below(ANSWERS_BETWEEN));
        let victim = 1 + rng.below(3) as u64;
        playground.kill(victim);
        more_answers(1 + rng.below(ANSWERS_BETWEEN));
        let _paused = if kill % (kills / STARTS_UNDER_LOAD) == 0 { None } else { Some(pause.write().await) };
        // Every answer received so far must already have its event.
        let new_receipts: Vec<Vec<String>> = outcomes
            .iter()
            .zip(checked_up_to)
            .map(|(outcomes, from)| outcomes.lock().unwrap().receipts[from..].to_vec())
            .collect();
        // Each client's last receipt is checked again in the next round, so that the order is also checked across
        // kills.
        checked_up_to
            .iter_mut()
            .zip(&new_receipts)
            .for_each(|(checked_up_to, new_receipts)| *checked_up_to += new_receipts.len().saturating_sub(1));
        events.read_on(&auditor).await;
        let missed: Vec<String> = new_receipts.iter().flat_map(|receipts| events.missed(receipts)).collect();
        assert_eq!((&missed, &events.wrong), (&Vec::new(), &Vec::new()), "after kill {kill}, of node {victim}");
        playground.restart(victim);
        playground.wait_ready(victim);
    }
    stop.store(true, Ordering::Relaxed);
    for query_client in query_clients {
        query_client.await.unwrap();
    }
    // Reread the whole log, to detect an event that a later kill removed.
    let mut events = Events::default();
    events.read_on(&auditor).await;
    let missed: Vec<String> =
        outcomes.iter().flat_map(|outcomes| events.missed(&outcomes.lock().unwrap().receipts)).collect();
    assert_eq!((&missed, &events.wrong), (&Vec::new(), &Vec::new()), "at the end");
    let errors: Vec<String> =
        outcomes.iter().flat_map(|outcomes| std::mem::take(&mut outcomes.lock().unwrap().errors)).collect();
    println!("{kills} kills: {} answers, {} events twice, {} errors", answers(), events.twice, errors.len());
    // A client with all endpoints fails over to the next one.
    assert_eq!(errors, [""; 0]);
    assert!(playground.cli().json(&["audit", "verify"])["ok"].as_bool().unwrap());
}
