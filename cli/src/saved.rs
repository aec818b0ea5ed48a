//! Saved queries, which a user can run again by name (requirement F24). They are stored beside the user's session in a
//! private file and hold no results: each run is authorised and audited like the first.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::replace_secret;
use model::base::ids::to_hex;
use model::identity::ssn;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::commands::screening::find::Args;
use crate::commands::screening::screen;

/// The maximum number of saved queries per user.
const SAVED_MAX: usize = 200;

/// A `find` query, without its paging.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Question {
    /// The given values, by flag name.
    pub fields: BTreeMap<String, String>,
    pub kinds: Vec<String>,
    pub threshold: Option<f64>,
}

fn texts(args: &mut Args) -> [(&'static str, &mut Option<String>); 8] {
    // No `..`, so that a new flag must be handled here.
    let screen::Args {
        name,
        dob,
        nationality,
        document,
        plate,
        registration,
        mrz,
        freshness: _,
        limit: _,
        threshold: _,
        redress_number: _,
    } = &mut args.question;
    [
        ("name", name),
        ("dob", dob),
        ("nationality", nationality),
        ("document", document),
        ("plate", plate),
        ("registration", registration),
        ("mrz", mrz),
        ("from", &mut args.from),
    ]
}

impl Question {
    /// The flags to save. A Social Security number is never stored in plaintext, so it cannot be saved.
    pub fn of(args: &mut Args) -> Result<Self, CliError> {
        let given = texts(args).into_iter().filter_map(|(flag, value)| Some((flag.to_string(), value.clone()?)));
        let fields: BTreeMap<_, _> = given.collect();
        if fields.values().any(|value| ssn::guarded(value) != *value || ssn::guarded_text(value) != *value) {
            return Err(CliError::flag(
                "--save",
                "a Social Security number cannot be saved to a file: run the query without --save",
            ));
        }
        Ok(Self { fields, kinds: args.kind.clone(), threshold: args.question.threshold })
    }

    /// Applies the saved flags, except those that are already given.
    pub fn fill(mut self, args: &mut Args) -> Result<(), CliError> {
        args.question.threshold = args.question.threshold.or(self.threshold);
        for (flag, value) in texts(args) {
            *value = value.take().or(self.fields.remove(flag));
        }
        if args.kind.is_empty() {
            args.kind = self.kinds;
        }
        // Ignoring an unknown field would run a different query from the saved one.
        match self.fields.keys().next() {
            Some(flag) => Err(CliError::flag("--saved", format!("it uses `{flag}`, which `find` does not support"))),
            None => Ok(()),
        }
    }

    /// The query as command-line flags.
    pub fn to_flags(&self) -> String {
        let fields = self.fields.iter().map(|(flag, value)| format!("--{flag} {value:?}"));
        let kinds = (!self.kinds.is_empty()).then(|| format!("--kind {}", self.kinds.join(",")));
        let threshold = self.threshold.map(|threshold| format!("--threshold {threshold}"));
        fields.chain(kinds).chain(threshold).collect::<Vec<_>>().join(" ")
    }
}

/// The file of one user's saved queries.
pub struct Saved(PathBuf);

impl Saved {
    /// The file for a user of an agency, beside a context file.
    pub fn beside(context: &Path, agency: &str, user: &str) -> Self {
        let user_digest = to_hex(&Sha256::digest(format!("{agency}/{user}"))[..8]);
        Self(context.with_file_name(format!("saved-{user_digest}.json")))
    }

    /// All saved queries, by name.
    pub fn all(&self) -> Result<BTreeMap<String, Question>, CliError> {
        match cli_base::files::read_up_to(&self.0, cli_base::files::LEDGER_BYTES_MAX) {
            Ok(text) => serde_json::from_slice(&text)
                .map_err(|error| CliError::Usage(format!("{}: {error}; fix or delete it", self.0.display()))),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(BTreeMap::new()),
            Err(error) => Err(CliError::path(&self.0, error)),
        }
    }

    /// The saved query with this name.
    pub fn get(&self, name: &str) -> Result<Question, CliError> {
        self.all()?.remove(name).ok_or_else(|| unknown("--saved", name))
    }

    /// Saves a query, replacing any of the same name.
    pub fn put(&self, name: &str, question: Question) -> Result<(), CliError> {
        let mut all = self.all()?;
        all.insert(name.to_string(), question);
        if all.len() > SAVED_MAX {
            return Err(CliError::flag(
                "--save",
                format!("the limit of {SAVED_MAX} saved queries is reached: remove one with `find --forget`"),
            ));
        }
        replace_secret(&self.0, cli_base::output::json(&all)?.as_bytes())
    }

    /// Deletes a saved query.
    pub fn forget(&self, name: &str) -> Result<(), CliError> {
        let mut all = self.all()?;
        all.remove(name).ok_or_else(|| unknown("--forget", name))?;
        replace_secret(&self.0, cli_base::output::json(&all)?.as_bytes())
    }
}

fn unknown(flag: &str, name: &str) -> CliError {
    CliError::flag(flag, format!("no saved query `{name}`; see `find --list-saved`"))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use clap::Parser;

    use super::*;
    use crate::args::{Cli, Command};

    fn flags(line: &str) -> Args {
        let words = ["portcullis", "find"].into_iter().chain(line.split_whitespace());
        let Command::Find(args) = Cli::parse_from(words).command else { unreachable!() };
        *args
    }

    #[test]
    fn f24_a_saved_query_runs_unchanged_except_for_overriding_flags() {
        let dir = tempfile::tempdir().expect("a directory");
        let of = |user| Saved::beside(&dir.path().join("context.json"), "CBP", user);
        let first = Question::of(&mut flags("--name Petrow --kind crossing --from 2026-01-01 --threshold 0.5"));
        of("ann").put("petrov", first.expect("is kept")).expect("writes");
        let again = |line: &str| {
            let mut args = flags(line);
            of("ann").get("petrov").and_then(|saved| saved.fill(&mut args)).expect("is there");
            Question::of(&mut args).expect("a question").to_flags()
        };
        assert_eq!(again(""), r#"--from "2026-01-01" --name "Petrow" --kind crossing --threshold 0.5"#);
        let later = r#"--dob "1970" --from "2026-06-01" --name "Petrow" --kind query --threshold 0.5"#;
        assert_eq!(again("--from 2026-06-01 --dob 1970 --kind query"), later);
        assert_eq!(std::fs::metadata(of("ann").0).expect("a file").permissions().mode() & 0o077, 0);
        assert!(of("bo").get("petrov").is_err(), "another user's saved query is not found");
        of("ann").forget("petrov").expect("was there");
        assert!(of("ann").forget("petrov").expect_err("is gone").to_string().contains("no saved query `petrov`"));
    }

    #[test]
    fn an_ssn_is_not_saved_and_an_unknown_field_is_rejected() {
        for line in ["--document 123-45-6789", "--registration 123-45-6789"] {
            assert!(Question::of(&mut flags(line)).is_err(), "{line}");
        }
        let misspelt = Question { fields: [("nmae".to_string(), "Ann".to_string())].into(), ..Question::default() };
        assert!(misspelt.fill(&mut flags("--name Bo")).expect_err("unknown").to_string().contains("`nmae`"));
    }
}
