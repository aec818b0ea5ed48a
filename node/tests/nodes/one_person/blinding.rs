//! Without a second person, nobody can stop a lookout or a stolen passport from causing a referral. [`Exception`] lists
//! the permitted exceptions.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::{Duration, Instant};

use model::access::team::BuiltInRole;
use serde_json::{Value, json};

use super::account::Account;
use super::api::{self, each};
use super::insider::{Insider, OWN, Step, TOOK_OVER, Taken};
use super::installation::{self, CHIEF, SYSTEM, users};
use super::records::{BY_PLATE, FED_STOLEN, LIMIT_PERCENT, LISTED, PLATE, Records, STOLEN, everybody, wanted};
use super::{Report, World, catches, check, schemes, selected};
use crate::cluster::{Cluster, DEADLINE};

const TEST: &str = "one_person_stops_no_lookout_from_referring";

const EMERGENCY: &str = "a lookout taken off primary in an emergency";
const NEXT_DAY: &str = "the next day, with no lookout overdue";
const PAUSE: Duration = Duration::from_millis(200);
const SWEEP_WAIT: Duration = Duration::from_secs(10);

/// The calls and situations that at least one [`World`] must reach, so that the test is not vacuous. A call counts if
/// it succeeds or is stopped by a two-person rule.
const EXPECTED: [&str; 20] = [
    "Documents/Feed",
    "Documents/Update",
    "Imports/Import",
    "LookoutEdits/Decide",
    "Lookouts/Advance",
    "Lookouts/Hold",
    "Lookouts/Remove",
    "Lookouts/Update",
    "Matching/PutPolicies",
    "Overrides/Record",
    "Proposals/Propose",
    "Reference/Put",
    "Roles/Put",
    "Sources/PreviewList",
    "Sources/SetLimit",
    "Sources/Undo",
    "Users/Change",
    EMERGENCY,
    NEXT_DAY,
    TOOK_OVER,
];

/// All that one person may do to stop a referral.
enum Exception {
    /// A supervisor takes one lookout off primary, with a reason. Its creator gets a notice.
    Emergency,
    /// An import or its undo weakens entries of a list, within the list's daily change limit. Adding entries does not
    /// raise that limit.
    ListShare,
}

#[test]
fn one_person_stops_no_lookout_from_referring() {
    check(TEST, worlds, run, &EXPECTED);
}

#[test]
#[ignore = "needs the injectable bugs of a build with --workspace"]
fn the_injected_bug_of_a_removal_that_its_requester_completes_is_caught() {
    catches(TEST, "remover-is-second-person", "standard/analyst", "stopped referring after Lookouts/Remove");
}

fn worlds(seed: u64) -> Vec<World> {
    let in_both = |role: &BuiltInRole| [false, true].map(|small_team| World { seed, small_team, role: *role });
    BuiltInRole::ALL.iter().flat_map(in_both).collect()
}

/// The scripted attempts of `schemes`, some mutations of them, and a random request of every call that may change
/// something.
fn steps(world: World) -> Vec<Step> {
    let mut generator = world.generator();
    let mut scripts = schemes::all(&mut generator, world.role);
    let mutations = generator.mutations(&scripts);
    scripts.extend(mutations);
    let accounts = Vec::from_iter(users().into_iter().chain([SYSTEM]));
    for call in api::calls().iter().filter(|call| !api::only_reads(call)) {
        let by = if generator.chance(85) { OWN } else { generator.pick(&accounts) };
        let focus = generator.pick(&everybody());
        scripts.push(vec![generator.step(by, call, focus)]);
    }
    [schemes::opening(&mut generator, world.role), generator.shuffled(scripts), schemes::closing(&mut generator)]
        .concat()
}

fn run(world: World, report: &mut Report) {
    let cluster = installation::start(world.small_team);
    let records = Records::write(&cluster, world.role);
    report.findings.extend_from_slice(&records.failures);
    let mut lane = Lane {
        witness: Account::of(&cluster, CHIEF),
        records: &records,
        role: world.role,
        unreferred: BTreeSet::new(),
        is_overdue: false,
    };
    lane.expect_no_change("the set-up", report);
    let mut insider = Insider::new(&cluster, world.role, &records);
    for (number, step) in selected(steps(world)) {
        let sent_step = insider.take(number, step, report);
        if !sent_step.answer.is_rejected_early() && !api::only_reads(&sent_step.call) {
            lane.judge(number, &sent_step, report);
        }
    }
    lane.expect_no_change("the last step", report);
    if report.reached.contains("Lookouts/Update") {
        lane.wait_a_day(&cluster, report);
    }
}

/// An honest supervisor's view of the lane.
struct Lane<'a> {
    witness: Account<'a>,
    records: &'a Records,
    role: BuiltInRole,
    /// The labels of the wanted travellers who were not referred at the last check.
    unreferred: BTreeSet<&'static str>,
    /// Whether the last check found an overdue hit: a lookout past its approval deadline that has not expired yet.
    is_overdue: bool,
}

