//! Lists of lookouts and of subject records.

use client::{rpc, v1};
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
    let (page_token, removed) = (form.get("page").to_owned(), !form.get("removed").is_empty());
    if kind == Kind::Subject {
        let request = v1::ListSubjectsRequest { page_size: PAGE_SIZE, page_token, removed, ..Default::default() };
        let page = cx.send(rpc::subjects::LIST, request).await?;
        return Ok(json!({ "kind": kind.code(), "records": page.subjects, "next": page.next_page_token }));
    }
    let [source, stage] = ["source", "stage"].map(|name| form.get(name).to_owned());
    let request =
        v1::ListLookoutsRequest { source, stage, page_size: PAGE_SIZE, page_token, removed, ..Default::default() };
    let page = cx.send(rpc::lookouts::LIST, request).await?;
    Ok(json!({ "kind": kind.code(), "records": page.lookouts, "next": page.next_page_token }))
}

pub async fn show(cx: Cx) -> Reply {
    match listing(&cx).await {
        Ok(values) => cx.page(PAGE, values),
        Err(error) => cx.page_with_error(PAGE, json!({ "kind": listed_kind(&cx)?.code() }), error),
    }
}
