//! The accounting of disclosures, and an entry as DHS Form 191.

use client::rpc::{copies, disclosures};
use serde_json::{Value, json};

use crate::screens::accounts::input::text;
use crate::web::{Cx, Error, Reply};

const TEMPLATE: &str = "audit/disclosures.html";
const ROWS: usize = 50;
const POSITION: &str = "disclosure page";
const ENTRY: &str = "disclosure";

pub async fn list(cx: Cx) -> Reply {
    match page(&cx).await {
        Ok(page) => cx.page(TEMPLATE, json!({ "page": page })),
        Err(error) => cx.page_with_error(TEMPLATE, json!({}), error),
    }
}

async fn page(cx: &Cx) -> Result<Value, Error> {
    let form = cx.form();
    let mut request = match form.get("after") {
        "" => json!({}),
        sealed => cx.unseal(POSITION, sealed)?,
    };
    for name in ["record", "agency", "component", "since", "until"] {
        request[name] = form.get(name).into();
    }
    request["for_subject"] = (form.get("for_subject") == "yes").into();
    request["limit"] = ROWS.into();
    let mut page = cx.call(disclosures::LIST, request).await?;
    if page["next"].is_u64() {
        page["after"] = cx.seal(POSITION, &json!({ "from": page["next"], "from_added": page["next_added"] }))?.into();
    }
    for entry in page["entries"].as_array_mut().into_iter().flatten() {
        entry["sealed"] = cx.seal(ENTRY, entry)?.into();
    }
    Ok(page)
}

/// Entries never change, so the listed one is printed. The node checks again that the user may see its record.
pub async fn print(cx: Cx) -> Reply {
    let entry: Value = cx.unseal(ENTRY, cx.form().get("entry"))?;
    let what = format!("DHS-191 {}", text(&entry["receipt"]));
    let copy = cx.call(copies::PRINT, json!({ "what": what.trim(), "records": [entry["record"]] })).await?;
    cx.page("audit/dhs_191.html", json!({ "entry": entry, "copy": copy }))
}
