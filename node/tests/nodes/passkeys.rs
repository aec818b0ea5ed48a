//! Passkeys through the API, with a software authenticator: what nodes verify, and which calls are refused once
//! passkeys are required.

use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use ed25519_dalek::{Signer, SigningKey};
use model::access::function::Function::{
    CaseApprove, CrossingRecord, PrimaryQuery, QueryHistory, RecordView, ReferenceTables, UserView,
};
use model::access::people::Ceremony;
use model::access::session::{LogOnPath, banner_digest};
use model::base::ids::to_hex;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::cluster::people::Person;
use crate::cluster::{CLUSTER, Cluster, DEADLINE, new_id};

const ORIGIN: &str = "https://portal.example.gov";
const HOST: &str = "portal.example.gov";
const PRESENT: u8 = 0x01;
const VERIFIED: u8 = 0x05;
const WITH_KEY: u8 = 0x40;

fn encode(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

/// A browser and its authenticator.
#[derive(Clone, Copy)]
struct Device {
    seed: u8,
    origin: &'static str,
    host: &'static str,
    flags: u8,
}

const DEVICE: Device = Device { seed: 1, origin: ORIGIN, host: HOST, flags: VERIFIED };

impl Device {
    fn key(self) -> SigningKey {
        SigningKey::from_bytes(&[self.seed; 32])
    }

    /// The client data, and the start of the authenticator's data.
    fn data(self, kind: &str, options: &Value, more_flags: u8) -> (Vec<u8>, Vec<u8>) {
        let client = json!({"type": kind, "challenge": options["challenge"], "origin": self.origin});
        let mut auth_data = Sha256::digest(self.host).to_vec();
        auth_data.extend([self.flags | more_flags, 0, 0, 0, 0]);
        (client.to_string().into_bytes(), auth_data)
    }

    fn create(self, options: &Value) -> Value {
        let (client, mut auth_data) = self.data("webauthn.create", options, WITH_KEY);
        auth_data.extend([0; 16]);
        auth_data.extend([0, 16]);
        auth_data.extend([self.seed; 16]);
        // An Ed25519 key in COSE.
        auth_data.extend([0xa4, 0x01, 0x01, 0x03, 0x27, 0x20, 0x06, 0x21, 0x58, 0x20]);
        auth_data.extend(self.key().verifying_key().to_bytes());
        let mut attestation = b"\xa3\x63fmt\x64none\x67attStmt\xa0\x68authData\x58".to_vec();
        attestation.push(u8::try_from(auth_data.len()).unwrap());
        attestation.extend(auth_data);
        json!({"origin": ORIGIN, "name": "Laptop", "client_data": encode(&client), "attestation": encode(&attestation)})
    }

    fn get(self, options: &Value) -> Value {
        let (client, auth_data) = self.data("webauthn.get", options, 0);
        let signed = [auth_data.clone(), Sha256::digest(&client).to_vec()].concat();
        json!({
            "origin": ORIGIN, "banner_sha256": to_hex(&banner_digest()), "credential_id": encode(&[self.seed; 16]),
            "client_data": encode(&client), "authenticator_data": encode(&auth_data),
            "signature": encode(&self.key().sign(&signed).to_bytes()),
        })
    }
}

#[derive(Clone)]
struct User<'a> {
    cluster: &'a Cluster,
    node: u64,
    name: &'static str,
    session: Option<String>,
    portal: Option<&'static str>,
}

impl<'a> User<'a> {
    fn at_portal(cluster: &'a Cluster, name: &'static str) -> Self {
        Self { cluster, node: 1, name, session: None, portal: Some("main") }
    }

    fn by_password(cluster: &'a Cluster, name: &'static str) -> Self {
        Self { session: Some(cluster.signed_on_by(name, LogOnPath::Password)), ..Self::at_portal(cluster, name) }
    }

    fn by_certificate(cluster: &'a Cluster, name: &'static str) -> Self {
        Self { session: Some(cluster.signed_on(name)), portal: None, ..Self::at_portal(cluster, name) }
    }

