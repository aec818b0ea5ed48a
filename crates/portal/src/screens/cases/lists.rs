//! The secondary queue, the redress backlog, and cases by kind or number.

use client::rpc;
use model::access::function::Function;
use serde_json::{Value, json};

use super::draft;
use super::page::optional;
use crate::screens::live::alerts;
use crate::screens::records::{items, require, text};
use crate::web::{Cx, Error, Reply};

const LIST: &str = "cases/list.html";
const PAGE_SIZE: u32 = 25;
/// For lists of pending work, which should fit on one page.
const WORK_PAGE_SIZE: u32 = 200;

pub async fn queue(cx: Cx) -> Reply {
    if !cx.may(Function::SecondaryInspect) {
        return cx.redirect("/cases?kind=secondary&state=submitted");
    }
    let request = json!({ "page_size": WORK_PAGE_SIZE, "page_token": cx.form().get("page") });
    let mut found = match cx.call(rpc::secondary::PARTIES, request.clone()).await {
        Err(Error::Api(error)) if error.is_unknown_call() => cx.call(rpc::secondary::QUEUE, request).await.map(singly),
        found => found,
    };
    if let Ok(values) = &mut found {
        values["members"] = items(&values["parties"]).iter().flat_map(|it| items(&it["members"])).cloned().collect();
        values["escalated"] = optional(cx.call(rpc::secondary::ESCALATIONS, json!({ "page_size": 1 })).await)?;
        values["alerts"] = alerts::by_inspection(&cx, items(&values["parties"])).await?;
    }
    show(&cx, "cases/queue.html", found)
}

/// The queue of a node that is not upgraded yet, as parties of one.
fn singly(queue: Value) -> Value {
    let party = |case: &Value| {
        let (mut member, inspection) = (case.clone(), &case["details"]["secondary"]);
        (member["person"], member["inspection"]) = (case["people"][0].clone(), inspection.clone());
        json!({ "members": [member], "safety": inspection["safety"], "vehicles": [inspection["plate"]] })
    };
    let parties = Vec::from_iter(items(&queue["cases"]).iter().map(party));
    json!({ "parties": parties, "next_page_token": queue["next_page_token"] })
}

pub async fn escalations(cx: Cx) -> Reply {
    let call = if cx.may(Function::SecondaryInspect) { rpc::secondary::ESCALATIONS } else { rpc::cases::ESCALATIONS };
    let request = json!({ "page_size": WORK_PAGE_SIZE, "page_token": cx.form().get("page") });
    show(&cx, "cases/escalations.html", cx.call(call, request).await)
}

pub async fn backlog(cx: Cx) -> Reply {
    let (state, size) = match cx.form().get("state") {
        "" => ("open", WORK_PAGE_SIZE),
        state => (state, PAGE_SIZE),
    };
    cx.page("cases/backlog.html", list(&cx, json!({ "kind": "redress", "state": state }), size).await?)
}

pub async fn cases(cx: Cx) -> Reply {
    match (cx.form().get("kind"), cx.form().get("parent")) {
        ("", "") => cx.page(LIST, json!({})),
        ("redress", _) => cx.redirect("/redress"),
        _ => show(&cx, LIST, list(&cx, draft::read(&cx, "ListCasesRequest", "")?, PAGE_SIZE).await),
    }
}

/// A POST, because an admission or redress number identifies a person.
pub async fn by_number(cx: Cx) -> Reply {
    let found = list(&cx, json!({ "number": cx.form().get("number") }), PAGE_SIZE).await;
    if let Ok([case]) = found.as_ref().map(|it| items(&it["cases"])) {
        return cx.redirect(&format!("/cases/{}", text(&case["id"])));
    }
    show(&cx, LIST, found)
}

async fn list(cx: &Cx, mut request: Value, size: u32) -> Result<Value, Error> {
    require(cx, Function::RecordList)?;
    request["page_size"] = json!(size);
    request["page_token"] = json!(cx.form().get("page"));
    cx.call(rpc::cases::LIST, request).await
}

fn show(cx: &Cx, template: &str, found: Result<Value, Error>) -> Reply {
    match found {
        Ok(values) => cx.page(template, values),
        Err(error) => cx.page_with_error(template, json!({}), error),
    }
}
