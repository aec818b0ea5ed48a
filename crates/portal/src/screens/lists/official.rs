//! The official lists: which are switched on, and the switch.

use client::rpc::sources;
use client::v1;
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
    let (urls, result) = match cx.form().get("state") {
        "on" => (vec![url.to_string()], "is switched on. The next refresh downloads it."),
        "off" => (Vec::new(), "is no longer refreshed. Its entries stay."),
        _ => return Err(Error::invalid("state", "must be on or off")),
    };
    let clear_urls = urls.is_empty();
    let request = v1::ConfigureSourceRequest { source: source.to_string(), urls, clear_urls, ..Default::default() };
    cx.send(sources::CONFIGURE, request).await?;
    cx.done(PAGE, format!("The list {source} {result}"))
}
