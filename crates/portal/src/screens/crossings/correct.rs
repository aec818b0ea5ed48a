//! Corrects or voids a crossing.

use client::rpc::{primary, reference};
use model::access::function::Function;
use model::records::admission::passes;
use model::records::case::secondary::REFERRED;
use serde_json::{Value, json};

use super::id;
use crate::screens::lane::classes;
use crate::screens::records::{items, rename_field, text};
use crate::web::wording::plain;
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "crossings/correct.html";
const FIELDS: [&str; 11] = [
    "disposition",
    "class_of_admission",
    "direction",
    "mode",
    "name",
    "birth_date",
    "nationality",
    "document",
    "plate",
    "conveyance",
    "comment",
];

async fn load(cx: &Cx) -> Result<Value, Error> {
    let mut values = cx.call(primary::CROSSING_VERSIONS, json!({ "id": id(cx)? })).await?;
    let table = cx.call(reference::GET, json!({ "table": "dispositions" })).await?;
    let now = &values["versions"][0]["crossing"];
    // The present values stay on offer, even if their codes have lapsed.
    let (disposition, class) = (text(&now["disposition"]), text(&now["class_of_admission"]));
    let others = items(&table["entries"]).iter().map(|entry| text(&entry["code"]));
    let dispositions: Vec<&str> =
        [disposition].into_iter().chain(others.filter(|code| ![disposition, REFERRED].contains(code))).collect();
    let mut classes = items(&classes::options(cx)).to_vec();
    if !class.is_empty() && classes.iter().all(|option| option[0] != class) {
        classes.push(json!([class, class]));
    }
    let dispositions = json!(dispositions);
    (values["dispositions"], values["classes"]) = (dispositions, classes.into());
    Ok(values)
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

/// Sends only the fields that differ from the version that the form showed, which may have masked or left out a document.
pub async fn correct(cx: Cx) -> Reply {
    if !cx.may(Function::QueryHistory) {
        return Err(Error::not_found());
    }
    let (values, form) = (load(&cx).await?, cx.form());
    let version = form.number("version")?;
    let shown = items(&values["versions"]).iter().find(|it| it["version"] == version).ok_or_else(Error::not_found)?;
    let mut request = json!({ "reason": form.get("reason"), "admit_until": form.get("admit_until") });
    for field in FIELDS {
        let value = form.get(field).replace("\r\n", "\n");
        if value != text(&shown["crossing"][field]) {
            request[field] = value.into();
        }
    }
    if request.get("disposition").is_some() && passes(form.get("disposition")) {
        request["class_of_admission"] = form.get("class_of_admission").into();
    }
    match send(&cx, request).await {
        Ok(answer) => {
            let notes: String =
                items(&answer["warnings"]).iter().map(|it| [" Note: ", text(&it["text"]), "."].concat()).collect();
            cx.done(&format!("/crossings/{}", id(&cx)?), format!("The crossing was corrected.{}", plain(&notes)))
        }
        Err(error) => cx.page_with_error(PAGE, values, error),
    }
}

pub async fn void(cx: Cx) -> Reply {
    match send(&cx, json!({ "void": true, "reason": cx.form().get("void_reason") })).await {
        Ok(_) => cx.done(&format!("/crossings/{}", id(&cx)?), "The crossing was voided."),
        Err(error) if error.interrupts() || !cx.may(Function::QueryHistory) => Err(error),
        Err(error) => {
            let error = rename_field(error, |field| if field == "reason" { "void_reason" } else { field }.into());
            cx.page_with_error(PAGE, load(&cx).await?, error)
        }
    }
}

async fn send(cx: &Cx, mut request: Value) -> Result<Value, Error> {
    (request["id"], request["expected_version"]) = (json!(id(cx)?), json!(cx.form().number("version")?));
    cx.call(primary::CORRECT_CROSSING, request).await
}
