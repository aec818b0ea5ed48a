//! Lists, shows, replays and discards the dead letters of an interface.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::rpc::interfaces;
use serde_json::{Value, json};

use super::path_of;
use crate::web::{Cx, Error, Reply};

const LIST: &str = "interfaces/letters.html";
const ROWS: u32 = 50;

async fn page(cx: &Cx) -> Result<Value, Error> {
    let request = json!({ "interface": cx.param("name"), "page_size": ROWS, "page_token": cx.form().get("after") });
    let mut page = cx.call(interfaces::LIST_DEAD_LETTERS, request).await?;
    page["name"] = cx.param("name").into();
    Ok(page)
}

pub async fn list(cx: Cx) -> Reply {
    cx.page(LIST, page(&cx).await?)
}

pub async fn show(cx: Cx) -> Reply {
    let name = cx.param("name");
    let found = cx.call(interfaces::GET_DEAD_LETTER, json!({ "interface": name, "id": cx.form().get("id") })).await?;
    let letter = &found["letters"][0];
    let payload = STANDARD.decode(letter["payload"].as_str().unwrap_or_default()).map_err(Error::internal)?;
    let values = json!({ "name": name, "letter": letter, "payload": String::from_utf8_lossy(&payload) });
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
    let ids = if all { Vec::new() } else { form.all("ids") };
    if !all && ids.is_empty() {
        return Err(Error::invalid("selection", "tick at least one dead letter"));
    }
    let request = json!({ "interface": cx.param("name"), "ids": ids, "all": all, "action": action, "reason": form.get("reason") });
    let answer = cx.call(interfaces::RESOLVE_DEAD_LETTERS, request).await?;
    Ok(format!("{} {}.", answer["count"], if action == "replay" { "marked for replay" } else { "discarded" }))
}
