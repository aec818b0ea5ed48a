//! The tab with scans of what a requester of redress has sent.

use client::rpc;
use serde_json::{Value, json};

use super::Case;
use super::step::can_reload;
use crate::screens::records::images;
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "cases/documents.html";

async fn load(cx: &Cx, case: &Case) -> Result<Value, Error> {
    let mut values = case.frame(cx, 0).await?;
    if values["case"]["kind"] != "redress" {
        return Err(Error::not_found());
    }
    values["images"] = images::list(cx, &case.id).await?;
    Ok(values)
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx, &Case::of(&cx)?).await?)
}

pub async fn attach(cx: Cx) -> Reply {
    let case = Case::of(&cx)?;
    let answer = images::attach_to(&cx, &case.id).await;
    finish(&cx, &case, answer, "The document was attached.").await
}

pub async fn detach(cx: Cx) -> Reply {
    let case = Case::of(&cx)?;
    let answer = cx.call(rpc::images::DETACH, json!({ "record": case.id, "image": cx.param("image") })).await;
    finish(&cx, &case, answer, "The document was detached.").await
}

async fn finish(cx: &Cx, case: &Case, answer: Result<Value, Error>, done: &str) -> Reply {
    match answer {
        Ok(_) => cx.done(&format!("{}/documents", case.url()), done),
        Err(error) if can_reload(&error) => cx.page_with_error(PAGE, load(cx, case).await?, error),
        Err(error) => Err(error),
    }
}
