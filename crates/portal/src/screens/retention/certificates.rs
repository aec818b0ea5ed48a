//! Purge certificates, and stopping a purge that is running.

use client::rpc::retention;
use serde_json::{Value, json};

use super::{ROWS, retry};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "retention/certificate.html";

pub async fn list(cx: Cx) -> Reply {
    let request = json!({ "up_to": cx.form().number("after")?, "page_size": ROWS });
    cx.page("retention/certificates.html", cx.call(retention::LIST_CERTIFICATES, request).await?)
}

fn number(cx: &Cx) -> Result<u64, Error> {
    cx.param("number").parse().map_err(|_| Error::not_found())
}

async fn load(cx: &Cx) -> Result<Value, Error> {
    let number = number(cx)?;
    let page = cx.call(retention::LIST_CERTIFICATES, json!({ "up_to": number, "page_size": 1 })).await?;
    if page["certificates"][0]["number"] == number { Ok(page) } else { Err(Error::not_found()) }
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

pub async fn stop(cx: Cx) -> Reply {
    let number = number(&cx)?;
    match cx.call(retention::STOP_PURGE, json!({ "number": number })).await {
        Ok(_) => cx.done(cx.url(), "The purge is stopping."),
        Err(error) => retry(&cx, PAGE, load(&cx), error).await,
    }
}
