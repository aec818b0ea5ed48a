//! Drafts and revises an agreement, and takes it through review and approval.

use client::rpc::agreements;
use model::access::function::Function;
use model::base::ids::{AgencyId, UserId};
use model::crypto::certificate::{Bearer, CertificateName};
use serde_json::{Value, json};

use super::agencies::path_of;
use super::function_codes;
use crate::screens::accounts::input::{in_form, items, text};
use crate::web::{Cx, Error, Reply};

const FORM: &str = "agreements/draft.html";

fn form_values(cx: &Cx) -> Value {
    json!({ "agency": cx.param("agency"), "here": path_of(cx.param("agency")), "functions": function_codes() })
}

pub async fn form(cx: Cx) -> Reply {
    let (mut values, id) = (form_values(&cx), cx.form().get("agreement"));
    if !id.is_empty() {
        cx.needs_any(&[Function::UserView])?;
        let answer = cx.call(agreements::GET, json!({ "agency": cx.param("agency"), "agreement": id })).await?;
        let terms = &answer["agreement"]["terms"];
        let line = |it: &Value| format!("{} {}\n", text(&it["system"]), text(&it["certificate"]));
        // A time other than midnight is kept, so that a revision does not move it.
        let day = |name: &str| text(&terms[name]).trim_end_matches("T00:00:00.000Z");
        values["form"] = json!({
            "agreement": id, "version": answer["agreement"]["version"], "kind": terms["kind"],
            "authority": terms["authority"], "effective": day("effective"), "expires": day("expires"),
            "systems": items(&terms["systems"]).iter().map(line).collect::<String>(),
            "redissemination": terms["redissemination"],
        });
        values["form_lists"] =
            json!({ "functions": terms["functions"], "datasets": terms["datasets"], "levels": terms["levels"] });
    }
    cx.page(FORM, values)
}

pub async fn draft(cx: Cx) -> Reply {
    save(&cx).await.or_else(|error| cx.page_with_error(FORM, form_values(&cx), in_form(error)))
}

async fn save(cx: &Cx) -> Reply {
    let (form, agency) = (cx.form(), cx.param("agency"));
    let lines = form.get("systems").lines().map(str::trim).filter(|line| !line.is_empty());
    let systems = lines.map(|line| system(cx, line)).collect::<Result<Vec<_>, _>>()?;
    let request = json!({
        "agency": agency, "agreement": form.get("agreement"), "expected_version": form.number("version")?,
        "terms": {
            "kind": form.get("kind"), "authority": form.get("authority"), "systems": systems,
            "functions": form.all("functions"), "datasets": form.all("datasets"), "levels": form.all("levels"),
            "redissemination": form.get("redissemination") == "yes",
            "effective": form.get("effective"), "expires": form.get("expires"),
        },
    });
    cx.call(agreements::DRAFT, request).await?;
    cx.done(&path_of(agency), "The agreement is drafted.")
}

/// Reads `SYSTEM [CERTIFICATE]`. The default certificate name is the one that API keys need.
fn system(cx: &Cx, line: &str) -> Result<Value, Error> {
    if let Some((system, certificate)) = line.split_once(' ') {
        return Ok(json!({ "system": system, "certificate": certificate.trim() }));
    }
    let system = UserId::new(line).map_err(|error| Error::invalid("systems", error.reason))?;
    let bearer = Bearer::Service(AgencyId::new(cx.param("agency"))?, system);
    let certificate = CertificateName { cluster: cx.portal.settings.cluster, bearer };
    Ok(json!({ "system": line, "certificate": certificate.to_string() }))
}

pub async fn advance(cx: Cx) -> Reply {
    let (form, agency) = (cx.form(), cx.param("agency"));
    let request = json!({
        "agency": agency, "agreement": form.get("agreement"),
        "step": form.get("step"), "expected_version": form.number("version")?,
    });
    cx.call(agreements::ADVANCE, request).await?;
    let confirmation = match form.get("step") {
        "approve" => "The agreement is approved.",
        "end" => "The agreement is ended.",
        _ => "Your review is recorded.",
    };
    cx.done(&path_of(agency), confirmation)
}
