//! A connection to an SFTP server. The gateway logs in with a key, and only to a server whose host key is pinned.

use std::sync::Arc;
use std::time::Duration;

use hyper::Uri;
use russh::Preferred;
use russh::client::{Config, Handle, Handler};
use russh::keys::{
    Algorithm, HashAlg, PrivateKeyWithHashAlg, PublicKey, PublicKeyOrCertificate, decode_secret_key,
    parse_public_key_base64,
};
use russh_sftp::client::RawSftpSession;
use russh_sftp::client::error::Error;

use crate::secrets::SshSecrets;

const TIMEOUT: Duration = Duration::from_secs(30);
const KEEPALIVE_EVERY: Duration = Duration::from_secs(15);

/// Why there is no connection.
#[derive(Debug, thiserror::Error)]
pub enum SftpError {
    #[error("the address must be sftp://HOST[:PORT]/PATH, and name no user")]
    Address,
    #[error("the secret NAME.sftp-user, with the account's name, is missing")]
    NoUser,
    #[error("the secret NAME.sftp-key must be a private key without a passphrase, as ssh-keygen writes it")]
    Key,
    #[error("line {0} of the secret NAME.sftp-host-keys is not a public key")]
    HostKeys(usize),
    #[error(
        "the host key {0} is not pinned. Confirm this fingerprint with the partner, then add the key's line from \
         `ssh-keyscan -p PORT HOST` to the secret NAME.sftp-host-keys"
    )]
    NotPinned(String),
    #[error("the server refused the user of NAME.sftp-user with the key NAME.sftp-key")]
    Refused,
    #[error("the server did not answer in time")]
    Timeout,
    #[error("cannot create {path}: {cause}")]
    Directory { path: String, cause: Error },
    #[error(transparent)]
    Ssh(#[from] russh::Error),
    #[error("the server's subsystem did not start: {0}")]
    Subsystem(#[from] Error),
}

#[derive(Debug, PartialEq, Eq)]
pub struct Address {
    host: String,
    port: u16,
    /// Absolute, and without a final slash.
    pub path: String,
}

impl Address {
    pub fn parse(address: &str) -> Result<Self, SftpError> {
        let rest = address.strip_prefix("sftp://").ok_or(SftpError::Address)?;
        let (authority, path) = rest.split_at(rest.find('/').ok_or(SftpError::Address)?);
        let uri: Uri = format!("sftp://{authority}/").parse().map_err(|_| SftpError::Address)?;
        let host = uri.host().filter(|host| !host.is_empty()).ok_or(SftpError::Address)?;
        // This also refuses a user.
        let port = match authority.strip_prefix(host).ok_or(SftpError::Address)? {
            "" => 22,
            port => port.strip_prefix(':').and_then(|port| port.parse().ok()).ok_or(SftpError::Address)?,
        };
        let path = path.trim_end_matches('/').to_string();
        Ok(Self { host: host.trim_matches(['[', ']']).to_string(), port, path })
    }
}

/// The host keys that the server may have.
struct Pinned(Vec<PublicKey>);

impl Pinned {
    /// Reads the lines of a `.pub` file or of `ssh-keyscan`. A marker such as `@revoked` is refused.
    fn parse(text: &str) -> Result<Self, SftpError> {
        let mut keys = Vec::new();
        for (line, number) in text.lines().map(str::trim).zip(1..) {
            if !line.is_empty() && !line.starts_with('#') {
                let key = line.split_whitespace().take(3).find_map(|word| parse_public_key_base64(word).ok());
                keys.push(key.filter(|_| !line.starts_with('@')).ok_or(SftpError::HostKeys(number))?);
            }
        }
        Ok(Self(keys))
    }

    /// Those of the pinned keys come first, because a server presents only one of its keys. RSA with SHA-1 is left out.
    fn algorithms(&self) -> Vec<Algorithm> {
        let is_pinned = |algorithm: &Algorithm| {
            self.0.iter().any(|key| match algorithm {
                Algorithm::Rsa { .. } => key.algorithm().is_rsa(),
                other => key.algorithm() == *other,
            })
        };
        let mut algorithms = Preferred::default().key.into_owned();
        algorithms.retain(|algorithm| !matches!(algorithm, Algorithm::Rsa { hash: None }));
        algorithms.sort_by_key(|algorithm| !is_pinned(algorithm));
        algorithms
    }
}

impl Handler for Pinned {
    type Error = SftpError;

    async fn check_server_key(&mut self, presented: &PublicKeyOrCertificate) -> Result<bool, SftpError> {
        let presented = presented.public_key();
        match self.0.iter().any(|key| key.key_data() == presented.key_data()) {
            true => Ok(true),
            false => Err(SftpError::NotPinned(presented.fingerprint(HashAlg::Sha256).to_string())),
        }
    }
}

/// Dropping it closes the connection.
pub struct Connection {
    pub sftp: RawSftpSession,
    /// Whether the server has OpenSSH's extension that syncs a file.
    pub can_sync: bool,
    ssh: Handle<Pinned>,
}

impl Connection {
    pub async fn open(address: &Address, secrets: &SshSecrets) -> Result<Self, SftpError> {
        tokio::time::timeout(TIMEOUT, Self::log_in(address, secrets)).await.map_err(|_| SftpError::Timeout)?
    }

    async fn log_in(address: &Address, secrets: &SshSecrets) -> Result<Self, SftpError> {
        let user = secrets.user.clone().ok_or(SftpError::NoUser)?;
        let key = secrets.key.as_deref().and_then(|key| decode_secret_key(key, None).ok()).ok_or(SftpError::Key)?;
        let pinned = Pinned::parse(&secrets.host_keys)?;
        let mut config = Config::default();
        config.preferred.key = pinned.algorithms().into();
        config.keepalive_interval = Some(KEEPALIVE_EVERY);
        config.inactivity_timeout = Some(4 * KEEPALIVE_EVERY);
        config.nodelay = true;
        let mut ssh = russh::client::connect(Arc::new(config), (address.host.clone(), address.port), pinned).await?;
        // The hash is only for RSA keys.
        let key = PrivateKeyWithHashAlg::new(Arc::new(key), Some(HashAlg::Sha256));
        if !ssh.authenticate_publickey(user, key).await?.success() {
            return Err(SftpError::Refused);
        }
        let channel = ssh.channel_open_session().await?;
        channel.request_subsystem(true, "sftp").await?;
        let sftp = RawSftpSession::new(channel.into_stream());
        sftp.set_timeout(TIMEOUT.as_secs());
        let can_sync = sftp.init().await?.extensions.contains_key(russh_sftp::extensions::FSYNC);
        Ok(Self { sftp, can_sync, ssh })
    }

    pub fn is_open(&self) -> bool {
        !self.ssh.is_closed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBPY4X1MAro1+Bp/hwkIK+oR/rDkgesqjADNjjrehSq1777VRfgUMnCnuK6WrfWfqfSIO0jVABkXBmRcS9JJ/tlg=";

    #[test]
    fn an_address_has_a_path_and_no_user() {
        let parse = |address| Address::parse(address).ok().map(|it| format!("{} {} {}", it.host, it.port, it.path));
        assert_eq!(parse("sftp://partner.invalid/a b/").as_deref(), Some("partner.invalid 22 /a b"));
        assert_eq!(parse("sftp://[::1]:2022/drop").as_deref(), Some("::1 2022 /drop"));
        assert_eq!(parse("sftp://partner.invalid/").as_deref(), Some("partner.invalid 22 "));
        for address in ["sftp://a.invalid", "sftp://user@a.invalid/b", "sftp://a.invalid:99999/b", "sftp:///b", "a/b"] {
            assert_eq!(parse(address), None, "{address}");
        }
    }

    #[test]
    fn host_keys_are_read_from_public_key_files_and_scans_and_are_negotiated_first() -> Result<(), SftpError> {
        let pinned = Pinned::parse(&format!("# a scan\r\n[partner.invalid]:2022 {KEY}\r\n\r\n{KEY} a comment"))?;
        assert_eq!((pinned.0.len(), pinned.algorithms()[0].clone()), (2, pinned.0[0].algorithm()));
        for line in [format!("@revoked {KEY}"), "SHA256:a-fingerprint".to_string()] {
            assert!(matches!(Pinned::parse(&format!("{KEY}\n{line}")), Err(SftpError::HostKeys(2))), "{line}");
        }
        Ok(())
    }
}
