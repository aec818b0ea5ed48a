//! The catalogue, and the form that creates or changes a declaration.

use client::INTERFACE_CATALOGUE;
use client::rpc::interfaces;
use client::v1;
use model::access::interface::{DataType, ItemKind};
use model::records::change::ChangeKind;
use serde_json::{Value, json};

use super::{get, path_of};
use crate::web::{Cx, Error, Form, Reply};

pub const PROPOSED: &str = "The declaration is proposed. It applies once a second person approves it.";
const FORM: &str = "interfaces/form.html";

fn entries() -> Result<Vec<Value>, Error> {
    serde_json::from_str(INTERFACE_CATALOGUE).map_err(Error::internal)
}

pub async fn catalogue(cx: Cx) -> Reply {
    let declared = cx.send(interfaces::LIST, v1::ListInterfacesRequest {}).await?;
    cx.page("interfaces/catalogue.html", json!({ "entries": entries()?, "interfaces": declared.interfaces }))
}

pub async fn new(cx: Cx) -> Reply {
    let entry = match cx.form().get("from") {
        "" => json!({}),
        from => entries()?.into_iter().find(|it| it["name"] == from).ok_or_else(Error::not_found)?,
    };
    cx.page(FORM, filled(&entry, 0))
}

pub async fn edit(cx: Cx) -> Reply {
    let record = get(&cx, 0).await?;
    cx.page(FORM, filled(&json!(record.proposed.or(record.interface)), record.version))
}

fn choices() -> Value {
    let types: Vec<_> = DataType::ALL.iter().map(|it| it.code()).collect();
    json!({ "types": types, "kinds": ItemKind::ALL.iter().map(|it| it.code()).collect::<Vec<_>>() })
}

/// The values of the form's page, as if the declaration had been typed in.
fn filled(declaration: &Value, version: u64) -> Value {
    let (mut values, mut form) = (choices(), declaration.clone());
    for (name, value) in declaration["query"].as_object().into_iter().flatten() {
        form[format!("query.{name}")] = value.clone();
    }
    let fields: Vec<_> = declaration["fields"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    form["fields"] = fields.join(", ").into();
    form["version"] = version.into();
    form["enabled"] = declaration["enabled"].to_string().into();
    values["form"] = form;
    values["form_lists"] = declaration.clone();
    values
}

fn request(form: &Form) -> Result<v1::PutInterfaceRequest, Error> {
    let interface = v1::Interface {
        name: form.get("name").into(),
        description: form.get("description").into(),
        partner: form.get("partner").into(),
        agreement: form.get("agreement").into(),
        system: form.get("system").into(),
        format: form.get("format").into(),
        transport: form.get("transport").into(),
        address: form.get("address").into(),
        queue: form.get("queue").into(),
        exchange: form.get("exchange").into(),
        routing_key: form.get("routing_key").into(),
        level: form.get("level").into(),
        inbound: form.strings("inbound"),
        outbound: form.strings("outbound"),
        kinds: form.strings("kinds"),
        max_age_seconds: form.small_number("max_age_seconds")?,
        change_limit: form.small_number("change_limit")?,
        fields: form.get("fields").split([',', ' ']).filter(|path| !path.is_empty()).map(String::from).collect(),
        enabled: form.get("enabled") == "true",
        query: match form.get("query.service") {
            "" => None,
            service => Some(v1::InterfaceQuery {
                service: service.into(),
                protocol: form.get("query.protocol").into(),
                deadline_ms: form.small_number("query.deadline_ms")?,
            }),
        },
    };
    let expected_version = form.number("version")?;
    Ok(v1::PutInterfaceRequest { request_id: String::new(), interface: Some(interface), expected_version })
}

pub async fn save(cx: Cx) -> Reply {
    let saved = async { cx.send(interfaces::PUT, request(cx.form())?).await };
    let message = match saved.await {
        Ok(answer) if answer.change == ChangeKind::Submitted.code() => PROPOSED,
        Ok(_) => "The declaration is saved.",
        Err(error) => return cx.page_with_error(FORM, choices(), error),
    };
    cx.done(&path_of(cx.form().get("name")), message)
}
