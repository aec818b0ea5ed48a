//! One round of the controller, and the secrets that it keeps current.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Instant;

use cli_base::error::CliError;
use cli_base::files::{read_text, replace_secret};
use client::Client;
use model::access::session::banner_digest;
use model::base::ids::{NodeId, UserId, to_hex};
use model::base::time::Entropy;
use model::crypto::certificate::Bearer;
use ureq::http::Uri;

use super::api::{Api, Name, config_map, secret};
use super::certificates::{AUTHORITY, Holder, Issuer, TRUST, entropy};
use super::files::{Files, files, write_folder};
use super::founding::{STATE, account_in};
use super::pods::{Observer, Pod};
use super::progress::Progress;
use super::settings::{Account, Node, Portal, Settings};
use crate::context::{Context, TlsContext};
use crate::install::folder::{CA, CERTIFICATE, CONTEXT, KEY, create_private};
use crate::install::init::{PURPOSE, REFRESH_USER, self_signed};
use crate::pki::requests::text_of;

pub(super) struct Controller<'a> {
    pub(super) api: &'a Api,
    pub(super) settings: &'a Settings,
    /// A folder in memory.
    pub(super) work: &'a Path,
    pub(super) issuer: Issuer<'a>,
    observer: Observer,
    client: Option<Client>,
    /// When every node was last found to be a member.
    pub(super) members_checked: Option<Instant>,
    /// The ids that the cluster would not give to a new node.
    pub(super) refused_ids: BTreeSet<u64>,
    /// The node that is being readmitted. Meanwhile it is not a member, so this must survive a restart.
    pub(super) readmitting: Option<u64>,
    /// When each node's last readmission began or ended.
    pub(super) readmitted: BTreeMap<u64, Instant>,
    /// The node whose pod was restarted last, until the restarts end.
    pub(super) restarted: Option<u64>,
}

impl<'a> Controller<'a> {
    pub(super) fn new(api: &'a Api, settings: &'a Settings, work: &'a Path, readmitting: Option<u64>) -> Self {
        Self {
            api,
            settings,
            work,
            issuer: Issuer::new(api, settings, work),
            observer: Observer::default(),
            client: None,
            members_checked: None,
            refused_ids: BTreeSet::new(),
            readmitting,
            readmitted: BTreeMap::new(),
            restarted: None,
        }
    }

    /// Takes the next steps, and returns what matters most to an operator. One failing task does not stop the others.
    pub(super) async fn round(&mut self) -> Result<Progress, CliError> {
        let (api, settings, namespace) = (self.api, self.settings, &self.settings.namespace);
        if !settings.restoring.is_empty() {
            return self.prepare_restore().await;
        }
        let (pods, sets) = (api.node_pods(namespace).await?, api.stateful_sets(namespace).await?);
        let pods = self.observer.observe(&settings.nodes, &pods, &sets, Instant::now());
        let state = api.get(secret(namespace, STATE)).await?;
        let account = settings.account.clone().or(account_in(&state)?);
        let progress = match (&account, &settings.init) {
            (Some(account), _) => Progress::of(self.manage(account, &pods).await),
            (None, Some(flags)) => {
                let founding = Progress::of(Box::pin(self.found(flags, state, &pods)).await);
                let crash = pods.iter().find_map(|pod| pod.crash.as_ref());
                let crash = crash.map(|it| Progress::NeedsOperator(format!("node 1 does not start: {}", it.last_line)));
                // An upgrade may have corrected the image or the sizes of pods that could not start.
                let restarts = Progress::of(self.restart(None, &pods).await);
                return Ok(founding.max(restarts).max(crash.unwrap_or(Progress::Settled)));
            }
            (None, None) => Progress::of(self.allow_rejoining().await),
        };
        let client = self.client.clone();
        let progress = progress.max(Progress::of(self.heal(client.as_ref(), &pods).await));
        // A pod that serves is not restarted while the account cannot ask whether the groups can take that.
        if account.is_some() && client.is_none() && !pods.iter().any(Pod::is_down_and_outdated) {
            return Ok(progress);
        }
        Ok(progress.max(Progress::of(self.restart(client.as_ref(), &pods).await)))
    }

