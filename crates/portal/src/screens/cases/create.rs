//! The form that creates a case, alone or as a follow-up of the case in the URL.

use client::rpc;
use model::access::function::Function;
use model::records::kind::RecordKind;
use serde_json::{Value, json};

use super::{Case, draft};
use crate::screens::records::{hidden_from_creator, labels, rename_field, require, text};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "cases/new.html";

/// Checks that the user may create the kind, and returns what its page always needs.
fn frame(cx: &Cx) -> Result<Value, Error> {
    let has_form = |kind: &RecordKind| kind.case_spec().is_some_and(|spec| !spec.is_opened_by_referral);
    let kind = RecordKind::CASES.into_iter().filter(has_form).find(|kind| kind.code() == cx.param("kind"));
    let (function, area) = match kind.ok_or_else(Error::not_found)? {
        RecordKind::Redress => (Function::RedressCase, "redress"),
        _ => (Function::CaseWrite, cx.area()),
    };
    require(cx, function)?;
    let parent = if cx.param("id").is_empty() { None } else { Some(Case::of(cx)?.url()) };
    Ok(json!({ "kind": cx.param("kind"), "area": area, "parent_url": parent, "form": {}, "form_lists": {} }))
}

pub async fn show(cx: Cx) -> Reply {
    let mut values = frame(&cx)?;
    if !cx.param("id").is_empty() {
        values["parent"] = Case::of(&cx)?.get(&cx, 0).await?;
    }
    cx.page(PAGE, values)
}

pub async fn submit(cx: Cx) -> Reply {
    let (mut values, form) = (frame(&cx)?, cx.form());
    values["draft"] = draft::read(&cx, "CreateCaseRequest", "")?;
    values["form"] = json!({ "shared_with": form.get("shared_with"), "follows": form.get("follows") });
    if draft::is_unfinished(form) {
        return cx.page(PAGE, values);
    }
    match create(&cx, values["draft"].clone()).await {
        Ok(answer) if cx.may(Function::RecordView) => match hidden_from_creator(&cx, &answer).await {
            Some(reply) => reply,
            None => Case::with_id(text(&answer["id"]))?.saved(&cx, &answer, "The case was created."),
        },
        Ok(_) => cx.done("/", "The case was created. Your account cannot open it."),
        Err(error) => cx.page_with_error(PAGE, values, error),
    }
}

async fn create(cx: &Cx, mut request: Value) -> Result<Value, Error> {
    request["parent"] = json!(cx.param("id"));
    request["labels"] = json!(labels(cx.form())?);
    let call = if cx.param("kind") == "redress" { rpc::redress::OPEN } else { rpc::cases::CREATE };
    let input = |field: &str| String::from(if field.starts_with("labels") { "shared_with" } else { field });
    cx.call(call, request).await.map_err(|error| rename_field(error, input))
}
