//! Finds the trust policy for an audit command.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use model::audit::trust::Trust;
use verify::policy::read;

use crate::context::{Context, Globals};

/// The policy at `named`, or else the one that the context names, if any.
pub fn chosen_policy(globals: &Globals, named: Option<&Path>) -> Result<Option<Trust>, CliError> {
    let path: Option<PathBuf> = match (named, &globals.context) {
        (Some(path), _) => Some(path.to_path_buf()),
        (None, Some(context)) if context.exists() => Context::read(context)?.audit_policy,
        (None, _) => None,
    };
    path.as_deref().map(read).transpose()
}