    async fn require_ca(&mut self) -> Result<(), CliError> {
        match self.issuer.sync().await? {
            true => Ok(()),
            false => Err(CliError::Failed(format!(
                "the secret `{AUTHORITY}` is missing, so no certificate is renewed; create it from the CA's folder"
            ))),
        }
    }

    /// Keeps the certificates current, and adds new nodes.
    async fn manage(&mut self, account: &Account, pods: &[Pod]) -> Result<Progress, CliError> {
        let settings = self.settings;
        self.require_ca().await?;
        let done = |outcome: Result<(), CliError>| Progress::of(outcome.map(|()| Progress::Settled));
        let mut progress = done(self.issuer.publish_trust(self.api, settings).await);
        let trust = self.api.get(config_map(&settings.namespace, TRUST)).await?.files;
        for node in &settings.nodes {
            if self.api.get(secret(&settings.namespace, &node.name())).await?.exists() {
                progress = progress.max(done(self.keep_node(node).await));
            } else {
                self.members_checked = None;
            }
        }
        if let Some(portal) = &settings.portal {
            progress = progress.max(done(self.keep_portal(portal).await));
        }
        if let Some(gateway) = &settings.gateway {
            let name = secret(&gateway.namespace, "gateway");
            progress = progress.max(done(self.keep_pair(name, &portal_holder("gateway")?, Files::new()).await));
        }
        if let Some(refresh) = &settings.refresh {
            progress = progress.max(done(self.keep_refresh(&refresh.namespace, account, &trust).await));
        }
        let client = self.log_on(account, &trust).await?;
        Ok(progress.max(Progress::of(self.keep_members(&client, pods).await)))
    }

    /// Issues the certificates of restored nodes. They are members already, by their restore plan.
    async fn prepare_restore(&mut self) -> Result<Progress, CliError> {
        let settings = self.settings;
        self.require_ca().await?;
        self.issuer.publish_trust(self.api, settings).await?;
        for node in settings.nodes.iter().filter(|node| settings.restoring.contains(&node.id)) {
            self.keep_node_certificate(node, Files::new()).await?;
        }
        Ok(Progress::Maintaining("no node runs until the release is upgraded without `restore`".into()))
    }

    /// Without an account, the controller can still prepare the nodes for `cluster readmit`.
    async fn allow_rejoining(&self) -> Result<Progress, CliError> {
        for node in &self.settings.nodes {
            self.allow_joining(node).await?;
        }
        Ok(Progress::Settled)
    }

    /// Lets a node with an empty volume contact the cluster. A former member is then refused until it is readmitted.
    pub(super) async fn allow_joining(&self, node: &Node) -> Result<(), CliError> {
        let variables = files([("PORTCULLIS_JOIN", &self.settings.service)]);
        self.api.put(config_map(&self.settings.namespace, &node.start()), variables).await
    }

    pub(super) async fn keep_node(&mut self, node: &Node) -> Result<(), CliError> {
        self.allow_joining(node).await?;
        self.keep_node_certificate(node, Files::new()).await
    }

    pub(super) async fn keep_node_certificate(&mut self, node: &Node, further: Files) -> Result<(), CliError> {
        let holder = Holder { bearer: Bearer::Node(NodeId(node.id)), stem: node.name(), hosts: node.hosts() };
        self.keep_pair(secret(&self.settings.namespace, &node.name()), &holder, further).await
    }

    /// Keeps a valid certificate in a TLS secret, and adds `further` files to it.
    async fn keep_pair(&mut self, name: Name, holder: &Holder, further: Files) -> Result<(), CliError> {
        let mut stored = self.api.get(name).await?;
        let mut wanted = stored.files.clone();
        wanted.extend(further);
        if let Some(identity) = self.issuer.replacement(holder, stored.text("tls.crt")).await? {
            wanted.extend(identity.pair());
        }
        self.api.save(&mut stored, wanted).await
    }

