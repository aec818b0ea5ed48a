//! Lists of lookouts and of subject records.

use client::rpc;
use model::access::function::Function;
use serde_json::{Value, json};

use super::record::Kind;
use super::require;
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "records/list.html";
/// Every row counts towards the user's daily quota.
const PAGE_SIZE: u32 = 25;

fn listed_kind(cx: &Cx) -> Result<Kind, Error> {
    match cx.param("kind") {
        "" | "lookout" => Ok(Kind::Lookout),
        "subject" => Ok(Kind::Subject),
        _ => Err(Error::not_found()),
    }
}

/// The page of a list that the request asks for.
pub async fn listing(cx: &Cx) -> Result<Value, Error> {
    require(cx, Function::RecordList)?;
    let (kind, form) = (listed_kind(cx)?, cx.form());
    let mut request =
        json!({ "page_size": PAGE_SIZE, "page_token": form.get("page"), "removed": !form.get("removed").is_empty() });
    let (answer, rows) = if kind == Kind::Lookout {
        request["source"] = json!(form.get("source"));
        request["stage"] = json!(form.get("stage"));
        (cx.call(rpc::lookouts::LIST, request).await?, "lookouts")
    } else {
        (cx.call(rpc::subjects::LIST, request).await?, "subjects")
    };
    Ok(json!({ "kind": kind.code(), "records": answer[rows], "next": answer["next_page_token"] }))
}

pub async fn show(cx: Cx) -> Reply {
    match listing(&cx).await {
        Ok(values) => cx.page(PAGE, values),
        Err(error) => cx.page_with_error(PAGE, json!({ "kind": listed_kind(&cx)?.code() }), error),
    }
}
