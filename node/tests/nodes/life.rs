//! A lookout's lifecycle as the clock advances. An unapproved lookout goes off primary after a day. Its creator is
//! notified of that, of other users' changes, and of queries that matched it.

use std::time::Duration;

use crate::cluster::{Cluster, Who, WrongClock, create, request_as, until};
use proto::v1;
use proto::v1::audit_client::AuditClient;
use proto::v1::lookouts_client::LookoutsClient;
use proto::v1::notices_client::NoticesClient;
use proto::v1::screening_client::ScreeningClient;
use tonic::Status;
use tonic::transport::Channel;

const SMITH: Who = ("smith", "CBP", "desk");
const SUPERVISOR: Who = ("green", "CBP", "desk");
const LANE: Who = ("jones", "CBP", "primary");

async fn created(channel: &Channel, message: v1::CreateLookoutRequest) -> String {
    LookoutsClient::new(channel.clone()).create(request_as(SMITH, message)).await.unwrap().into_inner().id
}

async fn screened(channel: &Channel, who: Who, name: &str) -> Result<Vec<v1::Hit>, Status> {
    let query = v1::ScreenRequest { name: name.into(), freshness: "linearizable".into(), ..Default::default() };
    Ok(ScreeningClient::new(channel.clone()).screen(request_as(who, query)).await?.into_inner().hits)
}

async fn hits(channel: &Channel, who: Who, name: &str) -> Vec<v1::Hit> {
    screened(channel, who, name).await.unwrap()
}

/// The result of a step, or the code of its refusal.
async fn advance(channel: &Channel, clock: &WrongClock, who: Who, id: &str, step: &str) -> Result<String, String> {
    let (request_id, id, step) = (clock.new_id(), id.to_string(), step.to_string());
    let message = v1::AdvanceLookoutRequest { request_id, id, step, ..Default::default() };
    match LookoutsClient::new(channel.clone()).advance(request_as(who, message)).await {
        Ok(changed) => Ok(changed.into_inner().change),
        Err(status) => Err(status.metadata().get(proto::metadata::CODE).unwrap().to_str().unwrap().to_string()),
    }
}

async fn notices(channel: &Channel, who: Who, read: bool) -> Vec<v1::Notice> {
    let message = v1::ListNoticesRequest { read, ..Default::default() };
    NoticesClient::new(channel.clone()).list(request_as(who, message)).await.unwrap().into_inner().notices
}

fn summaries(notices: &[v1::Notice]) -> Vec<(&str, &str)> {
    notices.iter().map(|notice| (notice.kind.as_str(), notice.record.as_str())).collect()
}

