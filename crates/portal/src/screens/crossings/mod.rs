//! One crossing, with its corrections, photographs and biometric references.

mod correct;

use client::rpc::{images, primary};
use model::access::function::Function::{CrossingRecord, QueryHistory};
use model::base::ids::RecordId;
use serde_json::{Value, json};

use super::records::images::{attach_to, content_of};
use crate::web::{Cx, Error, Reply, Routes};

const PAGE: &str = "crossings/page.html";

pub fn routes(routes: Routes) -> Routes {
    routes
        .get("/crossings/{id}", &[QueryHistory], show)
        .get("/crossings/{id}/correct", &[QueryHistory], correct::show)
        .post("/crossings/{id}/correct", &[CrossingRecord], correct::correct)
        .post("/crossings/{id}/void", &[CrossingRecord], correct::void)
        .get("/crossings/{id}/images/{image}", &[QueryHistory], photograph)
        .upload("/crossings/{id}/images", &[CrossingRecord], attach)
        .post("/crossings/{id}/images/{image}/detach", &[CrossingRecord], detach)
        .post("/crossings/{id}/biometrics", &[CrossingRecord], add_biometric)
        .post("/crossings/{id}/biometrics/{biometric}/remove", &[CrossingRecord], remove_biometric)
}

fn id(cx: &Cx) -> Result<RecordId, Error> {
    cx.param("id").parse().map_err(|_| Error::not_found())
}

async fn load(cx: &Cx) -> Result<Value, Error> {
    let request = json!({ "id": id(cx)? });
    let history = match cx.call(primary::CROSSING_VERSIONS, request.clone()).await {
        Err(Error::Api(error)) if error.is_unknown_call() => Value::Null,
        answer => answer?,
    };
    // Only its versions are left of a void crossing.
    let mut values = match history["versions"][0]["void"] == true {
        true => json!({ "crossing": history["versions"][0]["crossing"], "void": true }),
        false => cx.call(primary::GET_CROSSING, request).await?,
    };
    (values["versions"], values["can_correct"]) = (history["versions"].clone(), history["can_correct"].clone());
    Ok(values)
}

async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

async fn photograph(cx: Cx) -> Reply {
    content_of(&cx, &id(&cx)?.to_string()).await
}

async fn changed(cx: &Cx, result: Result<Value, Error>, message: &str) -> Reply {
    match result {
        Ok(_) => cx.done(&format!("/crossings/{}", id(cx)?), message),
        Err(error) if error.interrupts() || !cx.may(QueryHistory) => Err(error),
        Err(error) => cx.page_with_error(PAGE, load(cx).await?, error),
    }
}

async fn attach(cx: Cx) -> Reply {
    changed(&cx, attach_to(&cx, &id(&cx)?.to_string()).await, "The photograph was attached.").await
}

async fn detach(cx: Cx) -> Reply {
    let request = json!({ "record": id(&cx)?, "image": cx.param("image") });
    changed(&cx, cx.call(images::DETACH, request).await, "The photograph was detached.").await
}

async fn add_biometric(cx: Cx) -> Reply {
    let [modality, system, reference] = ["modality", "system", "reference"].map(|field| cx.form().get(field));
    let request = json!({ "crossing": id(&cx)?, "modality": modality, "system": system, "reference": reference });
    changed(&cx, cx.call(primary::ADD_BIOMETRIC, request).await, "The reference was recorded.").await
}

async fn remove_biometric(cx: Cx) -> Reply {
    let request = json!({ "crossing": id(&cx)?, "biometric": cx.param("biometric") });
    changed(&cx, cx.call(primary::REMOVE_BIOMETRIC, request).await, "The reference was removed.").await
}
