//! Controls, the register, personnel files and training, and the upgrade of accounts to feature level 8.

use std::time::Duration;

use portcullis_tests::{Cli, Playground, PlaygroundOptions, Ran, days_from_now, wait_for};
use serde_json::{Value, json};

use crate::disclosure::{account, context, entries, partner_who};

const LOOKOUT: &str = "lookout create --name Fennimore --action refer --reason warrant";
const NEW_FUNCTIONS: [&str; 7] = [
    "secondary-inspect",
    "case-write",
    "case-approve",
    "redress-case",
    "management-report",
    "legal-hold",
    "retention-manage",
];

fn start() -> (Playground, Cli) {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
    let cli = playground.cli();
    (playground, cli)
}

fn run(cli: &Cli, line: &str) -> Ran {
    cli.run(&line.split_whitespace().collect::<Vec<_>>())
}

fn ok(cli: &Cli, line: &str) -> Value {
    run(cli, line).ok().json()
}

fn id(cli: &Cli, line: &str) -> String {
    ok(cli, line)["id"].as_str().unwrap().into()
}

fn file(playground: &Playground, content: impl ToString) -> String {
    playground.write("input", content.to_string())
}

fn assert_audited(cli: &Cli, kind: &str, text: &str) {
    let search = format!("audit search --kind {kind}");
    wait_for(&search, Duration::from_secs(30), || run(cli, &search).ok().stdout.contains(text).then_some(()));
}

#[test]
fn a_released_cluster_with_its_own_policies_gets_the_functions_and_datasets_of_level_8() {
    let _turn = crate::released::take_turn();
    let playground = crate::released::started();
    let cli = &playground.cli();
    let activate = |text: &str| {
        let path = file(&playground, text);
        ok(cli, &format!("--as custodian policy propose {path}"));
        ok(cli, &format!("--as policy-officer policy approve --file {path}"));
    };
    let built_in = run(cli, "policy built-in").ok().stdout;
    ok(cli, &format!("policy propose {}", file(&playground, &built_in)));
    activate(&NEW_FUNCTIONS.iter().fold(built_in.clone(), |text, function| text.replace(function, "none")));
    run(cli, "personnel extend officer --dataset niis").fails(7, &["feature level 8"]);

    ok(cli, "upgrade raise 8");
    assert!(!ok(cli, "register controls")["controls"].to_string().contains("true"));
    ok(cli, &format!("role put level-8 --function {}", NEW_FUNCTIONS.join(" --function ")));
    ok(cli, "role put cases --function case-write --function secondary-inspect");
    run(cli, "user grant officer --role cases").fails(7, &["R21"]);
    for account in ["control-officer --role level-8", "officer"] {
        let extend = format!("personnel extend {account} --dataset niis");
        ok(cli, &format!("--as control-officer-2 {extend} --dataset seacats"));
        run(cli, &format!("{extend} --confirm")).fails(7, &["not proposed"]);
        ok(cli, &format!("{extend} --dataset seacats --confirm"));
    }
    ok(cli, "user grant officer --role cases");
    ok(cli, "user grant supervisor --role level-8");
    let functions = ok(cli, "--as supervisor whoami")["functions"].to_string();
    assert!(NEW_FUNCTIONS.iter().all(|function| functions.contains(function)), "{functions}");

    let seize =
        "seizure create --name Fennimore --statute 1497 --item Watches,kind=merchandise,quantity=1,unit=each,value=84";
    run(cli, seize).fails(7, &["R13"]);
    activate(&built_in);
    ok(cli, seize);
    ok(cli, "personnel remove-datasets officer seacats");
    run(cli, seize).fails(7, &["R30"]);
    assert_audited(cli, "personnel-write", "confirm the extension");

    let put = "role put level-9 --function manifest-view --function interface-manage";
    run(cli, put).fails(7, &["feature level 9"]);
    ok(cli, "upgrade raise 9");
    ok(cli, put);
    let extend = "personnel extend control-officer --role level-9 --dataset apis";
    ok(cli, &format!("--as control-officer-2 {extend}"));
    ok(cli, &format!("{extend} --confirm"));
    ok(cli, "user grant custodian --role level-9");
    assert!(ok(cli, "--as custodian whoami")["functions"].to_string().contains("interface-manage"));
}

