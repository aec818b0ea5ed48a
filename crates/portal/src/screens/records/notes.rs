//! Discrepancy notes to a record's owner, and officers' narratives on subject records.

use client::rpc;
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
        let request = json!({ "page_size": AGENCY_NOTES_PAGE, "page_token": cx.form().get("page") });
        let answer = cx.call(rpc::subjects::NOTES, request).await?;
        values["notes"] = items(&answer["notes"]).iter().filter(|note| note["record"] == record.id).cloned().collect();
        values["next"] = answer["next_page_token"].clone();
    }
    Ok(values)
}

async fn finish(cx: &Cx, record: &Record, outcome: Result<Value, Error>, confirmation: &str) -> Reply {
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
    let request = json!({
        "id": record.id, "version": form.number("version")?,
        "field": form.get("field"), "on_record": form.get("on_record"), "seen": form.get("seen"),
    });
    finish(&cx, &record, cx.call(rpc::subjects::NOTE, request).await, "The note was sent to the owner.").await
}

pub async fn settle(cx: Cx) -> Reply {
    let record = Record::of(&cx)?;
    let outcome = cx.call(rpc::subjects::SETTLE, json!({ "id": cx.param("note") })).await;
    finish(&cx, &record, outcome, "The note was settled.").await
}

pub async fn narrate(cx: Cx) -> Reply {
    let (record, form) = (Record::of_kind(&cx, Kind::Subject)?, cx.form());
    let append = async {
        let version = form.number("version")?;
        let mut body = record.body(&cx, version).await?;
        let narrative = json!({ "date": form.get("date"), "text": form.get("narrative") });
        body["narratives"] = items(&body["narratives"]).iter().cloned().chain([narrative]).collect();
        record.update(&cx, version, body).await
    };
    let outcome = append.await.map_err(|error| {
        rename_field(error, |field| if field.ends_with(".date") { "date" } else { "narrative" }.into())
    });
    finish(&cx, &record, outcome, "The narrative was added.").await
}
