//! Listing, placing and releasing legal holds.

use client::rpc::retention;
use serde_json::json;

use super::list_page;
use crate::web::{Cx, Reply};

const FORM: &str = "retention/hold.html";

pub async fn list(cx: Cx) -> Reply {
    let request = json!({ "record": cx.form().get("record"), "matter": cx.form().get("matter") });
    list_page(&cx, "retention/holds.html", retention::LIST_HOLDS.path, request, "holds").await
}

pub async fn form(cx: Cx) -> Reply {
    cx.page(FORM, json!({}))
}

pub async fn change(cx: Cx) -> Reply {
    let form = cx.form();
    let release = !form.get("release").is_empty();
    let request = json!({
        "record": form.get("record"), "matter": form.get("matter"), "release": release, "reason": form.get("reason"),
    });
    let answer = match cx.call(retention::CHANGE_HOLD, request).await {
        Ok(answer) => answer,
        Err(error) => return cx.page_with_error(FORM, json!({}), error),
    };
    let message = match answer["change"].as_str() {
        Some("submitted") => "The release is requested. The hold stays until a second person confirms.",
        Some("released") => "The hold is released.",
        _ if release => "Nothing changed.",
        _ => "The record is held.",
    };
    // A hold on an attachment is placed on its record.
    let account = Some(form.get("record")).filter(|record| record.starts_with("account:"));
    let record = account.or(answer["id"].as_str()).unwrap_or_default();
    let record: String = form_urlencoded::byte_serialize(record.as_bytes()).collect();
    cx.done(&format!("/retention/holds?record={record}"), message)
}
