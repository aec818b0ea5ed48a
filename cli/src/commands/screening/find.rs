//! `find`: the subject query (requirement F24); and `lookout look-back`, whose answer has the same form.

use std::collections::BTreeMap;

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;
use model::base::ids::check_code;
use model::base::limits::{LOOK_BACK_DAYS, LOOK_BACK_DAYS_MAX, PAGE_MAX};

use super::{screen, zone};
use crate::commands::records::crossing::PAGE_SHOWN;
use crate::context::{Context, Globals};
use crate::saved::{Question, Saved};
use crate::view::found::Page;

/// Flags of `find`.
#[derive(Debug, clap::Args)]
#[group(skip)]
#[command(after_help = HELP)]
pub struct Args {
    #[command(flatten)]
    pub question: screen::Args,
    /// Only these kinds [default: all].
    #[arg(long, value_name = "KINDS", value_delimiter = ',')]
    #[arg(value_parser = kinds())]
    pub kind: Vec<String>,
    /// Crossings and queries at that time or later: YYYY-MM-DD, or RFC 3339.
    #[arg(long, value_name = "TIME")]
    pub from: Option<String>,
    /// Token from the previous page; each page has --limit rows.
    #[arg(long, value_name = "TOKEN", default_value = "", hide_default_value = true)]
    pub page_token: String,
    /// Run the query and save it under this name, in a private file beside the context file.
    #[arg(long, value_name = "NAME")]
    pub save: Option<String>,
    /// Run a saved query; other flags override its values.
    #[arg(long, value_name = "NAME")]
    pub saved: Option<String>,
    /// List saved queries.
    #[arg(long, conflicts_with_all = ["save", "saved", "forget"])]
    pub list_saved: bool,
    /// Delete a saved query.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["save", "saved"])]
    pub forget: Option<String>,
}

fn kinds() -> Vec<&'static str> {
    let cases = model::records::record::RecordKind::CASES.map(|kind| kind.code());
    ["lookout", "subject", "travel-document", "crossing", "query", "manifest"].into_iter().chain(cases).collect()
}

const HELP: &str = r#"Examples:
  portcullis find --name "Iwan Petrow" --dob 1970-01-02
  portcullis find --plate "TX ABC1234" --kind crossing,subject --from 2026-11-01 --save the-van
  portcullis find --saved the-van --from 2026-12-01
  portcullis find --address "12 Quill Road, Colon"
Every field counts as evidence, and results of all kinds are ranked together. Lookouts match as in `screen`. Other
records are found by a similar name, a number or the date of birth; past queries need the exact name, a number or the
date of birth. `record find-text` searches narratives.
Open a case with the command of its kind, such as `case seizure show ID`; for `check` that is `record-check`.
JSON: {"found":[{"kind","id","version","name","score","sentence","at","port"}],"unchecked":[],"next_page_token","audit"}."#;

/// Flags of `lookout look-back`.
#[derive(Debug, clap::Args)]
#[command(after_help = LOOK_BACK_HELP)]
pub struct LookBack {
    /// The lookout's id.
    pub id: String,
    /// Number of days to look back.
    #[arg(long, value_name = "N", default_value_t = LOOK_BACK_DAYS)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=i64::from(LOOK_BACK_DAYS_MAX)))]
    pub days: u32,
    /// Rows per page.
    #[arg(long, value_name = "N", default_value_t = PAGE_SHOWN)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=PAGE_MAX as i64))]
    pub limit: u32,
    /// Token from the previous page.
    #[arg(long, value_name = "TOKEN", default_value = "", hide_default_value = true)]
    pub page_token: String,
}

const LOOK_BACK_HELP: &str = r#"A new lookout is automatically checked against the last seven days; matches arrive as met-before notices. Candidates
share a document, plate, date of birth or full name with it, and are scored as at a lane.
JSON: as in `portcullis find`."#;

pub async fn run(globals: &Globals, mut args: Args) -> Result<(), CliError> {
    let saved_queries = || {
        let Context { agency, user, .. } = globals.acting()?;
        Ok::<_, CliError>(Saved::beside(globals.context_path()?, &agency, &user))
    };
    if args.list_saved || args.forget.is_some() {
        let saved_queries = saved_queries()?;
        args.forget.map_or(Ok(()), |name| saved_queries.forget(&name))?;
        return globals.output.show(&saved_queries.all()?, saved_text);
    }
    if let Some(name) = args.saved.take() {
        saved_queries()?.get(&name)?.fill(&mut args)?;
    }
    let mut to_save = None;
    if let Some(name) = args.save.take() {
        check_code("save", &name)?;
        // Save the text of the machine readable zone, not the path of its file.
        args.question.mrz = args.question.mrz.as_deref().map(zone::text_of).transpose()?;
        to_save = Some((name, Question::of(&mut args)?));
    }
    let Args { question, kind: kinds, from, page_token, .. } = args;
    let (page_size, question) = (question.limit, Some(question.to_message()?));
    let message = v1::FindRequest { question, kinds, from: from.unwrap_or_default(), page_size, page_token };
    let page = Page::from(globals.client_for(Function::SubjectQuery)?.find(message).await?);
    globals.output.show(&page, Page::to_text)?;
    // Save only a query that was accepted.
    to_save.map_or(Ok(()), |(name, question)| saved_queries()?.put(&name, question))
}

/// Runs `find --address`.
pub(crate) async fn by_address(globals: &Globals, args: Args, address: String) -> Result<(), CliError> {
    let message = v1::FindPhraseRequest {
        phrase: address,
        kinds: vec!["address".into()],
        from: args.from.unwrap_or_default(),
        page_size: args.question.limit,
        page_token: args.page_token,
    };
    let page = Page::from(globals.client_for(Function::SubjectQuery)?.find_phrase(message).await?);
    globals.output.show(&page, Page::to_text)
}

fn saved_text(all: &BTreeMap<String, Question>) -> String {
    let lines: Vec<String> = all.iter().map(|(name, question)| format!("{name}  {}", question.to_flags())).collect();
    if lines.is_empty() { "No saved queries.".to_string() } else { lines.join("\n") }
}

pub async fn look_back(globals: &Globals, args: LookBack) -> Result<(), CliError> {
    let LookBack { id, days, limit: page_size, page_token } = args;
    let message = v1::LookBackRequest { id, days, page_size, page_token };
    let page = Page::from(globals.client_for(Function::QueryHistory)?.look_back(message).await?);
    globals.output.show(&page, Page::to_text)
}
