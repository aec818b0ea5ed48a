//! Users and privileges through the public API: an account's lifecycle from request to suspension, account visibility,
//! and two-person approval of access policies. Founders are proposed directly; everything else goes through the API.

use std::collections::BTreeSet;

use crate::cluster::people::{Person, call, refused};
use crate::cluster::{Cluster, create, new_id, steps, until};
use model::access::function::Function;
use proto::v1;
use proto::v1::change_user_request::Change;
use proto::v1::grant::What;
use proto::v1::import_request::Step;
use proto::v1::standing_fact::Fact;
use tonic::Status;
use tonic::transport::Channel;

fn nothing() -> v1::Nothing {
    v1::Nothing {}
}

fn fact(fact: Fact) -> Change {
    Change::Standing(v1::StandingFact { fact: Some(fact) })
}

/// Records the prerequisites for an account's approval, as its control officer.
async fn make_eligible(channel: &Channel, user: &str) {
    let opr = Person::new(channel, "opr");
    let background = v1::Background { kind: "bi".into(), completed: today(), adjudicated: true };
    let nationality = v1::Nationality { national: true, foreign_service_national: false };
    for fact_ in [Fact::Background(background), Fact::Course(today()), Fact::Nationality(nationality)] {
        opr.changes(user, fact(fact_)).await.unwrap();
    }
}

fn today() -> String {
    use model::base::time::Clock;
    portcullis_node::env::SystemClock.now().before(60_000).rfc3339()
}

async fn put_role(person: &Person, role: &str, expected_version: u64) -> Result<v1::ChangeResponse, Status> {
    let message = v1::PutRoleRequest {
        request_id: new_id().to_string(),
        role: role.into(),
        functions: vec!["primary-query".into(), "record-view".into()],
        expected_version,
    };
    call!(person, roles_client::RolesClient.put(message))
}

/// The kinds, users and codes of the newest events, as a reader sees them.
async fn events(channel: &Channel) -> Vec<(String, String, String)> {
    let person = Person::new(channel, "auditor");
    let message = v1::ReadAuditRequest { limit: 200, ..Default::default() };
    let answer = call!(&person, audit_client::AuditClient.read(message)).unwrap();
    answer.events.into_iter().map(|event| (event.kind, event.user, event.code)).collect()
}

