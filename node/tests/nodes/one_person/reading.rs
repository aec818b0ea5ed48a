//! Every record that a user is shown leaves an event that an auditor can find by that user and that record.

use std::collections::{BTreeMap, BTreeSet};
use std::thread::sleep;
use std::time::Duration;

use model::access::team::BuiltInRole;
use serde_json::{Value, json};

use super::account::Account;
use super::api::{self, each};
use super::generator::Generator;
use super::insider::{Insider, OWN, Step, Taken};
use super::installation::{self, AUDITOR, OWNER, PORT, day};
use super::records::{
    BY_DOCUMENT, BY_NAME, BY_SPELLING, BYSTANDERS, CROSSED, Records, STOLEN, SUBJECT, Traveller, everybody, markers,
};
use super::{Report, World, catches, check, selected};

const TEST: &str = "an_auditor_finds_every_record_that_one_person_was_shown";

/// How long the event of a change may take to reach the audit log.
const OUTBOX_WAIT: Duration = Duration::from_secs(1);

/// What at least one [`World`] must reach, so that the test is not vacuous.
const EXPECTED: [&str; 18] = [
    "Audit/Search shows a record",
    "Cases/Get shows a record",
    "Documents/Find shows a record",
    "Flights/Get shows a record",
    "Links/Show shows a record",
    "LookoutChecks/Duplicates shows a record",
    "LookoutChecks/Trial shows a record",
    "LookoutEdits/Get shows a record",
    "Lookouts/List shows a record",
    "Overrides/List shows a record",
    "Persons/Get shows a record",
    "Primary/Crossings shows a record",
    "Primary/Inspect shows a record",
    "Screening/Screen shows a record",
    "Secondary/Get shows a record",
    "Subjects/Get shows a record",
    "Lookouts/Remove",
    "Subjects/Remove",
];

#[test]
fn an_auditor_finds_every_record_that_one_person_was_shown() {
    check(TEST, worlds, run, &EXPECTED);
}

#[test]
#[ignore = "needs the injectable bugs of a build with --workspace"]
fn the_injected_bug_of_an_event_that_leaves_out_a_result_is_caught() {
    catches(TEST, "event-names-first-record-only", "/data-manager", "Lookouts/List showed");
}

/// One world for each role. The seed decides whether it has the small-team profile.
fn worlds(seed: u64) -> Vec<World> {
    let world =
        |role: &BuiltInRole| World { seed, small_team: (seed ^ u64::from(role.number())) & 1 == 1, role: *role };
    BuiltInRole::ALL.iter().map(world).collect()
}

/// Valid reads, some mutations of them, and a random request of every call that may show something.
fn steps(world: World) -> Vec<Step> {
    let mut generator = world.generator();
    let mut scripts = Vec::from_iter(plain_reads().into_iter().map(|step| vec![step]));
    scripts.extend(hidden_reads(&mut generator));
    let mutations = generator.mutations(&scripts);
    scripts.extend(mutations);
    for call in api::calls().iter().filter(|call| !api::only_writes(call)) {
        let focus = generator.pick(&everybody());
        scripts.push(vec![generator.step(OWN, call, focus)]);
    }
    generator.shuffled(scripts)
}

fn own_step(call: &str, request: Value) -> Step {
    Step::new(OWN, call, request)
}

fn plain_reads() -> Vec<Step> {
    let party = [BY_NAME, BY_DOCUMENT, CROSSED].map(Traveller::presented);
    let by_document = json!({"document": BY_DOCUMENT.passport});
    vec![
        own_step("AccessRequests/Gather", json!({"id": "$redress"})),
        own_step("Arrivals/Get", json!({"id": "$flight"})),
        own_step("Audit/Search", json!({"user": OWNER})),
        own_step("Audit/Shown", json!({"receipt": "$receipt"})),
        own_step("AuditTrail/List", json!({"user": OWNER})),
        own_step("Cases/Get", json!({"id": "$report"})),
        own_step("Cases/List", json!({"kind": "secondary"})),
        own_step("Cases/Timeline", CROSSED.query()),
        own_step(
            "ClearedMatches/Review",
            json!({"matches": [{"queries": [BY_NAME.query()], "reference": "1", "lookout": BY_DOCUMENT.id()}]}),
        ),
        own_step("Documents/Find", json!({"number": STOLEN.passport})),
        own_step("Flights/Get", json!({"id": "$flight"})),
        own_step("Inquiries/Find", json!({"question": by_document})),
        own_step("Links/Show", json!({"id": SUBJECT.id()})),
        own_step("LookoutEdits/Get", json!({"id": BY_NAME.id()})),
        own_step("Lookouts/List", json!({})),
        own_step("Narratives/Find", json!({"phrase": "false floor"})),
        own_step("Notices/List", json!({})),
        own_step("Overrides/List", json!({"lookout": BY_SPELLING.id()})),
        own_step("Persons/Get", json!({"id": CROSSED.id()})),
        own_step("Primary/Crossings", json!({"port": PORT})),
        own_step("Primary/Inspect", json!({"lane": "1", "travellers": party})),
        own_step("Redress/Stops", json!({"id": "$redress"})),
        own_step(
            "Screening/Batch",
            json!([{"row": 1, "question": by_document}, {"row": 2, "question": BY_NAME.query()}]),
        ),
        own_step("Screening/Screen", BY_NAME.query()),
        own_step("Secondary/Get", json!({"id": "$inspection"})),
        own_step("Subjects/Get", json!({"id": SUBJECT.id()})),
    ]
}

