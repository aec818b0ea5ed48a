//! One flight: its travellers with hits first, by booking or by seat, and the search among them.

use client::rpc::{arrivals, flights};
use client::v1;
use serde::Serialize;

use super::{ROWS, as_travellers, fields, seats};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "flights/flight.html";
const ENCRYPTION_PURPOSE: &str = "flight-search";
const SEARCH_CHARS_MAX: usize = 100;

#[derive(Default, Serialize)]
struct View {
    #[serde(flatten)]
    arrival: v1::GetArrivalResponse,
    cabin: Option<seats::Cabin>,
    search: String,
    only: String,
    by_name: bool,
}

async fn load(cx: &Cx, search: &str) -> Result<View, Error> {
    let [order, only, result, page_token] = fields(cx, ["order", "only", "result", "after"]);
    let (id, only) = (cx.param("id").to_owned(), if only.is_empty() { result } else { only });
    let request =
        v1::GetArrivalRequest { id, order, only: only.clone(), search: search.into(), page_size: ROWS, page_token };
    let arrival = match cx.send(arrivals::GET, request).await {
        Err(Error::Api(error)) if error.is_unknown_call() => return load_by_name(cx).await,
        answer => answer?,
    };
    Ok(View { cabin: seats::cabin(&arrival.seats), arrival, search: search.into(), only, by_name: false })
}

/// Lists the travellers by name, the only order that a node of an earlier release offers.
async fn load_by_name(cx: &Cx) -> Result<View, Error> {
    let [result, page_token] = fields(cx, ["result", "after"]);
    let request = v1::GetFlightRequest { id: cx.param("id").into(), result, page_size: ROWS, page_token };
    let v1::GetFlightResponse { flight, passengers, next_page_token, audit, missing_groups } =
        cx.send(flights::GET, request).await?;
    let (flight, travellers) = (Some(v1::ArrivalFlight { flight, ..Default::default() }), as_travellers(passengers));
    let arrival =
        v1::GetArrivalResponse { flight, travellers, next_page_token, audit, missing_groups, ..Default::default() };
    Ok(View { arrival, by_name: true, ..View::default() })
}

pub async fn show(cx: Cx) -> Reply {
    let search: String = match cx.form().get("q") {
        "" => String::new(),
        encrypted => cx.unseal(ENCRYPTION_PURPOSE, encrypted)?,
    };
    cx.page(PAGE, load(&cx, &search).await?)
}

/// The search goes into the address encrypted, because it may be a name.
pub async fn search(cx: Cx) -> Reply {
    let (search, path) = (cx.form().get("search"), cx.head.uri.path());
    if search.is_empty() {
        return cx.redirect(path);
    }
    match model::base::text::text("search", search, SEARCH_CHARS_MAX, true) {
        Ok(()) => cx.redirect(&format!("{path}?q={}", cx.seal(ENCRYPTION_PURPOSE, &search)?)),
        Err(invalid) => cx.page_with_error(PAGE, load(&cx, "").await?, invalid.into()),
    }
}
