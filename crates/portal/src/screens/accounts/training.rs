//! The user's own courses, tests and notices.

use client::rpc::training;
use serde_json::{Value, json};

use super::input::items;
use crate::sign_in::refresh;
use crate::web::{Cx, Error, Reply, Routes};

const COURSE: &str = "training/course.html";

pub fn routes(routes: Routes) -> Routes {
    routes.get("/training", &[], show).post("/training", &[], acknowledge).get("/training/{course}", &[], course).post(
        "/training/{course}",
        &[],
        submit,
    )
}

async fn show(cx: Cx) -> Reply {
    // A pass restores the user's functions.
    refresh(&cx).await?;
    let request = json!({ "before": cx.form().number("before")? });
    cx.page("training/index.html", cx.call(training::GET, request).await?)
}

async fn acknowledge(cx: Cx) -> Reply {
    cx.call(training::ACKNOWLEDGE, json!({ "notice": cx.form().get("notice") })).await?;
    cx.done("/training", "Your acknowledgement is recorded.")
}

async fn offered(cx: &Cx) -> Result<Value, Error> {
    let all = cx.call(training::GET, json!({})).await?;
    let found = items(&all["courses"]).iter().find(|it| it["course"]["kind"] == cx.param("course"));
    let found = found.ok_or_else(Error::not_found)?;
    Ok(json!({ "course": found["course"], "version": found["version"], "notices": all["notices"] }))
}

async fn course(cx: Cx) -> Reply {
    cx.page(COURSE, offered(&cx).await?)
}

async fn submit(cx: Cx) -> Reply {
    let (values, form) = (offered(&cx).await?, cx.form());
    let numbers = 1..=items(&values["course"]["questions"]).len();
    let answers = numbers.map(|number| form.number(&format!("q{number}"))).collect::<Result<Vec<_>, _>>()?;
    let request = json!({
        "course": cx.param("course"), "course_version": form.number("version")?, "answers": answers,
        "notice_read": form.get("notice_read") == "yes",
    });
    match cx.call(training::TAKE_TEST, request).await {
        Ok(marked) => cx.redirect(&format!("/training?result={}", marked["version"])),
        Err(error) => cx.page_with_error(COURSE, values, error),
    }
}
