//! Flights: the arrivals desk, passengers, data quality and the quarantine.

mod desk;
mod flight;
mod messages;
mod passenger;
mod seats;

use client::rpc::flights;
use model::access::function::Function::{ManifestSubmit, ManifestView};
use serde_json::{Value, json};

use crate::web::{Cx, Error, Reply, Routes};

const ROWS: usize = 50;

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/flights", &[ManifestView, ManifestSubmit], desk::board)
        .get("/flights/all", &[ManifestView], all)
        .get("/flights/{id}", &[ManifestView], flight::show)
        .post("/flights/{id}", &[ManifestView], flight::search)
        .get("/flights/hits", &[ManifestView], desk::hits)
        .get("/flights/meetings", &[ManifestView], desk::meetings)
        .get("/flights/quality", &[ManifestView], quality)
        .get("/flights/passengers/{id}", &[ManifestView], passenger::show)
        .post("/flights/passengers/{id}", &[ManifestView], passenger::change)
        .get("/flights/submit", &[ManifestSubmit], messages::form)
        .upload("/flights/submit", &[ManifestSubmit], messages::submit)
        .get("/flights/quarantine", &[ManifestView], quarantine)
        .get("/flights/quarantine/{id}", &[ManifestView], messages::show)
        .upload("/flights/quarantine/{id}", &[ManifestSubmit], messages::resolve)
}

/// A request for one page, with these fields of the query as filters.
fn paged(cx: &Cx, filters: &[&str]) -> Value {
    let mut request = json!({ "page_size": ROWS, "page_token": cx.form().get("after") });
    for filter in filters {
        request[*filter] = cx.form().get(filter).into();
    }
    request
}

/// Shows an answer, or its error beside the filters.
fn render(cx: &Cx, template: &str, answer: Result<Value, Error>) -> Reply {
    match answer {
        Ok(answer) => cx.page(template, answer),
        Err(error) => cx.page_with_error(template, json!({}), error),
    }
}

async fn show(cx: &Cx, template: &str, path: &'static str, request: Value) -> Reply {
    render(cx, template, cx.call_as(cx.session(), path, request).await)
}

/// The passengers in an answer of `Flights`, as `Arrivals` lists them. A node of an earlier release lacks that service.
fn as_travellers(answer: &Value) -> Value {
    answer["passengers"].as_array().into_iter().flatten().map(|entry| json!({ "entry": entry })).collect()
}

async fn all(cx: Cx) -> Reply {
    show(&cx, "flights/all.html", flights::LIST.path, paged(&cx, &["day", "carrier", "number", "place"])).await
}

async fn quality(cx: Cx) -> Reply {
    let request = json!({ "from": cx.form().get("from"), "to": cx.form().get("to") });
    show(&cx, "flights/quality.html", flights::QUALITY.path, request).await
}

async fn quarantine(cx: Cx) -> Reply {
    show(&cx, "flights/quarantine.html", flights::QUARANTINE.path, paged(&cx, &[])).await
}
