//! Record visibility on every path through a node: a hidden record reads as missing, a lookout shown only on primary
//! gives just its action, and only the owner changes a record.

use std::collections::BTreeSet;

use crate::cluster::{Cluster, Who, create, request_as, request_id};
use proto::v1;
use proto::v1::audit_client::AuditClient;
use proto::v1::import_request::Step;
use proto::v1::imports_client::ImportsClient;
use proto::v1::lookouts_client::LookoutsClient;
use proto::v1::matching_client::MatchingClient;
use proto::v1::overrides_client::OverridesClient;
use proto::v1::screening_client::ScreeningClient;
use tonic::transport::Channel;
use tonic::{Code, Status};

const SMITH: Who = ("smith", "CBP", "desk");
/// A user of another agency, whose investigation allows level 1.
const BROWN: Who = ("brown", "IRS", "desk");
const BROWN_AT_THE_LANE: Who = ("brown", "IRS", "primary");
/// Named by a level 4 record.
const JONES: Who = ("jones", "CBP", "desk");
/// A colleague whom no record names.
const GREEN: Who = ("green", "CBP", "desk");

async fn created(channel: &Channel, who: Who, name: &str, level: &str, labels: &[&str]) -> String {
    let labels = labels.iter().map(|label| label.to_string()).collect();
    let message = v1::CreateLookoutRequest { level: level.into(), labels, ..create(name) };
    LookoutsClient::new(channel.clone()).create(request_as(who, message)).await.unwrap().into_inner().id
}

/// Everything that a caller can read from a refusal.
fn error_of(refused: Result<impl Sized, Status>) -> (Code, String, Vec<(String, String)>) {
    let status = refused.err().expect("refused");
    let is_portcullis_key = |key: &str| key.starts_with("portcullis-");
    let fields = status.metadata().iter().filter_map(|field| match field {
        tonic::metadata::KeyAndValueRef::Ascii(key, value) if is_portcullis_key(key.as_str()) => {
            Some((key.to_string(), value.to_str().unwrap().to_string()))
        }
        _ => None,
    });
    (status.code(), status.message().to_string(), fields.collect())
}

fn query_named(name: &str) -> v1::ScreenRequest {
    v1::ScreenRequest { name: name.into(), freshness: "linearizable".into(), ..Default::default() }
}

async fn screened(channel: &Channel, who: Who, name: &str) -> v1::ScreenResponse {
    ScreeningClient::new(channel.clone()).screen(request_as(who, query_named(name))).await.unwrap().into_inner()
}

async fn hits(channel: &Channel, who: Who, name: &str) -> Vec<v1::Hit> {
    screened(channel, who, name).await.hits
}

/// The event of an answer, as a given reader sees it.
async fn event_of(channel: &Channel, who: Who, answer: &v1::ScreenResponse) -> v1::AuditEvent {
    let receipt = answer.audit.as_ref().unwrap().receipt.clone();
    let read = v1::ReadAuditRequest { receipt, ..Default::default() };
    AuditClient::new(channel.clone()).read(request_as(who, read)).await.unwrap().into_inner().events.remove(0)
}

