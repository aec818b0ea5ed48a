//! `record subject show`, `record subject list`, `record subject history`.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;

use crate::commands::accounts::Paging;
use crate::commands::records::lookout::read::{History, show_versions};
use crate::context::Globals;
use crate::view::people::Page;
use crate::view::record::Versions;
use crate::view::subject::SubjectRecord;

/// Flags of `record subject show`.
#[derive(Debug, clap::Args)]
pub struct Show {
    /// The record's id.
    pub id: String,
    /// An earlier version [default: the newest].
    #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
    pub version: u64,
}

/// Flags of `record subject list`.
#[derive(Debug, clap::Args)]
#[command(after_help = LIST_HELP)]
pub struct List {
    /// Only those that hold this number: of a document, driver's licence, plate or registration.
    #[arg(long, value_name = "N", default_value = "", hide_default_value = true)]
    pub number: String,
    /// Include removed records.
    #[arg(long, conflicts_with = "number")]
    pub removed: bool,
    #[command(flatten)]
    pub paging: Paging,
}

const LIST_HELP: &str = r#"Examples:
  portcullis record subject list --number P1234567
  portcullis record subject list --all --output json   (one record a line)
Spaces and punctuation in numbers are ignored; lookalike characters do not match. By name: `portcullis find`."#;

/// Prints one subject record.
pub async fn show(globals: &Globals, args: Show) -> Result<(), CliError> {
    let Show { id, version } = args;
    let client = globals.client_for(Function::RecordView)?;
    let record = SubjectRecord::from(client.get_subject(v1::GetSubjectRequest { id, version }).await?);
    globals.output.show(&record, SubjectRecord::to_text)
}

/// Lists a page, or all.
pub async fn list(globals: &Globals, args: List) -> Result<(), CliError> {
    let List { number, removed, paging } = args;
    let (client, page_size) = (globals.client_for(Function::RecordList)?, paging.size());
    let read = async |page_token| {
        let message = v1::ListSubjectsRequest { number: number.clone(), page_size, page_token, removed };
        let v1::ListSubjectsResponse { subjects, next_page_token, audit } = client.list_subjects(message).await?;
        Ok(Page::new(subjects.into_iter().map(SubjectRecord::from), next_page_token, audit))
    };
    paging.show(globals, read, SubjectRecord::to_line).await
}

/// A page of versions, or all.
pub async fn history(globals: &Globals, args: History) -> Result<(), CliError> {
    let client = globals.client_for(Function::RecordHistory)?;
    let read = async |message| {
        let answer = client.subject_history(message).await?;
        let v1::SubjectHistoryResponse { versions, next_before_version, audit } = answer;
        Ok(Versions::new(versions, next_before_version, audit))
    };
    show_versions(globals, args, read, SubjectRecord::to_text).await
}
