//! Chips, seals and visas at the lane, in the audit log and in secondary.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use emrtd::specimen::{Authority, Chip, Forgery};
use model::screening::verdict::Flag;

use super::offline::{island, isolate, reconnect};
use super::relay::{port_relaying_from, relayed};
use super::*;
use crate::cluster::eventually;
use crate::shards::OPERATOR;

const FACE: &[u8] = b"\xff\xd8\xff a photograph";
const FORGED: &str = "The document's chip failed authentication";

fn state() -> Authority {
    Authority::new("SWE", 1)
}

fn with_check_digit(field: &str) -> String {
    let weighted = field.chars().zip([7, 3, 1].into_iter().cycle()).map(|(c, by)| c.to_digit(36).unwrap_or(0) * by);
    format!("{field}{}", weighted.sum::<u32>() % 10)
}

/// Birth and expiry, each with its check digit. The document ends in a year.
fn dates() -> [String; 2] {
    let expiry = Day(Day::of(new_id().time()).0 + 365).to_string().replace('-', "");
    [with_check_digit("740812"), with_check_digit(&expiry[2..])]
}

fn zone(name: &str, number: &str) -> String {
    let (number, [born, expiry], optional) = (with_check_digit(number), dates(), with_check_digit(&"<".repeat(14)));
    let composite = with_check_digit(&format!("{number}{born}{expiry}{optional}")).pop().unwrap();
    format!("P<SWE{name:<<39}\n{number}SWE{born}F{expiry}{optional}{composite}")
}

fn visa_zone(name: &str) -> String {
    let [born, expiry] = dates();
    format!("V<SWE{name:<<31}\n{}SWE{born}F{expiry}<<<<<<<<", with_check_digit("V47110815"))
}

fn anna() -> String {
    zone("ERIKSSON<<ANNA<MARIA", "L898902C3")
}

fn nils() -> String {
    zone("HOLGERSSON<<NILS", "K55512340")
}

fn scan(traveller: u32, chip: &Chip) -> Value {
    let groups = Vec::from_iter(chip.data_groups().iter().map(|group| STANDARD.encode(group)));
    json!({"traveller": traveller, "sod": STANDARD.encode(&chip.sod), "data_groups": groups})
}

fn examination(travellers: Value, scans: Value) -> Value {
    json!({"inspection": {"lane": "1", "travellers": travellers}, "scans": scans})
}

/// An examination of two travellers: Nils has no chip, and the photograph in Anna's chip was changed after signing.
fn with_a_forgery() -> Value {
    let chip = state().forged(&anna(), FACE, Forgery::ChangedPhoto);
    examination(json!([{"mrz": nils()}, {"mrz": anna()}]), json!([scan(2, &chip)]))
}

fn decision(answer: &Value, zone: &str, disposition: &str) -> Value {
    let class = if disposition == "admitted" { "WT" } else { "" };
    let decided = json!({"traveller": {"mrz": zone}, "disposition": disposition, "class_of_admission": class});
    json!({"encounter": answer["encounter"], "lane": "1", "travellers": [decided]})
}

fn staffed() -> Cluster {
    let officer = [PrimaryQuery, CrossingRecord, SecondaryInspect, QueryHistory, RecordView, RecordList];
    Cluster::staffed_by(&[
        ("ann", General, &[&officer[..], &[LookoutCreate, AuditRead]].concat(), Dataset::ALL),
        ("auditor", General, &[AuditRead], &[Dataset::Tecs]),
        (OPERATOR.0, General, OPERATOR.1, Dataset::ALL),
    ])
}

/// Returns once the officer's node has the state's certificates.
fn trust(officer: &User) {
    let files = [state().csca(), state().seal_signer(), state().crl()];
    officer.0.run(1, async |_| crate::trust::load(officer.0, &files).await);
    let genuine = scan(1, &state().passport(&anna(), FACE));
    eventually(|| (outcome(&officer.examine(json!({"mrz": anna()}), &genuine)) == json!(["go", []])).then_some(()));
}

fn outcome(answer: &Value) -> Value {
    json!([answer["verdict"]["state"], answer["verdict"]["reasons"]])
}

