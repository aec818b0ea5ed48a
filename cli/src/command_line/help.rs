//! The lists of commands in the top-level help.

use std::ffi::OsString;

use clap::{Arg, ArgAction};

/// The commands in `portcullis --help`.
const EVERYDAY: &[(&str, &[&str])] = &[
    ("Setting up", &["init", "serve", "join", "playground"]),
    ("Lists and screening", &["import", "screen", "batch", "find", "lookout"]),
    ("People and partners", &["user", "partner", "approve"]),
    ("Running a cluster", &["status", "doctor", "node", "backup"]),
];

/// Headings in `portcullis --help-all`, each with its commands in display order.
const GROUPS: &[(&str, &[&str])] = &[
    ("Setting up", &["init", "serve", "join", "playground", "tool"]),
    ("Screening", &["screen", "batch", "vet", "primary", "manifest", "case"]),
    ("Lists and records", &["import", "source", "lookout", "find", "document", "record"]),
    ("People and partners", &["login", "account", "user", "access", "partner", "approve"]),
    ("Oversight", &["audit", "report"]),
    ("Running a cluster", &["status", "doctor", "node", "cluster", "backup", "key", "service"]),
];

/// clap cannot group subcommands, so the grouped list is passed as `before_help`.
const TEMPLATE: &str = "{about}\n\n{usage-heading} {usage}\n\n{before-help}Options:\n{options}{after-help}";

pub(super) fn flag() -> Arg {
    Arg::new("help-all").long("help-all").action(ArgAction::HelpLong).help("Print help with every command")
}

pub(super) fn asks_for_all(arguments: &[OsString]) -> bool {
    arguments.iter().any(|argument| argument == "--help-all")
}

/// Makes the help list the everyday commands, and leave out the context file's format.
pub(super) fn everyday(command: clap::Command) -> clap::Command {
    let mut sections = Vec::from_iter(EVERYDAY.iter().filter_map(|(heading, names)| section(&command, heading, names)));
    sections.push("`portcullis --help-all` lists every command, and `portcullis COMMAND --help` explains one.".into());
    command.before_help(sections.join("\n\n")).after_long_help(None::<&'static str>).help_template(TEMPLATE)
}

/// Makes the help list every command.
pub(crate) fn complete(command: clap::Command) -> clap::Command {
    let list = command_list(&command);
    command.before_help(list).help_template(TEMPLATE)
}

fn shown(command: &clap::Command) -> impl Iterator<Item = &clap::Command> {
    command.get_subcommands().filter(|sub| !sub.is_hide_set())
}

fn ungrouped(command: &clap::Command) -> Vec<&str> {
    let names = shown(command).map(clap::Command::get_name);
    names.filter(|name| !GROUPS.iter().any(|(_, group)| group.contains(name))).collect()
}

fn command_list(command: &clap::Command) -> String {
    let mut sections: Vec<String> =
        GROUPS.iter().filter_map(|(heading, names)| section(command, heading, names)).collect();
    sections.extend(section(command, "Other commands", &ungrouped(command)));
    sections.join("\n\n")
}

fn section(command: &clap::Command, heading: &str, names: &[&str]) -> Option<String> {
    let width = shown(command).map(|sub| sub.get_name().len()).max().unwrap_or(0);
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
    use crate::command_line::{command, parse_invocation};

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
    fn help_shows_the_everyday_commands_and_help_all_the_rest() {
        let [everyday, all] = ["--help", "--help-all"].map(|flag| {
            let shown = parse_invocation(["portcullis", flag].map(OsString::from)).expect_err(flag);
            assert_eq!(shown.exit_code(), 0);
            shown.to_string()
        });
        for part in ["Manage user accounts", "--context", "--help-all", "Exit codes:"] {
            assert!(everyday.contains(part) && all.contains(part), "{part}: {everyday}");
        }
        assert!(all.contains("Screening:\n  screen") && all.contains("Context file (JSON"), "{all}");
        let command = command();
        let names =
            Vec::from_iter(command.get_subcommands().filter(|it| !it.is_hide_set()).map(clap::Command::get_name));
        let listed = |help: &str| names.iter().filter(|name| help.contains(&format!("\n  {name} "))).count();
        assert_eq!((listed(&everyday), listed(&all)), (16, names.len()));
    }

    #[test]
    fn an_ungrouped_command_is_still_listed() {
        let command = clap::Command::new("test").subcommand(clap::Command::new("new").about("Description"));
        assert_eq!(command_list(&command), "Other commands:\n  new  Description");
    }
}
