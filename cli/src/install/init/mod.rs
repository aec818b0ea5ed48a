//! Creates an installation: credentials, `portcullis.toml`, and a cluster of one node with its first accounts.
//!
//! `portcullis.toml` has a provisional name until everything else is done. That name shows that an unfinished `init`
//! created the folder's content, so a repeated run may remove it. No other content is ever removed.

mod credentials;
mod found;
mod options;
mod plan;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::write_atomically;
use cli_base::system::{SystemClock, SystemEntropy};
use client::Client;
use model::base::ids::ClusterId;
use model::base::time::Clock;
use serde::Serialize;

pub(super) use credentials::Issuer;
pub(crate) use credentials::{PURPOSE, self_signed};
pub(crate) use found::{change_by_both, client_of, enact, founding_flags, set_profile};
pub(crate) use options::{Administrator, CONTROLLER_USER, Options, REFRESH_USER};

use super::config::{Config, Kind, absolute};
use super::folder::{ADMINS, Folder, create_private};
use super::sections;
use credentials::CreatedCredentials;
use plan::Plan;

const UNFINISHED: &str = "portcullis.toml.unfinished";

/// A new installation.
#[derive(Debug, Serialize)]
pub(crate) struct Founded {
    pub(crate) config: PathBuf,
    pub(crate) cluster_id: ClusterId,
    pub(crate) node: String,
    pub(crate) portal: Option<String>,
    /// The SHA-256 of the portal's self-signed certificate, if it has one.
    pub(crate) portal_sha256: Option<String>,
    pub(crate) root_key: PathBuf,
    pub(crate) backups: Option<PathBuf>,
    /// Whether nodes can join with a token.
    pub(crate) authority: bool,
    /// Whether it has the screening profile.
    pub(crate) screening: bool,
    pub(crate) small_team: bool,
    pub(crate) controls: bool,
    pub(crate) administrators: Vec<Person>,
    /// The other initial accounts, besides the administrators.
    pub(crate) founders: Vec<Person>,
}

/// A founder's files and sign-in link.
#[derive(Debug, Serialize)]
pub(crate) struct Person {
    pub(crate) user: String,
    pub(crate) context: PathBuf,
    pub(crate) signing_key: PathBuf,
    pub(crate) link: Option<String>,
}

/// An unfinished installation: its credentials exist, but its node has not run and `portcullis.toml` is not written.
pub(crate) struct Draft {
    plan: Plan,
    created: CreatedCredentials,
    entropy: SystemEntropy,
}

impl Draft {
    /// Creates the credentials in a new folder, for a caller that then runs the node itself.
    pub(crate) async fn new(options: &Options) -> Result<Self, CliError> {
        check(options)?;
        Self::of(Plan::new(options, Folder(absolute(&options.dir)?))?).await
    }

    /// Takes up a draft whose folder exists.
    pub(crate) fn resume(options: &Options, cluster: ClusterId) -> Result<Self, CliError> {
        let plan = Plan::new(options, Folder(absolute(&options.dir)?))?;
        let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
        Ok(Self { plan, created: CreatedCredentials { cluster, portal_sha256: None }, entropy })
    }

    async fn of(plan: Plan) -> Result<Self, CliError> {
        let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
        let created = credentials::create(&plan, &entropy).await?;
        for key in ["backup-dir", "archive", "archive-copy"] {
            if let Some(dir) = plan.config.path(Kind::Node, key).filter(|place| place.is_absolute()) {
                create_private(&dir)?;
            }
        }
        Ok(Self { plan, created, entropy })
    }

    pub(crate) fn cluster(&self) -> ClusterId {
        self.created.cluster
    }

    pub(crate) fn config(&self) -> &Config {
        &self.plan.config
    }

    /// Founds the cluster, whose node was started with [`founding_flags`] for this secret and is ready. Returns the
    /// administrators, then the further founders.
    pub(crate) async fn found(&self, secret: &str) -> Result<Vec<Person>, CliError> {
        found::set_up(&self.plan, self.cluster(), secret, &self.entropy).await
    }

