//! Overrides. The API lists them only by lookout, so the queue finds them through the port's recent lane queries.

use client::rpc::{lookouts, overrides, primary};
use client::v1;
use model::access::function::Function;
use serde::Serialize;

use super::queue::finish;
use crate::screens::cases::Part;
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "supervisor/lookout_overrides.html";
/// Queries examined for one page. Each counts towards the user's daily quota of records.
const QUERIES: u32 = 100;

#[derive(Serialize)]
struct Recent {
    #[serde(flatten)]
    page: v1::QueriesResponse,
    examined: usize,
    oldest: Option<String>,
    rows: Vec<v1::QueryRecord>,
    flagged: Option<Part<v1::FlaggedCrossingsResponse>>,
}

#[derive(Serialize)]
struct OfLookout {
    #[serde(flatten)]
    list: v1::ListOverridesResponse,
    #[serde(skip_serializing_if = "Option::is_none")]
    record: Option<v1::LookoutRecord>,
}

pub async fn recent(cx: Cx) -> Reply {
    let (port, page_token) = (cx.session()?.station, cx.form().get("page").to_owned());
    let request = v1::QueriesRequest { port, page_size: QUERIES, page_token, ..Default::default() };
    let mut page = cx.send(primary::QUERIES, request).await?;
    let mut rows = std::mem::take(&mut page.queries);
    let (examined, oldest) = (rows.len(), rows.last().map(|query| query.at.clone()));
    rows.retain(|query| query.overridden != 0);
    for traveller in rows.iter_mut().flat_map(|query| &mut query.travellers).filter(|it| it.name.is_empty()) {
        let zone = model::identity::mrz::read(&traveller.mrz, cx.now());
        traveller.name = zone.ok().and_then(|zone| zone.name).unwrap_or_default();
    }
    let flagged = super::decisions::newest(&cx).await?;
    cx.page("supervisor/overrides.html", Recent { page, examined, oldest, rows, flagged })
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

async fn load(cx: &Cx) -> Result<OfLookout, Error> {
    let id = cx.param("lookout");
    let list = cx.send(overrides::LIST, v1::ListOverridesRequest { lookout: id.into() }).await?;
    let mut record = None;
    if cx.may(Function::RecordView) {
        record = Some(cx.send(lookouts::GET, v1::GetLookoutRequest { id: id.into(), version: 0 }).await?);
    }
    Ok(OfLookout { list, record })
}

pub async fn end(cx: Cx) -> Reply {
    let (lookout, id) = (cx.param("lookout").to_owned(), cx.form().get("id").to_owned());
    let outcome = cx.send(overrides::END, v1::EndOverrideRequest { lookout, id, ..Default::default() }).await;
    finish(&cx, outcome.map(|_| "The override has ended."), PAGE, load(&cx)).await
}
