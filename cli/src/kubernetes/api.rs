//! The few calls of the Kubernetes API that the controller makes, with its pod's service account.

use std::path::Path;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use cli_base::error::CliError;
use cli_base::system::SystemClock;
use model::base::time::Clock;
use serde_json::{Map, Value, json};
use ureq::Agent;
use ureq::http::header::DATE;
use ureq::http::{Method, StatusCode};

use super::files::Files;
use crate::install::ports::address;
use crate::pki::requests::text_of;

const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";
const TIMEOUT: Duration = Duration::from_secs(15);
/// Certificates are backdated by twice this.
const CLOCK_OFFSET_MAX_MS: u64 = 30 * 60_000;
const ANSWER_BYTES_MAX: u64 = 32 << 20;

#[derive(Clone)]
pub(super) struct Api {
    agent: Agent,
    server: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Secret,
    ConfigMap,
}

/// Names a secret or a config map.
#[derive(Clone)]
pub(super) struct Name {
    kind: Kind,
    namespace: String,
    name: String,
}

/// A secret or config map as it was read. Saving it fails if it has changed since.
pub(super) struct Object {
    name: Name,
    /// None if it does not exist.
    stored: Option<Value>,
    pub(super) files: Files,
}

pub(super) fn secret(namespace: &str, name: &str) -> Name {
    Name { kind: Kind::Secret, namespace: namespace.to_string(), name: name.to_string() }
}

pub(super) fn config_map(namespace: &str, name: &str) -> Name {
    Name { kind: Kind::ConfigMap, ..secret(namespace, name) }
}

impl Name {
    fn collection(&self) -> String {
        let plural = if self.kind == Kind::Secret { "secrets" } else { "configmaps" };
        format!("/api/v1/namespaces/{}/{plural}", self.namespace)
    }

    fn path(&self) -> String {
        format!("{}/{}", self.collection(), self.name)
    }

    fn decode(&self, object: &Value) -> Option<Files> {
        let text = |value: &Value| match self.kind {
            Kind::Secret => String::from_utf8(STANDARD.decode(value.as_str()?).ok()?).ok(),
            Kind::ConfigMap => value.as_str().map(str::to_string),
        };
        object["data"].as_object().into_iter().flatten().map(|(key, value)| Some((key.clone(), text(value)?))).collect()
    }

    fn encode(&self, files: &Files) -> Value {
        let value = |text: &String| if self.kind == Kind::Secret { STANDARD.encode(text) } else { text.clone() };
        Map::from_iter(files.iter().map(|(key, text)| (key.clone(), value(text).into()))).into()
    }
}

impl Object {
    pub(super) fn exists(&self) -> bool {
        self.stored.is_some()
    }

    /// The text of a file; empty if it is missing.
    pub(super) fn text(&self, file: &str) -> &str {
        self.files.get(file).map_or("", String::as_str)
    }
}

impl Api {
    pub(super) fn in_pod() -> Result<Self, CliError> {
        let variable = |name: &str| std::env::var(format!("KUBERNETES_SERVICE_{name}")).ok();
        let (Some(host), Some(port)) = (variable("HOST"), variable("PORT").and_then(|port| port.parse().ok())) else {
            return Err(CliError::Usage("the controller runs only in a pod; install the Helm chart".into()));
        };
        let tls = channel::download::tls_trusting(&Path::new(SERVICE_ACCOUNT).join("ca.crt"));
        let config = Agent::config_builder()
            .tls_config(tls.map_err(|error| CliError::Usage(error.to_string()))?)
            .proxy(None)
            .max_redirects(0)
            .http_status_as_error(false)
            .timeout_global(Some(TIMEOUT));
        Ok(Self { agent: config.build().into(), server: format!("https://{}", address(&host, port)) })
    }

    pub(super) async fn get(&self, name: Name) -> Result<Object, CliError> {
        let stored = self.call(Method::GET, name.path(), Value::Null, Some(StatusCode::NOT_FOUND)).await?;
        let files = stored.as_ref().map_or(Some(Files::new()), |object| name.decode(object));
        let files = files.ok_or_else(|| CliError::Failed(format!("{}: holds a file that is not text", name.path())))?;
        Ok(Object { name, stored, files })
    }

    /// Creates the object with these files, or replaces its files if they differ.
    pub(super) async fn save(&self, object: &mut Object, files: Files) -> Result<(), CliError> {
        if object.exists() && object.files == files {
            return Ok(());
        }
        let name = &object.name;
        let (method, path, mut body) = match &object.stored {
            Some(stored) => (Method::PUT, name.path(), stored.clone()),
            None => {
                let labels = json!({"app.kubernetes.io/name": "portcullis"});
                (Method::POST, name.collection(), json!({"metadata": {"name": name.name, "labels": labels}}))
            }
        };
        body["data"] = name.encode(&files);
        (object.stored, object.files) = (self.call(method, path, body, None).await?, files);
        Ok(())
    }

