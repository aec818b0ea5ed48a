//! The signs of misuse that the cluster has queued, and their reviews.

use client::rpc::finding_queue;
use client::v1;
use serde::Serialize;

use super::findings::{WordedFinding, put_in_words};
use crate::web::{Cx, Error, Reply};

const TEMPLATE: &str = "audit/queue.html";
const ROWS: u32 = 25;

#[derive(Serialize)]
struct View {
    page: Page,
    reviewed: bool,
}

#[derive(Serialize)]
struct Page {
    #[serde(flatten)]
    listed: v1::ListFindingsResponse,
    findings: Vec<Queued>,
}

#[derive(Serialize)]
struct Queued {
    #[serde(flatten)]
    review: v1::QueuedFinding,
    finding: WordedFinding,
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(TEMPLATE, load(&cx).await?)
}

async fn load(cx: &Cx) -> Result<View, Error> {
    let reviewed = cx.form().get("show") == "reviewed";
    let page_token = cx.form().get("after").into();
    let request = v1::ListFindingsRequest { reviewed, page_size: ROWS, page_token, count_only: false };
    let mut listed = cx.send(finding_queue::LIST, request).await?;
    let worded = |mut review: v1::QueuedFinding| Queued {
        finding: put_in_words(review.finding.take().unwrap_or_default()),
        review,
    };
    let findings = std::mem::take(&mut listed.findings).into_iter().map(worded).collect();
    let page = Page { listed, findings };
    Ok(View { page, reviewed })
}

pub async fn submit(cx: Cx) -> Reply {
    let request = v1::ReviewFindingRequest { id: cx.form().get("id").into(), note: cx.form().get("note").into() };
    match cx.send(finding_queue::REVIEW, request).await {
        Ok(_) => cx.done("/audit/queue", "The finding is marked as reviewed."),
        Err(error) if error.interrupts() => Err(error),
        Err(error) => {
            let values = load(&cx).await?;
            cx.page_with_error(TEMPLATE, values, error)
        }
    }
}