/// The response of each path for a record id.
async fn every_path(
    channel: &Channel,
    who: Who,
    id: &str,
) -> Vec<(&'static str, (Code, String, Vec<(String, String)>))> {
    let mut records = LookoutsClient::new(channel.clone());
    let mut overrides = OverridesClient::new(channel.clone());
    let mut screening = ScreeningClient::new(channel.clone());
    let mut all = Vec::new();
    for version in [0, 1] {
        let get = v1::GetLookoutRequest { id: id.into(), version };
        all.push(("get", error_of(records.get(request_as(who, get)).await)));
    }
    let history = v1::HistoryRequest { id: id.into(), ..Default::default() };
    all.push(("history", error_of(records.history(request_as(who, history)).await)));
    for expected_version in [1, 9] {
        let (request_id, lookout) = (request_id(), create("Somebody Else").lookout);
        let update = v1::UpdateLookoutRequest { request_id, id: id.into(), expected_version, lookout };
        all.push(("update", error_of(records.update(request_as(who, update.clone())).await)));
        // Repeat the request, and then reuse its id with different content. A refused request is not remembered, so
        // both get the same error as the first.
        all.push(("update again", error_of(records.update(request_as(who, update.clone())).await)));
        let update = v1::UpdateLookoutRequest { lookout: create("Another One").lookout, ..update };
        all.push(("update reused", error_of(records.update(request_as(who, update)).await)));
    }
    for expected_version in [0, 9] {
        let request_id = request_id();
        let remove = v1::RemoveLookoutRequest { request_id, id: id.into(), expected_version, ..Default::default() };
        all.push(("remove", error_of(records.remove(request_as(who, remove)).await)));
    }
    let record = v1::RecordOverrideRequest {
        request_id: request_id(),
        lookout: id.into(),
        name: "Somebody Else".into(),
        documents: vec!["X1234567".into()],
        reason: "another person".into(),
        expires: crate::cluster::a_year_from_now(),
        ..Default::default()
    };
    all.push(("override record", error_of(overrides.record(request_as(who, record)).await)));
    let end = v1::EndOverrideRequest { request_id: request_id(), lookout: id.into(), id: "ab".repeat(16) };
    all.push(("override end", error_of(overrides.end(request_as(who, end)).await)));
    let list = v1::ListOverridesRequest { lookout: id.into() };
    all.push(("override list", error_of(overrides.list(request_as(who, list)).await)));
    let explain = v1::ExplainRequest { question: Some(query_named("Casimir Dolgorukov")), record: id.into() };
    all.push(("explain", error_of(screening.explain(request_as(who, explain)).await)));
    all
}

#[test]
fn t05_hidden_records_read_as_missing_on_every_path_and_only_the_audit_log_says_why() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(1, async |channel| {
        let members = created(&channel, SMITH, "Casimir Dolgorukov", "3", &[]).await;
        let named = created(&channel, SMITH, "Casimir Dolgorukov", "4", &["U:jones"]).await;
        let missing = every_path(&channel, BROWN, &"5e".repeat(16)).await;
        for (path, (code, text, fields)) in &missing {
            assert_eq!((*code, text.as_str()), (Code::NotFound, "no record available"), "{path}");
            assert_eq!(
                fields.as_slice(),
                [("portcullis-code".to_string(), "no-record-available".to_string())],
                "{path}"
            );
        }
        for (who, hidden) in [(BROWN, &members), (BROWN, &named), (BROWN_AT_THE_LANE, &named), (GREEN, &named)] {
            assert_eq!(every_path(&channel, who, hidden).await, missing, "{who:?}");
        }
        // None of it was applied, and authorised users can read the records.
        let mut records = LookoutsClient::new(channel.clone());
        for (who, id) in [(GREEN, &members), (JONES, &named), (SMITH, &named)] {
            let get = v1::GetLookoutRequest { id: id.clone(), version: 0 };
            assert_eq!(records.get(request_as(who, get)).await.unwrap().into_inner().version, 1);
        }
        // Each refusal is an event. Its plaintext part and its length equal those for a missing record. The reason is
        // in its encrypted part, for readers who may see the record.
        let refusals = async |reader: Who| {
            let read = v1::ReadAuditRequest { limit: 1_000, ..Default::default() };
            let answer = AuditClient::new(channel.clone()).read(request_as(reader, read)).await.unwrap().into_inner();
            answer.events.into_iter().filter(|event| event.verdict == "refused").collect::<Vec<_>>()
        };
        let of_smith = refusals(SMITH).await;
        let reasons = ["no record available", "L3 (R17)", "L4 (R18)", "L4 (R18)", "L4 (R18)"];
        assert_eq!(of_smith.len(), reasons.len() * missing.len());
        for (round, reason) in of_smith.chunks(missing.len()).zip(reasons) {
            assert!(round.iter().all(|event| event.text.ends_with(reason)), "{reason}: {round:?}");
        }
        for event in refusals(BROWN).await.iter().chain(&of_smith) {
            assert_eq!(event.code, "no-record-available", "{event:?}");
        }
        assert!(
            refusals(BROWN).await.iter().all(|event| event.text == "no record available"),
            "a reader who may see neither record"
        );
        let export = v1::ExportAuditRequest { limit: 1_000, ..Default::default() };
        let leaves =
            AuditClient::new(channel.clone()).export(request_as(SMITH, export)).await.unwrap().into_inner().leaves;
        let length =
            |event: &v1::AuditEvent| leaves.iter().find(|leaf| leaf.index == event.index).unwrap().payload.len();
        let lengths: Vec<usize> = of_smith.iter().map(length).collect();
        for round in lengths.chunks(missing.len()) {
            assert_eq!(round, &lengths[..missing.len()]);
        }
    });
}

