//! The commands, by subject. Each file holds the flags of one command, what it does and what it prints.

pub mod accounts;
pub mod audit;
pub mod cases;
pub mod cluster;
pub mod partners;
pub mod records;
pub mod screening;
pub mod tools;
pub(crate) mod trust;

pub use crate::compat::command_paths::*;

use cli_base::error::CliError;
use cli_base::output::Output;

use crate::args::{Cli, Command};
use crate::command_line::{Action, AddedFlags, Invocation};
use crate::context::Globals;

/// Runs a command to its end.
pub async fn run(cli: Cli) -> Result<(), CliError> {
    let Cli { context, identity, output, command } = cli;
    run_released(Globals { context, identity, output: Output::new(output) }, command, AddedFlags::default()).await
}

/// As [`run`], including the flags and subcommands that [`Cli`] cannot hold.
#[doc(hidden)]
pub async fn run_invocation(Invocation { context, identity, output, action }: Invocation) -> Result<(), CliError> {
    crate::child::stop_with_parent();
    let globals =
        crate::install::site::with_default_context(Globals { context, identity, output: Output::new(output) });
    let result = match action {
        Action::Released(command, flags) => run_released(globals.clone(), *command, *flags).await,
        Action::Added(command) => command.run(globals.clone()).await,
    };
    if let (Some(context), Err(error)) = (&globals.context, &result) {
        crate::install::succession::follow_if_closed(context, error);
    }
    Box::pin(accounts::resets::announce(&globals)).await;
    result
}

async fn run_released(globals: Globals, command: Command, flags: AddedFlags) -> Result<(), CliError> {
    match command {
        Command::Playground(args) => tools::playground::run(&globals, args).await,
        Command::Gateway(args) => partners::gateway::run(&globals, *args).await,
        Command::Portal(args) => tools::portal::run(&globals, *args).await,
        Command::ApiKey(command) => accounts::api_key::run_with(&globals, command, flags.source_ids).await,
        Command::Interface(command) => partners::interface::run(&globals, command).await,
        Command::Import(args) => records::import::run(&globals, args).await,
        Command::Source(args) => records::source::run(&globals, args).await,
        Command::Retention(command) => records::retention::run(&globals, command).await,
        Command::Vet(args) => screening::vet::run(&globals, *args).await,
        Command::Screen(args) => screening::screen::run_with(&globals, args, flags.particulars).await,
        Command::Primary(command) => {
            screening::primary::run_with(&globals, command, flags.strict, &flags.scans, &flags.doubted_chips).await
        }
        Command::Partner(command) => partners::partner::run(&globals, command).await,
        Command::Manifest(command) => screening::manifest::run(&globals, *command).await,
        Command::Lane(args) => screening::lane::run_with(&globals, args, flags.strict).await,
        Command::Case(command) => cases::run(&globals, command).await,
        Command::Find(args) => match flags.address {
            Some(address) => screening::find::by_address(&globals, *args, address).await,
            None => screening::find::run(&globals, *args).await,
        },
        Command::Crossing(command) => records::crossing::run(&globals, command).await,
        Command::Query(command) => screening::query::run_with(&globals, command, flags.dob).await,
        Command::Report(args) => records::report::run(&globals, args).await,
        Command::Handover(args) => records::handover::run(&globals, args).await,
        Command::Explain(args) => screening::explain::run(&globals, args).await,
        Command::Batch(args) => screening::batch::run(&globals, args).await,
        Command::Lookout(command) => records::lookout::run(&globals, command).await,
        Command::Subscription(command) => screening::subscription::run(&globals, command).await,
        Command::Notice(command) => records::notice::run(&globals, command).await,
        Command::Override(command) => screening::overrides::run(&globals, command).await,
        Command::Subject(command) => records::subject::run(&globals, command).await,
        Command::Image(command) => records::image::run(&globals, command).await,
        Command::Link(command) => records::link::run(&globals, command).await,
        Command::User(command) => accounts::user::run(&globals, *command).await,
        Command::Agency(command) => accounts::agency::run(&globals, command).await,
        Command::Role(command) => accounts::role::run(&globals, command).await,
        Command::Agreement(command) => accounts::agreement::run(&globals, *command).await,
        Command::Memorandum(command) => accounts::memorandum::run(&globals, *command).await,
        Command::Policy(command) => accounts::policy::run(&globals, command).await,
        Command::Register(command) => accounts::register::run(&globals, *command).await,
        Command::Personnel(command) => accounts::personnel::run(&globals, *command).await,
        Command::Training(command) => accounts::training::run(&globals, command).await,
        Command::Certify(args) => accounts::user_change::certify(&globals, args).await,
        Command::Suspend(args) => accounts::user_change::suspend(&globals, args).await,
        Command::Grant(args) => accounts::user_change::grant(&globals, args).await,
        Command::Audit(command) => audit::run(&globals, command).await,
        Command::Disclosure(command) => audit::disclosure::run(&globals, *command).await,
        Command::Document(command) => records::document::run(&globals, command).await,
        Command::Cluster(command) => cluster::run(&globals, command).await,
        Command::Top(args) => cluster::watch::top(&globals, args).await,
        Command::Doctor(args) => match flags.user {
            Some(user) => accounts::readiness::run(&globals, user).await,
            None => cluster::watch::doctor(&globals, args).await,
        },
        Command::Events(args) => cluster::watch::events(&globals, args).await,
        Command::Backup(command) => cluster::backup::run(&globals, command).await,
        Command::Slots(command) => cluster::slots::run(&globals, command).await,
        Command::Upgrade(command) => cluster::upgrade::run(&globals, command).await,
        Command::Placement(command) => cluster::placement::run(&globals, command).await,
        Command::Island(command) => cluster::island::run(&globals, command).await,
        Command::Drill(command) => cluster::island::drill(&globals, command).await,
        Command::Matcher(command) => screening::matcher::run(&globals, command).await,
        Command::Table(command) => records::table::run_with(&globals, command, flags.yes).await,
        Command::Generate(command) => tools::generate::run(&globals, command).await,
        Command::Replay(args) => tools::replay::run(&globals, args).await,
        Command::Witness(args) => audit::witness::run(&globals, args).await,
        Command::Pki(command) => cluster::pki::run(&globals, command),
        Command::Founding(command) => cluster::founding::run(&globals, command).await,
        Command::SigningKey(args) => accounts::signing_key::run(&globals, args).await,
        Command::RootKey(command) => cluster::root_key::run(&globals, command).await,
        Command::Login(args) => accounts::sign_on::login(&globals, args).await,
        Command::Password(args) => accounts::factors::password(&globals, args).await,
        Command::Logout(args) => accounts::sign_on::logout(&globals, args).await,
        Command::Whoami => accounts::sign_on::whoami(&globals).await,
        Command::Session(command) => accounts::sign_on::session(&globals, command).await,
        Command::Completion(args) => tools::completion::run(&globals, args),
    }
}
