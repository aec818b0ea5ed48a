//! T16: a compromised member injects entries into the directory's log. Every replica refuses those that grant
//! privileges without the grantor's signature, and the audit log records it.

use crate::cluster::people::{Person, call, caller, event, refused};
use crate::cluster::{Cluster, new_id, until};
use model::access::function::Function;
use model::access::people::signing::key_name;
use model::audit::note::{SignatureKind, SignerKey};
use model::base::error::RefusalCode;
use model::base::ids::{ClusterId, UserId};
use model::base::time::Clock;
use model::command::envelope::Envelope;
use model::command::people::user::{ChangeUser, Grant, UserChange};
use model::command::signed::{Act, Signature, Statement};
use model::command::{Command, Outcome};
use portcullis_node::env::SystemClock;
use proto::v1;
use proto::v1::change_user_request::Change;

const CLUSTER: ClusterId = ClusterId([9; 16]);

fn user(id: &str) -> UserId {
    UserId::new(id).unwrap()
}

fn key(holder: &str) -> SignerKey {
    let mut seed = [3; 32];
    seed[..holder.len()].copy_from_slice(holder.as_bytes());
    SignerKey::new(&key_name(CLUSTER, &user(holder)), SignatureKind::Log, &seed).unwrap()
}

fn public(holder: &str) -> [u8; 32] {
    key(holder).verifier().bytes()
}

/// An entry in a user's name, signed if a key is given.
fn entry(who: &str, target: &str, version: u64, change: UserChange, signed_by: Option<&SignerKey>) -> Envelope {
    let (request, caller, time) = (new_id(), caller(who), SystemClock.now());
    let event = event(request, &caller, time);
    let command = Command::ChangeUser(ChangeUser { user: user(target), change, expected_version: version, event });
    let act = Act::of(&command).unwrap();
    let signature = signed_by.map(|key| {
        let (cluster, user, agency) = (Some(CLUSTER), &caller.user, &caller.agency);
        Signature::new(key, &Statement { cluster, request, user, agency, act: &act }, time)
    });
    Envelope { request, caller: Some(caller), decision: None, time, command, signature }
}

#[test]
fn t16_every_replica_refuses_an_injected_grant_without_the_grantors_signature() {
    let cluster = Cluster::founded();
    let version = cluster.run(1, async |channel| {
        // `second` and then `root` get keys, after which everybody must sign.
        let root = Person::new(&channel, "root");
        let key_of = |target| Change::SigningKey(public(target).to_vec());
        for holder in ["second", "root"] {
            assert_eq!(refused(Person::new(&channel, holder).changes(holder, key_of(holder)).await), "second-person");
        }
        root.changes("second", key_of("second")).await.unwrap();
        let enrols = UserChange::SigningKey(public("root"));
        let enrols = entry("second", "root", 1, enrols, Some(&key("second")));
        assert!(matches!(cluster.inject(&enrols).await, Outcome::Changed(_)), "what is signed is applied");
        assert_eq!(refused(root.changes("desk", Change::Certify(v1::Nothing {})).await), "unsigned");
        root.sees("desk").await.unwrap().version
    });
    let member = key("member");
    let grant = || UserChange::Grant(Grant::Function(Function::PrimaryQuery));
    cluster.run(2, async |channel| {
        for (who, change, signed_by) in [
            ("sco", grant(), None),
            ("sco", grant(), Some(&member)),
            ("root", UserChange::Certify(()), Some(&member)),
            // Nor can the member register its own key.
            ("root", UserChange::SigningKey(public("member")), None),
        ] {
            match cluster.inject(&entry(who, "desk", version, change, signed_by)).await {
                Outcome::Refused(refusal) => assert_eq!(refusal.code, RefusalCode::SignatureRefused),
                other => panic!("{other:?}"),
            }
        }
        let auditor = Person::new(&channel, "auditor");
        until("each of them is an alarm", async || {
            let message = v1::ReadAuditRequest { limit: 200, ..Default::default() };
            let events = call!(&auditor, audit_client::AuditClient.read(message)).unwrap().events;
            let alarms = events.iter().filter(|event| event.kind == "signature-refused");
            let mut codes: Vec<&str> = alarms.map(|event| event.code.as_str()).collect();
            codes.sort_unstable();
            codes == ["forged-signature", "no-signing-key", "unsigned", "unsigned"]
        })
        .await;
    });
    for node in 1..=3 {
        cluster.run(node, async |channel| {
            let desk = Person::new(&channel, "root").sees("desk").await.unwrap();
            assert_eq!((desk.version, desk.signing_key.as_str()), (version, ""), "node {node} has applied none of it");
            assert!(desk.functions.iter().all(|function| function.what != "primary-query"));
        });
    }
}
