//! Secondary inspection at an offline port: who is waiting, and the final decision.

use axum::http::StatusCode;
use client::rpc::primary;
use model::access::function::Function;
use model::records::case::secondary::LANE;
use serde_json::{Value, json};

use crate::screens::records::items;
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "lane/referrals.html";
const SEALED_AS: &str = "referral";

async fn load(cx: &Cx) -> Result<Value, Error> {
    let mut answer = cx.call(primary::REFERRALS, json!({})).await?;
    for referral in answer["referrals"].as_array_mut().into_iter().flatten() {
        let sealed = cx.seal(SEALED_AS, &(&referral["crossing"], &referral["traveller"]))?;
        referral["sealed"] = json!(sealed);
    }
    answer["classes"] = super::classes::options(cx);
    Ok(answer)
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

pub async fn decide(cx: Cx) -> Reply {
    match record(&cx).await {
        Ok(message) => cx.done("/lane/referrals", message),
        Err(error) if error.interrupts() || !cx.may(Function::SecondaryInspect) => Err(error),
        Err(error) => cx.page_with_error(PAGE, load(&cx).await?, error),
    }
}

/// Returns the confirmation.
async fn record(cx: &Cx) -> Result<String, Error> {
    let form = cx.form();
    let (crossing, traveller): (Value, Value) = cx.unseal(SEALED_AS, form.get("referral"))?;
    if form.get("comment").is_empty() {
        return Err(Error::invalid("comment", "give the reason for the decision"));
    }
    // Another officer may have decided since the page was loaded.
    let now = cx.call(primary::REFERRALS, json!({})).await?;
    if !items(&now["referrals"]).iter().any(|it| it["crossing"]["id"] == crossing["id"]) {
        return Err(Error::Http(
            StatusCode::CONFLICT,
            "This referral has already been decided. Nothing more was recorded.".into(),
        ));
    }
    let until = super::decide::admit_until("admit_until", form.get("admit_until"))?;
    let mut decided = json!({ "traveller": traveller, "admit_until": until });
    for field in ["disposition", "class_of_admission", "comment"] {
        decided[field] = json!(form.get(field));
    }
    let mut request = json!({ "lane": LANE, "travellers": [decided] });
    for field in ["encounter", "direction", "mode", "plate", "conveyance"] {
        request[field] = crossing[field].clone();
    }
    let answer = super::decide::send(cx, request).await?;
    let mut message = vec![match answer["pending"].as_bool() {
        Some(true) => "The decision is stored at this port or in the audit log, and is delivered later.".to_string(),
        _ => "The crossing was recorded. The port is connected again, so conclude the inspection as usual.".to_string(),
    }];
    let text = |value: &Value| value.as_str().filter(|text| !text.is_empty()).map(str::to_owned);
    message.extend(text(&answer["cases"][0]["number"]).map(|number| format!("I-94 {number}.")));
    message.extend(text(&answer["cases"][0]["admit_until"]).map(|until| format!("Admit until {until}.")));
    let warnings = items(&answer["warnings"]).iter();
    message.extend(warnings.filter_map(|warning| text(&warning["text"])).map(|text| format!("Note: {text}.")));
    Ok(message.join(" "))
}
