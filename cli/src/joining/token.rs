//! The join token: a prefix, then in base64url the CA's digest, the secret, the authority's address and a checksum.

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use cli_base::error::CliError;
use cli_base::files::replace_secret;
use cli_base::system::SystemEntropy;
use client::{Client, v1};
use hmac::{Hmac, KeyInit, Mac};
use model::base::ids::{from_hex, to_hex};
use model::base::time::Entropy;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use super::split_address;
use crate::install::config::Kind;
use crate::pki::requests::{certificates_in, text_of};

/// The file of the [`JoinKey`], in the authority's folder.
pub(crate) const KEY_FILE: &str = "join.key";

/// The product and the version of the format.
const FAMILY: &str = "pcl";
const PREFIX: &str = "pcl1_";
const CHECK_BYTES: usize = 4;
const TEXT_BYTES_MAX: usize = 1_024;
/// The start of a secret whose next byte holds the services that the token allows. The MAC covers the whole secret, so
/// the holder cannot change that byte. The secrets of earlier releases are all random, and allow no service.
const SERVICES_TAG: &[u8] = b"allows:";

/// A section that a joiner can get beside its node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Service {
    Portal = 1,
    Authority = 2,
    Refresh = 4,
}

impl Service {
    pub(crate) const ALL: [Self; 3] = [Self::Portal, Self::Authority, Self::Refresh];

    pub(super) fn kind(self) -> Kind {
        match self {
            Self::Portal => Kind::Portal,
            Self::Authority => Kind::Authority,
            Self::Refresh => Kind::Refresh,
        }
    }

    pub(super) fn allowed_by(secret: &[u8; 32]) -> Vec<Self> {
        let bits = secret.strip_prefix(SERVICES_TAG).and_then(|rest| rest.first().copied()).unwrap_or(0);
        Self::ALL.into_iter().filter(|service| bits & (*service as u8) != 0).collect()
    }
}

/// A secret that allows these services. It keeps 24 of the random bytes.
fn secret_allowing(services: &[Service], mut random: [u8; 32]) -> [u8; 32] {
    random[..SERVICES_TAG.len()].copy_from_slice(SERVICES_TAG);
    random[SERVICES_TAG.len()] = services.iter().fold(0, |bits, service| bits | (*service as u8));
    random
}

/// A join token. It does not implement `Debug`, so that its secret reaches no log.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Token {
    /// HOST:PORT.
    pub(crate) authority: String,
    pub(crate) ca_sha256: [u8; 32],
    pub(crate) secret: [u8; 32],
}

/// Why a text is not a usable token. The messages never quote the text, which may hold a secret.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TokenError {
    #[error("is not a join token, which starts with {PREFIX}; `portcullis node add` prints one")]
    NotAToken,
    #[error("was made by a newer release; upgrade this machine")]
    Newer,
    #[error("is truncated or mistyped; copy all of it again")]
    Damaged,
}

/// The authority's secret key. The cluster stores only a token's MAC under this key, so the permission to create tokens
/// is not enough, without the key, to make one that the authority can redeem. The MAC is not part of the token, so an
/// old token cannot be registered again without the key either.
pub(crate) struct JoinKey(Hmac<Sha256>);

impl JoinKey {
    /// Gives the authority's folder a key, unless it has one.
    pub(crate) fn provide(dir: &Path, entropy: &dyn Entropy) -> Result<(), CliError> {
        let file = dir.join(KEY_FILE);
        if file.symlink_metadata().is_ok() {
            return Ok(());
        }
        let key = Zeroizing::new(to_hex(&[entropy.sixteen(), entropy.sixteen()].concat()));
        replace_secret(&file, key.as_bytes())
    }

    pub(crate) fn read(file: &Path) -> Result<Self, CliError> {
        let text = Zeroizing::new(text_of(file)?);
        let bytes = Zeroizing::new(from_hex(text.trim()).unwrap_or_default());
        let key = Hmac::<Sha256>::new_from_slice(&bytes).ok().filter(|_| bytes.len() == 32);
        key.map(Self).ok_or_else(|| CliError::Failed(format!("{}: expected 64 hexadecimal digits", file.display())))
    }

    /// The MAC of a token's secret, which the cluster stores in place of the secret.
    pub(super) fn digest(&self, secret: &[u8; 32]) -> Vec<u8> {
        self.0.clone().chain_update(secret).finalize().into_bytes().to_vec()
    }
}

/// Makes a token for a node without other services, and registers it on the terms of `order`. `ca` is the file of the
/// CAs that the issuer trusts. Also returns when the token expires.
pub(crate) async fn issue(
    client: &Client,
    ca: &Path,
    key: &JoinKey,
    order: v1::CreateJoinTokenRequest,
) -> Result<(Token, String), CliError> {
    issue_allowing(client, ca, key, order, &[]).await
}

