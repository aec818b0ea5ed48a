//! The standard gRPC services for health and reflection, and the auditing of calls that return no answer or no personal
//! data.

use std::time::Duration;

use crate::cluster::{Cluster, create, officer_request, until};
use proto::v1;
use proto::v1::audit_client::AuditClient;
use proto::v1::cluster_client::ClusterClient;
use proto::v1::lookouts_client::LookoutsClient;
use proto::v1::matching_client::MatchingClient;
use proto::v1::screening_client::ScreeningClient;
use proto::v1::sessions_client::SessionsClient;
use tonic::Code;
use tonic::transport::Channel;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;
use tonic_reflection::pb::v1::ServerReflectionRequest;
use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
use tonic_reflection::pb::v1::server_reflection_request::MessageRequest;
use tonic_reflection::pb::v1::server_reflection_response::MessageResponse;

async fn health(channel: &Channel, service: &str) -> ServingStatus {
    let request = HealthCheckRequest { service: service.into() };
    HealthClient::new(channel.clone()).check(request).await.unwrap().into_inner().status()
}

#[test]
fn health_follows_whether_the_node_can_answer() {
    const SERVICES: [&str; 2] = ["", "portcullis.v1.Screening"];
    let mut cluster = Cluster::start();
    cluster.run(3, async |channel| {
        for service in SERVICES {
            until("it serves", async || health(&channel, service).await == ServingStatus::Serving).await;
        }
    });
    cluster.cut_off(1);
    cluster.run(3, async |channel| {
        until("two of three serve", async || health(&channel, "").await == ServingStatus::Serving).await;
    });
    cluster.cut_off(2);
    cluster.run(3, async |channel| {
        for service in SERVICES {
            until("one of three does not serve", async || health(&channel, service).await == ServingStatus::NotServing)
                .await;
        }
    });
}

#[test]
fn reflection_names_every_service() {
    let cluster = Cluster::start();
    let services = cluster.run(1, async |channel| {
        let message_request = Some(MessageRequest::ListServices(String::new()));
        let request = ServerReflectionRequest { host: String::new(), message_request };
        let mut client = ServerReflectionClient::new(channel);
        let requests = futures_util::stream::iter([request]);
        let mut answers = client.server_reflection_info(requests).await.unwrap().into_inner();
        match answers.message().await.unwrap().unwrap().message_response {
            Some(MessageResponse::ListServicesResponse(list)) => list.service,
            other => panic!("{other:?}"),
        }
    });
    let names: Vec<&str> = services.iter().map(|service| service.name.as_str()).collect();
    let people = ["Users", "Agencies", "Roles", "Agreements", "Memoranda", "AccessPolicies"];
    for service in
        ["Lookouts", "Imports", "Screening", "Primary", "Inquiries", "Loads", "Overrides", "Audit", "Cluster"]
            .into_iter()
            .chain(people)
    {
        let name = format!("portcullis.v1.{service}");
        assert!(names.contains(&name.as_str()), "{name} is not among {names:?}");
    }
    assert!(!names.iter().any(|name| name.contains("Peer")), "the peer protocol is not listed: {names:?}");
}

#[test]
fn reflection_is_also_served_as_v1alpha() {
    use tonic_reflection::pb::v1alpha as older;
    let answer = Cluster::start().run(1, async |channel| {
        let message_request = Some(older::server_reflection_request::MessageRequest::ListServices(String::new()));
        let requests =
            futures_util::stream::iter([older::ServerReflectionRequest { host: String::new(), message_request }]);
        let mut client = older::server_reflection_client::ServerReflectionClient::new(channel);
        client.server_reflection_info(requests).await.unwrap().into_inner().message().await.unwrap().unwrap()
    });
    assert!(format!("{answer:?}").contains("portcullis.v1.Screening"), "{answer:?}");
}

async fn events(channel: &Channel) -> Vec<v1::AuditEvent> {
    let read = v1::ReadAuditRequest { limit: 1_000, ..Default::default() };
    AuditClient::new(channel.clone()).read(officer_request(read)).await.unwrap().into_inner().events
}

fn term(event: &v1::AuditEvent, field: &str) -> String {
    event.terms.iter().find(|term| term.field == field).map(|term| term.value.clone()).unwrap_or_default()
}

