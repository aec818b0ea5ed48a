//! Subject records through a node: hidden records read as missing, narratives cannot be altered, and another agency can
//! report a discrepancy but change nothing.

use crate::cluster::{Cluster, Who, request_as, request_id};
use proto::v1;
use proto::v1::subjects_client::SubjectsClient;
use tonic::transport::Channel;
use tonic::{Code, Status};

const SMITH: Who = ("smith", "CBP", "desk");
/// A colleague.
const GREEN: Who = ("green", "CBP", "desk");
/// A user of another agency.
const BROWN: Who = ("brown", "IRS", "desk");

fn subject(name: &str, passport: &str) -> v1::Subject {
    let document = v1::Document { kind: "passport".into(), number: passport.into(), ..Default::default() };
    v1::Subject {
        subject: "person".into(),
        names: vec![v1::Name { kind: "primary".into(), full: name.into(), ..Default::default() }],
        documents: vec![document],
        ..Default::default()
    }
}

async fn created(channel: &Channel, who: Who, subject: v1::Subject, level: &str) -> String {
    let (request_id, subject, level) = (request_id(), Some(subject), level.into());
    let message = v1::CreateSubjectRequest { request_id, subject, level, labels: Vec::new() };
    SubjectsClient::new(channel.clone()).create(request_as(who, message)).await.unwrap().into_inner().id
}

fn update_request(id: &str, expected_version: u64, subject: v1::Subject) -> v1::UpdateSubjectRequest {
    v1::UpdateSubjectRequest { request_id: request_id(), id: id.into(), expected_version, subject: Some(subject) }
}

fn note(id: &str) -> v1::NoteDiscrepancyRequest {
    let (field, on_record, seen) = ("eyes".into(), "BLU".into(), "BRO".into());
    v1::NoteDiscrepancyRequest { request_id: request_id(), id: id.into(), version: 1, field, on_record, seen }
}

fn error_of(refused: Result<impl Sized, Status>) -> (Code, String) {
    let status = refused.err().expect("refused");
    (status.code(), status.message().to_string())
}

#[test]
fn t05_a_hidden_subject_record_reads_as_a_missing_one_and_no_number_finds_it() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(1, async |channel| {
        let hidden = created(&channel, SMITH, subject("Casimir Dolgorukov", "X 123"), "3").await;
        let open = created(&channel, SMITH, subject("Casimir Dolgorukov", "X-123"), "1").await;
        let mut subjects = SubjectsClient::new(channel.clone());
        for id in [hidden.as_str(), &"5e".repeat(16)] {
            let get = v1::GetSubjectRequest { id: id.into(), version: 0 };
            let history = v1::HistoryRequest { id: id.into(), ..Default::default() };
            let remove = v1::RemoveSubjectRequest { request_id: request_id(), id: id.into(), expected_version: 0 };
            for refused in [
                error_of(subjects.get(request_as(BROWN, get)).await),
                error_of(subjects.history(request_as(BROWN, history)).await),
                error_of(subjects.update(request_as(BROWN, update_request(id, 1, subject("A", "B")))).await),
                error_of(subjects.remove(request_as(BROWN, remove)).await),
                error_of(subjects.note(request_as(BROWN, note(id))).await),
            ] {
                assert_eq!(refused, (Code::NotFound, "no record available".to_string()), "{id}");
            }
        }
        for (who, number, mut expected) in [
            (BROWN, "x123", vec![&open]),
            (BROWN, "", vec![&open]),
            (BROWN, "x12", vec![]),
            (GREEN, "x123", vec![&hidden, &open]),
        ] {
            let list = v1::ListSubjectsRequest { number: number.into(), ..Default::default() };
            let page = subjects.list(request_as(who, list)).await.unwrap().into_inner();
            let mut listed: Vec<&String> = page.subjects.iter().map(|record| &record.id).collect();
            listed.sort();
            expected.sort();
            assert_eq!(listed, expected, "{} asks for `{number}`", who.0);
        }
    });
}

