//! The versions of the schedule, and changing one term.

use client::rpc::retention;
use client::v1;
use model::records::change::ChangeKind;

use super::retry;
use crate::web::{Cx, Error, Reply};

const FORM: &str = "retention/term.html";

pub async fn load(cx: &Cx, version: u64) -> Result<v1::RetentionSchedule, Error> {
    cx.send(retention::GET_SCHEDULE, v1::GetScheduleRequest { version }).await
}

pub async fn show(cx: Cx) -> Reply {
    cx.page("retention/schedule.html", load(&cx, cx.form().number("version")?).await?)
}

pub async fn form(cx: Cx) -> Reply {
    cx.page(FORM, load(&cx, 0).await?)
}

pub async fn set_term(cx: Cx) -> Reply {
    match send(&cx).await {
        Ok(answer) if answer.change == ChangeKind::Submitted.code() => {
            cx.done("/retention", "The shorter term is proposed. A second person must approve it.")
        }
        Ok(_) => cx.done("/retention", "The term is saved."),
        Err(error) => retry(&cx, FORM, load(&cx, 0), error).await,
    }
}

async fn send(cx: &Cx) -> Result<v1::ChangeResponse, Error> {
    let form = cx.form();
    if form.get("years").is_empty() {
        return Err(Error::invalid("years", "is missing"));
    }
    let request = v1::SetTermRequest {
        request_id: String::new(),
        expected_version: form.number("expected_version")?,
        class: form.get("class").into(),
        owner: form.get("owner").into(),
        years: form.small_number("years")?,
        days: form.small_number("days")?,
        reason: form.get("reason").into(),
    };
    cx.send(retention::SET_TERM, request).await
}