#[test]
fn an_account_is_requested_approved_granted_suspended_and_reinstated() {
    let cluster = Cluster::founded();
    cluster.run(2, async |channel| {
        let person = |id: &str| Person::new(&channel, id);
        let [boss, desk, sco, opr, head] = ["boss", "desk", "sco", "opr", "head"].map(person);
        assert_eq!(refused(desk.requests("ann", "CBP").await), "not-entitled R11 FUNC");
        assert_eq!(boss.requests("ann", "CBP").await.unwrap().version, 1);
        assert_eq!(refused(boss.requests("ann", "CBP").await), "wrong-state", "ids are never given again");
        let approve = || Change::Approve(nothing());
        assert_eq!(refused(desk.changes("ann", approve()).await), "wrong-state R01 BI_NONE");
        make_eligible(&channel, "ann").await;
        assert_eq!(refused(boss.changes("ann", approve()).await), "not-entitled R11 FUNC");
        desk.changes("ann", approve()).await.unwrap();
        // A change is refused if it names an outdated version or none.
        assert_eq!(refused(desk.changes_from("ann", 1, approve()).await), "stale-version");
        assert_eq!(refused(desk.changes_from("ann", 0, approve()).await), "invalid");
        assert_eq!(
            refused(opr.changes_from("opr", 1, fact(Fact::OprHold(false))).await),
            "separation-of-duties R09 DUTY"
        );

        put_role(&head, "lane", 0).await.unwrap();
        assert_eq!(refused(put_role(&desk, "lane", 1).await), "not-entitled R11 FUNC");
        let grant = |what| Change::Grant(v1::Grant { what: Some(what) });
        assert_eq!(
            refused(person("root").changes("ann", grant(What::Role("lane".into()))).await),
            "not-entitled R21 DELEG"
        );
        assert_eq!(refused(sco.changes("ann", grant(What::Function("export".into()))).await), "not-entitled R21 DELEG");
        sco.changes("ann", grant(What::Role("lane".into()))).await.unwrap();

        let seen = sco.sees("ann").await.unwrap();
        assert_eq!((seen.state.as_str(), seen.roles[0].what.as_str(), seen.lacks.len()), ("active", "lane", 0));
        assert_eq!(
            seen.personal.as_ref().map(|it| (it.name.as_str(), it.contact.as_str())),
            Some(("Ann Lee", "ann@example"))
        );
        assert!(!seen.audit.unwrap().receipt.is_empty());
        let list = v1::ListUsersRequest { page_size: 4, ..Default::default() };
        let page = call!(&sco, users_client::UsersClient.list(list)).unwrap();
        let listed: Vec<&str> = page.users.iter().map(|user| user.user.as_str()).collect();
        assert_eq!((listed, page.next_page_token.as_str()), (vec!["ann", "boss", "custodian", "desk"], "desk"));
        assert!(page.users.iter().all(|user| user.personal.is_none() && user.assign.is_empty()));

        // A suspended account can read nothing, and reinstating it takes two people.
        sco.changes("boss", Change::Suspend("sco".into())).await.unwrap();
        assert_eq!(refused(boss.sees("ann").await), "SUSPEND R23 SUSPEND");
        assert_eq!(person("root").sees("boss").await.unwrap().lacks, ["R23 SUSPEND"]);
        let reinstate = || Change::Reinstate(nothing());
        sco.changes("boss", reinstate()).await.unwrap();
        assert_eq!(person("root").sees("boss").await.unwrap().agreed_by, "sco");
        assert_eq!(refused(sco.changes("boss", reinstate()).await), "separation-of-duties R09 DUTY");

        let expected: BTreeSet<(String, String, String)> = [
            ("user-request", "desk", "FUNC"),
            ("user-request", "boss", ""),
            ("user-approve", "desk", "BI_NONE"),
            ("user-approve", "desk", ""),
            ("standing", "opr", "DUTY"),
            ("role-put", "head", ""),
            ("grant", "root", "DELEG"),
            ("grant", "sco", ""),
            ("user-view", "sco", ""),
            ("suspend", "sco", ""),
            ("user-view", "boss", "SUSPEND"),
            ("reinstate", "sco", "DUTY"),
        ]
        .map(|(kind, user, code)| (kind.into(), user.into(), code.into()))
        .into();
        until("every change, reading and refusal is an event", async || {
            let logged: BTreeSet<_> = events(&channel).await.into_iter().collect();
            expected.is_subset(&logged)
        })
        .await;
    });
}

#[test]
fn a_cached_account_is_refused_as_soon_as_its_suspension_is_acknowledged() {
    let cluster = Cluster::founded();
    cluster.run(2, async |channel| {
        let [boss, sco] = ["boss", "sco"].map(|id| Person::new(&channel, id));
        let version = Person::new(&channel, "root").sees("boss").await.unwrap().version;
        // The first request caches the caller, and the later ones find its row in memory.
        for user in ["ann", "bob", "cyd"] {
            boss.requests(user, "CBP").await.unwrap();
        }
        sco.changes_from("boss", version, Change::Suspend("sco".into())).await.unwrap();
        // The first refusal rebuilds the caller, and the second uses the cached one.
        for _ in 0..2 {
            assert_eq!(refused(boss.sees("ann").await), "SUSPEND R23 SUSPEND");
        }
    });
}

#[test]
fn a_retried_change_is_applied_once_and_its_request_id_cannot_be_reused() {
    let cluster = Cluster::founded();
    cluster.run(1, async |channel| {
        let sco = Person::new(&channel, "sco");
        let message = v1::ChangeUserRequest {
            request_id: new_id().to_string(),
            user: "desk".into(),
            expected_version: 1,
            change: Some(Change::Certify(nothing())),
        };
        let first = call!(&sco, users_client::UsersClient.change(message.clone())).unwrap();
        assert_eq!(call!(&sco, users_client::UsersClient.change(message.clone())).unwrap(), first);
        assert_eq!(sco.sees("desk").await.unwrap().version, 2);
        let other = v1::ChangeUserRequest { change: Some(Change::Suspend("sco".into())), ..message };
        assert_eq!(refused(call!(&sco, users_client::UsersClient.change(other))), "request-id-reused");
    });
    // Another node has the change too, and a caller without an account can read nothing.
    cluster.run(3, async |channel| {
        assert_eq!(Person::new(&channel, "root").sees("desk").await.unwrap().version, 2);
        assert_eq!(refused(Person::new(&channel, "nobody").sees("desk").await), "SUSPEND R23 SUSPEND");
        assert_eq!(refused(Person::of(&channel, "root", "ICE").sees("desk").await), "SUSPEND R23 SUSPEND");
    });
}

