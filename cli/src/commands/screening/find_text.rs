//! `record find-text`: finds a phrase in narratives.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;
use model::base::limits::PAGE_MAX;
use model::records::record::RecordKind;

use crate::commands::records::crossing::PAGE_SHOWN;
use crate::context::Globals;
use crate::view::found::Page;

const HELP: &str = r#"Example:
  portcullis record find-text "spare tyre" --kind moir,secondary
The words must follow one another; case, accents and punctuation are ignored.
JSON: as in `portcullis find`; `sentence` is the passage."#;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Find a phrase in the narratives of subject records and cases.
    #[command(after_help = HELP)]
    FindText {
        /// Up to 16 words.
        phrase: String,
        /// Only these kinds [default: all].
        #[arg(long, value_name = "KINDS", value_delimiter = ',', value_parser = kinds())]
        kind: Vec<String>,
        /// Records created at that time or later: YYYY-MM-DD, or RFC 3339.
        #[arg(long, value_name = "TIME")]
        since: Option<String>,
        /// Rows per page.
        #[arg(long, value_name = "N", default_value_t = PAGE_SHOWN)]
        #[arg(value_parser = clap::value_parser!(u32).range(1..=PAGE_MAX as i64))]
        page_size: u32,
        /// Token from the previous page.
        #[arg(long, value_name = "TOKEN", default_value = "", hide_default_value = true)]
        page_token: String,
    },
}

fn kinds() -> Vec<&'static str> {
    [RecordKind::Subject].into_iter().chain(RecordKind::CASES).map(|kind| kind.code()).collect()
}

pub(crate) async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let Command::FindText { phrase, kind: kinds, since, page_size, page_token } = command;
    let message = v1::FindPhraseRequest { phrase, kinds, from: since.unwrap_or_default(), page_size, page_token };
    let page = Page::from(globals.client_for(Function::SubjectQuery)?.find_phrase(message).await?);
    globals.output.show(&page, Page::to_text)
}
