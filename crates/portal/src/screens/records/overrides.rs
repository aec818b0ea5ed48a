//! The overrides of a lookout: travellers who are known to be false matches.

use client::rpc;
use model::access::function::Function;
use serde_json::{Value, json};

use super::record::Kind;
use super::{Record, page, rename_field, require};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "records/overrides.html";

async fn load(cx: &Cx, record: &Record) -> Result<Value, Error> {
    require(cx, Function::OverrideList)?;
    let mut values = page::frame(cx, record).await?;
    values["overrides"] = cx.call(rpc::overrides::LIST, json!({ "lookout": record.id })).await?["overrides"].take();
    values["in_a_year"] = json!(cx.now().years_later(1).day().map(|day| day.to_string()));
    Ok(values)
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx, &Record::of_kind(&cx, Kind::Lookout)?).await?)
}

pub async fn create(cx: Cx) -> Reply {
    let (record, form) = (Record::of_kind(&cx, Kind::Lookout)?, cx.form());
    let documents: Vec<_> =
        form.get("documents").split([',', ';']).map(str::trim).filter(|it| !it.is_empty()).collect();
    let mut request =
        json!({ "lookout": record.id, "expected_version": form.number("version")?, "documents": documents });
    for field in ["name", "nationality", "birth_date", "reason", "expires"] {
        request[field] = json!(form.get(field));
    }
    match cx.call(rpc::overrides::RECORD, request).await {
        Ok(answer) => {
            let waits = "The false match was recorded. It waits for a supervisor's approval.";
            let text = if answer["change"] == "submitted" { waits } else { "The false match was recorded." };
            cx.done(&format!("{}/overrides", record.url()), text)
        }
        Err(error) => {
            let error = rename_field(error, |field| field.split('[').take(1).collect());
            page::failed(&cx, PAGE, load(&cx, &record), error).await
        }
    }
}

pub async fn approve(cx: Cx) -> Reply {
    let record = Record::of_kind(&cx, Kind::Lookout)?;
    let version = cx.form().number("version")?;
    let request = json!({ "lookout": record.id, "id": cx.param("override"), "expected_version": version });
    match cx.call(rpc::override_approvals::APPROVE, request).await {
        Ok(_) => cx.done(&format!("{}/overrides", record.url()), "The override was approved."),
        Err(error) => page::failed(&cx, PAGE, load(&cx, &record), error).await,
    }
}

pub async fn end(cx: Cx) -> Reply {
    let record = Record::of_kind(&cx, Kind::Lookout)?;
    match cx.call(rpc::overrides::END, json!({ "lookout": record.id, "id": cx.param("override") })).await {
        Ok(_) => cx.done(&format!("{}/overrides", record.url()), "The override was ended."),
        Err(error) => page::failed(&cx, PAGE, load(&cx, &record), error).await,
    }
}
