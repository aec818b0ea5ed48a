//! The start page: the user's work, and the state of the port as far as the user may see it.

use std::time::Duration;

use axum::http::StatusCode;
use client::rpc::{arrivals, finding_queue, secondary, sources, work};
use model::access::function::Function::{
    self, CaseApprove, CaseWrite, DocumentFeed, FindingsRead, IslandAuthorise, ListImport, LookoutApprove,
    ManifestView, QueryHistory, RecordList, RedressCase, SecondaryInspect,
};
use serde_json::{Value, json};

use super::approvals::count_waiting;
use super::records::{items, text};
use crate::sign_in::refresh;
use crate::web::{Cx, Error, Reply, Routes};

/// The live sections of `home.html`, with their topics.
const SECTIONS: [(&str, &str); 5] = [
    ("my-work", "secondary sign-offs escalations drafts reviews approvals imports late-hits notices redress flights"),
    ("waits", "secondary"),
    ("deadlines", "lapsing expiring redress-due"),
    ("arriving", "flights"),
    ("lanes", "lanes"),
];
/// The functions that open any of these topics.
const WORKERS: [Function; 9] = [
    SecondaryInspect,
    CaseApprove,
    CaseWrite,
    RecordList,
    LookoutApprove,
    IslandAuthorise,
    RedressCase,
    ManifestView,
    QueryHistory,
];
/// The page loads even if a section does not.
const SECTION_WAIT: Duration = Duration::from_secs(4);
const INSPECTIONS_MAX: u32 = 200;
const FLIGHTS_PER_CALL: u32 = 100;
const FLIGHT_CALLS_MAX: usize = 2;

pub fn routes(routes: Routes) -> Routes {
    routes.get("/", &[], home)
}

async fn home(cx: Cx) -> Reply {
    if cx.is_background() {
        return cx.page("home.html", json!({ "desk": desk(&cx).await? }));
    }
    let Some(account) = refresh(&cx).await? else { return cx.page("home.html", json!({ "offline": true })) };
    let (approvals, found, alerts) = tokio::join!(count_waiting(&cx), desk(&cx), source_alerts(&cx));
    let values = json!({ "account": account, "approvals": approvals, "desk": found?, "source_alerts": alerts? });
    cx.page("home.html", values)
}

async fn source_alerts(cx: &Cx) -> Result<Value, Error> {
    if ![ListImport, DocumentFeed, LookoutApprove].into_iter().any(|function| cx.may(function)) {
        return Ok(json!({}));
    }
    section(cx, cx.call(sources::ALERTS, json!({}))).await
}

/// A section's answer. On a page that is already shown, a failure keeps the section as it is.
async fn section(cx: &Cx, read: impl Future<Output = Result<Value, Error>>) -> Result<Value, Error> {
    let late = || Error::Http(StatusCode::SERVICE_UNAVAILABLE, "The cluster is not answering.".into());
    match tokio::time::timeout(SECTION_WAIT, read).await.unwrap_or_else(|_| Err(late())) {
        Err(Error::Api(error)) if error.is_unknown_call() && !cx.is_background() => Ok(json!({})),
        Err(Error::Api(_) | Error::Http(..) | Error::StepUp | Error::Passkey) if !cx.is_background() => {
            Ok(json!({ "failed": true }))
        }
        answer => answer,
    }
}

async fn desk(cx: &Cx) -> Result<Value, Error> {
    let (desk, findings) = tokio::join!(pending_work(cx), section(cx, open_findings(cx)));
    let mut desk = desk?;
    desk["findings"] = findings?;
    Ok(desk)
}

/// The count of the signs of misuse that wait for the user.
async fn open_findings(cx: &Cx) -> Result<Value, Error> {
    if !cx.may(FindingsRead) || !cx.wants("my-work") {
        return Ok(json!({}));
    }
    cx.call(finding_queue::LIST, json!({ "count_only": true })).await
}

/// The summary names the topics that the user may follow, so no later call is refused.
async fn pending_work(cx: &Cx) -> Result<Value, Error> {
    if !WORKERS.iter().any(|function| cx.may(*function)) {
        return Ok(json!({}));
    }
    let topics = Vec::from_iter(SECTIONS.iter().filter(|(id, _)| cx.wants(id)).flat_map(|(_, all)| all.split(' ')));
    let mut desk = section(cx, cx.call(work::SUMMARY, json!({ "topics": topics }))).await?;
    let mut counts = json!({});
    for count in items(&desk["counts"]) {
        counts[text(&count["topic"])] = count.clone();
    }
    let inspects = counts["secondary"].is_object() && cx.may(SecondaryInspect);
    let with_hits = counts["flights"]["count"].as_u64().unwrap_or(0);
    let (open, expected) = tokio::join!(section(cx, queue(cx, inspects)), section(cx, arriving(cx, with_hits)));
    (desk["queue"], desk["arriving"]) = (open?, expected?);
    desk["counts"] = counts;
    desk["topics"] = SECTIONS.into_iter().collect();
    Ok(desk)
}

/// The open inspections, longest wait first.
async fn queue(cx: &Cx, inspects: bool) -> Result<Value, Error> {
    if !inspects {
        return Ok(json!({}));
    }
    let page = cx.call(secondary::PARTIES, json!({ "page_size": INSPECTIONS_MAX })).await?;
    let members = Vec::from_iter(items(&page["parties"]).iter().flat_map(|party| items(&party["members"])));
    Ok(json!({ "members": members, "is_cut": page["next_page_token"] != "" }))
}

/// The expected flights with hits, of which there are `count`, in the board's order, and how many hits are assigned to the
/// user. The board counts only visible hits.
async fn arriving(cx: &Cx, count: u64) -> Result<Value, Error> {
    let (mut found, mut token, now) = (Vec::<Value>::new(), String::new(), cx.now().rfc3339_seconds());
    let mut mine = 0;
    for _ in 0..FLIGHT_CALLS_MAX {
        if found.len() as u64 >= count {
            break;
        }
        let page = cx.call(arrivals::LIST, json!({ "page_size": FLIGHTS_PER_CALL, "page_token": token })).await?;
        found.extend(
            items(&page["flights"]).iter().map(|row| &row["flight"]).filter(|flight| has_hits(flight, &now)).cloned(),
        );
        mine = page["work"]["mine"].as_u64().unwrap_or(0);
        token = text(&page["next_page_token"]).into();
        if token.is_empty() {
            break;
        }
    }
    Ok(json!({ "flights": found, "mine": mine }))
}

/// As the topic `flights` counts.
fn has_hits(flight: &Value, now: &str) -> bool {
    let is_set = |name: &str| flight["counts"][name].as_u64().is_some_and(|count| count > 0);
    flight["state"] != "cancelled"
        && text(&flight["watched_until"]) > now
        && (is_set("open_hits") || is_set("do_not_board") || is_set("review"))
}
