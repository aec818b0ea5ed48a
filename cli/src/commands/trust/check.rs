//! `document trust check`: what a file of trust material holds. It needs no cluster, and trusts nothing.

use std::collections::BTreeSet;
use std::path::PathBuf;

use cli_base::error::CliError;
use emrtd::{Item, MAX_TRUST_FILE_BYTES, TrustFile, read_trust_file};
use model::base::time::UnixMillis;
use serde::Serialize;

use super::{day, files};
use crate::context::Globals;
use crate::view::columns;

pub(super) const HELP: &str = r#"Reads master lists, certificates and revocation lists, in DER, PEM, PKCS #7 or LDIF. A master list's signature shows
that it is unchanged since it was signed, but not who signed it.

Exits with 6 if a master list's signature is wrong or a file holds nothing readable.

JSON: {"certificates","unreadable","revocation_lists","states","master_lists":[...],"problems":[...],"items":[...]}.

Example:
  portcullis document trust check masterlist.ml --output json"#;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Files, or directories of them.
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
}

#[derive(Debug, Default, Serialize)]
struct Report {
    certificates: usize,
    unreadable: usize,
    revocation_lists: usize,
    states: usize,
    master_lists: Vec<MasterList>,
    problems: Vec<String>,
    items: Vec<Line>,
}

#[derive(Debug, Serialize)]
struct MasterList {
    signer: String,
    signed_at: Option<String>,
    signature_valid: bool,
}

#[derive(Debug, Serialize)]
struct Line {
    fingerprint: String,
    kind: &'static str,
    state: String,
    name: String,
    valid_from: String,
    valid_until: Option<String>,
    key: String,
    revoked: usize,
}

fn time(seconds: i64) -> String {
    UnixMillis(u64::try_from(seconds).unwrap_or(0).saturating_mul(1_000)).rfc3339_seconds()
}

fn line(item: &Item) -> Line {
    Line {
        fingerprint: item.fingerprint_hex(),
        kind: item.kind.as_str(),
        state: item.state.clone(),
        name: item.subject.clone(),
        valid_from: time(item.not_before),
        valid_until: item.not_after.map(time),
        key: item.key.clone(),
        revoked: item.entries,
    }
}

impl Report {
    fn add(&mut self, name: &str, file: &TrustFile) {
        self.certificates += file.certificates();
        self.revocation_lists += file.crls();
        self.unreadable += file.unreadable.len();
        self.problems.extend(file.unreadable.iter().map(|it| format!("{name}: entry {}: {}", it.position, it.cause)));
        for list in &file.master_lists {
            self.problems.extend(list.problem.iter().map(|problem| format!("{name}: {problem}")));
            let (signer, signed_at) = (list.signer.clone(), list.signed_at.map(time));
            self.master_lists.push(MasterList { signer, signed_at, signature_valid: list.signature_valid });
        }
        self.items.extend(file.items.iter().map(line));
    }

    fn to_text(&self) -> String {
        let row = |it: &Line| {
            let until = day(it.valid_until.as_deref().unwrap_or_default());
            vec![it.state.clone(), it.kind.to_string(), until, it.fingerprint.clone(), it.name.clone()]
        };
        let mut lines = Vec::new();
        if !self.items.is_empty() {
            lines.push(columns(&["state", "kind", "until", "SHA-256", "name"], self.items.iter().map(row)));
        }
        for list in &self.master_lists {
            let verdict = if list.signature_valid { "valid" } else { "NOT VALID" };
            lines.push(format!("Master list signed by {}: the signature is {verdict}.", list.signer));
        }
        lines.extend(self.problems.iter().map(|problem| format!("Problem: {problem}")));
        let Self { certificates, revocation_lists, states, unreadable, .. } = self;
        lines.push(format!(
            "Certificates: {certificates}. Revocation lists: {revocation_lists}. States: {states}. Unreadable: {unreadable}."
        ));
        lines.join("\n")
    }
}

pub(super) fn run(globals: &Globals, args: &Args) -> Result<(), CliError> {
    let (mut report, mut failure) = (Report::default(), None);
    let paths = files::expand(&args.files)?;
    if paths.is_empty() {
        return Err(CliError::Usage("there is no file to check".into()));
    }
    for path in paths {
        let name = path.display().to_string();
        match read_trust_file(&files::read(&path, MAX_TRUST_FILE_BYTES)?) {
            Ok(file) => {
                report.add(&name, &file);
                if file.master_lists.iter().any(|list| !list.signature_valid) {
                    failure = Some(format!("{name}: the master list's signature is not valid"));
                } else if file.items.is_empty() {
                    failure = Some(format!("{name}: holds no readable certificate or revocation list"));
                }
            }
            Err(error) => {
                report.unreadable += 1;
                report.problems.push(format!("{name}: {error}"));
                failure = Some(format!("{name}: {error}"));
            }
        }
    }
    report.states = BTreeSet::from_iter(report.items.iter().map(|it| &it.state).filter(|it| !it.is_empty())).len();
    globals.output.show(&report, Report::to_text)?;
    failure.map_or(Ok(()), |failure| Err(CliError::Verification(failure)))
}
