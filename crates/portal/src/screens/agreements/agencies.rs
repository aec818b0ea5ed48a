//! Agencies: the list, an agency with its agreements, and its form.

use client::rpc::{agencies, agreements, register};
use client::v1;
use model::access::function::Function;
use model::base::limits::AGREEMENTS_MAX;
use serde::Serialize;
use serde_json::json;

use super::ROWS;
use crate::screens::accounts::input::{Section, codes, encoded, in_form, section};
use crate::screens::accounts::team::Team;
use crate::web::{Cx, Error, Reply};

const FORM: &str = "agreements/agency_form.html";

#[derive(Serialize)]
struct ListView {
    #[serde(flatten)]
    page: v1::ListAgenciesResponse,
    of_operator: bool,
}

#[derive(Serialize)]
struct AgencyView {
    agency: v1::Agency,
    of_operator: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    agreements: Option<Vec<v1::Agreement>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    charters: Option<Section<v1::ListRegisterResponse>>,
    small_team: Vec<String>,
}

pub fn path_of(agency: &str) -> String {
    format!("/agreements/agencies/{}", encoded(agency))
}

async fn get(cx: &Cx, agency: &str) -> Result<v1::Agency, Error> {
    cx.needs_any(&[Function::UserView])?;
    Ok(cx.send(agencies::GET, v1::GetAgencyRequest { agency: agency.into() }).await?.agency.unwrap_or_default())
}

async fn is_of_operator(cx: &Cx) -> Result<bool, Error> {
    Ok(get(cx, &cx.session()?.agency).await?.operator)
}

pub async fn list(cx: Cx) -> Reply {
    let request = v1::ListAgenciesRequest { page_size: ROWS, page_token: cx.form().get("after").into() };
    let page = cx.send(agencies::LIST, request).await?;
    let of_operator = is_of_operator(&cx).await?;
    cx.page("agreements/agencies.html", ListView { page, of_operator })
}

pub async fn show(cx: Cx) -> Reply {
    let (id, of_operator) = (cx.param("agency"), is_of_operator(&cx).await?);
    let (agency, mut agreements, mut charters) = (get(&cx, id).await?, None, None);
    if of_operator || cx.session()?.agency == id {
        agreements = Some(cx.send(agreements::LIST, v1::ListAgreementsRequest { agency: id.into() }).await?.agreements);
        let request = v1::ListRegisterRequest {
            section: "charters".into(),
            agency: id.into(),
            page_size: AGREEMENTS_MAX as u32,
            ..Default::default()
        };
        charters = Some(section(cx.send(register::LIST, request).await)?);
    }
    let small_team = Team::of(&cx).await?.small_team;
    cx.page("agreements/agency.html", AgencyView { agency, of_operator, agreements, charters, small_team })
}

pub async fn form(cx: Cx) -> Reply {
    let agency = match cx.form().get("id") {
        "" => v1::Agency { external: true, active: true, ..Default::default() },
        id => get(&cx, id).await?,
    };
    cx.page(FORM, json!({ "agency": agency, "form": {}, "form_lists": {} }))
}

pub async fn save(cx: Cx) -> Reply {
    let form = cx.form();
    let (is_set, version) = (|name| form.get(name) == "yes", form.number("version")?);
    let mut agency = v1::Agency {
        id: form.get("id").into(),
        name: form.get("name").into(),
        national: codes(form.get("national")),
        external: is_set("external"),
        active: is_set("active"),
        accepts_level_one: is_set("accepts_level_one"),
        ..Default::default()
    };
    let request =
        v1::PutAgencyRequest { agency: Some(agency.clone()), expected_version: version, ..Default::default() };
    match cx.send(agencies::PUT, request).await {
        Ok(_) => cx.done(&path_of(form.get("id")), "The agency is saved."),
        Err(error) => {
            agency.version = version;
            cx.page_with_error(FORM, json!({ "agency": agency }), in_form(error))
        }
    }
}
