//! The context file: the cluster's endpoints, the caller's identity, and defaults.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use channel::{Files, Secured, Settings};
use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::system::{SystemClock, SystemEntropy};
use client::{Client, Config, Network, Tcp};
use model::access::function::Function;
use model::base::ids::ClusterId;
use model::crypto::certificate::CertificateName;
use serde::{Deserialize, Serialize};
use verify::receipts::ReceiptFile;

use crate::identity::{Identity, another, chosen};
use crate::install::consent;
use crate::log_ons::Watched;
use crate::{discovery, signing_key};

/// The file format, as shown by `--help`.
pub const CONTEXT_HELP: &str = r#"Context file (JSON; --context FILE or PORTCULLIS_CONTEXT; `portcullis playground` writes one):
  {"endpoints": ["127.0.0.1:20001", "127.0.0.1:20003"], "user": "officer", "agency": "CBP", "port": "2404",
   "purpose": "primary"}
  If an endpoint does not answer, the command tries the next. With several endpoints it also learns the other core nodes,
  keeps them in FILE.members and falls back on them. PORTCULLIS_DISCOVERY=on or off overrides that.
  "tls": {"ca": "pki/ca.pem", "certificate": "pki/user-officer.pem", "key": "pki/user-officer.key"}: the trusted CAs and your
  credentials; paths are relative to the context file. Without it nothing is encrypted (nodes with --plain-text).
  "acknowledges": "SHA-256 of the banner": confirms that you read it and logs you in automatically; otherwise run `portcullis login`.
  With "ask", as `portcullis init` writes it, the first command shows the banner and stores its digest. In the folder of
  `init`, commands use the first administrator's context, and --as selects another's.
  "identities": [{"user", "purpose", "tls", "duties": ["audit-read"]}]: a command uses, and names, the first with the required duty.
  Sessions are stored in "sessions" beside the context file, receipts in FILE.receipts (`portcullis audit verify --receipts`).
  "signing_key": "officer.key": signs changes that grant privileges (`portcullis account signing-key`); each identity has its own.
  Optional: "audit_policy": "file" of trusted audit log signers, "deadline_ms" per call (10000),
  "playground": {"control": "path of a unix socket"}."#;

/// The interval at which a long-running client checks its TLS files for changes.
const RELOAD_INTERVAL: Duration = Duration::from_secs(60);

/// The contents of a context file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Context {
    pub endpoints: Vec<String>,
    pub user: String,
    pub agency: String,
    pub port: String,
    pub purpose: String,
    /// If absent, connections are unencrypted, for nodes started with --plain-text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsContext>,
    /// The file of the key with which the user signs grants of privileges.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signing_key: Option<PathBuf>,
    /// SHA-256 of the banner that the user has read and acknowledges at each log-on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acknowledges: Option<String>,
    /// Additional identities. A command uses the first that has the required duty, or else the user above.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub identities: Vec<Identity>,
    /// The auditor's trust policy for the audit log, a C2SP tlog-policy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub audit_policy: Option<PathBuf>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deadline_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub playground: Option<PlaygroundContext>,
}

/// The trusted CAs, and the credentials presented to the nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TlsContext {
    /// The CAs that issue the nodes' certificates, in PEM.
    pub ca: PathBuf,
    /// The user's own certificate, PEM.
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// How to reach the playground that runs this cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PlaygroundContext {
    pub control: PathBuf,
}

impl Context {
    /// Reads a context file. An unknown field is an error that names it.
    pub fn read(path: &Path) -> Result<Self, CliError> {
        let text = cli_base::files::read_text(path).map_err(|error| CliError::path(path, error))?;
        let mut context =
            Self::parse(&text).map_err(|reason| CliError::Usage(format!("{}: {reason}", path.display())))?;
        if let Some(dir) = path.parent() {
            // Resolve paths relative to the file, so that its directory can be moved.
            let resolve_tls = |tls: &mut TlsContext| {
                [&mut tls.ca, &mut tls.certificate, &mut tls.key].into_iter().for_each(|file| *file = dir.join(&file));
            };
            context
                .tls
                .iter_mut()
                .chain(context.identities.iter_mut().map(|identity| &mut identity.tls))
                .for_each(resolve_tls);
            let keys = context.identities.iter_mut().filter_map(|identity| identity.signing_key.as_mut());
            let files = context.signing_key.iter_mut().chain(context.audit_policy.iter_mut()).chain(keys);
            files.for_each(|file| *file = dir.join(&file));
        }
        Ok(context)
    }

