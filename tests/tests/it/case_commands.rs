//! The commands for cases, against a real node.

use portcullis_tests::{Cli, Playground, PlaygroundOptions, Ran, days_from_now as day};
use serde_json::{Value, json};

const IVAN: &str = "--name Ivan_Petrov --dob 1970-01-02";

struct Desk {
    playground: Playground,
    cli: Cli,
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("not text: {value}")).to_string()
}

impl Desk {
    fn start() -> Self {
        let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
        Self { cli: playground.cli(), playground }
    }

    /// Runs a line in which `_` is a space within a value.
    fn run(&self, line: &str) -> Ran {
        let words: Vec<String> = line.split_whitespace().map(|word| word.replace('_', " ")).collect();
        self.cli.run(&words.iter().map(String::as_str).collect::<Vec<_>>())
    }

    fn json(&self, line: &str) -> Value {
        self.run(line).ok().json()
    }

    fn create(&self, line: &str) -> String {
        text(&self.json(line)["number"])
    }

    /// Runs each step as a subcommand on the case, and returns the resulting case.
    fn steps(&self, kind: &str, case: &str, steps: &[&str]) -> Value {
        for step in steps {
            self.json(&format!("{kind} {step} {case}"));
        }
        self.json(&format!("{kind} show {case}"))
    }

    fn prints(&self, line: &str, parts: &[&str]) {
        let printed = self.run(&format!("{line} --output text")).ok().stdout;
        for part in parts {
            assert!(printed.contains(part), "`{part}` is not in: {printed}");
        }
    }

    /// Creates a lookout for Ivan and refers a traveller of his name. Returns the lookout and the inspection.
    fn refer(&self) -> (String, String) {
        let lookout = self.json(&format!("lookout create {IVAN} --action refer --reason Warrant"));
        self.playground.indexed();
        assert!(self.cross("referred --referral customs"));
        (text(&lookout["id"]), text(&self.json("secondary queue")["cases"][0]["number"]))
    }

    /// Returns whether the lane advised a referral.
    fn cross(&self, disposition: &str) -> bool {
        let traveller = format!("--lane 4 {IVAN} --document passport:BG123456:BGR");
        let answer = self.json(&format!("primary inspect {traveller}"));
        self.json(&format!("primary dispose {} {traveller} --disposition {disposition}", text(&answer["encounter"])));
        answer["refer"] == true
    }
}

#[test]
fn a_referral_ends_in_a_seizure_and_a_signed_off_admission() {
    let desk = Desk::start();
    let (lookout, case) = desk.refer();
    desk.prints(&format!("secondary take {}", case.to_lowercase()), &["in-progress", "undecided, Ivan Petrov"]);
    desk.run(&format!("secondary note {case} --text Late --expected-version 1")).fails(7, &["stale-version"]);
    desk.run(&format!("secondary conclude {case} --disposition refused")).fails(2, &["--disposition: confirm or"]);
    let item = "Watches,_gold,kind=merchandise,quantity=12,value=8400";
    let seizure = desk.json(&format!("seizure create --parent {case} --statute 19_USC_1497 --item {item}"));
    let steps = ["confirm --reason Fingerprints", "conclude --disposition admitted --class B2", "sign-off"];
    let closed = desk.steps("secondary", &case, &steps);
    assert_eq!((&closed["state"], &closed["version"]), (&json!("closed"), &json!(5)));
    assert_eq!(closed["details"]["secondary"]["closed_by"], "supervisor");

    desk.prints("secondary queue", &["No open inspections."]);
    desk.prints("notice list", &["match-confirmed", &lookout]);
    desk.prints("timeline --document BG123456", &[&case, &text(&seizure["number"]), "USD 8400", "admitted, B2, until"]);
    assert_eq!(desk.json(&format!("find {IVAN} --kind seizure"))["found"][0]["id"], seizure["id"]);
}

