//! WebAuthn's options and responses. This is the only place that names the library.
//!
//! The library is given neither a challenge's start time nor a passkey's sign counter. The replicated state machine
//! checks both, so that all nodes agree.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use model::access::passkey::{CHALLENGE_MS, Passkey, Site};
use model::base::error::Invalid;
use model::base::time::UnixMillis;
use passkey_auth::{
    AuthenticationResponse, AuthenticationState, Challenge, CosePublicKey, CredentialId, Error, PasskeyCredential,
    RegistrationResponse, RegistrationState, Webauthn,
};
use proto::v1::{PasskeyRequest, RegisterPasskeyRequest};
use serde_json::{Value, json};

use crate::sessions::ISSUER;

/// The size limit for each part of a response. The JSON and CBOR parsers limit their own depth.
const PART_CHARS_MAX: usize = 8_192;
/// ES256 and EdDSA, which the library verifies.
const ALGORITHMS: [i32; 2] = [-7, -8];

/// What a response must have been made for.
pub(super) struct Expected {
    pub site: Site,
    pub challenge: Vec<u8>,
    pub user_handle: Vec<u8>,
}

impl Expected {
    fn relying_party(&self) -> Webauthn {
        Webauthn::new(&self.site.host, ISSUER, &self.site.origin).require_user_verification(true).strict_base64(true)
    }

    /// The options list no passkeys, since any caller can request them under any user name.
    pub fn request_options(&self) -> String {
        let challenge = encode(&self.challenge);
        json!({ "challenge": challenge, "rpId": self.site.host, "timeout": CHALLENGE_MS, "userVerification": "required" })
            .to_string()
    }

    pub fn creation_options(&self, user: &str, registered: &[Passkey]) -> String {
        let here = registered.iter().filter(|it| it.host == self.site.host);
        let excluded = Vec::from_iter(here.map(|it| json!({ "type": "public-key", "id": encode(&it.credential_id) })));
        let algorithms = ALGORITHMS.map(|alg| json!({ "type": "public-key", "alg": alg }));
        let options = json!({
            "challenge": encode(&self.challenge),
            "rp": { "id": self.site.host, "name": ISSUER },
            "user": { "id": encode(&self.user_handle), "name": user, "displayName": user },
            "pubKeyCredParams": algorithms,
            "excludeCredentials": excluded,
            "authenticatorSelection": { "residentKey": "required", "requireResidentKey": true, "userVerification": "required" },
            "attestation": "none",
            "timeout": CHALLENGE_MS,
        });
        options.to_string()
    }

    /// The sign counter of an assertion that this passkey has made.
    pub fn verify(self, passkey: Passkey, request: PasskeyRequest) -> Option<u32> {
        let party = self.relying_party();
        let state = AuthenticationState {
            challenge: Challenge(self.challenge),
            allow_credentials: Vec::new(),
            created_at: 0,
            user_handle: Some(self.user_handle),
        };
        let response = AuthenticationResponse {
            id: request.credential_id,
            authenticator_data: request.authenticator_data,
            signature: request.signature,
            client_data_json: request.client_data,
            user_handle: Some(request.user_handle).filter(|it| !it.is_empty()),
        };
        let stored = PasskeyCredential {
            id: CredentialId(passkey.credential_id),
            public_key_cose: CosePublicKey(passkey.public_key),
            counter: 0,
            transports: Vec::new(),
            aaguid: [0; 16],
        };
        party.finish_authentication(&state, &response, &stored).ok().map(|it| it.new_counter)
    }

    /// The passkey that an authenticator has created.
    pub fn register(self, request: RegisterPasskeyRequest) -> Result<Passkey, Invalid> {
        decode("attestation", &request.attestation)?;
        let party = self.relying_party();
        let state =
            RegistrationState { challenge: Challenge(self.challenge), user_id: self.user_handle, created_at: 0 };
        let response = RegistrationResponse {
            id: String::new(),
            transports: Vec::new(),
            attestation_object: request.attestation,
            client_data_json: request.client_data,
        };
        let created = party.finish_registration(&state, &response).map_err(|error| not_registered(&error))?;
        Ok(Passkey {
            credential_id: created.id.0,
            public_key: created.public_key_cose.0,
            host: self.site.host,
            name: request.name,
            added: UnixMillis(0),
            counter: created.counter,
        })
    }
}

fn not_registered(error: &Error) -> Invalid {
    let reason = match error {
        Error::UserNotPresent | Error::UserNotVerified => "the device did not verify you; give it a PIN or a biometric",
        Error::OriginMismatch { .. } | Error::RpIdHashMismatch => {
            "it was created for another address than this portal's"
        }
        Error::ChallengeMismatch => "it answers another challenge; add it again",
        Error::UnsupportedAlg(_) => "its algorithm is neither ES256 nor EdDSA",
        _ => "the device's response is malformed",
    };
    Invalid::new("passkey", reason.into())
}

fn encode(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn decode(field: &str, text: &str) -> Result<Vec<u8>, Invalid> {
    if text.len() > PART_CHARS_MAX {
        return Err(Invalid::new(
            field,
            format!("has {} characters, at most {PART_CHARS_MAX} are allowed", text.len()),
        ));
    }
    URL_SAFE_NO_PAD.decode(text).map_err(|_| Invalid::new(field, "expected base64url without padding".into()))
}

/// The challenge that a response claims to answer.
pub(super) fn challenge_in(client_data: &str) -> Result<Vec<u8>, Invalid> {
    let invalid = |reason: &str| Invalid::new("client_data", reason.into());
    let data: Value =
        serde_json::from_slice(&decode("client_data", client_data)?).map_err(|_| invalid("is not JSON"))?;
    // The library does not check `crossOrigin`.
    if data["crossOrigin"] == true {
        return Err(invalid("comes from a frame in another site"));
    }
    decode("client_data", data["challenge"].as_str().ok_or_else(|| invalid("has no challenge"))?)
}

/// Checks the form of an assertion's parts, and returns its credential ID.
pub(super) fn credential_in(request: &PasskeyRequest) -> Result<Vec<u8>, Invalid> {
    decode("authenticator_data", &request.authenticator_data)?;
    decode("signature", &request.signature)?;
    decode("user_handle", &request.user_handle)?;
    decode("credential_id", &request.credential_id)
}
