//! The preview of what is due, and the order to purge it.

use std::collections::BTreeMap;

use client::rpc::retention;
use client::v1;
use serde::{Deserialize, Serialize};

use super::{CALLS_MAX, ROWS, list_page, retry, schedule};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "retention/purge.html";
const PURPOSE: &str = "purge preview";

/// A preview as far as it was counted. Pages carry it encrypted, so a purge uses the day, classes and schedule that
/// were shown.
#[derive(Default, Serialize, Deserialize)]
struct Preview {
    on: String,
    classes: Vec<String>,
    schedule_version: u64,
    /// Records by class and status.
    counts: BTreeMap<String, BTreeMap<String, u64>>,
    next_page_token: String,
}

#[derive(Serialize)]
struct View<'a> {
    preview: &'a Preview,
    due: u64,
    sealed: String,
    terms: Vec<v1::RetentionTerm>,
}

fn classes(cx: &Cx) -> Vec<String> {
    cx.form().all("class").into_iter().filter(|class| !class.is_empty()).map(str::to_owned).collect()
}

pub async fn preview(cx: Cx) -> Reply {
    match count(&cx).await {
        Ok(preview) => cx.page(PAGE, values(&cx, &preview).await?),
        Err(error) => retry(&cx, PAGE, schedule::load(&cx, 0), error).await,
    }
}

async fn count(cx: &Cx) -> Result<Preview, Error> {
    let mut preview = match cx.form().get("preview") {
        "" => Preview { on: cx.form().get("on").into(), classes: classes(cx), ..Default::default() },
        sealed => cx.unseal(PURPOSE, sealed)?,
    };
    for _ in 0..CALLS_MAX {
        if preview.schedule_version > 0 && preview.next_page_token.is_empty() {
            break;
        }
        let (on, classes, page_token) = (preview.on, preview.classes.clone(), preview.next_page_token);
        let request = v1::PreviewPurgeRequest { on, classes, page_token, counts_only: true, ..Default::default() };
        let page = cx.client()?.preview_purge(request).await?;
        if ![0, page.schedule_version].contains(&preview.schedule_version) {
            return Err(Error::invalid("preview", "the schedule has changed; start the preview again"));
        }
        for count in page.counts {
            *preview.counts.entry(count.class).or_default().entry(count.status).or_default() += count.records;
        }
        (preview.on, preview.schedule_version, preview.next_page_token) =
            (page.on, page.schedule_version, page.next_page_token);
    }
    Ok(preview)
}

async fn values<'a>(cx: &Cx, preview: &'a Preview) -> Result<View<'a>, Error> {
    let due: u64 = preview.counts.values().filter_map(|by_status| by_status.get("due")).sum();
    let terms = schedule::load(cx, 0).await?.terms;
    Ok(View { preview, due, sealed: cx.seal(PURPOSE, preview)?, terms })
}

pub async fn records(cx: Cx) -> Reply {
    let read = |page_token: String| {
        let (on, classes) = (cx.form().get("on").into(), classes(&cx));
        let request = v1::PreviewPurgeRequest { on, classes, counts_only: false, page_size: ROWS, page_token };
        cx.send(retention::PREVIEW, request)
    };
    let skip_to = |page: &v1::PreviewPurgeResponse| page.records.is_empty().then(|| page.next_page_token.clone());
    list_page(&cx, "retention/records.html", read, skip_to).await
}

pub async fn start(cx: Cx) -> Reply {
    let preview: Preview = cx.unseal(PURPOSE, cx.form().get("preview"))?;
    let request = v1::StartPurgeRequest {
        request_id: String::new(),
        schedule_version: preview.schedule_version,
        on: preview.on.clone(),
        classes: preview.classes.clone(),
        reason: cx.form().get("reason").into(),
    };
    match cx.send(retention::START_PURGE, request).await {
        Ok(answer) => cx.done(&format!("/retention/certificates/{}", answer.version), "The purge has started."),
        Err(error) => retry(&cx, PAGE, values(&cx, &preview), error).await,
    }
}
