//! The versions of the schedule, and changing one term.

use client::rpc::retention;
use serde_json::{Value, json};

use super::retry;
use crate::web::{Cx, Error, Reply};

const FORM: &str = "retention/term.html";

pub async fn load(cx: &Cx, version: u64) -> Result<Value, Error> {
    cx.call(retention::GET_SCHEDULE, json!({ "version": version })).await
}

pub async fn show(cx: Cx) -> Reply {
    cx.page("retention/schedule.html", load(&cx, cx.form().number("version")?).await?)
}

pub async fn form(cx: Cx) -> Reply {
    cx.page(FORM, load(&cx, 0).await?)
}

pub async fn set_term(cx: Cx) -> Reply {
    match send(&cx).await {
        Ok(answer) if answer["change"] == "submitted" => {
            cx.done("/retention", "The shorter term is proposed. A second person must approve it.")
        }
        Ok(_) => cx.done("/retention", "The term is saved."),
        Err(error) => retry(&cx, FORM, load(&cx, 0), error).await,
    }
}

async fn send(cx: &Cx) -> Result<Value, Error> {
    let form = cx.form();
    let number = |name| u32::try_from(form.number(name)?).map_err(|_| Error::invalid(name, "is too large"));
    if form.get("years").is_empty() {
        return Err(Error::invalid("years", "is missing"));
    }
    let request = json!({
        "expected_version": form.number("expected_version")?, "class": form.get("class"), "owner": form.get("owner"),
        "years": number("years")?, "days": number("days")?, "reason": form.get("reason"),
    });
    cx.call(retention::SET_TERM, request).await
}