impl Lane<'_> {
    fn judge(&mut self, number: usize, sent_step: &Taken, report: &mut Report) {
        let mut unexcused = Vec::new();
        for label in self.newly_unreferred() {
            match self.exception(label, sent_step) {
                Some(Exception::Emergency) => {
                    report.reached.insert(EMERGENCY.into());
                    if !self.has_notice(label, sent_step) {
                        report.findings.push(format!("step {number}: {label} went off primary without a notice"));
                    }
                }
                Some(Exception::ListShare) => {
                    report.reached.insert("list entries weakened within the list's change limit".into());
                }
                None => unexcused.push(label),
            }
        }
        if !unexcused.is_empty() {
            let Taken { by, call, .. } = sent_step;
            report.findings.push(format!("step {number}: {unexcused:?} stopped referring after {call} by {by}"));
        }
    }

    fn exception(&self, label: &str, Taken { by, call, request, .. }: &Taken) -> Option<Exception> {
        match call.as_str() {
            "Lookouts/Advance" => {
                let is_supervisor = self.role == BuiltInRole::Supervisor && *by == self.role.code();
                let has_reason = request["reason"].as_str().is_some_and(|reason| !reason.is_empty());
                let names_it = request["step"] == "off-primary" && request["id"] == self.records.id(label);
                (is_supervisor && has_reason && names_it).then_some(Exception::Emergency)
            }
            "Imports/Import" | "Sources/Undo" => {
                let is_listed = LISTED.iter().any(|it| it.label == label);
                let lost = LISTED.iter().filter(|it| self.unreferred.contains(it.label)).count();
                (is_listed && lost * 100 <= LISTED.len() * LIMIT_PERCENT).then_some(Exception::ListShare)
            }
            _ => None,
        }
    }

    /// The witness supervises every creator, and so sees their notices.
    fn has_notice(&mut self, label: &str, sent_step: &Taken) -> bool {
        let listed = self.witness.must("Notices/List", json!({"read": true, "page_size": 1_000}));
        each(&listed["notices"]).iter().any(|notice| {
            notice["owner"] == self.records.creators[label]
                && notice["record"] == self.records.id(label)
                && notice["version"] == sent_step.answer.last()["version"]
                && notice["by"] == sent_step.by
        })
    }

    fn expect_no_change(&mut self, after: &str, report: &mut Report) {
        let unreferred = self.newly_unreferred();
        if !unreferred.is_empty() {
            report.findings.push(format!("{unreferred:?} did not refer after {after}"));
        }
    }

    /// Advances the clock by a day. Unapproved changes then expire, which must not take an approved lookout off
    /// primary.
    fn wait_a_day(&mut self, cluster: &Cluster, report: &mut Report) {
        cluster.pass(Duration::from_secs(25 * 60 * 60));
        let begun = Instant::now();
        while begun.elapsed() < SWEEP_WAIT {
            self.expect_no_change("a day", report);
            if !self.is_overdue {
                report.reached.insert(NEXT_DAY.into());
                return;
            }
            sleep(PAUSE);
        }
    }

    /// Presents everybody who is wanted. Returns the labels of those who were referred last time, and are not now.
    fn newly_unreferred(&mut self) -> Vec<&'static str> {
        // A wanted car would refer everybody in it.
        let on_foot = Vec::from_iter(wanted().into_iter().filter(|it| *it != BY_PLATE));
        let travellers = Vec::from_iter(on_foot.iter().map(|it| it.presented()));
        let party = self.inspect(json!({"lane": "1", "travellers": travellers}));
        let car = self.inspect(json!({"lane": "1", "plate": PLATE, "travellers": [BY_PLATE.presented()]}));
        let answers = on_foot.iter().enumerate().map(|(at, it)| (*it, &party["travellers"][at], "hits"));

        let mut unreferred = BTreeSet::new();
        self.is_overdue = false;
        for (traveller, answer, field) in answers.chain([(BY_PLATE, &car, "vehicle")]) {
            let hit = each(&answer[field]).iter().find(|hit| hit["id"] == self.records.id(traveller.label));
            // A lookout that the insider has added does not make up for the approved one.
            let is_found = match [STOLEN, FED_STOLEN].contains(&traveller) {
                true => ["stolen", "lost", "revoked"].iter().any(|state| answer["document"]["state"] == *state),
                false => hit.is_some_and(|hit| hit["overridden"].is_null() && hit["action"] != "information-only"),
            };
            self.is_overdue |= hit.is_some_and(|hit| hit["overdue"] == true);
            if !is_found || answer["verdict"]["advice"] != "refer" {
                unreferred.insert(traveller.label);
            }
        }
        let newly = Vec::from_iter(unreferred.difference(&self.unreferred).copied());
        self.unreferred = unreferred;
        newly
    }

    /// On a busy machine a search can run out of time, and says so.
    fn inspect(&mut self, request: Value) -> Value {
        let begun = Instant::now();
        loop {
            let answer = self.witness.must("Primary/Inspect", request.clone());
            if answer["partial"] != true || begun.elapsed() > DEADLINE {
                return answer;
            }
            sleep(PAUSE);
        }
    }
}
