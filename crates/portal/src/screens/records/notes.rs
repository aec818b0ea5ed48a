//! Discrepancy notes to a record's owner, and officers' narratives on subject records.

use client::{rpc, v1};
use model::access::function::Function;
use serde_json::{Value, json};

use super::record::Kind;
use super::{Record, items, page, rename_field};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "records/notes.html";
const AGENCY_NOTES_PAGE: u32 = 50;

async fn load(cx: &Cx, record: &Record) -> Result<Value, Error> {
    let mut values = page::frame(cx, record).await?;
    if record.kind == Kind::Subject {
        values["notes"] = values["record"]["notes"].clone();
    } else if values["record"]["owner"] == cx.session()?.agency && cx.may(Function::RecordList) {
        // The API lists notes on other kinds only for the whole agency.
        let page_token = cx.form().get("page").into();
        let request = v1::ListDiscrepanciesRequest { page_size: AGENCY_NOTES_PAGE, page_token };
        let mut answer = cx.send(rpc::subjects::NOTES, request).await?;
        answer.notes.retain(|note| note.record == record.id);
        (values["notes"], values["next"]) = (json!(answer.notes), json!(answer.next_page_token));
    }
    Ok(values)
}

async fn finish(cx: &Cx, record: &Record, outcome: Result<v1::ChangeResponse, Error>, confirmation: &str) -> Reply {
    match outcome {
        Ok(_) => cx.done(&format!("{}/notes", record.url()), confirmation),
        Err(error) => page::failed(cx, PAGE, load(cx, record), error).await,
    }
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx, &Record::of(&cx)?).await?)
}

pub async fn report(cx: Cx) -> Reply {
    let (record, form) = (Record::of(&cx)?, cx.form());
    let request = v1::NoteDiscrepancyRequest {
        request_id: String::new(),
        id: record.id.clone(),
        version: form.number("version")?,
        field: form.get("field").into(),
        on_record: form.get("on_record").into(),
        seen: form.get("seen").into(),
    };
    finish(&cx, &record, cx.send(rpc::subjects::NOTE, request).await, "The note was sent to the owner.").await
}

pub async fn settle(cx: Cx) -> Reply {
    let record = Record::of(&cx)?;
    let request = v1::SettleDiscrepancyRequest { request_id: String::new(), id: cx.param("note").into() };
    let outcome = cx.send(rpc::subjects::SETTLE, request).await;
    finish(&cx, &record, outcome, "The note was settled.").await
}

pub async fn narrate(cx: Cx) -> Reply {
    let (record, form) = (Record::of_kind(&cx, Kind::Subject)?, cx.form());
    let append = async {
        let version = form.number("version")?;
        let mut body = record.body(&cx, version).await?;
        let narrative = json!({ "date": form.get("date"), "text": form.get("narrative") });
        body["narratives"] = items(&body["narratives"]).iter().cloned().chain([narrative]).collect();
        record.update(&cx, version, &body).await
    };
    let outcome = append.await.map_err(|error| {
        rename_field(error, |field| if field.ends_with(".date") { "date" } else { "narrative" }.into())
    });
    finish(&cx, &record, outcome, "The narrative was added.").await
}
