//! Purge certificates, and stopping a purge that is running.

use client::rpc::retention;
use client::v1;

use super::{ROWS, retry};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "retention/certificate.html";

pub async fn list(cx: Cx) -> Reply {
    let request = v1::ListPurgeCertificatesRequest { up_to: cx.form().number("after")?, page_size: ROWS };
    cx.page("retention/certificates.html", cx.send(retention::LIST_CERTIFICATES, request).await?)
}

fn number(cx: &Cx) -> Result<u64, Error> {
    cx.param("number").parse().map_err(|_| Error::not_found())
}

async fn load(cx: &Cx) -> Result<v1::ListPurgeCertificatesResponse, Error> {
    let number = number(cx)?;
    let request = v1::ListPurgeCertificatesRequest { up_to: number, page_size: 1 };
    let page = cx.send(retention::LIST_CERTIFICATES, request).await?;
    if page.certificates.first().is_some_and(|it| it.number == number) { Ok(page) } else { Err(Error::not_found()) }
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

pub async fn stop(cx: Cx) -> Reply {
    let number = number(&cx)?;
    match cx.send(retention::STOP_PURGE, v1::StopPurgeRequest { request_id: String::new(), number }).await {
        Ok(_) => cx.done(cx.url(), "The purge is stopping."),
        Err(error) => retry(&cx, PAGE, load(&cx), error).await,
    }
}
