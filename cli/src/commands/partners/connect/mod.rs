//! `partner add` and `partner test`: connect a partner from a template, and check the connection.

mod add;
mod check;
mod sample;
mod sample_file;
mod secrets;
mod template;

use cli_base::error::CliError;

use crate::context::Globals;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Propose a partner's agency, agreement, interface and key at once, from a template.
    #[command(after_help = add::HELP)]
    Add(Box<add::Args>),
    /// Send a harmless sample through a partner's connections, and say which step fails; or check a partner's file.
    #[command(after_help = check::HELP)]
    Test(Box<check::Args>),
}

pub(crate) async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Add(args) => add::run(globals, &args).await,
        Command::Test(args) => check::run(globals, &args).await,
    }
}