/// Reading a record's content in a change event counts as viewing the record, whichever way the event was found.
#[test]
fn reading_a_records_content_in_the_audit_log_counts_as_viewing_it() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(1, async |channel| {
        let id = created(&channel, SMITH, "Delphine Okonjo", "3", &[]).await;
        let mut audit = AuditClient::new(channel.clone());
        let read = || v1::ReadAuditRequest { limit: 100, ..Default::default() };
        // A reader who may not see the record is shown that there was a change, but not its content.
        crate::cluster::until("the creation is an event", async || {
            let events = audit.read(request_as(BROWN, read())).await.unwrap().into_inner().events;
            events.iter().any(|event| event.kind == "create")
        })
        .await;
        audit.read(request_as(GREEN, read())).await.unwrap();
        let by_smith = v1::SearchAuditRequest { user: "smith".into(), ..Default::default() };
        audit.search(request_as(JONES, by_smith)).await.unwrap();
        let of_record = v1::SearchAuditRequest { record: id, ..Default::default() };
        let found = audit.search(request_as(SMITH, of_record)).await.unwrap().into_inner().events;
        let found: Vec<_> = found.iter().map(|event| (event.kind.as_str(), event.user.as_str())).collect();
        assert_eq!(found, [("create", "smith"), ("audit-read", "green"), ("audit-read", "jones")]);
    });
}

#[test]
fn t01_an_auditor_cannot_see_that_another_searched_the_log_for_them() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(1, async |channel| {
        let mut audit = AuditClient::new(channel.clone());
        let about = |user: &str| v1::SearchAuditRequest { user: user.into(), ..Default::default() };
        audit.search(request_as(JONES, about("smith"))).await.unwrap();
        for (reader, sees_search_term) in [(GREEN, true), (SMITH, false)] {
            let events = audit.search(request_as(reader, about("jones"))).await.unwrap().into_inner().events;
            assert_eq!((events.len(), format!("{events:?}").contains("smith")), (1, sees_search_term), "{events:?}");
        }
    });
}

