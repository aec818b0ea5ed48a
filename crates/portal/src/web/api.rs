//! Calls the public API as the signed-in user.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use client::rpc::Rpc;
use client::{Client, Credentials};
use futures_util::future::BoxFuture;
use model::access::function::Function;
use model::base::ids::{AgencyId, RequestId, UserId};
use model::command::signed::{Act, Signature, Statement};
use prost::Message;
use prost_reflect::{DescriptorError, DescriptorPool, DynamicMessage, MethodDescriptor};
use serde::Serialize;
use serde_json::{Value, json};

use super::{Cx, Error, Method, Session};
use crate::server::Peer;

/// The calls of the API, by gRPC path.
pub struct Methods(pub BTreeMap<String, MethodDescriptor>);

impl Methods {
    pub fn new() -> Result<Self, DescriptorError> {
        let mut all = BTreeMap::new();
        for service in DescriptorPool::decode(proto::v1::DESCRIPTORS)?.services() {
            all.extend(service.methods().map(|method| (format!("/{}/{}", service.full_name(), method.name()), method)));
        }
        Ok(Self(all))
    }
}

impl Cx {
    /// A typed client for the signed-in user. Use [`Self::send`] for anything that is signed.
    pub fn client(&self) -> Result<Client, Error> {
        self.client_of(&self.session()?)
    }

    fn client_of(&self, Session { user, agency, station, handle, method, .. }: &Session) -> Result<Client, Error> {
        let settings = &self.portal.settings;
        let base = match method {
            Method::Sample => settings
                .samples
                .iter()
                .map(|it| &it.client)
                .find(|it| it.config().user == *user)
                .ok_or(Error::SignIn)?,
            Method::Password | Method::Provider(_) => &settings.client,
        };
        let purpose = match self.area() {
            "lane" => "primary",
            "secondary" => "secondary",
            "search" | "persons" | "records" | "print" | "cases" | "redress" | "timeline" | "crossings" => {
                "investigation"
            }
            "batch" => "vetting",
            "audit" => "audit",
            "" if self.may(Function::SecondaryInspect) => "secondary",
            _ => "administration",
        };
        let session = Some(handle.as_str()).filter(|handle| !handle.is_empty());
        let Peer(from) =
            self.head.extensions.get().ok_or_else(|| Error::internal("the client's address is unknown"))?;
        let client = base
            .acting_for(Credentials::User { user, agency, port: station, purpose, session }, *from)?
            .following_partners()
            .requiring_reasons();
        Ok(if self.is_background() { client.in_background() } else { client })
    }

    /// Makes a call. The first write takes the form's request id, so a form that is sent twice is applied once. If the call
    /// needs a signature, the user is asked for it and the handler runs again; it must then build the same request.
    pub async fn send<M: Serialize, R: Message + Default>(&self, rpc: Rpc<M, R>, request: M) -> Result<R, Error> {
        self.send_as(self.session(), rpc, request).await
    }

    /// As [`Self::send`], for a user who is not signed in yet.
    pub async fn send_as<M: Serialize, R: Message + Default>(
        &self,
        session: Result<Session, Error>,
        rpc: Rpc<M, R>,
        request: M,
    ) -> Result<R, Error> {
        let request = serde_json::to_value(request).map_err(Error::internal)?;
        R::decode(self.exchange(session, rpc.path, request).await?.as_slice()).map_err(Error::internal)
    }

    /// Lets the next write take the form's request id again, after a call that the node did not know.
    pub fn reuse_request_id(&self) {
        self.has_written.store(false, Ordering::Relaxed);
    }

    /// Adds the request id and the signature, makes the call, and returns the encoded response.
    fn exchange(
        &self,
        session: Result<Session, Error>,
        path: &'static str,
        mut request: Value,
    ) -> BoxFuture<'_, Result<Vec<u8>, Error>> {
        Box::pin(async move {
            let client = self.client_of(&session?)?;
            let method =
                self.portal.methods.0.get(path).ok_or_else(|| Error::internal(format!("unknown call {path}")))?;
            let id = method.input().get_field_by_name("request_id").map(|_| {
                let form_request_id = self
                    .form()
                    .get("request_id")
                    .parse()
                    .ok()
                    .filter(|_| !self.has_written.swap(true, Ordering::Relaxed));
                let id: RequestId = form_request_id.unwrap_or_else(|| client.new_request_id());
                request["request_id"] = json!(id);
                id
            });
            self.read_local_fields(path, &mut request);
            let message = DynamicMessage::deserialize(method.input(), request);
            let message = message.map_err(|error| Error::invalid("request", error.to_string()))?.encode_to_vec();
            let signature = match id.zip(client::act_of(method.input().name(), &message)?) {
                Some((id, act)) => self.signature(&client, id, &act)?,
                None => None,
            };
            let answer = client.call_encoded(path, message.into(), id, signature).await.map_err(|mut error| {
                // If an earlier attempt of this form had an unknown outcome, an outage now leaves it unknown, so the
                // form must keep its request id.
                let is_form_request = id.is_some_and(|id| id.to_string() == self.form().get("request_id"));
                let is_resent = is_form_request && !self.form().get("unsettled").is_empty();
                error.outcome_unknown |= is_resent && error.kind == client::ErrorKind::Unavailable;
                error
            })?;
            Ok(answer.to_vec())
        })
    }

    /// The browser signs; the portal has keys only for sample users.
    fn signature(&self, client: &Client, request: RequestId, act: &Act) -> Result<Option<Signature>, Error> {
        let (config, at) = (client.config(), self.now());
        let (user, agency) = (&UserId::new(&config.user)?, &AgencyId::new(&config.agency)?);
        let statement = Statement { cluster: Some(self.portal.settings.cluster), request, user, agency, act };
        match (self.form().get("reviewed"), self.form().get("signature")) {
            ("", _) => Err(Error::Sign { statement: statement.text(at), request, at }),
            (_, "") => Ok(config.signing_key.as_ref().map(|key| Signature::new(key, &statement, at))),
            (_, signature) => Ok(Some(signature.parse()?)),
        }
    }
}
