//! `subscription`: continuous screening of a file of travellers.

mod create;

use cli_base::error::CliError;
use cli_base::output::{Form, note};
use client::{Client, v1};
use model::access::function::Function;
use serde_json::json;

use crate::context::Globals;
use crate::messages::to_json;
use crate::view::subscription::{hit_text, list_text, warning};

/// The commands about standing vetting.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Keep screening a file of travellers until a date.
    Create(Box<create::Args>),
    /// List your subscriptions.
    List,
    /// Print the unread hits of a subscription, and mark them as read.
    Hits {
        /// The subscription.
        id: String,
        /// Print all its hits, and mark none as read.
        #[arg(long)]
        all: bool,
    },
    /// Move the last day of a subscription.
    Extend {
        /// The subscription.
        id: String,
        /// The new last day (UTC), at most 366 days ahead.
        #[arg(long, value_name = "YYYY-MM-DD")]
        until: String,
    },
    /// Delete a subscription with its rows and hits.
    Cancel {
        /// The subscription.
        id: String,
    },
}

const HELP: &str = "\
The commands need the function batch-vetting. `lookout notice list` announces new hits. With --output json, `hits` prints one \
object per line.

Examples:
  portcullis batch --in crew.xlsx --out answers.ndjson
  portcullis lookout subscription create --in crew.xlsx --answers answers.ndjson --until 2027-06-30";

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let (client, request_id) = (globals.client_for(Function::BatchVetting)?, String::new());
    match command {
        Command::Create(args) => create::run(globals, &client, *args).await,
        Command::List => {
            let list = client.list_subscriptions(v1::ListSubscriptionsRequest {}).await?;
            globals.output.show(&to_json(&list)?, |_| list_text(&list.subscriptions))
        }
        Command::Hits { id, all } => hits(globals, &client, &id, all).await,
        Command::Extend { id, until } => {
            let request = v1::ExtendSubscriptionRequest { request_id, subscription: id.clone(), until: until.clone() };
            client.extend_subscription(request).await?;
            globals.output.show(&json!({ "id": id, "until": until }), |_| format!("{id} runs until {until}."))
        }
        Command::Cancel { id } => {
            client.cancel_subscription(v1::CancelSubscriptionRequest { request_id, subscription: id.clone() }).await?;
            globals.output.show(&json!({ "id": id, "cancelled": true }), |_| format!("{id} was cancelled."))
        }
    }
}

/// Prints a subscription's hits. A page is marked as read only after it was printed, so a failure loses no hit.
async fn hits(globals: &Globals, client: &Client, id: &str, all: bool) -> Result<(), CliError> {
    let mut after = all.then_some(0);
    loop {
        let request = v1::SubscriptionHitsRequest { subscription: id.into(), after, page_size: 0 };
        let page = client.subscription_hits(request).await?;
        for hit in &page.hits {
            globals.output.show(&to_json(hit)?, |_| hit_text(hit))?;
        }
        if page.withheld > 0 {
            note(format!("warning: hits withheld, since you can no longer see their records: {}", page.withheld));
        }
        let is_empty = page.hits.is_empty() && page.withheld == 0;
        if is_empty && globals.output.form() == Form::Text {
            globals.output.line(if all { "No hits." } else { "No new hits." })?;
        }
        if !is_empty && !all {
            let (request_id, subscription) = (String::new(), id.into());
            client
                .acknowledge_subscription(v1::AcknowledgeSubscriptionRequest {
                    request_id,
                    subscription,
                    last: page.last,
                })
                .await?;
        }
        if is_empty || !page.more {
            page.subscription.iter().filter_map(warning).for_each(|text| note(format!("warning: {text}")));
            return Ok(());
        }
        after = Some(page.last);
    }
}
