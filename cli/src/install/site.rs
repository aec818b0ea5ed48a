//! Support for contexts that `init` wrote: how commands find them, and the portal and gateway addresses, for which a
//! context file has no fields.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::{read, read_json, read_text, write_atomically};
use cli_base::output::{json, note};
use cli_base::system::SystemClock;
use model::base::time::Clock;
use rustix::process::geteuid;
use serde::{Deserialize, Serialize};

use super::config::{Config, FILE, Kind};
use super::folder::{ADMINS, CERTIFICATE, CONTEXT, Folder};
use super::{parse, sections};
use crate::context::Globals;
use crate::pki::requests::near_expiry;

/// The nodes that a portal, gateway or authority has learned, in its folder.
pub(crate) const MEMBERS: &str = "members.json";

/// A copy of the portal's self-signed certificate, beside a context.
pub(super) const PORTAL_CERTIFICATE: &str = "portal.pem";

/// The content of `CONTEXT.site`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Addresses {
    pub(super) portal: Option<String>,
}

impl Addresses {
    pub(crate) fn write(&self, context: &Path) -> Result<(), CliError> {
        write_atomically(&beside(context, ".site"), (json(self)? + "\n").as_bytes())
    }
}

/// Where the parts of an installation are, as far as a context's folder tells.
#[derive(Debug, Default)]
pub(crate) struct Site {
    pub(crate) portal: Option<String>,
    /// The certificate to trust for the portal, besides the system's CAs, if it is self-signed.
    pub(crate) portal_certificate: Option<PathBuf>,
    pub(crate) gateway_url: Option<String>,
    pub(crate) gateway_secrets: Option<PathBuf>,
    pub(crate) gateway_folders: Option<PathBuf>,
}

impl Site {
    pub(crate) fn of(context: &Path) -> Self {
        let Addresses { portal } = read_json(&beside(context, ".site")).unwrap_or_default();
        let portal_certificate = Some(context.with_file_name(PORTAL_CERTIFICATE)).filter(|file| file.is_file());
        let Some(config) = folder_of(context).and_then(|folder| Config::read(&folder.config()).ok()) else {
            return Self { portal, portal_certificate, ..Self::default() };
        };
        Self {
            portal: config.section(Kind::Portal).and_then(sections::url).or(portal),
            portal_certificate,
            gateway_url: config.section(Kind::Gateway).and_then(sections::url),
            gateway_secrets: config.path(Kind::Gateway, "secrets"),
            gateway_folders: config.path(Kind::Gateway, "folder-root"),
        }
    }
}

fn beside(context: &Path, ending: &str) -> PathBuf {
    let mut file = context.as_os_str().to_owned();
    file.push(ending);
    file.into()
}

/// Whether `init` wrote a context. Its one endpoint is then a seed, from which it learns the other nodes.
pub(crate) fn is_installed(context: &Path) -> bool {
    beside(context, ".site").is_file()
}

/// The installation whose `admins` folder holds a context.
fn folder_of(context: &Path) -> Option<Folder> {
    let context = context.canonicalize().ok()?;
    let admins = context.parent()?.parent().filter(|dir| dir.ends_with(ADMINS))?;
    Some(Folder(admins.parent()?.to_path_buf())).filter(|folder| folder.config().is_file())
}

/// The installation of a context, or else that in the current folder.
pub(super) fn installation(context: &Path) -> Option<Folder> {
    folder_of(context)
        .or_else(|| std::env::current_dir().ok().map(Folder).filter(|folder| is_owned_by_user(&folder.config())))
}

/// The authority's folder in the installation of a context, or else in the current folder.
pub(crate) fn authority_dir(context: &Path) -> Option<PathBuf> {
    let mut files = folder_of(context).map(|folder| folder.config()).into_iter().chain([PathBuf::from(FILE)]);
    files.find_map(|file| Config::read(&file).ok()?.path(Kind::Authority, "dir"))
}

