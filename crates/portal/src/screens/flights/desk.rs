//! The arrivals board, and the queues of hits and meetings.

use client::rpc::{arrivals, flights};
use model::access::function::Function::{ManifestView, PrimaryQuery};

use super::{as_travellers, paged, render};
use crate::web::{Cx, Error, Reply};

pub async fn board(cx: Cx) -> Reply {
    if !cx.may(ManifestView) {
        return cx.redirect("/flights/submit");
    }
    let mut request = paged(&cx, &["day", "carrier", "number", "destination"]);
    request["with_work"] = (!cx.form().get("with_work").is_empty()).into();
    match cx.call(arrivals::LIST, request).await {
        Err(Error::Api(error)) if error.is_unknown_call() => cx.redirect("/flights/all"),
        answer => render(&cx, "flights/board.html", answer),
    }
}

pub async fn hits(cx: Cx) -> Reply {
    if !cx.may(PrimaryQuery) {
        return cx.redirect("/flights");
    }
    let answer = match cx.call(arrivals::QUEUE, paged(&cx, &["list"])).await {
        Err(Error::Api(error)) if error.is_unknown_call() => {
            cx.call(flights::HITS, paged(&cx, &[])).await.map(|mut answer| {
                answer["travellers"] = as_travellers(&answer);
                answer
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
    let mut request = paged(&cx, &[]);
    request["list"] = "meetings".into();
    match cx.call(arrivals::QUEUE, request).await {
        Err(Error::Api(error)) if error.is_unknown_call() => cx.redirect("/flights/all"),
        answer => render(&cx, "flights/meetings.html", answer),
    }
}