#[test]
fn f17_f20_f37_f41_f72_f73_a_new_user_is_justified_and_passes_the_course_before_any_access() {
    let (playground, cli) = &start();
    let (yesterday, next_month) = (days_from_now(-1), days_from_now(30));
    ok(cli, "register controls --on need-to-know");
    ok(
        cli,
        "user request ann --agency CBP --category general --control-officer control-officer --station 2404 --name Ann",
    );
    ok(cli, &format!("user standing ann --background anaci --completed {yesterday}"));
    ok(cli, &format!("user standing ann --background bi --completed {yesterday} --adjudicated"));
    run(cli, "user approve ann").fails(7, &["need-to-know"]);
    ok(cli, "personnel justify ann Liaison");
    run(cli, "user approve ann").fails(7, &["R05"]);
    ok(cli, &format!("personnel exception ann --authority W-7 --until {next_month}"));
    run(cli, "user approve ann").fails(7, &["R04"]);

    let load = |answer: u32| {
        let question = json!({ "text": "May you look up a neighbour?", "choices": ["Yes", "No"], "answer": answer });
        let course = json!({ "kind": "awareness", "title": "T", "lesson": "L", "pass_mark": 80, "questions": [question, question] });
        run(cli, &format!("register course {}", file(playground, course)))
    };
    load(3).fails(2, &["questions[0].answer"]);
    load(2).ok();
    let offered = async { playground.client().training(Default::default()).await.unwrap().courses };
    let offered = tokio::runtime::Runtime::new().unwrap().block_on(offered);
    assert_eq!(offered[0].course.as_ref().unwrap().questions[0].answer, 0, "answers are never returned");
    ok(cli, "user approve ann");
    ok(cli, "user grant ann --function subject-query");
    let (ann, query) = (&context(playground, "ann", "CBP"), "screen --name Fennimore");
    assert!(ok(ann, "training read awareness")["notice"].as_str().unwrap().contains("holds data about you"));
    for (answers, score, passed) in [("2,1", 50, false), ("2,2", 100, true)] {
        run(ann, query).fails(7, &["R04"]);
        let result = ok(ann, &format!("training take awareness --course-version 1 --notice-read --answers {answers}"));
        assert_eq!(
            (&result["fact"]["test"]["score"], &result["fact"]["test"]["passed"]),
            (&json!(score), &json!(passed))
        );
    }
    ok(ann, query);
    assert_eq!(ok(ann, "training systems")["collections"][3]["number"], "1651-0111");

    ok(cli, &format!("personnel test ann ncic --taken {yesterday} --score 91 --result passed"));
    let training = ok(ann, "training show");
    assert!(training["ncic_until"].is_string() && training["notices"][0]["acknowledged_at"].is_string(), "{training}");
    assert_eq!(training["history"].as_array().unwrap().len(), 3, "users see only their tests");
    let whole = ok(cli, "personnel show ann");
    let kinds =
        whole["history"].as_array().unwrap().iter().filter_map(|it| it["fact"]["investigation"]["kind"].as_str());
    assert_eq!(kinds.collect::<Vec<_>>(), ["bi", "anaci"]);
    ok(cli, "personnel end-exception ann");
    run(ann, query).fails(7, &["R05"]);
    assert_audited(cli, "training", "take a test");
}

#[test]
fn f13_f34_f39_f62_f74_controls_and_positions_restrict_what_was_allowed() {
    let (_playground, cli) = &start();
    ok(cli, &format!("{LOOKOUT} --level 4"));
    ok(cli, "user grant registrar --function record-create");
    run(cli, "register controls --on all").fails(2, &["create-by-role", "registrar"]);
    ok(cli, "user revoke registrar --function record-create");
    ok(cli, "register controls --on all");
    run(cli, "register controls --off all --expected-version 0").fails(7, &["stale-version"]);
    run(cli, "user grant registrar --function record-create").fails(7, &["create-by-role"]);

    run(cli, LOOKOUT).fails(2, &["level-one"]);
    ok(cli, "training acknowledge level-one");
    let record = id(cli, LOOKOUT);

    ok(cli, "register matter CBP GJ-1 --user officer --user supervisor");
    ok(cli, &format!("{LOOKOUT} --level 4 --label U:supervisor"));
    run(cli, &format!("{LOOKOUT} --level 4 --label U:registrar")).fails(2, &["grand jury"]);
    ok(cli, "register withdraw matters GJ-1 --agency CBP");
    run(cli, &format!("{LOOKOUT} --level 4")).fails(2, &["grand jury"]);

    let viewed = ok(cli, &format!("lookout get {record}"));
    let form = ok(cli, &format!("disclosure form {record} --receipt {}", viewed["audit"]["receipt"].as_str().unwrap()));
    assert_eq!((&form["entry"]["subject"], &form["copies"][2]), (&json!("Fennimore"), &json!("Privacy Office")));
    run(cli, "disclosure scope --everybody false").fails(7, &["every-view"]);

    ok(cli, "register position clerk --title Clerk --function record-view --dataset tecs");
    ok(cli, "personnel position officer clerk");
    run(cli, LOOKOUT).fails(7, &["R11"]);
    ok(cli, &format!("lookout get {record}"));
    ok(cli, "register position clerk --title Clerk --function record-view --dataset bci");
    run(cli, &format!("lookout get {record}")).fails(3, &[]);
    assert_audited(cli, "register-write", "set the controls");
}

