//! The port's decisions against the advice, and its corrected crossings.

use client::rpc::primary;
use model::access::function::Function;
use serde_json::{Value, json};

use super::queue::ROWS;
use crate::web::{Cx, Error, Reply};

/// The rows that the overrides queue begins with.
const NEWEST: usize = 10;

pub async fn show(cx: Cx) -> Reply {
    cx.needs_any(&[Function::CaseApprove])?;
    cx.needs_any(&[Function::PrimaryQuery])?;
    let form = cx.form();
    let request = json!({ "without_reason": form.get("show") == "unexplained", "page_size": ROWS, "page_token": form.get("page") });
    cx.page("supervisor/decisions.html", json!({ "flagged": cx.call(primary::FLAGGED_CROSSINGS, request).await? }))
}

/// The newest rows, or why they cannot be shown. Null on later pages, and for a user who is no supervisor.
pub async fn newest(cx: &Cx) -> Result<Value, Error> {
    if !cx.may(Function::CaseApprove) || !cx.may(Function::PrimaryQuery) || !cx.form().get("page").is_empty() {
        return Ok(Value::Null);
    }
    match cx.call(primary::FLAGGED_CROSSINGS, json!({ "page_size": NEWEST })).await {
        Err(error) if !error.interrupts() => Ok(json!({ "error": error.view() })),
        answer => answer,
    }
}
