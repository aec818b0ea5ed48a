//! The folders `install-N`, which `init` and `join` fill for a playground's nodes.
//!
//! A playground's nodes share one root key file and one CA directory, at paths that scripts rely on. So the credentials
//! of a new folder are moved to those paths, and its `portcullis.toml` is changed to point to them.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::{replace_secret, write_atomically};
use zeroize::Zeroizing;

use super::layout::{Dir, Layout, NodeLayout, local};
use crate::install::config::{Config, Kind, Section};
use crate::install::folder::{CA, CERTIFICATE, Folder, REVOKED, ROOT_KEY};
use crate::install::init::founding_flags;
use crate::install::keys::RENEW_FROM;
use crate::install::sections::OWN_BACKUP;
use crate::pki::requests::text_of;

/// The node that `init` founds. Its folder also has the certificate authority and the administrators' credentials.
pub(super) const FIRST: u64 = 1;

pub(super) fn folder(dir: &Dir, id: u64) -> Folder {
    Folder(dir.0.join(format!("install-{id}")))
}

/// None for a node that neither `init` nor `join` has set up.
pub(super) fn config(dir: &Dir, id: u64) -> Result<Option<Config>, CliError> {
    let file = folder(dir, id).config();
    file.exists().then(|| Config::read(&file)).transpose()
}

/// Tells whether a port belongs to a node, a witness or the authority, which may not be listening now.
pub(super) fn reserved(dir: &Dir, layout: &Layout) -> Result<impl Fn(u16) -> bool + use<>, CliError> {
    let authority = config(dir, FIRST)?.and_then(|config| config.section(Kind::Authority)?.text("listen"));
    let nodes = layout.nodes.iter().flat_map(|node| [&node.grpc, &node.http]);
    let taken = Vec::from_iter(nodes.chain(&layout.witnesses).cloned().chain(authority));
    Ok(move |port: u16| taken.contains(&local(port)))
}

/// Moves the credentials of a new folder to the playground's shared paths, and points its configuration to them.
pub(super) fn adopt(dir: &Dir, layout: &Layout, node: &NodeLayout, config: &mut Config) -> Result<(), CliError> {
    let node_dir = folder(dir, node.id).of(Kind::Node);
    let remove = |file: &Path| std::fs::remove_file(file).map_err(|error| CliError::path(file, error));
    for (name, shared) in [(ROOT_KEY, dir.key()), (CA, dir.pki().join(CA)), (REVOKED, dir.pki().join(REVOKED))] {
        let copy = node_dir.join(name);
        if Zeroizing::new(text_of(&copy)?) != Zeroizing::new(text_of(&shared)?) {
            return Err(CliError::Failed(format!("{} differs from {}", copy.display(), shared.display())));
        }
        remove(&copy)?;
    }
    let file = node_dir.join(CERTIFICATE);
    let identity = Zeroizing::new(text_of(&file)?);
    let key_at = identity.find("-----BEGIN PRIVATE KEY-----");
    let key_at = key_at.ok_or_else(|| CliError::Failed(format!("{}: holds no key", file.display())))?;
    let ((certificate, key), (certificate_file, key_file)) = (identity.split_at(key_at), pair(dir, node.id));
    replace_secret(&key_file, key.as_bytes())?;
    write_atomically(&certificate_file, certificate.as_bytes())?;
    remove(&file)?;
    // The backup folder is empty, and a port's node has none.
    let _ = std::fs::remove_dir(config.dir.join(OWN_BACKUP));

    // Relative, so that the directory can be moved or copied.
    let playground_dir = Dir(PathBuf::from(".."));
    for section in &mut config.sections {
        match section.kind {
            Kind::Node => {
                apply_layout(section, &playground_dir, layout, node);
                set_backups(section, layout.keeps_backups(dir, node.id).then(|| playground_dir.backups(node.id)));
            }
            Kind::Authority => section.set("dir", text(playground_dir.pki())),
            Kind::Portal | Kind::Gateway | Kind::Refresh | Kind::Mail => {}
        }
    }
    Ok(())
}

/// A node's command line from its folder, if it has one. It joins through `contact` if its data directory is empty;
/// without a contact it founds the cluster.
pub(super) fn arguments(
    dir: &Dir,
    layout: &Layout,
    node: &NodeLayout,
    contact: Option<&str>,
) -> Result<Option<Vec<String>>, CliError> {
    let Some(config) = config(dir, node.id)? else { return Ok(None) };
    let missing = || CliError::Failed(format!("{} has no [node]", folder(dir, node.id).config().display()));
    let mut section = config.section(Kind::Node).cloned().ok_or_else(missing)?;
    // `playground.json` may have been edited.
    apply_layout(&mut section, dir, layout, node);
    set_backups(&mut section, layout.keeps_backups(dir, node.id).then(|| dir.backups(node.id)));
    let mut flags = Vec::from_iter(section.arguments(&config.dir).iter().map(|it| it.to_string_lossy().into_owned()));
    match contact {
        Some(address) => flags.push(format!("--join={address}")),
        None => {
            flags.extend(founding_flags(layout.cluster_id, &node.grpc, layout.records_groups, &dir.founding_digest()))
        }
    }
    flags.push("--exit-with-stdin".to_string());
    // Pass each flag and its value as two arguments, so that a script that wraps the node finds the node id in `$2`.
    Ok(Some(flags.iter().flat_map(|flag| flag.splitn(2, '=')).map(String::from).collect()))
}

/// Sets the keys that the playground's directory and `playground.json` decide.
fn apply_layout(section: &mut Section, dir: &Dir, layout: &Layout, node: &NodeLayout) {
    let (certificate, key) = pair(dir, node.id);
    section.set("http", node.http.as_str());
    section.set("data-dir", text(dir.node(node.id)));
    section.set("key-file", text(dir.key()));
    section.set("tls-certificate", text(certificate));
    section.set("tls-key", text(key));
    section.set("tls-ca", text(dir.pki().join(CA)));
    section.set("tls-crl", vec![text(dir.pki().join(REVOKED))]);
    section.set("rate-factor", u64::from(layout.rate_factor));
    // No renewal process is needed: each start of the playground replaces the certificates that have expired.
    section.remove(RENEW_FROM);
    if node.site.port.is_some() {
        section.set("spool-dir", spools(dir, node.id));
    }
}

fn set_backups(section: &mut Section, backup_dir: Option<PathBuf>) {
    if let Some(backup_dir) = backup_dir {
        section.set("backup-dir", text(backup_dir));
        section.set("backup-log-seconds", 1_u64);
    } else {
        section.remove("backup-dir");
        section.remove("backup-log-seconds");
    }
}

pub(super) fn spools(dir: &Dir, id: u64) -> Vec<String> {
    dir.spools(id).map(text).into()
}

/// A node's certificate and key.
fn pair(dir: &Dir, id: u64) -> (PathBuf, PathBuf) {
    (dir.pki().join(format!("node-{id}.pem")), dir.pki().join(format!("node-{id}.key")))
}

fn text(path: PathBuf) -> String {
    path.display().to_string()
}
