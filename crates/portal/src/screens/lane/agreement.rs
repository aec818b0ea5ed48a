//! Asks the scorer how a referred traveller compares with a lookout, so that secondary says what the lane said.

use std::time::Duration;

use client::rpc::screening;
use futures_util::future::join_all;
use model::access::function::Function;
use serde_json::{Value, json};

use super::compare::name_label;
use crate::screens::records::{items, text};
use crate::web::Cx;

/// After this time the page falls back to a literal comparison.
const WAIT: Duration = Duration::from_secs(2);

/// Adds `agreement`, by field, to those `lookouts` of an inspection's page that are still to be decided. Each is an
/// audited query, and only about a lookout that the user has just read.
pub async fn add_to_lookouts(cx: &Cx, page: &mut Value) {
    if page["case"]["kind"] != "secondary" || !cx.may(Function::SubjectQuery) {
        return;
    }
    let person = &page["case"]["people"][0];
    let question: Value =
        ["name", "birth_date", "nationality", "document"].into_iter().map(|it| (it, text(&person[it]))).collect();
    let mut ids = Vec::new();
    for found in items(&page["case"]["matches"]) {
        let id = text(&found["lookout"]);
        if found["verdict"] == "undecided" && found["vehicle"] != true && page["lookouts"][id]["state"] == "active" {
            ids.push(id.to_owned());
        }
    }
    let asked: Vec<_> = ids.iter().map(|id| agreement(cx, json!({ "question": question, "record": id }))).collect();
    let answers = join_all(asked).await;
    for (id, answer) in ids.iter().zip(answers) {
        page["lookouts"][id]["agreement"] = json!(answer);
    }
}

async fn agreement(cx: &Cx, request: Value) -> Option<Value> {
    let answer = tokio::time::timeout(WAIT, cx.call(screening::EXPLAIN, request)).await.ok()?.ok()?;
    // The first entry about a field is its comparison.
    let evidence = items(&answer["explanation"]).iter().rev();
    let compared = |it: &Value| name_label(it).map_or_else(|| it["agreement"].clone(), Value::from);
    Some(evidence.map(|it| (text(&it["field"]), compared(it))).collect())
}
