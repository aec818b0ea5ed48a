//! Notices about the lookouts of the user and of those whom the user supervises.

use client::rpc::notices;
use model::base::limits::PAGE_MAX;
use serde_json::{Value, json};

use super::queue::{ROWS, finish};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "supervisor/notices.html";

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

/// The API has no pages of notices, so older ones are reached by a longer list.
async fn load(cx: &Cx) -> Result<Value, Error> {
    let (size, show) = (cx.form().number("size")?.max(ROWS as u64), cx.form().get("show"));
    let request = json!({ "page_size": size, "own": show == "own", "read": show == "all" });
    let mut values = cx.call(notices::LIST, request).await?;
    values["resets"] = crate::screens::resets::own(cx).await?;
    values["longer"] = json!((size < PAGE_MAX as u64).then(|| (size * 4).min(PAGE_MAX as u64)));
    Ok(values)
}

pub async fn mark_read(cx: Cx) -> Reply {
    let ids: Vec<_> = cx.form().get("ids").split_whitespace().collect();
    let outcome = cx.call(notices::READ, json!({ "ids": ids })).await;
    finish(&cx, outcome.map(|_| "Marked as read."), PAGE, load(&cx)).await
}
