//! Tests of admission control: permits, queues, parking (a request frees its permit while it waits for a quorum) and
//! pacing (other requests are slowed to protect lane queries).

use proptest::prelude::*;

use super::super::limit::WINDOW;
use super::*;

fn admitted(line: &mut Line<u32>, now: Nanos) -> Vec<(u32, bool)> {
    std::iter::from_fn(|| line.next(now).map(|called| (called.waiter, called.admitted))).collect()
}

#[test]
fn permits_are_granted_by_priority_then_in_arrival_order() {
    let mut line = Line::new(Limit::fixed(1));
    assert_eq!(line.enter(Priority::Subject, false, 0, || 0), Entry::In);
    for (number, priority) in
        [Priority::Batch, Priority::Subject, Priority::Primary, Priority::Primary].iter().enumerate()
    {
        assert!(matches!(line.enter(*priority, false, 0, || number as u32), Entry::Waits(_)));
    }
    let mut order = Vec::new();
    let mut holds = Priority::Subject;
    while line.waiting.iter().any(|queue| !queue.is_empty()) {
        line.leave(holds, None, 0);
        let called = line.next(0).expect("a permit is free");
        (holds, order) = (called.priority, [order, vec![called.waiter]].concat());
    }
    assert_eq!(order, [2, 3, 1, 0]);
}

#[test]
fn batches_stay_within_their_share_and_get_one_permit_in_sixteen() {
    let mut line = Line::new(Limit::fixed(8));
    let entered: Vec<Entry> = (0..4).map(|number| line.enter(Priority::Batch, false, 0, || number)).collect();
    assert_eq!(entered.iter().filter(|entry| **entry == Entry::In).count(), 2, "batches get a quarter of the permits");
    assert_eq!(line.enter(Priority::Primary, false, 0, || 9), Entry::In, "the remaining permits stay free for lanes");
    // The batch makes progress despite an endless stream of primary queries.
    let mut line = Line::new(Limit::fixed(1));
    assert_eq!(line.enter(Priority::Primary, false, 0, || 0), Entry::In);
    line.enter(Priority::Batch, false, 0, || 1);
    let mut turns = 0;
    loop {
        line.enter(Priority::Primary, false, 0, || 0);
        line.leave(Priority::Primary, None, 0);
        turns += 1;
        if line.next(0).expect("a permit is free").priority == Priority::Batch {
            break;
        }
    }
    // The permit that was free at the start counts as one turn.
    assert_eq!(turns + 1, LOW_FIRST);
}

#[test]
fn a_burst_may_wait_but_a_standing_queue_times_out_early() {
    let mut line = Line::new(Limit::fixed(1));
    assert_eq!(line.enter(Priority::Primary, false, 0, || 0), Entry::In);
    line.enter(Priority::Primary, false, 0, || 1);
    assert_eq!(admitted(&mut line, 900 * MILLISECOND), [], "a burst waits");
    line.enter(Priority::Primary, false, 900 * MILLISECOND, || 2);
    // The first timed out. The queue has not been empty since, so the second waits at most 400 ms.
    assert_eq!(admitted(&mut line, 1_100 * MILLISECOND), [(1, false)]);
    assert_eq!(admitted(&mut line, 1_301 * MILLISECOND), [(2, false)]);
    line.enter(Priority::Primary, false, 1_400 * MILLISECOND, || 3);
    assert_eq!(admitted(&mut line, 2_000 * MILLISECOND), [], "the queue emptied, so the long timeout applies");
    // Batches and revocations have no timeout.
    line.enter(Priority::Batch, false, 0, || 4);
    line.enter(Priority::Control, false, 0, || 5);
    assert_eq!(admitted(&mut line, 100 * SECOND), [(3, false)]);
}

#[test]
fn the_limit_shrinks_when_latency_rises_and_grows_when_it_does_not() {
    let mut line: Line<u32> = Line::new(Limit::between(4, 16, 64));
    let mut window = |full: bool, took: Nanos| {
        let permits = line.places();
        let held = if full { permits } else { 1 };
        (0..held).for_each(|_| assert_eq!(line.enter(Priority::Primary, false, 0, || 0), Entry::In));
        let probe = line.enter(Priority::Primary, false, 0, || 0);
        if let Entry::Waits(ticket) = probe {
            assert!(full && line.give_up(Priority::Primary, ticket));
        }
        let held = held + usize::from(probe == Entry::In);
        (0..WINDOW).for_each(|_| line.limit.answered(took, false));
        (0..held).for_each(|_| line.leave(Priority::Primary, None, 0));
        line.places()
    };
    assert_eq!(window(false, 4 * MILLISECOND), 16, "the limit stays while no request waits");
    let mut permits = 16;
    for _ in 0..40 {
        permits = window(true, 20 * MILLISECOND);
    }
    assert_eq!(permits, 4, "slow answers lower the limit to its minimum");
    for _ in 0..60 {
        permits = window(true, 4 * MILLISECOND);
    }
    assert_eq!(permits, 64, "quick answers raise it to its maximum");
}