#[test]
fn cluster_changes_are_audited_before_and_after_but_monitoring_is_not() {
    let cluster = Cluster::start();
    cluster.run(2, async |channel| {
        let (mut audit, mut nodes) = (AuditClient::new(channel.clone()), ClusterClient::new(channel.clone()));
        let (mut sessions, mut matching) = (SessionsClient::new(channel.clone()), MatchingClient::new(channel.clone()));
        audit.checkpoint(officer_request(v1::CheckpointRequest::default())).await.unwrap();
        audit.published(officer_request(v1::PublishedRequest::default())).await.unwrap();
        nodes.status(officer_request(v1::StatusRequest {})).await.unwrap();
        sessions.banner(officer_request(v1::BannerRequest {})).await.unwrap();

        assert_eq!(
            sessions.who_am_i(officer_request(v1::WhoAmIRequest {})).await.unwrap_err().code(),
            Code::FailedPrecondition
        );
        nodes.list_keys(officer_request(v1::ListKeysRequest {})).await.unwrap();
        matching.get_policies(officer_request(v1::GetPoliciesRequest::default())).await.unwrap();
        nodes.snapshot(officer_request(v1::SnapshotRequest { group: "records-0".into() })).await.unwrap();
        let late = v1::Policies { version: 7, policies: Vec::new() };
        let late = matching.put_policies(officer_request(v1::PutPoliciesRequest { policies: Some(late) })).await;
        assert_eq!(late.unwrap_err().code(), Code::Aborted);

        let logged = events(&channel).await;
        let logged: Vec<_> = logged.iter().filter(|event| event.kind != "node-start").collect();
        let texts = logged.iter().map(|event| {
            let parts = [event.kind.clone(), term(event, "operation"), event.verdict.clone(), event.code.clone()];
            parts.join(" ").trim_end().to_string()
        });
        let expected = [
            "who-am-i  refused no-gate",
            "administration cluster_list_keys answered",
            "administration matching_get_policies answered",
            "administration cluster_snapshot begun",
            "administration cluster_snapshot changed",
            "administration matching_put_policies begun",
            "administration matching_put_policies refused stale-version",
        ];
        assert_eq!(texts.collect::<Vec<_>>(), expected);
        assert!(logged.iter().all(|event| event.address.starts_with("127.0.0.1:")), "{logged:?}");
        assert_eq!(logged[3].id, logged[4].id, "the outcome is logged under the same id");

        until("each node has logged its start", async || {
            let starts = events(&channel).await.into_iter().filter(|event| event.kind == "node-start");
            let mut nodes: Vec<u64> = starts
                .filter(|event| term(event, "settings_sha256").len() == 64 && event.text.contains("records_groups: 2"))
                .map(|event| event.node)
                .collect();
            nodes.sort_unstable();
            nodes == [1, 2, 3]
        })
        .await;
    });
}

#[test]
fn expired_and_abandoned_requests_are_still_audited() {
    let cluster = Cluster::start();
    let disks = [1, 2, 3].map(|node| cluster.disk(node).clone());
    cluster.run(1, async |channel| {
        let failed = async |kind: &str, code: &str, name: &str| {
            let is = |event: &v1::AuditEvent| {
                (event.kind.as_str(), event.verdict.as_str(), event.code.as_str()) == (kind, "failed", code)
                    && term(event, "name") == name
            };
            events(&channel).await.iter().any(is)
        };
        until("an expired query is audited", async || {
            let mut hurried =
                officer_request(v1::ScreenRequest { name: "Casimir Dolgorukov".into(), ..Default::default() });
            hurried.set_timeout(Duration::from_millis(15));
            ScreeningClient::new(channel.clone()).screen(hurried).await.unwrap_err();
            failed("query", "deadline", "Casimir Dolgorukov").await
        })
        .await;

        // A write that no disk syncs, and whose caller disconnects.
        let entries = |node| cluster.node(node).groups().records().map(|it| it.status().last_log).collect::<Vec<_>>();
        until("all nodes have the same entries", async || entries(1) == entries(2) && entries(1) == entries(3)).await;
        let before = entries(1);
        disks.iter().for_each(crate::cluster::Disk::shut);
        let mut records = LookoutsClient::new(channel.clone());
        tokio::select! {
            answer = records.create(officer_request(create("Delphine Okonjo"))) => panic!("no disk syncs: {answer:?}"),
            () = until("the write is under way", async || (1..=3).any(|node| entries(node) != before)) => {}
        }
        // Keep the disks blocked until the node notices. Otherwise the write would complete and be audited as usual.
        let gone = r#"portcullis_calls_total{call="lookout_create",outcome="gone"} 1"#;
        until("the node notices the disconnect", async || cluster.node(1).metrics().unwrap().contains(gone)).await;
        disks.iter().for_each(crate::cluster::Disk::open);
        until("the disconnect is audited", async || failed("create", "gone", "Delphine Okonjo").await).await;
    });
}
