//! An answer is rebuilt from its event with the same digest, whatever has happened to the records since. This reveals
//! nothing to a reader who may not see a record.

use crate::cluster::{Cluster, Who, create, new_id, request_as};
use proto::v1;
use proto::v1::audit_client::AuditClient;
use proto::v1::lookouts_client::LookoutsClient;
use proto::v1::matching_client::MatchingClient;
use proto::v1::override_approvals_client::OverrideApprovalsClient;
use proto::v1::overrides_client::OverridesClient;
use proto::v1::screening_client::ScreeningClient;
use tonic::transport::Channel;

/// Maintains the records, and reads the audit log.
const SMITH: Who = ("smith", "CBP", "desk");
/// A colleague, needed as the second person for removals.
const JONES: Who = ("jones", "CBP", "desk");
/// A user of another agency, at a lane and as a reader of the audit log.
const BROWN_AT_THE_LANE: Who = ("brown", "IRS", "primary");
const BROWN: Who = ("brown", "IRS", "desk");
const NAME: &str = "Casimir Dolgorukov";

async fn created(channel: &Channel, level: &str) -> String {
    let message = v1::CreateLookoutRequest { level: level.into(), ..create(NAME) };
    LookoutsClient::new(channel.clone()).create(request_as(SMITH, message)).await.unwrap().into_inner().id
}

async fn screened(channel: &Channel, who: Who, query: v1::ScreenRequest) -> v1::ScreenResponse {
    let query = v1::ScreenRequest { freshness: "linearizable".into(), ..query };
    ScreeningClient::new(channel.clone()).screen(request_as(who, query)).await.unwrap().into_inner()
}

async fn shown(channel: &Channel, who: Who, receipt: &str) -> v1::ShownResponse {
    let message = v1::ShownRequest { receipt: receipt.into(), ..Default::default() };
    AuditClient::new(channel.clone()).shown(request_as(who, message)).await.unwrap().into_inner()
}

fn receipt(audit: &Option<v1::AuditRef>) -> String {
    audit.as_ref().unwrap().receipt.clone()
}

/// Changes one lookout and ends its overrides, removes another, and changes the weight of names.
async fn change_everything(channel: &Channel, changed: &str, removed: &str) {
    let mut records = LookoutsClient::new(channel.clone());
    let update = v1::UpdateLookoutRequest {
        request_id: new_id().to_string(),
        id: changed.into(),
        expected_version: 1,
        lookout: create("Somebody Else Altogether").lookout,
    };
    assert_eq!(records.update(request_as(SMITH, update)).await.unwrap().into_inner().version, 2);
    for (who, change) in [(SMITH, "removal-requested"), (JONES, "removed")] {
        let (request_id, id) = (new_id().to_string(), removed.to_string());
        let remove = v1::RemoveLookoutRequest { request_id, id, ..Default::default() };
        assert_eq!(records.remove(request_as(who, remove)).await.unwrap().into_inner().change, change);
    }
    let mut overrides = OverridesClient::new(channel.clone());
    let list = v1::ListOverridesRequest { lookout: changed.into() };
    for one in overrides.list(request_as(SMITH, list)).await.unwrap().into_inner().overrides {
        let end = v1::EndOverrideRequest { request_id: new_id().to_string(), lookout: changed.into(), id: one.id };
        overrides.end(request_as(SMITH, end)).await.unwrap();
    }
    let policy = v1::Policy { name: "strict".into(), threshold: 0.99, birth_date: true, ..Default::default() };
    let policies = Some(v1::Policies { version: 1, policies: vec![policy] });
    let put = v1::PutPoliciesRequest { policies };
    MatchingClient::new(channel.clone()).put_policies(request_as(SMITH, put)).await.unwrap();
}

