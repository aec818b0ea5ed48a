//! `user add` and `user invite`: propose accounts, and give their holders an invitation.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::files::write_secret;
use cli_base::output::note;
use cli_base::system::{SystemClock, SystemEntropy};
use client::v1::propose_request::Bundle;
use client::{Client, ErrorKind, v1};
use lists::TableOptions;
use model::access::function::Function;
use model::access::principal::Category;
use model::base::limits::PAGE_MAX;
use model::base::time::Clock;
use portal::invitees::{self, Existing, Invitee, Proposer, Sheet};
use serde::Serialize;
use table::{Input, OutputFormat};

use super::proposal::{Progress, paragraphs, propose};
use crate::context::Globals;
use crate::install::site::Site;

const DETAILS: &str = "Account";
const ELIGIBILITY: &str = "Eligibility";

const ADD_HELP: &str = r#"Proposes the account with its role and eligibility; it exists once others have approved it (`portcullis approve`).
The invitation is shown once, and works once, for three days from the last approval. Needs user-request and feature level 13.

`attested` means that the signer who records eligibility vouches for it as of that day. If you are not a control
officer, you get no invitation; the account's control officer runs `user invite` after the approval.

A file has up to 250 rows, with the column `user` and any of the flags above as further columns. The flags fill its empty
cells; an empty investigated, course or nationality takes no default. If one row is wrong, nobody is invited.

JSON: {"proposal","state","summary","changes","needs","invitations":[{"user","link","secret"}],"file"}. With --file, links
and secrets are only in the file.

Examples:
  portcullis user add lee --role officer --port 2404 --name "Ann Lee"
  portcullis user add --file people.xlsx --role officer"#;

const INVITE_HELP: &str = r#"Run by the account's control officer or a national one. The new invitation replaces any earlier one, and whoever uses it
sets the account's password. With the small-team profile, a second administrator approves it first, and
administrators invite themselves.

