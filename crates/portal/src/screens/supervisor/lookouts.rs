//! Lookouts that wait for approval, for removal or for recertification.

use client::rpc::{lookout_edits, lookouts};
use serde_json::{Value, json};

use super::queue::{CALLS_MAX, ROWS, finish, take};
use crate::screens::records::pending;
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "supervisor/lookouts.html";
/// Starts the page tokens of pending edits, which the approval queue lists before new lookouts.
const EDITS: &str = "edits-";
const DAYS_DEFAULT: u64 = 30;
const DAYS_MAX: u64 = 366;
const DAY_SECONDS: u64 = 86_400;

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

pub async fn act(cx: Cx) -> Reply {
    finish(&cx, apply(&cx).await, PAGE, load(&cx)).await
}

async fn load(cx: &Cx) -> Result<Value, Error> {
    let days = match cx.form().number("days")? {
        0 => DAYS_DEFAULT,
        days @ 1..=DAYS_MAX => days,
        _ => return Err(Error::invalid("days", format!("must be at most {DAYS_MAX}"))),
    };
    let mut request = match cx.param("queue") {
        "approvals" => json!({ "stage": "provisional" }),
        "removals" => json!({ "proposed_removal": true }),
        "expiring" => json!({ "stage": "approved", "due_within_s": days * DAY_SECONDS }),
        _ => return Err(Error::not_found()),
    };
    let (is_approvals, mut token, mut edits) = (cx.param("queue") == "approvals", cx.form().get("page"), Vec::new());
    if is_approvals && (token.is_empty() || token.starts_with(EDITS)) {
        let request = json!({ "page_token": token.trim_start_matches(EDITS), "page_size": ROWS });
        let mut page = match cx.call(lookout_edits::LIST, request).await {
            Err(Error::Api(error)) if error.is_unknown_call() => json!({ "edits": [] }),
            page => page?,
        };
        for edit in take(&mut page["edits"]) {
            edits.push(pending::described(cx, edit)?);
        }
        if let Some(next) = page["next_page_token"].as_str().filter(|next| !next.is_empty()) {
            return Ok(json!({ "queue": "approvals", "edits": edits, "rows": [], "next": format!("{EDITS}{next}") }));
        }
        token = "";
    }
    let (mut rows, mut next) = (Vec::new(), json!(token));
    for _ in 0..CALLS_MAX {
        (request["page_token"], request["page_size"]) = (next, json!(ROWS - rows.len()));
        let mut page = cx.call(lookouts::LIST, request.clone()).await?;
        for record in take(&mut page["lookouts"]) {
            // One with unapproved additions has the card of its edit instead.
            let has_card = edits.iter().any(|edit| edit["record"]["id"] == record["id"]);
            if !has_card && (!is_approvals || pending::of(cx, &record).await?.is_null()) {
                rows.push(record);
            }
        }
        next = page["next_page_token"].take();
        if next == "" || rows.len() >= ROWS {
            break;
        }
    }
    Ok(json!({ "queue": cx.param("queue"), "edits": edits, "rows": rows, "next": next, "days": days }))
}

async fn apply(cx: &Cx) -> Result<&'static str, Error> {
    let form = cx.form();
    let (step, version, reason) = (form.get("step"), form.number("version")?, form.get("reason"));
    // To a node, 0 means any version, including one that the supervisor has not seen.
    if version == 0 {
        return Err(Error::invalid("version", "is missing; reload the queue"));
    }
    if pending::is_decision(cx) {
        return pending::decide(cx, form.get("id")).await;
    }
    if reason.is_empty() && matches!(step, "off-primary" | "remove") {
        return Err(Error::invalid("reason", "is needed to remove a lookout or take it off primary"));
    }
    let mut request = json!({ "id": form.get("id"), "expected_version": version, "reason": reason });
    let answer = if step == "remove" {
        cx.call(lookouts::REMOVE, request).await?
    } else {
        request["step"] = step.into();
        cx.call(lookouts::ADVANCE, request).await?
    };
    Ok(match answer["change"].as_str().unwrap_or_default() {
        "approved" => "The lookout is approved for a year.",
        "recertified" => "The lookout is recertified for a year.",
        "off-primary" => "The lookout is off primary. Lanes no longer see it.",
        "submitted" => "The request is saved. The lookout stays on primary until a second person approves it.",
        "removal-requested" => "Removal is requested. A second person must complete it.",
        "removal-refused" => "The removal is refused. The lookout stays.",
        "removed" => "The lookout is removed. Its history is kept.",
        "unchanged" => "Nothing was changed.",
        _ => "The change is saved.",
    })
}
