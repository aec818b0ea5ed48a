//! Gives all commands the same spelling for the verb that creates, and for the flags of time ranges, page sizes and
//! birth dates. Each is an alias, so the names of earlier releases still work.

use std::ffi::OsString;

use clap::{Arg, ArgMatches, Command};

const CREATING: [&str; 2] = ["add", "create"];

/// The verb that creates, in the groups that have neither `add` nor `create`.
const CREATORS: &[(&str, &str)] = &[
    ("api-key", "issue"),
    ("backup", "now"),
    ("disclosure", "record"),
    ("image", "attach"),
    ("memorandum", "draft"),
    ("override", "record"),
    ("pki", "issue"),
    ("redress", "open"),
];

/// As `CREATORS`, for verbs that also replace an existing object unless `--expected-version` is 0.
const REPLACERS: &[(&str, &str)] =
    &[("agency", "put"), ("agreement", "draft"), ("interface", "declare"), ("role", "put")];

/// Group, verb and the name under which users look for it.
const GUESSED: &[(&str, &str, &str)] = &[("crossing", "get", "show"), ("manifest", "flights", "list")];

/// Adds the aliases to a command and all below it.
pub(super) fn apply(command: Command) -> Command {
    with_flag_aliases(with_verb_aliases(command)).mut_subcommands(apply)
}

fn with_verb_aliases(group: Command) -> Command {
    let name = group.get_name().to_string();
    let has_verb = |word: &str| group.find_subcommand(word).is_some();
    let listed = CREATORS.iter().chain(REPLACERS).find(|(of, _)| *of == name).map(|(_, verb)| *verb);
    let creator = CREATING.into_iter().find(|word| has_verb(word)).or(listed);
    let (has_add, has_create) = (has_verb("add"), has_verb("create"));
    group.mut_subcommands(|mut verb| {
        if Some(verb.get_name()) == creator {
            verb = verb.visible_aliases((!has_add).then_some("add")).aliases((!has_create).then_some("create"));
        }
        let guessed = GUESSED.iter().find(|(of, it, _)| *of == name && *it == verb.get_name());
        verb.visible_aliases(guessed.map(|(.., alias)| *alias))
    })
}

fn with_flag_aliases(command: Command) -> Command {
    let is_paged = command.get_name() == "list" || has_flag(&command, "page-token");
    let has_validity_period = has_flag(&command, "effective");
    let unused_aliases = Vec::from_iter(
        ["since", "until", "page-size", "birth-date", "port"].into_iter().filter(|it| !has_flag(&command, it)),
    );
    command.mut_args(|arg| {
        let alias = match arg.get_long() {
            // Where `--from` and `--to` take no time, they name a file, a recipient or a position in a log.
            Some("from") if takes_time(&arg) => "since",
            Some("to") if takes_time(&arg) => "until",
            Some("first-day") => "since",
            Some("last-day") => "until",
            Some("effective") => "since",
            Some("expires") if has_validity_period => "until",
            // In commands without pages, `--limit` limits the hits of a query, or the whole output.
            Some("limit") if is_paged => "page-size",
            Some("dob") => "birth-date",
            Some("station") => "port",
            _ => return arg,
        };
        match (unused_aliases.contains(&alias), alias) {
            (false, _) => arg,
            (true, "birth-date" | "port") => arg.alias(alias),
            (true, _) => arg.visible_alias(alias),
        }
    })
}

fn has_flag(command: &Command, name: &str) -> bool {
    command.get_arguments().any(|arg| is_named(arg, name))
}

fn is_named(arg: &Arg, name: &str) -> bool {
    arg.get_long() == Some(name) || arg.get_all_aliases().is_some_and(|aliases| aliases.contains(&name))
}

fn takes_time(arg: &Arg) -> bool {
    arg.get_value_names().is_some_and(|names| names.iter().any(|name| ["TIME", "T", "DAY"].contains(&name.as_str())))
}

