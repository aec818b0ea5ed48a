//! `link`: links two records, and lists the links of one.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;
use model::base::limits::{LINK_DEPTH_MAX, LINKS_SHOWN_MAX, PAGE_DEFAULT};
use model::records::link::LinkKind;

use super::lookout::change::Once;
use crate::context::Globals;
use crate::view::links::Graph;
use crate::view::record::Change;

/// The commands about links.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Link two records.
    #[command(after_help = add_help())]
    Add(Add),
    /// End a link; it stays readable.
    End {
        /// The link's id.
        id: String,
        #[command(flatten)]
        once: Once,
    },
    /// Show a record's direct and indirect links.
    #[command(after_help = SHOW_HELP)]
    Show(Show),
}

const HELP: &str = "You can link lookouts, subject records, travel documents, crossings and cases other than redress. \
     A link is visible only to users who can see both records.";

/// Flags of `record link add`.
#[derive(Debug, clap::Args)]
pub struct Add {
    /// The record that the link begins at.
    pub from: String,
    /// The other record.
    pub to: String,
    /// Relationship of the first record to the second.
    #[arg(long, value_name = "K")]
    pub kind: String,
    /// Evidence for the link.
    #[arg(long, value_name = "T")]
    pub evidence: String,
    /// Start of the relationship: YYYY, YYYY-MM or YYYY-MM-DD.
    #[arg(long, value_name = "D", default_value = "", hide_default_value = true)]
    pub since: String,
    #[command(flatten)]
    pub once: Once,
}

fn add_help() -> String {
    let kinds: Vec<&str> = LinkKind::ALL.iter().map(|kind| kind.code()).collect();
    format!(
        "Example: the first record is the employer of the second\n  \
         portcullis record link add ID ID --kind employer --since 2025 --evidence \"pay slip\"\n\
         Kinds: {}.\n\
         The link appears on both records after a short delay. JSON: {{\"id\",\"version\",\"change\",\"request_id\"}}.",
        kinds.join(", ")
    )
}

/// Flags of `record link show`.
#[derive(Debug, clap::Args)]
pub struct Show {
    /// The record's id.
    pub id: String,
    /// How many links away a record may be.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=LINK_DEPTH_MAX as i64))]
    pub depth: u32,
    /// Maximum number of links.
    #[arg(long, value_name = "N", default_value_t = PAGE_DEFAULT as u32, value_parser = clap::value_parser!(u32).range(1..=LINKS_SHOWN_MAX as i64))]
    pub limit: u32,
}

const SHOW_HELP: &str = r#"Each record is listed under the one that links to it, with their relationship.
JSON: {"nodes":[{"id","kind","version","state","name","distance"}],"edges":[{"id","from","to","kind","since","evidence",
"owner","created_at","created_by"}],"more","audit"}."#;

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Add(args) => add(globals, args).await,
        Command::End { id, once } => {
            let client = globals.client_for(Function::RecordRemove)?;
            let request_id = once.id(&client);
            let message = v1::EndLinkRequest { request_id: request_id.clone(), id };
            let change = Change::new(client.end_link(message).await?, request_id);
            globals.output.show(&change, Change::to_text)
        }
        Command::Show(Show { id, depth, limit }) => {
            let client = globals.client_for(Function::RecordView)?;
            let graph = Graph::from(client.links(v1::ShowLinksRequest { id, depth, limit }).await?);
            globals.output.show(&graph, Graph::to_text)
        }
    }
}

async fn add(globals: &Globals, args: Add) -> Result<(), CliError> {
    let Add { from, to, kind, evidence, since, once } = args;
    let client = globals.client_for(Function::RecordCreate)?;
    let request_id = once.id(&client);
    let message = v1::CreateLinkRequest { request_id: request_id.clone(), from, to, kind, since, evidence };
    let change = Change::new(client.create_link(message).await?, request_id);
    globals.output.show(&change, Change::to_text)
}
