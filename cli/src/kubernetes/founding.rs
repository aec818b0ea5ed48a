//! Founds the cluster as `init` does, with the first node in its own pod. Until that is done, the secret `controller`
//! holds the unfinished installation; afterwards it holds only the controller's account.

use std::path::Path;
use std::time::Duration;

use cli_base::error::CliError;
use cli_base::files::replace_secret;
use cli_base::output::{json, note};
use cli_base::system::SystemClock;
use model::access::function::Function;
use model::access::people::Ceremony;
use model::access::team::BuiltInRole;
use model::base::ids::{ClusterId, to_hex};
use model::base::time::{Clock, Entropy};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::api::{Object, config_map, secret};
use super::certificates::{AUTHORITY, TRUST, entropy};
use super::controller::Controller;
use super::files::{Files, files, read_folder, subfolder, write_folder};
use super::pods::Pod;
use super::progress::Progress;
use super::settings::{API_PORT, Account, Settings};
use crate::context::Context;
use crate::founding::Founder;
use crate::install::command::options_from;
use crate::install::config::{Kind, Value};
use crate::install::folder::{ADMINS, CA, CERTIFICATE, CONTEXT, INVITATION, REVOKED, SIGNING_KEY};
use crate::install::init::{CONTROLLER_USER, Draft, Options, founding_flags};
use crate::install::ports::Ports;

pub(super) const STATE: &str = "controller";
const ACCOUNT: &str = "account.json";
const UNFINISHED: &str = "unfinished.json";
const ROOT_KEY: (&str, &str) = ("root-key", "cluster.key");
/// The folder of `init`, within that of the unfinished installation.
const INSTALLATION: &str = "installation";
const RETRY: Duration = Duration::from_secs(2);
const DIGEST: &str = "founding.digest";
/// Where a node's pod mounts its secret.
const NODE_SECRET: &str = "/secrets/node";
const START_AGAIN: &str =
    "The cluster holds no records yet: uninstall the release, delete its namespaces, and install it again";

#[derive(Serialize, Deserialize)]
struct Unfinished {
    cluster: ClusterId,
    /// The founding secret.
    secret: String,
    files: Files,
    stage: Stage,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Stage {
    Drafted,
    /// The first accounts are being created, which cannot be repeated. Holds the cause if that has failed.
    Founding(Option<String>),
    Founded,
}

/// The account of a controller that has founded its cluster.
pub(super) fn account_in(state: &Object) -> Result<Option<Account>, CliError> {
    parsed(state, ACCOUNT)
}

fn parsed<T: DeserializeOwned>(state: &Object, file: &str) -> Result<Option<T>, CliError> {
    // The parser's own message could quote a key.
    let damaged = |_| CliError::Failed(format!("{file} in the secret `{STATE}` is damaged"));
    state.files.get(file).map(|text| serde_json::from_str(text).map_err(damaged)).transpose()
}

/// The options of `init`, for a folder of the controller.
fn options(settings: &Settings, flags: &[String], dir: &Path) -> Result<Options, CliError> {
    let Some(first) = settings.cores().next().filter(|node| node.id == 1) else {
        return Err(CliError::Usage("nodes: a new cluster starts with the core node 1".into()));
    };
    let mut options = options_from(flags)?;
    let is_valid =
        |user: &str| user.chars().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || "-.".contains(it));
    if let Some(user) = people(&options).find(|user| !is_valid(user)) {
        return Err(CliError::Usage(format!("administrators: `{user}` must have only a-z, 0-9, `-` and `.`")));
    }
    options.founders.push(controller_account(&options));
    (options.dir, options.hosts) = (dir.join(INSTALLATION), first.hosts());
    (options.ports, options.certificates) = (Some(Ports::starting_at(API_PORT)), settings.certificates.clone());
    options.settings.push((Kind::Node, "key-file".into(), Value::from(dir.join(ROOT_KEY.1).display().to_string())));
    options.without.push(Kind::Gateway);
    match &settings.portal {
        Some(portal) => {
            options.settings.push((Kind::Portal, "public-url".into(), Value::from(portal.public_url.as_str())))
        }
        None => options.without.push(Kind::Portal),
    }
    Ok(options)
}

