//! The official lists: which are switched on, and the switch.

use client::rpc::sources;
use model::records::source::official::{OFFICIAL_LISTS, OfficialList};
use serde_json::json;

use crate::web::{Cx, Error, Reply};

const PAGE: &str = "/lists/official";

pub async fn show(cx: Cx) -> Reply {
    let known = cx.client()?.sources().await?;
    let lists = OFFICIAL_LISTS.map(|list| {
        let source = known.iter().find(|it| it.source == list.source);
        json!({
            "source": list.source, "title": list.title, "url": list.url,
            "enabled": source.is_some_and(|it| !it.urls.is_empty()),
            "loaded": source.is_some_and(|it| it.age_seconds.is_some()),
        })
    });
    cx.page("lists/official.html", json!({ "lists": lists }))
}

pub async fn switch(cx: Cx) -> Reply {
    let list = OfficialList::named(cx.form().get("source"));
    let OfficialList { source, url, .. } = list.ok_or_else(|| Error::invalid("source", "is not an official list"))?;
    let (request, result) = match cx.form().get("state") {
        "on" => (json!({ "source": source, "urls": [url] }), "is switched on. The next refresh downloads it."),
        "off" => (json!({ "source": source, "clear_urls": true }), "is no longer refreshed. Its entries stay."),
        _ => return Err(Error::invalid("state", "must be on or off")),
    };
    cx.call(sources::CONFIGURE, request).await?;
    cx.done(PAGE, format!("The list {source} {result}"))
}
