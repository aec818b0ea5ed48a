//! The commands for case records. Each kind is a table of commands; one implementation runs them all.

mod correct;
mod enforcement;
mod flag;
mod party;
mod read;
mod secondary;
mod traveller;
mod verb;
#[cfg(test)]
mod verb_test;
mod write;

use clap::ArgMatches;
use cli_base::error::CliError;
use model::records::record::RecordKind;

use self::enforcement::{CMIR, MOIR, SEIZURE, WARNING};
use self::secondary::SECONDARY;
use self::traveller::{CHECK, I94, REDRESS, TIMELINE, TIMELINE_HELP};
use self::verb::{Action, Kind, Typed};
use crate::context::Globals;

const KINDS: &[Kind] = &[SECONDARY, MOIR, CMIR, SEIZURE, WARNING, I94, CHECK, REDRESS];

const HELP: &str = r#"CASE is a number or an id, and DAY is YYYY-MM-DD. Give --expected-version with the version that you read, so that
a colleague's change since then is reported (exit code 7).
JSON: changes print {"id","number","version","change","request_id"}; reads print the messages of cases.proto."#;

/// One of the commands for cases.
#[derive(Debug)]
pub struct Command(Typed);

impl clap::Subcommand for Command {
    fn augment_subcommands(command: clap::Command) -> clap::Command {
        let kinds = KINDS.iter().map(|kind| {
            clap::Command::new(kind.name)
                .about(kind.about)
                .after_help(format!("{}\n{HELP}", kind.help))
                .subcommand_required(true)
                .arg_required_else_help(true)
                .subcommands(kind.verbs.iter().map(|verb| verb.command(kind.kind)))
        });
        command.subcommands(kinds).subcommand(TIMELINE.command(RecordKind::Crossing).after_help(TIMELINE_HELP))
    }

    fn augment_subcommands_for_update(command: clap::Command) -> clap::Command {
        Self::augment_subcommands(command)
    }

    fn has_subcommand(name: &str) -> bool {
        name == TIMELINE.name || KINDS.iter().any(|kind| kind.name == name)
    }
}

impl clap::FromArgMatches for Command {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        typed(matches).map(Self).ok_or_else(|| clap::Error::new(clap::error::ErrorKind::MissingSubcommand))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

fn typed(matches: &ArgMatches) -> Option<Typed> {
    let (name, matches) = matches.subcommand()?;
    if name == TIMELINE.name {
        return Some(Typed { kind: RecordKind::Crossing, verb: TIMELINE, matches: matches.clone() });
    }
    let kind = KINDS.iter().find(|kind| kind.name == name)?;
    let (name, matches) = matches.subcommand()?;
    Some(Typed { kind: kind.kind, verb: *kind.verbs.iter().find(|verb| verb.name == name)?, matches: matches.clone() })
}

/// Runs the command.
pub async fn run(globals: &Globals, Command(typed): Command) -> Result<(), CliError> {
    let result = match typed.verb.action {
        Action::Create => write::create(globals, &typed).await,
        Action::Step(_) | Action::Review(_) | Action::Override => write::step(globals, &typed).await,
        Action::Escalate | Action::DecideHit => party::hit(globals, &typed).await,
        Action::Parties | Action::Escalations => party::queue(globals, &typed).await,
        Action::CorrectRecord => correct::run(globals, &typed).await,
        Action::Show | Action::Stops | Action::Letter => read::one(globals, &typed).await,
        Action::List | Action::Overstays | Action::Queue | Action::Timeline => read::page(globals, &typed).await,
    };
    result.map_err(|error| match error {
        CliError::Client(error) => typed.name_flag(error).into(),
        other => other,
    })
}