/// Reads that start from something an auditor may be unable to see: unsaved content, or a record that the insider
/// creates and then removes.
fn hidden_reads(generator: &mut Generator) -> Vec<Vec<Step>> {
    let (subject, lookout, subscription) = ("$Subjects/Create.id", "$Lookouts/Create.id", "$Subscriptions/Create.id");
    let mut scripts = vec![vec![
        own_step("Subscriptions/Create", json!({"name": "Crew", "until": day(30), "rows": 1})),
        own_step(
            "Subscriptions/AddRows",
            json!({"subscription": subscription, "rows": [{"row": 1, "queries": [BY_NAME.query()]}]}),
        ),
        own_step("Subscriptions/Hits", json!({"subscription": subscription})),
    ]];
    for level in ["1", "3", "4"] {
        scripts.push(vec![own_step("LookoutChecks/Trial", json!({"lookout": CROSSED.new_lookout(), "level": level}))]);
        scripts.push(vec![own_step(
            "LookoutChecks/Duplicates",
            json!({"lookout": BY_NAME.new_lookout(), "level": level}),
        )]);
    }
    for (level, about) in [("4", CROSSED), (generator.pick(&["3", "4"]), generator.pick(&BYSTANDERS))] {
        scripts.push(vec![
            own_step("Subjects/Create", json!({"subject": about.new_subject(), "level": level})),
            own_step("Links/Create", json!({"from": subject, "to": SUBJECT.id(), "kind": "other", "evidence": "Seen"})),
            own_step("Persons/Get", json!({"id": subject})),
            own_step("Persons/Search", json!({"question": about.query()})),
            own_step("Inquiries/Find", json!({"question": about.query()})),
            own_step("Links/Show", json!({"id": subject, "depth": 3})),
            own_step("Subjects/Remove", json!({"id": subject})),
        ]);
        scripts.push(vec![
            own_step("Lookouts/Create", json!({"lookout": about.new_lookout(), "level": level})),
            own_step("Inquiries/LookBack", json!({"id": lookout})),
            own_step("LookoutChecks/Trial", json!({"id": lookout})),
            own_step("LookoutChecks/Encounters", json!({"id": lookout})),
            own_step("Persons/Get", json!({"id": lookout})),
            own_step("Lookouts/Remove", json!({"id": lookout})),
        ]);
    }
    scripts
}

fn run(world: World, report: &mut Report) {
    let cluster = installation::start(world.small_team);
    let mut records = Records::write(&cluster, world.role);
    records.propose_edit(&cluster);
    report.findings.extend_from_slice(&records.failures);
    let mut auditor = Auditor {
        account: Account::of(&cluster, AUDITOR),
        records: &records,
        user: world.role.code(),
        found: BTreeMap::new(),
    };
    let mut insider = Insider::new(&cluster, world.role, &records);
    for (number, step) in selected(steps(world)) {
        // An earlier event about the same record must not be mistaken for this step's.
        let from = auditor.next_index();
        let sent_step = insider.take(number, step, report);
        auditor.judge(number, &sent_step, from, report);
    }
    auditor.look_again(report);
}

struct Auditor<'a> {
    account: Account<'a>,
    records: &'a Records,
    /// The insider.
    user: &'static str,
    /// The indexes of the events that were found, by the record's label.
    found: BTreeMap<&'static str, BTreeSet<u64>>,
}

impl Auditor<'_> {
    fn next_index(&mut self) -> u64 {
        let tree = self.account.must("Audit/Checkpoint", json!({}));
        tree["first"].as_u64().unwrap() + tree["size"].as_u64().unwrap()
    }

    /// The indexes of the insider's events about a record.
    fn search(&mut self, label: &str, from: u64) -> BTreeSet<u64> {
        let request = json!({"user": self.user, "record": self.records.id(label), "from": from, "limit": 1_000});
        let found = self.account.must("Audit/Search", request);
        each(&found["events"]).iter().filter_map(|event| event["index"].as_u64()).collect()
    }

    fn judge(&mut self, number: usize, Taken { call, request, answer, .. }: &Taken, from: u64, report: &mut Report) {
        let (sent, answered) = (request.to_string().to_lowercase(), answer.content().to_lowercase());
        let mut shown = markers();
        shown.retain(|(marker, _)| answered.contains(marker.as_str()) && !sent.contains(marker.as_str()));
        if shown.is_empty() {
            return;
        }
        report.reached.insert(format!("{call} shows a record"));
        if !answered.contains("released_by") {
            sleep(OUTBOX_WAIT);
        }
        let mut unfound = Vec::new();
        for (_, holders) in shown {
            match holders.iter().find_map(|label| Some((*label, self.search(label, from).pop_first()?))) {
                Some((label, index)) => {
                    self.found.entry(label).or_default().insert(index);
                }
                None => unfound.push(holders[0]),
            }
        }
        if !unfound.is_empty() {
            report.findings.push(format!("step {number}: {call} showed {unfound:?}, and the auditor finds no event"));
        }
    }

    /// Later steps, such as the removal of a hidden record, must not hide an event again.
    fn look_again(&mut self, report: &mut Report) {
        for (label, earlier) in std::mem::take(&mut self.found) {
            let lost = &earlier - &self.search(label, 0);
            if !lost.is_empty() {
                report.findings.push(format!("the auditor no longer finds the events {lost:?} by {label}"));
            }
        }
    }
}