#[test]
fn an_answer_is_rebuilt_with_the_same_digest_after_its_records_change() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(1, async |channel| {
        let (open, hidden) = (created(&channel, "1").await, created(&channel, "3").await);
        let innocent = v1::RecordOverrideRequest {
            request_id: new_id().to_string(),
            lookout: open.clone(),
            name: NAME.into(),
            documents: vec!["X1234567".into()],
            reason: "another man".into(),
            expires: crate::cluster::a_year_from_now(),
            ..Default::default()
        };
        let id =
            OverridesClient::new(channel.clone()).record(request_as(SMITH, innocent)).await.unwrap().into_inner().id;
        let (request_id, lookout) = (new_id().to_string(), open.clone());
        let approval = v1::ApproveOverrideRequest { request_id, lookout, id, expected_version: 0 };
        OverrideApprovalsClient::new(channel.clone()).approve(request_as(JONES, approval)).await.unwrap();
        let query = v1::ScreenRequest {
            name: "  Kasimir DOLGORUKOW ".into(),
            document: "x 1234567".into(),
            threshold: Some(0.3),
            limit: 5,
            mrz: "P<UTO".into(),
            ..Default::default()
        };
        let mut answers = Vec::new();
        for who in [BROWN_AT_THE_LANE, SMITH] {
            let answer = screened(&channel, who, query.clone()).await;
            assert_eq!(answer.hits.len(), 2);
            let of = |id: &str| answer.hits.iter().find(|hit| hit.id == id).unwrap();
            assert!(of(&open).overridden.is_some() && !answer.document_checks.is_empty());
            assert_eq!(of(&hidden).reason.is_empty(), who == BROWN_AT_THE_LANE, "the lane is not shown the reason");
            answers.push(answer);
        }
        let get = v1::GetLookoutRequest { id: open.clone(), version: 0 };
        let record = LookoutsClient::new(channel.clone()).get(request_as(BROWN, get)).await.unwrap().into_inner();

        change_everything(&channel, &open, &hidden).await;
        assert!(screened(&channel, SMITH, v1::ScreenRequest { threshold: None, ..query }).await.hits.is_empty());

        for answer in answers {
            let built = shown(&channel, SMITH, &receipt(&answer.audit)).await;
            assert_eq!((built.compared.as_str(), built.reason.as_str()), ("same", ""));
            assert_eq!(built.screen, Some(v1::ScreenResponse { as_of: None, audit: None, ..answer }));
            assert_eq!(built.policies.unwrap().version, 0, "the policies that applied at the time");
        }
        let built = shown(&channel, SMITH, &receipt(&record.audit)).await;
        assert_eq!(built.compared, "same");
        assert_eq!(built.record, Some(v1::LookoutRecord { audit: None, ..record }));
    });
}

#[test]
fn r30_hidden_records_stay_hidden_in_a_rebuilt_answer_and_no_digest_is_claimed() {
    let cluster = Cluster::cut_by_agency();
    cluster.run(2, async |channel| {
        let (open, hidden) = (created(&channel, "1").await, created(&channel, "3").await);
        let answer = screened(&channel, SMITH, v1::ScreenRequest { name: NAME.into(), ..Default::default() }).await;
        assert_eq!(answer.hits.len(), 2);
        let query_receipt = receipt(&answer.audit);
        let whole = shown(&channel, SMITH, &query_receipt).await;
        assert_eq!(whole.compared, "same");
        let filtered = shown(&channel, BROWN, &query_receipt).await;
        let ids = |hits: &[v1::Hit]| hits.iter().map(|hit| hit.id.clone()).collect::<Vec<_>>();
        assert_eq!(
            (filtered.compared.as_str(), ids(&filtered.screen.unwrap().hits)),
            ("not-compared", vec![open.clone()])
        );
        let get = v1::GetLookoutRequest { id: hidden.clone(), version: 0 };
        let record = LookoutsClient::new(channel.clone()).get(request_as(SMITH, get)).await.unwrap().into_inner();
        let filtered = shown(&channel, BROWN, &receipt(&record.audit)).await;
        assert_eq!((filtered.compared.as_str(), filtered.record), ("not-compared", None));

        // The read is itself an event, which names its records to readers who may see them.
        let of_readers = async |who| {
            let read = v1::ReadAuditRequest { receipt: receipt(&whole.audit), ..Default::default() };
            let events =
                AuditClient::new(channel.clone()).read(request_as(who, read)).await.unwrap().into_inner().events;
            assert_eq!((events[0].kind.as_str(), events[0].user.as_str()), ("audit-read", "smith"));
            assert!(events[0].terms.iter().any(|term| term.field == "receipt" && term.value == query_receipt));
            events[0].results.iter().map(|result| result.id.clone()).collect::<Vec<_>>()
        };
        assert_eq!(of_readers(BROWN).await, [open]);
        assert_eq!(of_readers(SMITH).await.len(), 2);

        // A refusal has no answer to rebuild, and an unknown event is an error.
        let missing = v1::GetLookoutRequest { id: "5e".repeat(16), version: 0 };
        LookoutsClient::new(channel.clone()).get(request_as(SMITH, missing)).await.unwrap_err();
        let newest = v1::ReadAuditRequest { limit: 1, ..Default::default() };
        let mut audit = AuditClient::new(channel.clone());
        let refused = audit.read(request_as(SMITH, newest)).await.unwrap().into_inner().events.remove(0);
        assert_eq!(refused.verdict, "refused");
        let nothing = shown(&channel, SMITH, &refused.receipt).await;
        assert_eq!((nothing.compared.as_str(), nothing.screen, nothing.record), ("not-compared", None, None));
        let unknown = v1::ShownRequest { receipt: "ab".repeat(32), ..Default::default() };
        assert_eq!(audit.shown(request_as(SMITH, unknown)).await.unwrap_err().code(), tonic::Code::InvalidArgument);
    });
}
