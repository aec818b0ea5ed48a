//! Turns a token and an empty folder into the folder of a new node. The key is written first and `portcullis.toml` last,
//! so a join that is interrupted can be repeated, and only from this folder.

use std::fs::File;
use std::path::Path;

use cli_base::error::CliError;
use cli_base::files::replace_secret;
use cli_base::output::note;
use rcgen::KeyPair;
use serde::Serialize;

use super::services::{Installer, Keys};
use super::split_address;
use super::token::Token;
use super::wire::{self, Answer, Joined, Request};
use crate::install::config::{Config, Kind, Section, absolute};
use crate::install::first_start::FirstStart;
use crate::install::folder::{Folder, create_private};
use crate::install::keys::RENEW_FROM;
use crate::install::ports::Ports;
use crate::install::sections::{self, OWN_BACKUP};
use crate::pki::requests::{new_key, request_for, text_of};

/// The node's key, while the join is unfinished.
const PENDING_KEY: &str = "unfinished-join.key";
const OWN_SPOOLS: [&str; 2] = ["node/spool-1", "node/spool-2"];
/// The most cluster members that are tried as the contact for the first start. Each one that is down costs 10 s.
const CONTACTS_MAX: usize = 5;
const REPEAT: &str = "The token may be spent. Run the same command again in this folder: it alone can finish the join.";

/// What the joiner chooses itself.
pub(crate) struct Choices {
    /// A backup location that overrides the one inherited from the cluster.
    pub(crate) backup_place: Option<String>,
    /// The spool directories, in which a port's node stores events while offline: either none or two.
    pub(crate) spools: Vec<String>,
    /// The only API port to offer to the cluster. If None, the first port of every free block is offered.
    pub(crate) api_port: Option<u16>,
}

/// The new node.
#[derive(Serialize)]
pub(crate) struct NewNode {
    pub(crate) node: u64,
    pub(crate) address: String,
    pub(crate) port: Option<String>,
    /// The sections of its `portcullis.toml`.
    pub(crate) sections: Vec<&'static str>,
    /// The address of its portal.
    pub(crate) portal: Option<String>,
}

/// An unfinished join: the credentials exist, but the node has not run and `portcullis.toml` is not written.
pub(crate) struct Draft {
    pub(crate) node: NewNode,
    pub(crate) config: Config,
    members: Vec<String>,
    _lock: File,
}

pub(crate) async fn run(dir: &Path, token: &Token, choices: &Choices) -> Result<NewNode, CliError> {
    let draft = Draft::fetch(dir, token, choices).await?;
    start_once(&draft.config, &draft.members).await.inspect_err(|_| note(REPEAT))?;
    draft.finish()
}

impl Draft {
    /// Redeems the single-use token at the authority, and writes the new node's credentials into the folder.
    pub(crate) async fn fetch(dir: &Path, token: &Token, choices: &Choices) -> Result<Self, CliError> {
        create_private(dir)?;
        let folder = Folder(absolute(dir)?);
        let (lock, key_file) = (folder.lock()?, folder.0.join(PENDING_KEY));
        let exists = |path: &Path| path.symlink_metadata().is_ok();
        let is_repeat = exists(&key_file);
        let parts = [Kind::Node, Kind::Authority, Kind::Portal, Kind::Refresh].map(|kind| folder.of(kind));
        let mut occupied = std::iter::once(folder.config()).chain(parts.into_iter().filter(|_| !is_repeat));
        if let Some(path) = occupied.find(|path| exists(path)) {
            let text = format!("{} exists, and is never overwritten; join in an empty folder", path.display());
            return Err(CliError::Failed(text));
        }
        let (host, _) = split_address(&token.authority).ok_or_else(wire::unexpected)?;
        let free_ports = match choices.api_port {
            Some(port) => vec![port],
            None => Ports::free(host)?.iter().map(|ports| ports.api).collect(),
        };
        if !is_repeat {
            replace_secret(&key_file, new_key()?.serialize_pem().as_bytes())?;
        }
        let key = KeyPair::from_pem(&text_of(&key_file)?);
        let key = key.map_err(|error| CliError::Failed(format!("{}: {error}", key_file.display())))?;
        let keys = Keys::new()?;
        let services = Some(keys.requests()?);
        let request = Request::Join { secret: token.secret, request: request_for(&key)?, free_ports, services };
        let outcome = match wire::ask(&token.authority, &[token.ca_sha256], None, &request).await {
            Ok(Answer::Joined(joined)) => install(&folder, token, &joined, &key, &keys, choices).map(|config| {
                let Joined { node, address, port, members, .. } = *joined;
                let node = NewNode {
                    node,
                    address,
                    port: Some(port).filter(|port| !port.is_empty()),
                    sections: config.sections.iter().map(|section| section.kind.name()).collect(),
                    portal: config.section(Kind::Portal).and_then(sections::url),
                };
                Self { node, config, members, _lock: lock }
            }),
            Ok(_) => Err(wire::unexpected()),
            Err(error) => Err(error),
        };
        match &outcome {
            Err(error) if !wire::is_refusal(error) => note(REPEAT),
            // Remove the key only if this run created it: an existing one may belong to an earlier token.
            Err(_) if !is_repeat => {
                std::fs::remove_file(&key_file).map_err(|error| CliError::path(&key_file, error))?
            }
            _ => {}
        }
        outcome
    }