/// The people among the first accounts.
fn people(options: &Options) -> impl Iterator<Item = &str> {
    let founders = options.founders.iter().map(|it| it.user.as_str()).filter(|user| *user != CONTROLLER_USER);
    options.administrators.iter().map(|it| it.user.as_str()).chain(founders)
}

/// The account with which the controller adds and readmits nodes. It can read no record.
fn controller_account(options: &Options) -> Founder {
    let today = SystemClock.now().day().map(|day| day.to_string()).unwrap_or_default();
    Founder {
        user: CONTROLLER_USER.to_string(),
        name: "Kubernetes controller".to_string(),
        category: BuiltInRole::Operator.category().to_string(),
        functions: vec![Function::ClusterStatus, Function::ClusterAdministration],
        stations: options.stations.iter().take(1).cloned().collect(),
        datasets: BuiltInRole::Operator.datasets().iter().map(ToString::to_string).collect(),
        control_officer: options.administrators.first().map(|it| it.user.clone()).unwrap_or_default(),
        investigation: "bi".to_string(),
        investigation_completed: today.clone(),
        course_passed: today,
        ..Founder::default()
    }
}

impl Controller<'_> {
    /// Takes the next step of founding the cluster.
    pub(super) async fn found(
        &mut self,
        flags: &[String],
        mut state: Object,
        pods: &[Pod],
    ) -> Result<Progress, CliError> {
        let dir = self.work.join("founding");
        let options = options(self.settings, flags, &dir)?;
        let Some(mut unfinished) = parsed::<Unfinished>(&state, UNFINISHED)? else {
            let unfinished = self.draft(&options, &dir).await?;
            self.api.save(&mut state, files([(UNFINISHED, &json(&unfinished)?)])).await?;
            return Ok(Progress::Working("created the keys".into()));
        };
        match &unfinished.stage {
            Stage::Drafted => {
                self.start_founder(&options, &unfinished).await?;
                if !pods.iter().any(|pod| pod.node.id == 1 && pod.is_ready) {
                    return Ok(Progress::Working("waiting for the pod node-1-0 to be ready".into()));
                }
                write_folder(&dir, &unfinished.files)?;
                let draft = Draft::resume(&options, unfinished.cluster)?;
                // A pod can be ready before its name resolves.
                draft.client(CONTROLLER_USER)?.join_authority().await?;
                unfinished.stage = Stage::Founding(None);
                self.api.save(&mut state, files([(UNFINISHED, &json(&unfinished)?)])).await?;
                unfinished.stage = match Box::pin(draft.found(&unfinished.secret)).await {
                    Ok(_) => Stage::Founded,
                    Err(error) => Stage::Founding(Some(error.to_string())),
                };
                unfinished.files = handed_out(read_folder(&dir)?, &unfinished.files);
                // Only this process knows the outcome.
                let (name, outcome) =
                    (secret(&self.settings.namespace, STATE), files([(UNFINISHED, &json(&unfinished)?)]));
                while let Err(error) = self.api.put(name.clone(), outcome.clone()).await {
                    note(format!("warning: the first accounts are not recorded yet: {error}"));
                    tokio::time::sleep(RETRY).await;
                }
                Ok(Progress::Working("creating the first accounts".into()))
            }
            Stage::Founding(cause) => {
                let cause = cause.as_deref().unwrap_or("the controller was interrupted");
                Ok(Progress::NeedsOperator(format!("creating the first accounts failed: {cause}. {START_AGAIN}")))
            }
            Stage::Founded => {
                self.hand_over(&options, &unfinished.files).await?;
                let port = options.stations.first().cloned().unwrap_or_default();
                let account = Account { user: CONTROLLER_USER.into(), agency: options.agency.clone(), port };
                self.api.save(&mut state, files([(ACCOUNT, &json(&account)?)])).await?;
                write_folder(&dir, &Files::new())?;
                note(format!("founded the cluster {}", unfinished.cluster));
                Ok(Progress::Working("founded the cluster".into()))
            }
        }
    }

    /// Creates the keys, unless the namespace has traces of another cluster.
    async fn draft(&self, options: &Options, dir: &Path) -> Result<Unfinished, CliError> {
        let namespace = &self.settings.namespace;
        let nodes = self.settings.nodes.iter().map(|node| secret(namespace, &node.name()));
        for name in nodes.chain([secret(namespace, AUTHORITY), config_map(namespace, TRUST)]) {
            if self.api.get(name).await?.exists() {
                return Err(CliError::Failed(format!(
                    "the namespace {namespace} has the keys of a cluster but no secret `{STATE}`, so none is founded; \
                     to manage that cluster, set controller.account in place of administrators"
                )));
            }
        }
        self.api.check_clock().await?;
        write_folder(dir, &Files::new())?;
        let root_key = self.api.get(secret(namespace, ROOT_KEY.0)).await?;
        match root_key.files.get(ROOT_KEY.1) {
            Some(text) => replace_secret(&dir.join(ROOT_KEY.1), text.as_bytes())?,
            None if root_key.exists() => {
                return Err(CliError::Failed(format!("the secret `{}` has no file {}", ROOT_KEY.0, ROOT_KEY.1)));
            }
            None => {}
        }
        let (cluster, entropy) = (Box::pin(Draft::new(options)).await?.cluster(), entropy()?);
        let secret = to_hex(&[entropy.sixteen(), entropy.sixteen()].concat());
        Ok(Unfinished { cluster, secret, files: read_folder(dir)?, stage: Stage::Drafted })
    }

    /// Gives the first node its keys and the settings that found a cluster.
    async fn start_founder(&mut self, options: &Options, unfinished: &Unfinished) -> Result<(), CliError> {
        let (api, settings, namespace) = (self.api, self.settings, &self.settings.namespace);
        let root_key = unfinished.files.get(ROOT_KEY.1).map_or("", String::as_str);
        api.provide(secret(namespace, ROOT_KEY.0), files([(ROOT_KEY.1, root_key)])).await?;
        if settings.certificates.is_none() {
            let folder = subfolder(&unfinished.files, &format!("{INSTALLATION}/{}", Kind::Authority.name()));
            api.provide(secret(namespace, AUTHORITY), folder).await?;
        }
        self.issuer.sync().await?;
        self.issuer.publish_trust(api, settings).await?;
        let (first, digest) = (&settings.nodes[0], Path::new(NODE_SECRET).join(DIGEST));
        let flags = founding_flags(unfinished.cluster, &first.address(), options.records_groups, &digest);
        api.put(config_map(namespace, &first.start()), flags.iter().filter_map(|flag| variable(flag)).collect())
            .await?;
        let digest = to_hex(&Ceremony::signed(unfinished.secret.as_bytes()).digest);
        self.keep_node_certificate(first, files([(DIGEST, &digest)])).await
    }

    /// Stores each person's folder and sign-in link in secrets.
    async fn hand_over(&self, options: &Options, installed: &Files) -> Result<(), CliError> {
        let (namespace, mut links) = (&self.settings.namespace, Files::new());
        let site = format!("{CONTEXT}.site");
        for user in people(options) {
            let mut folder = subfolder(installed, &format!("{INSTALLATION}/{ADMINS}/{user}"));
            links.extend(folder.get(INVITATION).map(|link| (user.to_string(), link.clone())));
            folder.retain(|name, _| [CONTEXT, &site, CERTIFICATE, CA, REVOKED, SIGNING_KEY].contains(&name.as_str()));
            let context = serde_json::from_str::<Context>(folder.get(CONTEXT).map_or("", String::as_str));
            let context = context.map_err(|error| CliError::Failed(format!("the context of {user}: {error}")))?;
            let forwarded = Context { endpoints: vec![format!("localhost:{API_PORT}")], ..context };
            folder.insert(CONTEXT.into(), forwarded.to_text()?);
            self.api.put(secret(namespace, &format!("admin-{user}")), folder).await?;
        }
        self.api.put(secret(namespace, "sign-in"), links).await
    }
}

/// The drafted files and the sign-in links, without the sessions and receipts of the founding.
fn handed_out(mut all: Files, drafted: &Files) -> Files {
    all.retain(|name, _| drafted.contains_key(name) || name.ends_with(INVITATION));
    all
}

/// The environment variable that stands for a node's flag.
fn variable(flag: &str) -> Option<(String, String)> {
    let (name, value) = flag.strip_prefix("--")?.split_once('=')?;
    Some((format!("PORTCULLIS_{}", name.to_uppercase().replace('-', "_")), value.to_string()))
}
