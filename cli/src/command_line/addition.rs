//! Adds an enum of subcommands to the clap command tree, and parses and runs them.

use std::fmt;

use clap::{ArgMatches, Command, Subcommand};
use cli_base::error::CliError;
use futures_util::future::LocalBoxFuture;

use crate::context::Globals;

type Start = Box<dyn FnOnce(Globals) -> LocalBoxFuture<'static, Result<(), CliError>>>;
type Parse = Box<dyn FnOnce(&ArgMatches) -> Result<Start, clap::Error>>;

/// The variants of one enum, and their place in the command tree.
pub(super) struct Addition {
    /// The parent command of the variants, and the subcommand after which the help lists them. None: the variants are
    /// top-level commands.
    place: Option<(&'static str, &'static str)>,
    augment: fn(Command) -> Command,
    has: fn(&str) -> bool,
    parse: Parse,
}

/// An added command with its arguments.
pub(crate) struct Parsed {
    pub(super) name: String,
    start: Start,
}

/// Makes each variant of `S` a top-level command.
pub(super) fn top_level<S, F>(run: F) -> Addition
where
    S: Subcommand + 'static,
    F: AsyncFn(&Globals, S) -> Result<(), CliError> + 'static,
{
    let parse: Parse = Box::new(move |matches: &ArgMatches| {
        let command = S::from_arg_matches(matches)?;
        let start: Start = Box::new(move |globals: Globals| Box::pin(async move { run(&globals, command).await }));
        Ok(start)
    });
    Addition { place: None, augment: S::augment_subcommands, has: S::has_subcommand, parse }
}

/// Makes each variant of `S` a subcommand of `parent`. The help lists them after the subcommand `after`, or first if
/// that is empty.
pub(super) fn under<S, F>(parent: &'static str, after: &'static str, run: F) -> Addition
where
    S: Subcommand + 'static,
    F: AsyncFn(&Globals, S) -> Result<(), CliError> + 'static,
{
    Addition { place: Some((parent, after)), ..top_level::<S, F>(run) }
}

impl Addition {
    pub(super) fn add_to(&self, root: Command) -> Command {
        // Augmenting the parent itself would replace its description with that of the enum.
        let added = (self.augment)(Command::new("added"));
        match self.place {
            None => root.subcommands(added.get_subcommands().cloned()),
            Some((parent, after)) => {
                root.mut_subcommands(|sub| if sub.get_name() == parent { insert(sub, after, &added) } else { sub })
            }
        }
    }

    /// Returns `None` if the command line names none of these commands.
    pub(super) fn parse(self, root: &ArgMatches) -> Result<Option<Parsed>, clap::Error> {
        let parent = match self.place {
            None => Some(root),
            Some((parent, _)) => super::leaf(root, &[parent]),
        };
        let Some(parent) = parent else { return Ok(None) };
        let Some(name) = parent.subcommand_name().filter(|name| (self.has)(name)) else { return Ok(None) };
        Ok(Some(Parsed { name: name.to_string(), start: (self.parse)(parent)? }))
    }
}

fn insert(parent: Command, after: &str, added: &Command) -> Command {
    let mut order = listed(&parent);
    let later = order.split_off(order.iter().position(|name| name == after).map_or(0, |index| index + 1));
    order.extend(listed(added).into_iter().chain(later));
    parent.subcommands(added.get_subcommands().cloned()).mut_subcommands(|sub| {
        let index = order.iter().take_while(|name| name.as_str() != sub.get_name()).count();
        sub.display_order(index)
    })
}

/// The names of the subcommands, in the order of the help.
fn listed(command: &Command) -> Vec<String> {
    let mut subcommands = Vec::from_iter(command.get_subcommands());
    subcommands.sort_by_key(|sub| sub.get_display_order());
    subcommands.iter().map(|sub| sub.get_name().to_string()).collect()
}

impl Parsed {
    pub(crate) async fn run(self, globals: Globals) -> Result<(), CliError> {
        (self.start)(globals).await
    }
}

impl fmt::Debug for Parsed {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.name)
    }
}
