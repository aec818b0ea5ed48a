//! Partners' answers beside a local result. The browser fetches them afterwards, so they never delay it.

use std::collections::BTreeMap;

use client::rpc::federation;
use client::v1;
use model::access::function::Function::{NcicQuery, StandingRecord};
use model::base::ids::RequestId;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::accounts::input::encoded;
use super::lane::Encounter;
use super::lane::partners::{Followed, followed};
use crate::web::{Cx, Error, Reply, Routes};

const PAGE: &str = "partners/page.html";
const SEALED_AS: &str = "partners";
const WAIT_MS: u32 = 5_000;

/// The state of a query to partners, which the panel's forms carry encrypted.
#[derive(Default, Serialize, Deserialize)]
struct State {
    request: Option<v1::AskPartnersRequest>,
    /// The ID of the query; empty until the request is sent.
    id: String,
    /// Set only at a lane, like `encounter`: the token for `Federation.Follow`, which is used instead of `request`.
    follow: String,
    encounter: Option<Encounter>,
}

/// The values of `partners/start.html`.
#[derive(Serialize)]
pub struct Panel {
    names: Vec<String>,
    on_request: Vec<String>,
    /// Why partners cannot be asked; empty if they can.
    obstacle: &'static str,
    state: String,
    /// Request ids for the panel's forms. The page's own request id is used by its other forms.
    request_ids: [RequestId; 2],
}

#[derive(Serialize)]
struct Answers {
    result: Option<v1::FederatedResult>,
    state: String,
    lane: Option<Followed>,
}

pub fn routes(routes: Routes) -> Routes {
    // The first segment of the path sets the purpose of the query.
    routes
        .post("/lane/partners", &[NcicQuery], update)
        .post("/search/partners", &[NcicQuery], update)
        .post("/search/partners/history", &[NcicQuery], history)
        .get("/search/partners", &[NcicQuery], show)
        .post("/accounts/{user}/verify", &[StandingRecord], verify)
}

fn panel(cx: &Cx, coverage: &v1::PartnerCoverage, state: &State) -> Result<Panel, Error> {
    let client = &cx.portal.settings.client;
    Ok(Panel {
        names: coverage.names.clone(),
        on_request: coverage.on_request.clone(),
        obstacle: if coverage.certified && cx.may(NcicQuery) { "" } else { "not-certified" },
        state: cx.seal(SEALED_AS, state)?,
        request_ids: [client.new_request_id(), client.new_request_id()],
    })
}

/// The panel beside an inspection.
pub fn lane_panel(cx: &Cx, coverage: &v1::PartnerCoverage, encounter: &Encounter) -> Result<Panel, Error> {
    let state = State { follow: coverage.follow.clone(), encounter: Some(encounter.clone()), ..State::default() };
    let mut panel = panel(cx, coverage, &state)?;
    if encounter.offline {
        panel.obstacle = "offline";
    } else if state.follow.is_empty() && panel.obstacle.is_empty() {
        panel.obstacle = "failed";
    }
    Ok(panel)
}

/// The panel for a search. None if no partner is declared.
pub fn beside_search(
    cx: &Cx,
    coverage: Option<&v1::PartnerCoverage>,
    terms: &BTreeMap<&'static str, String>,
) -> Result<Option<Panel>, Error> {
    let Some(coverage) = coverage else { return Ok(None) };
    let [name, birth_date, nationality, document, mrz, plate, registration] =
        ["name", "birth_date", "nationality", "document", "mrz", "plate", "registration"]
            .map(|field| terms.get(field).cloned().unwrap_or_default());
    let has_person = !name.is_empty() || !document.is_empty() || !mrz.is_empty();
    let person = v1::Traveller { name, birth_date, nationality, document, mrz, ..Default::default() };
    let travellers = Vec::from_iter(has_person.then_some(person));
    let request = Some(v1::AskPartnersRequest { travellers, plate, registration, ..Default::default() });
    panel(cx, coverage, &State { request, ..State::default() }).map(Some)
}

async fn show(cx: Cx) -> Reply {
    let mut state = State { id: cx.form().get("id").into(), ..State::default() };
    cx.page(PAGE, read(&cx, &mut state, None).await?)
}

/// The form that asks for the criminal history of a case's traveller. Nothing is sent yet.
async fn history(cx: Cx) -> Reply {
    let [name, birth_date] = ["name", "birth_date"].map(|field| cx.form().get(field).to_owned());
    let person = v1::Traveller { name, birth_date, ..Default::default() };
    let request = Some(v1::AskPartnersRequest { travellers: vec![person.clone()], ..Default::default() });
    let state = cx.seal(SEALED_AS, &State { request, ..State::default() })?;
    let query_id = cx.portal.settings.client.new_request_id();
    cx.page("partners/history.html", json!({ "person": person, "state": state, "query_id": query_id }))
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

/// Sends the query or a request for confirmation, if the form asks for one. Returns the progress that the page has seen.
async fn send(cx: &Cx, state: &mut State) -> Result<Option<u32>, Error> {
    let form = cx.form();
    if state.id.is_empty() && state.follow.is_empty() {
        let mut request = state.request.take().unwrap_or_default();
        if !form.get("purpose_code").is_empty() {
            (request.purpose_code, request.reason) = (form.get("purpose_code").into(), form.get("reason").into());
        }
        state.id = cx.send(federation::ASK, request).await?.id;
        return Ok(Some(0));
    }
    if !form.get("priority").is_empty() {
        let [partner, reference, priority] = ["partner", "reference", "priority"].map(|it| form.get(it).to_owned());
        let request =
            v1::ConfirmHitRequest { id: state.id.clone(), partner, reference, priority, ..Default::default() };
        cx.send(federation::CONFIRM, request).await?;
    }
    Ok(form.get("seen").parse().ok())
}

async fn read(cx: &Cx, state: &mut State, seen: Option<u32>) -> Result<Answers, Error> {
    let (wait_ms, seen) = seen.map_or((0, 0), |seen| (WAIT_MS, seen));
    let (result, lane) = if state.follow.is_empty() {
        let request = v1::GetFederatedRequest { id: state.id.clone(), wait_ms, seen };
        (Some(cx.send(federation::GET, request).await?), None)
    } else {
        let request = v1::FollowPartnersRequest { token: state.follow.clone(), wait_ms, seen };
        let response = cx.send(federation::FOLLOW, request).await?;
        let encounter = state.encounter.clone().ok_or_else(|| Error::internal("the encounter is missing"))?;
        let lane = followed(cx, encounter, &response)?;
        (response.partners, Some(lane))
    };
    state.id = result.as_ref().map(|it| it.id.clone()).unwrap_or_default();
    Ok(Answers { result, state: cx.seal(SEALED_AS, state)?, lane })
}

async fn verify(cx: Cx) -> Reply {
    let user = cx.param("user");
    let request = v1::AskPersonnelRequest { user: user.into(), ..Default::default() };
    let id = cx.send(federation::ASK_PERSONNEL, request).await?.id;
    let request = v1::RecordVerificationRequest { id, ..Default::default() };
    let filed = cx.send(federation::RECORD_VERIFICATION, request).await?;
    let account = format!("/accounts/{}", encoded(user));
    match filed.warnings.first().map(|it| &it.text) {
        None => cx.done(&account, "The personnel security system confirms the investigation."),
        Some(text) => cx.page("partners/difference.html", json!({ "difference": text, "account": account })),
    }
}
