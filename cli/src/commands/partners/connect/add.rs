//! `partner add`: proposes a connection, gives the gateway its secrets, and says what the partner needs.

use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::system::{SystemClock, SystemEntropy};
use client::v1::propose_request::Bundle;
use model::access::api_key::digest_of;
use model::access::function::Function;
use model::access::interface::{Declaration, Dialect, Setting, Transport};
use model::base::ids::to_hex;
use model::base::time::Clock;
use serde::Serialize;

use super::secrets::Secrets;
use super::template::{Plan, Template};
use crate::commands::accounts::agreement::system_certificate;
use crate::commands::accounts::invite::PortalFlag;
use crate::commands::accounts::proposal::{Progress, paragraphs, propose};
use crate::context::Globals;
use crate::install::site::Site;

pub(super) const HELP: &str = r#"Nothing takes effect until others have approved it (`portcullis approve`). Secrets are made on this machine and shown
once. The gateway's are saved in its secrets directory, if that is on this machine. Needs agreement-draft and feature
level 13.

Once a federated partner is approved, no traveller gets GO until it answers, and only officers with ncic-query can ask it.
No lane waits for the services iii, personnel and face. `approve --all` leaves out every federated partner;
approve it by ID.

JSON: {"proposal","state","summary","changes","needs","agency","template","id","api_key","url","folder","inbound_token",
"outbound_token","saved"}. "api_key" is null if it was saved for the gateway.

Examples:
  portcullis partner add BANK --template screening --authority "31 CFR 501"
  portcullis partner add AIR --template carrier
  portcullis partner add SEA --template carrier --format enoad --address sftp://files.sea.example/drop
  portcullis partner add POLICE --template feed --kind state --inbound lookout
  portcullis partner add NORTH --template federated --kind foreign --address https://portal.north.example \
    --protocol portcullis --token-file north.key"#;

const FEDERATED: &str = "Warning: once this is approved, no traveller gets GO until the partner answers, and only officers \
                         with ncic-query can ask it. Certify them first. Systems and API keys whose agreement \
                         lacks ncic-query never get GO either. To stop it, run `portcullis partner interface disable";

const SIGN_IN: &str = "The gateway also needs its credentials for that server. The manual's page on the gateway names \
                       their files.";

const NLETS: &str = "Before the approval, give the gateway your ORI and the other Nlets settings in its secret";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    plan: Plan,
    /// A file with the bearer token or API key that the partner has issued to you [default: make a token].
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// The gateway's secrets directory [default: the installation's].
    #[arg(long, value_name = "DIR")]
    secrets: Option<PathBuf>,
    #[command(flatten)]
    portal: PortalFlag,
}

#[derive(Serialize)]
struct Added {
    #[serde(flatten)]
    progress: Progress,
    agency: String,
    template: Template,
    /// Used as the id of the agreement, its system and the interface.
    id: String,
    api_key: Option<String>,
    /// Where the partner calls the portal or the gateway.
    url: Option<String>,
    folder: Option<PathBuf>,
    inbound_token: Option<String>,
    /// The token that the gateway sends to the partner. None if it came from `--token-file`, or if none is needed.
    outbound_token: Option<String>,
    saved: Vec<PathBuf>,
}

pub(super) async fn run(globals: &Globals, args: &Args) -> Result<(), CliError> {
    let (plan, path) = (&args.plan, globals.context_path()?);
    let (id, declaration, site) = (plan.id()?, plan.declaration()?, Site::of(path));
    let declaration = declaration.as_ref();
    let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
    let secrets = Secrets::new(declaration, args.token_file.as_deref(), &entropy)?;
    let dir = secrets_dir(args, &site, declaration.is_some(), &id)?;

    let context = globals.acting_for(Function::AgreementDraft)?;
    let certificate = system_certificate(&context, &plan.agency, &id)?;
    let bundle = plan.bundle(declaration, certificate, to_hex(&digest_of(&secrets.key)), SystemClock.now())?;
    let progress = propose(&context.client(path)?, Bundle::Partner(bundle)).await?;

    // The proposal exists now, so a secret that cannot be saved is shown instead.
    let saved = dir.map_or(Ok(Vec::new()), |dir| secrets.save(&dir, &id)).unwrap_or_else(|error| {
        note(format!("warning: {error}"));
        Vec::new()
    });
    let folder = declaration.filter(|it| it.transport == Transport::Folder && !uses_sftp(it));
    let gateway = site.gateway_url.as_ref().filter(|_| secrets.inbound_token.is_some());
    let added = Added {
        progress,
        agency: plan.agency.clone(),
        template: plan.template,
        api_key: saved.is_empty().then(|| secrets.key.clone()),
        url: match declaration {
            None => args.portal.url(&site),
            Some(_) => gateway.map(|url| format!("{url}/interfaces/{id}")),
        },
        folder: folder.zip(site.gateway_folders.as_ref()).map(|(it, root)| root.join(&it.address)),
        inbound_token: secrets.inbound_token.clone(),
        outbound_token: secrets.token.clone().filter(|_| args.token_file.is_none()),
        saved,
        id,
    };
    globals.output.show(&added, |added| added.to_text(plan, declaration, &secrets))
}