Example:
  portcullis user invite lee"#;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Propose a new user with a role, or many from a spreadsheet, and get their invitation links.
    #[command(after_help = ADD_HELP)]
    Add(Box<Add>),
    /// Replace an expired or lost invitation, or reset a password.
    #[command(after_help = INVITE_HELP)]
    Invite {
        /// The user.
        user: String,
        #[command(flatten)]
        address: PortalFlag,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct PortalFlag {
    /// The portal's address [default: the installation's].
    #[arg(long, value_name = "URL", value_parser = web_address)]
    portal: Option<String>,
}

/// Validates a portal address, to which secrets will be sent.
pub(crate) fn web_address(text: &str) -> Result<String, String> {
    channel::download::uses_tls(text).map_err(|error| error.to_string())?;
    Ok(text.trim_end_matches('/').to_string())
}

impl PortalFlag {
    pub(crate) fn url(&self, site: &Site) -> Option<String> {
        self.portal.clone().or_else(|| site.portal.clone())
    }
}

#[derive(Debug, clap::Args)]
pub(crate) struct Add {
    /// The account's ID, with which its holder signs in. It can never be used again.
    #[arg(required_unless_present = "file")]
    user: Option<String>,
    /// officer, secondary-officer, analyst, supervisor, data-manager, auditor, operator or administrator (see
    /// `access role built-in`), or a role of this cluster, such as screener or list-manager under the screening profile.
    #[arg(long, value_name = "ROLE", required_unless_present = "file")]
    role: Option<String>,
    /// A port where the user works (repeatable); officers and supervisors need one [default: yours].
    #[arg(long, alias = "station", value_name = "CODE")]
    port: Vec<String>,
    /// Full name; stored encrypted, like the contact and the badge [default: the ID].
    #[arg(long, value_name = "N")]
    name: Option<String>,
    /// Email address or telephone number.
    #[arg(long, value_name = "TEXT")]
    contact: Option<String>,
    /// Badge number.
    #[arg(long, value_name = "NO")]
    badge: Option<String>,
    /// Read the users from this xlsx or CSV file.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["user", "name", "contact", "badge", "certificate"])]
    file: Option<PathBuf>,
    /// The private file for their links, xlsx or CSV [default: NAME-invitations beside --file].
    #[arg(long, value_name = "FILE", conflicts_with = "user")]
    out: Option<PathBuf>,
    #[command(flatten)]
    address: PortalFlag,
    /// The user's agency [default: yours].
    #[arg(long, value_name = "A", help_heading = DETAILS)]
    agency: Option<String>,
    /// The account's control officer, who must also sign [default: you, or else your own control officer].
    #[arg(long, value_name = "USER", help_heading = DETAILS)]
    control_officer: Option<String>,
    /// A supervisor (repeatable).
    #[arg(long, value_name = "USER", help_heading = DETAILS)]
    supervisor: Vec<String>,
    /// The account's category [default: the built-in role's, or general].
    #[arg(long, value_name = "C", help_heading = DETAILS)]
    category: Option<String>,
    /// A dataset (repeatable): tecs, apis, niis, bci, seacats [default: the built-in role's, or tecs].
    #[arg(long, value_name = "D", help_heading = DETAILS)]
    dataset: Vec<String>,
    /// The name in a smart card that log-on accepts (repeatable).
    #[arg(long, value_name = "NAME", help_heading = DETAILS)]
    certificate: Vec<String>,
    /// The need to know [default: the built-in role's description].
    #[arg(long, value_name = "TEXT", help_heading = DETAILS)]
    justification: Option<String>,
    /// The favourably adjudicated investigation: bi or anaci [default: bi].
    #[arg(long, value_name = "KIND", help_heading = ELIGIBILITY)]
    investigation: Option<String>,
    /// When it was completed: YYYY-MM-DD or attested [default: attested].
    #[arg(long, value_name = "D", help_heading = ELIGIBILITY)]
    investigated: Option<String>,
    /// When the awareness course was passed: YYYY-MM-DD, attested, or none to take it here [default: attested].
    #[arg(long, value_name = "D", help_heading = ELIGIBILITY)]
    course: Option<String>,
    /// When the NCIC test was passed: YYYY-MM-DD, attested or none [default: none].
    #[arg(long, value_name = "D", help_heading = ELIGIBILITY)]
    ncic: Option<String>,
    /// national or foreign-service [default: national].
    #[arg(long, value_name = "N", help_heading = ELIGIBILITY)]
    nationality: Option<String>,
    #[command(flatten)]
    table: TableOptions,
}

impl Add {
    fn invitee(&self) -> Invitee {
        let text = |flag: &Option<String>| flag.clone().unwrap_or_default();
        Invitee {
            user: text(&self.user),
            role: text(&self.role),
            ports: self.port.clone(),
            name: text(&self.name),
            contact: text(&self.contact),
            badge: text(&self.badge),
            agency: text(&self.agency),
            control_officer: text(&self.control_officer),
            supervisors: self.supervisor.clone(),
            category: text(&self.category),
            datasets: self.dataset.clone(),
            certificates: self.certificate.clone(),
            investigation: text(&self.investigation),
            investigated: text(&self.investigated),
            course: text(&self.course),
            ncic: text(&self.ncic),
            nationality: text(&self.nationality),
            justification: text(&self.justification),
        }
    }
}

#[derive(Serialize)]
struct Invitation {
    user: String,
    /// None without a portal.
    link: Option<String>,
    secret: String,
}

impl Invitation {
    fn new(portal: Option<&str>, user: &str, agency: &str, port: Option<&String>, secret: String) -> Self {
        let link = portal.zip(port).map(|(url, port)| portal::invitation::link(url, user, agency, port, &secret));
        Self { user: user.into(), link, secret }
    }

    fn to_text(&self) -> String {
        let (user, terms) = (&self.user, "It is shown once, and works for three days from when it takes effect");
        match &self.link {
            Some(link) => format!("Give this link to {user} and nobody else. {terms}:\n  {link}"),
            None => format!("Give this secret to {user} and nobody else. {terms}:\n  {}\n{NO_PORTAL}", self.secret),
        }
    }
}

const NO_PORTAL: &str = "No portal is known (see --portal). The holder saves the secret in a file and, with a context of \
                         their own, runs:\n  portcullis account password --enrolment FILE";

#[derive(Serialize)]
struct Invited {
    #[serde(flatten)]
    progress: Progress,
    invitations: Vec<Invitation>,
    /// The file that holds the invitations, if they are not printed.
    file: Option<PathBuf>,
}

impl Invited {
    fn to_text(&self, has_portal: bool) -> String {
        let handover = match (&self.file, self.invitations.first()) {
            (Some(file), _) => format!(
                "The invitations are in {}. Give each person their own, then delete the file. They work for three days \
                 from the approval.\n{}",
                file.display(),
                if has_portal { "" } else { NO_PORTAL }
            ),
            (None, Some(invitation)) => invitation.to_text(),
            (None, None) => "After the approval, the control officer runs `portcullis user invite USER`.".into(),
        };
        paragraphs([Some(self.progress.headline()), Some(handover.trim_end().into()), self.progress.next_step()])
    }
}

pub(crate) async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
    let site = Site::of(globals.context_path()?);
    let (invited, portal) = match command {
        Command::Add(args) => {
            let portal = args.address.url(&site);
            (add(globals, &args, portal.as_deref(), &entropy).await?, portal)
        }
        Command::Invite { user, address } => {
            let portal = address.url(&site);
            (invite(globals, user, portal.as_deref(), &entropy).await?, portal)
        }
    };
    globals.output.show(&invited, |invited| invited.to_text(portal.is_some()))
}

