//! The sample month has realistic traffic patterns and its scripted scenes, and its steps can be run in order.

use std::collections::BTreeSet;

use model::access::reference::PortZones;
use model::base::ids::PortId;

use super::posts::{FABENS, OFFICER, POSTS, REDRESS_OFFICER, SUPERVISOR, wall_clock, weekday};
use super::*;

fn time(text: &str) -> UnixMillis {
    UnixMillis::read("time", text).expect("a time")
}

/// A sample month with the usual traffic. It includes the end of daylight saving time.
fn usual() -> SampleMonth {
    SampleMonth::new(1, time("2026-11-18T20:00:00Z"), 100)
}

fn count(month: &SampleMonth, is_wanted: impl Fn(&Task) -> bool) -> usize {
    month.steps.iter().filter(|step| is_wanted(&step.task)).count()
}

#[test]
fn the_same_seed_and_end_give_the_same_month() {
    let month = |seed| SampleMonth::new(seed, time("2026-11-18T20:00:00Z"), 10);
    assert!(month(1) == month(1) && month(1) != month(2));
}

#[test]
fn each_port_has_the_zone_that_a_node_gives_it() {
    let (zones, at) = (PortZones::new(None), time("2026-07-01T12:00:00Z"));
    for post in POSTS {
        let local = zones.wall_clock(&PortId::new(post.code).expect("a code"), at);
        assert!(local < at && local == wall_clock(post.zone, at), "{}", post.code);
    }
    assert_eq!(FABENS.time(Day::of(at), 90), time("2026-07-01T07:30:00Z"));
}

#[test]
fn traffic_has_rush_hours_weekends_and_regulars_and_few_parties_need_a_lane() {
    let month = usual();
    let (mut hours, mut days_at_blaine) = ([0; 24], [0; 7]);
    for journey in month.journeys() {
        match journey.port {
            "2404" => hours[(wall_clock(FABENS.zone, journey.at).0 / HOUR % 24) as usize] += 1,
            "3004" => days_at_blaine[weekday(Day::of(journey.at.before(8 * HOUR)))] += journey.people.len(),
            _ => {}
        }
    }
    assert!(hours[6] > 2 * hours[2] && hours[17] > 2 * hours[2], "{hours:?}");
    assert!(days_at_blaine[5] > days_at_blaine[3], "{days_at_blaine:?}");

    let people = Vec::from_iter(month.journeys().flat_map(|journey| &journey.people));
    let passports = BTreeSet::from_iter(people.iter().map(|person| &person.passport));
    assert!((9_000..16_000).contains(&people.len()) && passports.len() < people.len() / 2, "{}", people.len());
    // A step costs a log-on and a call or two, so their number decides how long the demo takes to start.
    assert!(month.steps.len() < 1_600, "{}", month.steps.len());
}

#[test]
fn every_step_follows_its_prerequisites_whatever_hour_the_month_ends() {
    for hour in 0..24 {
        let end = time("2027-01-10T00:00:30Z").after(hour * HOUR);
        let month = SampleMonth::new(hour, end, 5);
        let (mut approved, mut stages) = (BTreeSet::new(), vec![0; month.referrals.len()]);
        assert!(month.steps.is_sorted_by_key(|step| step.at));
        for Timed { at, by, task } in &month.steps {
            assert!(*at <= end && end.since(*at) <= DAYS * DAY);
            let staff_port = STAFF.iter().find(|member| member.user == *by).map(|member| member.port);
            let port =
                staff_port.or([OFFICER, SUPERVISOR, REDRESS_OFFICER].contains(by).then_some(FABENS.code)).expect(by);
            let mut advance = |index: usize, stage| {
                assert_eq!((stages[index], month.referrals[index].journey.port), (stage, port), "{task:?}");
                stages[index] += 1;
            };
            match task {
                Task::ApproveLookout(index) => assert!(approved.insert(*index)),
                Task::Upload(journeys) => assert!(journeys.iter().all(|journey| journey.at <= *at)),
                Task::Pass(journey) => assert_eq!(journey.port, port),
                Task::Refer(index) => {
                    assert!(month.referrals[*index].lookout.is_none_or(|lookout| approved.contains(&lookout)));
                    advance(*index, 0);
                }
                Task::Take(index) => advance(*index, 1),
                Task::Conclude(index) => advance(*index, 2),
                Task::SignOff(index) => advance(*index, 3),
                Task::ReviewPapers(index) => advance(*index, 4),
                _ => {}
            }
        }
        assert_eq!(count(&month, |task| matches!(task, Task::EnterLookout(_))), month.lookouts.len());
        assert_eq!(approved.len(), month.lookouts.len());
        // The month ends with a referral in each open stage: waiting, in progress and awaiting sign-off.
        assert!([1, 2, 3].iter().all(|stage| stages.contains(stage)), "{stages:?}");
        assert_eq!(count(&month, |task| matches!(task, Task::SubmitManifest(_))), 7);
        assert_eq!(count(&month, |task| matches!(task, Task::OpenRedress(_))), 3);
        assert_eq!(month.journeys().filter(|journey| journey.people[0].passport == "GX4410932").count(), 6);
    }
}

#[test]
fn no_seat_is_taken_twice_and_no_citizen_is_refused() {
    let month = usual();
    for step in &month.steps {
        let Task::SubmitManifest(flight) = &step.task else { continue };
        let seats = Vec::from_iter(flight.bookings.iter().flat_map(|it| &it.travellers).map(|(_, seat)| seat));
        assert!(seats.len() > 50 && BTreeSet::from_iter(&seats).len() == seats.len(), "{}", flight.number);
    }
    let refused = month.referrals.iter().filter(|it| matches!(it.story.disposition, Some("refused" | "withdrawn")));
    let classes = BTreeSet::from_iter(refused.map(|it| it.journey.people[0].class));
    assert!(!classes.is_empty() && !classes.contains("USC") && !classes.contains("LPR"), "{classes:?}");
}
