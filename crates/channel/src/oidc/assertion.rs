//! `private_key_jwt` (RFC 7523): the portal authenticates to a provider with a token that it signs.

use std::path::Path;

use jsonwebtoken::{Algorithm, EncodingKey, Header};
use model::base::time::UnixMillis;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use serde_json::{Value, json};
use zeroize::Zeroizing;

const LIFETIME_SECONDS: u64 = 120;
/// Keycloak refuses an assertion without `iat` that lasts over a minute, and one whose `iat` is over a minute old.
/// Login.gov refuses an `iat` that is ten seconds ahead of its clock. This allows for a clock that is off either way.
const BACKDATED_SECONDS: u64 = 20;

/// The PKCS #1 form of a key, which PKCS #8 holds as its third field.
fn rsa_key(pem: &[u8]) -> Option<EncodingKey> {
    match PrivateKeyDer::from_pem_slice(pem).ok()? {
        PrivateKeyDer::Pkcs1(key) => Some(EncodingKey::from_rsa_der(key.secret_pkcs1_der())),
        PrivateKeyDer::Pkcs8(key) => {
            let (_, info) = x509_parser::der_parser::parse_der(key.secret_pkcs8_der()).ok()?;
            let inner = info.as_sequence().ok()?.get(2)?.as_slice().ok()?;
            Some(EncodingKey::from_rsa_der(inner))
        }
        _ => None,
    }
}

fn claims(client_id: &str, endpoint: &str, id: &str, now: UnixMillis) -> Value {
    let seconds = now.0 / 1_000;
    let (issued, expires) = (seconds.saturating_sub(BACKDATED_SECONDS), seconds + LIFETIME_SECONDS);
    json!({ "iss": client_id, "sub": client_id, "aud": endpoint, "jti": id, "iat": issued, "exp": expires })
}

/// An assertion for one request to a token endpoint. `id` must be random. Blocks.
pub fn sign(key_file: &Path, client_id: &str, endpoint: &str, id: &str, now: UnixMillis) -> Result<String, String> {
    let pem = Zeroizing::new(crate::files::read(key_file).map_err(|error| format!("private_key_file: {error}"))?);
    let claims = claims(client_id, endpoint, id, now);
    rsa_key(&pem).and_then(|key| jsonwebtoken::encode(&Header::new(Algorithm::RS256), &claims, &key).ok()).ok_or_else(
        || {
            format!(
                "private_key_file: {}: expected an unencrypted RSA key of 2048 bits or more, as PEM",
                key_file.display()
            )
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keycloak_and_login_gov_accept_the_times_from_a_clock_that_is_off() {
        let now: u64 = 1_800_000_000;
        for ours in [now - 25, now, now + 25] {
            let claims = claims("portal", "https://id.example/token", "1", UnixMillis(ours * 1_000));
            let [issued, expires] = ["iat", "exp"].map(|name| claims[name].as_u64().expect(name));
            assert!(now < expires && (now - 60..=now + 15).contains(&issued), "Keycloak: {claims}");
            assert!(issued < now + 10 && expires - issued <= 300, "Login.gov: {claims}");
        }
    }

    #[test]
    fn a_client_key_that_is_not_rsa_is_refused_by_name() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("client.key");
        let refusal = || sign(&path, "portal", "https://id.example/token", "1", UnixMillis(0)).expect_err("refused");
        assert!(refusal().starts_with("private_key_file: "));
        for text in [rcgen::KeyPair::generate().expect("a key").serialize_pem(), "secret".into()] {
            std::fs::write(&path, text).expect("written");
            assert!(refusal().contains("expected an unencrypted RSA key"));
        }
    }
}