impl User<'_> {
    fn examine(&self, traveller: Value, scan: &Value) -> Value {
        self.call("Primary/Examine", examination(json!([traveller]), json!([scan])))
    }

    /// Asserts that the audit log reproduces an answer byte for byte, and returns the answer's event.
    fn rebuilt(&self, answer: &Value) -> Value {
        let audit = &answer["audit"];
        let mut shown = self.call("Audit/Shown", json!({"receipt": audit["receipt"], "group": audit["group"]}));
        assert_eq!(shown["compared"], "same", "{}: {answer}", shown["reason"]);
        shown["event"].take()
    }
}

#[test]
fn each_chip_and_seal_gets_its_verdict_at_a_port_and_is_rebuilt_from_the_audit_log() {
    let cluster = staffed().behind_a_port();
    let ann = User::signed_on(&cluster, "ann");
    trust(&ann);
    let (printed, genuine) = (json!({"mrz": anna()}), state().passport(&anna(), FACE));
    let forged = |forgery| scan(1, &state().forged(&anna(), FACE, forgery));
    let changed = |sod: Vec<u8>| scan(1, &Chip { sod, dg1: genuine.dg1.clone(), dg2: genuine.dg2.clone() });
    let typed = |name: &str, number: &str| json!({"name": name, "birth_date": "1974-08-12", "document": number});
    let (same_number, other_number) =
        (typed("Eriksson, Anna Maria", "L898902C3"), typed("Anna Maria Eriksson", "K55512340"));
    for (traveller, read, result, expected) in [
        (&printed, scan(1, &genuine), "valid", json!(["go", []])),
        (&json!({}), scan(1, &genuine), "valid", json!(["go", []])),
        (&same_number, scan(1, &genuine), "valid", json!(["go", []])),
        (&other_number, scan(1, &genuine), "valid", json!(["refer", ["chip-differs"]])),
        (&json!({"mrz": nils()}), scan(1, &genuine), "valid", json!(["refer", ["chip-differs"]])),
        (&printed, forged(Forgery::ChangedZone), "invalid", json!(["refer", ["chip-invalid"]])),
        (&printed, forged(Forgery::Revoked), "invalid", json!(["refer", ["chip-invalid"]])),
        (&printed, forged(Forgery::UnknownCsca), "undetermined", json!(["compare", ["chip-undetermined"]])),
        (&printed, changed(b"no SOD".to_vec()), "undetermined", json!(["compare", ["scan-unreadable"]])),
        (&printed, changed(vec![0x77; 1 << 20]), "undetermined", json!(["compare", ["scan-unreadable"]])),
    ] {
        let answer = ann.examine(traveller.clone(), &read);
        let chip = &answer["travellers"][0]["chip"];
        assert_eq!((outcome(&answer), &chip["result"], &chip["mrz"]), (expected, &json!(result), &json!(anna())));
        assert!(result == "valid" || chip["reasons"][0]["text"].is_string(), "{chip}");
        let event = ann.rebuilt(&answer).to_string();
        assert!(
            ["sod_sha256", "data_group_sha256", "trust_store_version"].iter().all(|it| event.contains(it)),
            "{event}"
        );
    }

    let seal = |name: &str| state().visa_seal(&visa_zone(name), "L898902C3", 1, 90);
    let (sound, mut broken) = (seal("ERIKSSON<<ANNA<MARIA"), seal("ERIKSSON<<ANNA<MARIA"));
    *broken.last_mut().unwrap() ^= 1;
    // The sealed visa has no issuer's record, so even a valid seal gives `compare` and not `go`.
    for (traveller, seal, expected) in [
        (&printed, sound.clone(), json!(["compare", []])),
        (&same_number, sound.clone(), json!(["compare", []])),
        (&other_number, sound.clone(), json!(["refer", ["seal-differs"]])),
        (&printed, seal("HOLGERSSON<<NILS"), json!(["refer", ["seal-differs"]])),
        (&printed, broken, json!(["refer", ["seal-invalid"]])),
        (&printed, vec![0xdc], json!(["compare", ["scan-unreadable"]])),
    ] {
        let answer = ann.examine(traveller.clone(), &json!({"traveller": 1, "seals": [STANDARD.encode(seal)]}));
        let mut found = outcome(&answer);
        let is_from_scan = |code: &Value| code.as_str().and_then(Flag::from_code).is_some_and(Flag::is_from_scan);
        found[1].as_array_mut().unwrap().retain(is_from_scan);
        assert_eq!(found, expected, "{answer}");
        ann.rebuilt(&answer);
    }

    // A seal's visa is checked, and must have the dates that are printed on the visa.
    let current = visa_zone("ERIKSSON<<ANNA<MARIA");
    let ended = state().visa_seal(&current.replace(&dates()[1], &with_check_digit("200101")), "L898902C3", 1, 90);
    for (seals, visa, advice, reason) in [
        (vec![&ended], "", "refer", Some("visa-expired")),
        (vec![&ended], current.as_str(), "refer", Some("seal-differs")),
        (vec![&sound], current.as_str(), "go", None),
        (vec![&sound, &ended], "", "go", None),
    ] {
        let seals = Vec::from_iter(seals.into_iter().map(|seal| STANDARD.encode(seal)));
        let answer = ann.examine(printed.clone(), &json!({"traveller": 1, "seals": seals, "visa": visa}));
        assert_eq!(json!([answer["advice"], answer["travellers"][0]["visa"]["number"]]), json!([advice, "V47110815"]));
        assert!(reason.is_none_or(|code| outcome(&answer).to_string().contains(code)), "{answer}");
        ann.rebuilt(&answer);
    }
}