    async fn keep_portal(&mut self, Portal { namespace, public_url }: &Portal) -> Result<(), CliError> {
        let entropy = entropy()?;
        let cookie_key = to_hex(&[entropy.sixteen(), entropy.sixteen()].concat());
        self.api.provide(secret(namespace, "cookie-key"), files([("cookie.key", &cookie_key)])).await?;
        let mut https = self.api.get(secret(namespace, "https")).await?;
        if !https.exists() {
            let host =
                public_url.parse::<Uri>().ok().and_then(|url| Some(url.host()?.trim_matches(['[', ']']).to_string()));
            let host = host.ok_or_else(|| CliError::Usage(format!("portal.publicUrl: `{public_url}` is not a URL")))?;
            let dir = self.work.join("https");
            let (certificate, key) = (dir.join("tls.crt"), dir.join("tls.key"));
            write_folder(&dir, &Files::new())?;
            self_signed(&[host], &certificate, &key)?;
            self.api
                .save(&mut https, files([("tls.crt", &text_of(&certificate)?), ("tls.key", &text_of(&key)?)]))
                .await?;
        }
        self.keep_pair(secret(namespace, "portal"), &portal_holder("main")?, Files::new()).await
    }

    async fn keep_refresh(&mut self, namespace: &str, controller: &Account, trust: &Files) -> Result<(), CliError> {
        let mut stored = self.api.get(secret(namespace, "refresh")).await?;
        let account = Account { user: REFRESH_USER.into(), ..controller.clone() };
        let mut wanted = stored.files.clone();
        wanted.extend(trust.clone());
        wanted.insert(CONTEXT.into(), context(&account, vec![self.settings.service.clone()]).to_text()?);
        if let Some(identity) = self.issuer.replacement(&user_holder(REFRESH_USER)?, stored.text(CERTIFICATE)).await? {
            wanted.insert(CERTIFICATE.into(), identity.as_one_file());
        }
        self.api.save(&mut stored, wanted).await
    }

    /// The context file of the controller's account.
    pub(super) fn context(&self) -> PathBuf {
        self.work.join("account").join(CONTEXT)
    }

    /// The client of the controller's account. Its key exists only in this pod.
    async fn log_on(&mut self, account: &Account, trust: &Files) -> Result<Client, CliError> {
        let file = self.context();
        let (identity_file, ca_file) = (file.with_file_name(CERTIFICATE), file.with_file_name(CA));
        let present = read_text(&identity_file).unwrap_or_default();
        // The cluster renews only administrators' certificates, so one that is due is replaced like a missing one.
        let present = if self.issuer.is_due(&present) { "" } else { &present };
        let ca = trust.get(CA).map_or("", String::as_str);
        create_private(&self.work.join("account"))?;
        if let Some(identity) = self.issuer.replacement(&user_holder(&account.user)?, present).await? {
            replace_secret(&identity_file, identity.as_one_file().as_bytes())?;
            self.client = None;
        }
        if let Some(client) = self.client.clone().filter(|_| read_text(&ca_file).is_ok_and(|known| known == ca)) {
            return Ok(client);
        }
        replace_secret(&ca_file, ca.as_bytes())?;
        replace_secret(&file, context(account, self.settings.endpoints()).to_text()?.as_bytes())?;
        Ok(self.client.insert(Context::read(&file)?.client(&file)?).clone())
    }
}

fn portal_holder(name: &str) -> Result<Holder, CliError> {
    Ok(Holder { bearer: Bearer::Portal(UserId::new(name)?), stem: format!("portal-{name}"), hosts: Vec::new() })
}

fn user_holder(user: &str) -> Result<Holder, CliError> {
    Ok(Holder { bearer: Bearer::User(UserId::new(user)?), stem: format!("user-{user}"), hosts: Vec::new() })
}

/// The context of an account that no person uses, so the banner is acknowledged in advance.
fn context(Account { user, agency, port }: &Account, endpoints: Vec<String>) -> Context {
    Context {
        endpoints,
        user: user.clone(),
        agency: agency.clone(),
        port: port.clone(),
        purpose: PURPOSE.to_string(),
        tls: Some(TlsContext { ca: CA.into(), certificate: CERTIFICATE.into(), key: KEY.into() }),
        signing_key: None,
        acknowledges: Some(to_hex(&banner_digest())),
        identities: Vec::new(),
        audit_policy: None,
        deadline_ms: None,
        playground: None,
    }
}
