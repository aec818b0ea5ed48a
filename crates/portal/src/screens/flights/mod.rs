//! Flights: the board, passengers, the hit queue, data quality and the quarantine.

mod messages;
mod passenger;

use client::rpc::flights;
use model::access::function::Function::{ManifestSubmit, ManifestView, PrimaryQuery};
use serde_json::{Value, json};

use crate::web::{Cx, Reply, Routes};

const ROWS: usize = 50;

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/flights", &[ManifestView, ManifestSubmit], board)
        .get("/flights/{id}", &[ManifestView], flight)
        .get("/flights/hits", &[ManifestView], hits)
        .get("/flights/quality", &[ManifestView], quality)
        .get("/flights/passengers/{id}", &[ManifestView], passenger::show)
        .post("/flights/passengers/{id}", &[ManifestView], passenger::decide)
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

/// Shows the answer to a call, or its error beside the filters.
async fn show(cx: &Cx, template: &str, path: &'static str, request: Value) -> Reply {
    match cx.call_as(cx.session(), path, request).await {
        Ok(answer) => cx.page(template, answer),
        Err(error) => cx.page_with_error(template, json!({}), error),
    }
}

async fn board(cx: Cx) -> Reply {
    if !cx.may(ManifestView) {
        return cx.redirect("/flights/submit");
    }
    show(&cx, "flights/board.html", flights::LIST.path, paged(&cx, &["day", "carrier", "number", "place"])).await
}

async fn flight(cx: Cx) -> Reply {
    let mut request = paged(&cx, &["result"]);
    request["id"] = cx.param("id").into();
    cx.page("flights/flight.html", cx.call(flights::GET, request).await?)
}

async fn hits(cx: Cx) -> Reply {
    if !cx.may(PrimaryQuery) {
        return cx.redirect("/flights");
    }
    show(&cx, "flights/hits.html", flights::HITS.path, paged(&cx, &[])).await
}

async fn quality(cx: Cx) -> Reply {
    let request = json!({ "from": cx.form().get("from"), "to": cx.form().get("to") });
    show(&cx, "flights/quality.html", flights::QUALITY.path, request).await
}

async fn quarantine(cx: Cx) -> Reply {
    show(&cx, "flights/quarantine.html", flights::QUARANTINE.path, paged(&cx, &[])).await
}
