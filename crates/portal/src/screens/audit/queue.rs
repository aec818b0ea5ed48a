//! The signs of misuse that the cluster has queued, and their reviews.

use client::rpc::finding_queue;
use serde_json::{Value, json};

use super::findings::put_in_words;
use crate::web::{Cx, Error, Reply};

const TEMPLATE: &str = "audit/queue.html";
const ROWS: usize = 25;

pub async fn show(cx: Cx) -> Reply {
    cx.page(TEMPLATE, load(&cx).await?)
}

async fn load(cx: &Cx) -> Result<Value, Error> {
    let reviewed = cx.form().get("show") == "reviewed";
    let request = json!({ "reviewed": reviewed, "page_size": ROWS, "page_token": cx.form().get("after") });
    let mut page = cx.call(finding_queue::LIST, request).await?;
    for queued in page["findings"].as_array_mut().into_iter().flatten() {
        put_in_words(&mut queued["finding"]);
    }
    Ok(json!({ "page": page, "reviewed": reviewed }))
}

pub async fn submit(cx: Cx) -> Reply {
    let request = json!({ "id": cx.form().get("id"), "note": cx.form().get("note") });
    match cx.call(finding_queue::REVIEW, request).await {
        Ok(_) => cx.done("/audit/queue", "The sign is marked as reviewed."),
        Err(error) if error.interrupts() => Err(error),
        Err(error) => {
            let values = load(&cx).await?;
            cx.page_with_error(TEMPLATE, values, error)
        }
    }
}
