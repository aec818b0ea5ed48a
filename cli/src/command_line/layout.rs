//! Layout files: the flags that say how to read a table, saved for the next file with the same columns.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Command, value_parser};
use cli_base::error::CliError;
use cli_base::files::{read_json, write_atomically};

const LOAD: &str = "layout";
const SAVE: &str = "save-layout";
/// The long name and the ID of each flag of `TableOptions`. The first two are repeatable.
const FLAGS: [(&str, &str); 6] = [
    ("column", "columns"),
    ("ignore-column", "ignored_columns"),
    ("date-order", "date_order"),
    ("sheet", "sheet"),
    ("encoding", "encoding"),
    ("header-row", "header_row"),
];

/// The values of each flag, by its long name.
type Layout = BTreeMap<String, Vec<String>>;

/// Adds the flags to every command that reads a table.
pub(super) fn add_flags(command: Command) -> Command {
    let file = |name: &'static str, help: &'static str| {
        let flag = Arg::new(name).long(name).value_name("FILE").value_parser(value_parser!(PathBuf));
        flag.help(help).help_heading("Reading tables")
    };
    let command = command.mut_subcommands(add_flags);
    if !command.get_arguments().any(|flag| flag.get_id() == "ignored_columns") {
        return command;
    }
    command
        .arg(file(LOAD, "Read the table with the flags that --save-layout saved"))
        .arg(file(SAVE, "Save the flags that say how to read the table, for the next file with the same columns"))
}

/// Adds the flags of `--layout` to the arguments, and writes `--save-layout`.
#[doc(hidden)]
pub fn with_layout(arguments: impl IntoIterator<Item = OsString>) -> Result<Vec<OsString>, clap::Error> {
    let mut arguments = Vec::from_iter(arguments);
    let is_flag = |word: &str| word.starts_with("--layout") || word.starts_with("--save-layout");
    if !arguments.iter().filter_map(|word| word.to_str()).any(is_flag) {
        return Ok(arguments);
    }
    // The caller parses the arguments again, and explains what is wrong with them.
    let Ok(matches) = super::command().try_get_matches_from(&arguments) else { return Ok(arguments) };
    let mut leaf = &matches;
    while let Some((_, inner)) = leaf.subcommand() {
        leaf = inner;
    }
    let added = apply(leaf).map_err(|error| clap::Error::raw(ErrorKind::Io, format!("{error}\n")))?;
    let end = arguments.iter().position(|word| word == "--").unwrap_or(arguments.len());
    arguments.splice(end..end, added);
    Ok(arguments)
}

/// The saved flags that the command line does not override.
fn apply(matches: &ArgMatches) -> Result<Vec<OsString>, CliError> {
    let path = |id: &str| matches.try_get_one::<PathBuf>(id).ok().flatten();
    let mut saved: Layout = path(LOAD).map(|path| read_json(path)).transpose()?.unwrap_or_default();
    let (mut merged, mut added) = (Layout::new(), Vec::new());
    for (at, (long, id)) in FLAGS.into_iter().enumerate() {
        let given = matches.try_get_raw(id).ok().flatten().into_iter().flatten();
        let mut values = Vec::from_iter(given.map(|value| value.to_string_lossy().into_owned()));
        for value in saved.remove(long).unwrap_or_default() {
            if (at < 2 || values.is_empty()) && !values.contains(&value) {
                added.push(OsString::from(format!("--{long}={value}")));
                values.push(value);
            }
        }
        if !values.is_empty() {
            merged.insert(long.to_string(), values);
        }
    }
    if let Some(unknown) = saved.keys().next() {
        return Err(CliError::flag("--layout", format!("{unknown:?} is not a flag for reading tables")));
    }
    if let Some(path) = path(SAVE) {
        if path.exists() && read_json::<Layout>(path).is_err() {
            return Err(CliError::flag(
                "--save-layout",
                "would overwrite a file that is no layout; choose another name",
            ));
        }
        write_atomically(path, format!("{:#}\n", serde_json::json!(merged)).as_bytes())?;
    }
    Ok(added)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saved_flags_come_back_unless_they_are_overridden() {
        let dir = tempfile::tempdir().expect("a folder");
        let file = dir.path().join("layout.json");
        let run = |line: &str| {
            let words = format!("portcullis batch --in a.csv {line}");
            with_layout(words.split(' ').map(OsString::from).chain([file.clone().into_os_string()]))
        };
        assert!(run("--layout").is_err());
        run("--column Wer=name --date-order dmy --sheet 2 --save-layout").expect("saves");
        let arguments = run("--sheet 3 --layout").expect("loads");
        assert_eq!(arguments[8..], ["--column=Wer=name", "--date-order=dmy"]);
        std::fs::write(&file, "name\nAnn Lee\n").expect("writes");
        assert!(run("--save-layout").is_err());
    }
}
