//! The files of an administrator's replacement: the successor's folder, and the installation's default context.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::{read, read_text, write_atomically, write_secret};
use cli_base::output::note;
use cli_base::system::SystemEntropy;
use model::access::people::signing::key_name;
use model::access::proposal::fingerprint;
use model::access::team::CLOSED;
use model::audit::note::SignatureKind;
use model::base::ids::{ClusterId, UserId};

use super::consent::ASK;
use super::folder::{ADMINS, CA, CERTIFICATE, CONTEXT, INVITATION, KEY, SIGNING_KEY, create_private, is_folder_name};
use super::init::{Issuer, PURPOSE};
use super::parse;
use super::site::{self, Addresses, PORTAL_CERTIFICATE, Site};
use crate::context::{Context, TlsContext};
use crate::signing_key;

/// The file with the signing key's fingerprint, which the successor reads out to the approver.
const FINGERPRINT: &str = "fingerprint.txt";
/// In the folder of an administrator whose replacement was proposed: the successor's name.
const SUCCESSOR: &str = "successor";

/// A successor, and where their folder and certificate come from.
pub(crate) struct Order<'a> {
    pub(crate) cluster: ClusterId,
    pub(crate) user: &'a UserId,
    pub(crate) station: &'a str,
    pub(crate) link: Option<&'a str>,
    /// Where to create the successor's folder. If None, it is created in the installation's `admins` folder.
    pub(crate) out: Option<&'a Path>,
    /// A folder of certificates from an outside CA. If None, the installation's authority issues the certificate.
    pub(crate) certificates: Option<&'a Path>,
}

/// A successor's folder without its certificate. It is removed when dropped, unless it was completed.
pub(crate) struct NewFolder<'a> {
    dir: PathBuf,
    user: &'a UserId,
    issuer: Issuer<'a>,
    /// The public half of the signing key.
    pub(crate) key: [u8; 32],
    is_complete: bool,
}

impl<'a> NewFolder<'a> {
    /// `proposer` is the proposer's context, which is stored in `file`.
    pub(crate) fn create(
        order: &Order<'a>,
        proposer: Context,
        file: &Path,
        entropy: &'a SystemEntropy,
    ) -> Result<Self, CliError> {
        let user = order.user;
        let usual = site::installation(file).map(|folder| folder.admin(user.as_str()));
        let dir = order.out.map(Path::to_path_buf).or(usual);
        let dir = dir.ok_or_else(|| CliError::flag("--out", "is missing, and this is not an installation's folder"))?;
        if dir.symlink_metadata().is_ok() {
            let text = "exists and may hold somebody's only keys; name a new person, or another folder with --out";
            return Err(CliError::Failed(format!("{} {text}", dir.display())));
        }
        let issuer = Issuer::open(order.cluster, order.certificates, site::authority_dir(file), entropy)?;
        create_private(&dir)?;
        let mut folder = Self { dir: dir.clone(), user, issuer, key: [0; 32], is_complete: false };

        let key =
            signing_key::open(&dir.join(SIGNING_KEY), &key_name(order.cluster, user), SignatureKind::Log, entropy)?;
        folder.key = key.verifier().bytes();
        write_atomically(&dir.join(FINGERPRINT), format!("{}\n", fingerprint(&folder.key)).as_bytes())?;
        if let Some(link) = order.link {
            write_secret(&dir.join(INVITATION), format!("{link}\n"))?;
        }
        let context = Context {
            user: user.to_string(),
            port: order.station.to_string(),
            purpose: PURPOSE.to_string(),
            tls: Some(TlsContext { ca: CA.into(), certificate: CERTIFICATE.into(), key: KEY.into() }),
            signing_key: Some(SIGNING_KEY.into()),
            acknowledges: Some(ASK.to_string()),
            identities: Vec::new(),
            audit_policy: None,
            playground: None,
            ..proposer
        };
        write_atomically(&dir.join(CONTEXT), context.to_text()?.as_bytes())?;
        let Site { portal, portal_certificate, .. } = Site::of(file);
        if let Some(certificate) = portal_certificate.and_then(|path| read(path).ok()) {
            write_atomically(&dir.join(PORTAL_CERTIFICATE), &certificate)?;
        }
        Addresses { portal }.write(&dir.join(CONTEXT))?;
        Ok(folder)
    }