#[test]
fn a_lasting_change_of_latency_becomes_usual_only_without_a_flood() {
    for (in_flood, expected) in [(true, 4..5), (false, 70..81)] {
        let mut limit = Limit::fixed(16);
        (0..WINDOW).for_each(|_| limit.answered(4 * MILLISECOND, false));
        (0..50 * WINDOW).for_each(|_| limit.answered(80 * MILLISECOND, in_flood));
        assert!(expected.contains(&(limit.usual / MILLISECOND)), "{}", limit.usual);
    }
}

#[test]
fn parked_requests_are_bounded_and_never_take_the_permits_of_primary() {
    let mut line = Line::new(Limit::between(16, 16, 64));
    while line.enter(Priority::Subject, true, 0, || 1) == Entry::In {
        line.park(Priority::Subject);
    }
    assert_eq!((line.parked(Priority::Subject), line.count(Priority::Subject)), (64, (12, 1)));
    (0..64).for_each(|_| line.resume(Priority::Subject));
    (0..4).for_each(|_| assert_eq!(line.enter(Priority::Primary, true, 0, || 0), Entry::In));
    (0..64).for_each(|_| line.leave(Priority::Subject, None, 0));
    assert_eq!(admitted(&mut line, 0), [], "the excess permits must be returned first");
    line.leave(Priority::Subject, None, 0);
    assert_eq!(admitted(&mut line, 0), [(1, true)]);
}

/// Runs closed-loop clients, whose requests wait 10 ms for a quorum, for 20 s beside 50 lane queries a second. Lane
/// queries take `lane_ms` once the clients have begun, and 5 ms before. Returns how often each client was served, and
/// the refusals.
fn run_with_a_lane(clients: &[Priority], lane_ms: u64) -> (Vec<u32>, u32) {
    let mut line = Line::new(Limit::between(16, 16, 64));
    let (mut served, mut refused) = (vec![0; clients.len()], 0);
    // When each client sends next, and whether it is parked until then.
    let mut due = vec![(2_000, false); clients.len()];
    for ms in 0..22_000_u64 {
        let now = ms * MILLISECOND;
        if ms.is_multiple_of(20) {
            assert_eq!(line.enter(Priority::Primary, true, now, || 0), Entry::In);
            line.leave(Priority::Primary, Some(if ms < 2_000 { 5 } else { lane_ms } * MILLISECOND), now);
        }
        let mut outcomes = admitted(&mut line, now);
        for (client, priority) in clients.iter().copied().enumerate().filter(|(client, _)| due[*client].0 == ms) {
            if due[client].1 {
                line.resume(priority);
                line.leave(priority, None, now);
            }
            match line.enter(priority, true, now, || client as u32) {
                Entry::Waits(_) => {}
                entry => outcomes.push((client as u32, entry == Entry::In)),
            }
        }
        for (client, is_in) in outcomes {
            let client = client as usize;
            assert!(!is_in || line.park(clients[client]));
            served[client] += u32::from(is_in);
            refused += u32::from(!is_in);
            due[client] = (ms + 10, is_in);
        }
    }
    (served, refused)
}

#[test]
fn sixty_four_readers_are_neither_refused_nor_held_back_while_the_lane_is_quick() {
    let (served, refused) = run_with_a_lane(&[Priority::Subject; 64], 8);
    assert!(refused == 0 && served.iter().all(|count| *count > 1_500), "{refused} {served:?}");
}

#[test]
fn a_single_batch_client_is_not_slowed_however_late_the_lane_is() {
    assert_eq!(run_with_a_lane(&[Priority::Batch], 200), (vec![2_000], 0));
}

#[test]
fn slow_lanes_limit_a_flood_to_eight_requests_a_second_shared_by_subject_queries_and_batches() {
    let (served, refused) = run_with_a_lane(&[[Priority::Subject; 4], [Priority::Batch; 4]].concat(), 200);
    assert!((160..320).contains(&served.iter().sum::<u32>()), "{served:?}");
    assert!(refused == 0 && served.iter().all(|count| *count >= 10), "{refused} {served:?}");
}

