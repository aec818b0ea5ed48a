//! Parses the command line. To the definitions in `args` it adds grouped help, `screen NAME`, and the flags and
//! subcommands that the released types cannot hold.

mod added;
mod addition;
mod help;

use std::ffi::OsString;
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, CommandFactory, FromArgMatches};
use cli_base::output::Form;

use crate::args::{Cli, Command};
use help::with_command_list;

/// ID of the positional name of `screen`. It is not in `screen::Args`, which `find` and `explain` share.
const NAME_WORDS: &str = "name_words";

const STRICT: &str = "strict";
const SOURCE_IDS: &str = "source-ids";

/// A parsed command line, including what [`Cli`] cannot hold.
#[doc(hidden)]
#[derive(Debug)]
pub struct Invocation {
    pub context: Option<PathBuf>,
    pub identity: Option<String>,
    pub output: Form,
    pub(crate) action: Action,
}

#[derive(Debug)]
pub(crate) enum Action {
    Released(Box<Command>, AddedFlags),
    Added(addition::Parsed),
}

/// Flags that were added to released commands.
#[derive(Debug, Default)]
pub(crate) struct AddedFlags {
    /// Of `lane` and `primary dispose`.
    pub strict: bool,
    /// Of `api-key issue`.
    pub source_ids: bool,
}

/// The complete command definition.
pub fn command() -> clap::Command {
    with_command_list(with_additions(released_command()))
}

/// The definition for completion scripts, which have no use for grouped help or `screen NAME`.
pub(crate) fn for_completion() -> clap::Command {
    with_additions(Cli::command())
}

fn with_additions(command: clap::Command) -> clap::Command {
    let switch =
        |name: &'static str, help: &'static str| Arg::new(name).long(name).action(ArgAction::SetTrue).help(help);
    let command = added::all().iter().fold(command, |command, addition| addition.add_to(command));
    command.mut_subcommands(|sub| match sub.get_name() {
        "lane" => {
            let help = "Ask for a missing class or reason even if the input is not a terminal, instead of recording \
                        with a warning";
            sub.arg(switch(STRICT, help))
        }
        "primary" => sub.mut_subcommand("dispose", |dispose| {
            let help = "Fail if a class or a reason is missing, instead of recording the decision with a warning";
            // --request-id stays last, before --help, which clap puts at 999.
            dispose.arg(switch(STRICT, help)).mut_arg("request_id", |id| id.display_order(998))
        }),
        "api-key" => sub.mut_subcommand("issue", |issue| {
            let help = "Make the yente-compatible API give each result the ID of its source list as `id`";
            issue.arg(switch(SOURCE_IDS, help))
        }),
        _ => sub,
    })
}

/// The part of the definition that [`Cli`] can hold.
fn released_command() -> clap::Command {
    let name = Arg::new(NAME_WORDS)
        .value_name("NAME")
        .num_args(1..)
        .conflicts_with("name")
        .help("Name to screen, as an alternative to --name; put it before the flags");
    with_command_list(Cli::command().mut_subcommand("screen", |screen| screen.arg(name)))
}

/// Parses arguments, starting with the program name. A flag or subcommand that [`Cli`] cannot hold is an error.
pub fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Cli, clap::Error> {
    cli_from(&released_command().try_get_matches_from(arguments)?)
}

/// As [`parse`], for the complete definition.
#[doc(hidden)]
pub fn parse_invocation(arguments: impl IntoIterator<Item = OsString>) -> Result<Invocation, clap::Error> {
    let matches = command().try_get_matches_from(arguments)?;
    let added = added::all().into_iter().find_map(|addition| addition.parse(&matches).transpose());
    let action = if let Some(parsed) = added {
        Action::Added(parsed?)
    } else {
        let is_set = |path: &[&str], flag: &str| {
            let leaf = path.iter().try_fold(&matches, |parent, name| parent.subcommand_matches(name));
            leaf.is_some_and(|leaf| leaf.get_flag(flag))
        };
        let flags = AddedFlags {
            strict: is_set(&["lane"], STRICT) || is_set(&["primary", "dispose"], STRICT),
            source_ids: is_set(&["api-key", "issue"], SOURCE_IDS),
        };
        Action::Released(Box::new(cli_from(&matches)?.command), flags)
    };
    Ok(Invocation {
        context: matches.get_one("context").cloned(),
        identity: matches.get_one("identity").cloned(),
        output: matches.get_one("output").copied().unwrap_or_default(),
        action,
    })
}