#[test]
fn a_party_is_listed_taken_and_signed_off_together() {
    let desk = Desk::start();
    desk.json(&format!("lookout create {IVAN} --action armed-and-dangerous --reason Warrant"));
    desk.playground.indexed();
    let party = "--lane 4 --name Ivan_Petrov --name Mira_Petrova --dob 1970-01-02 --dob 1975-03-04 --plate TX:ABC1234";
    let encounter = text(&desk.json(&format!("primary inspect {party}"))["encounter"]);
    desk.json(&format!("primary dispose {encounter} {party} --disposition referred --referral customs"));
    desk.prints("secondary parties", &["Ivan Petrov", "Mira Petrova", "ABC1234"]);
    let parties = desk.json("secondary parties")["parties"].take();
    assert_eq!(parties.as_array().unwrap().len(), 1, "{parties}");
    assert!(parties[0]["safety"].to_string().contains("armed-and-dangerous"), "{parties}");
    let [ivan, mira] = [0, 1].map(|index| text(&parties[0]["members"][index]["number"]));

    desk.run(&format!("secondary take {mira} --party")).ok();
    desk.run(&format!("secondary escalate {mira} --reason Unsure")).fails(2, &["0 hits"]);
    assert_eq!(desk.json("secondary escalations")["cases"], json!([]));
    desk.steps("secondary", &ivan, &["confirm --reason Fingerprints", "conclude --disposition detained"]);
    desk.steps("secondary", &mira, &["conclude --disposition paroled"]);
    desk.run(&format!("secondary sign-off {ivan} --party")).ok();
    assert_eq!(desk.steps("secondary", &mira, &[])["state"], "closed");
    assert_eq!(desk.json("secondary parties")["parties"], json!([]));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_false_match_goes_through_redress_and_then_passes() {
    let desk = Desk::start();
    let (lookout, stop) = desk.refer();
    let steps = [
        "take",
        "release",
        "take",
        "unassign",
        "take --remark Again",
        "exam --kind baggage --positive",
        "finding --kind agriculture --text Apples",
        "notice --oral --language Bulgarian",
        "reject --reason Photograph",
        "conclude --disposition refused",
        "send-back --reason Why",
        "conclude --disposition admitted --class F1 --admit-until D/S",
        "sign-off",
    ];
    assert_eq!(desk.steps("secondary", &stop, &steps)["log"].as_array().unwrap().len(), steps.len());
    desk.run(&format!("secondary take {stop}")).fails(2, &["take: is not possible"]);
    let result = desk.json(&format!("--as redress secondary show {stop}"));
    assert_eq!((&result["result_only"], &result["log"]), (&json!(true), &json!([])));

    let request = "--request misidentification --route trip --statement Stopped --document BG123456:BGR";
    let case = desk.create(&format!("redress open {IVAN} {request}"));
    desk.run(&format!("--as officer redress show {case}")).fails(2, &["CASE: is not"]);
    let correction = format!("lookout {lookout} --expected-version 1 --remarks Has_a_scar --text");
    desk.run(&format!("redress correct {case} --expected-version 9 {correction} T")).fails(7, &["stale-version"]);
    desk.run(&format!("redress correct {case} {correction} _")).fails(2, &["--text"]);
    assert_eq!(desk.json(&format!("redress correct {case} {correction} Scar"))["record"]["version"], 2);
    let subject = text(&desk.json(&format!("subject create {IVAN}"))["id"]);
    desk.json(&format!("redress correct {case} subject {subject} --expected-version 1 --eyes GRN --text Eyes"));
    let steps = [
        &format!("log-correction --record {subject} --text Checked"),
        "extend-deadline --reason Backlog",
        "override --reason Photograph",
        "decide --outcome partly-granted --exemption j2,k2 --explanation Cleared",
        "appeal --grounds Incomplete",
        "decide --as redress-2 --outcome granted --explanation Cleared",
    ];
    let closed = desk.steps("redress", &case, &steps);
    assert_eq!(closed["state"], "closed");
    let waiting = text(&desk.json(&format!("override list {lookout}"))["overrides"][0]["id"]);
    desk.json(&format!("--as supervisor override approve {lookout} {waiting}"));
    assert_eq!([text(&closed["log"][0]["record"]), text(&closed["log"][1]["record"])], [lookout, subject]);
    desk.playground.indexed();
    assert!(!desk.cross("admitted --class F1"));
    desk.prints(&format!("redress stops {case}"), &["Before redress: stopped at 1 of 1", "stopped at 0 of 1"]);
    desk.prints(&format!("redress letter {case}"), &["Dear Ivan Petrov,", &case]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn every_other_kind_runs_its_course_and_bad_input_names_its_flag() {
    let desk = Desk::start();
    let (lookout, _) = desk.refer();
    let link = format!("link --lookout {lookout} --reason Named");

    let moir = desk.create(&format!("moir create --category security --narrative Fence --occurred {}", day(-3)));
    let steps =
        ["revise --place Gate", &link, "submit", "nominate --behaviour photo,survl --nexus N", "sar-sent --receipt R1"];
    assert_eq!(desk.steps("moir", &moir, &steps)["state"], "sent");
    desk.prints(&format!("moir show {moir}"), &["Fence", ", Gate", "photo, survl", "receipt R1"]);
    assert_eq!(desk.json(&format!("moir show {moir} --version 1"))["state"], "draft");

    let party = "cmir create --direction inbound --person Ann_Lee,dob=1970 --person Bo_Lee --amount 6000 --amount";
    let cmir = desk.create(&format!("{party} 3900,currency=EUR,usd=4000.01,person=2,undeclared=true"));
    desk.steps("cmir", &cmir, &["revise --origin Madrid", "correct-person --nationality CAN --reason Passport"]);
    desk.prints(&format!("cmir show {cmir}"), &["born 1970, CAN", "Bo Lee", "Madrid", "10000.01, REPORT REQUIRED"]);

    let seizure = desk.create("seizure create --statute S --item Ham,kind=agriculture,quantity=2,unit=kg");
    let steps = [
        "add-item --description Knife --kind weapon --quantity 1",
        "custody --item 1 --custodian Incinerator --disposal destroyed",
        "custody --item 2 --custodian Owner --disposal returned",
        &format!("dates --penalty 300 --closed {}", day(0)),
    ];
    assert_eq!(desk.steps("seizure", &seizure, &steps)["state"], "closed");
    let reopened = desk.steps("seizure", &seizure, &["reopen --reason Petition"]);
    desk.prints("seizure list", &["S, not appraised"]);
    assert_eq!(reopened["state"], "open");
    desk.json(&format!("link add {} {lookout} --kind other --evidence Label", text(&reopened["id"])));
    portcullis_tests::wait_for("the link", std::time::Duration::from_secs(30), || {
        (desk.json(&format!("link show {lookout}"))["nodes"][1]["kind"] == "seizure").then_some(())
    });

    let i94 = desk.create(&format!("i94 create --name Cy_Ode --document N7654321 --class WT --arrived {}", day(-100)));
    desk.prints("i94 overstays", &[&i94, "days over"]);
    desk.json(&format!("i94 extend {i94} --admit-until {} --class B2 --reason Approved", day(30)));
    desk.prints("i94 overstays", &["No cases."]);
    let depart = format!("depart --departed {} --evidence Ticket", day(-1));
    assert_eq!(desk.steps("i94", &i94, &[&depart])["state"], "departed");
    assert_eq!(desk.steps("i94", &i94, &["reopen --reason Forged", "void --reason Duplicate"])["state"], "void");

    let check = desk.create(&format!("record-check create {IVAN} --purpose visa --reference V1"));
    let steps = [&link, "reject --reason Other", "determine --outcome favourable --text Clear"];
    assert_eq!(desk.steps("record-check", &check, &steps)["details"]["check"]["result"]["outcome"], "favourable");

    let [older, newer] = ["Fruit", "Seeds"].map(|it| desk.create(&format!("warning create {IVAN} --violation {it}")));
    let void = format!("warning void {older} --reason Duplicate --expected-version 1");
    let first = desk.json(&void);
    assert_eq!(desk.json(&format!("{void} --request-id {}", text(&first["request_id"]))), first);

    for (line, expected) in [
        (format!("{party} 5,currency=EUR"), "--amount (no. 2, usd):"),
        (format!("{party} 5,colour=red"), "--amount: unknown key `colour`"),
        ("warning create --violation V".into(), "--name:"),
        ("warning create --violation V --name Al --dob 1970-13-01".into(), "--dob:"),
        (format!("warning create {IVAN} --violation V --issued {}", day(3)), "--issued: is in the future"),
        (format!("warning create {IVAN} --violation V --parent 12"), "--parent: is not"),
        (format!("warning void {cmir} --reason R"), "use `portcullis case cmir`"),
        (format!("warning note {newer} --text _"), "--text:"),
        (format!("seizure custody {seizure} --item 3 --custodian C"), "--item: must be 1 to 2"),
        ("warning list --page-token x".into(), "--page-token:"),
        ("timeline --name Ivan".into(), "--dob:"),
    ] {
        desk.run(&line).fails(2, &[expected]);
    }
    desk.run(&format!("warning show {lookout}")).fails(3, &["no record available"]);

    // Nothing was written by the bad input.
    let page = desk.json("warning list --page-size 1");
    assert_eq!((&page["cases"][0]["number"], &page["cases"][0]["version"]), (&json!(newer), &json!(1)));
    let last = desk.cli.json(&["warning", "list", &format!("--page-token={}", text(&page["next_page_token"]))]);
    assert_eq!((last["cases"].as_array().unwrap().len(), &last["cases"][0]["state"]), (1, &json!("void")));
}
