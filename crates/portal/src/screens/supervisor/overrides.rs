//! Overrides. The API lists them only by lookout, so the queue finds them through the port's recent lane queries.

use client::rpc::{lookouts, overrides, primary};
use model::access::function::Function;
use serde_json::{Value, json};

use super::queue::{finish, take};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "supervisor/lookout_overrides.html";
/// Queries examined for one page. Each counts towards the user's daily quota of records.
const QUERIES: usize = 100;

pub async fn recent(cx: Cx) -> Reply {
    let request = json!({ "port": cx.session()?.station, "page_size": QUERIES, "page_token": cx.form().get("page") });
    let mut values = cx.call(primary::QUERIES, request).await?;
    let mut queries = take(&mut values["queries"]);
    values["examined"] = queries.len().into();
    values["oldest"] = json!(queries.last().map(|query| &query["at"]));
    queries.retain(|query| query["overridden"] != 0);
    let travellers = queries.iter_mut().filter_map(|query| query["travellers"].as_array_mut()).flatten();
    for traveller in travellers.filter(|traveller| traveller["name"] == "") {
        let zone = model::identity::mrz::read(traveller["mrz"].as_str().unwrap_or_default(), cx.now());
        traveller["name"] = json!(zone.ok().and_then(|zone| zone.name));
    }
    values["rows"] = queries.into();
    values["flagged"] = super::decisions::newest(&cx).await?;
    cx.page("supervisor/overrides.html", values)
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

async fn load(cx: &Cx) -> Result<Value, Error> {
    let mut values = cx.call(overrides::LIST, json!({ "lookout": cx.param("lookout") })).await?;
    if cx.may(Function::RecordView) {
        values["record"] = cx.call(lookouts::GET, json!({ "id": cx.param("lookout") })).await?;
    }
    Ok(values)
}

pub async fn end(cx: Cx) -> Reply {
    let outcome = cx.call(overrides::END, json!({ "lookout": cx.param("lookout"), "id": cx.form().get("id") })).await;
    finish(&cx, outcome.map(|_| "The override has ended."), PAGE, load(&cx)).await
}
