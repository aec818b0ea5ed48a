//! `team`: the administrators and the small-team profile.

use cli_base::error::CliError;
use client::v1;
use client::v1::propose_request::Bundle;
use model::access::function::Function;
use serde_json::json;

use super::proposal::{Progress, propose};
use super::replace;
use crate::context::Globals;
use crate::messages::to_json;
use crate::view::columns;

const HELP: &str = "\
An administrator may assign every function. With the small-team profile, two administrators are enough for every \
two-person rule. Each change is a proposal: a national control officer of the operating agency makes it, and a second \
runs `portcullis approve`. Needs feature level 13.

Examples:
  portcullis access team delegate --with bob --dry-run
  portcullis access team delegate --with bob
  portcullis access team profile small-team
  portcullis access team replace ann --with cy
  portcullis access team passkeys required";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Show, appoint or replace the administrators, and choose the small-team profile.
    #[command(subcommand, after_help = HELP)]
    Team(Verb),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Verb {
    /// Show the profile and the administrators.
    Show,
    /// Show whether approvers who sign in by password need a passkey, or propose to change that; needs feature level 15.
    Passkeys {
        /// The new setting. To require passkeys, both signers must have one.
        #[arg(value_parser = ["required", "optional"])]
        setting: Option<String>,
    },
    /// Propose to switch the profile.
    Profile {
        /// The new profile.
        #[arg(value_parser = ["small-team", "standard"])]
        profile: String,
    },
    /// Propose to make you and another national control officer administrators, and to create the built-in roles.
    Delegate {
        /// The other national control officer, who approves it.
        #[arg(long, value_name = "USER")]
        with: String,
        /// Only show what would change.
        #[arg(long)]
        dry_run: bool,
    },
    /// Propose to hand an administrator's place and accounts over to a new user, and write that user's folder.
    #[command(after_help = replace::HELP)]
    Replace(replace::Args),
}

pub(crate) async fn run(globals: &Globals, Command::Team(verb): Command) -> Result<(), CliError> {
    let (client, bundle) = match verb {
        Verb::Show => {
            let team = globals.client_for(Function::UserView)?.team().await?;
            return globals.output.show(&to_json(&team)?, |_| to_text(&team));
        }
        Verb::Replace(args) => return replace::run(globals, args).await,
        Verb::Passkeys { setting: None } => {
            let required = globals.client()?.list_passkeys(v1::ListPasskeysRequest {}).await?.required;
            let text = format!("Passkeys are {} for approvers.", if required { "required" } else { "optional" });
            return globals.output.show(&json!({ "required": required }), |_| text);
        }
        Verb::Passkeys { setting: Some(setting) } => {
            let (client, required) = (globals.client_for(Function::FunctionGrant)?, setting == "required");
            let request = v1::ProposePasskeyRequirementRequest { request_id: String::new(), required };
            let change = client.propose_passkey_requirement(request).await?;
            return globals.output.show(&Progress::after(&client, change).await, Progress::to_text);
        }
        Verb::Profile { profile } => {
            let bundle = Bundle::Profile(v1::ProposedProfile { small_team: profile == "small-team" });
            (globals.client_for(Function::FunctionGrant)?, bundle)
        }
        Verb::Delegate { with, dry_run } => {
            let client = globals.client_for(Function::FunctionGrant)?;
            let users = vec![client.config().user.clone(), with];
            if dry_run {
                let changes = client.preview_delegation(v1::PreviewDelegationRequest { users }).await?.changes;
                let text = if changes.is_empty() { "Nothing would change.".into() } else { changes.join("\n") };
                return globals.output.show(&json!({ "changes": changes }), |_| text);
            }
            (client, Bundle::Delegation(v1::ProposedDelegation { users }))
        }
    };
    globals.output.show(&propose(&client, bundle).await?, Progress::to_text)
}

fn to_text(team: &v1::TeamResponse) -> String {
    let mut text = format!("Profile: {}", if team.small_team { "small-team" } else { "standard" });
    if !team.switched_by.is_empty() {
        text += &format!(", since {} (approved by {})", team.switched_at, team.switched_by);
    }
    if team.administrators.is_empty() {
        return text + "\nThere are no administrators, or you lack user-view to see them.";
    }
    let row = |it: &v1::TeamAdministrator| {
        let state = match (it.active, it.lacks.is_empty()) {
            (false, _) => "suspended".to_string(),
            (true, true) => "active".to_string(),
            (true, false) => format!("blocked by {}", it.lacks.join(", ")),
        };
        vec![it.user.clone(), state, it.renew_by.clone()]
    };
    format!("{text}\n{}", columns(&["administrator", "state", "renew by"], team.administrators.iter().map(row)))
}