/// The users to add: those in `--file`, or else the single user that the flags describe.
fn read(args: &Add, existing: &Existing) -> Result<Sheet, CliError> {
    let (invitee, now) = (args.invitee(), SystemClock.now());
    let Some(path) = &args.file else {
        return match invitee.problems(now).into_iter().chain(existing.problems(&invitee)).next() {
            Some(problem) if problem.field == "user" => Err(problem.into()),
            Some(problem) => Err(CliError::flag(&format!("--{}", problem.field.replace('_', "-")), problem.reason)),
            None => Ok(Sheet { invitees: vec![(1, invitee)], warnings: Vec::new() }),
        };
    };
    let unusable = |reason: String| CliError::Usage(format!("{}: {reason}", path.display()));
    let input = Input::open(path).map_err(|error| unusable(error.to_string()))?;
    invitees::read(&input, &args.table.for_reader(), &invitee, existing, now)
        .map_err(|error| unusable(error.to_string()))
}

/// The file for the links of a spreadsheet.
fn links_path(input: &Path, out: Option<&Path>) -> Result<(PathBuf, OutputFormat), CliError> {
    let extension = if OutputFormat::of(input) == Some(OutputFormat::Xlsx) { "xlsx" } else { "csv" };
    let stem = input.file_stem().unwrap_or_default().to_string_lossy();
    let path = out.map_or_else(|| input.with_file_name(format!("{stem}-invitations.{extension}")), Path::to_path_buf);
    let format = OutputFormat::of(&path).ok_or_else(|| CliError::flag("--out", "must end in .xlsx or .csv"))?;
    if path.exists() {
        return Err(CliError::Usage(format!("{} exists; name another file with --out", path.display())));
    }
    Ok((path, format))
}

/// The caller's own control officer, for the accounts that name none.
async fn own_control_officer(globals: &Globals, client: &Client) -> Result<String, CliError> {
    let missing = || CliError::flag("--control-officer", "is missing; name who will be responsible for the account");
    if !globals.may_use(client, Function::UserView).await {
        return Err(missing());
    }
    let own_account = client.get_user(v1::GetUserRequest { user: client.config().user.clone() }).await?;
    Some(own_account.control_officer).filter(|officer| !officer.is_empty()).ok_or_else(missing)
}