#[test]
fn whatever_is_wrong_with_a_scan_every_identity_and_the_visa_are_screened() {
    let cluster = staffed();
    let ann = User::signed_on(&cluster, "ann");
    let wanted = ann.lookout("Nils Holgersson", "armed-and-dangerous", "1");
    let visa = json!({"subject": "person", "names": [{"kind": "primary", "full": "Ivo Brandt"}], "action": "refer",
        "reason": "Bought a visa", "documents": [{"kind": "visa", "number": "V47110815"}]});
    let visa = ann.call("Lookouts/Create", json!({"lookout": visa}))["id"].take();
    ann.call("Lookouts/Get", json!({"id": visa}));
    let nils_scan = scan(1, &state().passport(&nils(), FACE));
    for (traveller, read, lookout) in [
        (json!({"mrz": nils()}), json!({"traveller": 1, "sod": STANDARD.encode("?")}), &wanted),
        (json!({"mrz": anna()}), nils_scan.clone(), &wanted),
        (json!({}), nils_scan.clone(), &wanted),
        (json!({"mrz": anna()}), json!({"traveller": 1, "visa": "V47110815"}), &visa),
    ] {
        let answer = ann.examine(traveller, &read);
        assert_eq!(each(&answer["travellers"][0]["hits"], "id"), json!([lookout]), "{answer}");
        ann.rebuilt(&answer);
    }
    let overlong = ann.examine(json!({"mrz": anna()}), &json!({"traveller": 1, "visa": "9".repeat(9_000)}));
    assert_eq!(outcome(&overlong), json!(["compare", ["scan-unreadable"]]));
    assert_eq!(each(&overlong["travellers"][0]["warnings"], "field"), json!(["visa"]));
    ann.rebuilt(&overlong);
    for (scans, field) in [
        (json!([{"traveller": 1}, nils_scan]), "scans[1].traveller"),
        (json!([{"traveller": 3}]), "scans[0].traveller"),
        (json!([{"traveller": 0}]), "scans[0].traveller"),
    ] {
        let answer = ann.call("Primary/Examine", examination(json!([{"mrz": anna()}, {"mrz": nils()}]), scans));
        let [first, second] = [0, 1].map(|at| &answer["travellers"][at]);
        assert_eq!(first["verdict"]["advice"], "ask-again", "{answer}");
        assert!(first["warnings"].to_string().contains(field), "{answer}");
        assert_eq!(each(&second["hits"], "id"), json!([wanted]));
        ann.rebuilt(&answer);
    }
    ann.fails("Primary/Examine", examination(json!([]), json!([nils_scan])), "scans[0].traveller");

    // The secondary inspection gets the safety warning of Nils's lookout, although only the chip named him.
    let answer = ann.examine(json!({"mrz": anna()}), &nils_scan);
    let case = ann.get(&ann.call("Primary/Decide", decision(&answer, &anna(), "referred"))["cases"][0]["id"]);
    let secondary = &case["details"]["secondary"];
    assert_eq!(secondary["safety"], json!(["armed-and-dangerous"]));
    assert!(secondary["reason"].as_str().unwrap().contains("The chip differs"), "{secondary}");
}