/// The arguments with `--expected-version 0`, if they say `add` or `create` for a verb that could replace something.
pub(super) fn without_replacing(arguments: &[OsString], matches: &ArgMatches) -> Option<Vec<OsString>> {
    let (group, inner) = matches.subcommand()?;
    let (verb, leaf) = inner.subcommand()?;
    if !REPLACERS.contains(&(group, verb)) || leaf.contains_id("expected_version") {
        return None;
    }
    // clap does not say which alias was typed.
    let mut words = arguments
        .iter()
        .map(|word| word.to_str().unwrap_or_default())
        .enumerate()
        .skip_while(|(_, word)| *word != group);
    let (index, typed) = words.find(|(_, word)| *word == verb || CREATING.contains(word))?;
    let mut arguments = arguments.to_vec();
    arguments.insert(index + 1, "--expected-version=0".into());
    (typed != verb).then_some(arguments)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Command as Released;
    use crate::command_line::{Action, command, parse_invocation};
    use crate::commands::accounts::role;

    /// Calls `check` with the words of every command, and its definition.
    fn walk(check: &mut dyn FnMut(&str, &Command)) {
        let root = command();
        let mut pending = Vec::from_iter(root.get_subcommands().map(|it| (it.get_name().to_string(), it)));
        while let Some((path, command)) = pending.pop() {
            check(&path, command);
            pending.extend(command.get_subcommands().map(|it| (format!("{path} {}", it.get_name()), it)));
        }
    }

    fn flag<'a>(command: &'a Command, name: &str) -> Option<&'a Arg> {
        command.get_arguments().find(|arg| is_named(arg, name))
    }

    #[test]
    fn whatever_can_be_created_is_created_by_add_and_by_create() {
        let verbs = ["add", "create", "put", "record", "declare", "issue", "request", "draft", "open", "attach"];
        let mut groups = 0;
        walk(&mut |path, group| {
            if group.get_subcommands().any(|it| verbs.contains(&it.get_name())) {
                let [add, create] = CREATING.map(|word| group.find_subcommand(word).map(Command::get_name));
                assert!(add.is_some() && add == create, "{path}: {add:?} and {create:?}");
                groups += 1;
            }
        });
        assert!(groups > 20, "{groups}");
    }

    #[test]
    fn every_time_range_is_since_and_until_and_no_other_flag_is() {
        let mut ranges = 0;
        walk(&mut |path, command| {
            for (released, common) in [("from", "since"), ("to", "until")] {
                let Some(arg) = flag(command, released) else { continue };
                let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
                // Check the help text too, in case a new flag has another value name.
                let is_time = takes_time(arg) || help.contains("YYYY-MM-DD");
                assert_eq!(is_named(arg, common), is_time, "{path} --{released}");
                ranges += usize::from(is_time);
            }
        });
        assert!(ranges > 25, "{ranges}");
    }

    #[test]
    fn every_paged_command_takes_page_size_and_other_limits_keep_their_meaning() {
        walk(&mut |path, command| {
            if has_flag(command, "page-token") && has_flag(command, "limit") {
                assert!(has_flag(command, "page-size"), "{path}");
            }
            if ["screen", "batch", "explain", "audit search", "link show"].contains(&path) {
                assert!(has_flag(command, "limit") && !has_flag(command, "page-size"), "{path}");
            }
        });
    }

    #[test]
    fn a_traveller_who_is_named_can_be_given_a_birth_date() {
        walk(&mut |path, command| {
            if has_flag(command, "name") && has_flag(command, "document") {
                assert!(has_flag(command, "dob"), "{path}");
            }
            assert_eq!(has_flag(command, "dob"), has_flag(command, "birth-date"), "{path}");
        });
    }

    #[test]
    fn add_does_not_replace_what_exists() {
        let expected = |line: &str| {
            let line = format!("portcullis {line} --function export");
            let Action::Released(command, _) = parse_invocation(line.split(' ').map(Into::into)).expect(&line).action
            else {
                panic!("{line}")
            };
            let Released::Role(role::Command::Put(put)) = *command else { panic!("{line}") };
            put.versioned.expected_version
        };
        let lines = ["role add r", "--as add role create put", "role add r --expected-version 2", "role put add"];
        assert_eq!(lines.map(expected), [Some(0), Some(0), Some(2), None]);
        for (group, verb) in REPLACERS {
            let root = command();
            let verb = root.find_subcommand(group).and_then(|it| it.find_subcommand(verb)).expect(group);
            assert!(verb.get_arguments().any(|arg| arg.get_id() == "expected_version"), "{group}");
        }
    }
}