    /// Writes `portcullis.toml`, which completes the join.
    pub(crate) fn finish(self) -> Result<NewNode, CliError> {
        self.config.create().inspect_err(|_| note(REPEAT))?;
        let key_file = self.config.dir.join(PENDING_KEY);
        std::fs::remove_file(&key_file).map_err(|error| CliError::path(&key_file, error))?;
        Ok(self.node)
    }
}

/// Writes the credentials, and returns the configuration that names them.
fn install(
    folder: &Folder,
    token: &Token,
    joined: &Joined,
    key: &KeyPair,
    keys: &Keys,
    choices: &Choices,
) -> Result<Config, CliError> {
    let installer = Installer::new(folder, joined)?;
    let dir = installer.credentials(Kind::Node, &joined.certificate, key)?;
    let (host, port) = split_address(&joined.address).ok_or_else(wire::unexpected)?;
    let mut node =
        sections::node(joined.node, host, &Ports::starting_at(port)).with(RENEW_FROM, token.authority.as_str());
    add_places(folder, joined, choices, &mut node)?;
    joined.inherited.apply(&dir, &mut node)?;
    for (key, label) in [("region", &joined.region), ("zone", &joined.zone), ("port-code", &joined.port)] {
        if !label.is_empty() {
            node.set(key, label.as_str());
        }
    }
    let mut all = vec![node];
    all.extend(installer.services(keys, &token.authority)?);
    Ok(Config { dir: folder.0.clone(), context: None, sections: all })
}

/// Gives a core node its backup location, and a node at a port of entry its spool directories.
fn add_places(folder: &Folder, joined: &Joined, choices: &Choices, node: &mut Section) -> Result<(), CliError> {
    let is_port = !joined.port.is_empty();
    match choices.backup_place.as_ref().or(joined.inherited.backup_place.as_ref().filter(|_| !is_port)) {
        Some(shared) => node.set("backup-dir", sections::backup_place(shared, joined.node)?),
        None if is_port => node.remove("backup-dir"),
        None => create_private(&folder.0.join(OWN_BACKUP))?,
    }
    let mut spools = choices.spools.iter().map(|dir| sections::place(dir)).collect::<Result<Vec<String>, _>>()?;
    if is_port && spools.is_empty() {
        note(
            "note: both spools are in this folder. On two devices (--spool-dir), offline events survive a failed disk.",
        );
        spools = OWN_SPOOLS.map(String::from).to_vec();
    }
    if !spools.is_empty() {
        spools.iter().try_for_each(|dir| create_private(&folder.0.join(dir)))?;
        node.set("spool-dir", spools);
    }
    Ok(())
}

/// Runs the node once so that it stores its identity, after which `portcullis.toml` needs no `join` key. For this run
/// it listens on an address that the cluster does not know: a node that is about to stop must not become a voter.
async fn start_once(config: &Config, members: &[String]) -> Result<(), CliError> {
    let mut failure = wire::unexpected();
    for member in members.iter().take(CONTACTS_MAX) {
        match FirstStart::begin(config, &[format!("--join={member}"), "--bind=127.0.0.1:0".to_string()]).await {
            Ok(node) => return node.stop().await,
            Err(error @ CliError::Usage(_)) => return Err(error),
            Err(error) => failure = error,
        }
    }
    Err(failure)
}