#[test]
fn scans_are_refused_until_every_node_keeps_their_findings() {
    let cluster = Cluster::at_level(model::cluster::level::Level::REPAIR);
    let ann = User::of(&cluster, "ann", "CBP");
    ann.fails("Primary/Examine", with_a_forgery(), "need feature level 14");
    let without = ann.call("Primary/Examine", examination(json!([{"mrz": anna()}]), json!([])));
    assert_eq!(without["advice"], "go", "{without}");
}

#[test]
fn a_node_that_never_saw_the_chip_keeps_its_referral() {
    let cluster = staffed();
    let [ann, auditor] = ["ann", "auditor"].map(|user| User::signed_on(&cluster, user));
    let elsewhere =
        |call: &str, request: Value| cluster.call_json(cluster.channel_with(2, None), &ann.1, call, request);
    eventually(|| elsewhere("Primary/Referrals", json!({})).ok());
    let answer = ann.call("Primary/Examine", with_a_forgery());
    assert_eq!(each(&answer["travellers"], "referral"), json!(["", "immigration"]));

    let admitted = decision(&answer, &anna(), "admitted");
    ann.fails("Primary/Decide", admitted.clone(), "against the advice");
    assert!(elsewhere("Primary/Decide", admitted).unwrap_err().contains("against the advice"));
    let companion = elsewhere("Primary/Decide", decision(&answer, &nils(), "admitted")).unwrap();
    assert!(!companion["warnings"].to_string().contains("advice"), "{companion}");
    let id = elsewhere("Primary/Decide", decision(&answer, &anna(), "referred")).unwrap()["cases"][0]["id"].take();
    let taken = ann.change("Secondary/Change", &id, json!([{"take": ""}]));
    assert_eq!(taken["details"]["secondary"]["reason"], FORGED);
    assert_eq!(each(&ann.call("Primary/Referrals", json!({}))["referrals"], "reason"), json!([FORGED]));
    let history = ann.call("Primary/Queries", json!({"document": "L898902C3"}))["queries"].take();
    assert_eq!((each(&history, "referred"), each(&history, "reason")), (json!([true]), json!([FORGED])));

    // The chip's finding comes from no record, so a reader who may not see the party's crossings still sees it.
    let again = eventually(|| {
        Some(ann.call("Primary/Examine", with_a_forgery())).filter(|it| it["travellers"][0]["crossings"][0].is_object())
    });
    let event = auditor.call("Audit/Read", json!({"receipt": again["audit"]["receipt"]})).to_string();
    assert!(event.contains("chip-invalid 2") && event.contains("hash-mismatch"), "{event}");
    ann.rebuilt(&again);
}

#[test]
fn an_offline_port_catches_a_forgery_and_keeps_the_referral_through_a_restart() {
    let (mut cluster, session) = island(true);
    let ann = User(&cluster, session.clone());
    let answer = ann.call("Primary/Examine", with_a_forgery());
    assert_eq!((&answer["as_of"]["mode"], &answer["reason"]), (&json!("island"), &json!(FORGED)));
    assert_eq!(ann.call("Primary/Decide", decision(&answer, &anna(), "referred"))["pending"], true);
    let waiting = ann.call("Primary/Referrals", json!({}))["referrals"].take();
    assert_eq!(waiting.as_array().unwrap().last().unwrap()["reason"], FORGED);
    let undecided = ann.call("Primary/Examine", with_a_forgery());

    reconnect(&mut cluster);
    let (ann, chief) = (User(&cluster, session.clone()), User::signed_on(&cluster, "chief"));
    let id = ann.call("Primary/Decide", decision(&undecided, &anna(), "referred"))["cases"][0]["id"].take();
    // The decision is deferred if a group is slow to answer.
    let case = eventually(|| ann.try_call("Cases/Get", json!({"id": id})).ok());
    assert_eq!(case["details"]["secondary"]["reason"], FORGED);
    let history = chief.call("Primary/Queries", json!({"document": "L898902C3"}))["queries"].take();
    assert_eq!(each(&history, "referred"), json!([true, true]));

    // After a restart the port has forgotten the examination, and offline it cannot read the event.
    let forgotten = ann.call("Primary/Examine", with_a_forgery());
    reconnect(&mut cluster);
    User(&cluster, session.clone()).call("Secondary/Queue", json!({}));
    isolate(&mut cluster, true);
    let ann = User(&cluster, session);
    ann.fails("Primary/Decide", decision(&forgotten, &anna(), "admitted"), "against the advice");
    ann.call("Primary/Decide", decision(&forgotten, &anna(), "referred"));
    let waiting = ann.call("Primary/Referrals", json!({}))["referrals"].take();
    assert_eq!(waiting.as_array().unwrap().last().unwrap()["reason"], Flag::ScanReferred.line());
}

