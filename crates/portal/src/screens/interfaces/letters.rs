//! Lists, shows, replays and discards the dead letters of an interface.

use client::rpc::interfaces;
use client::v1;
use serde::Serialize;
use serde_json::json;

use super::path_of;
use crate::web::{Cx, Error, Reply};

const LIST: &str = "interfaces/letters.html";
const ROWS: u32 = 50;

#[derive(Serialize)]
struct ListView {
    #[serde(flatten)]
    page: v1::DeadLettersResponse,
    name: String,
}

async fn page(cx: &Cx) -> Result<ListView, Error> {
    let (name, page_token) = (cx.param("name").to_owned(), cx.form().get("after").into());
    let request = v1::ListDeadLettersRequest { interface: name.clone(), page_size: ROWS, page_token };
    Ok(ListView { page: cx.send(interfaces::LIST_DEAD_LETTERS, request).await?, name })
}

pub async fn list(cx: Cx) -> Reply {
    cx.page(LIST, page(&cx).await?)
}

pub async fn show(cx: Cx) -> Reply {
    let name = cx.param("name");
    let request = v1::GetDeadLetterRequest { interface: name.into(), id: cx.form().get("id").into() };
    let found = cx.send(interfaces::GET_DEAD_LETTER, request).await?;
    let letter = found.letters.first();
    let payload = letter.map(|it| String::from_utf8_lossy(&it.payload)).unwrap_or_default();
    let values = json!({ "name": name, "letter": letter, "payload": payload });
    cx.page("interfaces/letter.html", values)
}

pub async fn resolve(cx: Cx) -> Reply {
    match apply(&cx).await {
        Ok(message) => cx.done(&format!("{}/dead-letters", path_of(cx.param("name"))), message),
        Err(error) if error.interrupts() => Err(error),
        Err(error) => cx.page_with_error(LIST, page(&cx).await?, error),
    }
}

async fn apply(cx: &Cx) -> Result<String, Error> {
    let form = cx.form();
    let (all, action) = (!form.get("all").is_empty(), form.get("action"));
    let ids = if all { Vec::new() } else { form.strings("ids") };
    if !all && ids.is_empty() {
        return Err(Error::invalid("selection", "tick at least one dead letter"));
    }
    let (interface, reason) = (cx.param("name").into(), form.get("reason").into());
    let request = v1::ResolveDeadLettersRequest { interface, ids, all, action: action.into(), reason };
    let answer = cx.send(interfaces::RESOLVE_DEAD_LETTERS, request).await?;
    Ok(format!("{} {}.", answer.count, if action == "replay" { "marked for replay" } else { "discarded" }))
}
