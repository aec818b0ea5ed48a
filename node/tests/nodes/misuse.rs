//! Misuse findings through the public API. A reader sees findings about others but never about themselves, whatever the
//! rules and period.

use crate::cluster::people::{Person, call, refused};
use crate::cluster::{Cluster, new_id};
use proto::v1;
use tonic::Status;

async fn screen_name(person: &Person, name: &str) -> String {
    let query = v1::ScreenRequest { name: name.into(), ..Default::default() };
    call!(person, screening_client::ScreeningClient.screen(query)).unwrap().audit.unwrap().receipt
}

async fn findings(person: &Person, message: v1::FindingsRequest) -> Result<v1::FindingsResponse, Status> {
    call!(person, audit_client::AuditClient.findings(message))
}

/// The rule and user of every finding that a reader gets, across all pages.
async fn findings_for(person: &Person, mut message: v1::FindingsRequest) -> Vec<(String, String)> {
    let mut all = Vec::new();
    loop {
        let page = findings(person, message.clone()).await.unwrap();
        all.extend(page.findings.into_iter().map(|finding| (finding.rule, finding.user)));
        if page.next_page_token.is_empty() {
            return all;
        }
        message.page_token = page.next_page_token;
    }
}

async fn record(by: &Person, account: &str, name: &str, relation: &str) -> Result<v1::ChangeResponse, Status> {
    let relation = v1::Relation { kind: "spouse".into(), name: relation.into(), ..Default::default() };
    let personal = v1::Personal { name: name.into(), relations: vec![relation], ..Default::default() };
    let expected_version = by.sees(account).await?.version;
    let (request_id, user) = (new_id().to_string(), account.to_string());
    let message = v1::SetPersonalRequest { request_id, user, expected_version, personal: Some(personal) };
    call!(by, users_client::UsersClient.set_personal(message))
}

#[test]
fn t01_a_reader_sees_misuse_findings_only_about_others() {
    let cluster = Cluster::founded();
    cluster.run(2, async |channel| {
        let [desk, opr, root] = ["desk", "opr", "root"].map(|id| Person::new(&channel, id));
        record(&opr, "desk", "Ambrose Fennimore", "Isolde Brandywine").await.unwrap();
        record(&opr, "root", "Silvana Marchetti", "Tom Lindqvist").await.unwrap();
        assert_eq!(refused(record(&opr, "opr", "Nobody", "Noone").await), "separation-of-duties R09 DUTY");
        let seen = root.sees("desk").await.unwrap().personal.unwrap();
        assert_eq!((seen.name.as_str(), seen.relations[0].name.as_str()), ("Ambrose Fennimore", "Isolde Brandywine"));

        let receipt = screen_name(&desk, "Fennimore, Ambrose").await;
        screen_name(&desk, "Isolde Brandywine").await;
        screen_name(&desk, "Somebody Else").await;
        screen_name(&root, "Silvana Marchetti").await;
        let pair = |rule: &str, user: &str| (rule.to_string(), user.to_string());
        let of_desk = [pair("self", "desk"), pair("relation", "desk")];
        let all = v1::FindingsRequest::default;
        assert_eq!(findings_for(&opr, all()).await, [&of_desk[..], &[pair("self", "root")]].concat());
        assert_eq!(findings_for(&root, all()).await, of_desk);
        assert_eq!(findings_for(&desk, all()).await, [pair("self", "root")]);
        // A search for findings about the reader gives the same result as one for an unknown user.
        let about_user = |user: &str| v1::FindingsRequest { user: user.into(), ..Default::default() };
        let bare = |page: v1::FindingsResponse| v1::FindingsResponse { end: 0, audit: None, ..page };
        let about_self = bare(findings(&desk, about_user("desk")).await.unwrap());
        assert_eq!(about_self, bare(findings(&desk, about_user("nobody")).await.unwrap()));
        assert_eq!(findings_for(&opr, about_user("desk")).await, of_desk);

        // Each finding refers to its audit event.
        let found = findings(&opr, about_user("desk")).await.unwrap();
        assert_eq!(found.findings[0].receipt, receipt);
        let read = v1::ReadAuditRequest { receipt, ..Default::default() };
        let event = call!(&opr, audit_client::AuditClient.read(read)).unwrap().events.remove(0);
        assert_eq!((event.index, event.user.as_str()), (found.findings[0].index, "desk"));

        // Custom rules apply to past events, and a search can resume where another ended.
        let with_rules = |rules: &str| v1::FindingsRequest { rules: rules.into(), ..Default::default() };
        let vip = r#"{"self": null, "relation": null, "protected": {"people": [{"names": ["Somebody Else"]}]}}"#;
        assert_eq!(findings_for(&opr, with_rules(vip)).await, [pair("protected", "desk")]);
        assert_eq!(refused(findings(&opr, with_rules(r#"{"fishing": {"minutes": 0}}"#)).await), "invalid");
        assert_eq!(refused(findings(&opr, v1::FindingsRequest { page_token: "x".into(), ..all() }).await), "invalid");
        let starting_at = |from| v1::FindingsRequest { from: Some(from), ..Default::default() };
        assert_eq!(findings_for(&opr, starting_at(found.end)).await, []);
        screen_name(&root, "Tom Lindqvist").await;
        assert_eq!(findings_for(&opr, starting_at(found.end)).await, [pair("relation", "root")]);
    });
}
