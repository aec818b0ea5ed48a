//! Client behaviour when nodes are down, hang, refuse requests or drop streams.

use std::time::Duration;

use proto::v1;
use tonic::Status;

use crate::ErrorKind;
use crate::fake::Behaviour::{BreakAfter, Down, Fail, Hang, Part, Silent, Work};
use crate::fake::{Fake, client, client_that, client_with_ids, patient_client};

const SHORT: Duration = Duration::from_millis(600);
const LONG: Duration = Duration::from_secs(10);

fn with_code(mut status: Status, code: &'static str) -> Status {
    status.metadata_mut().insert(proto::metadata::CODE, code.parse().expect("ascii"));
    status
}

#[tokio::test(start_paused = true)]
async fn a_query_skips_dead_and_hung_nodes_and_the_next_starts_at_the_working_one() {
    let fake = Fake::new([&[Down], &[Hang], &[Work]]);
    let client = client(&fake, LONG);
    client.screen(v1::ScreenRequest::default()).await.expect("answered");
    client.screen(v1::ScreenRequest::default()).await.expect("answered");
    assert_eq!(fake.calls("n2:1").len(), 1);
    assert_eq!(fake.calls("n3:1"), ["officer", "officer"]);
}

#[tokio::test(start_paused = true)]
async fn a_partial_answer_is_returned_only_if_no_peer_has_a_complete_one_in_time() {
    let call_counts = |fake: &Fake| ["n1:1", "n2:1", "n3:1", "n4:1"].map(|node| fake.calls(node).len());
    for (scripts, partial, expected) in [
        ([[Part], [Down], [Work], [Work]], false, [1, 0, 1, 0]),
        ([[Part], [Part], [Part], [Work]], true, [1, 1, 1, 0]),
        ([[Down], [Part], [Hang], [Work]], true, [0, 1, 1, 0]),
    ] {
        let fake = Fake::new(scripts.each_ref().map(|script| &script[..]));
        let answer = client(&fake, LONG).screen(v1::ScreenRequest::default()).await.expect("answered");
        assert_eq!((answer.partial, call_counts(&fake)), (partial, expected));
    }
    let alone = Fake::new([&[Part]]);
    assert!(client(&alone, LONG).screen(v1::ScreenRequest::default()).await.expect("answered").partial);
    assert_eq!(alone.calls("n1:1").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_refusal_ends_the_call_at_once() {
    let refusal = with_code(Status::failed_precondition("is version 3"), "stale-version");
    let fake = Fake::new([&[Fail(refusal)], &[Work]]);
    let error = client(&fake, LONG).create_lookout(v1::CreateLookoutRequest::default()).await.expect_err("refused");
    assert_eq!((error.kind, error.code.as_str(), error.outcome_unknown), (ErrorKind::Refused, "stale-version", false));
    assert!(fake.calls("n2:1").is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_write_keeps_its_request_id_over_all_attempts() {
    let fake = Fake::new([&[Hang], &[Fail(Status::unavailable("stopping"))], &[Work]]);
    client(&fake, LONG).create_lookout(v1::CreateLookoutRequest::default()).await.expect("done");
    let calls = [fake.calls("n1:1"), fake.calls("n2:1"), fake.calls("n3:1")].concat();
    assert_eq!(calls.len(), 3);
    assert!(calls[0].len() == 32 && calls.iter().all(|id| *id == calls[0]));
}

#[tokio::test(start_paused = true)]
async fn a_lookout_gets_another_request_id_only_if_no_attempt_can_have_been_applied() {
    let down = || Fail(with_code(Status::unavailable("records-1 is down"), "group-down"));
    let (lost, given_id) = (Fail(Status::unknown("transport error")), "07".repeat(16));
    for (script, request_id, ids) in [
        (vec![down(), down(), Work], "", 3),
        (vec![down(), down(), Work], given_id.as_str(), 1),
        (vec![lost.clone(), down(), Work], "", 1),
        (vec![down(), lost, down(), Work], "", 2),
    ] {
        let fake = Fake::new([&script[..]]);
        let mut message = v1::CreateLookoutRequest { request_id: request_id.into(), ..Default::default() };
        client_with_ids(&fake, LONG).create_lookout_in_place(&mut message).await.expect("done");
        let mut sent = fake.calls("n1:1");
        assert_eq!((sent.len(), sent.last()), (script.len(), Some(&message.request_id)));
        sent.dedup();
        assert_eq!(sent.len(), ids, "{sent:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_write_has_an_unknown_outcome_only_if_it_may_have_reached_a_node() {
    let hanging = Fake::new([&[Hang], &[Down]]);
    let message = v1::CreateLookoutRequest { request_id: "07".repeat(16), ..Default::default() };
    let error = client(&hanging, SHORT).create_lookout(message.clone()).await.expect_err("no node answers");
    assert!(error.outcome_unknown && error.kind == ErrorKind::Unavailable);
    assert_eq!(error.request_id.map(|id| id.to_string()), Some("07".repeat(16)));

    let down = Fake::new([&[Down], &[Down]]);
    let error = client(&down, SHORT).create_lookout(message).await.expect_err("no node is reachable");
    assert!(!error.outcome_unknown && error.kind == ErrorKind::Unavailable, "{error}");
}

#[tokio::test(start_paused = true)]
async fn an_uncertain_write_is_settled_only_by_an_attempt_that_knows_of_it() {
    let refused = |code| Fail(with_code(Status::failed_precondition("no"), code));
    for (later, unknown) in [
        (refused("stale-version"), false),
        (refused("request-too-old"), true),
        (Fail(with_code(Status::internal("a fault"), "internal")), true),
    ] {
        let fake = Fake::new([&[Fail(Status::unknown("transport error"))], &[later]]);
        let error = client(&fake, LONG).create_lookout(v1::CreateLookoutRequest::default()).await.expect_err("fails");
        assert_eq!(error.outcome_unknown, unknown, "{error}");
        assert!(error.request_id.is_some());
    }
}

#[tokio::test(start_paused = true)]
async fn an_uncertain_cluster_change_is_not_retried_and_the_next_goes_to_another_node() {
    let mut unknown = with_code(Status::unknown("the outcome is not known"), "outcome-unknown");
    unknown.metadata_mut().insert(proto::metadata::OUTCOME, "unknown".parse().expect("ascii"));
    let broken = Status::unknown("transport error");
    for first in [Fail(broken), Fail(with_code(Status::deadline_exceeded("late"), "deadline")), Fail(unknown)] {
        let fake = Fake::new([&[first], &[Work]]);
        let client = client(&fake, LONG);
        let error = client.remove_node(v1::RemoveNodeRequest { node: 3 }).await.expect_err("unknown");
        assert!(error.outcome_unknown && error.request_id.is_none(), "{error}");
        assert!(error.to_string().contains("before you repeat it"), "{error}");
        assert!(fake.calls("n2:1").is_empty());
        client.remove_node(v1::RemoveNodeRequest { node: 3 }).await.expect("done");
        assert_eq!(fake.calls("n2:1"), ["3"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_cluster_change_that_never_started_is_retried_at_the_next_node() {
    for first in [Down, Fail(with_code(Status::unavailable("no leader"), "unavailable"))] {
        let fake = Fake::new([&[first], &[Work]]);
        client(&fake, LONG).remove_node(v1::RemoveNodeRequest { node: 3 }).await.expect("done");
        assert_eq!(fake.calls("n2:1"), ["3"]);
    }
    let refused = Fake::new([&[Fail(with_code(Status::invalid_argument("node: no"), "invalid"))], &[Work]]);
    let error = client(&refused, LONG).remove_node(v1::RemoveNodeRequest { node: 3 }).await.expect_err("refused");
    assert_eq!((error.kind, error.outcome_unknown), (ErrorKind::Invalid, false));
}

#[tokio::test(start_paused = true)]
async fn a_client_of_one_endpoint_asks_no_other() {
    let fake = Fake::new([&[Work], &[Down], &[Work]]);
    let mut alone = client(&fake, LONG).per_endpoint(SHORT);
    assert_eq!(alone.len(), 3);
    alone[2].screen(v1::ScreenRequest::default()).await.expect("answered");
    alone.remove(1).screen(v1::ScreenRequest::default()).await.expect_err("is down");
    assert_eq!((fake.calls("n1:1").len(), fake.calls("n3:1").len()), (0, 1));
    assert_eq!(alone[1].config().endpoints, ["n3:1"]);
}

#[tokio::test(start_paused = true)]
async fn a_query_never_has_an_unknown_outcome() {
    let fake = Fake::new([&[Hang]]);
    let error = client(&fake, SHORT).screen(v1::ScreenRequest::default()).await.expect_err("no node answers");
    assert!(!error.outcome_unknown && error.request_id.is_none());
}

#[tokio::test(start_paused = true)]
async fn a_requested_retry_delay_is_honoured() {
    let mut busy = with_code(Status::resource_exhausted("busy"), "busy");
    busy.metadata_mut().insert(proto::metadata::RETRY_MS, "150".parse().expect("ascii"));
    let fake = Fake::new([&[Fail(busy), Work]]);
    let started = tokio::time::Instant::now();
    client(&fake, LONG).screen(v1::ScreenRequest::default()).await.expect("answered");
    assert!(started.elapsed() >= Duration::from_millis(150));
}

#[tokio::test(start_paused = true)]
async fn no_call_reaches_a_busy_node_before_its_retry_delay_ends() {
    let mut busy = with_code(Status::resource_exhausted("busy"), "busy");
    busy.metadata_mut().insert(proto::metadata::RETRY_MS, "60000".parse().expect("ascii"));
    let fake = Fake::new([&[Fail(busy.clone())][..], &[Fail(busy)]]);
    let client = client(&fake, LONG);
    let started = tokio::time::Instant::now();
    for _ in 0..5 {
        let error = client.screen(v1::ScreenRequest::default()).await.expect_err("every node is overloaded");
        assert_eq!((error.code.as_str(), error.kind), ("busy", ErrorKind::Unavailable));
    }
    assert!(started.elapsed() < LONG, "a call that cannot be retried in time fails at once");
    assert_eq!((fake.calls("n1:1").len(), fake.calls("n2:1").len()), (1, 1), "each node refused once");
    // Low-priority queries and writes are held back separately.
    client.giving_way().screen(v1::ScreenRequest::default()).await.expect_err("every node is overloaded");
    assert_eq!(fake.calls("n1:1").len() + fake.calls("n2:1").len(), 3);
}

#[tokio::test(start_paused = true)]
async fn any_other_response_clears_the_busy_state() {
    let mut busy = with_code(Status::resource_exhausted("busy"), "busy");
    busy.metadata_mut().insert(proto::metadata::RETRY_MS, "20".parse().expect("ascii"));
    let refused = with_code(Status::failed_precondition("no"), "refused");
    for other in [Fail(refused), Part] {
        let fake = Fake::new([&[Fail(busy.clone()), other, Work]]);
        let client = client(&fake, LONG);
        drop(client.screen(v1::ScreenRequest::default()).await);
        let started = tokio::time::Instant::now();
        for _ in 0..3 {
            client.screen(v1::ScreenRequest::default()).await.expect("answered");
        }
        assert!(started.elapsed() < Duration::from_millis(200), "took {:?}", started.elapsed());
    }
}

/// Runs this many queries concurrently and returns the total time.
async fn all_answered(client: &crate::Client, queries: usize) -> Duration {
    let started = tokio::time::Instant::now();
    let mut tasks = tokio::task::JoinSet::new();
    for _ in 0..queries {
        let client = client.clone();
        tasks.spawn(async move { client.screen(v1::ScreenRequest::default()).await });
    }
    while let Some(answer) = tasks.join_next().await {
        answer.expect("joins").expect("answered");
    }
    started.elapsed()
}

#[tokio::test(start_paused = true)]
async fn calls_waiting_for_a_busy_node_finish_soon_after_the_first_success() {
    let mut busy = with_code(Status::resource_exhausted("busy"), "busy");
    busy.metadata_mut().insert(proto::metadata::RETRY_MS, "50".parse().expect("ascii"));
    let fake = Fake::new([&[Fail(busy.clone()), Fail(busy), Work]]);
    let client = client(&fake, LONG);
    client.screen(v1::ScreenRequest::default()).await.expect("answered");
    let took = all_answered(&client, 64).await;
    assert!(took < Duration::from_secs(2), "took {took:?}");
    assert_eq!(fake.calls("n1:1").len(), 3 + 64);
}

#[tokio::test(start_paused = true)]
async fn a_hung_call_at_a_busy_node_delays_the_others_only_briefly() {
    let mut busy = with_code(Status::resource_exhausted("busy"), "busy");
    busy.metadata_mut().insert(proto::metadata::RETRY_MS, "20".parse().expect("ascii"));
    let fake = Fake::new([&[Fail(busy), Hang, Work]]);
    let took = all_answered(&client(&fake, LONG), 3).await;
    assert!(took < Duration::from_secs(2), "took {took:?}");
}

#[tokio::test(start_paused = true)]
async fn a_rate_limited_caller_waits_and_does_not_fail_over() {
    let mut slower = with_code(Status::resource_exhausted("slow down"), "slow-down");
    slower.metadata_mut().insert(proto::metadata::RETRY_MS, "150".parse().expect("ascii"));
    let fake = Fake::new([&[Fail(slower.clone()), Work][..], &[Work]]);
    let started = tokio::time::Instant::now();
    client(&fake, LONG).screen(v1::ScreenRequest::default()).await.expect("answered");
    assert!(started.elapsed() >= Duration::from_millis(150));
    assert_eq!((fake.calls("n1:1").len(), fake.calls("n2:1").len()), (2, 0), "the same node, twice");
    // A retry delay beyond the deadline ends the call at once with the node's error.
    slower.metadata_mut().insert(proto::metadata::RETRY_MS, "60000".parse().expect("ascii"));
    let fake = Fake::new([&[Fail(slower)][..], &[Work]]);
    let started = tokio::time::Instant::now();
    let error = client(&fake, LONG).screen(v1::ScreenRequest::default()).await.expect_err("must wait longer");
    assert_eq!((error.code.as_str(), error.kind), (crate::SLOW_DOWN, ErrorKind::Unavailable));
    assert!(started.elapsed() < LONG && fake.calls("n2:1").is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_last_attempt_that_had_no_time_left_does_not_hide_why_the_others_failed() {
    let closed = with_code(Status::unavailable("its island is closed"), "island-closed");
    let late = with_code(Status::deadline_exceeded("late"), "deadline");
    let fake = Fake::new([&[Fail(closed), Fail(late)]]);
    let error = patient_client(&fake, SHORT).screen(v1::ScreenRequest::default()).await.expect_err("closed");
    assert_eq!(error.code, "island-closed", "after {} attempts", fake.calls("n1:1").len());
}

fn entries(row: u64) -> Vec<v1::ImportEntry> {
    vec![v1::ImportEntry { row, source_ref: row.to_string(), lookout: None }]
}

#[tokio::test(start_paused = true)]
async fn a_broken_import_resumes_unacknowledged_batches_at_the_next_node() {
    let fake = Fake::new([&[BreakAfter(3)], &[Work]]);
    let mut session = client(&fake, LONG).begin_import("list", &"0a".repeat(16)).await.expect("begins");
    let mut acknowledged = Vec::new();
    for row in 1..=8 {
        acknowledged.extend(session.send(entries(row)).await.expect("sends"));
    }
    while let Some(done) = session.acknowledged().await.expect("acknowledged") {
        acknowledged.push(done);
    }
    let rows: Vec<u64> = acknowledged.iter().map(|done| done.entries[0].row).collect();
    assert_eq!(rows, (1..=8).collect::<Vec<u64>>());
    assert_eq!(session.finish().await.expect("finishes").removed, 9);
    let second = fake.calls("n2:1");
    assert_eq!(second.first().map(String::as_str), Some(format!("begin {}", "0a".repeat(16)).as_str()));
    // An acknowledgement in flight when the stream broke may be lost. Acknowledged batches are not resent.
    let resent: Vec<String> = (1..=8).map(|row| format!("batch {row}")).collect();
    assert!(resent.ends_with(&second[1..]) && (6..8).contains(&(second.len() - 1)), "{second:?}");
}

#[tokio::test(start_paused = true)]
async fn an_import_that_is_refused_ends() {
    let fake = Fake::new([&[Work], &[Work]]);
    let mut session = client(&fake, LONG).begin_import("list", "id").await.expect("begins");
    let error = session.send(vec![v1::ImportEntry::default(); 257]).await.expect_err("too many");
    assert_eq!(error.kind, ErrorKind::Invalid);
}

#[tokio::test(start_paused = true)]
async fn a_call_that_needs_step_up_is_retried_after_reauthentication() {
    let mut needed = Status::unauthenticated("prove yourself");
    needed.metadata_mut().insert(proto::metadata::CODE, "step-up-needed".parse().expect("ascii"));
    let stale = Fail(needed.clone());
    let ask = async |fake: &Fake, acknowledges| {
        client_that(fake, LONG, acknowledges).screen(v1::ScreenRequest::default()).await.map_err(|error| error.code)
    };
    let fake = Fake::new([&[Work, stale.clone(), Work, Work]]);
    ask(&fake, Some("banner")).await.expect("answered");
    assert_eq!(fake.calls("n1:1"), ["log-on", "officer", "prove", "officer"]);
    // A session that cannot be re-authenticated is replaced.
    let ended = Fail(Status::not_found("there is no such session"));
    let fake = Fake::new([&[Work, stale.clone(), ended, Work, Work]]);
    ask(&fake, Some("banner")).await.expect("answered");
    assert_eq!(fake.calls("n1:1"), ["log-on", "officer", "prove", "log-on", "officer"]);
    // Step-up is tried once; a second demand is returned as an error. It is never done without the user's consent.
    let fake = Fake::new([&[Work, stale.clone(), Work, stale.clone()]]);
    assert_eq!(ask(&fake, Some("banner")).await.expect_err("refused"), "step-up-needed");
    let fake = Fake::new([&[stale]]);
    assert_eq!(ask(&fake, None).await.expect_err("refused"), "step-up-needed");
}

/// Regression test: a slow log-on used to double the deadline of the call that needed it.
#[tokio::test(start_paused = true)]
async fn a_call_that_begins_a_session_first_takes_no_longer_than_its_deadline() {
    let mut later = with_code(Status::unavailable("no leader"), "unavailable");
    let half = (SHORT / 2).as_millis().to_string();
    later.metadata_mut().insert(proto::metadata::RETRY_MS, half.parse().expect("ascii"));
    let fake = Fake::new([&[Fail(later), Work, Hang]]);
    let started = tokio::time::Instant::now();
    client_that(&fake, SHORT, Some("banner")).screen(v1::ScreenRequest::default()).await.expect_err("no node answers");
    assert!(started.elapsed() < SHORT * 5 / 4, "took {:?}", started.elapsed());
    assert_eq!(fake.calls("n1:1")[..3], ["log-on", "log-on", "officer"], "a retry delay, a log-on and the query");
}

#[tokio::test(start_paused = true)]
async fn a_new_session_that_a_port_loses_is_begun_again_a_few_times() {
    let lost = Fail(with_code(Status::unauthenticated("log on first"), "session-needed"));
    for (losses, is_answered) in [(2, true), (crate::session::RENEWALS_MAX + 1, false)] {
        // The first log-on, then a refused query and a log-on for each loss.
        let script = std::iter::repeat_n([lost.clone(), Work], losses).flatten();
        let fake = Fake::new([&Vec::from_iter([Work].into_iter().chain(script))[..]]);
        let answer = client_that(&fake, LONG, Some("banner")).screen(v1::ScreenRequest::default()).await;
        assert_eq!(answer.is_ok(), is_answered, "{answer:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn nodes_that_were_silent_are_tried_last_but_still_tried() {
    let away = Fail(with_code(Status::unavailable("no leader"), "unavailable"));
    let fake = Fake::new([&[Hang, Work][..], &[Hang], &[away.clone(), Work, away.clone()], &[Work, away]]);
    let client = client(&fake, LONG);
    for expected in [[1, 1, 1, 1], [1, 1, 2, 2], [2, 1, 3, 3]] {
        client.screen(v1::ScreenRequest::default()).await.expect("answered");
        assert_eq!(["n1:1", "n2:1", "n3:1", "n4:1"].map(|node| fake.calls(node).len()), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn silent_nodes_are_found_during_the_pause_that_a_busy_node_asks_for() {
    let mut busy = with_code(Status::resource_exhausted("busy"), "busy");
    busy.metadata_mut().insert(proto::metadata::RETRY_MS, "2000".parse().expect("ascii"));
    let direct = Fake::new([&[Fail(busy.clone())], &[Work]]);
    let past_silent = Fake::new([&[Fail(busy)], &[Silent], &[Silent], &[Work]]);
    let pause = all_answered(&client(&direct, LONG), 1).await;
    let took = all_answered(&client(&past_silent, LONG), 1).await;
    assert!(took < pause + Duration::from_millis(10), "{took:?} after a pause of {pause:?}");
}