    /// Repeats a call while the node's copy of the directory is stale.
    fn try_call(&self, call: &str, request: Value) -> Result<Value, String> {
        let certificate = self.portal.map(|name| format!("portcullis://cluster/{CLUSTER}/portal/{name}"));
        let channel = self.cluster.channel_with(self.node, certificate);
        let purpose = if call == "Screening/Screen" { "primary" } else { "test" };
        let person = Person::new(&channel, self.name);
        let person = self.session.iter().fold(person, |person, session| person.in_session(session, purpose));
        let begun = Instant::now();
        loop {
            match self.cluster.call_json(channel.clone(), &person, call, request.clone()) {
                Err(error) if error.contains("unavailable") && begun.elapsed() < DEADLINE => {}
                answer => return answer,
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    #[track_caller]
    fn call(&self, call: &str, request: Value) -> Value {
        self.try_call(call, request).unwrap()
    }

    #[track_caller]
    fn fails(&self, call: &str, request: Value, words: &str) {
        let error = self.try_call(call, request).unwrap_err();
        assert!(error.contains(words), "{error}");
    }

    #[track_caller]
    fn options(&self, call: &str) -> Value {
        serde_json::from_str(self.call(call, json!({"origin": ORIGIN}))["options"].as_str().unwrap()).unwrap()
    }

    #[track_caller]
    fn add_passkey(&self) {
        self.call("Passkeys/Register", DEVICE.create(&self.options("Passkeys/Prepare")));
    }
}

#[test]
fn any_node_accepts_a_passkey_once_and_only_for_the_origin_user_and_purpose_of_its_challenge() {
    let cluster = Cluster::gated_with_founders_at_work(&[("ann", &[RecordView])]);
    let invitation = json!({"user": "ann", "invitation": STANDARD.encode(Ceremony::of(b"secret").digest)});
    User::by_certificate(&cluster, "sco").call("Proposals/Propose", json!({"invitation": invitation}));
    let visitor = User::at_portal(&cluster, "ann");
    visitor
        .call("Sessions/SetPassword", json!({"enrolment": "secret", "new_password": "granite meadow violin harbour"}));

    let ann = User::by_password(&cluster, "ann");
    let (unverified, phished) =
        (Device { flags: PRESENT, ..DEVICE }, Device { origin: "https://evil.example", ..DEVICE });
    let options = ann.options("Passkeys/Prepare");
    ann.fails("Passkeys/Register", unverified.create(&options), "did not verify you");
    ann.fails("Passkeys/Register", phished.create(&options), "another address");
    ann.fails("Passkeys/Register", DEVICE.create(&ann.options("Passkeys/Challenge")), "another challenge");
    for (attestation, words) in [([0x81; 6_000].as_slice(), "malformed"), ([0; 7_000].as_slice(), "at most 8192")] {
        let mut request = DEVICE.create(&options);
        request["attestation"] = encode(attestation).into();
        ann.fails("Passkeys/Register", request, words);
    }
    ann.call("Passkeys/Register", DEVICE.create(&options));
    ann.fails("Passkeys/Register", Device { seed: 2, ..DEVICE }.create(&options), "was used");

    let challenge = || visitor.options("Passkeys/Challenge");
    let log_on = |node: u64, request: Value| User { node, ..visitor.clone() }.try_call("Passkeys/LogOn", request);
    let for_another_user = User::at_portal(&cluster, "nobody").options("Passkeys/Challenge");
    let for_another_portal = User { portal: Some("other"), ..visitor.clone() }.options("Passkeys/Challenge");
    let mut forged = DEVICE.get(&challenge());
    forged["signature"] = Device { seed: 2, ..DEVICE }.get(&challenge())["signature"].take();
    let refused = [
        forged,
        unverified.get(&challenge()),
        phished.get(&challenge()),
        Device { host: "example.gov", ..DEVICE }.get(&challenge()),
        Device { seed: 2, ..DEVICE }.get(&challenge()),
        DEVICE.get(&for_another_user),
        DEVICE.get(&for_another_portal),
        DEVICE.get(&ann.options("Passkeys/Challenge")),
    ];
    let mut session = None;
    for (at, request) in refused.into_iter().enumerate() {
        assert!(log_on(1, request).unwrap_err().contains("log-on-refused"), "{at}");
        // A success also clears the failures, so no refusal here comes from the lock.
        let response = DEVICE.get(&challenge());
        session = log_on(2, response.clone()).unwrap()["session"].as_str().map(String::from);
        assert!(log_on(3, response).unwrap_err().contains("log-on-refused"), "a replay");
    }
    User { portal: None, ..visitor.clone() }.fails("Passkeys/LogOn", DEVICE.get(&challenge()), "only from a portal");
    visitor.fails("Passkeys/Challenge", json!({"origin": "https://10.0.0.5"}), "host name");

    let ann = User { session, ..visitor.clone() };
    let late = DEVICE.get(&ann.options("Passkeys/Challenge"));
    cluster.pass(Duration::from_secs(6 * 60));
    ann.fails("Passkeys/Prepare", json!({"origin": ORIGIN}), "step-up-needed");
    ann.fails("Passkeys/Prove", late, "log-on-refused");
    ann.call("Passkeys/Prove", DEVICE.get(&ann.options("Passkeys/Challenge")));
    assert_eq!(ann.options("Passkeys/Prepare")["excludeCredentials"][0]["id"], encode(&[DEVICE.seed; 16]));

    let listed = ann.call("Passkeys/List", json!({}))["passkeys"][0].take();
    assert_eq!(json!([listed["name"], listed["host"]]), json!(["Laptop", HOST]));
    ann.call("Passkeys/Remove", json!({"id": listed["id"]}));
    assert!(log_on(1, DEVICE.get(&challenge())).unwrap_err().contains("log-on-refused"));
}

#[test]
fn a_required_passkey_stops_an_approvers_password_but_no_lane_no_certificate_and_nobody_else() {
    let staff: [(&str, &[_]); 2] = [("chief", &[PrimaryQuery, UserView, ReferenceTables]), ("clerk", &[UserView])];
    let cluster = Cluster::gated_with_founders_at_work(&staff);
    let [root, second] = ["root", "second"].map(|name| User::by_certificate(&cluster, name));
    let approval = |required: bool| {
        let id = root.call("PasskeyRequirement/Propose", json!({"required": required}))["id"].take();
        json!({"id": id, "text": second.call("Proposals/Get", json!({"id": id}))["proposal"]["text"]})
    };
    let [chief, clerk, phished] = ["chief", "clerk", "second"].map(|name| User::by_password(&cluster, name));
    root.fails("PasskeyRequirement/Propose", json!({"required": true}), "need a passkey first");
    User::by_password(&cluster, "root").add_passkey();
    phished.add_passkey();
    second.call("Proposals/Approve", approval(true));
    assert_eq!(chief.call("Passkeys/List", json!({}))["required"], true);

    let get_own_account = |user: &User<'_>| user.try_call("Users/Get", json!({"user": user.name}));
    assert!(get_own_account(&chief).unwrap_err().contains("passkey-needed"));
    chief.call("Screening/Screen", json!({"name": "Nobody Inparticular"}));
    get_own_account(&clerk).unwrap();
    get_own_account(&root).unwrap();
    chief.add_passkey();
    get_own_account(&chief).unwrap();

    let off = approval(false);
    phished.fails("Proposals/Approve", off.clone(), "passkey-needed");
    phished.fails("Proposals/Reject", json!({"id": off["id"]}), "passkey-needed");
    phished.fails("Passkeys/Prepare", json!({"origin": ORIGIN}), "passkey-needed");
    second.call("Proposals/Approve", off);
    get_own_account(&phished).unwrap();
}

#[test]
fn a_supervisor_needs_a_required_passkey_only_for_the_crossings_of_others() {
    let functions = [PrimaryQuery, CrossingRecord, QueryHistory, RecordView, CaseApprove];
    let cluster = Cluster::gated_with_supervisors_at_work(&["chief", "deputy"], &functions);
    let [root, second] = ["root", "second"].map(|name| User::by_certificate(&cluster, name));
    for name in ["root", "second"] {
        User::by_password(&cluster, name).add_passkey();
    }
    let id = root.call("PasskeyRequirement/Propose", json!({"required": true}))["id"].take();
    let text = second.call("Proposals/Get", json!({"id": id}))["proposal"]["text"].take();
    second.call("Proposals/Approve", json!({"id": id, "text": text}));

    let [chief, deputy] = ["chief", "deputy"].map(|name| User::by_password(&cluster, name));
    assert_eq!(chief.call("Passkeys/List", json!({}))["required"], true);
    let travellers = json!([{"traveller": {"name": "Ida Berg", "nationality": "USA"}, "disposition": "admitted"}]);
    let decision = json!({"encounter": new_id().to_string(), "lane": "1", "travellers": travellers});
    let id = chief.call("Primary/Dispose", decision)["crossings"][0].take();
    let correction = json!({"id": id, "expected_version": 1, "mode": "air", "reason": "Wrong key"});
    deputy.fails("Primary/CorrectCrossing", correction.clone(), "passkey-needed");
    chief.call("Primary/CorrectCrossing", correction);
}