#[test]
fn t04_lists_and_queries_show_visible_records_and_the_action_of_lookouts_on_primary() {
    const NAME: &str = "Delphine Vantongeren";
    let cluster = Cluster::cut_by_agency();
    cluster.run(2, async |channel| {
        let mut open = BTreeSet::new();
        let mut hidden = BTreeSet::new();
        for number in 0..12 {
            if number % 3 == 0 {
                open.insert(created(&channel, SMITH, NAME, "", &[]).await);
            } else {
                hidden.insert(created(&channel, SMITH, NAME, if number % 3 == 1 { "3" } else { "4" }, &[]).await);
            }
        }
        let mut records = LookoutsClient::new(channel.clone());
        let (mut listed, mut token) = (Vec::new(), String::new());
        loop {
            let list = v1::ListLookoutsRequest { page_size: 2, page_token: token, ..Default::default() };
            let page = records.list(request_as(BROWN, list)).await.unwrap().into_inner();
            assert!(page.lookouts.len() == 2, "a page is filled with visible records");
            listed.extend(page.lookouts.into_iter().map(|record| record.id));
            token = page.next_page_token;
            if token.is_empty() {
                break;
            }
            assert!(!open.iter().chain(&hidden).any(|id| token.contains(id.as_str())), "a page token names no record");
        }
        assert_eq!((listed.len(), listed.into_iter().collect::<BTreeSet<_>>()), (open.len(), open.clone()));
        let altered = v1::ListLookoutsRequest { page_token: "00".repeat(49), ..Default::default() };
        assert_eq!(error_of(records.list(request_as(BROWN, altered)).await).0, Code::InvalidArgument);

        let ids = |hits: &[v1::Hit]| hits.iter().map(|hit| hit.id.clone()).collect::<BTreeSet<_>>();
        let limited = v1::ScreenRequest { limit: 4, ..query_named(NAME) };
        let mut screening = ScreeningClient::new(channel.clone());
        let answer = screening.screen(request_as(BROWN, limited.clone())).await.unwrap().into_inner();
        assert_eq!(ids(&answer.hits), open, "hidden records do not count towards the limit");
        let rows = futures_util::stream::iter([v1::BatchRequest { row: 1, question: Some(limited.clone()) }]);
        let mut rows = screening.batch(request_as(BROWN, rows)).await.unwrap().into_inner();
        assert_eq!(ids(&rows.message().await.unwrap().unwrap().answer.unwrap().hits), open);
        let policies = Some(v1::Policies { version: 1, policies: Vec::new() });
        let compare = v1::CompareRequest {
            question: Some(limited),
            first: policies.clone(),
            second: policies,
            purpose: String::new(),
        };
        let compared =
            MatchingClient::new(channel.clone()).compare(request_as(BROWN, compare)).await.unwrap().into_inner();
        assert_eq!((ids(&compared.first), ids(&compared.second)), (open.clone(), open.clone()));

        let everything = v1::ScreenRequest { limit: 100, ..query_named(NAME) };
        let primary = screening.screen(request_as(BROWN_AT_THE_LANE, everything)).await.unwrap().into_inner().hits;
        assert_eq!(primary.len(), 12);
        for hit in primary {
            let minimal = hidden.contains(&hit.id);
            assert_eq!((hit.name.as_str(), hit.action.as_str(), hit.version), (NAME, "refer", 1));
            assert_eq!(hit.reason.is_empty(), minimal, "{}", hit.id);
            assert!(!hit.explanation.is_empty() && !hit.sentence.is_empty());
        }
        // An auditor who may not see the records reads who queried what, but not what was found, listed or written.
        let list = v1::ListLookoutsRequest::default();
        assert_eq!(records.list(request_as(SMITH, list)).await.unwrap().into_inner().lookouts.len(), 12);
        for id in [open.first(), hidden.first()].map(|id| id.unwrap().clone()) {
            records.get(request_as(SMITH, v1::GetLookoutRequest { id: id.clone(), version: 0 })).await.unwrap();
            records.history(request_as(SMITH, v1::HistoryRequest { id, ..Default::default() })).await.unwrap();
        }
        let read = v1::ReadAuditRequest { limit: 1_000, ..Default::default() };
        let mut audit = AuditClient::new(channel.clone());
        let mut seen = Vec::new();
        crate::cluster::until("all creations are events", async || {
            seen = audit.read(request_as(BROWN, read.clone())).await.unwrap().into_inner().events;
            seen.iter().filter(|event| event.kind == "create").count() == 12
        })
        .await;
        let shown_by_smith = |kind: &str| {
            let events = seen.iter().filter(|event| event.kind == kind && event.user == "smith");
            events.map(|event| event.results.len()).sum::<usize>()
        };
        assert_eq!(["list", "record-view", "history"].map(shown_by_smith), [open.len(), 1, 1]);
        for event in &seen {
            assert!(event.results.iter().all(|result| open.contains(&result.id)), "{event:?}");
            let named = event.terms.iter().any(|term| term.field == "name");
            if event.kind == "create" {
                let reveals_content =
                    event.terms.iter().any(|term| !["id", "expected_version"].contains(&term.field.as_str()));
                assert_eq!((named, reveals_content), (open.contains(&event.changes[0].id), named), "{event:?}");
            } else if event.kind == "query" {
                assert!(named, "a query's event has the name that the caller sent");
            }
        }
    });
}

