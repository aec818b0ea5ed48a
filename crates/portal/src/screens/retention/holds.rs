//! Listing, placing and releasing legal holds.

use client::rpc::retention;
use client::v1;
use model::records::change::ChangeKind;
use serde_json::json;

use super::{ROWS, list_page};
use crate::web::{Cx, Reply};

const FORM: &str = "retention/hold.html";

pub async fn list(cx: Cx) -> Reply {
    let read = |page_token: String| {
        let [record, matter] = ["record", "matter"].map(|name| cx.form().get(name).to_owned());
        cx.send(retention::LIST_HOLDS, v1::ListLegalHoldsRequest { record, matter, page_size: ROWS, page_token })
    };
    let skip_to = |page: &v1::ListLegalHoldsResponse| page.holds.is_empty().then(|| page.next_page_token.clone());
    list_page(&cx, "retention/holds.html", read, skip_to).await
}

pub async fn form(cx: Cx) -> Reply {
    cx.page(FORM, json!({}))
}

pub async fn change(cx: Cx) -> Reply {
    let form = cx.form();
    let release = !form.get("release").is_empty();
    let [record, matter, reason] = ["record", "matter", "reason"].map(|name| form.get(name).to_owned());
    let request = v1::ChangeLegalHoldRequest { request_id: String::new(), record, matter, release, reason };
    let answer = match cx.send(retention::CHANGE_HOLD, request).await {
        Ok(answer) => answer,
        Err(error) => return cx.page_with_error(FORM, json!({}), error),
    };
    let message = match ChangeKind::from_code(&answer.change) {
        Some(ChangeKind::Submitted) => "The release is requested. The hold stays until a second person confirms.",
        Some(ChangeKind::Released) => "The hold is released.",
        _ if release => "Nothing changed.",
        _ => "The record is held.",
    };
    // A hold on an attachment is placed on its record.
    let account = Some(form.get("record")).filter(|record| record.starts_with("account:"));
    let record = account.unwrap_or(&answer.id);
    let record: String = form_urlencoded::byte_serialize(record.as_bytes()).collect();
    cx.done(&format!("/retention/holds?record={record}"), message)
}
