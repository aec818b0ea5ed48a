//! The authority's protocol: on each TLS connection one request and one answer, each a length and then JSON. Messages
//! have no `Debug`, because they hold the token's secret and the root key. Earlier releases ignore unknown fields.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Duration;

use channel::authority::{ConnectError, Connection, RevocationList, connect};
use cli_base::error::CliError;
use client::{ClientError, ErrorKind};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::grant::{Granted, Requests};
use super::settings::Inherited;
use crate::pki::sharing::Shared;

pub(super) const REQUEST_BYTES_MAX: u32 = 16 << 10;
/// Also the limit of another authority's request, which may hold a ledger.
pub(super) const ANSWER_BYTES_MAX: u32 = 16 << 20;
/// For connecting, with the handshake.
const CONNECT: Duration = Duration::from_secs(10);
/// For a whole exchange. The authority waits up to 10 s for the cluster.
pub(super) const EXCHANGE: Duration = Duration::from_secs(30);

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Request {
    /// `request` is a PKCS #10 request in PEM.
    Join { secret: [u8; 32], request: String, free_ports: Vec<u16>, services: Option<Requests> },
    /// Renews the client certificate that was presented on this connection.
    Renew { request: String },
    /// Asks for the revocation list. `number` and [`digest_of_list`] describe the list that the client already has.
    List { number: u64, sha256: Option<[u8; 32]> },
    /// From the authority at the address `from`, whose own ledger has this digest: asks for the ledger.
    Ledger { from: String, sha256: [u8; 32] },
    /// From an authority whose ledger has something that this one's lacks.
    Merge { shared: Shared },
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Answer {
    Joined(Box<Joined>),
    Renewed {
        certificate: String,
    },
    List {
        /// None if the client has the same list.
        list: Option<String>,
        /// The addresses of all authorities, starting with the one that answers.
        #[serde(default)]
        authorities: Vec<String>,
    },
    Ledger {
        /// None if the client has the same ledger.
        shared: Option<Shared>,
        /// The other authorities that answer.
        authorities: Vec<String>,
    },
    Merged,
    /// The same request would be refused again, and has changed nothing.
    Refused {
        text: String,
    },
    /// The request may have taken effect, and is safe to repeat.
    Failed {
        text: String,
    },
}

/// All that a new node needs. Files are given as their text.
#[derive(Serialize, Deserialize)]
pub(super) struct Joined {
    pub(super) node: u64,
    pub(super) address: String,
    /// Empty if the token names none, as are `zone` and `port`.
    pub(super) region: String,
    pub(super) zone: String,
    pub(super) port: String,
    pub(super) members: Vec<String>,
    pub(super) certificate: String,
    pub(super) ca: String,
    pub(super) revoked: String,
    pub(super) inherited: Inherited,
    #[serde(default)]
    pub(super) granted: Granted,
    /// The addresses of all authorities, starting with the one that answers.
    #[serde(default)]
    pub(super) authorities: Vec<String>,
}

/// The serial numbers that a list revokes.
pub(super) fn serials(list: &RevocationList) -> BTreeSet<&str> {
    list.revoked.iter().map(|(serial, _)| serial.as_str()).collect()
}

/// Tells apart two lists that different authorities signed under one number.
pub(super) fn digest_of_list(list: &RevocationList) -> [u8; 32] {
    Sha256::digest(Vec::from_iter(serials(list)).join(" ")).into()
}

pub(super) async fn send(connection: &mut Connection, message: &impl Serialize) -> io::Result<()> {
    let bytes = Zeroizing::new(serde_json::to_vec(message)?);
    connection.write_u32(u32::try_from(bytes.len()).map_err(io::Error::other)?).await?;
    connection.write_all(&bytes).await?;
    connection.flush().await
}

pub(super) async fn receive<T: DeserializeOwned>(connection: &mut Connection, bytes_max: u32) -> io::Result<T> {
    let invalid = |text: String| io::Error::new(io::ErrorKind::InvalidData, text);
    let length = connection.read_u32().await?;
    if length > bytes_max {
        return Err(invalid(format!("the message has {length} bytes, and at most {bytes_max} are allowed")));
    }
    let mut bytes = Zeroizing::new(vec![0; length as usize]);
    connection.read_exact(&mut bytes[..]).await?;
    // The parser's own message could quote a secret.
    serde_json::from_slice(&bytes).map_err(|error| invalid(format!("unexpected JSON at byte {}", error.column())))
}

/// Sends a request to the authority, only if its certificate is from a pinned CA. [`Answer::Refused`] and
/// [`Answer::Failed`] become errors.
pub(super) async fn ask(
    address: &str,
    pins: &[[u8; 32]],
    identity: Option<(&Path, &Path)>,
    request: &Request,
) -> Result<Answer, CliError> {
    let silent = |cause: String| unavailable(format!("the authority at {address} did not answer: {cause}"));
    let mut connection = match timeout(CONNECT, connect(address, pins, identity)).await {
        Ok(Ok(connection)) => connection,
        Ok(Err(ConnectError::Foreign)) => {
            let text =
                format!("the server at {address} belongs to another cluster, or is no authority; nothing was sent");
            return Err(refused(text));
        }
        Ok(Err(ConnectError::File(error))) => return Err(CliError::Failed(error.to_string())),
        Ok(Err(ConnectError::Io(error))) => return Err(silent(error.to_string())),
        Err(_) => return Err(silent("no connection in time".into())),
    };
    let exchange = async {
        send(&mut connection, request).await?;
        receive::<Answer>(&mut connection, ANSWER_BYTES_MAX).await
    };
    match timeout(EXCHANGE, exchange).await {
        Ok(Ok(Answer::Refused { text })) => Err(refused(text)),
        Ok(Ok(Answer::Failed { text })) => Err(unavailable(format!("the authority at {address} failed: {text}"))),
        Ok(Ok(answer)) => Ok(answer),
        Ok(Err(error)) => Err(silent(error.to_string())),
        Err(_) => Err(silent("no answer in time".into())),
    }
}

pub(super) fn unexpected() -> CliError {
    CliError::Failed("the authority's answer does not fit the request".into())
}

pub(super) fn is_refusal(error: &CliError) -> bool {
    matches!(error, CliError::Client(error) if error.kind == ErrorKind::Refused)
}

pub(super) fn refused(text: String) -> CliError {
    error(ErrorKind::Refused, "wrong-state", text)
}

fn unavailable(text: String) -> CliError {
    error(ErrorKind::Unavailable, "unavailable", text)
}

fn error(kind: ErrorKind, code: &str, text: String) -> CliError {
    ClientError { kind, code: code.to_string(), field: None, text, outcome_unknown: false, request_id: None }.into()
}
