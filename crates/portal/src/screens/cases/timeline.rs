//! A traveller's crossings and cases. The terms travel encrypted in the URL.

use client::{rpc, v1};
use serde::Serialize;
use serde_json::Value;

use crate::web::{Cx, Error, Reply};

const PAGE: &str = "cases/timeline.html";
const PAGE_SIZE: u32 = 50;
const TERMS: [&str; 3] = ["name", "birth_date", "document"];
/// All terms must fit into a URL.
const TERM_BYTES_MAX: usize = 1_000;

#[derive(Serialize)]
struct View<'a> {
    form: v1::TimelineRequest,
    q: &'a str,
    page: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    timeline: Option<v1::TimelineResponse>,
}

pub async fn submit(cx: Cx) -> Reply {
    let terms = TERMS.map(|name| (name, cx.form().get(name)));
    if let Some((name, _)) = terms.iter().find(|(_, value)| value.len() > TERM_BYTES_MAX) {
        let error = Error::invalid(name, format!("is longer than {TERM_BYTES_MAX} bytes"));
        return cx.page_with_error(PAGE, (), error);
    }
    cx.redirect(&format!("/timeline?q={}", cx.seal("timeline", &Value::from_iter(terms))?))
}

pub async fn show(cx: Cx) -> Reply {
    let (encrypted_terms, page) = (cx.form().get("q"), cx.form().get("page"));
    if encrypted_terms.is_empty() {
        return cx.page(PAGE, ());
    }
    let form: v1::TimelineRequest = cx.unseal("timeline", encrypted_terms)?;
    let request = v1::TimelineRequest { page_size: PAGE_SIZE, page_token: page.into(), ..form.clone() };
    let view = View { form, q: encrypted_terms, page, timeline: None };
    match cx.send(rpc::cases::TIMELINE, request).await {
        Ok(timeline) => cx.page(PAGE, View { timeline: Some(timeline), ..view }),
        Err(error) => cx.page_with_error(PAGE, view, error),
    }
}
