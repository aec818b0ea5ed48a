//! One flight: its travellers with hits first, by booking or by seat, and the search among them.

use client::rpc::{arrivals, flights};
use serde_json::{Value, json};

use super::{as_travellers, paged, seats};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "flights/flight.html";
const SEALED: &str = "flight-search";
const SEARCH_CHARS_MAX: usize = 100;

async fn load(cx: &Cx, search: &str) -> Result<Value, Error> {
    let mut request = paged(cx, &["order", "only"]);
    request["id"] = cx.param("id").into();
    request["search"] = search.into();
    if cx.form().get("only").is_empty() {
        request["only"] = cx.form().get("result").into();
    }
    let only = request["only"].clone();
    match cx.call(arrivals::GET, request).await {
        Err(Error::Api(error)) if error.is_unknown_call() => load_by_name(cx).await,
        Err(error) => Err(error),
        Ok(mut answer) => {
            answer["cabin"] = seats::cabin(&answer["seats"]);
            answer["search"] = search.into();
            answer["only"] = only;
            Ok(answer)
        }
    }
}

/// All that a node of an earlier release can list.
async fn load_by_name(cx: &Cx) -> Result<Value, Error> {
    let mut request = paged(cx, &["result"]);
    request["id"] = cx.param("id").into();
    let mut answer = cx.call(flights::GET, request).await?;
    answer["travellers"] = as_travellers(&answer);
    answer["flight"] = json!({ "flight": answer["flight"] });
    answer["by_name"] = true.into();
    Ok(answer)
}

pub async fn show(cx: Cx) -> Reply {
    let search: String = match cx.form().get("q") {
        "" => String::new(),
        sealed => cx.unseal(SEALED, sealed)?,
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
        Ok(()) => cx.redirect(&format!("{path}?q={}", cx.seal(SEALED, &search)?)),
        Err(invalid) => cx.page_with_error(PAGE, load(&cx, "").await?, invalid.into()),
    }
}
