//! Tests of which requests are admitted or refused, and that no permit leaks.

use model::base::ids::{ClusterId, NodeId};
use proto::metadata;
use tonic::metadata::MetadataMap;

use super::super::Gate;
use super::*;
use crate::runtime::env::{SystemClock, SystemEntropy};

const A_WHILE: Duration = Duration::from_millis(500);

fn request_of(user: &str, purpose: &str) -> Admitted {
    let mut fields = MetadataMap::new();
    for (key, value) in [
        (metadata::USER, user),
        (metadata::AGENCY, "CBP"),
        (metadata::PORT, "2404"),
        (metadata::PURPOSE, purpose),
        ("grpc-timeout", "10S"),
    ] {
        fields.insert(key, value.parse().expect("ASCII"));
    }
    let gate = Gate::new(ClusterId([7; 16]), NodeId(1), Arc::new(SystemClock), Arc::new(SystemEntropy), None);
    gate.admit(&fields, None).expect("whole")
}

fn admission(permit_count: usize, rate_factor: Option<u32>) -> Admission {
    let metrics = AdmissionMetrics::new(&Registry::default()).expect("registers");
    Admission::new(
        Capacity { questions: (permit_count, permit_count, permit_count), ..Capacity::of(permit_count, rate_factor) },
        metrics,
    )
}

async fn question(admission: &Admission, user: &str, purpose: &str) -> Result<Permit, ApiError> {
    admission.enter(Need::Question, &request_of(user, purpose)).await
}

/// How many primary requests hold a permit, wait for one, and are parked (waiting for a quorum).
fn at_primary(admission: &Admission) -> [i64; 3] {
    let gauges = &admission.0.metrics.permits;
    [&gauges.in_service, &gauges.waiting, &gauges.parked].map(|by| by[Priority::Primary as usize].get())
}

fn refusal_of(refused: Result<Permit, ApiError>) -> (&'static str, Duration) {
    let error = refused.err().expect("refused");
    (error.code(), error.again().expect("has a retry delay"))
}

#[tokio::test]
async fn t07_only_a_caller_over_the_rate_limit_is_refused_and_counted() {
    let admission = admission(4, Some(1));
    for _ in 0..QUESTION_RATE.burst {
        question(&admission, "officer", "primary").await.expect("within the burst");
    }
    // All purposes share one rate limit.
    let mut refused = 0;
    for purpose in ["primary", "secondary", "other"] {
        let error = loop {
            if let Err(error) = question(&admission, "officer", purpose).await {
                break error;
            }
        };
        assert_eq!(error.code(), "slow-down");
        assert!(error.again().expect("has a retry delay") >= Duration::from_millis(EXCESS_PAUSE_MS));
        refused += 1;
    }
    question(&admission, "another", "primary").await.expect("each user has their own rate limit");
    // The user can still log off, and the account can still be managed.
    admission
        .enter(Need::Session, &request_of("officer", "primary"))
        .await
        .expect("session calls have their own rate limit");
    let rates = lock(admission.0.rates.as_ref().expect("rates"));
    let excess: Vec<_> = rates.excess.values().map(|it| (it.caller.user.as_str().to_string(), it.count)).collect();
    assert_eq!((excess, rates.others), (vec![("officer".to_string(), refused)], 0));
}

#[tokio::test]
async fn t12_password_spraying_from_one_terminal_is_throttled() {
    let admission = admission(4, Some(1));
    let tries = |terminal: u8, user: usize| {
        let station = model::base::ids::PortId::new("2404").expect("a code");
        let proof = Proof::Terminal { certificate: Some([terminal; 32]), station };
        admission.try_password(&Admitted { proof, ..request_of(&format!("user-{user}"), "primary") })
    };
    let tried = (0..1_000).take_while(|user| tries(1, *user).is_ok()).count();
    assert_eq!(tried, PASSWORD_TRIES as usize);
    let refused = tries(1, 5_000).expect_err("is over the limit");
    let again = refused.again().expect("has a retry delay");
    assert!(refused.code() == "slow-down" && again <= Duration::from_millis(PASSWORD_TRY_MS), "{again:?}");
    tries(2, 0).expect("another terminal is unaffected");
}

/// A request with an expired deadline is audited, so it must count against the rate limit too.
#[tokio::test]
async fn t07_the_rate_limit_is_charged_before_the_deadline_is_checked() {
    let admission = admission(4, Some(1));
    let late = Admitted { end: Instant::now(), ..request_of("officer", "primary") };
    let mut timed_out = 0;
    let beyond = loop {
        match admission.enter(Need::Question, &late).await.err().expect("the deadline has passed").code() {
            "deadline" => timed_out += 1,
            code => break code,
        }
    };
    assert!(beyond == "slow-down" && timed_out >= QUESTION_RATE.burst, "{beyond} after {timed_out}");
}

#[tokio::test]
async fn unidentified_requests_are_counted_by_origin_up_to_a_limit() {
    let admission = admission(4, Some(1));
    for number in 0..EXCESS_USERS_MAX + 10 {
        for port in [1, 2] {
            let remote = Remote::unproven(format!("10.0.{}.{}:{port}", number / 250, number % 250));
            admission.unidentified(Some(&remote), &ApiError::NotAUser);
        }
    }
    let rates = lock(admission.0.rates.as_ref().expect("rates"));
    let of = |origin: &str| rates.unidentified.get(&("not-a-user", origin.to_string())).copied();
    assert_eq!((of("10.0.0.7"), of("elsewhere")), (Some(2), Some(20)));
    assert_eq!(rates.unidentified.len(), EXCESS_USERS_MAX + 1);
}

