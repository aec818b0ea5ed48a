//! An event's page: what happened, what the user was shown, and the proof that it is in the log.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::rpc::{audit, primary};
use client::v1;
use prost_reflect::{DynamicMessage, SerializeOptions};
use serde_json::{Value, json};

use super::proof::{Outcome, Verifier};
use super::summary::Summary;
use crate::screens::accounts::input::{items, section, text};
use crate::web::labels::{label, lower_label, refusal_name};
use crate::web::{Cx, Error, Reply};

pub async fn show(cx: Cx) -> Reply {
    let mut shown = cx.call(audit::SHOWN, json!({ "receipt": cx.param("receipt") })).await?;
    shown["inspection"] = inspection(&cx, text(&shown["inspection"]))?;
    let is_partial = shown["screen"]["partial"] == true;
    shown["summary"] = json!(Summary::of(&shown["event"], is_partial, &cx.local_time()));
    shown["involved"] = involved(&shown).into();
    shown["proof"] = section(prove(&cx, &shown["event"]).await)?;
    cx.page("audit/event.html", shown)
}

/// The records that the event changed, showed or withheld. Only those in the rebuilt answer have a name.
fn involved(shown: &Value) -> Vec<Value> {
    let (event, mut rows) = (&shown["event"], Vec::new());
    let mut add = |id: &Value, version: &Value, what: String| {
        let name = name_in(&shown["screen"], id).or_else(|| name_in(&shown["inspection"], id));
        rows.push(json!({ "id": id, "name": name, "version": version, "what": what }));
    };
    for change in items(&event["changes"]) {
        add(&change["id"], &change["version"], label(text(&change["change"])));
    }
    for result in items(&event["results"]) {
        let ways = [("minimal", " in part"), ("possible", " as a possible match"), ("overridden", ", overridden")];
        let ways = String::from_iter(ways.into_iter().filter(|(flag, _)| result[*flag] == true).map(|(_, way)| way));
        add(&result["id"], &result["version"], format!("Shown{ways}"));
    }
    for denied in items(&event["denied"]) {
        let why = lower_label(&refusal_name(text(&denied["code"])));
        add(&denied["id"], &denied["version"], format!("Withheld from the user: {why}"));
    }
    for id in items(&event["records_shown"]) {
        add(id, &Value::Null, "Also shown".into());
    }
    rows
}

fn name_in<'a>(answer: &'a Value, id: &Value) -> Option<&'a str> {
    match answer {
        Value::Object(_) if answer["id"] == *id => answer["name"].as_str(),
        Value::Object(fields) => fields.values().find_map(|part| name_in(part, id)),
        Value::Array(parts) => parts.iter().find_map(|part| name_in(part, id)),
        _ => None,
    }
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
