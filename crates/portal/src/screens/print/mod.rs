//! Printouts. A node authorises and audits each one, with every record on it, before it is rendered.

mod handouts;

use std::collections::BTreeSet;

use client::rpc;
use model::access::function::Function;
use model::access::reference::TableName;
use model::records::case::party::is_about_companion;
use serde_json::{Value, json};

use super::cases::Case;
use super::records::{self, Record, items, text};
use super::search;
use crate::web::{Cx, Reply, Routes};

pub fn routes(routes: Routes) -> Routes {
    routes
        .post("/print/search", &[Function::Print], results)
        .post("/print/records/{kind}", &[Function::Print], list)
        .post("/print/records/{kind}/{id}", &[Function::Print], record)
        .post("/print/cases/{id}", &[Function::Print], case)
        .post("/print/cases/{id}/letter", &[Function::Print], handouts::letter)
        .post("/print/cases/{id}/records", &[Function::Print], handouts::bundle)
        .post("/print/cases/{id}/slip", &[Function::Print], handouts::slip)
        .post("/print/cases/{id}/receipt", &[Function::Print], handouts::receipt)
}

/// What a code of a reference table stands for. Empty if that is unknown, so that the code is shown instead.
pub async fn meaning(cx: &Cx, table: TableName, code: &str) -> String {
    if code.is_empty() {
        return String::new();
    }
    let found = cx.call(rpc::reference::GET, json!({ "table": table, "prefix": code })).await.unwrap_or_default();
    let entry = items(&found["entries"]).iter().find(|it| text(&it["code"]).eq_ignore_ascii_case(code));
    entry.map_or("", |it| text(&it["text"])).to_owned()
}

async fn print(cx: &Cx, template: &str, mut values: Value, copy: Value) -> Reply {
    values["copy"] = cx.call(rpc::copies::PRINT, copy).await?;
    cx.page(template, values)
}

async fn record(cx: Cx) -> Reply {
    let record = Record::of(&cx)?;
    let values = records::overview(&cx, &record, cx.form().number("version")?).await?;
    let copy = json!({ "what": format!("record, version {}", values["shown"]["version"]), "records": [record.id] });
    print(&cx, "print/record.html", values, copy).await
}

async fn case(cx: Cx) -> Reply {
    let (case, version) = (Case::of(&cx)?, cx.form().number("version")?);
    let mut values = case.frame(&cx, version).await?;
    if values["has_images"] == true && version == 0 {
        values["gallery"] = cx.call(rpc::images::LIST, json!({ "record": case.id })).await?;
    }
    leave_out_restricted(&mut values["case"]);
    // The sheet names these records, so its marking must cover them.
    let lookouts = items(&values["case"]["matches"]).iter().map(|it| text(&it["lookout"]));
    let logged = items(&values["case"]["log"]).iter().map(|it| text(&it["record"])).filter(|id| !id.is_empty());
    let ids: BTreeSet<_> = lookouts.chain(logged).chain([case.id.as_str()]).collect();
    let copy = json!({ "what": format!("case, version {}", values["case"]["version"]), "records": ids });
    print(&cx, "print/case.html", values, copy).await
}

/// A port sees that a restricted lookout matched, but no marking could cover that on paper.
fn leave_out_restricted(case: &mut Value) {
    let matches = case["matches"].take();
    let (restricted, open): (Vec<_>, Vec<_>) = items(&matches).iter().partition(|it| it["restricted"] == true);
    case["matches"] = json!(open);
    if let Some(log) = case["log"].as_array_mut() {
        log.retain(|entry| restricted.iter().all(|it| it["lookout"] != entry["record"]));
    }
    // A companion's lookout may be restricted too.
    let inspection = &case["details"]["secondary"];
    let tells = |it: &Value| is_about_companion(text(it));
    if !restricted.is_empty() || tells(&inspection["reason"]) || items(&inspection["safety"]).iter().any(tells) {
        case["details"]["secondary"]["reason"] = json!("");
        case["details"]["secondary"]["safety"] = json!([]);
    }
}

async fn list(cx: Cx) -> Reply {
    let values = records::listing(&cx).await?;
    let ids: Vec<_> = items(&values["records"]).iter().map(|record| &record["id"]).collect();
    let copy = json!({ "what": "list of records", "records": ids });
    print(&cx, "print/list.html", values, copy).await
}

async fn results(cx: Cx) -> Reply {
    let results = search::by_person(&cx, &search::sealed_terms(&cx)?).await?;
    // A lane query is an audit event, not a record; the event of the search names those that were shown.
    let (queries, records): (Vec<_>, Vec<_>) = items(&results["found"]).iter().partition(|row| row["kind"] == "query");
    let ids: Vec<_> = records.iter().map(|row| &row["id"]).collect();
    let copy = json!({ "what": format!("search results with {} lane queries", queries.len()), "records": ids });
    print(&cx, "print/results.html", json!({ "results": results }), copy).await
}
