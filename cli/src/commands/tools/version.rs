//! `version`: the same as `--version`, also as JSON.

use clap::CommandFactory;
use cli_base::error::CliError;
use serde_json::json;

use crate::args::Cli;
use crate::context::Globals;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Print this program's version; `cluster upgrade status` shows those of the nodes.
    #[command(after_help = r#"JSON: {"version","build"|null}"#)]
    Version,
}

pub(crate) async fn run(globals: &Globals, Command::Version: Command) -> Result<(), CliError> {
    let version = json!({ "version": env!("CARGO_PKG_VERSION"), "build": option_env!("PORTCULLIS_BUILD") });
    globals.output.show(&version, |_| Cli::command().render_version())
}