/// Puts an agreement with FBI in force, in three steps by three people.
async fn agree(channel: &Channel) {
    let terms = v1::AgreementTerms {
        kind: "moa".into(),
        functions: vec!["user-view".into(), "record-view".into(), "agreement-draft".into()],
        datasets: vec!["tecs".into()],
        levels: vec!["1".into()],
        redissemination: false,
        authority: "28 U.S.C. 533".into(),
        systems: Vec::new(),
        effective: "2026-01-01".into(),
        expires: crate::cluster::a_year_from_now(),
    };
    let draft = v1::DraftAgreementRequest {
        request_id: new_id().to_string(),
        agency: "FBI".into(),
        agreement: "moa-1".into(),
        terms: Some(terms),
        expected_version: 0,
    };
    let desk = Person::new(channel, "desk");
    call!(&desk, agreements_client::AgreementsClient.draft(draft)).unwrap();
    for (who, step, expected_version) in [("privacy", "review", 1), ("head", "approve", 2)] {
        let person = Person::new(channel, who);
        let (request_id, agency, agreement) = (new_id().to_string(), "FBI".into(), "moa-1".into());
        let step = step.to_string();
        let advance = v1::AdvanceAgreementRequest { request_id, agency, agreement, step, expected_version };
        call!(&person, agreements_client::AgreementsClient.advance(advance)).unwrap();
    }
}

#[test]
fn an_outside_agency_sees_only_its_own_data_and_the_rest_reads_as_missing() {
    let cluster = Cluster::founded();
    cluster.run(1, async |channel| {
        let person = |id: &str| Person::new(&channel, id);
        let [boss, desk, sco, root, second] = ["boss", "desk", "sco", "root", "second"].map(person);
        let fbi = v1::Agency {
            id: "FBI".into(),
            name: "Federal Bureau of Investigation".into(),
            external: true,
            active: true,
            ..Default::default()
        };
        let put = v1::PutAgencyRequest { request_id: new_id().to_string(), agency: Some(fbi), expected_version: 0 };
        call!(&desk, agencies_client::AgenciesClient.put(put)).unwrap();
        agree(&channel).await;
        // Two national control officers must submit the same rights before `sco` may assign functions at FBI.
        let right = |function: &str| v1::AssignRight {
            function: function.into(),
            agency: "FBI".into(),
            dataset: "tecs".into(),
        };
        let assign = || Change::Assign(v1::AssignRights { rights: vec![right("user-view"), right("record-view")] });
        root.changes("sco", assign()).await.unwrap();
        assert!(root.sees("sco").await.unwrap().assign.iter().all(|right| right.agency == "CBP"));
        second.changes("sco", assign()).await.unwrap();
        boss.requests("agent", "FBI").await.unwrap();
        boss.requests("ann", "CBP").await.unwrap();
        make_eligible(&channel, "agent").await;
        desk.changes("agent", Change::Approve(nothing())).await.unwrap();
        let view = Change::Grant(v1::Grant { what: Some(What::Function("user-view".into())) });
        sco.changes("agent", view).await.unwrap();

        let agent = Person::of(&channel, "agent", "FBI");
        assert_eq!(agent.sees("agent").await.unwrap().user, "agent");
        assert_eq!(refused(agent.sees("ann").await), "no-record-available");
        assert_eq!(refused(agent.sees("nobody-at-all").await), "no-record-available");
        // Paging does not reveal hidden accounts either.
        let list = v1::ListUsersRequest { page_size: 1, ..Default::default() };
        let page = call!(&agent, users_client::UsersClient.list(list)).unwrap();
        assert_eq!((page.users.len(), page.users[0].user.as_str()), (1, "agent"));
        assert_eq!(page.next_page_token, "");
        let own =
            call!(&agent, agreements_client::AgreementsClient.list(v1::ListAgreementsRequest { agency: "FBI".into() }));
        assert!(own.unwrap().agreements[0].in_force);
        let others = v1::ListAgreementsRequest { agency: "CBP".into() };
        assert_eq!(refused(call!(&agent, agreements_client::AgreementsClient.list(others))), "no-record-available");

        memorandum(&channel).await;
        // Ending the agreement revokes access at once.
        let (request_id, agency, agreement) = (new_id().to_string(), "FBI".into(), "moa-1".into());
        let end =
            v1::AdvanceAgreementRequest { request_id, agency, agreement, step: "end".into(), expected_version: 3 };
        call!(&person("head"), agreements_client::AgreementsClient.advance(end)).unwrap();
        assert_eq!(refused(agent.sees("agent").await), "MOA R06 MOA");
    });
}

