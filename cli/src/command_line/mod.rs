//! Parses the command line. To the definitions in `args` it adds nouns, grouped help, common spellings, and the flags
//! and subcommands that cannot be added to those types, because they are released public API.

mod added;
mod addition;
mod guesses;
pub(crate) mod help;
mod layout;
mod nouns;
mod spellings;

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Arg, ArgAction, ArgMatches, CommandFactory};
use cli_base::output::Form;
use model::base::date::BirthDate;

use crate::args::{Cli, Command};
use crate::commands::screening::doubted_chips::DoubtedChips;
use crate::commands::screening::scans::ScanFlags;
pub use crate::compat::parser::parse;
use crate::compat::parser::{check_name_comes_before, cli_from, released_command};
#[doc(hidden)]
pub use layout::with_layout;

const ADDRESS: &str = "address";
const DOB: &str = "dob";
const SEX: &str = "sex";
const BIRTH_PLACE: &str = "birth-place";
const USER: &str = "user";
const STRICT: &str = "strict";
const SOURCE_IDS: &str = "source-ids";
const YES: &str = "yes";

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
    Released(Box<Command>, Box<AddedFlags>),
    Added(addition::Parsed),
}

/// Flags that were added to released commands.
#[derive(Debug, Default)]
pub(crate) struct AddedFlags {
    /// Flag of `lane` and `primary dispose`.
    pub strict: bool,
    /// Flag of `api-key issue`.
    pub source_ids: bool,
    /// Flag of `table import`.
    pub yes: bool,
    /// Flag of `doctor`.
    pub user: Option<String>,
    /// Flag of `query list` and `query report`.
    pub dob: Option<BirthDate>,
    /// Flag of `find`.
    pub address: Option<String>,
    /// Flags of `primary inspect`.
    pub scans: ScanFlags,
    /// Flag of `primary dispose`.
    pub doubted_chips: DoubtedChips,
    /// Flags of `screen`.
    pub particulars: Option<client::v1::Particulars>,
}

/// The complete command definition.
pub fn command() -> clap::Command {
    help::everyday(with_additions(released_command()))
}

/// The definition for completion scripts, which have no use for grouped help or `screen NAME`.
pub(crate) fn for_completion() -> clap::Command {
    with_additions(Cli::command())
}

fn with_additions(command: clap::Command) -> clap::Command {
    let switch =
        |name: &'static str, help: &'static str| Arg::new(name).long(name).action(ArgAction::SetTrue).help(help);
    let command = added::all().iter().fold(command, |command, addition| addition.add_to(command));
    let command = command.arg(help::flag()).mut_subcommands(|sub| match sub.get_name() {
        "doctor" => {
            let help = "Check instead whether this user can do their job; another's account needs user-view";
            sub.arg(
                Arg::new(USER).long(USER).value_name("NAME").conflicts_with_all(["data_dir", "list_days"]).help(help),
            )
        }
        "find" => {
            let help =
                "Find instead the lookouts and subject records with most of these words in one address, best first";
            let fields = ["name", "dob", "nationality", "document", "plate", "registration", "mrz", "threshold"];
            let address = Arg::new(ADDRESS).long(ADDRESS).value_name("WORDS").conflicts_with_all(fields).help(help);
            sub.arg(address.conflicts_with_all(["kind", "save", "saved", "list_saved", "forget"]))
        }
        "query" => sub.mut_subcommands(|verb| {
            let help = "Date of birth of a traveller, or its year or month; shortens pages, and needs --name";
            let dob = Arg::new(DOB).long(DOB).value_name("D").requires("name").help(help);
            verb.arg(dob.value_parser(|text: &str| text.parse::<BirthDate>().map_err(|error| error.reason)))
        }),
        "screen" => {
            let sex = "Sex: female, male or unspecified, or F, M or X. Another sex makes a weak hit a possible match";
            let place = "Place of birth (repeatable). The same place makes a near miss a hit";
            sub.arg(Arg::new(SEX).long(SEX).value_name("S").help(sex))
                .arg(Arg::new(BIRTH_PLACE).long(BIRTH_PLACE).value_name("P").action(ArgAction::Append).help(place))
        }
        "lane" => {
            let help = "Ask for a missing class or reason even if the input is not a terminal, instead of recording \
                        with a warning";
            sub.arg(switch(STRICT, help))
        }
        "primary" => sub.mut_subcommand("inspect", |inspect| inspect.args(ScanFlags::definitions())).mut_subcommand(
            "dispose",
            |dispose| {
                let help = "Fail if a class or a reason is missing, instead of recording the decision with a warning";
                let dispose = dispose.arg(switch(STRICT, help)).arg(DoubtedChips::definition());
                // --request-id stays last, before --help, which clap puts at 999.
                dispose.mut_arg("request_id", |id| id.display_order(998))
            },
        ),
        "table" => {
            sub.mut_subcommand("import", |import| import.arg(switch(YES, "Do not ask for confirmation").short('y')))
        }
        "api-key" => sub.mut_subcommand("issue", |issue| {
            let help = "Make the yente-compatible API give each result the ID of its source list as `id`";
            issue.arg(switch(SOURCE_IDS, help))
        }),
        _ => sub,
    });
    nouns::apply(spellings::apply(layout::add_flags(command)))
}

