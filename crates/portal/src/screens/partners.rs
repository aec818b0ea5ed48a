//! Partners' answers beside a local result. The browser fetches them afterwards, so they never delay it.

use client::rpc::federation;
use model::access::function::Function::{NcicQuery, StandingRecord};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::accounts::input::encoded;
use crate::web::{Cx, Error, Reply, Routes};

const PAGE: &str = "partners/page.html";
const SEALED_AS: &str = "partners";
const WAIT_MS: u32 = 5_000;

/// Travels sealed in the panel's forms.
#[derive(Default, Serialize, Deserialize)]
struct State {
    /// An `AskPartnersRequest`.
    request: Value,
    /// Empty until it is sent.
    id: String,
    /// At a lane: the token for `Federation.Follow`, which replaces the request, and the encounter.
    follow: String,
    encounter: Value,
}

pub fn routes(routes: Routes) -> Routes {
    // The first segment of the path sets the purpose of the query.
    routes
        .post("/lane/partners", &[NcicQuery], update)
        .post("/search/partners", &[NcicQuery], update)
        .get("/search/partners", &[NcicQuery], show)
        .post("/accounts/{user}/verify", &[StandingRecord], verify)
}

/// The values of `partners/start.html` for a `PartnerCoverage`.
fn panel(cx: &Cx, coverage: &Value, state: &State) -> Result<Value, Error> {
    let client = &cx.portal.settings.client;
    Ok(json!({
        "names": coverage["names"], "on_request": coverage["on_request"],
        "obstacle": if coverage["certified"] == true && cx.may(NcicQuery) { "" } else { "not-certified" },
        "state": cx.seal(SEALED_AS, state)?,
        // The page's own request id belongs to its other forms.
        "request_ids": [client.new_request_id(), client.new_request_id()],
    }))
}

/// The panel beside an inspection.
pub fn lane_panel(cx: &Cx, coverage: &Value, encounter: Value) -> Result<Value, Error> {
    let follow = coverage["follow"].as_str().unwrap_or_default().into();
    let state = State { follow, encounter, ..State::default() };
    let mut panel = panel(cx, coverage, &state)?;
    if state.follow.is_empty() && panel["obstacle"] == "" {
        panel["obstacle"] = json!("failed");
    }
    Ok(panel)
}

/// The panel for a search, or null if no partner is declared.
pub fn beside_search(cx: &Cx, coverage: &Value, terms: &Value) -> Result<Value, Error> {
    if coverage.is_null() {
        return Ok(Value::Null);
    }
    let term = |field: &'static str| (field, terms[field].as_str().unwrap_or_default());
    let has_person = ["name", "document", "mrz"].into_iter().any(|field| !term(field).1.is_empty());
    let person: Value = ["name", "birth_date", "nationality", "document", "mrz"].into_iter().map(term).collect();
    let mut request: Value = ["plate", "registration"].into_iter().map(term).collect();
    request["travellers"] = has_person.then_some(person).into_iter().collect();
    panel(cx, coverage, &State { request, ..State::default() })
}

async fn show(cx: Cx) -> Reply {
    let mut state = State { id: cx.form().get("id").into(), ..State::default() };
    cx.page(PAGE, read(&cx, &mut state, None).await?)
}

async fn update(cx: Cx) -> Reply {
    let mut state: State = cx.unseal(SEALED_AS, cx.form().get("state"))?;
    let seen = send(&cx, &mut state).await?;
    if cx.header("x-fragment").is_empty() {
        if state.id.is_empty() {
            read(&cx, &mut state, None).await?;
        }
        return cx.redirect(&format!("/search/partners?id={}", encoded(&state.id)));
    }
    cx.page("partners/answers.html", read(&cx, &mut state, seen).await?)
}

/// Sends the query or a request for confirmation, if the form asks for one. Returns the progress to wait beyond.
async fn send(cx: &Cx, state: &mut State) -> Result<Option<u32>, Error> {
    let form = cx.form();
    if state.id.is_empty() && state.follow.is_empty() {
        let mut request = state.request.take();
        if !form.get("purpose_code").is_empty() {
            request["purpose_code"] = json!(form.get("purpose_code"));
            request["reason"] = json!(form.get("reason"));
        }
        state.id = cx.call(federation::ASK, request).await?["id"].as_str().unwrap_or_default().into();
        return Ok(Some(0));
    }
    if !form.get("priority").is_empty() {
        let [partner, reference, priority] = ["partner", "reference", "priority"].map(|field| form.get(field));
        let request = json!({ "id": state.id, "partner": partner, "reference": reference, "priority": priority });
        cx.call(federation::CONFIRM, request).await?;
    }
    Ok(form.get("seen").parse().ok())
}

async fn read(cx: &Cx, state: &mut State, seen: Option<u32>) -> Result<Value, Error> {
    let mut request = json!({ "wait_ms": seen.map_or(0, |_| WAIT_MS), "seen": seen.unwrap_or_default() });
    let (result, lane) = if state.follow.is_empty() {
        request["id"] = json!(state.id);
        (cx.call(federation::GET, request).await?, Value::Null)
    } else {
        request["token"] = json!(state.follow);
        let mut response = cx.call(federation::FOLLOW, request).await?;
        (response["partners"].take(), super::lane::partners::followed(cx, &state.encounter, &response)?)
    };
    state.id = result["id"].as_str().unwrap_or_default().into();
    Ok(json!({ "result": result, "state": cx.seal(SEALED_AS, state)?, "lane": lane }))
}

async fn verify(cx: Cx) -> Reply {
    let user = cx.param("user");
    let asked = cx.call(federation::ASK_PERSONNEL, json!({ "user": user })).await?;
    let filed = cx.call(federation::RECORD_VERIFICATION, json!({ "id": asked["id"] })).await?;
    let account = format!("/accounts/{}", encoded(user));
    match filed["warnings"][0]["text"].as_str() {
        None => cx.done(&account, "The personnel security system confirms the investigation."),
        Some(text) => cx.page("partners/difference.html", json!({ "difference": text, "account": account })),
    }
}