/// Like [`issue`], for a node that also gets these services.
pub(crate) async fn issue_allowing(
    client: &Client,
    ca: &Path,
    key: &JoinKey,
    order: v1::CreateJoinTokenRequest,
    services: &[Service],
) -> Result<(Token, String), CliError> {
    let (trusted, mut random) = (certificates_in(ca)?, [0; 32]);
    SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?.fill(&mut random);
    let secret = secret_allowing(services, random);
    let request = v1::CreateJoinTokenRequest { token_sha256: key.digest(&secret), ..order };
    let answer = match client.create_join_token(request).await {
        Err(error) if error.is_unknown_call() => {
            let remedy = "upgrade it, or start the new node with --join and run `portcullis cluster placement apply --add ADDRESS`";
            return Err(CliError::Failed(format!("this cluster's release has no join tokens: {remedy}")));
        }
        answer => answer?,
    };
    let authority = answer.authority.unwrap_or_default();
    // Pin only a CA that the operator already trusts, whatever the node reports.
    let Some(pinned) = trusted.iter().find(|it| it.sha256[..] == authority.ca_sha256[..]) else {
        let text = format!("the authority at {} has a CA that your context does not trust", authority.address);
        return Err(CliError::Failed(text));
    };
    Ok((Token { authority: authority.address, ca_sha256: pinned.sha256, secret }, answer.expires_at))
}

impl Token {
    pub(crate) fn to_text(&self) -> String {
        let mut bytes = [&self.ca_sha256[..], &self.secret[..], self.authority.as_bytes()].concat();
        let check = Sha256::digest(&bytes);
        bytes.extend_from_slice(&check[..CHECK_BYTES]);
        format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode(bytes))
    }

    /// White space is ignored, since terminals and mail wrap long lines.
    pub(crate) fn parse(text: &str) -> Result<Self, TokenError> {
        let text: String = text.trim_start_matches('\u{feff}').split_whitespace().collect();
        let Some(body) = text.strip_prefix(PREFIX).filter(|_| text.len() <= TEXT_BYTES_MAX) else {
            let version = text.strip_prefix(FAMILY).and_then(|rest| rest.split_once('_')?.0.parse::<u32>().ok());
            return Err(if version > Some(1) { TokenError::Newer } else { TokenError::NotAToken });
        };
        URL_SAFE_NO_PAD.decode(body).ok().and_then(|bytes| Self::from_bytes(&bytes)).ok_or(TokenError::Damaged)
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (content, check) = bytes.split_last_chunk::<CHECK_BYTES>()?;
        let (ca_sha256, rest) = content.split_first_chunk::<32>()?;
        let (secret, authority) = rest.split_first_chunk::<32>()?;
        let authority = std::str::from_utf8(authority).ok()?;
        let is_whole = Sha256::digest(content)[..CHECK_BYTES] == check[..] && split_address(authority).is_some();
        is_whole.then(|| Self { authority: authority.to_string(), ca_sha256: *ca_sha256, secret: *secret })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token(authority: &str) -> Token {
        Token { authority: authority.into(), ca_sha256: [0xfb; 32], secret: [2; 32] }
    }

    #[test]
    fn a_token_round_trips_even_if_it_was_wrapped() {
        for authority in ["127.0.0.1:7002", "[fd00::1]:7002", "authority.example:443"] {
            let text = token(authority).to_text();
            assert!(text.chars().all(|it| it.is_ascii_alphanumeric() || "-_".contains(it)), "a token needs no quoting");
            let wrapped = format!("\u{feff} {}\r\n  {}\n", &text[..60], &text[60..]);
            for text in [text, wrapped] {
                assert!(Token::parse(&text) == Ok(token(authority)), "{authority}");
            }
        }
    }

    #[test]
    fn every_truncation_and_every_changed_character_is_noticed() {
        let text = token("127.0.0.1:7002").to_text();
        for at in PREFIX.len()..text.len() {
            let other = if &text[at..=at] == "A" { "B" } else { "A" };
            for damaged in [text[..at].to_string(), format!("{}{other}{}", &text[..at], &text[at + 1..])] {
                assert_eq!(Token::parse(&damaged).err(), Some(TokenError::Damaged), "at {at}");
            }
        }
        assert_eq!(Token::parse(&token("no-port").to_text()).err(), Some(TokenError::Damaged));
    }

    #[test]
    fn a_digest_depends_on_the_join_key_which_is_never_replaced() {
        let (dir, entropy) = (tempfile::tempdir().expect("directory"), SystemEntropy::open().expect("entropy"));
        let file = dir.path().join(KEY_FILE);
        let digest = || {
            JoinKey::provide(dir.path(), &entropy).expect("provides");
            JoinKey::read(&file).expect("reads").digest(&[2; 32])
        };
        let first = digest();
        assert_eq!(digest(), first);
        std::fs::remove_file(&file).expect("removes");
        assert_ne!(digest(), first);
        std::fs::write(&file, "").expect("empties");
        assert!(JoinKey::read(&file).is_err());
    }

    #[test]
    fn a_secret_allows_the_services_that_its_issuer_chose() {
        for services in [&[][..], &[Service::Portal, Service::Refresh][..], &Service::ALL[..]] {
            assert_eq!(Service::allowed_by(&secret_allowing(services, [0xff; 32])), services);
        }
        assert!(Service::allowed_by(&[0xff; 32]).is_empty(), "a secret of an earlier release");
    }

    #[test]
    fn other_text_is_not_a_token() {
        for text in
            ["", "pcl", "token.txt", "K10abc::server:def", "пароль", format!("{PREFIX}{}", "A".repeat(2_000)).as_str()]
        {
            assert_eq!(Token::parse(text).err(), Some(TokenError::NotAToken), "{text}");
        }
        assert_eq!(Token::parse("pcl2_AAAA").err(), Some(TokenError::Newer));
    }
}
