//! `team replace`: proposes a successor for an administrator, and writes the successor's folder.

use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::system::{SystemClock, SystemEntropy};
use client::v1;
use model::access::function::Function;
use model::access::team::BuiltInRole;
use model::base::ids::UserId;
use model::base::time::Clock;
use model::crypto::certificate::CertificateName;
use portal::invitees::{self, Invitee, Proposer};
use serde::Serialize;

use super::proposal::{Progress, paragraphs, proposed};
use crate::context::Globals;
use crate::install::folder::is_folder_name;
use crate::install::site::Site;
use crate::install::succession::{NewFolder, Order, expect_successor};

pub(super) const HELP: &str = r#"Run it in the installation's folder, best as the administrator who leaves. It writes admins/NEW with a context,
certificate, signing key and invitation. Hand that folder over and keep no copy; then another administrator runs
`portcullis approve ID`.
NEW then manages OLD's accounts, and OLD is closed permanently. In the standard profile, the people who record
eligibility (`user standing`) and approve accounts sign too. Needs feature level 15.

JSON: {"proposal","state","summary","changes","needs","folder"}.

Example:
  portcullis access team replace ann --with cy --name "Cy Roe""#;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The administrator who leaves.
    #[arg(value_name = "OLD")]
    leaving: String,
    /// The successor's ID, which no account has had.
    #[arg(long, value_name = "NEW")]
    with: String,
    /// The successor's full name [default: the ID].
    #[arg(long, value_name = "N")]
    name: Option<String>,
    /// When their background investigation was completed: YYYY-MM-DD or attested [default: attested].
    #[arg(long, value_name = "D")]
    investigated: Option<String>,
    /// When they passed the awareness course: YYYY-MM-DD or attested [default: attested].
    #[arg(long, value_name = "D")]
    course: Option<String>,
    /// With your own CA: a folder with ca.pem, user-NEW.pem and user-NEW.key.
    #[arg(long, value_name = "DIR")]
    certificates: Option<PathBuf>,
    /// The successor's folder, which must not exist [default: admins/NEW].
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

#[derive(Serialize)]
struct Proposed {
    #[serde(flatten)]
    progress: Progress,
    folder: PathBuf,
}

impl Args {
    /// The successor, without stations and certificate.
    fn invitee(&self) -> Result<Invitee, CliError> {
        let invitee = Invitee {
            user: self.with.clone(),
            role: BuiltInRole::Administrator.to_string(),
            name: self.name.clone().unwrap_or_default(),
            investigated: self.investigated.clone().unwrap_or_default(),
            course: self.course.clone().unwrap_or_default(),
            ..Invitee::default()
        };
        match invitee.problems(SystemClock.now()).into_iter().next() {
            Some(problem) if problem.field == "user" => Err(CliError::flag("--with", problem.reason)),
            Some(problem) => Err(CliError::flag(&format!("--{}", problem.field), problem.reason)),
            None if !is_folder_name(&self.with) => Err(CliError::flag("--with", "cannot be the name of a folder")),
            None => Ok(invitee),
        }
    }
}

pub(super) async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let (mut invitee, user) = (args.invitee()?, UserId::new(&args.with)?);
    let (file, context) = (globals.context_path()?, globals.acting_for(Function::FunctionGrant)?);
    let cluster =
        context.cluster()?.ok_or_else(|| CliError::Usage("your context has no certificate of a cluster".into()))?;
    let client = context.client(file)?;
    let team = client.team().await?;
    if !team.caller_is_administrator {
        return Err(CliError::Failed(format!(
            "only an administrator proposes a replacement, and {} is none",
            context.user
        )));
    }
    if team.administrators.iter().all(|it| it.user != args.leaving) {
        return Err(CliError::Usage(format!(
            "{} is not an administrator; see `portcullis access team show`",
            args.leaving
        )));
    }
    invitee.ports = client.get_user(v1::GetUserRequest { user: args.leaving.clone() }).await?.stations;
    invitee.certificates = vec![CertificateName::user(cluster, user.clone()).to_string()];

    let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
    let station = invitee.ports.first().unwrap_or(&context.port);
    // Without a portal there is no link, and the successor uses the certificate.
    let invitation = Site::of(file).portal.map(|url| {
        let secret = invitees::new_secret(&entropy);
        (portal::invitation::link(&url, &args.with, &context.agency, station, &secret), secret)
    });
    let (link, secret) = invitation.unzip();
    let proposer = Proposer { agency: &context.agency, port: &context.port, control_officer: &context.user };
    let successor = Some(invitee.account(proposer, secret.as_deref()));
    let (out, certificates) = (args.out.as_deref(), args.certificates.as_deref());
    let order = Order { cluster, user: &user, station, link: link.as_deref(), out, certificates };
    let folder = NewFolder::create(&order, context.clone(), file, &entropy)?;

    let (request_id, leaving, signing_key) = (String::new(), args.leaving.clone(), folder.key.to_vec());
    let answer =
        client.propose_replacement(v1::ProposeReplacementRequest { request_id, leaving, successor, signing_key }).await;
    let progress = proposed(&client, answer).await?;
    let folder = match folder.complete() {
        Ok(dir) => dir,
        Err(error) => {
            let (request_id, id) = (String::new(), progress.proposal.clone());
            if client.withdraw_proposal(v1::WithdrawProposalRequest { request_id, id }).await.is_err() {
                note(format!("withdraw the proposal: `portcullis approve {} --withdraw`", progress.proposal));
            }
            return Err(error);
        }
    };
    if let Err(error) = expect_successor(file, &args.leaving, &args.with) {
        note(format!("warning: {error}"));
    }
    globals.output.show(&Proposed { progress, folder }, |Proposed { progress, folder }| {
        let handover = format!("Give the folder {} to {user} and nobody else, and keep no copy.", folder.display());
        paragraphs([Some(progress.headline()), Some(handover), progress.next_step()])
    })
}
