//! Signs of misuse, which nodes compute from the log with the built-in rules.

use client::rpc::audit;
use serde_json::json;

use crate::screens::accounts::input::codes;
use crate::web::{Cx, Reply};

const TEMPLATE: &str = "audit/findings.html";
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

pub async fn show(cx: Cx) -> Reply {
    let form = cx.form();
    let since = match form.get("since") {
        "" => cx.now().before(DAY_MS).day().map(|day| day.to_string()).unwrap_or_default(),
        since => since.into(),
    };
    let filters =
        json!({ "since": since, "until": form.get("until"), "user": form.get("user"), "only": form.get("only") });
    let mut request = filters.clone();
    request["only"] = codes(form.get("only")).into();
    request["page_token"] = form.get("after").into();
    match cx.call(audit::FINDINGS, request).await {
        Ok(page) => cx.page(TEMPLATE, json!({ "page": page, "form": filters })),
        Err(error) => cx.page_with_error(TEMPLATE, json!({ "form": filters }), error),
    }
}
