//! `completion`: the completion script of a shell.

use clap_complete::Shell;
use cli_base::error::CliError;

use crate::context::Globals;

/// Flags of `completion`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Example:\n  portcullis tool completion bash > /etc/bash_completion.d/portcullis")]
pub struct Args {
    /// The shell.
    #[arg(value_enum)]
    pub shell: Shell,
}

/// Prints the script.
pub fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut crate::command_line::for_completion(), "portcullis", &mut script);
    globals.output.bytes(&script)
}
