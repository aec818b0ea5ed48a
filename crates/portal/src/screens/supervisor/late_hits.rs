//! What the port missed while it was offline, and its authorisation to work offline.

use client::rpc::islands;
use model::access::function::Function;
use serde_json::{Value, json};

use super::queue::{ROWS, finish};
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
    let mut values = cx.call(islands::LATE_HITS, request).await?;
    if cx.may(Function::ClusterStatus) {
        values["status"] = cx.call(islands::STATUS, json!({})).await?;
    }
    // The form sends the end of the term, so that the request is the same before and after it is signed.
    let term = |hours| (cx.now().after(hours * HOUR_MS - MARGIN_MS).rfc3339_seconds(), format!("{hours} hours"));
    values["terms"] = json!(TERMS_IN_HOURS.map(term));
    Ok(values)
}

pub async fn authorise(cx: Cx) -> Reply {
    let port = cx.session()?.station;
    let (until, message) = match (cx.form().get("step"), cx.form().get("until")) {
        ("withdraw", _) => ("", format!("Port {port} may no longer work offline.")),
        (_, "") => return Err(Error::invalid("until", "is missing")),
        (_, until) => {
            (until, format!("Port {port} may work offline until {}.", until.replace('T', " ").replace('Z', " UTC")))
        }
    };
    let outcome = cx.call(islands::AUTHORISE, json!({ "port": port, "until": until })).await;
    finish(&cx, outcome.map(|_| message), PAGE, load(&cx)).await
}
