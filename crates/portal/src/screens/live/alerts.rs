//! Safety alerts: the banner of every page, their list, and acknowledging one.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use axum::response::IntoResponse;
use client::rpc::safety_alerts;
use client::v1;
use model::access::function::Function;

use crate::web::{Cx, Error, Reply};

const PAGE: &str = "live/alerts.html";

async fn list(cx: &Cx) -> Result<v1::ListSafetyAlertsResponse, Error> {
    let as_supervisor = !cx.may(Function::SecondaryInspect);
    cx.send(safety_alerts::LIST, v1::ListSafetyAlertsRequest { as_supervisor }).await
}

pub async fn show(cx: Cx) -> Reply {
    match list(&cx).await {
        Ok(values) => cx.page(PAGE, values),
        Err(error) => cx.page_with_error(PAGE, (), error),
    }
}

pub async fn banner(cx: Cx) -> Reply {
    cx.page("live/banner.html", list(&cx).await?)
}

/// The alerts of these parties, under the id of each inspection. A queue is shown even if they cannot be read.
pub async fn by_inspection(cx: &Cx, parties: &[v1::CaseParty]) -> Result<BTreeMap<String, v1::SafetyAlert>, Error> {
    let mut found = BTreeMap::new();
    let is_incomplete = |member: &v1::PartyMember| member.inspection.as_ref().is_some_and(|it| it.screening_incomplete);
    if parties.iter().all(|it| it.safety.is_empty() && !it.members.iter().any(is_incomplete)) {
        return Ok(found);
    }
    let listed = match list(cx).await {
        Err(error) if !error.interrupts() => return Ok(found),
        listed => listed?,
    };
    for alert in &listed.alerts {
        found.extend(alert.inspections.iter().map(|inspection| (inspection.id.clone(), alert.clone())));
    }
    Ok(found)
}

pub async fn acknowledge(cx: Cx) -> Reply {
    let mut inspections = Vec::new();
    for (id, warnings) in cx.form().all("id").into_iter().zip(cx.form().all("warnings")) {
        let warnings: u32 = warnings.parse().map_err(|_| Error::invalid("warnings", "must be a whole number"))?;
        inspections.push(v1::SafetyAlertInspection { id: id.into(), warnings });
    }
    let as_supervisor = !cx.may(Function::SecondaryInspect);
    let request = v1::AcknowledgeSafetyAlertRequest { inspections, as_supervisor, ..Default::default() };
    cx.send(safety_alerts::ACKNOWLEDGE, request).await?;
    // The banner sends its form by script, so that the page keeps its input.
    if !cx.header("x-fragment").is_empty() {
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    cx.done("/secondary/alerts", "The alert is acknowledged.")
}
