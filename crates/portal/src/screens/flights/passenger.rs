//! One traveller of a flight beside the matching lookouts, and the boarding decision.

use client::rpc::flights;
use serde_json::{Value, json};

use crate::screens::lane::compare::mark_hits;
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "flights/passenger.html";

async fn load(cx: &Cx) -> Result<Value, Error> {
    let mut answer = cx.call(flights::GET_PASSENGER, json!({ "id": cx.param("id") })).await?;
    mark_hits(&mut answer["hits"]);
    Ok(answer)
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

pub async fn decide(cx: Cx) -> Reply {
    let form = cx.form();
    let request = json!({
        "id": cx.param("id"), "expected_version": form.number("version")?,
        "result": form.get("result"), "reason": form.get("reason"),
    });
    match cx.call(flights::DECIDE, request).await {
        Ok(_) => cx.done(cx.url(), "The decision is recorded."),
        Err(error) if error.interrupts() => Err(error),
        Err(error) => match load(&cx).await {
            Ok(values) => cx.page_with_error(PAGE, values, error),
            Err(_) => Err(error),
        },
    }
}
