//! Memoranda, which share an agency's level 3 and 4 records.

use client::rpc::memoranda;
use serde_json::json;

use super::{ROWS, function_codes};
use crate::screens::accounts::input::{codes, in_form};
use crate::screens::accounts::team::Team;
use crate::web::{Cx, Reply};

const LIST: &str = "/agreements/memoranda";
const FORM: &str = "agreements/memorandum_form.html";

pub async fn list(cx: Cx) -> Reply {
    let mut page = cx.call(memoranda::LIST, json!({ "page_size": ROWS, "page_token": cx.form().get("after") })).await?;
    page["small_team"] = Team::of(&cx).await?.small_team.into();
    cx.page("agreements/memoranda.html", page)
}

pub async fn form(cx: Cx) -> Reply {
    cx.page(FORM, json!({ "functions": function_codes() }))
}

pub async fn draft(cx: Cx) -> Reply {
    let form = cx.form();
    let mut terms = json!({
        "owner": cx.session()?.agency, "to_agency": form.get("to_agency"), "to_users": codes(form.get("to_users")),
        "verbs": form.all("verbs"), "from": form.get("from"), "to": form.get("to"),
    });
    match form.get("level") {
        "4" => terms["level_four"] = json!({}),
        _ => terms["class"] = form.get("class").into(),
    }
    match cx.call(memoranda::DRAFT, json!({ "memorandum": form.get("memorandum"), "terms": terms })).await {
        Ok(_) => cx.done(LIST, "The memorandum is drafted."),
        Err(error) => cx.page_with_error(FORM, json!({ "functions": function_codes() }), in_form(error)),
    }
}

pub async fn advance(cx: Cx) -> Reply {
    let form = cx.form();
    let (id, step, version) = (form.get("memorandum"), form.get("step"), form.number("version")?);
    cx.call(memoranda::ADVANCE, json!({ "memorandum": id, "step": step, "expected_version": version })).await?;
    cx.done(LIST, if step == "end" { "The memorandum is ended." } else { "The memorandum is accepted." })
}
