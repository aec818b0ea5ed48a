//! An event's page: what happened, what the user was shown, and the proof that it is in the log.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::rpc::{audit, primary};
use client::v1;
use prost_reflect::{DynamicMessage, SerializeOptions};
use serde_json::{Value, json};

use super::proof::{Outcome, Verifier};
use crate::screens::accounts::input::{section, text};
use crate::web::{Cx, Error, Reply};

pub async fn show(cx: Cx) -> Reply {
    let mut shown = cx.call(audit::SHOWN, json!({ "receipt": cx.param("receipt") })).await?;
    shown["inspection"] = inspection(&cx, text(&shown["inspection"]))?;
    shown["proof"] = section(prove(&cx, &shown["event"]).await)?;
    cx.page("audit/event.html", shown)
}

async fn prove(cx: &Cx, event: &Value) -> Result<Value, Error> {
    let group = Some(text(&event["group"])).filter(|group| !group.is_empty()).unwrap_or("audit-0");
    let Some(verifier) = Verifier::of(cx, group)? else { return Ok(json!(Outcome::NoPolicy)) };
    let receipt = cx.param("receipt").to_lowercase();
    let request = v1::ProveRequest { group: group.into(), receipt: receipt.clone(), index: None };
    let answer = cx.client()?.prove_event(request).await?;
    Ok(json!(verifier.event(&receipt, event, &answer)))
}

/// Decodes the answer of a lane, which arrives as the bytes that its digest covers.
fn inspection(cx: &Cx, encoded: &str) -> Result<Value, Error> {
    let method = cx.portal.methods.0.get(primary::INSPECT.path).ok_or_else(|| Error::internal("unknown call"))?;
    let bytes = STANDARD.decode(encoded).map_err(Error::internal)?;
    let answer = DynamicMessage::decode(method.output(), &*bytes).map_err(Error::internal)?;
    let options = SerializeOptions::new().use_proto_field_name(true).stringify_64_bit_integers(false);
    answer.serialize_with_options(serde_json::value::Serializer, &options).map_err(Error::internal)
}