#[test]
fn r22_an_unapproved_lookout_leaves_primary_after_a_day_but_stays_searchable() {
    const UNAPPROVED: &str = "Casimir Dolgorukov";
    const APPROVED: &str = "Eleonore Sigurdsson";
    let cluster = Cluster::cut_by_agency();
    let clock = cluster.clock(1);
    cluster.run(1, async |channel| {
        let (unapproved_id, approved_id) =
            (created(&channel, create(UNAPPROVED)).await, created(&channel, create(APPROVED)).await);
        let self_approval = advance(&channel, clock, SMITH, &approved_id, "approve").await;
        assert_eq!(self_approval, Err("separation-of-duties".to_string()));
        assert_eq!(advance(&channel, clock, SUPERVISOR, &approved_id, "approve").await, Ok("approved".to_string()));
        for name in [UNAPPROVED, APPROVED] {
            let found = hits(&channel, LANE, name).await;
            assert!(found.len() == 1 && !found[0].overdue && !found[0].off_primary, "{found:?}");
        }

        cluster.pass(Duration::from_secs(25 * 60 * 60));
        until("it is off the lane", async || {
            // A leader whose clock jumped transfers leadership first.
            let Ok(found) = screened(&channel, LANE, UNAPPROVED).await else { return false };
            assert!(found.iter().all(|hit| hit.overdue), "until it expires, a hit is marked as overdue");
            found.is_empty()
        })
        .await;
        let found = hits(&channel, SMITH, UNAPPROVED).await;
        assert!(found.len() == 1 && found[0].off_primary && !found[0].overdue, "{found:?}");
        assert_eq!(hits(&channel, LANE, APPROVED).await.len(), 1);
        let message = v1::ListLookoutsRequest { stage: "expired".into(), ..Default::default() };
        let listed = LookoutsClient::new(channel.clone()).list(request_as(SMITH, message)).await.unwrap().into_inner();
        assert_eq!(listed.lookouts.iter().map(|record| &record.id).collect::<Vec<_>>(), [&unapproved_id]);

        let newest = notices(&channel, SMITH, false).await;
        assert_eq!(
            summaries(&newest),
            [("approval-missing", unapproved_id.as_str()), ("approved", approved_id.as_str())]
        );
        assert_eq!((newest[1].by.as_str(), newest[1].name.as_str()), ("green", APPROVED));
        let message = v1::ReadNoticesRequest { ids: newest.iter().map(|notice| notice.id.clone()).collect() };
        NoticesClient::new(channel.clone()).read(request_as(SMITH, message)).await.unwrap();
        assert_eq!(notices(&channel, SMITH, false).await, []);
        assert_eq!(notices(&channel, SMITH, true).await.len(), 2);

        until("its expiry is audited", async || {
            let read = v1::ReadAuditRequest { limit: 100, ..Default::default() };
            let events =
                AuditClient::new(channel.clone()).read(request_as(SMITH, read)).await.unwrap().into_inner().events;
            let ended = events.iter().find(|event| event.kind == "expire");
            ended.is_some_and(|event| {
                assert_eq!((event.user.as_str(), event.changes[0].id.as_str()), ("cluster", unapproved_id.as_str()));
                true
            })
        })
        .await;
        assert_eq!(advance(&channel, clock, SMITH, &unapproved_id, "submit").await, Err("wrong-state".to_string()));
        assert_eq!(advance(&channel, clock, SUPERVISOR, &unapproved_id, "approve").await, Ok("approved".to_string()));
        assert_eq!(
            hits(&channel, LANE, UNAPPROVED).await.len(),
            1,
            "another user's approval alone puts it back on primary"
        );
    });
}

#[test]
fn t06_the_answer_is_the_same_whether_or_not_the_owner_is_notified() {
    const NAME: &str = "Gudrun Takahashi";
    let cluster = Cluster::cut_by_agency();
    cluster.run(2, async |channel| {
        let mut watched = create(NAME);
        watched.lookout.as_mut().unwrap().notify_on_query = Some(true);
        let (watched, quiet) = (created(&channel, watched).await, created(&channel, create(NAME)).await);
        for who in [SMITH, SUPERVISOR, LANE] {
            let found = hits(&channel, who, NAME).await;
            assert!(found.len() == 2 && found.iter().any(|hit| hit.id == quiet), "{found:?}");
            let [one, other] = [0, 1].map(|at: usize| v1::Hit { id: String::new(), ..found[at].clone() });
            assert_eq!(one, other);
        }
        let get = v1::GetLookoutRequest { id: watched.clone(), version: 0 };
        let record = LookoutsClient::new(channel.clone()).get(request_as(SUPERVISOR, get)).await.unwrap().into_inner();
        assert_eq!(record.lookout.unwrap().notify_on_query, None);

        until("the owner is notified", async || notices(&channel, SMITH, false).await.len() >= 2).await;
        let newest = notices(&channel, SMITH, false).await;
        // The creator's own query causes no notice.
        assert_eq!(summaries(&newest), [("encountered", watched.as_str()), ("queried", watched.as_str())]);
        assert!(newest.iter().all(|notice| notice.by.is_empty() && notice.port == "2404" && !notice.at.is_empty()));
        assert_eq!(notices(&channel, SUPERVISOR, false).await, []);
    });
}
