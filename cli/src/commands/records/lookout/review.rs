//! `lookout review`: the outcomes of a lookout's referrals, and the proposed action. The rules are in
//! `crates/model/src/records/life/hygiene.rs`.

use cli_base::error::CliError;
use client::{Client, v1};
use model::access::function::Function;
use model::records::life::hygiene::{Came, propose};
use serde::Serialize;

use crate::context::Globals;
use crate::functions::ASK;

/// The number of recent queries reviewed for each lookout.
const QUERIES: usize = 20;

/// Flags of `lookout review`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// Ids of lookouts.
    #[arg(required = true, value_name = "ID")]
    pub ids: Vec<String>,
}

const HELP: &str = r#"Checks the outcomes of the last 20 primary queries that hit each lookout and proposes one of:
  remove              the last three referrals were all released (for a namesake, record an override instead)
  follow-up           a referral has no disposition: ask the port
  check-if-satisfied  somebody was refused or withdrew: `lookout satisfy`, if that fulfils its purpose
  keep                otherwise
Nothing is changed. `lookout list --proposed-removal` lists those that are satisfied or expired.
JSON, one lookout a line: {"id","referrals","unanswered","fruitless","stopped","proposal"}."#;

#[derive(Debug, Serialize)]
struct Review {
    id: String,
    referrals: usize,
    unanswered: usize,
    fruitless: usize,
    stopped: usize,
    proposal: &'static str,
}

impl Review {
    fn to_line(&self) -> String {
        let Self { id, referrals, unanswered, fruitless, stopped, proposal } = self;
        format!(
            "{id}  {proposal}: {referrals} referrals, {unanswered} undecided, {fruitless} released, {stopped} stopped"
        )
    }
}

pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let (reader, history) = (globals.client_for(Function::RecordView)?, globals.client_for(Function::QueryHistory)?);
    globals.require(&reader, Function::QueryHistory, Function::RecordView, ASK).await?;
    globals.require(&history, Function::RecordView, Function::QueryHistory, ASK).await?;
    for id in args.ids {
        // Check that the lookout exists, since a mistyped id would simply show no referrals.
        reader.get_lookout(v1::GetLookoutRequest { id: id.clone(), version: 0 }).await?;
        let referrals = referrals(&history, &id).await?;
        let [unanswered, fruitless, stopped] = [Came::Unanswered, Came::Fruitless, Came::Stopped]
            .map(|kind| referrals.iter().filter(|outcome| **outcome == kind).count());
        let proposal = propose(&referrals).code();
        let review = Review { id, referrals: referrals.len(), unanswered, fruitless, stopped, proposal };
        globals.output.show(&review, Review::to_line)?;
    }
    Ok(())
}

async fn referrals(client: &Client, id: &str) -> Result<Vec<Came>, CliError> {
    let (mut queries, mut page_token) = (Vec::new(), String::new());
    loop {
        let (lookout, page_size) = (id.to_string(), (QUERIES - queries.len()) as u32);
        let page = client.queries(v1::QueriesRequest { lookout, page_size, page_token, ..Default::default() }).await?;
        crate::view::warn_of_behind(&page.behind);
        queries.extend(page.queries);
        page_token = page.next_page_token;
        if page_token.is_empty() || queries.len() >= QUERIES {
            let referred = queries.iter().filter(|query| query.referred);
            return Ok(referred.map(|query| Came::of(query.travellers.len(), &query.dispositions)).collect());
        }
    }
}