    fn parse(text: &str) -> Result<Self, String> {
        serde_json::from_str(text).map_err(|error| error.to_string())
    }

    /// Serializes the context.
    pub fn to_text(&self) -> Result<String, CliError> {
        cli_base::output::json(self).map(|text| text + "\n")
    }

    /// A copy of the context that acts as the given identity.
    pub(crate) fn taken_as(&self, identity: &Identity) -> Self {
        Self {
            user: identity.user.clone(),
            purpose: identity.purpose.clone().unwrap_or_else(|| self.purpose.clone()),
            tls: Some(identity.tls.clone()),
            signing_key: identity.signing_key.clone(),
            ..self.clone()
        }
    }

    /// The cluster named in the context's certificate.
    pub fn cluster(&self) -> Result<Option<ClusterId>, CliError> {
        let secured = self.tls.as_ref().map(TlsContext::secured).transpose()?;
        Ok(secured.as_ref().and_then(cluster_of))
    }

    /// A client for this cluster. Its session handle and audit receipts are stored beside the context file.
    pub fn client(&self, path: &Path) -> Result<Client, CliError> {
        let Self { endpoints, user, agency, port, purpose, tls, deadline_ms, .. } = self;
        let mut config = Config::new(endpoints.clone(), user, agency, port, purpose);
        config.acknowledges = consent::banner(self, path)?;
        config.signing_key = self.signing_key.as_deref().map(signing_key::read).transpose()?;
        let sessions = Arc::new(Watched::beside(path, agency, user));
        if let Some(ms) = deadline_ms {
            config.deadline = Duration::from_millis(*ms);
        }
        let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
        let clock = Arc::new(SystemClock);
        let secured = tls.as_ref().map(TlsContext::secured).transpose()?;
        let receipts = Arc::new(ReceiptFile::beside(path, secured.as_ref().and_then(cluster_of)));
        let network: Arc<dyn Network> = match secured {
            None => Arc::new(Tcp),
            Some(secured) => Arc::new(secured),
        };
        let client = Client::connect_with(config, network, clock, Arc::new(entropy), sessions)?;
        Ok(discovery::for_command(&client, path)?.keeping(receipts))
    }
}

/// The cluster named in the client's own certificate.
fn cluster_of(secured: &Secured) -> Option<ClusterId> {
    secured.names().iter().find_map(|name| Some(name.parse::<CertificateName>().ok()?.cluster))
}

impl TlsContext {
    fn secured(&self) -> Result<Secured, CliError> {
        let (certificate, key, authorities) = (self.certificate.clone(), self.key.clone(), self.ca.clone());
        // No revocation list: the nodes check their clients, and close the connections of revoked ones themselves.
        let files = Files { certificate, key, authorities, revoked: Vec::new() };
        let settings = Settings { files, look_every: RELOAD_INTERVAL, clock: Arc::new(SystemClock) };
        Secured::over(Arc::new(Tcp), settings).map_err(|error| CliError::Usage(format!("context, tls: {error}")))
    }
}

/// State shared by all commands: the output format and the context, which is read on first use.
#[derive(Debug, Clone)]
pub struct Globals {
    pub context: Option<PathBuf>,
    /// The identity to act as, if one was named.
    pub identity: Option<String>,
    pub output: cli_base::output::Output,
}

