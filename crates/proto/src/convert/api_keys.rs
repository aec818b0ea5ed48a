//! API keys and their messages.

use model::access::api_key::{ApiKey, KeyTerms};
use model::audit::merkle::Hash;
use model::base::error::Invalid;
use model::base::ids::{AgencyId, Purpose, UserId, from_hex, to_hex};
use model::base::time::UnixMillis;

use crate::v1;

/// Reads a SHA-256.
pub fn digest_from(field: &str, text: &str) -> Result<Hash, Invalid> {
    from_hex(text)
        .and_then(|bytes| bytes.try_into().ok())
        .ok_or_else(|| Invalid::new(field, "expected 64 hexadecimal digits".into()))
}

/// The terms of a new key.
pub fn terms_from(request: &v1::IssueApiKeyRequest) -> Result<KeyTerms, Invalid> {
    Ok(KeyTerms {
        digest: digest_from("sha256", &request.sha256)?,
        agency: AgencyId::new(&request.agency)?,
        system: UserId::new(&request.system).map_err(|error| Invalid::new("system", error.reason))?,
        purpose: Purpose::new(&request.purpose)?,
        expires: UnixMillis::read("expires", &request.expires)?,
    })
}

/// A key as it is listed at a time.
pub fn key_to(key: &ApiKey, now: UnixMillis) -> v1::ApiKeyInfo {
    let inactive = if key.revoked.is_some() { "revoked" } else { "expired" };
    v1::ApiKeyInfo {
        sha256: to_hex(&key.terms.digest),
        agency: key.terms.agency.to_string(),
        system: key.terms.system.to_string(),
        purpose: key.terms.purpose.to_string(),
        state: if key.is_active(now) { "active" } else { inactive }.into(),
        issued_by: key.issued.by.to_string(),
        issued_at: key.issued.at.rfc3339_seconds(),
        expires: key.terms.expires.rfc3339_seconds(),
    }
}
