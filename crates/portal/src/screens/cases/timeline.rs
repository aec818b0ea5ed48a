//! A traveller's crossings and cases. The terms travel encrypted in the URL.

use client::rpc;
use serde_json::{Value, json};

use crate::web::{Cx, Error, Reply};

const PAGE: &str = "cases/timeline.html";
const PAGE_SIZE: u32 = 50;
const TERMS: [&str; 3] = ["name", "birth_date", "document"];
/// All terms must fit into a URL.
const TERM_BYTES_MAX: usize = 1_000;

pub async fn submit(cx: Cx) -> Reply {
    let terms = TERMS.map(|name| (name, cx.form().get(name)));
    if let Some((name, _)) = terms.iter().find(|(_, value)| value.len() > TERM_BYTES_MAX) {
        let error = Error::invalid(name, format!("is longer than {TERM_BYTES_MAX} bytes"));
        return cx.page_with_error(PAGE, json!({}), error);
    }
    cx.redirect(&format!("/timeline?q={}", cx.seal("timeline", &Value::from_iter(terms))?))
}

pub async fn show(cx: Cx) -> Reply {
    let (sealed, page) = (cx.form().get("q"), cx.form().get("page"));
    if sealed.is_empty() {
        return cx.page(PAGE, json!({}));
    }
    let mut request: Value = cx.unseal("timeline", sealed)?;
    let mut values = json!({ "form": request, "q": sealed, "page": page });
    request["page_size"] = json!(PAGE_SIZE);
    request["page_token"] = json!(page);
    match cx.call(rpc::cases::TIMELINE, request).await {
        Ok(timeline) => values["timeline"] = timeline,
        Err(error) => return cx.page_with_error(PAGE, values, error),
    }
    cx.page(PAGE, values)
}
