//! A lane's call as a port sends it on: the client's message, its headers and its connection. It holds no access
//! decision, because the core node makes its own.

use std::sync::Arc;
use std::time::Duration;

use model::audit::event::Term;
use model::base::ids::NodeId;
use model::base::time::UnixMillis;
use prost::Message;
use proto::rpc::Bytes;
use proto::transport::{BoxFuture, Certificate, Remote};
use proto::{metadata, v1 as message};
use serde::{Deserialize, Serialize};
use tonic::Request;
use tonic::codegen::http::{HeaderMap, HeaderName, HeaderValue};
use tonic::metadata::MetadataMap;

use super::Answer;
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::primary::inspect::Inspector;
use crate::services::requests::terms::AuditTerms;
use crate::services::requests::v1::primary_server::{examine, inspect};

/// The start of the names of the headers that the gate reads.
const OUR_HEADERS: &str = "portcullis-";

/// The only methods that are relayed.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) enum Method {
    Inspect,
    Examine,
}

impl Method {
    pub fn of(number: usize) -> Option<Self> {
        match number {
            inspect::NUMBER => Some(Self::Inspect),
            examine::NUMBER => Some(Self::Examine),
            _ => None,
        }
    }
}

/// The message of either method.
pub(super) enum Check {
    Inspect(message::InspectRequest),
    Examine(message::ExamineRequest),
}

impl Check {
    pub fn terms(&self) -> Vec<Term> {
        match self {
            Self::Inspect(request) => request.terms(),
            Self::Examine(request) => request.terms(),
        }
    }

    /// Answers it on this node.
    pub fn run<'a>(self, inspector: &'a Inspector, admitted: &'a Admitted) -> BoxFuture<'a, Result<Answer, ApiError>> {
        match self {
            Self::Inspect(request) => Box::pin(inspector.inspect(admitted, request)),
            Self::Examine(request) => Box::pin(inspector.examine(admitted, request)),
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct LaneCall {
    method: Method,
    message: Vec<u8>,
    headers: Vec<(String, Vec<u8>)>,
    address: String,
    /// The port has verified it.
    certificate: Option<SentCertificate>,
    /// Whether the port authenticates its callers. A core node that differs does not answer.
    pub is_gated: bool,
    /// The time that the core node has.
    pub left: Duration,
    /// The port's time when it sent the call.
    pub sent: UnixMillis,
}

#[derive(Serialize, Deserialize)]
struct SentCertificate {
    names: Vec<String>,
    fingerprint: [u8; 32],
    not_after: UnixMillis,
    policies: Vec<String>,
}

impl LaneCall {
    pub fn of(method: Method, request: &Request<Bytes>, is_gated: bool) -> Self {
        let (headers, remote) = (request.metadata().clone().into_headers(), request.extensions().get::<Remote>());
        let ours = headers.iter().filter(|(name, _)| name.as_str().starts_with(OUR_HEADERS));
        let certificate = remote.and_then(|remote| remote.certificate.as_deref()).cloned();
        Self {
            method,
            message: request.get_ref().to_vec(),
            headers: ours.map(|(name, value)| (name.as_str().to_string(), value.as_bytes().to_vec())).collect(),
            address: remote.map(|remote| remote.address.clone()).unwrap_or_default(),
            certificate: certificate.map(|Certificate { names, fingerprint, not_after, policies }| SentCertificate {
                names,
                fingerprint,
                not_after,
                policies,
            }),
            is_gated,
            left: Duration::ZERO,
            sent: UnixMillis(0),
        }
    }

    /// The request as if its client had sent it to this node, except that its address also names the port, and that no
    /// island may answer it. None if it is malformed.
    pub fn into_request(self, port: NodeId) -> Option<Request<Check>> {
        let mut headers = HeaderMap::new();
        for (name, value) in &self.headers {
            let (name, value) = (HeaderName::from_bytes(name.as_bytes()).ok()?, HeaderValue::from_bytes(value).ok()?);
            headers.try_append(name, value).ok()?;
        }
        headers.try_insert(metadata::MODE, HeaderValue::from_static(metadata::CONNECTED)).ok()?;
        let mut request = Request::new(match self.method {
            Method::Inspect => Check::Inspect(message::InspectRequest::decode(self.message.as_slice()).ok()?),
            Method::Examine => Check::Examine(message::ExamineRequest::decode(self.message.as_slice()).ok()?),
        });
        let certificate = self.certificate.map(|SentCertificate { names, fingerprint, not_after, policies }| {
            Arc::new(Certificate { names, fingerprint, not_after, policies })
        });
        *request.metadata_mut() = MetadataMap::from_headers(headers);
        request.extensions_mut().insert(Remote { address: format!("{} via node {port}", self.address), certificate });
        Some(request)
    }
}

#[cfg(test)]
mod tests {
    use model::base::codec;

    use super::*;

    #[test]
    fn the_core_node_gets_the_callers_certificate_and_our_headers() {
        let (names, policies) = (vec!["a name".to_string()], vec!["1.2.3".to_string()]);
        let certificate =
            Some(Arc::new(Certificate { names, fingerprint: [7; 32], not_after: UnixMillis(9), policies }));
        let mut request = Request::new(Bytes::new());
        request.extensions_mut().insert(Remote { address: "lane".into(), certificate: certificate.clone() });
        for (name, value) in [(metadata::USER, "ann"), (metadata::MODE, metadata::ISLAND), ("cookie", "secret")] {
            request.metadata_mut().insert(name, value.parse().expect("ASCII"));
        }
        let sent = codec::bytes_of(&LaneCall::of(Method::Examine, &request, true)).expect("encodes");
        let read = codec::payload::<LaneCall>(&sent).expect("decodes").into_request(NodeId(31)).expect("is valid");
        assert!(matches!(read.get_ref(), Check::Examine(_)));
        let header = |name: &str| read.metadata().get(name).map(|it| it.to_str().expect("ASCII").to_string());
        let expected = [Some("ann".to_string()), Some(metadata::CONNECTED.to_string()), None];
        assert_eq!([metadata::USER, metadata::MODE, "cookie"].map(header), expected);
        assert_eq!(read.extensions().get(), Some(&Remote { address: "lane via node 31".into(), certificate }));
    }
}