fn uses_sftp(declaration: &Declaration) -> bool {
    declaration.dialect(Setting::Transport) == Some(Dialect::Sftp)
}

/// Where the gateway's secrets go, if it needs any and this machine has its directory.
fn secrets_dir(args: &Args, site: &Site, has_interface: bool, id: &str) -> Result<Option<PathBuf>, CliError> {
    match &args.secrets {
        Some(_) if !has_interface => return Err(CliError::flag("--secrets", "is not for the template screening")),
        Some(dir) if !dir.is_dir() => {
            return Err(CliError::flag("--secrets", format!("{} is not a directory", dir.display())));
        }
        _ => {}
    }
    let dir = args.secrets.as_ref().or(site.gateway_secrets.as_ref()).filter(|_| has_interface);
    dir.map_or(Ok(()), |dir| Secrets::check_free(dir, id))?;
    Ok(dir.cloned())
}

impl Added {
    fn to_text(&self, plan: &Plan, declaration: Option<&Declaration>, secrets: &Secrets) -> String {
        let needs = declaration.map_or_else(|| self.for_screening(), |it| self.for_interface(it));
        paragraphs([
            Some(self.progress.headline()),
            Some(format!("{} needs the following. Secrets are shown only now.\n  {}", self.agency, needs.join("\n  "))),
            declaration.map(|_| self.for_gateway(secrets)),
            declaration.filter(|it| it.transport == Transport::Amqp || uses_sftp(it)).map(|_| SIGN_IN.to_string()),
            declaration.and_then(|it| it.dialect(Setting::Protocol)).map(|_| format!("{NLETS} {}.nlets.", self.id)),
            plan.lanes_wait().then(|| format!("{FEDERATED} {}`.", self.id)),
            self.progress.next_step(),
            Some(format!("Then check the connection:\n  portcullis partner test {}", self.agency)),
        ])
    }

    fn for_screening(&self) -> Vec<String> {
        let portal = self.url.as_deref().unwrap_or("PORTAL");
        vec![
            format!("API key: {}", self.api_key.as_deref().unwrap_or_default()),
            "It sends the key in the header `Authorization: ApiKey KEY`.".into(),
            format!("yente-compatible API: POST {portal}/match/default"),
            format!("REST API: POST {portal}/v1/screening/screen; see {portal}/api-docs"),
        ]
    }

    fn for_interface(&self, declaration: &Declaration) -> Vec<String> {
        let (mut lines, address) = (Vec::new(), &declaration.address);
        let is_folder = declaration.transport == Transport::Folder;
        let is_queue = declaration.transport == Transport::Amqp;
        let root = if uses_sftp(declaration) { "" } else { "FOLDER-ROOT/" };
        let folder = self.folder.as_ref().map_or(format!("{root}{address}"), |it| it.display().to_string());
        let format = declaration.code(Setting::Format);
        let (sent, received) = match (self.template, declaration.dialect(Setting::Format)) {
            (Template::Carrier, None) => ("PAXLST or PNRGOV".to_string(), "boarding results in CUSRES".to_string()),
            (Template::Carrier, Some(_)) => (format!("notices in {format}"), "acknowledgements".to_string()),
            _ => (format!("items in {format}"), format!("items in {format}")),
        };
        if let Some(token) = &self.inbound_token {
            let url = self.url.clone().unwrap_or_else(|| format!("the gateway's --listen, /interfaces/{}", self.id));
            lines.push(format!("It posts {sent} to {url} with `Authorization: Bearer {token}`"));
        } else if is_queue && !declaration.inbound.is_empty() {
            lines.push(format!("It sends {sent} to the queue {} at {address}", declaration.queue));
        } else if !declaration.inbound.is_empty() {
            lines
                .push(format!("It writes {sent} to {folder}/in, under a name that ends in .tmp, and then renames it."));
        }
        match &declaration.query {
            Some(query) if declaration.compares_faces() => {
                let address = address.trim_end_matches('/');
                lines.push(format!("It compares photographs at {address}/compare within {} ms.", query.deadline_ms));
            }
            Some(query) => lines.push(format!("It answers queries at {address} within {} ms.", query.deadline_ms)),
            None if declaration.outbound.is_empty() => {}
            None if is_queue => {
                lines.push(format!("It reads {received} from {} at {address}", declaration.routing_key))
            }
            None if is_folder => lines.push(format!("It reads {received} from {folder}/out, and deletes each file.")),
            None => lines.push(format!("It accepts {received} at {address}")),
        }
        lines.extend(self.outbound_token.iter().map(|token| format!("The gateway sends it the bearer token {token}")));
        lines
    }

    fn for_gateway(&self, secrets: &Secrets) -> String {
        if !self.saved.is_empty() {
            let files = Vec::from_iter(self.saved.iter().map(|file| file.display().to_string()));
            return format!("The gateway's secrets are saved:\n  {}", files.join("\n  "));
        }
        let line = |(name, secret): (String, &str)| {
            let is_partners = self.outbound_token.is_none() && secrets.token.as_deref() == Some(secret);
            format!("{name}: {}", if is_partners { "the content of --token-file" } else { secret })
        };
        let files = Vec::from_iter(secrets.files(&self.id).into_iter().map(line));
        format!("Save these as private files in the gateway's --secrets directory:\n  {}", files.join("\n  "))
    }
}
