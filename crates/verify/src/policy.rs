//! Trust policies (C2SP tlog-policy), which say whose signatures a checkpoint needs.

use std::path::Path;

use cli_base::error::CliError;
use model::audit::note::Note;
use model::audit::trust::{Believed, Trust};

/// Reads a policy file.
pub fn read(path: &Path) -> Result<Trust, CliError> {
    let text = cli_base::files::read_text(path).map_err(|error| CliError::path(path, error))?;
    Trust::parse(&text).map_err(|error| CliError::flag("--policy", format!("{}: {error}", path.display())))
}

/// Checks a checkpoint's signatures against a policy.
pub fn check(trust: &Trust, note: &Note) -> Result<Believed, CliError> {
    trust.check(note).map_err(|error| CliError::Verification(error.to_string()))
}
