//! The pending edit of a lookout, as its page and the approval queue show it.

use client::rpc::lookout_edits;
use client::v1;
use model::access::function::Function;
use model::records::change::ChangeKind;
use model::records::life::Stage;
use model::records::record::RecordState;
use serde_json::{Value, json};

use super::record::Kind;
use super::{describe, items, text};
use crate::web::{Cx, Error};

/// The pending edit of a lookout, or null. No call is made for one that cannot have any.
pub async fn of(cx: &Cx, record: &Value) -> Result<Value, Error> {
    let life = &record["life"];
    let never_approved = match Stage::from_code(text(&life["stage"])) {
        Some(Stage::Draft) => true,
        Some(Stage::Provisional) => life["since"] == record["created_at"],
        _ => false,
    };
    let is_ours = record["owner"] == cx.session()?.agency && cx.may(Function::RecordView);
    if !is_ours || never_approved || record["version"] == 1 || record["state"] != RecordState::Active.code() {
        return Ok(Value::Null);
    }
    let answer = match cx.send(lookout_edits::GET, v1::GetLookoutEditRequest { id: text(&record["id"]).into() }).await {
        Err(Error::Api(error)) if error.is_unknown_call() => return Ok(Value::Null),
        answer => answer?,
    };
    answer.edit.map_or(Ok(Value::Null), |edit| described(cx, json!(edit)))
}

/// Adds the changes in words, and the decisions that the user may take.
pub fn described(cx: &Cx, mut edit: Value) -> Result<Value, Error> {
    let me = json!(cx.session()?.user);
    let [before, now, after] =
        [&edit["before"], &edit["record"]["lookout"], &edit["after"]].map(|it| json!({ "lookout": it }));
    let editors = items(&edit["editors"]);
    let supervises = cx.may(Function::LookoutApprove);
    let decisions = [
        ("approve", supervises && !editors.contains(&me) && edit["record"]["created_by"] != me),
        ("reject", supervises && editors != [me.clone()]),
        ("withdraw", cx.may(Function::LookoutUpdate) && editors == [me]),
    ];
    edit["decisions"] = decisions.into_iter().filter(|(_, is_offered)| *is_offered).map(|(code, _)| code).collect();
    edit["applied"] = describe::changes(Kind::Lookout, &before, &now);
    edit["waiting"] = describe::changes(Kind::Lookout, &now, &after);
    Ok(edit)
}

/// Takes the decision that a form names as its step, such as `approve-edit`, and says what happened.
pub async fn decide(cx: &Cx, id: &str) -> Result<&'static str, Error> {
    let form = cx.form();
    let (decision, version) = (form.get("step").trim_end_matches("-edit"), form.number("version")?);
    super::require(cx, if decision == "withdraw" { Function::LookoutUpdate } else { Function::LookoutApprove })?;
    let request = v1::DecideLookoutEditRequest {
        request_id: String::new(),
        id: id.into(),
        expected_version: version,
        decision: decision.into(),
        reason: form.get("reason").into(),
    };
    let answer = cx.send(lookout_edits::DECIDE, request).await?;
    Ok(match decision {
        "approve" if answer.change == ChangeKind::OffPrimary.code() => {
            "The edit is approved. Lanes no longer see the lookout."
        }
        "approve" => "The edit is approved.",
        "reject" => "The edit is rejected. The lookout is as it was before.",
        _ => "The edit is withdrawn. The lookout is as it was before.",
    })
}

/// Whether a form decides on a pending edit.
pub fn is_decision(cx: &Cx) -> bool {
    cx.form().get("step").ends_with("-edit")
}
