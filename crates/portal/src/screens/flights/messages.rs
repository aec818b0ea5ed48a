//! Submitting a manifest, and correcting or dismissing an EDIFACT message in the quarantine.

use axum::http::StatusCode;
use bytes::Bytes;
use client::rpc::{flights, manifests};
use client::v1;
use model::base::limits::MESSAGE_BYTES_MAX;
use serde::Serialize;
use serde_json::json;

use super::fields;
use crate::files::FileError;
use crate::screens::batch::reading::{self, with_files};
use crate::web::{Cx, Error, Reply};

const SUBMIT: &str = "flights/submit.html";
const MESSAGE: &str = "flights/message.html";
const SHOWN_BYTES_MAX: usize = 200_000;

pub async fn form(cx: Cx) -> Reply {
    cx.page(SUBMIT, ())
}

/// A spreadsheet that is submitted as EDIFACT would only end up in the quarantine.
fn is_spreadsheet(name: &str, content: &[u8]) -> bool {
    let name = name.to_ascii_lowercase();
    let is_text = [".csv", ".tsv"].iter().any(|it| name.ends_with(it));
    [".xlsx", ".xls", ".ods"].iter().any(|it| name.ends_with(it))
        || (is_text && !content.windows(6).any(|it| it == b"PAXLST" || it == b"PNRGOV"))
}

pub async fn submit(cx: Cx) -> Reply {
    let is_table = cx.form().get("step") == "table";
    let answer = match cx.form().files.first().filter(|file| !file.content.is_empty()) {
        Some(file) if arrivals::recognise(&file.content).is_some() => submit_notice(&cx, file.content.clone()).await,
        Some(file) if is_table => submit_table(&cx, file.content.to_vec()).await,
        Some(file) if is_spreadsheet(&file.name, &file.content) => {
            let text = "That file is a spreadsheet. Submit it with the second form, as a crew or passenger list.";
            Err(Error::Http(StatusCode::UNPROCESSABLE_ENTITY, text.into()))
        }
        Some(file) if file.content.len() > MESSAGE_BYTES_MAX => {
            Err(Error::invalid("edifact", "is larger than 4 MiB; send it in parts"))
        }
        Some(file) => {
            let request = v1::SubmitManifestRequest { edifact: file.content.to_vec(), ..Default::default() };
            cx.send(manifests::SUBMIT, request).await
        }
        None => Err(Error::invalid(if is_table { "table" } else { "edifact" }, "choose a file that is not empty")),
    };
    match answer {
        Ok(answer) => cx.page(SUBMIT, json!({ "answer": answer })),
        Err(error) => cx.page_with_error(SUBMIT, (), error),
    }
}

async fn submit_notice(cx: &Cx, file: Bytes) -> Result<v1::SubmitManifestResponse, Error> {
    let unusable = |error: arrivals::Error| FileError::Unusable(format!("Nobody was screened. {error}"));
    let mut notice = with_files(cx, move |_| arrivals::read(&file).map_err(unusable)).await?;
    let warnings = std::mem::take(&mut notice.warnings);
    let manifest = Some(notice.into_manifest());
    let mut answer = cx.send(manifests::SUBMIT, v1::SubmitManifestRequest { manifest, ..Default::default() }).await?;
    answer.warnings.extend(warnings);
    Ok(answer)
}

async fn submit_table(cx: &Cx, file: Vec<u8>) -> Result<v1::SubmitManifestResponse, Error> {
    let layout = reading::layout(cx.form());
    let list = with_files(cx, move |files| files.read_manifest(file, &layout)).await?;
    let [mode, number, origin, destination, departure, arrival] =
        fields(cx, ["mode", "number", "origin", "destination", "departure", "arrival"]);
    let journey = Some(v1::Journey { mode, number, origin, destination, departure, arrival, ..Default::default() });
    let travellers =
        serde_json::from_value(list.travellers.into()).map_err(|error| Error::invalid("request", error.to_string()))?;
    let manifest = Some(v1::Manifest { journey, travellers, ..Default::default() });
    let mut answer = cx.send(manifests::SUBMIT, v1::SubmitManifestRequest { manifest, ..Default::default() }).await?;
    answer.warnings.extend(list.warnings);
    Ok(answer)
}

#[derive(Serialize)]
struct Quarantined {
    message: Option<v1::QuarantinedMessage>,
    text: String,
    editable: bool,
}

async fn load(cx: &Cx) -> Result<Quarantined, Error> {
    let request = v1::GetQuarantinedRequest { id: cx.param("id").into() };
    let v1::GetQuarantinedResponse { message, edifact, .. } = cx.send(flights::GET_QUARANTINED, request).await?;
    let text = String::from_utf8_lossy(&edifact[..edifact.len().min(SHOWN_BYTES_MAX)]).into_owned();
    // Editing a truncated or wrongly decoded copy would lose travellers or change their names.
    let editable = text.as_bytes() == edifact.as_slice() && !edifact.contains(&0);
    Ok(Quarantined { message, text, editable })
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(MESSAGE, load(&cx).await?)
}

pub async fn resolve(cx: Cx) -> Reply {
    let (form, id) = (cx.form(), cx.param("id").to_owned());
    let (outcome, done) = if form.get("step") == "dismiss" {
        let request = v1::DismissQuarantinedRequest { id, reason: form.get("reason").into() };
        (
            cx.send(flights::DISMISS, request).await.map(|_| Vec::<v1::ManifestReceipt>::new()),
            "The message was dismissed.",
        )
    } else {
        let request = v1::ResubmitQuarantinedRequest { id, edifact: form.raw("edifact").into() };
        let receipts = cx.send(flights::RESUBMIT, request).await.map(|answer| answer.receipts);
        (receipts, "The message was read. Its sender gets the results as updates.")
    };
    match outcome {
        Ok(receipts) => {
            let next = receipts.first().map_or("quarantine", |it| it.flight.as_str());
            cx.done(&format!("/flights/{next}"), done)
        }
        Err(error) if error.interrupts() => Err(error),
        Err(error) => match load(&cx).await {
            Ok(values) => cx.page_with_error(MESSAGE, values, error),
            Err(_) => Err(error),
        },
    }
}