fn cli_from(matches: &ArgMatches) -> Result<Cli, clap::Error> {
    let mut cli = Cli::from_arg_matches(matches)?;
    if let Command::Screen(args) = &mut cli.command
        && let Some(screen) = matches.subcommand_matches("screen")
        && let Some(name) = positional_name(screen)?
    {
        args.name = Some(name);
    }
    Ok(cli)
}

fn positional_name(screen: &ArgMatches) -> Result<Option<String>, clap::Error> {
    let Some(words) = screen.get_many::<String>(NAME_WORDS) else { return Ok(None) };
    // An unquoted `--plate TX ABC1234` must not screen the plate TX and the name ABC1234, and come back clear.
    let last_word = screen.indices_of(NAME_WORDS).and_then(|indices| indices.max()).unwrap_or(0);
    for flag in ["dob", "nationality", "document", "plate", "registration", "mrz"] {
        if screen.index_of(flag).is_some_and(|index| index < last_word) {
            let text =
                format!("unexpected argument after --{flag}: quote values with spaces, and put the name first\n");
            return Err(clap::Error::raw(ErrorKind::UnknownArgument, text));
        }
    }
    Ok(Some(words.map(String::as_str).collect::<Vec<_>>().join(" ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Command, clap::Error> {
        parse(line.split(' ').map(OsString::from)).map(|cli| cli.command)
    }

    fn invocation(line: &str) -> Invocation {
        parse_invocation(line.split(' ').map(OsString::from)).expect(line)
    }

    #[test]
    fn an_added_flag_is_read_or_refused_but_never_dropped() {
        for (line, flag, expected) in [
            ("portcullis lane 4", "--strict", (true, false)),
            ("portcullis primary dispose 00 --lane 4 --name N --disposition admitted", "--strict", (true, false)),
            ("portcullis api-key issue TSA vetting", "--source-ids", (false, true)),
        ] {
            let flags = |line: &str| match invocation(line).action {
                Action::Released(_, flags) => (flags.strict, flags.source_ids),
                other => panic!("{other:?}"),
            };
            let flagged = format!("{line} {flag}");
            assert_eq!((flags(line), flags(&flagged)), ((false, false), expected), "{line}");
            assert!(parsed(line).is_ok() && parsed(&flagged).is_err(), "{line}");
        }
    }

    #[test]
    fn an_added_subcommand_takes_the_global_flags() {
        let it = invocation("portcullis --context C crossing history 00 --as U --output json");
        assert!(matches!(&it.action, Action::Added(parsed) if parsed.name == "history"));
        assert_eq!((it.context, it.identity, it.output), (Some("C".into()), Some("U".into()), Form::Json));
        assert!(matches!(invocation("portcullis lookout pending").action, Action::Added(_)));
        assert!(matches!(invocation("portcullis lookout history 00").action, Action::Released(..)));
    }

    #[test]
    fn screen_takes_a_positional_name() {
        let Ok(Command::Screen(args)) = parsed("portcullis screen Ivan Petrov --dob 1970") else {
            panic!("not parsed")
        };
        assert_eq!((args.name.as_deref(), args.dob.as_deref()), (Some("Ivan Petrov"), Some("1970")));
    }

    #[test]
    fn screen_does_not_take_part_of_an_unquoted_value_as_a_name() {
        for flags in ["--plate TX ABC1234", "--name Ivan Petrov", "Ivan --document P 1234567"] {
            assert_eq!(parsed(&format!("portcullis screen {flags}")).expect_err(flags).exit_code(), 2);
        }
    }

    #[test]
    fn search_is_an_alias_of_find() {
        assert!(matches!(parsed("portcullis search --name Ivan"), Ok(Command::Find(_))));
    }
}
