//! Expired data keys, and their destruction by two people.

use client::rpc::retention;
use serde_json::{Value, json};

use super::retry;
use crate::web::{Cx, Error, Reply};

const FORM: &str = "retention/key.html";

pub async fn list(cx: Cx) -> Reply {
    cx.page("retention/keys.html", cx.call(retention::LIST_KEYS, json!({})).await?)
}

async fn load(cx: &Cx) -> Result<Value, Error> {
    let number = cx.form().number("key")?;
    let list = cx.call(retention::LIST_KEYS, json!({})).await?;
    list["keys"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|it| it["key"] == number)
        .map(|it| json!({ "it": it }))
        .ok_or_else(Error::not_found)
}

pub async fn form(cx: Cx) -> Reply {
    cx.page(FORM, load(&cx).await?)
}

pub async fn destroy(cx: Cx) -> Reply {
    let form = cx.form();
    let withdraw = !form.get("withdraw").is_empty();
    let request = json!({ "key": form.number("key")?, "withdraw": withdraw, "reason": form.get("reason") });
    let message = match cx.call(retention::DESTROY_KEY, request).await {
        Ok(_) if withdraw => "The request is withdrawn.",
        Ok(answer) if answer["change"] == "submitted" => {
            "The destruction is requested. A second person must approve it."
        }
        Ok(_) => "The destruction is approved. Records that still use the key are re-encrypted first.",
        Err(error) => return retry(&cx, FORM, load(&cx), error).await,
    };
    cx.done("/retention/keys", message)
}