#[test]
fn f10_r20_another_agency_reports_a_discrepancy_and_only_the_owner_changes_the_record() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(2, async |channel| {
        let id = created(&channel, SMITH, subject("Eleonore Sigurdsson", "Y 1"), "").await;
        let mut subjects = SubjectsClient::new(channel.clone());
        let (code, text) =
            error_of(subjects.update(request_as(BROWN, update_request(&id, 1, subject("E", "Y 1")))).await);
        assert_eq!(
            (code, text.as_str()),
            (Code::PermissionDenied, "the record is CBP's, and only its owner can change it")
        );

        let message = note(&id);
        let first = subjects.note(request_as(BROWN, message.clone())).await.unwrap().into_inner();
        let again = subjects.note(request_as(BROWN, message)).await.unwrap().into_inner();
        assert_eq!(again, first, "the same request makes one note");
        let read = async |who, version| {
            let get = v1::GetSubjectRequest { id: id.clone(), version };
            SubjectsClient::new(channel.clone()).get(request_as(who, get)).await.unwrap().into_inner()
        };
        let of_owner = read(GREEN, 0).await;
        assert_eq!((of_owner.version, of_owner.notes.len()), (1, 1), "the record is as it was");
        let owner_note = &of_owner.notes[0];
        assert_eq!(
            [&*owner_note.id, &*owner_note.name, &*owner_note.noted_by, &*owner_note.agency],
            [&*first.id, "Eleonore Sigurdsson", "brown", "IRS"]
        );
        assert_eq!(read(BROWN, 0).await.notes.len(), 1, "the author sees their own note");
        assert!(
            read(("white", "FBI", "desk"), 0).await.notes.is_empty(),
            "a user who is neither owner nor author sees no note"
        );

        let mailbox = async |who| {
            let list = v1::ListDiscrepanciesRequest::default();
            SubjectsClient::new(channel.clone()).notes(request_as(who, list)).await.unwrap().into_inner().notes
        };
        assert_eq!((mailbox(SMITH).await, mailbox(BROWN).await), (of_owner.notes.clone(), vec![]));
        let settle = || v1::SettleDiscrepancyRequest { request_id: request_id(), id: first.id.clone() };
        assert_eq!(error_of(subjects.settle(request_as(BROWN, settle())).await).0, Code::PermissionDenied);
        subjects.settle(request_as(SMITH, settle())).await.unwrap();
        assert!(read(SMITH, 0).await.notes.is_empty() && mailbox(SMITH).await.is_empty());
    });
}

#[test]
fn f4_an_agency_keeps_ownership_of_the_records_it_enters() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(1, async |channel| {
        let id = created(&channel, BROWN, subject("Casimir Dolgorukov", "W 1"), "").await;
        let mut subjects = SubjectsClient::new(channel.clone());
        let get = v1::GetSubjectRequest { id: id.clone(), version: 0 };
        assert_eq!(subjects.get(request_as(SMITH, get)).await.unwrap().into_inner().owner, "IRS");
        let (code, text) =
            error_of(subjects.update(request_as(SMITH, update_request(&id, 1, subject("C", "W 1")))).await);
        assert_eq!(
            (code, text.as_str()),
            (Code::PermissionDenied, "the record is IRS's, and only its owner can change it")
        );
    });
}

#[test]
fn f7_an_officers_narrative_cannot_be_altered_or_forged() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(3, async |channel| {
        let narrative = |author: &str, text: &str| v1::Narrative {
            date: "2020-05-17".into(),
            author: author.into(),
            text: text.into(),
        };
        let with = |narratives: Vec<v1::Narrative>| v1::Subject { narratives, ..subject("Gudrun Takahashi", "Z 1") };
        let id = created(&channel, SMITH, with(vec![narrative("", "She was calm.")]), "").await;
        let mut subjects = SubjectsClient::new(channel.clone());
        let first = narrative("smith", "She was calm.");
        for (narratives, field) in [
            (vec![], "subject.narratives[0]"),
            (vec![narrative("smith", "She was not.")], "subject.narratives[0]"),
            (vec![first.clone(), narrative("smith", "Said green.")], "subject.narratives[1].author"),
        ] {
            let refused =
                subjects.update(request_as(GREEN, update_request(&id, 1, with(narratives)))).await.expect_err(field);
            assert_eq!(refused.code(), Code::InvalidArgument);
            assert_eq!(refused.metadata().get("portcullis-field").unwrap(), field, "{refused}");
        }
        let second = narrative("green", "I saw her later.");
        let both = vec![first, second];
        let changed =
            subjects.update(request_as(GREEN, update_request(&id, 1, with(both.clone())))).await.unwrap().into_inner();
        assert_eq!(changed.version, 2);
        let history = v1::HistoryRequest { id, ..Default::default() };
        let versions = subjects.history(request_as(GREEN, history)).await.unwrap().into_inner().versions;
        let narratives_by_version = versions.into_iter().map(|version| version.subject.unwrap().narratives);
        assert_eq!(narratives_by_version.collect::<Vec<_>>(), [both.clone(), both[..1].to_vec()]);
    });
}
