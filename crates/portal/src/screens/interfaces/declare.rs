//! The catalogue, and the form that creates or changes a declaration.

use client::INTERFACE_CATALOGUE;
use client::rpc::interfaces;
use model::access::interface::{DataType, ItemKind};
use serde_json::{Value, json};

use super::{get, path_of};
use crate::web::{Cx, Error, Form, Reply};

pub const PROPOSED: &str = "The declaration is proposed. It applies once a second person approves it.";
const FORM: &str = "interfaces/form.html";
const TEXTS: [&str; 12] = [
    "name",
    "description",
    "partner",
    "agreement",
    "system",
    "format",
    "transport",
    "address",
    "queue",
    "exchange",
    "routing_key",
    "level",
];

fn entries() -> Result<Vec<Value>, Error> {
    serde_json::from_str(INTERFACE_CATALOGUE).map_err(Error::internal)
}

pub async fn catalogue(cx: Cx) -> Reply {
    let declared = cx.call(interfaces::LIST, json!({})).await?;
    cx.page("interfaces/catalogue.html", json!({ "entries": entries()?, "interfaces": declared["interfaces"] }))
}

pub async fn new(cx: Cx) -> Reply {
    let entry = match cx.form().get("from") {
        "" => json!({}),
        from => entries()?.into_iter().find(|it| it["name"] == from).ok_or_else(Error::not_found)?,
    };
    cx.page(FORM, filled(&entry, &json!(0)))
}

pub async fn edit(cx: Cx) -> Reply {
    let record = get(&cx, 0).await?;
    let declaration = &record[if record["proposed"].is_object() { "proposed" } else { "interface" }];
    cx.page(FORM, filled(declaration, &record["version"]))
}

fn choices() -> Value {
    let types: Vec<_> = DataType::ALL.iter().map(|it| it.code()).collect();
    json!({ "types": types, "kinds": ItemKind::ALL.iter().map(|it| it.code()).collect::<Vec<_>>() })
}

/// The values of the form's page, as if the declaration had been typed in.
fn filled(declaration: &Value, version: &Value) -> Value {
    let (mut values, mut form) = (choices(), declaration.clone());
    for (name, value) in declaration["query"].as_object().into_iter().flatten() {
        form[format!("query.{name}")] = value.clone();
    }
    let fields: Vec<_> = declaration["fields"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    form["fields"] = fields.join(", ").into();
    form["version"] = version.clone();
    form["enabled"] = declaration["enabled"].to_string().into();
    values["form"] = form;
    values["form_lists"] = declaration.clone();
    values
}

fn request(form: &Form) -> Result<Value, Error> {
    let mut it: Value = TEXTS.into_iter().map(|name| (name, form.get(name))).collect();
    for name in ["inbound", "outbound", "kinds"] {
        it[name] = form.all(name).into();
    }
    for name in ["max_age_seconds", "change_limit"] {
        it[name] = form.number(name)?.into();
    }
    it["fields"] = form.get("fields").split([',', ' ']).filter(|path| !path.is_empty()).collect();
    it["enabled"] = (form.get("enabled") == "true").into();
    if !form.get("query.service").is_empty() {
        it["query"] = json!({
            "service": form.get("query.service"), "protocol": form.get("query.protocol"),
            "deadline_ms": form.number("query.deadline_ms")?,
        });
    }
    Ok(json!({ "interface": it, "expected_version": form.number("version")? }))
}

pub async fn save(cx: Cx) -> Reply {
    let saved = async { cx.call(interfaces::PUT, request(cx.form())?).await };
    let message = match saved.await {
        Ok(answer) if answer["change"] == "submitted" => PROPOSED,
        Ok(_) => "The declaration is saved.",
        Err(error) => return cx.page_with_error(FORM, choices(), error),
    };
    cx.done(&path_of(cx.form().get("name")), message)
}
