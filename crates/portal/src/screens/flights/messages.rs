//! Submitting a manifest, and correcting or dismissing an EDIFACT message in the quarantine.

use axum::http::StatusCode;
use base64::prelude::{BASE64_STANDARD, Engine};
use client::rpc::{flights, manifests};
use serde_json::{Value, json};

use crate::screens::batch::reading::{self, with_files};
use crate::web::{Cx, Error, Reply};

const SUBMIT: &str = "flights/submit.html";
const MESSAGE: &str = "flights/message.html";
const SHOWN_BYTES_MAX: usize = 200_000;

pub async fn form(cx: Cx) -> Reply {
    cx.page(SUBMIT, json!({}))
}

/// Sent as EDIFACT, it would only fill the quarantine.
fn is_spreadsheet(name: &str, content: &[u8]) -> bool {
    let name = name.to_ascii_lowercase();
    let is_text = [".csv", ".tsv"].iter().any(|it| name.ends_with(it));
    [".xlsx", ".xls", ".ods"].iter().any(|it| name.ends_with(it))
        || (is_text && !content.windows(6).any(|it| it == b"PAXLST" || it == b"PNRGOV"))
}

pub async fn submit(cx: Cx) -> Reply {
    let is_table = cx.form().get("step") == "table";
    let answer = match cx.form().files.first().filter(|file| !file.content.is_empty()) {
        Some(file) if is_table => submit_table(&cx, file.content.to_vec()).await,
        Some(file) if is_spreadsheet(&file.name, &file.content) => {
            let text = "That file is a spreadsheet. Submit it with the second form, as a crew or passenger list.";
            Err(Error::Http(StatusCode::UNPROCESSABLE_ENTITY, text.into()))
        }
        Some(file) => cx.call(manifests::SUBMIT, json!({ "edifact": BASE64_STANDARD.encode(&file.content) })).await,
        None => Err(Error::invalid(if is_table { "table" } else { "edifact" }, "choose a file that is not empty")),
    };
    match answer {
        Ok(answer) => cx.page(SUBMIT, json!({ "answer": answer })),
        Err(error) => cx.page_with_error(SUBMIT, json!({}), error),
    }
}

async fn submit_table(cx: &Cx, file: Vec<u8>) -> Result<Value, Error> {
    let (form, layout) = (cx.form(), reading::layout(cx.form()));
    let list = with_files(cx, move |files| files.read_manifest(file, &layout)).await?;
    let fields = ["mode", "number", "origin", "destination", "departure", "arrival"];
    let journey = Value::from_iter(fields.map(|name| (name, form.get(name))));
    let manifest = json!({ "journey": journey, "travellers": list.travellers });
    let mut answer = cx.call(manifests::SUBMIT, json!({ "manifest": manifest })).await?;
    let warnings = answer["warnings"].as_array().into_iter().flatten().cloned();
    answer["warnings"] = warnings.chain(list.warnings.into_iter().map(Value::from)).collect();
    Ok(answer)
}

async fn load(cx: &Cx) -> Result<Value, Error> {
    let answer = cx.call(flights::GET_QUARANTINED, json!({ "id": cx.param("id") })).await?;
    let bytes = BASE64_STANDARD.decode(answer["edifact"].as_str().unwrap_or_default()).map_err(Error::internal)?;
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(SHOWN_BYTES_MAX)]);
    // Editing a cut or wrongly decoded copy would lose travellers or change their names.
    let editable = text.as_bytes() == bytes.as_slice() && !bytes.contains(&0);
    Ok(json!({ "message": answer["message"], "text": text, "editable": editable }))
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(MESSAGE, load(&cx).await?)
}

pub async fn resolve(cx: Cx) -> Reply {
    let (form, id) = (cx.form(), cx.param("id"));
    let (outcome, done) = if form.get("step") == "dismiss" {
        (
            cx.call(flights::DISMISS, json!({ "id": id, "reason": form.get("reason") })).await,
            "The message was dismissed.",
        )
    } else {
        let request = json!({ "id": id, "edifact": BASE64_STANDARD.encode(form.raw("edifact")) });
        (cx.call(flights::RESUBMIT, request).await, "The message was read. Its sender gets the results as updates.")
    };
    match outcome {
        Ok(answer) => {
            let next = answer["receipts"][0]["flight"].as_str().unwrap_or("quarantine");
            cx.done(&format!("/flights/{next}"), done)
        }
        Err(error) if error.interrupts() => Err(error),
        Err(error) => match load(&cx).await {
            Ok(values) => cx.page_with_error(MESSAGE, values, error),
            Err(_) => Err(error),
        },
    }
}
