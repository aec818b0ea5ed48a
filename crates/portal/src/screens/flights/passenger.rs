//! One traveller of a flight beside the matching lookouts: the boarding decision, the assignment and the meeting.

use client::rpc::{arrivals, flights};
use serde_json::{Value, json};

use crate::screens::lane::compare::mark_hits;
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "flights/passenger.html";

async fn load(cx: &Cx) -> Result<Value, Error> {
    let request = json!({ "id": cx.param("id") });
    let mut answer = cx.call(flights::GET_PASSENGER, request.clone()).await?;
    mark_hits(&mut answer["hits"]);
    match cx.call(arrivals::GET_TRAVELLER, request).await {
        Ok(mut desk) => {
            answer["arrival"] = desk["traveller"].take();
            answer["companions"] = desk["companions"].take();
        }
        Err(error) if error.interrupts() => return Err(error),
        Err(Error::Api(error)) if error.is_unknown_call() => {}
        // The hits can still be decided.
        Err(error) => answer["arrival_error"] = error.view(),
    }
    Ok(answer)
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

/// Whether the node knows no such colleague. Its other refusal of this field is about the hit.
fn is_no_colleague(error: &Error) -> bool {
    matches!(error, Error::Api(it) if it.field.as_deref() == Some("officer") && !it.text.contains("no open hit"))
}

/// User names can differ only in case, so the name as typed comes first, and the confirmation says who has the hit.
async fn assign(cx: &Cx, mut request: Value) -> Result<String, Error> {
    let typed = cx.form().get("officer");
    let mut names = vec![typed.to_owned(), typed.to_ascii_lowercase()];
    names.dedup();
    for name in names {
        request["officer"] = json!(name);
        match cx.call_as(cx.session(), arrivals::ASSIGN.path, request.clone()).await {
            Err(error) if is_no_colleague(&error) => {}
            answer => return answer.map(|_| format!("The hit is assigned to {name}.")),
        }
    }
    Err(Error::invalid("officer", "enter the user name of a colleague in your agency who can work on hits"))
}

/// Makes the change that the form's `step` names, and returns the confirmation.
async fn apply(cx: &Cx) -> Result<String, Error> {
    let (form, step) = (cx.form(), cx.form().get("step"));
    let mut request = json!({ "id": cx.param("id"), "expected_version": form.number("version")? });
    let (path, done) = match step {
        "take" => {
            request["officer"] = json!(cx.session()?.user);
            (arrivals::ASSIGN.path, "The hit is assigned to you.")
        }
        "assign" => return assign(cx, request).await,
        "release" => {
            request["release"] = true.into();
            (arrivals::ASSIGN.path, "The hit is no longer assigned.")
        }
        "meet" => {
            request["place"] = form.get("place").into();
            request["note"] = form.get("note").into();
            (arrivals::MEET.path, "The meeting is saved.")
        }
        "end-meeting" => {
            request["end"] = true.into();
            (arrivals::MEET.path, "The meeting is ended. Lanes no longer show it.")
        }
        _ => {
            request["result"] = form.get("result").into();
            request["reason"] = form.get("reason").into();
            (flights::DECIDE.path, "The decision is recorded.")
        }
    };
    let answer = cx.call_as(cx.session(), path, request).await?;
    Ok(match answer["warnings"][0]["text"].as_str() {
        Some(warning) if step == "meet" => format!("The meeting is saved, but {warning}."),
        _ => done.to_string(),
    })
}

pub async fn change(cx: Cx) -> Reply {
    let next = Some(cx.form().get("next")).filter(|it| it.starts_with("/flights")).unwrap_or(cx.url());
    match apply(&cx).await {
        Ok(done) => cx.done(next, done),
        Err(error) if error.interrupts() => Err(error),
        Err(error) => match load(&cx).await {
            Ok(values) => cx.page_with_error(PAGE, values, error),
            Err(_) => Err(error),
        },
    }
}
