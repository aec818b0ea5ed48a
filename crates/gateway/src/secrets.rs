//! The secrets of interfaces: files in one directory, as a Kubernetes secret mounts them.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use channel::Web;
use sha2::{Digest, Sha256};

use crate::fault::Fault;
use crate::https::Endpoint;

const FILE_BYTES_MAX: u64 = 1 << 20;
const INTERFACES_MAX: usize = 1_000;
const TOKEN_LENGTH_MIN: usize = 32;

/// The secrets of one interface.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Secrets {
    /// The API key of the interface's system.
    pub key: String,
    /// The bearer token that the gateway sends.
    pub token: Option<String>,
    /// The broker's user and password.
    pub login: Option<(String, String)>,
    /// The partner's CAs: the file and its content.
    pub authorities: Option<(PathBuf, String)>,
    /// The gateway's certificate chain and key for mutual TLS: the file, and a digest that shows a change.
    pub identity: Option<(PathBuf, [u8; 32])>,
    pub ssh: SshSecrets,
    /// The ORI and the other settings for sending Nlets messages.
    pub nlets: Option<nlets::Sender>,
    /// The digests of the bearer tokens that the partner may send.
    accepted: Vec<[u8; 32]>,
}

/// What the gateway needs to log in to an SFTP server. Keys are in OpenSSH's text formats.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct SshSecrets {
    pub user: Option<String>,
    /// The gateway's private key.
    pub key: Option<String>,
    /// The public keys that the server may have, one per line.
    pub host_keys: String,
}

/// The interfaces that have a key.
pub fn names(dir: &Path) -> io::Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for entry in std::fs::read_dir(dir)? {
        let file = entry?.file_name();
        let name = file.to_str().and_then(|file| file.strip_suffix(".key"));
        names.extend(name.filter(|name| !name.starts_with('.')).map(String::from));
        if names.len() > INTERFACES_MAX {
            return Err(io::Error::other(format!("holds more than {INTERFACES_MAX} keys")));
        }
    }
    Ok(names)
}

impl Secrets {
    /// Reads the files of an interface. Only its key must exist.
    pub fn read(dir: &Path, name: &str) -> Result<Self, Fault> {
        let invalid =
            |ending: &str, cause: &str| Fault::Secret { file: format!("{name}.{ending}"), cause: cause.into() };
        let path = |ending: &str| dir.join(format!("{name}.{ending}"));
        let read = |ending: &str| text(&path(ending)).map_err(|error| invalid(ending, &error.to_string()));
        let word = |ending: &str| match read(ending)? {
            Some(text) if text.is_empty() || !text.bytes().all(|byte| byte.is_ascii_graphic()) => {
                Err(invalid(ending, "must be one line of ASCII without spaces"))
            }
            found => Ok(found),
        };
        let inbound = read("inbound-token")?.unwrap_or_default();
        if inbound.split_whitespace().any(|token| token.len() < TOKEN_LENGTH_MIN) {
            return Err(invalid("inbound-token", &format!("each token needs at least {TOKEN_LENGTH_MIN} characters")));
        }
        let login = read("amqp")?.map(|text| match text.split_once(':') {
            Some((user, password)) => Ok((user.to_string(), password.to_string())),
            None => Err(invalid("amqp", "must be USER:PASSWORD")),
        });
        let sender = read("nlets")?.map(|text| nlets::Sender::parse(&text)).transpose();
        Ok(Self {
            key: word("key")?.ok_or_else(|| invalid("key", "is missing"))?,
            token: word("token")?,
            login: login.transpose()?,
            authorities: read("ca.pem")?.map(|pem| (path("ca.pem"), pem)),
            identity: read("client.pem")?.map(|pem| (path("client.pem"), Sha256::digest(pem).into())),
            ssh: SshSecrets {
                user: word("sftp-user")?,
                key: read("sftp-key")?,
                host_keys: read("sftp-host-keys")?.unwrap_or_default(),
            },
            nlets: sender.map_err(|error| invalid("nlets", &error.to_string()))?,
            accepted: inbound.split_whitespace().map(|token| Sha256::digest(token).into()).collect(),
        })
    }

    /// A partner's server, reached with these secrets.
    pub fn endpoint(&self, url: &str, authorities: &Path) -> Result<Endpoint, Fault> {
        let endpoint = Endpoint::new(url, authorities, self.token.clone())?;
        Ok(match &self.identity {
            Some((file, _)) => endpoint.over(Web::presenting(authorities, file)),
            None => endpoint,
        })
    }

    /// Compares digests, so that timing reveals nothing about a token.
    pub fn accepts(&self, token: &str) -> bool {
        self.accepted.contains(&Sha256::digest(token).into())
    }
}

fn text(path: &Path) -> io::Result<Option<String>> {
    let file = match std::fs::File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let mut text = String::new();
    if file.take(FILE_BYTES_MAX + 1).read_to_string(&mut text)? as u64 > FILE_BYTES_MAX {
        return Err(io::Error::other("is larger than 1 MiB"));
    }
    Ok(Some(text.trim_start_matches('\u{feff}').trim().to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_overlap_for_rotation_and_a_short_one_is_refused_without_being_quoted() -> Result<(), Fault> {
        let dir = tempfile::tempdir()?;
        let write = |file: &str, text: &str| std::fs::write(dir.path().join(file), text);
        write("a.key", "\u{feff}key\r\n")?;
        assert!(!Secrets::read(dir.path(), "a")?.accepts(""));
        let [old, new, other] = ["o", "n", "x"].map(|letter| letter.repeat(32));
        write("a.inbound-token", &format!("{old}\r\n\r\n{new}\r\n"))?;
        let secrets = Secrets::read(dir.path(), "a")?;
        assert_eq!((secrets.key.as_str(), names(dir.path())?), ("key", ["a".to_string()].into()));
        assert_eq!([&old, &new, &other, ""].map(|token| secrets.accepts(token)), [true, true, false, false]);
        write("a.inbound-token", "short")?;
        let refusal = Secrets::read(dir.path(), "a").err().map(|fault| fault.to_string());
        assert_eq!(refusal.as_deref(), Some("secret a.inbound-token: each token needs at least 32 characters"));
        Ok(())
    }
}
