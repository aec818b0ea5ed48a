//! The file with a cluster's root keys. The newest key is stored in plaintext, for small sites, or as ciphertext that
//! only a key service can decrypt. Earlier keys are encrypted under the newest. The service is reached through a local
//! plugin that speaks version 2 of the Kubernetes KMS API, backed by a cloud key service, Vault or a PKCS#11 token.
//!
//! The service is called once, when a node starts, so no traveller's answer waits for it.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use model::base::ids::{from_hex, to_hex};
use model::keys::root_key::{RootKeys, RootKeysError, Secret};
use proto::key_service::key_management_service_client::KeyManagementServiceClient;
use proto::key_service::{DecryptRequest, EncryptRequest, StatusRequest};
use proto::transport::{BoxFuture, Network, Stream, channel};
use serde::{Deserialize, Serialize};
use tokio::net::UnixStream;
use tonic::transport::Channel;
use zeroize::Zeroizing;

/// The size of a root key.
const KEY_BYTES: usize = 32;
/// The maximum size of a key file.
const FILE_BYTES_MAX: u64 = 64 * 1024;
/// The deadline for the key service, including retries. The service may be starting together with the node.
pub const DEADLINE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(250);

/// Why there is no root key.
#[derive(Debug, thiserror::Error)]
pub enum RootKeyError {
    #[error("the key file: {0}")]
    Keys(#[from] RootKeysError),
    #[error("{}: {reason}", path.display())]
    File { path: PathBuf, reason: String },
    #[error("{}: the key is kept by a key service: name the socket of its plugin with --key-service", path.display())]
    NoService { path: PathBuf },
    #[error("the key service at {}: {reason}", socket.display())]
    Service { socket: PathBuf, reason: String },
}

/// The stored form of a key that a key service has encrypted.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct WrappedKey {
    /// Hexadecimal, like all bytes in this file.
    ciphertext: String,
    /// The id of the service's key.
    key_id: String,
    /// Metadata that the service needs for decryption.
    annotations: BTreeMap<String, String>,
    /// Present if the key replaced an earlier one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    later: Option<Later>,
}

/// The additional fields of a root key that has replaced an earlier one.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Later {
    id: u32,
    /// The rest of the file's contents, encrypted under this key.
    beside: String,
}

/// Reads the root keys from a file, decrypting the newest through the key service if necessary.
pub async fn read(path: &Path, service: Option<&Path>) -> Result<RootKeys, RootKeyError> {
    let file = |reason: String| RootKeyError::File { path: path.to_path_buf(), reason };
    let size = std::fs::metadata(path).map_err(|error| file(error.to_string()))?.len();
    if size > FILE_BYTES_MAX {
        return Err(file(format!("has {size} bytes, a key file has {FILE_BYTES_MAX} at most")));
    }
    let text = Zeroizing::new(std::fs::read_to_string(path).map_err(|error| file(error.to_string()))?);
    if !text.trim_start().starts_with('{') {
        return of_text(path, &text);
    }
    let wrapped: WrappedKey = serde_json::from_str(&text).map_err(|error| file(error.to_string()))?;
    let socket = service.ok_or_else(|| RootKeyError::NoService { path: path.to_path_buf() })?;
    let bytes = |text: &str| from_hex(text).ok_or_else(|| file("expected hexadecimal digits".into()));
    let annotation = |(name, value): (&String, &String)| Ok((name.clone(), bytes(value)?));
    let request = DecryptRequest {
        ciphertext: bytes(&wrapped.ciphertext)?,
        uid: UID.to_string(),
        key_id: wrapped.key_id.clone(),
        annotations: wrapped.annotations.iter().map(annotation).collect::<Result<_, RootKeyError>>()?,
    };
    let decrypted =
        call_service(socket, DEADLINE, async |mut service| Ok(service.decrypt(request.clone()).await?.into_inner()))
            .await?;
    let decrypted = Zeroizing::new(decrypted.plaintext);
    let other = || failed(socket, format!("decrypted {} bytes, the wrong length for a root key", decrypted.len()));
    let key = Secret::new(<[u8; KEY_BYTES]>::try_from(decrypted.as_slice()).map_err(|_| other())?);
    let later =
        wrapped.later.as_ref().map(|later| Ok::<_, RootKeyError>((later.id, bytes(&later.beside)?))).transpose()?;
    keys_of(path, &key, later)
}