#[test]
fn f21_f67_f77_agreements_need_an_eligible_agency_and_a_stated_purpose() {
    let (playground, cli) = &start();
    let terms = format!(
        "--function record-view --dataset tecs --level 1 --effective {} --expires {}",
        days_from_now(-1),
        days_from_now(90)
    );
    let draft = |agency: &str| run(cli, &format!("agreement draft {agency} moa --kind moa --authority 533 {terms}"));
    let load = |list: Value| run(cli, &format!("register agencies {}", file(playground, list)));
    ok(cli, "register controls --on agency-kinds,agreement-purpose");
    ok(cli, "agency put APD --name Police --external true");
    draft("APD").fails(7, &["agency-kinds"]);
    load(json!([{ "id": "APD", "name": "Police", "kind": "local" }])).ok();
    draft("APD").fails(7, &["through ICE"]);
    run(cli, "agency put APD --external false").fails(7, &["local"]);

    ok(cli, "register agencies --standard");
    assert_eq!(ok(cli, "register agencies --standard")["change"], "unchanged");
    assert_eq!(["USCG", "FBI"].map(|id| ok(cli, &format!("agency show {id}"))["external"] == true), [false, true]);
    draft("FBI").ok();
    load(json!([{ "id": "NEW", "name": "New", "kind": "state" }, { "id": "FBI", "name": "FBI", "kind": "tribal" }]))
        .fails(7, &["FBI"]);
    let first = ok(cli, "register list agencies --page-size 30");
    let rest = cli.json(&["register", "list", "agencies", "--page-token", first["next_page_token"].as_str().unwrap()]);
    assert_eq!(rest["rows"].as_array().unwrap().len(), 11, "40 standard agencies and APD; none of the refused list");

    let charter =
        "register charter FBI moa --reason Fugitives --scope Agents --purpose Warrants --concurrences Counsel";
    run(cli, "agreement review FBI moa").fails(7, &["agreement-purpose"]);
    ok(cli, charter);
    run(cli, "agreement review FBI moa --expected-version 1").fails(7, &["stale-version"]);
    ok(cli, "agreement review FBI moa");
    run(cli, charter).fails(7, &["before the review"]);
    ok(cli, "agreement approve FBI moa");
    assert_eq!(ok(cli, "register list charters")["rows"][0]["item"]["purpose"], "Warrants");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn f65_without_authority_a_case_is_refused_and_a_past_disclosure_is_flagged() {
    let (playground, cli) = &start();
    let agent = &partner_who(playground, "lookout-create");
    let (theirs, ours) = (id(agent, LOOKOUT), id(cli, LOOKOUT));
    let disclose = |record: &str| {
        let to = "--to Reed --agency Troopers --address Anchorage --inquiry oral --purpose warrant --nature name";
        ok(cli, &format!("disclosure record {record} {to} --condition court-order"))["warnings"].to_string()
    };
    assert_eq!(disclose(&theirs), "null");
    ok(cli, "register controls --on onward-transfer");
    assert_eq!(disclose(&ours), "null");
    assert!(disclose(&theirs).contains("authority of PARTNER"));
    assert_audited(cli, "disclosure-record", "unauthorised");
    wait_for("both entries", Duration::from_secs(30), || (entries(cli, &theirs).len() == 2).then_some(()));

    // ICE discloses a record that TSA owns. TSA's approval of the case does not replace the authority of CBP, which
    // operates the system.
    ok(cli, "register agencies --standard");
    ok(cli, "agency put TSA --accepts-level-one true");
    ok(cli, "role put liaison --function record-view");
    for officer in ["control-officer", "control-officer-2"] {
        ok(
            cli,
            &format!("--as {officer} user assign keeper --right record-view:ICE:tecs --right record-view:TSA:tecs"),
        );
    }
    let keeper = &playground.cli_as("keeper");
    let [sender, owner] = &[("sender", "ICE"), ("owner", "TSA")].map(|(user, agency)| {
        account(playground, user, agency, "general", "keeper");
        ok(keeper, &format!("user grant {user} --role liaison"));
        let user_cli = context(playground, user, agency);
        let key = user_cli.json(&["signing-key", &playground.text_path(&format!("data/signing/{user}.key"))]);
        cli.json(&["user", "signing-key", user, "--key", key["key"].as_str().unwrap()]);
        user_cli
    });
    let functions = ["record-view", "lookout-create", "disclosure-case", "disclosure-approve", "export"];
    let wider = format!("role put liaison --function {}", functions.join(" --function "));
    playground.run_by_both(["policy-officer", "custodian"], &Vec::from_iter(wider.split(' ')));
    let record = id(owner, LOOKOUT);
    let to = "--to Reed --agency Troopers --address Anchorage --inquiry written";
    let case = id(sender, &format!("disclosure request {record} {to} --need name --use warrant --authority 12.25"));
    ok(owner, &format!("disclosure approve {case} --condition court-order"));
    run(sender, &format!("disclosure use {case}")).fails(2, &["authority of CBP"]);
    let until = days_from_now(30);
    ok(cli, &format!("register transfer ICE --recipient troopers --record {record} --reference L-1 --until {until}"));
    ok(sender, &format!("disclosure use {case}"));
}
