//! Steps for a whole party in secondary, and the escalation and decision of hits.

use client::rpc;
use model::access::function::Function;
use serde_json::{Value, json};

use super::page::{self, PAGE};
use super::step::{can_reload, offer_retry};
use super::{Case, draft};
use crate::screens::records::{items, rename_field, require, text};
use crate::web::{Cx, Error, Reply};

/// The steps that a party takes together, with their confirmations.
const STEPS: [(&str, &str); 5] = [
    ("take", "The party was taken."),
    ("release", "The party is back in the queue."),
    ("conclude", "The party was concluded and sent for sign-off."),
    ("sign_off", "The party was signed off."),
    ("send_back", "The party was sent back."),
];

/// For each step that is open for some of a party: those members, and whether it is a supervisor's.
pub fn open_steps(party: &Value) -> Value {
    let mut open = json!({});
    for ((step, _), list) in STEPS.into_iter().flat_map(|step| [(step, "review_steps"), (step, "steps")]) {
        let is_ready = |it: &Value| step != "conclude" || (it["undecided_hits"] == 0 && it["escalated"] != true);
        let members =
            items(&party["members"]).iter().filter(|it| items(&it[list]).contains(&json!(step)) && is_ready(it));
        let members = Vec::from_iter(members);
        if !members.is_empty() {
            open[step] = json!({ "members": members, "reviews": list == "review_steps" });
        }
    }
    open
}

pub async fn submit(cx: &Cx, case: &Case) -> Reply {
    let form = cx.form();
    let (step, done) = STEPS.into_iter().find(|(step, _)| *step == form.get("party")).ok_or_else(Error::not_found)?;
    let mut members = draft::read(cx, "ChangePartyRequest", "")?["members"].take();
    for member in members.as_array_mut().into_iter().flatten().filter(|_| step != "conclude") {
        member["steps"] = json!([{ step: form.get("text") }]);
    }
    let (function, call) = match form.get("through") {
        "review" => (Function::CaseApprove, rpc::cases::REVIEW_PARTY),
        _ => (Function::SecondaryInspect, rpc::secondary::CHANGE_PARTY),
    };
    require(cx, function)?;
    let mut typed = json!({ "text": form.get("text") });
    for member in items(&members) {
        typed[text(&member["id"])] = member["steps"][0]["conclude"].clone();
    }
    let answer = cx.call(call, json!({ "members": members })).await;
    let input = |field: &str| if step == "conclude" { field.to_owned() } else { "text".into() };
    finish(cx, case, (answer.map_err(|error| rename_field(error, input)), done), typed).await
}

pub async fn submit_hit(cx: &Cx, case: &Case) -> Reply {
    let form = cx.form();
    let mut request = json!({
        "id": case.id, "expected_version": form.number("version")?, "reason": form.get("reason"),
        "lookout": form.get("lookout"), "partner_hit": form.number("partner_hit")?,
    });
    let typed = request.clone();
    let outcome = match form.get("hit") {
        "escalate" => {
            require(cx, Function::SecondaryInspect)?;
            (cx.call(rpc::secondary::ESCALATE, request).await, "Escalated to those who can see the record.")
        }
        verdict => {
            let (function, call) = match cx.may(Function::SecondaryInspect) {
                true => (Function::SecondaryInspect, rpc::secondary::DECIDE_HIT),
                false => (Function::CaseApprove, rpc::cases::DECIDE_ESCALATION),
            };
            require(cx, function)?;
            request["verdict"] = json!(verdict);
            (cx.call(call, request).await, if verdict == "confirmed" { "Match confirmed." } else { "Match rejected." })
        }
    };
    finish(cx, case, outcome, typed).await
}

/// Leads to the case, or shows the error with what was typed.
async fn finish(cx: &Cx, case: &Case, (answer, done): (Result<Value, Error>, &str), typed: Value) -> Reply {
    let error = match answer {
        Ok(answer) => return case.saved(cx, &answer, done),
        Err(error) => error,
    };
    if can_reload(&error)
        && let Ok(mut values) = page::load(cx, case, 0).await
    {
        values["typed"] = typed;
        return cx.page_with_error(PAGE, values, error);
    }
    offer_retry(cx, case, error)
}
