//! `memorandum`: an owner's consent to share its level 3 and 4 records.

use cli_base::error::CliError;
use client::v1::memorandum_terms::Subject;
use client::{convert, v1};
use model::access::function::Function;

use super::{Paging, Versioned};
use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::view::people::Page;
use crate::view::people::agreement::Memorandum;

/// The commands about memoranda.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Draft a memorandum for your agency's records. IDs cannot be reused.
    Draft(Draft),
    /// Accept a memorandum as custodian, activating it for a year within its dates. Repeat annually.
    Accept(Named),
    /// End a memorandum, immediately revoking access under it.
    End(Named),
    /// Show one memorandum.
    Show {
        /// The memorandum.
        memorandum: String,
    },
    /// List memoranda from or to your agency, or to you; custodians see all.
    List(Paging),
}

const HELP: &str = r#"The owning agency drafts and ends a memorandum (function agreement-draft). A custodian independent of both owner and
grantees accepts it (memorandum-accept); it lapses unless accepted again each year. An external agency's agreement
must also cover the levels (`access agreement draft --level`): 3 for a class or a list, 1 and 3 for agency:OWNER,
4 for level 4."#;

/// A memorandum.
#[derive(Debug, clap::Args)]
pub struct Named {
    /// The memorandum's code.
    pub memorandum: String,
    #[command(flatten)]
    pub versioned: Versioned,
}

/// Flags of `access memorandum draft`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = DRAFT_HELP,
    group(clap::ArgGroup::new("subject").required(true)),
    group(clap::ArgGroup::new("grantee").required(true))
)]
pub struct Draft {
    /// The memorandum's code.
    pub memorandum: String,
    /// Agency that owns the records; must be yours.
    #[arg(long, value_name = "A")]
    pub owner: String,
    /// A class of the owner's records of level 3: agency:OWNER, or OWNER/name. Or one of its lists of level 1:
    /// OWNER/list:SOURCE.
    #[arg(long, value_name = "C", group = "subject")]
    pub class: Option<String>,
    /// Share the owner's level 4 records that also name the user.
    #[arg(long, group = "subject")]
    pub level_four: bool,
    /// Agency to give access to.
    #[arg(long, value_name = "A", group = "grantee")]
    pub to_agency: Option<String>,
    /// User to give access to (repeatable).
    #[arg(long, value_name = "USER", group = "grantee")]
    pub to_user: Vec<String>,
    /// Function allowed on the records, such as record-view (repeatable).
    #[arg(long, value_name = "F", required = true)]
    pub verb: Vec<String>,
    /// Start: YYYY-MM-DD or a time.
    #[arg(long, value_name = "T")]
    pub from: String,
    /// End, exclusive.
    #[arg(long, value_name = "T")]
    pub to: String,
    #[command(flatten)]
    pub once: Once,
}

const DRAFT_HELP: &str = r#"Examples:
  portcullis access memorandum draft m-2027-1 --owner ICE --class ICE/gangs --to-agency FBI --verb subject-query --verb record-view \
    --from 2027-01-01 --to 2028-01-01
  portcullis access memorandum draft m-2027-2 --owner ICE --level-four --to-user agent-7 --verb record-view --from 2027-01-01 --to 2027-07-01"#;

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Draft(args) => draft(globals, args).await,
        Command::Accept(named) => step(globals, named, "accept").await,
        Command::End(named) => step(globals, named, "end").await,
        Command::Show { memorandum } => {
            let message = v1::GetMemorandumRequest { memorandum };
            let v1::MemorandumRecord { memorandum, audit } =
                globals.client_for(Function::UserView)?.get_memorandum(message).await?;
            globals.output.show(&Memorandum::new(memorandum.unwrap_or_default(), audit), Memorandum::to_text)
        }
        Command::List(paging) => {
            let (client, page_size) = (globals.client_for(Function::UserView)?, paging.size());
            let read = async |page_token| {
                let message = v1::ListMemorandaRequest { page_size, page_token };
                let v1::ListMemorandaResponse { memoranda, next_page_token, audit } =
                    client.list_memoranda(message).await?;
                Ok(Page::new(memoranda.into_iter().map(|one| Memorandum::new(one, None)), next_page_token, audit))
            };
            paging.show(globals, read, Memorandum::to_line).await
        }
    }
}

async fn draft(globals: &Globals, args: Draft) -> Result<(), CliError> {
    let level_four = args.level_four.then_some(Subject::LevelFour(v1::Nothing {}));
    let terms = Some(v1::MemorandumTerms {
        owner: args.owner,
        subject: args.class.map(Subject::Class).or(level_four),
        to_agency: args.to_agency.unwrap_or_default(),
        to_users: args.to_user,
        verbs: args.verb,
        from: args.from,
        to: args.to,
    });
    convert::people::memorandum_terms_from(terms.clone())?;
    let (client, memorandum) = (globals.client_for(Function::AgreementDraft)?, args.memorandum);
    let versioned = Versioned { expected_version: Some(0), request_id: args.once.request_id };
    let send = async |request_id| {
        let memorandum = memorandum.clone();
        client.draft_memorandum(v1::DraftMemorandumRequest { request_id, memorandum, terms }).await
    };
    versioned.send(globals, &client, 0, send, |_| format!("drafted {memorandum}: a custodian must accept it")).await
}

async fn step(globals: &Globals, named: Named, step: &str) -> Result<(), CliError> {
    let Named { memorandum, versioned } = named;
    let function = match step {
        "accept" => Function::MemorandumAccept,
        _ => Function::AgreementDraft,
    };
    let client = versioned.client(globals, function, Function::UserView).await?;
    let read = async || {
        let found = client.get_memorandum(v1::GetMemorandumRequest { memorandum: memorandum.clone() }).await?;
        Ok(found.memorandum.map_or(0, |memorandum| memorandum.version))
    };
    let expected_version = versioned.or_read(read).await?;
    let send = async |request_id| {
        let (memorandum, step) = (memorandum.clone(), step.to_string());
        let message = v1::AdvanceMemorandumRequest { request_id, memorandum, step, expected_version };
        client.advance_memorandum(message).await
    };
    versioned
        .send(globals, &client, expected_version, send, |put| {
            format!("{step} of {memorandum}, version {}", put.version)
        })
        .await
}
