//! `lookout explain`: why a record did or did not match a query.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;

use super::screen;
use crate::context::Globals;
use crate::view::explanation::Explanation;

/// Flags of `lookout explain`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Name to screen, as an alternative to `--name` (or `--query`); all words form one name.
    #[arg(value_name = "NAME", conflicts_with = "name")]
    pub words: Vec<String>,
    /// The lookout's id, as `screen` and `lookout list` show it.
    #[arg(long, value_name = "ID")]
    pub record: String,
    /// The same query flags as `screen`.
    #[command(flatten)]
    pub question: screen::Args,
}

/// What `--help` shows below the flags.
pub const HELP: &str = r#"Examples:
  portcullis lookout explain Jon Smyth --record 13697a56838158a73dacce7235b8195b
  portcullis lookout explain --name "Iwan Petrow" --dob 1970 --record 13697a56838158a73dacce7235b8195b --output json
The first line is the outcome:
  found            it is a hit; its rank is shown
  outranked        it reaches the threshold, but --limit other records rank higher
  below-threshold  it was compared, and scores less than --threshold
  no-candidate     the name evidence is too weak for it to be scored, whatever else matches
  not-in-force     it was removed
Each word is shown with its match type (same, spelling, sounds-alike, transliteration, typing-error,
together-or-apart, cut, initial; missing for an unmatched query word, extra for an unmatched record word) and its
evidence in bits: 1 bit doubles the odds. If no words match, each shows its maximum evidence. The score with the
record's own date of birth or nationality is shown if it is higher.
JSON: {"record","version","name","outcome","reason","threshold","bound","score","rank",
"explanation":[as in screen],"sentence","words":[{"asked","found","bits"}],
"supposed":[{"fields":[{"field","value"}],"score","found"}],"indexed","as_of":{"token","time","mode"},
"audit":{"receipt","released_by"},"policy_version","overridden"?}; bits are hundredths.
Each explanation is audited with its query and record."#;

pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let Args { words, record, mut question } = args;
    if !words.is_empty() {
        question.name = Some(words.join(" "));
    }
    let message = v1::ExplainRequest { question: Some(question.to_message()?), record };
    let explanation = Explanation::from(globals.client_for(Function::SubjectQuery)?.explain(message).await?);
    globals.output.show(&explanation, Explanation::to_text)
}