#[test]
fn a_port_keeps_the_forgery_that_a_core_node_found_for_it_when_its_link_fails() {
    let mut cluster = port_relaying_from(std::time::Duration::ZERO);
    let ann = User::signed_on(&cluster, "ann");
    let answer = relayed(&ann, || ann.try_call("Primary/Examine", with_a_forgery()));
    let session = ann.1;
    isolate(&mut cluster, true);
    let ann = User(&cluster, session);
    ann.call("Primary/Decide", decision(&answer, &anna(), "referred"));
    assert_eq!(each(&ann.call("Primary/Referrals", json!({}))["referrals"], "reason"), json!([FORGED]));
}

#[test]
fn a_stay_beyond_the_passport_is_pointed_out() {
    let cluster = staffed();
    let ann = User::signed_on(&cluster, "ann");
    let mut request = decision(&json!({"encounter": new_id().to_string()}), &anna(), "admitted");
    request["travellers"][0]["admit_until"] = json!(Day::of(new_id().time()).plus(400).to_string());
    ann.fails("Primary/Decide", request.clone(), "The passport covers a stay only until");
    let warnings = ann.call("Primary/Dispose", request)["warnings"].to_string();
    assert!(warnings.contains("the stay outlasts the passport"), "{warnings}");
}

#[test]
fn a_forged_chip_is_shown_at_the_next_crossing_of_its_holder_only() {
    let cluster = staffed();
    let ann = User::signed_on(&cluster, "ann");
    let answer = ann.call("Primary/Examine", with_a_forgery());
    for zone in [nils(), anna()] {
        ann.call("Primary/Dispose", decision(&answer, &zone, "admitted"));
    }
    let request = json!({"lane": "1", "travellers": [{"mrz": nils()}, {"mrz": anna()}]});
    for node in [1, 2] {
        eventually(|| {
            let next =
                cluster.call_json(cluster.channel_with(node, None), &ann.1, "Primary/Inspect", request.clone()).ok()?;
            let has_flag = [0, 1].map(|at| super::stays::has_reason(&next["travellers"][at], "earlier-forgery"));
            (has_flag == [false, true] && next["travellers"][0]["crossings"][0].is_object()).then_some(())
        });
    }
}

#[test]
fn secondary_gets_the_details_of_a_forgery_and_must_answer_it() {
    let cluster = staffed();
    let ann = User::signed_on(&cluster, "ann");
    let answer = ann.call("Primary/Examine", with_a_forgery());
    let detail = answer["travellers"][1]["chip"]["reasons"][0]["text"].as_str().unwrap();
    let id = ann.call("Primary/Decide", decision(&answer, &anna(), "referred"))["cases"][0]["id"].take();
    let taken = ann.change("Secondary/Change", &id, json!([{"take": ""}]));
    let texts = each(&taken["details"]["secondary"]["exams"], "text");
    let start = format!("Found at the lane: {FORGED}. {detail}");
    assert_eq!(
        texts.as_array().unwrap().iter().filter(|it| it.as_str().unwrap().starts_with(&start)).count(),
        1,
        "{texts}"
    );

    let conclusion = |comment: &str| {
        let steps = json!([{"conclude": {"disposition": "admitted", "class_of_admission": "WT", "comment": comment}}]);
        json!({"members": [{"id": id, "expected_version": ann.get(&id)["version"], "steps": steps}]})
    };
    for number in 1..=texts.as_array().unwrap().len() {
        ann.fails("Secondary/ChangeParty", conclusion("Seems fine"), &format!("exam {number} is undecided"));
        let text = format!("Verdict on exam {number}: A second reader verified the chip");
        ann.change("Secondary/Change", &id, json!([{"exam": {"kind": "document", "positive": false, "text": text}}]));
    }
    ann.call("Secondary/ChangeParty", conclusion("A second reader verified the chip"));
}
