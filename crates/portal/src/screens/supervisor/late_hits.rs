//! What the port missed while it was offline, what was done about it, and its authorisation to work offline.

use std::collections::BTreeMap;

use client::rpc::{islands, late_hit_reviews};
use model::access::function::Function;
use model::screening::verdict::Flag;
use serde_json::{Value, json};

use super::queue::{ROWS, finish, take};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "supervisor/late_hits.html";
const TERMS_IN_HOURS: [u64; 4] = [12, 24, 48, 72];
const HOUR_MS: u64 = 3_600_000;
/// Keeps the longest term within the limit of a node whose clock is a little behind.
const MARGIN_MS: u64 = 60_000;

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

async fn load(cx: &Cx) -> Result<Value, Error> {
    let request = json!({ "page_size": ROWS, "page_token": cx.form().get("page") });
    let mut values = match cx.call(late_hit_reviews::LIST, request.clone()).await {
        Err(Error::Api(error)) if error.is_unknown_call() => unmarked(cx.call(islands::LATE_HITS, request).await?),
        found => found?,
    };
    values["reasons"] = json!(BTreeMap::from_iter(Flag::ALL.iter().map(|flag| (flag.code(), flag.line()))));
    if cx.may(Function::ClusterStatus) && cx.wants("authorisation") {
        values["status"] = cx.call(islands::STATUS, json!({})).await?;
    }
    // The form sends the end of the term, so that the request is the same before and after it is signed.
    let term = |hours| (cx.now().after(hours * HOUR_MS - MARGIN_MS).rfc3339_seconds(), format!("{hours} hours"));
    values["terms"] = json!(TERMS_IN_HOURS.map(term));
    Ok(values)
}

/// The late hits of a node that is not upgraded yet.
fn unmarked(mut page: Value) -> Value {
    page["reviews"] = take(&mut page["answers"]).into_iter().map(|answer| json!({ "answer": answer })).collect();
    page
}

pub async fn submit(cx: Cx) -> Reply {
    if cx.form().get("id").is_empty() {
        authorise(cx).await
    } else {
        finish(&cx, mark(&cx).await, PAGE, load(&cx)).await
    }
}

async fn mark(cx: &Cx) -> Result<&'static str, Error> {
    let (id, outcome) = (cx.form().get("id"), cx.form().get("outcome"));
    if outcome.is_empty() {
        return Err(Error::invalid("outcome", "choose what was done about the late hit"));
    }
    cx.call(late_hit_reviews::MARK, json!({ "id": id, "outcome": outcome })).await?;
    Ok(if outcome == "open" { "The late hit is open again." } else { "The late hit is marked as handled." })
}

async fn authorise(cx: Cx) -> Reply {
    let port = cx.session()?.station;
    let (until, message) = match (cx.form().get("step"), cx.form().get("until")) {
        ("withdraw", _) => ("", format!("Port {port} may no longer work offline.")),
        (_, "") => return Err(Error::invalid("until", "is missing")),
        (_, until) => (until, format!("Port {port} may work offline until {}.", cx.local_time().show(until))),
    };
    let outcome = cx.call(islands::AUTHORISE, json!({ "port": port, "until": until })).await;
    finish(&cx, outcome.map(|_| message), PAGE, load(&cx)).await
}
