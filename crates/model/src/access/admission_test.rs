//! Priorities and rates.

use proptest::prelude::*;

use super::*;

const RATE: Rate = Rate { per_second: 20, burst: 40 };

fn purpose(text: &str) -> Purpose {
    Purpose::new(text).expect("a code")
}

#[test]
fn priorities_rank_primary_then_secondary_then_subject_queries_then_batches() {
    let of = |function, text: &str| Priority::of(Some(function), &purpose(text), false);
    let order = [
        of(Function::UserSuspend, "administration"),
        of(Function::LookoutCreate, "primary"),
        of(Function::PrimaryQuery, "primary"),
        of(Function::SubjectQuery, "secondary"),
        of(Function::SubjectQuery, "investigation"),
        of(Function::BatchVetting, "primary"),
    ];
    assert_eq!(order, Priority::ALL);
    assert!(order.is_sorted());
    assert_eq!(Priority::of(None, &purpose("primary"), false), Priority::Control, "log-on and log-off");
}

#[test]
fn a_caller_can_lower_a_querys_priority_but_not_raise_it() {
    for function in Function::ALL {
        for text in ["primary", "secondary", "other"] {
            let [usual, lowered] =
                [false, true].map(|is_low_priority| Priority::of(Some(*function), &purpose(text), is_low_priority));
            assert!(lowered >= usual, "{function}");
        }
    }
    assert_eq!(Priority::of(Some(Function::PrimaryQuery), &purpose("primary"), true), Priority::Batch);
}

#[test]
fn a_bucket_gives_its_burst_at_once_and_then_its_rate() {
    let mut buckets = Buckets::new(RATE, 8);
    let granted = (0..100).filter(|_| buckets.take(&"user", 0, 0).is_ok()).count();
    assert_eq!(granted, 40);
    assert_eq!(buckets.take(&"user", 0, 0), Err(50 * MILLISECOND));
    assert_eq!(buckets.take(&"other", 0, 0), Ok(0), "each caller has its own bucket");
    assert_eq!(buckets.take(&"user", 50 * MILLISECOND, 0), Ok(0));
    // A caller that can wait is told for how long, and each gets a separate turn.
    assert_eq!(buckets.take(&"user", 50 * MILLISECOND, SECOND), Ok(50 * MILLISECOND));
    assert_eq!(buckets.take(&"user", 50 * MILLISECOND, SECOND), Ok(100 * MILLISECOND));
}

#[test]
fn buckets_that_are_full_are_forgotten_before_any_other() {
    let mut buckets = Buckets::new(RATE, 2);
    (0..40).for_each(|_| assert!(buckets.take(&1, 0, 0).is_ok()));
    assert_eq!(buckets.take(&2, 0, 0), Ok(0));
    assert_eq!(buckets.take(&3, 60 * MILLISECOND, 0), Ok(0), "caller 2's refilled bucket is evicted");
    assert!(buckets.take(&1, 60 * MILLISECOND, 0).is_ok() && buckets.take(&1, 60 * MILLISECOND, 0).is_err());
    assert_eq!(buckets.len(), 2);
}

proptest! {
    /// A caller that sends as fast as possible gets its burst and its rate regardless of other callers, and memory
    /// stays bounded.
    #[test]
    fn t07_no_caller_exceeds_its_rate(
        requests in proptest::collection::vec((0_u8..6, 0_u64..100), 1..400),
    ) {
        let (mut buckets, mut now) = (Buckets::new(RATE, 6), 0);
        let mut granted: BTreeMap<u8, Vec<Nanos>> = BTreeMap::new();
        for (user, pause) in requests {
            now += pause * MILLISECOND;
            if buckets.take(&user, now, 0).is_ok() {
                granted.entry(user).or_default().push(now);
            }
            prop_assert!(buckets.len() <= 6);
        }
        for times in granted.values() {
            for (first, from) in times.iter().enumerate() {
                for (last, to) in times.iter().enumerate().skip(first) {
                    let allowed = 40 + (to - from) / (50 * MILLISECOND) + 1;
                    prop_assert!((last - first + 1) as u64 <= allowed);
                }
            }
        }
    }
}

#[test]
fn t07_a_client_that_ignores_retry_hints_is_throttled_on_all_connections_until_it_stops() {
    for connections in [1, 10, 300] {
        let (mut debts, mut next_read, mut refused) = (Debts::default(), vec![0; connections], 0);
        while let Some(now) = next_read.iter_mut().min().filter(|now| **now < 60 * SECOND) {
            debts.refused(&"flood", *now);
            refused += u32::from(*now >= 30 * SECOND);
            assert_eq!(debts.pause(&"another", *now), 0);
            *now += debts.pause(&"flood", *now).max(20_000);
        }
        assert!((refused / 30).abs_diff(REFUSAL_RATE.per_second) < 20, "{refused} over {connections}");
        assert_eq!(debts.pause(&"flood", 77 * SECOND), 0);
    }
}
