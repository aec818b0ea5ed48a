//! `policy`: access policies, which are checked locally and put in force by two people.

use model::access::function::Function;
use model::base::printable::check_reviewable;
use std::path::{Path, PathBuf};

use access::{Bundle, BundleError, Corpus, CorpusError};
use cli_base::error::CliError;
use client::{Client, v1};
use model::base::ids::to_hex;
use sha2::{Digest, Sha256};

use super::{Versioned, budgets};
use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::view::people::policy::{Checked, Policies};

/// The commands about access policies.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Show the active and proposed access policies.
    Show {
        /// Show an earlier version.
        #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
        version: u64,
        /// Print only the text of the proposal, to save as a file.
        #[arg(long)]
        proposed: bool,
    },
    /// Print this version's built-in policies, to compare with your own after an upgrade.
    BuiltIn,
    /// Check a file offline: its syntax, its conformance to the schema, and every test case in the corpus.
    Check {
        /// Policies in Cedar.
        file: PathBuf,
    },
    /// Propose the next version; another person must approve it.
    Propose(Propose),
    /// Approve and activate another user's proposal.
    Approve(Approve),
    /// Show or set the daily quotas of distinct records a user may see.
    Budgets(budgets::Args),
}

const HELP: &str = r#"Every version is kept, so that any decision can be reproduced. Both users need the function access-policies.
  portcullis access policy show --output json | jq -r .policies.text > policies.cedar
  portcullis access policy check policies.cedar
  portcullis access policy propose policies.cedar
  portcullis access policy show --proposed > theirs.cedar     (the other person reads it)
  portcullis access policy approve --file theirs.cedar"#;

/// Flags of `access policy propose`.
#[derive(Debug, clap::Args)]
pub struct Propose {
    /// Policies in Cedar.
    pub file: PathBuf,
    #[command(flatten)]
    pub versioned: Versioned,
}

/// Flags of `access policy approve`.
#[derive(Debug, clap::Args)]
#[command(after_help = "You approve exactly the text you read: if the proposal has changed since, the command is refused (exit code 7).",
    group(clap::ArgGroup::new("read").required(true)))]
pub struct Approve {
    /// The text that you read.
    #[arg(long, value_name = "FILE", group = "read")]
    pub file: Option<PathBuf>,
    /// The SHA-256 of the text that you read, as `access policy show` gives it.
    #[arg(long, value_name = "HEX", group = "read")]
    pub sha256: Option<String>,
    /// Version to approve [default: the proposal's].
    #[arg(long, value_name = "V")]
    pub version: Option<u64>,
    #[command(flatten)]
    pub once: Once,
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Show { version, proposed } => show(globals, version, proposed).await,
        Command::BuiltIn => {
            let bundle = Bundle::built_in().map_err(|error| CliError::Failed(error.to_string()))?;
            globals.output.bytes(bundle.text().as_bytes())
        }
        Command::Check { file } => check(globals, &file),
        Command::Propose(args) => propose(globals, args).await,
        Command::Approve(args) => approve(globals, args).await,
        Command::Budgets(args) => budgets::run(globals, args).await,
    }
}

async fn show(globals: &Globals, version: u64, proposed: bool) -> Result<(), CliError> {
    let answer =
        globals.client_for(Function::AccessPolicies)?.access_policies(v1::GetAccessPoliciesRequest { version }).await?;
    if proposed {
        let found = answer.proposed.ok_or_else(|| CliError::Failed("nothing is proposed".into()))?;
        if let Err(error) = check_reviewable("the proposal", &found.text) {
            cli_base::output::note(&found.text);
            return Err(CliError::Failed(format!("{error}; do not approve it")));
        }
        // Byte for byte, so that its SHA-256 is that of the proposal.
        return globals.output.bytes(found.text.as_bytes());
    }
    globals.output.show(&Policies::from(answer), Policies::to_text)
}

fn read(path: &Path) -> Result<String, CliError> {
    let text = cli_base::files::read_text(path).map_err(|error| CliError::path(path, error))?;
    check_reviewable("text", &text)?;
    Ok(text)
}