/// CBP drafts a memorandum that shares a class of records with one FBI user. CBP's own custodian may not accept it.
async fn memorandum(channel: &Channel) {
    let terms = v1::MemorandumTerms {
        owner: "CBP".into(),
        subject: Some(v1::memorandum_terms::Subject::Class("CBP/air".into())),
        to_agency: String::new(),
        to_users: vec!["agent".into()],
        verbs: vec!["record-view".into()],
        from: "2026-01-01".into(),
        to: crate::cluster::a_year_from_now(),
    };
    let desk = Person::new(channel, "desk");
    let (request_id, memorandum) = (new_id().to_string(), "m-1".to_string());
    let draft = v1::DraftMemorandumRequest { request_id, memorandum, terms: Some(terms) };
    call!(&desk, memoranda_client::MemorandaClient.draft(draft)).unwrap();
    let accept = v1::AdvanceMemorandumRequest {
        request_id: new_id().to_string(),
        memorandum: "m-1".into(),
        step: "accept".into(),
        expected_version: 1,
    };
    let custodian = Person::new(channel, "custodian");
    let refusal = call!(&custodian, memoranda_client::MemorandaClient.advance(accept));
    assert_eq!(refused(refusal), "separation-of-duties R22 APPROVE", "the custodian belongs to the owning agency");
    let list = || v1::ListMemorandaRequest::default();
    let agent = Person::of(channel, "agent", "FBI");
    for reader in [&desk, &custodian, &agent] {
        let seen = call!(reader, memoranda_client::MemorandaClient.list(list())).unwrap().memoranda;
        assert_eq!(seen.iter().map(|one| (one.id.as_str(), one.in_force)).collect::<Vec<_>>(), [("m-1", false)]);
    }
}

#[test]
fn f74_entering_a_level_1_record_requires_consent() {
    let people: [(&str, &[Function]); 2] =
        [("clerk", &[Function::LookoutCreate, Function::ListImport]), ("keeper", &[Function::AgencyAdministration])];
    let cluster = Cluster::gated_with(&people);
    let [clerk, keeper] = ["clerk", "keeper"].map(|who| (who, cluster.signed_on(who)));
    cluster.run(1, async |channel| {
        let [clerk, keeper] =
            [clerk, keeper].map(|(who, handle)| Person::new(&channel, who).in_session(&handle, "desk"));
        let create_at_level = async |level: &str| {
            let message = v1::CreateLookoutRequest { level: level.into(), ..create("Jocasta Umarova") };
            call!(&clerk, lookouts_client::LookoutsClient.create(message))
        };
        create_at_level("1").await.unwrap();
        let cbp = v1::Agency {
            id: "CBP".into(),
            name: "Customs and Border Protection".into(),
            national: vec!["root".into(), "second".into()],
            accepts_level_one: false,
            active: true,
            ..Default::default()
        };
        let put = v1::PutAgencyRequest { request_id: new_id().to_string(), agency: Some(cbp), expected_version: 1 };
        call!(&keeper, agencies_client::AgenciesClient.put(put)).unwrap();
        until("the node has heard of it", async || create_at_level("").await.is_err()).await;
        assert_eq!(refused(create_at_level("1").await), "invalid");
        create_at_level("3").await.unwrap();
        let import = async || -> Result<Option<v1::ImportProgress>, Status> {
            let (send, sent) = steps();
            let begin = v1::ImportBegin { source: "list".into(), import_id: new_id().to_string() };
            send.send(v1::ImportRequest { step: Some(Step::Begin(begin)) }).await.unwrap();
            call!(&clerk, imports_client::ImportsClient.import(sent))?.message().await
        };
        assert_eq!(refused(import().await), "invalid");
    });
}