    /// Adds the certificate, and returns the folder. Call it only once the cluster has accepted the user name as
    /// unused: if an account had that name, the certificate would let its holder log on to that account.
    pub(crate) fn complete(mut self) -> Result<PathBuf, CliError> {
        self.issuer.provide_person(self.user.as_str(), &self.dir)?;
        self.is_complete = true;
        Ok(self.dir.clone())
    }
}

impl Drop for NewFolder<'_> {
    fn drop(&mut self) {
        if !self.is_complete {
            // The next run reports whatever is left.
            let _ = std::fs::remove_dir_all(&self.dir);
        }
    }
}

/// Notes the successor in the leaving administrator's folder, if that is still in the installation of this context.
pub(crate) fn expect_successor(context: &Path, leaving: &str, successor: &str) -> Result<(), CliError> {
    let dir = site::installation(context).filter(|_| is_folder_name(leaving)).map(|folder| folder.admin(leaving));
    match dir.filter(|dir| dir.is_dir()) {
        Some(dir) => write_atomically(&dir.join(SUCCESSOR), format!("{successor}\n").as_bytes()),
        None => Ok(()),
    }
}

/// Makes the successor's context the installation's default, if the default is that of the leaving administrator.
pub(crate) fn transfer_default(context: &Path, leaving: &str, successor: &str) {
    let Some(file) = site::installation(context).map(|folder| folder.config()) else { return };
    let of = |user: &str| Path::new(ADMINS).join(user).join(CONTEXT);
    let text =
        read_text(&file).ok().filter(|text| parse::context(text) == Some(of(leaving)) && is_folder_name(successor));
    let Some(changed) = text.and_then(|text| parse::with_context(&text, &of(successor))) else { return };
    match write_atomically(&file, changed.as_bytes()) {
        Ok(()) => {
            note(format!("{leaving} was replaced, so commands in this installation's folder now act as {successor}"))
        }
        Err(error) => note(format!("warning: {error}; set its `context` to {}", of(successor).display())),
    }
}

/// If a command failed because the context's account is closed, makes its recorded successor the installation's
/// default. This covers a replacement that was approved on another machine.
pub(crate) fn follow_if_closed(context: &Path, error: &CliError) {
    if !error.to_string().contains(CLOSED) {
        return;
    }
    if let Ok(successor) = read_text(context.with_file_name(SUCCESSOR))
        && let Ok(own) = Context::read(context)
    {
        transfer_default(context, &own.user, successor.trim());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_leaving_administrators_default_changes_and_the_rest_of_the_file_stays() {
        let dir = tempfile::tempdir().expect("a directory");
        let (file, context) = (dir.path().join("portcullis.toml"), dir.path().join("admins/ann/context.json"));
        let text =
            |user: &str| format!("# Ours.\ncontext = \"admins/{user}/context.json\" # first\n\n[node]\nzone = 'ann'\n");
        create_private(&dir.path().join("admins/ann")).expect("creates");
        let own = r#"{"endpoints":[],"user":"ann","agency":"CBP","port":"2404","purpose":"x"}"#;
        std::fs::write(&context, own).expect("writes");
        std::fs::write(&file, text("ann")).expect("writes");
        expect_successor(&context, "ann", "cy").expect("writes");

        transfer_default(&context, "bob", "cy");
        transfer_default(&context, "ann", "../cy");
        follow_if_closed(&context, &CliError::Failed("the account is suspended".into()));
        assert_eq!(read_text(&file).expect("reads"), text("ann"));
        follow_if_closed(&context, &CliError::Failed(format!("R23 SUSPEND: {CLOSED}")));
        assert_eq!(read_text(&file).expect("reads"), text("cy"));
    }
}