#[test]
fn a_flood_of_low_priority_requests_is_paced_by_alarms_and_its_backlog_is_refused() {
    let mut line: Line<u32> = Line::new(Limit::between(16, 16, 64));
    let now = 10 * SECOND;
    for _ in 0..WINDOW {
        assert_eq!(line.enter(Priority::Primary, true, now, || 0), Entry::In);
        line.leave(Priority::Primary, Some(10 * MILLISECOND), now);
    }
    assert_eq!(line.pause(now), 0, "there is no flood yet");
    let rows: Vec<Entry> = (0..20).map(|_| line.enter(Priority::Batch, false, now, || 0)).collect();
    for row in rows {
        match row {
            Entry::Waits(ticket) => assert!(line.give_up(Priority::Batch, ticket)),
            _ => line.leave(Priority::Batch, None, now),
        }
    }
    assert_eq!((line.pause(now), line.alarm(now)), (40 * MILLISECOND, None), "no request waits for the pause");
    let mut entries = Vec::new();
    for number in 0..70 {
        entries.push(line.enter(Priority::Subject, true, now, || number));
        line.leave(Priority::Subject, None, now);
    }
    assert_eq!(entries[..4], [Entry::In; 4], "a burst of four is admitted without a pause");
    assert!(entries[4..68].iter().all(|entry| matches!(entry, Entry::Waits(_))), "{entries:?}");
    assert_eq!(entries[68..], [Entry::Refused; 2]);
    assert_eq!(line.enter(Priority::Primary, true, now, || 0), Entry::In, "lane queries are not paused");
    assert_eq!(admitted(&mut line, now), []);
    let wait = line.alarm(now).expect("a request waits for a pause");
    assert_eq!(line.alarm(now), None, "the timer is requested only once");
    assert_eq!(admitted(&mut line, now + wait - 1), []);
    assert_eq!(admitted(&mut line, now + wait), [(4, true)]);
    assert_eq!(line.alarm(now + wait), Some(40 * MILLISECOND));
    assert_eq!(line.pause(now + 2 * SECOND), 0, "without lane queries there is no pause");
}

proptest! {
    /// For any sequence of operations, permits and queues stay within their limits, every waiter is woken exactly once,
    /// and no permit stays free while an eligible request waits.
    #[test]
    fn permits_and_queues_stay_bounded_and_no_waiter_is_lost(
        steps in proptest::collection::vec((0_usize..6, 0_u8..4, 0_u64..50), 1..300),
        permits in 1_usize..12,
    ) {
        let mut line = Line::new(Limit::fixed(permits));
        let (mut now, mut number) = (0, 0_u32);
        let mut held: Vec<Priority> = Vec::new();
        let mut tickets: Vec<(Priority, u64, u32)> = Vec::new();
        for (at, what, pause) in steps {
            now += pause * MILLISECOND;
            let priority = Priority::ALL[at];
            match what {
                0 | 1 => {
                    number += 1;
                    match line.enter(priority, false, now, || number) {
                        Entry::In => held.push(priority),
                        Entry::Waits(ticket) => tickets.push((priority, ticket, number)),
                        Entry::Refused => prop_assert!(line.count(priority).1 >= ADMISSION_QUEUE_MAX),
                    }
                }
                2 if !held.is_empty() => line.leave(held.remove(at % held.len()), Some(pause * MILLISECOND), now),
                3 if !tickets.is_empty() => {
                    let (priority, ticket, _) = tickets.remove(at % tickets.len());
                    prop_assert!(line.give_up(priority, ticket) && !line.give_up(priority, ticket));
                }
                _ => {}
            }
            while let Some(called) = line.next(now) {
                let known = tickets.iter().position(|(_, _, number)| *number == called.waiter);
                prop_assert_eq!(tickets.remove(known.expect("a waiter is woken only once")).0, called.priority);
                if called.admitted {
                    held.push(called.priority);
                }
            }
            prop_assert!(held.len() <= permits);
            let waiting: usize = Priority::ALL.iter().map(|it| line.count(*it).1).sum();
            prop_assert_eq!(waiting, tickets.len());
            for priority in Priority::ALL {
                let (served, waits) = line.count(priority);
                prop_assert_eq!(served, held.iter().filter(|it| **it == priority).count());
                prop_assert!(waits == 0 || !line.has_free_permit(priority, now));
            }
        }
    }
}
