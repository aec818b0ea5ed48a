//! Travel authorisations: their calls, their audience, and denials at the lane, in a query and on a manifest.

use super::stays::has_reason;
use super::*;
use crate::cluster::eventually;

const PASSPORT: &str = "Z1234567";

/// It names no holder, so only the passport finds it.
fn authorisation(number: &str, status: &str, issued: &str) -> Value {
    json!({"passport_number": PASSPORT, "passport_country": "IND", "document": {"kind": "travel-authorisation",
        "number": number, "country": "USA", "status": status, "issued": issued}})
}

fn holder(state: &str) -> Value {
    json!({"name": "Arjun Mehta", "birth_date": "1981-06-14", "document": format!("passport:{PASSPORT}:{state}")})
}

#[test]
fn a_denial_is_found_from_the_passport_and_a_typed_approval_does_not_end_it() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let entry = ann.announce_arjun(PASSPORT);
    ann.await_boarding(&entry, "board");
    let id = ann.call("Papers/Create", json!({"paper": authorisation("A1", "denied", "2024-01-05")}))["id"].take();
    let found = ann.call("Papers/Find", json!({"number": "z 1234567", "country": "India"}))["papers"].take();
    assert_eq!(
        json!([found[0]["record"]["id"], found[0]["record"]["document"]["status"], found[1]]),
        json!([id, "denied", null])
    );
    ann.await_boarding(&entry, "do-not-board");
    let (in_a_query, at_the_lane) =
        (json!(["authorisation-denied"]), json!(["authorisation-denied", "manifest-alert"]));
    for (method, reasons) in [("Screening/Screen", in_a_query), ("Primary/Inspect", at_the_lane)] {
        let ask = |state: &str| match method {
            "Primary/Inspect" => ann.at_the_lane(&holder(state)),
            _ => ann.call(method, holder(state)),
        };
        let answer = eventually(|| Some(ask("IND")).filter(|it| it["advice"] == "refer"));
        assert_eq!(answer["verdict"]["reasons"], reasons);
        assert_eq!(ask("NPL")["advice"], "go");
    }

    let lift = json!({"id": id, "expected_version": 1, "paper": authorisation("A1", "approved", "2024-01-05")});
    assert_eq!(ann.call("Papers/Update", lift)["change"], "submitted");
    let plain = json!({"kind": "other", "number": "A1", "country": "USA", "status": "revoked"});
    ann.fails("Documents/Update", json!({"id": id, "expected_version": 1, "document": plain}), "cannot replace");
    ann.call("Papers/Create", json!({"paper": authorisation("A2", "approved", "2025-03-01")}));
    assert_eq!(ann.latest_reasons(holder("IND")), json!(["authorisation-denied"]));
}

#[test]
fn a_restricted_denial_refers_but_is_not_shown_to_those_who_read_passports() {
    let functions = [PrimaryQuery, RecordCreate, DocumentFeed, RecordView];
    let cluster = Cluster::staffed_by(&[("ann", General, &functions, Dataset::ALL)]);
    let ann = User::signed_on(&cluster, "ann");
    let open = ann.call("Papers/Create", json!({"paper": authorisation("A1", "expired", "2020-01-05")}))["id"].take();
    let mut paper = authorisation("QX77204415", "denied", "2024-01-05");
    paper["restricted"] = json!(true);
    let id = ann.call("Papers/Create", json!({"paper": paper}))["id"].take();
    let found = ann.call("Papers/Find", json!({"number": PASSPORT}))["papers"].take();
    assert_eq!(json!([found[0]["record"]["id"], found[1]]), json!([open, null]));
    let answer =
        eventually(|| Some(ann.at_the_lane(&holder("IND"))).filter(|it| has_reason(it, "authorisation-denied")));
    let secrets = [id.as_str().unwrap(), "QX77204415", "2024-01-05"];
    assert_eq!(secrets.map(|it| answer.to_string().contains(it)), [false; 3]);
}

#[test]
fn a_feed_of_changes_revokes_an_authorisation() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let feed = |status: &str| ann.feed_papers("esta", &[authorisation("A1", status, "2024-01-05")]);
    assert_eq!(feed("approved"), (1, 0));
    let found = ann.call("Papers/Find", json!({"number": PASSPORT}));
    assert_eq!(found["papers"][0]["record"]["source"], "esta");
    assert_eq!(ann.at_the_lane(&holder("IND"))["advice"], "go");
    assert_eq!(feed("revoked"), (0, 1));
    eventually(|| has_reason(&ann.at_the_lane(&holder("IND")), "authorisation-denied").then_some(()));

    // A later approval counts only if the same feed sends it.
    let approval = authorisation("A2", "approved", "2025-03-01");
    ann.call("Papers/Create", json!({"paper": approval}));
    ann.feed_papers("my-file", std::slice::from_ref(&approval));
    assert_eq!(ann.latest_reasons(holder("IND")), json!(["authorisation-denied"]));
    let entry = ann.announce_arjun(PASSPORT);
    ann.await_boarding(&entry, "do-not-board");
    ann.feed_papers("esta", &[approval]);
    ann.await_boarding(&entry, "board");
    eventually(|| (ann.at_the_lane(&holder("IND"))["advice"] == "go").then_some(()));
}

#[test]
fn an_old_file_does_not_undo_a_revocation_by_hand() {
    let cluster = Cluster::start();
    let (ann, approved) = (User::of(&cluster, "ann", "CBP"), [authorisation("A1", "approved", "2024-01-05")]);
    ann.feed_papers("esta", &approved);
    let id = ann.call("Papers/Find", json!({"number": PASSPORT}))["papers"][0]["record"]["id"].take();
    let revoked = authorisation("A1", "revoked", "2024-01-05");
    ann.call("Papers/Update", json!({"id": id, "expected_version": 1, "paper": revoked}));

    let progress = ann.try_feed_papers("esta", &approved);
    assert_eq!((progress.updated, progress.rejected[0].field.as_str()), (0, "status"));
    assert_eq!(ann.latest_reasons(holder("IND")), json!(["authorisation-denied"]));
}
