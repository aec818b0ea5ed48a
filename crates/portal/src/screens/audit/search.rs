//! The search of the audit log, and one user's activity.

use model::access::function::Function;
use serde_json::{Value, json};

use super::download::ROWS_MAX;
use super::events::{Limits, PURPOSE, Query};
use super::kinds::Topic;
use crate::screens::accounts::input::encoded;
use crate::web::{Cx, Error, Reply};

const SEARCH: &str = "audit/search.html";
const SEARCH_ROWS: usize = 50;
const ACTIVITY_ROWS: usize = 250;
const PAGE_CALLS: usize = 4;
const WEEK_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

fn choices() -> Value {
    json!({ "topics": Topic::TITLES, "download_rows": ROWS_MAX })
}

fn query(cx: &Cx) -> Result<Query, Error> {
    match cx.form().get("q") {
        "" => Query::of(cx.form()),
        sealed => cx.unseal(PURPOSE, sealed),
    }
}

async fn results(cx: &Cx, template: &str, query: &Query, rows: usize) -> Reply {
    let mut values = choices();
    values["form"] = json!(query.filters);
    let events = match query.read(cx, Limits { rows, calls: PAGE_CALLS }, "").await {
        Ok(events) => events,
        Err(error) => return cx.page_with_error(template, values, error),
    };
    let next = if events.next.is_empty() { None } else { Some(query.sealed(cx, events.next)?) };
    let first = query.sealed(cx, Vec::new())?;
    values["page"] = json!({
        "rows": events.rows, "has_gap": events.has_gap, "first": first, "next": next,
        "continued": !query.before.is_empty(),
    });
    cx.page(template, values)
}

pub async fn show(cx: Cx) -> Reply {
    if !cx.may(Function::AuditRead) {
        return cx.redirect("/audit/disclosures");
    }
    results(&cx, SEARCH, &query(&cx)?, SEARCH_ROWS).await
}

pub async fn submit(cx: Cx) -> Reply {
    let target = match cx.form().get("receipt") {
        "" => Query::of(cx.form()).and_then(|query| Ok(format!("/audit?q={}", cx.seal(PURPOSE, &query)?))),
        receipt if receipt.len() == 64 => Ok(format!("/audit/events/{}", encoded(receipt))),
        _ => Err(Error::invalid("receipt", "must have all 64 characters, as on the printout")),
    };
    target.map_or_else(|error| cx.page_with_error(SEARCH, choices(), error), |to| cx.redirect(&to))
}

pub async fn activity(cx: Cx) -> Reply {
    let mut query = query(&cx)?;
    if cx.form().fields.is_empty() {
        query.filters.insert("since".into(), cx.local_time().day(&cx.now().before(WEEK_MS).rfc3339()));
    }
    query.filters.insert("user".into(), cx.param("user").into());
    results(&cx, "audit/activity.html", &query, ACTIVITY_ROWS).await
}