    pub(super) async fn put(&self, name: Name, files: Files) -> Result<(), CliError> {
        self.save(&mut self.get(name).await?, files).await
    }

    /// Creates an object, unless it exists.
    pub(super) async fn provide(&self, name: Name, files: Files) -> Result<(), CliError> {
        let mut object = self.get(name).await?;
        if object.exists() { Ok(()) } else { self.save(&mut object, files).await }
    }

    pub(super) async fn node_pods(&self, namespace: &str) -> Result<Vec<Value>, CliError> {
        self.list(format!("/api/v1/namespaces/{namespace}/pods?labelSelector=app.kubernetes.io%2Fcomponent%3Dnode"))
            .await
    }

    pub(super) async fn stateful_sets(&self, namespace: &str) -> Result<Vec<Value>, CliError> {
        self.list(format!("/apis/apps/v1/namespaces/{namespace}/statefulsets")).await
    }

    /// Evicts a pod, unless it has been replaced. Returns false if the disruption budget forbids it.
    pub(super) async fn evict(&self, namespace: &str, pod: &str, uid: &str) -> Result<bool, CliError> {
        let eviction = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod},
            "deleteOptions": {"preconditions": {"uid": uid}}});
        let path = format!("/api/v1/namespaces/{namespace}/pods/{pod}/eviction");
        Ok(self.call(Method::POST, path, eviction, Some(StatusCode::TOO_MANY_REQUESTS)).await?.is_some())
    }

    /// Fails if this machine's clock is far from the API server's. A certificate dated by it would lock its holder out.
    pub(super) async fn check_clock(&self) -> Result<(), CliError> {
        let (agent, url) = (self.agent.clone(), format!("{}/version", self.server));
        // Every answer has a date, even a refusal.
        let date = move || {
            let response = agent.get(url).call().ok()?;
            Some(jiff::fmt::rfc2822::parse(response.headers().get(DATE)?.to_str().ok()?).ok()?.timestamp())
        };
        let date = tokio::task::spawn_blocking(date).await.ok().flatten();
        let date = date.ok_or_else(|| CliError::io("Kubernetes", std::io::Error::other("no answer with the time")))?;
        match SystemClock.now().0.abs_diff(date.as_millisecond().unsigned_abs()) {
            ..=CLOCK_OFFSET_MAX_MS => Ok(()),
            offset => Err(CliError::Failed(format!(
                "the controller's clock is {} min off the API server's, so no certificate is issued; fix the clocks",
                offset / 60_000
            ))),
        }
    }

    async fn list(&self, path: String) -> Result<Vec<Value>, CliError> {
        let list = self.call(Method::GET, path, Value::Null, None).await?.unwrap_or_default();
        Ok(list["items"].as_array().cloned().unwrap_or_default())
    }

    /// Returns None if the answer has the `tolerated` status. A failure that a retry may cure is a [`CliError::Io`].
    async fn call(
        &self,
        method: Method,
        path: String,
        body: Value,
        tolerated: Option<StatusCode>,
    ) -> Result<Option<Value>, CliError> {
        let (api, what) = (self.clone(), format!("Kubernetes: {method} {path}"));
        // The kubelet replaces the token before it expires.
        let token = text_of(&Path::new(SERVICE_ACCOUNT).join("token"))?;
        let sent = tokio::task::spawn_blocking(move || api.send(&method, &path, token.trim(), &body)).await;
        let transient = |cause: String| CliError::io(&what, std::io::Error::other(cause));
        let (status, answer) = sent.map_err(|it| transient(it.to_string()))?.map_err(|it| transient(it.to_string()))?;
        let answer = serde_json::from_slice::<Value>(&answer).ok().filter(Value::is_object);
        let message = || format!("{status}: {}", answer.as_ref().and_then(|it| it["message"].as_str()).unwrap_or(""));
        match status.as_u16() {
            _ if Some(status) == tolerated => Ok(None),
            200..300 if answer.is_some() => Ok(answer),
            200..300 | 409 | 429 | 500.. => Err(transient(message())),
            _ => Err(CliError::Failed(format!("{what}: {}", message()))),
        }
    }

    fn send(
        &self,
        method: &Method,
        path: &str,
        token: &str,
        body: &Value,
    ) -> Result<(StatusCode, Vec<u8>), ureq::Error> {
        let (url, bearer) = (format!("{}{path}", self.server), format!("Bearer {token}"));
        let mut response = if method == Method::GET {
            self.agent.get(url).header("Authorization", bearer).call()?
        } else {
            let request = if method == Method::PUT { self.agent.put(url) } else { self.agent.post(url) };
            request.header("Authorization", bearer).content_type("application/json").send(body.to_string())?
        };
        Ok((response.status(), response.body_mut().with_config().limit(ANSWER_BYTES_MAX).read_to_vec()?))
    }
}
