//! Requests that a portal forwards. Its certificate grants nothing; a session or an API key identifies the caller.

use std::net::{IpAddr, Ipv4Addr};

use model::access::api_key::{KeyTerms, digest_of};
use model::audit::merkle::Hash;
use model::crypto::certificate::{Bearer, CertificateName};
use proto::metadata;
use proto::transport::Remote;
use sha2::{Digest, Sha256};
use tonic::metadata::MetadataMap;

use super::{Admitted, Gate, Proof};
use crate::runtime::error::ApiError;

/// The client's address as the portal reports it.
pub(super) fn client(headers: &MetadataMap) -> IpAddr {
    let given = headers.get(metadata::CLIENT).and_then(|value| value.to_str().ok()?.parse().ok());
    given.unwrap_or(Ipv4Addr::UNSPECIFIED.into())
}

impl Gate {
    /// The digest of the portal name in a connection's certificate.
    pub fn portal(&self, remote: Option<&Remote>) -> Option<Hash> {
        let is_ours = |name: CertificateName| name.cluster == self.cluster && matches!(name.bearer, Bearer::Portal(_));
        let names = &remote?.certificate.as_ref()?.names;
        let mut portals = names.iter().filter(|name| name.contains("/portal/"));
        portals.find(|name| name.parse().is_ok_and(is_ours)).map(|name| Sha256::digest(name).into())
    }

    /// The terms of a request's API key, if it has one.
    pub(super) fn api_key(&self, headers: &MetadataMap, from_portal: bool) -> Result<Option<KeyTerms>, ApiError> {
        let Some(key) = headers.get(metadata::API_KEY) else { return Ok(None) };
        let (authority, key) =
            self.authority().filter(|_| from_portal).zip(key.to_str().ok()).ok_or(ApiError::ApiKey)?;
        authority.api_key(&digest_of(key), self.now()).map(Some)
    }
}

impl Admitted {
    /// Whether a portal sent the request for a user.
    pub fn is_of_portal_user(&self) -> bool {
        matches!(self.proof, Proof::Portal { .. })
    }

    /// Whether a system sent the request itself, under a certificate with this name. An API key does not count.
    pub fn is_system_with_certificate(&self, certificate: &str) -> bool {
        matches!(&self.proof, Proof::System { name, key: None } if name == certificate)
    }

    /// Whether the user must re-authenticate to see a record of level 4. A lane never waits for that.
    pub fn needs_step_up_for_level_four(&self) -> bool {
        self.in_browser
            && !self.visibility.at_the_lane()
            && self.session().is_some_and(|session| !session.is_fresh(self.at))
    }

    /// The rate limit key for sign-in attempts: the certificate, or behind a portal the client's address.
    pub(super) fn origin(&self) -> Option<Hash> {
        self.forwarded.map(|client| Sha256::digest(client.to_string()).into()).or_else(|| self.connection())
    }
}
