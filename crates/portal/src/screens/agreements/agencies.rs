//! Agencies: the list, an agency with its agreements, and its form.

use client::rpc::{agencies, agreements, register};
use model::access::function::Function;
use serde_json::{Value, json};

use super::ROWS;
use crate::screens::accounts::input::{codes, encoded, in_form, section};
use crate::screens::accounts::team::Team;
use crate::web::{Cx, Error, Reply};

const FORM: &str = "agreements/agency_form.html";

pub fn path_of(agency: &str) -> String {
    format!("/agreements/agencies/{}", encoded(agency))
}

async fn get(cx: &Cx, agency: &str) -> Result<Value, Error> {
    cx.needs_any(&[Function::UserView])?;
    Ok(cx.call(agencies::GET, json!({ "agency": agency })).await?["agency"].take())
}

async fn is_of_operator(cx: &Cx) -> Result<bool, Error> {
    Ok(get(cx, &cx.session()?.agency).await?["operator"] == true)
}

pub async fn list(cx: Cx) -> Reply {
    let mut page = cx.call(agencies::LIST, json!({ "page_size": ROWS, "page_token": cx.form().get("after") })).await?;
    page["of_operator"] = is_of_operator(&cx).await?.into();
    cx.page("agreements/agencies.html", page)
}

pub async fn show(cx: Cx) -> Reply {
    let (id, of_operator) = (cx.param("agency"), is_of_operator(&cx).await?);
    let mut values = json!({ "agency": get(&cx, id).await?, "of_operator": of_operator });
    if of_operator || cx.session()?.agency == id {
        values["agreements"] = cx.call(agreements::LIST, json!({ "agency": id })).await?["agreements"].take();
        let charters = json!({ "section": "charters", "agency": id, "page_size": model::base::limits::AGREEMENTS_MAX });
        values["charters"] = section(cx.call(register::LIST, charters).await)?;
    }
    values["small_team"] = Team::of(&cx).await?.small_team.into();
    cx.page("agreements/agency.html", values)
}

pub async fn form(cx: Cx) -> Reply {
    let agency = match cx.form().get("id") {
        "" => json!({ "external": true, "active": true, "national": [], "version": 0 }),
        id => get(&cx, id).await?,
    };
    cx.page(FORM, json!({ "agency": agency, "form": {}, "form_lists": {} }))
}

pub async fn save(cx: Cx) -> Reply {
    let form = cx.form();
    let (is_set, version) = (|name| form.get(name) == "yes", form.number("version")?);
    let mut agency = json!({
        "id": form.get("id"), "name": form.get("name"), "national": codes(form.get("national")),
        "external": is_set("external"), "active": is_set("active"), "accepts_level_one": is_set("accepts_level_one"),
    });
    match cx.call(agencies::PUT, json!({ "agency": agency, "expected_version": version })).await {
        Ok(_) => cx.done(&path_of(form.get("id")), "The agency is saved."),
        Err(error) => {
            agency["version"] = version.into();
            cx.page_with_error(FORM, json!({ "agency": agency }), in_form(error))
        }
    }
}
