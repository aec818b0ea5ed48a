//! The arrivals board, and the queues of hits and meetings.

use client::rpc::{arrivals, flights};
use client::v1;
use model::access::function::Function::{ManifestView, PrimaryQuery};

use super::{ROWS, as_travellers, fields, render};
use crate::web::{Cx, Error, Reply};

pub async fn board(cx: Cx) -> Reply {
    if !cx.may(ManifestView) {
        return cx.redirect("/flights/submit");
    }
    let [day, carrier, number, destination, page_token] =
        fields(&cx, ["day", "carrier", "number", "destination", "after"]);
    let with_work = !cx.form().get("with_work").is_empty();
    let request = v1::ListArrivalsRequest { day, carrier, number, destination, with_work, page_size: ROWS, page_token };
    match cx.send(arrivals::LIST, request).await {
        Err(Error::Api(error)) if error.is_unknown_call() => cx.redirect("/flights/all"),
        answer => render(&cx, "flights/board.html", answer),
    }
}

pub async fn hits(cx: Cx) -> Reply {
    if !cx.may(PrimaryQuery) {
        return cx.redirect("/flights");
    }
    let [list, page_token] = fields(&cx, ["list", "after"]);
    let request = v1::ArrivalQueueRequest { list, page_size: ROWS, page_token: page_token.clone() };
    let answer = match cx.send(arrivals::QUEUE, request).await {
        Err(Error::Api(error)) if error.is_unknown_call() => {
            let hits = cx.send(flights::HITS, v1::FlightHitsRequest { page_size: ROWS, page_token }).await;
            hits.map(|v1::FlightHitsResponse { passengers, next_page_token, audit }| {
                let travellers = as_travellers(passengers);
                v1::ArrivalQueueResponse { travellers, next_page_token, audit, ..Default::default() }
            })
        }
        answer => answer,
    };
    render(&cx, "flights/hits.html", answer)
}

pub async fn meetings(cx: Cx) -> Reply {
    if !cx.may(PrimaryQuery) {
        return cx.redirect("/flights");
    }
    let page_token = cx.form().get("after").to_owned();
    let request = v1::ArrivalQueueRequest { list: "meetings".into(), page_size: ROWS, page_token };
    match cx.send(arrivals::QUEUE, request).await {
        Err(Error::Api(error)) if error.is_unknown_call() => cx.redirect("/flights/all"),
        answer => render(&cx, "flights/meetings.html", answer),
    }
}
