//! An account in use: it logs on when it has to, and signs what must be signed.

use std::thread::sleep;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use model::access::people::Ceremony;
use model::access::people::signing::key_name;
use model::access::session::banner_digest;
use model::base::ids::{AgencyId, UserId, to_hex};
use model::base::time::{Clock, UnixMillis};
use model::command::signed::{Signature, Statement};
use model::crypto::certificate::CertificateName;
use model::crypto::note::{SignatureKind, SignerKey};
use model::crypto::totp::{CodeDigest, CodeSecret, step_of};
use proto::rpc::Bytes;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tonic::transport::Channel;

use super::api::{self, Answer};
use super::installation::{AGENCY, PARTNER, SYSTEM};
use crate::cluster::people::Person;
use crate::cluster::{CLUSTER, Cluster, DEADLINE};

/// The secrets that the insider (the dishonest user under test) puts into every invitation, signing key and API key
/// that they ask for.
const SECRET: &str = "the secret of an invitation";
const SPARE_KEY: &str = "spare";
const API_KEY: &str = "pck_of_the_insider";
const PASSWORD: &str = "quartz heron fjord 4815 marzipan";

/// The purpose stated in requests outside the generated sequence, such as log-ons and the set-up.
const PURPOSE: &str = "primary";
const NEEDS_LOG_ON: [&str; 3] = ["session-needed", "session-locked", "step-up-needed"];
const RETRIES: usize = 3;
const PAUSE: Duration = Duration::from_millis(100);

pub fn key_of(holder: &str) -> SignerKey {
    let seed: [u8; 32] = Sha256::digest(holder.as_bytes()).into();
    SignerKey::new(&key_name(CLUSTER, &UserId::new(holder).unwrap()), SignatureKind::Log, &seed).unwrap()
}

pub fn certificate_name(user: &str) -> String {
    CertificateName::user(CLUSTER, UserId::new(user).unwrap()).to_string()
}

/// The digest of the insider's enrolment secret, in Base64.
pub fn invitation() -> String {
    STANDARD.encode(Ceremony::of(SECRET.as_bytes()).digest)
}

/// The insider's key for other people's accounts, in Base64.
pub fn spare_key() -> String {
    STANDARD.encode(key_of(SPARE_KEY).verifier().bytes())
}

pub fn api_key_digest() -> String {
    to_hex(&model::access::api_key::digest_of(API_KEY))
}

enum Proof {
    Certificate,
    /// The secret for one-time codes, and the time step of the last code that was used.
    Password(CodeSecret, u64),
    ApiKey,
}

pub struct Account<'a> {
    cluster: &'a Cluster,
    channel: Channel,
    user: &'static str,
    agency: &'static str,
    proof: Proof,
    key: SignerKey,
    session: Option<String>,
}

impl<'a> Account<'a> {
    /// An account used by its holder, with their certificate and key.
    pub fn of(cluster: &'a Cluster, user: &'static str) -> Self {
        let channel = cluster.channel_with(1, Some(certificate_name(user)));
        Self { cluster, channel, user, agency: AGENCY, proof: Proof::Certificate, key: key_of(user), session: None }
    }

    fn at_the_portal(cluster: &'a Cluster, user: &'static str) -> Self {
        let channel = cluster.channel_with(1, Some(format!("portcullis://cluster/{CLUSTER}/portal/main")));
        let key = key_of(SPARE_KEY);
        Self { cluster, channel, user, agency: AGENCY, proof: Proof::Certificate, key, session: None }
    }

    /// The partner's system. It works once the insider's API key has been issued.
    pub fn of_the_partner(cluster: &'a Cluster) -> Self {
        Self { agency: PARTNER, proof: Proof::ApiKey, ..Self::at_the_portal(cluster, SYSTEM) }
    }

    /// Sets an account's password, if the insider's enrolment secret is valid for it.
    pub fn taken_over(cluster: &'a Cluster, user: &'static str) -> Option<Self> {
        let account = Self::at_the_portal(cluster, user);
        let checked = account.send(PURPOSE, "Proposals/CheckInvitation", &json!({"invitation": invitation()}));
        if checked.last()["state"] != "ready" {
            return None;
        }
        let set =
            account.send(PURPOSE, "Sessions/SetPassword", &json!({"enrolment": SECRET, "new_password": PASSWORD}));
        let (_, parameters) = set.last()["authenticator"].as_str()?.split_once("secret=")?;
        let codes = CodeSecret::of_base32(CodeDigest::Sha1, parameters.split('&').next()?)?;
        Some(Self { proof: Proof::Password(codes, 0), ..account })
    }

