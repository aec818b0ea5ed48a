//! Flights: the arrivals desk, passengers, data quality and the quarantine.

mod desk;
mod flight;
mod messages;
mod passenger;
mod seats;

use client::rpc::flights;
use client::v1;
use model::access::function::Function::{ManifestSubmit, ManifestView};
use serde::Serialize;

use crate::web::{Cx, Error, Reply, Routes};

const ROWS: u32 = 50;
/// The largest notice of arrival, and its framing.
const SUBMIT_BYTES_MAX: usize = arrivals::BYTES_MAX + 100_000;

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
        .post_up_to(SUBMIT_BYTES_MAX, "/flights/submit", &[ManifestSubmit], messages::submit)
        .get("/flights/quarantine", &[ManifestView], quarantine)
        .get("/flights/quarantine/{id}", &[ManifestView], messages::show)
        .upload("/flights/quarantine/{id}", &[ManifestSubmit], messages::resolve)
}

/// These fields of the query or form.
fn fields<const N: usize>(cx: &Cx, names: [&str; N]) -> [String; N] {
    names.map(|name| cx.form().get(name).to_owned())
}

/// Shows an answer, or its error beside the filters.
fn render(cx: &Cx, template: &str, answer: Result<impl Serialize, Error>) -> Reply {
    match answer {
        Ok(answer) => cx.page(template, answer),
        Err(error) => cx.page_with_error(template, (), error),
    }
}

/// The passengers in an answer of `Flights`, as `Arrivals` lists them. A node of an earlier release lacks that service.
fn as_travellers(passengers: Vec<v1::PassengerRecord>) -> Vec<v1::ArrivalTraveller> {
    passengers.into_iter().map(|entry| v1::ArrivalTraveller { entry: Some(entry), ..Default::default() }).collect()
}

async fn all(cx: Cx) -> Reply {
    let [day, carrier, number, place, page_token] = fields(&cx, ["day", "carrier", "number", "place", "after"]);
    let request = v1::ListFlightsRequest { day, carrier, number, place, page_size: ROWS, page_token };
    render(&cx, "flights/all.html", cx.send(flights::LIST, request).await)
}

async fn quality(cx: Cx) -> Reply {
    let [from, to] = fields(&cx, ["from", "to"]);
    render(&cx, "flights/quality.html", cx.send(flights::QUALITY, v1::CarrierQualityRequest { from, to }).await)
}

async fn quarantine(cx: Cx) -> Reply {
    let request = v1::ListQuarantineRequest { page_size: ROWS, page_token: cx.form().get("after").into() };
    render(&cx, "flights/quarantine.html", cx.send(flights::QUARANTINE, request).await)
}