#[tokio::test]
async fn without_certificates_there_are_no_rates() {
    let admission = admission(4, None);
    for _ in 0..1_000 {
        question(&admission, "officer", "primary").await.expect("an unproven identity has no rate limit");
    }
}

#[tokio::test]
async fn rows_beyond_the_rate_wait_for_it_and_are_never_refused() {
    let admission = admission(4, Some(1));
    let row = request_of("officer", "primary");
    let began = Instant::now();
    for _ in 0..BATCH_RATE.burst + BATCH_RATE.per_second / 2 {
        admission.turn(&row).await;
    }
    assert!(began.elapsed() >= Duration::from_millis(490), "{:?}", began.elapsed());
}

#[tokio::test]
async fn without_free_permits_subject_queries_are_refused_early_and_rows_wait() {
    let admission = admission(1, None);
    let held = question(&admission, "first", "primary").await.expect("free");
    let (code, hint) =
        refusal_of(admission.enter(Need::Question, &request_of("clerk", "other").with_deadline(2 * A_WHILE)).await);
    assert_eq!((code, hint), ("busy", Duration::from_secs(2)));
    // Revocations and writes have their own permits.
    let suspend = Need::Function(model::access::function::Function::UserSuspend);
    drop(admission.enter(suspend, &request_of("supervisor", "other")).await.expect("has its own permits"));
    let mut waits = tokio::spawn({
        let admission = admission.clone();
        async move { admission.turn(&request_of("vetting", "batch")).await }
    });
    let early = tokio::time::timeout(A_WHILE, &mut waits).await;
    assert!(early.is_err(), "a row waits without a time limit");
    drop(held);
    drop(waits.await.expect("is admitted"));
}

#[tokio::test]
async fn a_paused_row_is_woken_without_other_activity() {
    let admission = admission(16, None);
    for _ in 0..40 {
        question(&admission, "officer", "primary").await.expect("free").answered(Duration::ZERO);
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let row = request_of("vetting", "batch");
    // Each row holds its permit until all have requested one, and reports its pause.
    let rows = (0..30).map(|_| async {
        let _permit = admission.turn(&row).await;
        tokio::time::sleep(Duration::from_millis(1)).await;
        admission.0.metrics.permits.pause.get()
    });
    let pauses = tokio::time::timeout(Duration::from_secs(30), futures_util::future::join_all(rows)).await;
    assert!(pauses.expect("every row gets a permit").iter().any(|pause| *pause > 0.0));
}

#[tokio::test]
async fn a_cancelled_waiter_leaks_no_permit() {
    let admission = admission(1, None);
    for _ in 0..3 {
        let held = question(&admission, "first", "primary").await.expect("free");
        let waits: Vec<_> = (0..5)
            .map(|_| {
                let admission = admission.clone();
                tokio::spawn(async move { question(&admission, "second", "primary").await.map(drop) })
            })
            .collect();
        tokio::task::yield_now().await;
        assert_eq!(at_primary(&admission), [1, 5, 0]);
        waits[0].abort();
        tokio::task::yield_now().await;
        // The permit is granted just before the waiter is dropped.
        drop(held);
        waits[1].abort();
        for waits in waits {
            let _ = waits.await;
        }
        assert_eq!(at_primary(&admission), [0, 0, 0]);
    }
}

#[tokio::test]
async fn a_permit_serves_others_until_the_last_quorum_wait_of_its_request_ends() {
    let (admission, mut request) = (admission(1, None), request_of("first", "primary"));
    let permit = admission.enter(Need::Question, &request).await.expect("free");
    request.hold(&permit);
    let (one, another) = (request.park(), request.park());
    let second = question(&admission, "second", "primary").await.expect("released");
    drop(one);
    assert_eq!(at_primary(&admission), [1, 0, 1]);
    drop(another);
    assert_eq!(at_primary(&admission), [2, 0, 0]);
    // A cancelled request may drop its parts in any order.
    let parked = request.park();
    drop((second, permit, parked));
    let _after_its_end = request.park();
    assert_eq!(at_primary(&admission), [0, 0, 0]);
}

#[tokio::test]
async fn writes_and_administration_release_their_permits_during_quorum_waits() {
    for (function, priority) in [(Function::LookoutCreate, Priority::Write), (Function::UserSuspend, Priority::Control)]
    {
        let (admission, mut request) = (admission(1, None), request_of("clerk", "desk"));
        let permit = admission.enter(Need::Function(function), &request).await.expect("free");
        request.hold(&permit);
        let (_parked, gauges) = (request.park(), &admission.0.metrics.permits);
        assert_eq!([&gauges.in_service, &gauges.parked].map(|by| by[priority as usize].get()), [0, 1]);
    }
}

#[tokio::test]
async fn the_number_of_open_streams_is_limited() {
    let admission = admission(1, Some(100));
    let user = |number: usize| request_of(&format!("user-{number}"), "batch");
    let mut open = Vec::new();
    for number in 0..STREAMS_MAX {
        open.push(admission.open(&user(number / USER_STREAMS_MAX)).await.expect("has room"));
    }
    assert_eq!(admission.open(&user(1_000)).await.err().expect("is over the limit").code(), "busy");
    open.truncate(STREAMS_MAX - USER_STREAMS_MAX / 2);
    open.extend([admission.open(&user(1_000)).await.expect("has room again")]);
    assert!(admission.open(&user(0)).await.is_err(), "the user is at the stream limit");
    drop(open);
    assert!(lock(&admission.0.streams).is_empty());
}