impl Globals {
    /// Path of the context file.
    pub fn context_path(&self) -> Result<&Path, CliError> {
        self.context.as_deref().ok_or_else(|| {
            CliError::Usage(
                "no context: name a context file by --context FILE or PORTCULLIS_CONTEXT (`portcullis playground` \
                 writes one), or run the command in a folder of `portcullis init`, as its owner"
                    .to_string(),
            )
        })
    }

    /// Reads the context file.
    pub fn context(&self) -> Result<Context, CliError> {
        Context::read(self.context_path()?)
    }

    /// A client of the context's cluster, for its user.
    pub fn client(&self) -> Result<Client, CliError> {
        self.acting()?.client(self.context_path()?)
    }

    /// The context of the acting user: the named identity, or else the context's own user.
    pub fn acting(&self) -> Result<Context, CliError> {
        let context = self.context()?;
        let Some(user) = self.identity.as_ref().filter(|user| **user != context.user) else { return Ok(context) };
        let named = context.identities.iter().find(|identity| identity.user == *user);
        let identity = named.ok_or_else(|| {
            let mut known_users = self.context.as_deref().map(crate::install::site::administrators).unwrap_or_default();
            known_users.extend(context.identities.iter().map(|identity| identity.user.clone()));
            known_users.insert(context.user.clone());
            let known_users = Vec::from_iter(known_users);
            CliError::flag(
                "--as",
                format!("{user} is not one of the context's identities ({})", known_users.join(", ")),
            )
        })?;
        Ok(context.taken_as(identity))
    }

    /// A client for a function. If the context has several identities, it uses the one that has this duty.
    pub fn client_for(&self, function: Function) -> Result<Client, CliError> {
        self.acting_for(function)?.client(self.context_path()?)
    }

    /// The context of the identity that has this duty.
    pub fn acting_for(&self, function: Function) -> Result<Context, CliError> {
        if self.identity.is_some() {
            return self.acting();
        }
        let context = self.context()?;
        let Some(identity) = chosen(&context.identities, &context.user, function) else { return Ok(context) };
        if identity.user != context.user {
            note(format!("acting as {} ({function})", identity.user));
        }
        Ok(context.taken_as(identity))
    }

    /// For two-person operations: the context of the first user, and that of a second with the same duty, if the
    /// context has one and no identity was named.
    pub fn two_for(&self, function: Function) -> Result<(Context, Option<Context>), CliError> {
        let context = self.context()?;
        let first = chosen(&context.identities, &context.user, function).filter(|_| self.identity.is_none());
        let Some(first) = first else { return Ok((self.acting()?, None)) };
        let second = another(&context.identities, &first.user, function);
        Ok((context.taken_as(first), second.map(|identity| context.taken_as(identity))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FULL: &str = r#"{"endpoints":["127.0.0.1:1"],"user":"u","agency":"a","port":"p","purpose":"x","playground":{"control":"/s"}}"#;

    #[tokio::test]
    async fn a_context_round_trips() {
        let context = Context::parse(FULL).expect("parses");
        assert_eq!(context.to_text().expect("encodes"), format!("{FULL}\n"));
        assert!(context.client(Path::new("c")).is_ok());
    }

    #[test]
    fn unknown_and_missing_fields_are_named() {
        let error = Context::parse(&FULL.replace("agency", "agencie")).expect_err("unknown");
        assert!(error.contains("unknown field `agencie`"), "{error}");
        let error = Context::parse(r#"{"endpoints":[],"user":"u","agency":"a","port":"p"}"#).expect_err("missing");
        assert!(error.contains("missing field `purpose`"), "{error}");
    }

    #[tokio::test]
    async fn endpoints_and_codes_are_checked_before_anything_is_sent() {
        for (from, to) in
            [("127.0.0.1:1", "nowhere"), ("127.0.0.1:1", ":5"), ("\"u\"", "\"u v\""), ("[\"127.0.0.1:1\"]", "[]")]
        {
            let context = Context::parse(&FULL.replace(from, to)).expect("parses");
            let error = context.client(Path::new("c")).map(|_| ()).expect_err(to);
            assert_eq!(error.exit(), cli_base::error::Exit::Usage, "{to}");
        }
    }
}