/// F60: searches whose results were denied.
#[test]
fn r24_denied_matches_are_shown_only_to_auditors_who_see_the_records() {
    const NAME: &str = "Aurelio Quintanilla";
    const NOBODY: &str = "Bertille Vasconcelo";
    assert_eq!(NAME.len(), NOBODY.len());
    let cluster = Cluster::cut_by_agency();
    cluster.run(1, async |channel| {
        let comparable =
            |answer: &v1::ScreenResponse| v1::ScreenResponse { as_of: None, audit: None, ..answer.clone() };
        let before = comparable(&screened(&channel, BROWN, NAME).await);
        let members = created(&channel, SMITH, NAME, "3", &[]).await;
        let named = created(&channel, SMITH, NAME, "4", &["U:jones"]).await;
        let (mut denied, mut none) = (before.clone(), before.clone());
        crate::cluster::until("both answers are as of the same moment", async || {
            denied = screened(&channel, BROWN, NAME).await;
            none = screened(&channel, BROWN, NOBODY).await;
            let moment = |answer: &v1::ScreenResponse| answer.as_of.clone().map(|as_of| as_of.token);
            moment(&denied) == moment(&none)
        })
        .await;
        assert_eq!((comparable(&denied), comparable(&none)), (before.clone(), before), "as if they were not there");

        // Anybody with the log can see the length of a payload.
        let mut audit = AuditClient::new(channel.clone());
        let mut lengths = BTreeSet::new();
        for answer in [&denied, &none] {
            let from = event_of(&channel, SMITH, answer).await.index;
            let export = v1::ExportAuditRequest { from, limit: 1, ..Default::default() };
            let leaf = audit.export(request_as(SMITH, export)).await.unwrap().into_inner().leaves.remove(0);
            assert_eq!(leaf.index, from);
            lengths.insert(leaf.payload.len());
        }
        assert_eq!(lengths.len(), 1, "{lengths:?}");

        let rows = futures_util::stream::iter([v1::BatchRequest { row: 1, question: Some(query_named(NAME)) }]);
        let mut rows = ScreeningClient::new(channel.clone()).batch(request_as(BROWN, rows)).await.unwrap().into_inner();
        let row = rows.message().await.unwrap().unwrap().answer.unwrap();
        let both = [(members.as_str(), "L3"), (named.as_str(), "L4")];
        for (reader, sees) in [(JONES, &both[..]), (GREEN, &both[..1]), (BROWN, &both[..0])] {
            let expected: BTreeSet<_> = sees.iter().copied().collect();
            for answer in [&denied, &row] {
                let event = event_of(&channel, reader, answer).await;
                let read: BTreeSet<_> = event.denied.iter().map(|it| (it.id.as_str(), it.code.as_str())).collect();
                assert_eq!(read, expected, "{reader:?}");
                for (record, _) in both {
                    let (record, kinds) = (record.to_string(), vec![event.kind.clone()]);
                    let search = v1::SearchAuditRequest { record: record.clone(), kinds, ..Default::default() };
                    let found = audit.search(request_as(reader, search)).await.unwrap().into_inner().events;
                    let is_found = found.iter().any(|found| found.index == event.index);
                    assert_eq!(is_found, expected.iter().any(|(id, _)| *id == record), "{reader:?}");
                }
            }
            assert!(event_of(&channel, reader, &none).await.denied.is_empty());
        }

        // At the lane no lookout is denied, and the event records that it was shown in minimal form.
        for (who, in_part) in [(BROWN_AT_THE_LANE, true), (SMITH, false)] {
            let event = event_of(&channel, JONES, &screened(&channel, who, NAME).await).await;
            assert_eq!((event.results.len(), event.denied.len()), (2, 0));
            assert!(event.results.iter().all(|result| result.minimal == in_part), "{who:?}");
        }
    });
}

