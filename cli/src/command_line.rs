//! Parses the command line, adding grouped help and `screen NAME` to the definitions in `args`.

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, CommandFactory, FromArgMatches};

use crate::args::{Cli, Command};

/// Headings in `portcullis --help`, each with its commands in display order.
const GROUPS: &[(&str, &[&str])] = &[
    ("Getting started", &["playground", "vet", "generate", "replay", "completion"]),
    ("Your account", &["login", "logout", "whoami", "session", "password", "signing-key"]),
    ("Officers", &["screen", "primary", "lane", "manifest", "partner", "document", "crossing", "override"]),
    ("Cases", &["secondary", "moir", "cmir", "seizure", "warning", "i94", "record-check", "redress", "timeline"]),
    ("Analysts", &["find", "explain", "batch", "subscription", "lookout", "subject", "link", "image", "notice"]),
    ("Supervisors", &["query", "report", "island"]),
    ("Data managers", &["import", "source", "matcher", "table", "retention", "handover"]),
    (
        "Access administrators",
        &[
            "user",
            "grant",
            "certify",
            "suspend",
            "role",
            "agency",
            "agreement",
            "api-key",
            "interface",
            "memorandum",
            "policy",
            "register",
            "personnel",
            "training",
        ],
    ),
    ("Auditors and privacy officers", &["audit", "disclosure", "witness"]),
    (
        "Operators",
        &[
            "doctor",
            "top",
            "events",
            "cluster",
            "portal",
            "gateway",
            "placement",
            "slots",
            "backup",
            "upgrade",
            "drill",
            "founding",
            "pki",
            "root-key",
        ],
    ),
];

/// clap cannot group subcommands, so the grouped list is passed as `before_help`.
const TEMPLATE: &str = "{about}\n\n{usage-heading} {usage}\n\n{before-help}Options:\n{options}{after-help}";

/// ID of the positional name of `screen`. It is not in `screen::Args`, which `find` and `explain` share.
const NAME_WORDS: &str = "name_words";

/// The complete command definition.
pub fn command() -> clap::Command {
    let name = Arg::new(NAME_WORDS)
        .value_name("NAME")
        .num_args(1..)
        .conflicts_with("name")
        .help("Name to screen, as an alternative to --name; put it before the flags");
    let command = Cli::command().mut_subcommand("screen", |screen| screen.arg(name));
    let list = command_list(&command);
    command.before_help(list).help_template(TEMPLATE)
}

/// Parses arguments, starting with the program name.
pub fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Cli, clap::Error> {
    let matches = command().try_get_matches_from(arguments)?;
    let mut cli = Cli::from_arg_matches(&matches)?;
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

fn ungrouped(command: &clap::Command) -> Vec<&str> {
    let names = command.get_subcommands().map(clap::Command::get_name);
    names.filter(|name| !GROUPS.iter().any(|(_, group)| group.contains(name))).collect()
}

fn command_list(command: &clap::Command) -> String {
    let mut sections: Vec<String> =
        GROUPS.iter().filter_map(|(heading, names)| section(command, heading, names)).collect();
    sections.extend(section(command, "Other commands", &ungrouped(command)));
    sections.join("\n\n")
}

fn section(command: &clap::Command, heading: &str, names: &[&str]) -> Option<String> {
    let width = command.get_subcommands().map(|sub| sub.get_name().len()).max().unwrap_or(0);
    let mut lines = Vec::new();
    for name in names {
        if let Some(sub) = command.find_subcommand(*name).filter(|sub| !sub.is_hide_set()) {
            let about = sub.get_about().map(ToString::to_string).unwrap_or_default();
            lines.push(format!("  {name:<width$}  {about}"));
        }
    }
    (!lines.is_empty()).then(|| format!("{heading}:\n{}", lines.join("\n")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Command, clap::Error> {
        parse(line.split(' ').map(OsString::from)).map(|cli| cli.command)
    }

    #[test]
    fn every_command_is_in_one_group() {
        let command = command();
        assert_eq!(ungrouped(&command), Vec::<&str>::new(), "add these to GROUPS");
        let list = command_list(&command);
        for sub in command.get_subcommands().filter(|sub| !sub.is_hide_set()) {
            assert_eq!(list.matches(&format!("\n  {} ", sub.get_name())).count(), 1, "{}", sub.get_name());
        }
    }

    #[test]
    fn help_shows_groups_descriptions_and_options() {
        let help = command().render_help().to_string();
        for part in ["Officers:\n  screen", "Manage user accounts", "--context", "Exit codes:"] {
            assert!(help.contains(part), "{part}: {help}");
        }
    }

    #[test]
    fn an_ungrouped_command_is_still_listed() {
        let command = clap::Command::new("test").subcommand(clap::Command::new("new").about("Description"));
        assert_eq!(command_list(&command), "Other commands:\n  new  Description");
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