async fn add(
    globals: &Globals,
    args: &Add,
    portal: Option<&str>,
    entropy: &SystemEntropy,
) -> Result<Invited, CliError> {
    if args.file.is_none() {
        // Report a bad flag by name even if the cluster is unreachable.
        read(args, &Existing::default())?;
    }
    let client = globals.client_for(Function::UserRequest)?;
    let who = client.who_am_i().await?;
    // Only a control officer may set another user's password.
    let invites = who.category == Category::ControlOfficer.code();
    let has = |function: Function| who.functions.iter().any(|code| code == function.code());
    let existing =
        if has(Function::UserView) { existing(&client, args.file.is_some()).await? } else { Existing::default() };
    let sheet = read(args, &existing)?;
    sheet.warnings.iter().for_each(|warning| note(format!("warning: {warning}")));
    let links = args.file.as_deref().map(|file| links_path(file, args.out.as_deref())).transpose()?;
    let lacks_officer = sheet.invitees.iter().any(|(_, invitee)| invitee.control_officer.is_empty());
    let control_officer = match !invites && has(Function::UserRequest) && lacks_officer {
        true => own_control_officer(globals, &client).await?,
        false => who.user.clone(),
    };
    let proposer = Proposer { agency: &who.agency, port: &client.config().port, control_officer: &control_officer };

    let (mut accounts, mut invitations) = (Vec::new(), Vec::new());
    for (_, invitee) in &sheet.invitees {
        let secret = invites.then(|| invitees::new_secret(entropy));
        let account = invitee.account(proposer, secret.as_deref());
        let port = account.stations.first();
        invitations.extend(secret.map(|secret| Invitation::new(portal, &account.user, &account.agency, port, secret)));
        accounts.push(account);
    }
    // Save the invitations before proposing: if they were lost afterwards, each account's would have to be replaced
    // separately.
    let file = match links.filter(|_| invites) {
        Some((path, format)) => {
            save_links(&path, format, &sheet, &std::mem::take(&mut invitations))?;
            Some(path)
        }
        None => None,
    };
    match propose(&client, Bundle::Accounts(v1::ProposedAccounts { accounts })).await {
        Ok(progress) => Ok(Invited { progress, invitations, file }),
        Err(mut error) => {
            if let Some(path) = &file {
                let _ = std::fs::remove_file(path);
            }
            if let Some((path, row)) = args.file.as_ref().zip(sheet.row_of(&error)) {
                error.text = format!("{} ({}, row {row}); nobody was invited", error.text, path.display());
            }
            Err(error.into())
        }
    }
}

/// Fetches the cluster's roles and, for a file, its accounts, so that every bad row can be reported. The nodes would
/// report only the first.
async fn existing(client: &Client, is_file: bool) -> Result<Existing, CliError> {
    let page_size = PAGE_MAX as u32;
    let page = client.list_roles(v1::ListRolesRequest { page_size, page_token: String::new() }).await?;
    let roles = page.next_page_token.is_empty().then(|| page.roles.into_iter().map(|role| role.id).collect());
    let (mut found, mut page_token) = (Existing { roles, ..Existing::default() }, String::new());
    if !is_file {
        return Ok(found);
    }
    for _ in 0..Existing::PAGES_MAX {
        let page = client.list_users(v1::ListUsersRequest { page_size, page_token, agency: String::new() }).await?;
        found.users.extend(page.users.into_iter().map(|account| account.user));
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    Ok(found)
}

fn save_links(path: &Path, format: OutputFormat, sheet: &Sheet, invitations: &[Invitation]) -> Result<(), CliError> {
    let title = if invitations.iter().all(|it| it.link.is_some()) { "link" } else { "secret" };
    let values = invitations.iter().map(|it| it.link.as_deref().unwrap_or(&it.secret));
    let content = invitees::links_file(format, title, sheet.invitees.iter().map(|(_, invitee)| invitee).zip(values));
    write_secret(path, content.map_err(|error| CliError::Failed(format!("{}: {error}", path.display())))?)
}

async fn invite(
    globals: &Globals,
    user: String,
    portal: Option<&str>,
    entropy: &SystemEntropy,
) -> Result<Invited, CliError> {
    let client = globals.client_with(Function::FunctionGrant, Function::UserView).await?;
    let account = client.get_user(v1::GetUserRequest { user: user.clone() }).await.inspect_err(|error| {
        if error.kind == ErrorKind::NotFound {
            note(format!("if {user} is still a proposal, withdraw it with `portcullis approve` and add {user} again"));
        }
    })?;
    if account.stations.is_empty() {
        return Err(CliError::Failed(format!("{user} has no station to sign in at; run `portcullis user stations`")));
    }
    let secret = invitees::new_secret(entropy);
    let bundle = v1::ProposedInvitation { user: user.clone(), invitation: invitees::digest_of(&secret) };
    let progress = propose(&client, Bundle::Invitation(bundle)).await?;
    let invitation = Invitation::new(portal, &user, &account.agency, account.stations.first(), secret);
    Ok(Invited { progress, invitations: vec![invitation], file: None })
}