/// Warns if the certificate beside a context is about to expire. A person's certificate is not renewed automatically.
pub(crate) fn warn_of_expiry(context: &Path) {
    if let Some(expiry) = near_expiry(&context.with_file_name(CERTIFICATE), SystemClock.now()) {
        note(format!(
            "warning: {expiry}; `portcullis key pki renew` works until then, and afterwards only its CA can help"
        ));
    }
}

/// Whether this OS user owns the file. Another user's file could direct a password to that user's server.
fn is_owned_by_user(file: &Path) -> bool {
    file.metadata().is_ok_and(|it| it.is_file() && it.uid() == geteuid().as_raw())
}

/// If no context was given, uses the one in the current folder, which may be an installation's folder or an
/// administrator's own.
pub(crate) fn with_default_context(globals: Globals) -> Globals {
    if globals.context.is_some() {
        return globals;
    }
    let Ok(dir) = std::env::current_dir() else { return globals };
    let folder = Folder(dir);
    let named = globals.identity.as_ref().map(|user| folder.admin(user).join(CONTEXT));
    if is_owned_by_user(&folder.config()) && named.as_deref().is_some_and(is_owned_by_user) {
        return Globals { context: named, identity: None, ..globals };
    }
    let first = is_owned_by_user(&folder.config()).then(|| parse::context(&read_text(FILE).ok()?)).flatten();
    let handed_over = Some(folder.0.join(CONTEXT)).filter(|context| is_installed(context));
    let context = first.map(|path| folder.0.join(path)).or(handed_over).filter(|context| is_owned_by_user(context));
    Globals { context, ..globals }
}

/// The administrators whose contexts are in the same installation as this one.
pub(crate) fn administrators(context: &Path) -> BTreeSet<String> {
    let folders = folder_of(context).and_then(|folder| std::fs::read_dir(folder.0.join(ADMINS)).ok());
    let present = folders.into_iter().flatten().flatten().filter(|admin| admin.path().join(CONTEXT).is_file());
    present.map(|admin| admin.file_name().to_string_lossy().into_owned()).collect()
}

/// The installation that a file belongs to, if the file is in the folder of a section or of an administrator.
fn folder_above(file: &Path) -> Option<Folder> {
    let dir = std::path::absolute(file).ok()?.parent()?.canonicalize().ok()?;
    let above = dir.parent()?;
    let top = if above.ends_with(ADMINS) { above.parent()? } else { above };
    let folder = Folder(top.to_path_buf());
    let is_part = above.ends_with(ADMINS) || Kind::ALL.into_iter().any(|kind| folder.of(kind) == dir);
    (is_part && folder.config().is_file()).then_some(folder)
}

/// Replaces a list of learned nodes with the newest readable one in its installation. A client that has not run since the
/// cluster grew would otherwise know only the first node.
pub(crate) fn share_members(members_file: &Path, endpoints: &[String]) {
    let Some(folder) = folder_above(members_file) else { return };
    let admins = std::fs::read_dir(folder.0.join(ADMINS)).into_iter().flatten().flatten().map(|admin| admin.path());
    let lists = admins.chain([folder.of(Kind::Refresh)]).map(|dir| beside(&dir.join(CONTEXT), ".members"));
    let servers = [Kind::Portal, Kind::Gateway, Kind::Authority].map(|kind| folder.of(kind).join(MEMBERS));
    let seeds = serde_json::json!(BTreeSet::from_iter(endpoints));
    let dated = |file: PathBuf| {
        let bytes = file.is_file().then(|| read(&file))?.ok()?;
        let is_ours = serde_json::from_slice::<serde_json::Value>(&bytes).ok()?["seeds"] == seeds;
        is_ours.then_some((file.metadata().ok()?.modified().ok()?, bytes))
    };
    if let Some((_, newest)) = lists.chain(servers).filter_map(dated).max()
        && !read(members_file).is_ok_and(|known| known == newest)
    {
        // The list is only a cache, so a failed write is ignored.
        let _ = write_atomically(members_file, &newest);
    }
}
