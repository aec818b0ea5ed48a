//! Groups commands under nouns. Each grouped command also stays at the top level, hidden, so that the spelling of
//! earlier releases still works.

use clap::{ArgMatches, Command};

/// A top-level command and the commands that are shown under it.
struct Noun {
    name: &'static str,
    /// Its line in the help.
    about: &'static str,
    commands: &'static [&'static str],
}

const NOUNS: &[Noun] = &[
    Noun {
        name: "tool",
        about: "Generate and replay test data; print shell completions or the version",
        commands: &["generate", "replay", "completion", "version"],
    },
    Noun {
        name: "primary",
        about: "Run primary inspections, record their outcomes and read their history",
        commands: &["lane", "query"],
    },
    Noun {
        name: "case",
        about: "Work on secondary inspections, seizures, redress requests and other cases",
        commands: &["secondary", "moir", "cmir", "seizure", "warning", "i94", "record-check", "redress", "timeline"],
    },
    Noun {
        name: "lookout",
        about: "Create, read and change lookouts; explain and tune their matches",
        commands: &["notice", "override", "explain", "matcher", "subscription"],
    },
    Noun {
        name: "document",
        about: "Manage and check travel documents, their issuers' certificates and photographs",
        commands: &["trust", "face"],
    },
    Noun {
        name: "record",
        about: "Manage subjects, crossings, links, images, ports, code tables and retention",
        commands: &["subject", "crossing", "link", "image", "find-text", "table", "port", "retention", "handover"],
    },
    Noun {
        name: "account",
        about: "Manage your own sessions, password, signing key and training",
        commands: &["whoami", "logout", "session", "password", "signing-key", "training"],
    },
    Noun {
        name: "access",
        about: "Manage administrators, roles, agencies, agreements and access policies",
        commands: &["team", "role", "agency", "agreement", "memorandum", "policy", "register", "personnel", "founding"],
    },
    Noun {
        name: "partner",
        about: "Connect and test partners; query systems such as NCIC",
        commands: &["api-key", "interface"],
    },
    Noun {
        name: "audit",
        about: "Read, verify and export the audit log; record disclosures",
        commands: &["disclosure"],
    },
    Noun {
        name: "cluster",
        about: "Monitor, rebalance and upgrade the cluster; manage its keys and offline ports",
        commands: &["top", "events", "self-test", "placement", "slots", "upgrade", "time", "island", "drill"],
    },
    Noun { name: "backup", about: "Take, check and restore backups", commands: &["restore", "recover-group"] },
    Noun { name: "key", about: "Manage certificates and root keys", commands: &["pki", "root-key"] },
    Noun {
        name: "service",
        about: "Run the portal, the gateway or another service by itself",
        commands: &["portal", "gateway", "witness", "authority", "controller"],
    },
];

/// Commands of earlier releases that newer commands replace. They still work, but are hidden from the help.
const SUPERSEDED: &[&[&str]] = &[
    &["grant"],
    &["certify"],
    &["suspend"],
    &["cluster", "add-node"],
    &["cluster", "remove-node"],
    &["placement", "replace"],
];

/// Lists the grouped commands after a noun's own subcommands, and before `help`, which clap puts at 999.
const FIRST_DISPLAY_ORDER: usize = 500;

/// Copies each grouped command under its noun, and hides the other spellings.
pub(super) fn apply(root: Command) -> Command {
    let root = SUPERSEDED.iter().fold(root, |root, path| hide(root, path));
    NOUNS.iter().fold(root, |root, noun| noun.add_to(root))
}

impl Noun {
    fn add_to(&self, mut root: Command) -> Command {
        let originals = self.commands.iter().filter_map(|name| root.find_subcommand(name).cloned());
        let copies = Vec::from_iter(originals.zip(FIRST_DISPLAY_ORDER..).map(|(it, order)| it.display_order(order)));
        if root.find_subcommand(self.name).is_none() {
            root = root.subcommand(Command::new(self.name).subcommand_required(true).arg_required_else_help(true));
        }
        let root = root.mut_subcommand(self.name, |noun| noun.about(self.about).subcommands(copies));
        self.commands.iter().fold(root, |root, name| hide(root, &[*name]))
    }
}

fn hide(command: Command, path: &[&str]) -> Command {
    match path {
        [] => command.hide(true),
        [name, rest @ ..] => command.mut_subcommand(*name, |inner| hide(inner, rest)),
    }
}

/// The matches as if the noun had not been typed, so that both spellings run the same code. clap copies the global
/// flags to every level.
pub(super) fn without_noun(root: &ArgMatches) -> &ArgMatches {
    let Some((name, inner)) = root.subcommand() else { return root };
    let command = inner.subcommand_name().unwrap_or_default();
    let is_grouped = NOUNS.iter().any(|noun| noun.name == name && noun.commands.contains(&command));
    if is_grouped { inner } else { root }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command_line::{command, parse_invocation};

    const RELEASED: [&str; 2] = [
        include_str!("../../../formats/released/297350ac/flags.txt"),
        include_str!("../../../formats/released/fec49ebf/flags.txt"),
    ];

    fn noun_of(command: &str) -> Option<&'static str> {
        NOUNS.iter().find(|noun| noun.commands.contains(&command)).map(|noun| noun.name)
    }

    #[test]
    fn every_released_command_keeps_its_flags_with_and_without_its_noun() {
        let mut root = command();
        // Building copies the global flags to the subcommands.
        root.build();
        let lines = RELEASED.iter().flat_map(|list| list.lines());
        let mut grouped = 0;
        for (name, flags) in lines.filter_map(|line| line.strip_prefix("portcullis ")?.split_once(':')) {
            let noun = name.split(' ').next().and_then(noun_of);
            grouped += usize::from(noun.is_some());
            for prefix in [None, noun] {
                let mut words = prefix.into_iter().chain(name.split(' '));
                let found = words.try_fold(&root, |parent, word| parent.find_subcommand(word)).expect(name);
                for flag in flags.split(' ').filter_map(|flag| flag.strip_prefix("--")?.split('=').next()) {
                    assert!(found.get_arguments().any(|arg| arg.get_long() == Some(flag)), "{name} --{flag}");
                }
            }
        }
        assert!(grouped > 400, "{grouped}");
    }

    #[test]
    fn both_spellings_parse_alike() {
        let parsed = |line: String| format!("{:?}", parse_invocation(line.split(' ').map(Into::into)).expect(&line));
        for line in [
            "whoami",
            "lane 4 --strict",
            "query list --name N --dob 1970",
            "subscription add F --until 2027-01-01",
            "role add r --function export",
            "api-key issue TSA vetting --source-ids",
            "crossing history 00",
            "placement repair status",
            "time status",
            "port add 9901 Bridge --time-zone America/Chicago",
            "table import ports F --yes",
        ] {
            let noun = line.split(' ').next().and_then(noun_of).expect(line);
            let [old, new] = [line.to_string(), format!("{noun} {line}")]
                .map(|words| parsed(format!("portcullis --context C {words} --as U --output json")));
            assert_eq!(old, new);
        }
    }

    #[test]
    fn about_thirty_commands_are_shown() {
        let shown = command().get_subcommands().filter(|it| !it.is_hide_set()).count();
        assert!(shown <= 32, "{shown}: put a new command under a noun");
    }
}
