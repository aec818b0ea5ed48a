//! `document trust list`, `document trust status` and `document trust remove`.

use cli_base::error::CliError;
use client::v1;
use model::base::limits::PAGE_MAX;
use model::command::trust::FUNCTION;
use model::storage::trust::ITEMS_MAX;

use super::day;
use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::messages::to_json;
use crate::view::columns;
use crate::view::record::Change;

const EMPTY: &str =
    "The trust store is empty, so no chip or seal is valid. See `portcullis document trust import --help`.";

pub(super) const REMOVE_HELP: &str = r#"One person distrusts a certificate, with immediate effect. No certificate for its key then counts, whatever is imported
later. To undo that, two people reinstate it with `portcullis document trust import --reinstate`.

Example:
  portcullis document trust remove FINGERPRINT --reason "Key compromised, by the state's notice""#;

#[derive(Debug, clap::Args)]
pub(crate) struct List {
    /// Only this issuing state, as two letters.
    #[arg(long, value_name = "STATE")]
    state: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Remove {
    /// The item's SHA-256, as `document trust list` shows it.
    fingerprint: String,
    /// Why the certificate is distrusted.
    #[arg(long, value_name = "TEXT", required_unless_present = "discard")]
    reason: Option<String>,
    /// Delete a signer, or an item that does not verify, instead. An import can store it again.
    #[arg(long)]
    discard: bool,
    #[command(flatten)]
    once: Once,
}

pub(super) async fn list(globals: &Globals, args: List) -> Result<(), CliError> {
    let (client, state) = (globals.client()?, args.state.unwrap_or_default());
    let mut all = v1::ListTrustResponse::default();
    loop {
        let page_token = std::mem::take(&mut all.next_page_token);
        let request = v1::ListTrustRequest { state: state.clone(), page_size: PAGE_MAX as u32, page_token };
        let page = client.list_trust(request).await?;
        let is_last = page.next_page_token.is_empty() || page.items.is_empty();
        all.items.extend(page.items);
        (all.next_page_token, all.version) = (page.next_page_token, page.version);
        if is_last || all.items.len() > ITEMS_MAX {
            break;
        }
    }
    all.items.sort_by_cached_key(|it| it.item.as_ref().map(|item| (item.state.clone(), item.valid_from.clone())));
    let row = |stored: &v1::StoredTrustItem| {
        let item = stored.item.clone().unwrap_or_default();
        let name = if stored.reason.is_empty() { item.name } else { format!("{} ({})", item.name, stored.reason) };
        vec![item.state, item.kind, stored.standing.clone(), day(&item.valid_until), item.fingerprint, name]
    };
    let text = match (all.items.is_empty(), state.is_empty()) {
        (true, true) => EMPTY.to_string(),
        (true, false) => format!("The trust store has nothing of {state}."),
        (false, _) => columns(&["state", "kind", "standing", "until", "SHA-256", "name"], all.items.iter().map(row)),
    };
    globals.output.show(&to_json(&all)?, |_| text)
}

pub(super) async fn status(globals: &Globals) -> Result<(), CliError> {
    let status = globals.client()?.trust_status().await?;
    globals.output.show(&to_json(&status)?, |_| status_text(&status))
}

fn status_text(status: &v1::TrustStatusResponse) -> String {
    if status.items == 0 {
        return EMPTY.to_string();
    }
    let row = |it: &v1::TrustState| {
        let list = if it.revocation.is_empty() { "no valid root" } else { it.revocation.as_str() };
        vec![it.state.clone(), it.approved.to_string(), it.distrusted.to_string(), list.into(), day(&it.next_update)]
    };
    let headings = ["state", "approved", "distrusted", "revocation list", "next update"];
    let mut lines = vec![columns(&headings, status.states.iter().map(row))];
    lines.push(format!("Version {}, changed at {}. Items: {}.", status.version, status.changed, status.items));
    for (revocation, what) in [("stale", "STALE revocation list"), ("missing", "No revocation list")] {
        let states = status.states.iter().filter(|it| it.revocation == revocation);
        let states = Vec::from_iter(states.map(|it| it.state.as_str()));
        if !states.is_empty() {
            lines.push(format!("{what} for a root of: {}. Chips under that root are undetermined.", states.join(", ")));
        }
    }
    lines.join("\n")
}

pub(super) async fn remove(globals: &Globals, args: Remove) -> Result<(), CliError> {
    let Remove { fingerprint, reason, discard, once } = args;
    let client = globals.client_for(FUNCTION)?;
    let request_id = once.id(&client);
    let reason = reason.unwrap_or_default();
    let request = v1::RemoveTrustRequest { request_id: request_id.clone(), fingerprint, reason, discard };
    let change = Change::new(client.remove_trust(request).await?, request_id);
    let done = if discard { "Discarded" } else { "Distrusted" };
    globals.output.show(&change, |it| format!("{done}. The trust store has version {}.", it.version))
}
