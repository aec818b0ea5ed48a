//! Privileges come from people, never from nodes: a compromised member with a valid certificate and the cluster's key
//! cannot grant anything (T16).

use std::sync::Arc;
use std::time::Duration;

use channel::{Files, Secured, Settings};
use client::Tcp;
use model::access::function::Function;
use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload};
use model::base::codec;
use model::base::error::RefusalCode;
use model::base::ids::{AgencyId, ClusterId, GroupId, NodeId, PortId, Purpose, RequestId, UserId, from_hex};
use model::base::time::Clock;
use model::command::envelope::{Caller, Envelope};
use model::command::people::user::{ChangeUser, Grant, UserChange};
use model::command::{Command, Outcome};
use model::keys::seal::{Keyring, Scope};
use portcullis_tests::{Cli, Context, Playground, SystemClock, metric, wait_for};
use proto::peer;
use proto::peer::peer_client::PeerClient;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

const SOON: Duration = Duration::from_secs(20);

/// A compromised member of the cluster.
struct CompromisedMember {
    cluster: ClusterId,
    keyring: Keyring,
    runtime: Runtime,
}

impl CompromisedMember {
    fn of(playground: &Playground) -> Self {
        let read = |name: &str| std::fs::read_to_string(playground.path(name)).unwrap();
        let layout: Value = serde_json::from_str(&read("data/playground.json")).unwrap();
        let key = from_hex(read("data/cluster.key").trim()).unwrap();
        let cluster = layout["cluster_id"].as_str().unwrap().parse().unwrap();
        Self { cluster, keyring: Keyring::single(1, key.try_into().unwrap()), runtime: Runtime::new().unwrap() }
    }

    /// A grant of a function, in the name of the user's control officer.
    fn grant(&self, grantee: &str, version: u64, function: Function) -> Envelope {
        let time = SystemClock.now();
        let request = RequestId::new(time, [7; 16]);
        let caller = Caller {
            user: UserId::new("control-officer").unwrap(),
            agency: AgencyId::new("CBP").unwrap(),
            port: PortId::new("2404").unwrap(),
            purpose: Purpose::new("administration").unwrap(),
            node: NodeId(1),
        };
        let header = EventHeader::new(EventKind::Grant, request, &caller, time);
        let payload = EventPayload::default().to_cbor();
        let payload = self.keyring.seal(Scope::Event(header.id), [1; 12], &payload).unwrap();
        let command = Command::ChangeUser(ChangeUser {
            user: UserId::new(grantee).unwrap(),
            change: UserChange::Grant(Grant::Function(function)),
            expected_version: version,
            event: EventDraft { header, payload, tokens: Vec::new() },
        });
        Envelope { request, caller: Some(caller), decision: None, time, command, signature: None }
    }

    /// Sends an entry to the directory's leader, as members do.
    fn proposes(&self, playground: &Playground, envelope: &Envelope) -> Outcome {
        wait_for("a leader takes it", SOON, || {
            let leader = playground.leader_of("directory");
            let from = if leader == 1 { 2 } else { 1 };
            let pki = |name: String| playground.path(&format!("data/pki/{name}"));
            let (certificate, key) = (pki(format!("node-{from}.pem")), pki(format!("node-{from}.key")));
            let files = Files { certificate, key, authorities: pki("ca.pem".into()), revoked: Vec::new() };
            let route = peer::Route {
                epoch: Default::default(),
                cluster: self.cluster.0.to_vec().into(),
                from,
                to: leader,
                group: GroupId::Directory.number(),
                clock_ms: SystemClock.now().0,
                key_check: self.keyring.check().0.to_vec().into(),
            };
            let envelope = codec::encode(envelope).unwrap().into();
            let address = playground.node(leader).grpc;
            let reply = self.runtime.block_on(async {
                let settings = Settings { files, look_every: SOON, clock: Arc::new(SystemClock) };
                let network = Arc::new(Secured::over(Arc::new(Tcp), settings).unwrap());
                let channel = proto::transport::channel(network, &address, None, SOON).unwrap();
                PeerClient::new(channel).propose(peer::ProposeRequest { route: Some(route), envelope }).await
            });
            let reply = reply.ok()?.into_inner();
            reply.fault.is_none().then(|| codec::decode(&reply.outcome).unwrap())
        })
    }
}

fn refused_on(playground: &Playground, node: u64) -> String {
    let (_, text) = playground.http(node, "/metrics");
    metric(&text, "portcullis_signatures_refused_total", &[]).expect("the metric is there").to_string()
}

#[test]
fn t16_a_compromised_member_grants_nothing_and_every_replica_raises_the_alarm() {
    let playground = Playground::start();
    let account = || playground.cli_as("supervisor").json(&["user", "show", "officer"]);
    let version = account()["version"].as_u64().unwrap();
    let compromised = CompromisedMember::of(&playground);
    match compromised.proposes(&playground, &compromised.grant("officer", version, Function::LookoutUpdate)) {
        Outcome::Refused(refusal) => assert_eq!(refusal.code, RefusalCode::SignatureRefused),
        other => panic!("{other:?}"),
    }
    for node in 1..=3 {
        wait_for("each replica counts it", SOON, || (refused_on(&playground, node) == "1").then_some(()));
    }
    let alarm = wait_for("it is audited", SOON, || {
        let events = playground.cli_as("auditor").run(&["audit", "tail", "--limit", "60"]).ok().lines();
        events.into_iter().find(|event| event["kind"] == "signature-refused")
    });
    assert_eq!((&alarm["code"], &alarm["verdict"]), (&json!("unsigned"), &json!("refused")), "{alarm}");
    assert_eq!(account()["version"], version);
}

#[test]
fn t16_commands_are_signed_automatically_and_a_key_is_valid_once_registered() {
    let playground = Playground::start();
    let grant = ["user", "grant", "officer", "--function", "batch-vetting"];
    playground.cli().run(&grant).ok();
    let context = Context::read(&playground.path("data/context-control-officer.json"));
    let with = |name: &str, key: Value| Cli::with_context(&context.with(name, "signing_key", key).path);
    let revoke = ["user", "revoke", "officer", "--function", "batch-vetting"];
    with("unsigned", json!(null)).run(&revoke).ok();
    with("unsigned", json!(null)).run(&grant).fails(7, &["unsigned", "signing_key"]);
    let another = playground.text_path("data/signing/auditor.key");
    with("forged", json!(another)).run(&grant).fails(7, &["forged-signature"]);

    // The user generates a new key, and another user registers it.
    let file = playground.text_path("new.key");
    let made = with("new", json!(null)).json(&["signing-key", &file]);
    let key = made["key"].as_str().unwrap();
    with("new", json!(file)).run(&grant).fails(7, &["forged-signature"]);
    let enrol = ["user", "signing-key", "control-officer", "--key", key];
    playground.run_by_both(["control-officer", "control-officer-2"], &enrol);
    let shown = playground.cli_as("supervisor").json(&["user", "show", "control-officer"]);
    assert_eq!(shown["signing_key"], key);
    with("new", json!(file)).run(&grant).ok();
    playground.cli_as("control-officer").run(&revoke).ok();
    playground.cli_as("control-officer").run(&grant).fails(7, &["forged-signature"]);
    let (_, text) = playground.http(1, "/metrics");
    assert!(text.contains("portcullis_signatures_refused_total 0"), "an unsigned request is refused without an alarm");
}
