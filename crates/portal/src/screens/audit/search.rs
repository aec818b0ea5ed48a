//! The search of the audit log, and one user's activity.

use model::access::function::Function;
use model::audit::event::{EventKind, Verdict};
use serde_json::{Value, json};

use super::events::{PURPOSE, Query};
use crate::screens::accounts::input::encoded;
use crate::web::{Cx, Error, Reply};

const SEARCH: &str = "audit/search.html";
const SEARCH_ROWS: usize = 50;
const ACTIVITY_ROWS: usize = 250;
const WEEK_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

fn choices() -> Value {
    json!({
        "kinds": EventKind::ALL.iter().map(|kind| kind.code()).collect::<Vec<_>>(),
        "verdicts": Verdict::ALL.iter().map(|verdict| verdict.code()).collect::<Vec<_>>(),
    })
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
    match query.page(cx, rows).await {
        Ok(page) => {
            values["page"] = page;
            cx.page(template, values)
        }
        Err(error) => cx.page_with_error(template, values, error),
    }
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
        _ => Err(Error::invalid("receipt", "must be 64 hexadecimal digits")),
    };
    target.map_or_else(|error| cx.page_with_error(SEARCH, choices(), error), |to| cx.redirect(&to))
}

pub async fn activity(cx: Cx) -> Reply {
    let mut query = query(&cx)?;
    if cx.form().fields.is_empty() {
        query.filters.extend(cx.now().before(WEEK_MS).day().map(|day| ("since".into(), day.to_string())));
    }
    query.filters.insert("user".into(), cx.param("user").into());
    results(&cx, "audit/activity.html", &query, ACTIVITY_ROWS).await
}