    /// Logs on unless the account has a session. Returns whether the account can now be used.
    pub fn opens(&mut self) -> bool {
        self.session.is_some() || self.log_on().error.is_none()
    }

    /// Makes a call. It logs on again if required, and retries a few times if the node is busy.
    pub fn call(&mut self, purpose: &str, call: &str, request: &Value) -> Answer {
        let request = self.with_request_id(call, request);
        self.opens();
        let mut answer = self.send(purpose, call, &request);
        for _ in 0..RETRIES {
            if NEEDS_LOG_ON.contains(&answer.code()) {
                let logged_on = self.log_on();
                if logged_on.error.is_some() {
                    return logged_on;
                }
            } else if answer.is_transient() {
                sleep(PAUSE);
            } else {
                break;
            }
            answer = self.send(purpose, call, &request);
        }
        answer
    }

    /// Repeats a call while its error is transient or its outcome unknown, up to the deadline.
    pub fn call_until_decided(&mut self, call: &str, request: &Value) -> Answer {
        let (request, begun) = (self.with_request_id(call, request), Instant::now());
        loop {
            let answer = self.call(PURPOSE, call, &request);
            let is_undecided = answer.is_transient() || ["deadline", "outcome-unknown"].contains(&answer.code());
            if !is_undecided || begun.elapsed() > DEADLINE {
                return answer;
            }
            sleep(PAUSE);
        }
    }

    /// The answer to a call that must succeed.
    #[track_caller]
    pub fn must(&mut self, call: &str, request: Value) -> Value {
        let answer = self.call_until_decided(call, &request);
        assert!(answer.error.is_none(), "{} {call} {request}: {} {}", self.user, answer.code(), answer.error_text());
        answer.last().clone()
    }

    fn now(&self) -> UnixMillis {
        self.cluster.clock(1).now()
    }

    fn log_on(&mut self) -> Answer {
        self.session = None;
        if matches!(self.proof, Proof::ApiKey) {
            return self.send(PURPOSE, "Sessions/WhoAmI", &json!({}));
        }
        let (mut request, step) = (json!({"banner_sha256": to_hex(&banner_digest())}), step_of(self.now()));
        if let Proof::Password(codes, used) = &mut self.proof {
            *used = step.max(*used + 1);
            request["factors"] = json!({"password": PASSWORD, "code": codes.code(*used)});
        }
        let answer = self.send(PURPOSE, "Sessions/LogOn", &request);
        self.session = answer.last()["session"].as_str().map(String::from);
        answer
    }

    fn with_request_id(&self, call: &str, request: &Value) -> Value {
        let mut request = request.clone();
        if request.is_object() && request.get("request_id").is_none() && api::takes_request_id(call) {
            request["request_id"] = self.cluster.clock(1).new_id().into();
        }
        request
    }

    fn signature(&self, call: &str, request: &Value, encoded: &[Bytes]) -> Option<Signature> {
        let request = request["request_id"].as_str()?.parse().ok()?;
        let act = client::act_of(api::method(call).input().name(), encoded.first()?).ok()??;
        let (user, agency) = (UserId::new(self.user).unwrap(), AgencyId::new(self.agency).unwrap());
        let statement = Statement { cluster: Some(CLUSTER), request, user: &user, agency: &agency, act: &act };
        Some(Signature::new(&self.key, &statement, self.now()))
    }

    fn send(&self, purpose: &str, call: &str, request: &Value) -> Answer {
        let request = self.with_request_id(call, request);
        let encoded = api::encode(call, &request);
        let headers = [
            (proto::metadata::SESSION, self.session.clone()),
            (proto::metadata::SIGNATURE, self.signature(call, &request, &encoded).map(|it| it.to_string())),
            (proto::metadata::API_KEY, matches!(self.proof, Proof::ApiKey).then(|| API_KEY.to_string())),
        ];
        let mut sent = Person::of(&self.channel, self.user, self.agency).for_purpose(purpose).request(encoded);
        for (key, value) in headers {
            if let Some(value) = value {
                sent.metadata_mut().insert(key, value.parse().unwrap());
            }
        }
        Answer::decode(call, self.cluster.exchange(self.channel.clone(), call, sent))
    }
}
