//! Safety alerts: the banner of every page, their list, and acknowledging one.

use axum::http::StatusCode;
use axum::response::IntoResponse;
use client::rpc::safety_alerts;
use model::access::function::Function;
use serde_json::{Value, json};

use crate::screens::records::{items, text};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "live/alerts.html";

async fn list(cx: &Cx) -> Result<Value, Error> {
    cx.call(safety_alerts::LIST, json!({ "as_supervisor": !cx.may(Function::SecondaryInspect) })).await
}

pub async fn show(cx: Cx) -> Reply {
    match list(&cx).await {
        Ok(values) => cx.page(PAGE, values),
        Err(error) => cx.page_with_error(PAGE, json!({}), error),
    }
}

pub async fn banner(cx: Cx) -> Reply {
    cx.page("live/banner.html", list(&cx).await?)
}

/// The alerts of these parties, under the id of each inspection. A queue is shown even if they cannot be read.
pub async fn by_inspection(cx: &Cx, parties: &[Value]) -> Result<Value, Error> {
    let mut found = json!({});
    let is_incomplete = |member: &Value| member["inspection"]["screening_incomplete"] == true;
    if parties.iter().all(|it| items(&it["safety"]).is_empty() && !items(&it["members"]).iter().any(is_incomplete)) {
        return Ok(found);
    }
    let listed = match list(cx).await {
        Err(error) if !error.interrupts() => return Ok(found),
        listed => listed?,
    };
    for alert in items(&listed["alerts"]) {
        for inspection in items(&alert["inspections"]) {
            found[text(&inspection["id"])] = json!({ "acknowledgement": alert["acknowledgement"] });
        }
    }
    Ok(found)
}

pub async fn acknowledge(cx: Cx) -> Reply {
    let mut inspections = Vec::new();
    for (id, warnings) in cx.form().all("id").into_iter().zip(cx.form().all("warnings")) {
        let warnings: u32 = warnings.parse().map_err(|_| Error::invalid("warnings", "must be a whole number"))?;
        inspections.push(json!({ "id": id, "warnings": warnings }));
    }
    let request = json!({ "inspections": inspections, "as_supervisor": !cx.may(Function::SecondaryInspect) });
    cx.call(safety_alerts::ACKNOWLEDGE, request).await?;
    // The banner sends its form by script, so that the page keeps its input.
    if !cx.header("x-fragment").is_empty() {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    cx.done("/secondary/alerts", "The alert is acknowledged.")
}