/// As [`parse`], for the complete definition.
#[doc(hidden)]
pub fn parse_invocation(arguments: impl IntoIterator<Item = OsString>) -> Result<Invocation, clap::Error> {
    let arguments = Vec::from_iter(arguments);
    let definition = || match help::asks_for_all(&arguments) {
        true => help::complete(with_additions(released_command())),
        false => command(),
    };
    let parsed = definition().try_get_matches_from(&arguments);
    let mut matches = parsed.map_err(|error| guesses::explained(&arguments, error))?;
    if let Some(arguments) = spellings::without_replacing(&arguments, nouns::without_noun(&matches)) {
        matches = definition().try_get_matches_from(arguments)?;
    }
    let matches = nouns::without_noun(&matches);
    let added = added::all().into_iter().find_map(|addition| addition.parse(matches).transpose());
    let action = if let Some(parsed) = added {
        Action::Added(parsed?)
    } else {
        let is_set = |path: &[&str], flag: &str| leaf(matches, path).is_some_and(|leaf| leaf.get_flag(flag));
        let query = leaf(matches, &["query"]).and_then(ArgMatches::subcommand);
        let flags = AddedFlags {
            strict: is_set(&["lane"], STRICT) || is_set(&["primary", "dispose"], STRICT),
            source_ids: is_set(&["api-key", "issue"], SOURCE_IDS),
            yes: is_set(&["table", "import"], YES),
            user: leaf(matches, &["doctor"]).and_then(|doctor| doctor.get_one(USER).cloned()),
            dob: query.and_then(|(_, verb)| verb.get_one(DOB).copied()),
            address: leaf(matches, &["find"]).and_then(|find| find.get_one(ADDRESS).cloned()),
            scans: leaf(matches, &["primary", "inspect"]).map(ScanFlags::of).unwrap_or_default(),
            doubted_chips: leaf(matches, &["primary", "dispose"]).map(DoubtedChips::of).unwrap_or_default(),
            particulars: leaf(matches, &["screen"]).map(particulars).transpose()?.flatten(),
        };
        Action::Released(Box::new(cli_from(matches)?.command), Box::new(flags))
    };
    Ok(Invocation {
        context: matches.get_one("context").cloned(),
        identity: matches.get_one("identity").cloned(),
        output: matches.get_one("output").copied().unwrap_or_default(),
        action,
    })
}

/// None without `--sex` and `--birth-place`.
fn particulars(screen: &ArgMatches) -> Result<Option<client::v1::Particulars>, clap::Error> {
    check_name_comes_before(screen, &[SEX, BIRTH_PLACE])?;
    let sex = screen.get_one::<String>(SEX).cloned().unwrap_or_default();
    let birth_places = Vec::from_iter(screen.get_many::<String>(BIRTH_PLACE).into_iter().flatten().cloned());
    Ok((!sex.is_empty() || !birth_places.is_empty()).then_some(client::v1::Particulars { sex, birth_places }))
}

/// The matches of the subcommand at `path`, if that was the one typed. Avoids `subcommand_matches`, which in a debug
/// build panics on a name that the parent does not define.
pub(crate) fn leaf<'a>(matches: &'a ArgMatches, path: &[&str]) -> Option<&'a ArgMatches> {
    path.iter()
        .try_fold(matches, |parent, name| parent.subcommand().filter(|(it, _)| it == name).map(|(_, inner)| inner))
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
    fn commonly_guessed_spellings_are_accepted() {
        for line in [
            "version",
            "restore approve P",
            "restore plan --from B --help",
            "manifest list",
            "user create lee --role officer --port 2404",
            "lookout add --name N --reason R --action refer",
            "subscription add F --until 2027-01-01",
            "crossing list --port 2404 --since 2026-01-01 --until 2026-02-01",
            "report traffic --since 2026-01-01 --until 2026-01-31",
            "notice list --page-size 5",
        ] {
            invocation(&format!("portcullis {line}"));
        }
        let Action::Released(_, flags) = invocation("portcullis query list --name N --birth-date 1970").action else {
            panic!("not a released command")
        };
        assert_eq!(flags.dob, "1970".parse().ok());
    }

    #[test]
    fn batch_takes_its_file_with_or_without_a_flag() {
        for file in ["F", "--in F"] {
            let Ok(Command::Batch(args)) = parsed(&format!("portcullis batch {file} --out O")) else {
                panic!("{file}")
            };
            assert_eq!(args.input, PathBuf::from("F"));
        }
        for wrong in ["--out O", "F --in G --out O"] {
            assert_eq!(parsed(&format!("portcullis batch {wrong}")).expect_err(wrong).exit_code(), 2);
        }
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
    fn screen_takes_a_sex_and_places_of_birth() {
        let line = "portcullis screen Ann Lee --sex F --birth-place Graz";
        let Action::Released(_, flags) = invocation(line).action else { panic!("not a released command") };
        let expected = client::v1::Particulars { sex: "F".into(), birth_places: vec!["Graz".into()] };
        assert_eq!(flags.particulars, Some(expected));
        assert!(parse_invocation("portcullis screen --birth-place New York".split(' ').map(OsString::from)).is_err());
    }

    #[test]
    fn search_is_an_alias_of_find() {
        assert!(matches!(parsed("portcullis search --name Ivan"), Ok(Command::Find(_))));
    }
}
