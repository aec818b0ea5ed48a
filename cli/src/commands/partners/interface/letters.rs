//! Lists, shows, replays and discards dead letters.

use cli_base::error::CliError;
use cli_base::output::confirm;
use client::{Client, v1};
use model::access::interface::DEAD_LETTERS_MAX;

use crate::context::Globals;
use crate::messages::to_json;
use crate::view::interface as view;

#[derive(Debug, clap::Args)]
pub struct Selection {
    /// The interface.
    name: String,
    /// IDs from `partner interface dead-letters`.
    #[arg(value_name = "ID", required_unless_present = "all", conflicts_with = "all")]
    ids: Vec<String>,
    /// All dead letters of the interface.
    #[arg(long)]
    all: bool,
}

#[derive(Debug, clap::Args)]
pub struct Discard {
    #[command(flatten)]
    selection: Selection,
    /// The reason, for the audit log.
    #[arg(long, value_name = "TEXT")]
    reason: String,
    /// Do not ask for confirmation.
    #[arg(long, short)]
    yes: bool,
}

pub async fn list(globals: &Globals, client: &Client, interface: String) -> Result<(), CliError> {
    let mut request = v1::ListDeadLettersRequest { interface, ..Default::default() };
    let mut letters = Vec::new();
    for _ in 0..=DEAD_LETTERS_MAX {
        let mut page = client.list_dead_letters(request.clone()).await?;
        letters.append(&mut page.letters);
        if page.next_page_token.is_empty() {
            page.letters = letters;
            return globals.output.show(&to_json(&page)?, |_| view::letters(&page.letters));
        }
        request.page_token = page.next_page_token;
    }
    Err(CliError::Failed(format!("there are more than {DEAD_LETTERS_MAX} pages of dead letters")))
}

pub async fn show(globals: &Globals, client: &Client, interface: String, id: String) -> Result<(), CliError> {
    let found = client.get_dead_letter(v1::GetDeadLetterRequest { interface, id }).await?;
    globals.output.show(&to_json(&found)?, |_| found.letters.iter().map(view::letter).collect())
}

pub async fn replay(globals: &Globals, client: &Client, selection: Selection) -> Result<(), CliError> {
    resolve(globals, client, selection.request("replay", String::new()), "marked for replay").await
}

pub async fn discard(globals: &Globals, client: &Client, args: Discard) -> Result<(), CliError> {
    if !args.yes {
        confirm("Discard these dead letters? This cannot be undone.")?;
    }
    resolve(globals, client, args.selection.request("discard", args.reason), "discarded").await
}

impl Selection {
    fn request(self, action: &str, reason: String) -> v1::ResolveDeadLettersRequest {
        v1::ResolveDeadLettersRequest {
            interface: self.name,
            ids: self.ids,
            all: self.all,
            action: action.into(),
            reason,
        }
    }
}

async fn resolve(
    globals: &Globals,
    client: &Client,
    request: v1::ResolveDeadLettersRequest,
    done: &str,
) -> Result<(), CliError> {
    let answer = client.resolve_dead_letters(request).await?;
    globals.output.show(&to_json(&answer)?, |_| format!("{} {done}", answer.count))
}
