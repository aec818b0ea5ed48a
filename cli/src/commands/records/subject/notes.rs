//! `record subject note`, `record subject notes`, `record subject settle`: discrepancies that officers report to a record's owner.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;

use crate::commands::accounts::Paging;
use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::view::people::Page;
use crate::view::record::Change;
use crate::view::subject::Note;

/// Flags of `record subject note`.
#[derive(Debug, clap::Args)]
#[command(after_help = NOTE_HELP)]
pub struct Make {
    /// The record's id.
    pub id: String,
    /// The version that you read.
    #[arg(long, value_name = "V")]
    pub version: u64,
    /// Field that differs, as free text.
    #[arg(long, value_name = "F")]
    pub field: String,
    /// Value in the record; omit if it has none.
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub on_record: String,
    /// What you saw.
    #[arg(long, value_name = "TEXT")]
    pub seen: String,
    #[command(flatten)]
    pub once: Once,
}

const NOTE_HELP: &str = r#"A note does not change the record. The owner reviews it, makes any correction and settles it.
Example:
  portcullis record subject note ID --version 3 --field "date of birth" --on-record 1970-01-02 \
    --seen "1970-02-01 in his passport"
JSON: {"id","version","change","request_id"}; the id is the note's. A record has at most 100 notes that are not
settled."#;

/// Flags of `record subject notes`.
#[derive(Debug, clap::Args)]
#[command(after_help = NOTES_HELP)]
pub struct List {
    /// The record's id [default: all records of your agency].
    pub id: Option<String>,
    #[command(flatten)]
    pub paging: Paging,
}

const NOTES_HELP: &str = r#"Lists unsettled notes. The record's owner sees all of them; other agencies see their own.
JSON: {"rows":[{"id","record","version","name","field","on_record","seen","noted_at","noted_by","agency"}],
"next_page_token","audit"}."#;

/// Flags of `record subject settle`.
#[derive(Debug, clap::Args)]
pub struct Settle {
    /// The note's id.
    pub id: String,
    #[command(flatten)]
    pub once: Once,
}

/// Reports a discrepancy to the owner.
pub async fn make(globals: &Globals, args: Make) -> Result<(), CliError> {
    let Make { id, version, field, on_record, seen, once } = args;
    let client = globals.client_for(Function::RecordView)?;
    let request_id = once.id(&client);
    let message = v1::NoteDiscrepancyRequest { request_id: request_id.clone(), id, version, field, on_record, seen };
    let change = Change::new(client.note_discrepancy(message).await?, request_id);
    globals.output.show(&change, |change| format!("noted {}", change.id))
}

/// The notes on one record, or a page of all.
pub async fn list(globals: &Globals, args: List) -> Result<(), CliError> {
    let List { id, paging } = args;
    if let Some(id) = id {
        let client = globals.client_for(Function::RecordView)?;
        let v1::SubjectRecord { notes, audit, .. } =
            client.get_subject(v1::GetSubjectRequest { id, version: 0 }).await?;
        let notes = Page::new(notes.into_iter().map(Note::from), String::new(), audit);
        return globals.output.show(&notes, |notes| notes.to_text(Note::to_line));
    }
    let (client, page_size) = (globals.client_for(Function::RecordList)?, paging.size());
    let read = async |page_token| {
        let message = v1::ListDiscrepanciesRequest { page_size, page_token };
        let v1::ListDiscrepanciesResponse { notes, next_page_token, audit } =
            client.list_discrepancies(message).await?;
        Ok(Page::new(notes.into_iter().map(Note::from), next_page_token, audit))
    };
    paging.show(globals, read, Note::to_line).await
}

/// Resolves a note.
pub async fn settle(globals: &Globals, args: Settle) -> Result<(), CliError> {
    let Settle { id, once } = args;
    let client = globals.client_for(Function::RecordRemove)?;
    let request_id = once.id(&client);
    let message = v1::SettleDiscrepancyRequest { request_id: request_id.clone(), id };
    let change = Change::new(client.settle_discrepancy(message).await?, request_id);
    globals.output.show(&change, |change| format!("settled {}", change.id))
}
