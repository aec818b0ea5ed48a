//! Imports that are held because they would harm too much of their source.

use client::rpc::sources;
use serde_json::{Value, json};

use super::queue::{CALLS_MAX, ROWS, finish, take};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "supervisor/imports.html";

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

async fn load(cx: &Cx) -> Result<Value, Error> {
    let (mut rows, mut next) = (Vec::new(), json!(cx.form().get("page")));
    for _ in 0..CALLS_MAX {
        let mut page = cx.call(sources::LIST, json!({ "after": next })).await?;
        rows.extend(take(&mut page["sources"]).into_iter().filter(|source| source["pending"].is_object()));
        next = page["next"].take();
        if next == "" || rows.len() >= ROWS {
            break;
        }
    }
    Ok(json!({ "rows": rows, "next": next }))
}

pub async fn review(cx: Cx) -> Reply {
    let form = cx.form();
    let (approve, message) = match form.get("step") {
        "approve" => (true, "The import is approved. It takes effect when it is run again."),
        "reject" => (false, "The import is rejected. Its removals and weakenings are not applied."),
        _ => return Err(Error::invalid("step", "must be approve or reject")),
    };
    let request = json!({
        "source": form.get("source"), "import_id": form.get("import_id"), "harmed": form.number("harmed")?,
        "approve": approve,
    });
    finish(&cx, cx.call(sources::REVIEW, request).await.map(|_| message), PAGE, load(&cx)).await
}
