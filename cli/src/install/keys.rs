//! The keys of each section. They are the long flags of the section's program, and a few that `serve` reads itself.

use std::any::TypeId;
use std::path::PathBuf;

use clap::{Arg, ArgAction, Command};

use super::config::Kind;

/// The OS user of a section's processes.
pub(crate) const RUN_AS: &str = "run-as";
/// The authority that renews a section's certificate.
pub(crate) const RENEW_FROM: &str = "renew-from";
/// The interval of `[refresh]`.
pub(crate) const EVERY_MINUTES: &str = "every-minutes";
/// The keys that are not passed on as flags.
pub(super) const OWN: [&str; 3] = [RUN_AS, RENEW_FROM, EVERY_MINUTES];

/// Keys that belong only to a node's first start. If they stayed in the file, a node that has lost its disk would
/// found, join or restore a cluster again under its old id.
pub(super) const FIRST_START: [&str; 6] =
    ["cluster-id", "initial-members", "founding-file", "join", "restore", "restore-from"];

/// What a key holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Type {
    Switch,
    Number,
    /// A string, or a number, which the program parses.
    Text,
    Address,
    /// Relative to the file. One that starts with `s3://` is passed on unchanged.
    Path,
    Texts,
    Paths,
}

impl Type {
    pub(super) fn expected(self) -> &'static str {
        match self {
            Self::Switch => "true or false",
            Self::Number => "a whole number that is not negative, without quotes",
            Self::Text => "a string or a whole number",
            Self::Address => "\"HOST:PORT\"",
            Self::Path => "a path in quotes",
            Self::Texts => "a list of strings",
            Self::Paths => "a list of paths",
        }
    }
}

/// The node's flags by type, listed by hand because this crate cannot see their definition. A black-box test compares
/// the list with `portcullis-node --help`.
const NODE: [(Type, &str); 7] = [
    (Type::Switch, "plain-text http-beyond-loopback lock-memory"),
    (
        Type::Number,
        "node-id records-groups island-hours spool-events backup-hours backup-log-seconds backup-keep disk-reserve \
         feature-level heartbeat-ms election-timeout-ms snapshot-entries keep-entries searches served-at-once \
         rate-factor witness-every storage-memory traces-per-mille repair-after-seconds split-above-mib journal-mib",
    ),
    (Type::Text, "cluster-id initial-members region zone port-code traces"),
    (Type::Address, "listen bind http join"),
    (
        Type::Path,
        "data-dir key-file key-service founding-file backup-dir tls-certificate tls-key tls-ca witnesses witness-ca \
         oidc-providers archive archive-copy restore",
    ),
    (Type::Texts, "card-policy serves-port"),
    (Type::Paths, "spool-dir tls-crl restore-from"),
];

impl Kind {
    /// The words after `portcullis` that run the section; none for the node, which is a program of its own.
    pub(super) fn words(self) -> &'static [&'static str] {
        match self {
            Self::Node => &[],
            Self::Authority => &["authority", "serve"],
            Self::Portal => &["portal"],
            Self::Gateway => &["gateway"],
            Self::Refresh => &["source", "refresh"],
            Self::Mail => &["notice", "mail"],
        }
    }

    /// The keys that a section must have, apart from those that the `portcullis` argument parser already requires.
    pub(super) fn required(self) -> &'static [&'static str] {
        match self {
            Self::Node => &["node-id", "listen", "http", "data-dir", "key-file"],
            Self::Refresh | Self::Mail => &["context"],
            Self::Authority | Self::Portal | Self::Gateway => &[],
        }
    }
}

/// The keys of a section. `root` is the definition of the command line.
pub(super) fn of(kind: Kind, root: &Command) -> Vec<(String, Type)> {
    let mut keys = vec![(RUN_AS.to_string(), Type::Text), (RENEW_FROM.to_string(), Type::Address)];
    if kind == Kind::Node {
        for (holds, names) in NODE {
            keys.extend(names.split(' ').map(|name| (name.to_string(), holds)));
        }
    } else if let Some(command) = kind.words().iter().try_fold(root, |parent, word| parent.find_subcommand(*word)) {
        keys.extend(command.get_arguments().filter_map(|arg| Some((arg.get_long()?.to_string(), type_of(arg)))));
    }
    if kind == Kind::Refresh {
        keys.extend([("context".to_string(), Type::Path), (EVERY_MINUTES.to_string(), Type::Number)]);
    }
    if kind == Kind::Mail {
        keys.push(("context".to_string(), Type::Path));
    }
    keys
}

fn type_of(arg: &Arg) -> Type {
    let is_path = arg.get_value_parser().type_id() == TypeId::of::<PathBuf>();
    match arg.get_action() {
        ArgAction::SetTrue => Type::Switch,
        ArgAction::Append if is_path => Type::Paths,
        ArgAction::Append => Type::Texts,
        _ if is_path => Type::Path,
        _ => Type::Text,
    }
}