#[test]
fn access_policies_need_two_people_and_must_give_the_required_decisions() {
    let cluster = Cluster::founded();
    cluster.run(3, async |channel| {
        let [head, jurist, desk] = ["head", "jurist", "desk"].map(|id| Person::new(&channel, id));
        let get = |version| v1::GetAccessPoliciesRequest { version };
        let read = call!(&jurist, access_policies_client::AccessPoliciesClient.get(get(0))).unwrap();
        let built_in = read.policies.unwrap();
        assert_eq!((built_in.version, read.proposed), (0, None));
        assert!(built_in.text.contains("@code("));
        assert_eq!(refused(call!(&desk, access_policies_client::AccessPoliciesClient.get(get(0)))), "FUNC R11 FUNC");
        let propose = |text: &str, expected_version| v1::ProposeAccessPoliciesRequest {
            request_id: new_id().to_string(),
            text: text.into(),
            expected_version,
        };
        for text in ["", "permit everything", "@id(\"P\") @stage(\"function\") permit(principal, action, resource);"] {
            let proposed = call!(&head, access_policies_client::AccessPoliciesClient.propose(propose(text, 0)));
            assert_eq!(refused(proposed), "invalid", "{text}");
        }
        let text = format!("{}\n// The same, and signed for.\n", built_in.text);
        let late = call!(&head, access_policies_client::AccessPoliciesClient.propose(propose(&text, 1)));
        assert_eq!(refused(late), "stale-version");
        call!(&head, access_policies_client::AccessPoliciesClient.propose(propose(&text, 0))).unwrap();

        let with_proposal = call!(&jurist, access_policies_client::AccessPoliciesClient.get(get(0))).unwrap();
        let proposed = with_proposal.proposed.unwrap();
        assert_eq!((proposed.version, proposed.author.as_str(), proposed.approver.as_str()), (1, "head", ""));
        assert_eq!(with_proposal.policies.unwrap().version, 0, "a proposal alone puts nothing in force");
        let approve = |text_sha256: &str| v1::ApproveAccessPoliciesRequest {
            request_id: new_id().to_string(),
            version: 1,
            text_sha256: text_sha256.into(),
        };
        let sha256 = proposed.text_sha256;
        let self_approval = call!(&head, access_policies_client::AccessPoliciesClient.approve(approve(&sha256)));
        assert_eq!(refused(self_approval), "separation-of-duties R22 APPROVE");
        let other =
            call!(&jurist, access_policies_client::AccessPoliciesClient.approve(approve(&built_in.text_sha256)));
        assert_eq!(refused(other), "stale-version", "the text differs from the one that the approver read");
        let message = approve(&sha256);
        let put = call!(&jurist, access_policies_client::AccessPoliciesClient.approve(message.clone())).unwrap();
        assert_eq!(put.version, 1);
        let again = call!(&jurist, access_policies_client::AccessPoliciesClient.approve(message)).unwrap();
        assert_eq!(again, put, "a retry is answered");
        for version in [0, 1] {
            let read = call!(&jurist, access_policies_client::AccessPoliciesClient.get(get(version))).unwrap();
            let policies = read.policies.unwrap();
            assert_eq!((policies.version, policies.text == text, policies.approver.as_str()), (1, true, "jurist"));
            assert_eq!(read.proposed, None);
        }
        assert_eq!(
            refused(call!(&jurist, access_policies_client::AccessPoliciesClient.get(get(2)))),
            "no-record-available"
        );
    });
}