#[test]
fn r20_only_the_owner_changes_a_record_and_imports_a_list() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(3, async |channel| {
        let mut records = LookoutsClient::new(channel.clone());
        let id = created(&channel, SMITH, "Eleonore Sigurdsson", "", &[]).await;
        let lookout = create("Somebody Else").lookout;
        let update = |lookout| v1::UpdateLookoutRequest {
            request_id: request_id(),
            id: id.clone(),
            expected_version: 1,
            lookout,
        };
        let remove = v1::RemoveLookoutRequest { request_id: request_id(), id: id.clone(), ..Default::default() };
        for (code, text, fields) in [
            error_of(records.update(request_as(BROWN, update(lookout.clone()))).await),
            error_of(records.remove(request_as(BROWN, remove)).await),
        ] {
            assert_eq!(
                (code, text.as_str()),
                (Code::PermissionDenied, "the record is CBP's, and only its owner can change it")
            );
            assert_eq!(fields, [("portcullis-code".to_string(), "owner".to_string())]);
        }
        let changed = records.update(request_as(GREEN, update(lookout))).await.unwrap().into_inner();
        assert_eq!((changed.version, changed.change.as_str()), (2, "updated"));

        let entry = |name: &str| v1::ImportEntry { row: 1, source_ref: "1".into(), lookout: create(name).lookout };
        let import = async |who, import_id: &str, name| {
            let begin = v1::ImportBegin { source: "shared".into(), import_id: import_id.repeat(16) };
            let batch = v1::ImportBatch { entries: vec![entry(name)], kept: Vec::new() };
            let steps = [Step::Begin(begin), Step::Batch(batch), Step::Finish(v1::ImportFinish {})];
            // Each message is answered before the next is sent, as in our client.
            let (send, sent) = crate::cluster::steps();
            let mut client = ImportsClient::new(channel.clone());
            let mut answers = client.import(request_as(who, sent)).await?.into_inner();
            let mut created = 0;
            for step in steps {
                send.send(v1::ImportRequest { step: Some(step) }).await.unwrap();
                created += answers.message().await?.unwrap().created;
            }
            Ok::<_, Status>(created)
        };
        assert_eq!(import(SMITH, "a1", "Fabrizio Mwangi").await.unwrap(), 1);
        let (code, _, fields) = error_of(import(BROWN, "b2", "Nobody At All").await);
        assert_eq!((code, fields[0].1.as_str()), (Code::PermissionDenied, "list-of-another"));
        assert_eq!(hits(&channel, SMITH, "Fabrizio Mwangi").await.len(), 1, "it is as its owner wrote it");
        assert!(hits(&channel, SMITH, "Nobody At All").await.is_empty());
    });
}

#[test]
fn r17_r18_labels_must_fit_the_level_and_updates_keep_them() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(1, async |channel| {
        let mut records = LookoutsClient::new(channel.clone());
        for (level, label, field) in [
            ("1", "C:CBP/gangs", "labels[0]"),
            ("3", "U:jones", "labels[0]"),
            ("3", "C:IRS/tax", "labels[0]"),
            ("4", "gangs", "labels[0]"),
            ("2", "C:CBP/gangs", "level"),
        ] {
            let message = v1::CreateLookoutRequest {
                level: level.into(),
                labels: vec![label.into()],
                ..create("Gudrun Takahashi")
            };
            let (code, text, fields) = error_of(records.create(request_as(SMITH, message)).await);
            assert_eq!(code, Code::InvalidArgument, "{text}");
            assert!(
                fields.contains(&("portcullis-field".to_string(), field.to_string())),
                "{level} {label}: {fields:?}"
            );
        }
        let id = created(&channel, SMITH, "Gudrun Takahashi", "4", &["U:jones"]).await;
        let lookout = create("Gudrun Takahashi-Berg").lookout;
        let update =
            v1::UpdateLookoutRequest { request_id: request_id(), id: id.clone(), expected_version: 1, lookout };
        records.update(request_as(JONES, update)).await.unwrap();
        let get = |version| v1::GetLookoutRequest { id: id.clone(), version };
        for version in [0, 1] {
            let record = records.get(request_as(JONES, get(version))).await.unwrap().into_inner();
            assert_eq!((record.level.as_str(), record.labels), ("4", vec!["U:jones".to_string()]));
        }
        let history = v1::HistoryRequest { id: id.clone(), ..Default::default() };
        let versions = records.history(request_as(JONES, history)).await.unwrap().into_inner().versions;
        assert_eq!(versions.iter().map(|record| record.version).collect::<Vec<_>>(), [2, 1]);
        assert_eq!(error_of(records.get(request_as(GREEN, get(0))).await).0, Code::NotFound);
        let explain = v1::ExplainRequest { question: Some(query_named("Gudrun Takahashi")), record: id };
        let explained =
            ScreeningClient::new(channel.clone()).explain(request_as(JONES, explain)).await.unwrap().into_inner();
        assert_eq!((explained.outcome.as_str(), explained.rank), ("found", 1));
    });
}