/// Parses a key file whose newest key is in plaintext.
pub fn of_text(path: &Path, text: &str) -> Result<RootKeys, RootKeyError> {
    let malformed = || RootKeyError::File {
        path: path.to_path_buf(),
        reason: "expected 64 hexadecimal digits, or what `portcullis key root-key replace` writes".into(),
    };
    let words: Vec<&str> = text.split_whitespace().collect();
    let (key, later) = match words[..] {
        [key] => (key, None),
        [id, key, beside] => {
            let (id, beside) = (id.parse().ok(), from_hex(beside));
            (key, Some(id.zip(beside).ok_or_else(malformed)?))
        }
        _ => return Err(malformed()),
    };
    let bytes = Zeroizing::new(from_hex(key).unwrap_or_default());
    let key = Secret::new(<[u8; KEY_BYTES]>::try_from(bytes.as_slice()).map_err(|_| malformed())?);
    keys_of(path, &key, later)
}

fn keys_of(path: &Path, key: &Secret, later: Option<(u32, Vec<u8>)>) -> Result<RootKeys, RootKeyError> {
    let Some((id, beside)) = later else { return Ok(RootKeys::first(**key)) };
    let other = |error: RootKeysError| RootKeyError::File { path: path.to_path_buf(), reason: error.to_string() };
    RootKeys::read(id, **key, &beside).map_err(other)
}

/// The text of a key file with the newest key in plaintext.
pub fn in_the_open(keys: &RootKeys) -> Result<Zeroizing<String>, RootKeyError> {
    let key = Zeroizing::new(to_hex(&**keys.key()));
    Ok(Zeroizing::new(match keys.beside()? {
        None => format!("{}\n", *key),
        Some(beside) => format!("{}\n{}\n{}\n", keys.newest(), *key, to_hex(&beside)),
    }))
}

/// Encrypts the newest key with a key service, within a deadline. Returns the text of the key file, which is useless
/// without the service.
pub async fn kept_by(keys: &RootKeys, socket: &Path, within: Duration) -> Result<String, RootKeyError> {
    let (key, beside) = (keys.key(), keys.beside()?);
    let wrapped = call_service(socket, within, async |mut service| {
        let request = EncryptRequest { plaintext: key.to_vec(), uid: UID.to_string() };
        Ok(service.encrypt(request).await?.into_inner())
    });
    let wrapped = wrapped.await?;
    if wrapped.ciphertext.windows(KEY_BYTES).any(|window| window == **key) {
        return Err(failed(socket, "returned the key in plaintext".into()));
    }
    let annotations = wrapped.annotations.iter().map(|(name, value)| (name.clone(), to_hex(value))).collect();
    let later = beside.map(|beside| Later { id: keys.newest(), beside: to_hex(&beside) });
    let wrapped = WrappedKey { ciphertext: to_hex(&wrapped.ciphertext), key_id: wrapped.key_id, annotations, later };
    serde_json::to_string_pretty(&wrapped).map_err(|error| failed(socket, error.to_string()))
}

/// Identifies our requests in the service's log.
const UID: &str = "portcullis-root-key";

fn failed(socket: &Path, reason: String) -> RootKeyError {
    RootKeyError::Service { socket: socket.to_path_buf(), reason }
}

/// Calls the service as soon as it is reachable and reports that it is healthy.
async fn call_service<T>(
    socket: &Path,
    within: Duration,
    call: impl AsyncFn(KeyManagementServiceClient<Channel>) -> Result<T, tonic::Status>,
) -> Result<T, RootKeyError> {
    let network = std::sync::Arc::new(Socket(socket.to_path_buf()));
    let channel = channel(network, "key-service", None, within).map_err(|error| failed(socket, error.to_string()))?;
    let service = KeyManagementServiceClient::new(channel);
    let mut last = "does not answer".to_string();
    let attempt = async {
        loop {
            match service.clone().status(StatusRequest {}).await {
                Ok(status) if !status.get_ref().version.starts_with("v2") => {
                    let version = &status.get_ref().version;
                    return Err(failed(socket, format!("speaks version `{version}`, v2 is needed")));
                }
                Ok(status) if status.get_ref().healthz == "ok" => break,
                Ok(status) => last = format!("is unhealthy: {}", status.get_ref().healthz),
                Err(error) => last = error.message().to_string(),
            }
            tokio::time::sleep(PAUSE).await;
        }
        call(service.clone()).await.map_err(|error| failed(socket, error.message().to_string()))
    };
    match tokio::time::timeout(within, attempt).await {
        Ok(answer) => answer,
        Err(_) => Err(failed(socket, format!("{last} (within {within:?})"))),
    }
}

/// A local Unix socket. The address in a request is ignored.
struct Socket(PathBuf);

impl Network for Socket {
    fn connect<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move { Ok(Box::new(UnixStream::connect(&self.0).await?) as Box<dyn Stream>) })
    }

    fn listen<'a>(&'a self, _: &'a str) -> BoxFuture<'a, io::Result<Box<dyn proto::transport::Listener>>> {
        Box::pin(async { Err(io::Error::from(io::ErrorKind::Unsupported)) })
    }
}