/// The faults that the nodes' own checks find in a policy text.
fn faults(text: &str) -> Result<usize, Vec<String>> {
    let one = |error: BundleError| vec![error.to_string()];
    let bundle = Bundle::load(text).map_err(one)?;
    let corpus = Corpus::built_in().map_err(|error| one(error.into()))?;
    match bundle.check_corpus(&corpus) {
        Ok(()) => Ok(bundle.len()),
        Err(CorpusError::Mismatches(cases)) => Err(cases.iter().map(|case| format!("case {case}")).collect()),
        Err(other) => Err(vec![other.to_string()]),
    }
}

fn check(globals: &Globals, path: &Path) -> Result<(), CliError> {
    let text = read(path)?;
    let (policies, faults) = match faults(&text) {
        Ok(policies) => (Some(policies), Vec::new()),
        Err(faults) => (None, faults),
    };
    let text_sha256 = to_hex(&Sha256::digest(text.as_bytes()));
    let checked = Checked { file: path.display().to_string(), text_sha256, policies, faults };
    globals.output.show(&checked, Checked::to_text)?;
    match checked.faults.len() {
        0 => Ok(()),
        count => Err(CliError::Failed(format!("{}: {count} of the policy checks failed", path.display()))),
    }
}

async fn propose(globals: &Globals, args: Propose) -> Result<(), CliError> {
    let Propose { file, versioned } = args;
    let text = read(&file)?;
    if let Err(faults) = faults(&text) {
        return Err(CliError::Usage(format!("{}: {}", file.display(), faults.join("; "))));
    }
    let sha256 = to_hex(&Sha256::digest(text.as_bytes()));
    let client = globals.client_for(Function::AccessPolicies)?;
    let in_force = async || Ok(current_policies(&client).await?.policies.map_or(0, |policies| policies.version));
    let expected_version = versioned.or_read(in_force).await?;
    let send = async |request_id| {
        client.propose_access_policies(v1::ProposeAccessPoliciesRequest { request_id, text, expected_version }).await
    };
    let confirmation = |put: &crate::view::record::Change| {
        format!("proposed version {}, SHA-256 {sha256}: another person must approve it", put.version)
    };
    versioned.send(globals, &client, expected_version, send, confirmation).await
}

async fn current_policies(client: &Client) -> Result<v1::AccessPoliciesResponse, client::ClientError> {
    client.access_policies(v1::GetAccessPoliciesRequest { version: 0 }).await
}

async fn approve(globals: &Globals, args: Approve) -> Result<(), CliError> {
    let Approve { file, sha256, version, once } = args;
    let text_sha256 = match (file, sha256) {
        (Some(file), _) => to_hex(&Sha256::digest(read(&file)?.as_bytes())),
        (None, sha256) => sha256.unwrap_or_default(),
    };
    if once.request_id.is_some() && version.is_none() {
        return Err(CliError::flag("--request-id", "name the --version that the first attempt was for"));
    }
    let client = globals.client_for(Function::AccessPolicies)?;
    let version = match version {
        Some(version) => version,
        None => {
            let proposed = current_policies(&client).await?.proposed;
            proposed.ok_or_else(|| CliError::Failed("nothing is proposed".into()))?.version
        }
    };
    let request_id = once.id(&client);
    let message = v1::ApproveAccessPoliciesRequest { request_id: request_id.clone(), version, text_sha256 };
    let put = crate::view::record::Change::new(client.approve_access_policies(message).await?, request_id);
    globals.output.show(&put, |put| format!("version {} is in force", put.version))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_policy_gets_the_nodes_checks_and_every_failure_is_reported() {
        let built_in = Bundle::built_in().expect("parses");
        assert_eq!(faults(built_in.text()), Ok(built_in.len()));
        let not_cedar = faults("permit everything").expect_err("the text is not Cedar");
        assert!(not_cedar[0].contains("do not parse"), "{not_cedar:?}");
        // Without rule R04, users whose course has lapsed are not refused. The test cases that expect a refusal then
        // fail, and are reported by name.
        let (before, rest) = built_in.text().split_once("@id(\"R04\")").expect("the built-in policies have rule R04");
        let (_, after) = rest.split_once("@id(").expect("another rule follows R04");
        let faults = faults(&format!("{before}@id({after}")).expect_err("a rule is gone");
        assert!(!faults.is_empty() && faults.iter().all(|fault| fault.starts_with("case `")), "{faults:?}");
    }
}
