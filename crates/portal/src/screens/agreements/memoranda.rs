//! Memoranda, which share an agency's level 3 and 4 records.

use client::rpc::memoranda;
use client::v1;
use client::v1::memorandum_terms::Subject;
use serde::Serialize;
use serde_json::json;

use super::{ROWS, function_codes};
use crate::screens::accounts::input::{codes, in_form};
use crate::screens::accounts::team::Team;
use crate::web::{Cx, Reply};

const LIST: &str = "/agreements/memoranda";
const FORM: &str = "agreements/memorandum_form.html";

#[derive(Serialize)]
struct ListView {
    #[serde(flatten)]
    page: v1::ListMemorandaResponse,
    small_team: Vec<String>,
}

pub async fn list(cx: Cx) -> Reply {
    let request = v1::ListMemorandaRequest { page_size: ROWS, page_token: cx.form().get("after").into() };
    let page = cx.send(memoranda::LIST, request).await?;
    let small_team = Team::of(&cx).await?.small_team;
    cx.page("agreements/memoranda.html", ListView { page, small_team })
}

pub async fn form(cx: Cx) -> Reply {
    cx.page(FORM, json!({ "functions": function_codes() }))
}

pub async fn draft(cx: Cx) -> Reply {
    let form = cx.form();
    let terms = Some(v1::MemorandumTerms {
        owner: cx.session()?.agency,
        to_agency: form.get("to_agency").into(),
        to_users: codes(form.get("to_users")),
        verbs: form.strings("verbs"),
        from: form.get("from").into(),
        to: form.get("to").into(),
        subject: Some(match form.get("level") {
            "4" => Subject::LevelFour(v1::Nothing {}),
            "list" => Subject::Class(model::access::lists::class(&cx.session()?.agency, form.get("class")).0),
            _ => Subject::Class(form.get("class").into()),
        }),
    });
    let request = v1::DraftMemorandumRequest { memorandum: form.get("memorandum").into(), terms, ..Default::default() };
    match cx.send(memoranda::DRAFT, request).await {
        Ok(_) => cx.done(LIST, "The memorandum is drafted."),
        Err(error) => cx.page_with_error(FORM, json!({ "functions": function_codes() }), in_form(error)),
    }
}

pub async fn advance(cx: Cx) -> Reply {
    let form = cx.form();
    let (memorandum, step, expected_version) =
        (form.get("memorandum").into(), form.get("step"), form.number("version")?);
    let request =
        v1::AdvanceMemorandumRequest { memorandum, step: step.into(), expected_version, ..Default::default() };
    cx.send(memoranda::ADVANCE, request).await?;
    cx.done(LIST, if step == "end" { "The memorandum is ended." } else { "The memorandum is accepted." })
}
