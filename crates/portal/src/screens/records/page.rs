//! The record page: its overview, and what all its tabs share.

use axum::http::StatusCode;
use model::records::record::RecordState;
use serde_json::{Value, json};

use super::record::Kind;
use super::{Record, Target, describe, images, life, pending, schema};
use crate::web::{Cx, Error, Reply};

pub const OVERVIEW: &str = "records/overview.html";

/// What the heading of every tab needs. It is read first, so that a hidden record costs one miss only.
pub async fn frame(cx: &Cx, record: &Record) -> Result<Value, Error> {
    let newest = record.get(cx, 0).await?;
    let may_change = newest["owner"] == cx.session()?.agency
        && newest["state"] == RecordState::Active.code()
        && cx.may(record.kind.update_function());
    Ok(json!({ "kind": record.kind.code(), "here": record.url(), "record": newest, "may_change": may_change }))
}

/// The frame, with the content of a version; 0 is the newest.
pub async fn overview(cx: &Cx, record: &Record, version: u64) -> Result<Value, Error> {
    let mut values = frame(cx, record).await?;
    let newest = values["record"]["version"].as_u64().unwrap_or_default();
    if version > newest {
        return Err(Error::not_found());
    }
    if version == 0 || version == newest {
        values["shown"] = values["record"].clone();
        values["images"] = images::list(cx, &record.id).await?;
        values["steps"] = json!(life::offered(cx, record.kind, &values["record"])?);
        if record.kind == Kind::Lookout {
            values["edit"] = pending::of(cx, &values["record"]).await?;
        }
    } else {
        values["shown"] = record.get(cx, version).await?;
    }
    values["sections"] = describe::sections(&schema::of(record.kind), &values["shown"][record.kind.body()]);
    Ok(values)
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(OVERVIEW, overview(&cx, &Record::of(&cx)?, cx.form().number("version")?).await?)
}

/// Words the error of a node that is older than the portal and lacks a call.
pub fn unless_outdated(error: Error) -> Error {
    if matches!(&error, Error::Api(refusal) if refusal.is_unknown_call()) {
        return Error::Http(StatusCode::SERVICE_UNAVAILABLE, "This is available once the cluster is upgraded.".into());
    }
    error
}

/// Shows a tab again after a failed change. If the tab cannot be loaded, the input is kept on a page of its own.
pub async fn failed(cx: &Cx, template: &str, load: impl Future<Output = Result<Value, Error>>, error: Error) -> Reply {
    if error.interrupts() || error.status() == StatusCode::NOT_FOUND {
        return Err(error);
    }
    let values = if error.status().is_server_error() { None } else { load.await.ok() };
    match values {
        Some(values) => cx.page_with_error(template, values, error),
        None => cx.page_with_error(
            "records/retry.html",
            json!({ "here": Target::of(cx)?.url(), "fields": cx.form().fields }),
            error,
        ),
    }
}
