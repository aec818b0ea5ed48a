//! The trial of a lookout or of a change to it: whom it would have stopped or released.

use client::rpc::lookout_checks;
use client::v1;
use model::access::function::Function;
use model::base::limits::LOOK_BACK_DAYS;
use serde_json::{Value, json};

use super::record::Kind;
use super::{Record, life, message, page, pending, require, text};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "records/trial.html";
const ROWS: u32 = 25;

pub async fn show(cx: Cx) -> Reply {
    let record = Record::of_kind(&cx, Kind::Lookout)?;
    let days = match cx.form().small_number("days")? {
        0 => LOOK_BACK_DAYS,
        days => days,
    };
    let mut values = page::frame(&cx, &record).await?;
    let (edit, steps) =
        (pending::of(&cx, &values["record"]).await?, life::offered(&cx, record.kind, &values["record"])?);
    (values["edit"], values["steps"], values["days"]) = (edit, json!(steps), json!(days));
    let page_token = cx.form().get("page").into();
    let request = v1::LookoutTrialRequest { id: record.id, days, page_size: ROWS, page_token, ..Default::default() };
    match cx.send(lookout_checks::TRIAL, request).await {
        Ok(trial) => values["trial"] = json!(trial),
        Err(error) => return cx.page_with_error(PAGE, values, page::unless_outdated(error)),
    }
    cx.page(PAGE, values)
}

/// The trial of a form's content, for a new lookout or as the next version of a stored one.
pub async fn of_unsaved(
    cx: &Cx,
    stored: Option<&Record>,
    mut lookout: Value,
) -> Result<v1::LookoutTrialResponse, Error> {
    require(cx, Function::QueryHistory)?;
    // A reason is needed to save a lookout, but changes no match.
    if text(&lookout["reason"]).is_empty() {
        lookout["reason"] = json!("Trial");
    }
    let id = stored.map(|record| record.id.clone()).unwrap_or_default();
    let (lookout, level) = (message(&lookout)?, cx.form().get("level").into());
    let request = v1::LookoutTrialRequest { id, lookout, level, page_size: ROWS, ..Default::default() };
    cx.send(lookout_checks::TRIAL, request).await.map_err(page::unless_outdated)
}