    /// A client of an administrator or a further founder.
    pub(crate) fn client(&self, user: &str) -> Result<Client, CliError> {
        found::client_of(&self.plan.folder.admin(user))
    }
}

/// Fails if the options are wrong or the folder is already in use. It changes nothing.
pub(crate) fn check(options: &Options) -> Result<(), CliError> {
    options.check(SystemClock.now())?;
    refuse_if_occupied(&Folder(absolute(&options.dir)?))
}

pub(crate) async fn init(options: &Options) -> Result<Founded, CliError> {
    options.check(SystemClock.now())?;
    let folder = Folder(absolute(&options.dir)?);
    std::fs::create_dir_all(&folder.0).map_err(|error| CliError::path(&folder.0, error))?;
    let _lock = folder.lock()?;
    refuse_if_occupied(&folder)?;
    clear(&folder)?;
    let plan = Plan::new(options, folder.clone())?;
    let data = plan.path(Kind::Node, "data-dir");
    if std::fs::read_dir(&data).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(CliError::Failed(format!("{} is not empty, and is never overwritten", data.display())));
    }
    let unfinished = folder.0.join(UNFINISHED);
    write_atomically(&unfinished, plan.config.to_text().as_bytes())?;
    match create(plan).await {
        Ok(founded) => {
            let rename = || {
                std::fs::rename(&unfinished, folder.config())?;
                std::fs::File::open(&folder.0)?.sync_all()
            };
            rename().map_err(|error| CliError::path(&folder.config(), error))?;
            Ok(founded)
        }
        Err(error) => {
            // The data directory was empty before this run. Whatever cannot be removed now is reported by the next run.
            let _ = empty(&data);
            let _ = clear(&folder);
            Err(error)
        }
    }
}

async fn create(plan: Plan) -> Result<Founded, CliError> {
    let draft = Draft::of(plan).await?;
    let mut administrators = found::cluster(&draft).await?;
    let Draft { plan, created, .. } = draft;
    let Plan { options, config, .. } = &plan;
    let founders = administrators.split_off(options.administrators.len());
    Ok(Founded {
        config: plan.folder.config(),
        cluster_id: created.cluster,
        node: plan.node.clone(),
        portal: config.section(Kind::Portal).and_then(sections::url),
        portal_sha256: created.portal_sha256,
        root_key: plan.path(Kind::Node, "key-file"),
        backups: config.path(Kind::Node, "backup-dir"),
        authority: config.section(Kind::Authority).is_some(),
        screening: options.is_screening(),
        small_team: plan.small_team(),
        controls: options.controls,
        administrators,
        founders,
    })
}

/// The folders that `init` fills.
fn parts(folder: &Folder) -> Vec<PathBuf> {
    Kind::ALL.into_iter().map(|kind| folder.of(kind)).chain([folder.0.join(ADMINS)]).collect()
}

fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

fn refuse_if_occupied(folder: &Folder) -> Result<(), CliError> {
    if exists(&folder.config()) {
        let text = "exists, so this folder is initialised already and nothing was changed; `portcullis serve` runs it";
        return Err(CliError::Failed(format!("{} {text}", folder.config().display())));
    }
    match parts(folder).into_iter().find(|part| exists(part)).filter(|_| !exists(&folder.0.join(UNFINISHED))) {
        Some(part) => {
            Err(CliError::Failed(format!("{} exists, so nothing was changed; use an empty folder", part.display())))
        }
        None => Ok(()),
    }
}

/// Removes what an unfinished run has left.
fn clear(folder: &Folder) -> Result<(), CliError> {
    let unfinished = folder.0.join(UNFINISHED);
    if !exists(&unfinished) {
        return Ok(());
    }
    for part in parts(folder) {
        match std::fs::remove_dir_all(&part) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(CliError::path(&part, error)),
            _ => {}
        }
    }
    std::fs::remove_file(&unfinished).map_err(|error| CliError::path(&unfinished, error))
}

/// Deletes a folder's content but keeps the folder itself, which may be a mount point.
fn empty(dir: &Path) -> std::io::Result<()> {
    for entry in std::fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            std::fs::remove_dir_all(entry.path())?;
        } else {
            std::fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}
