//! The page of a case, with the records around it.

use client::rpc;
use model::access::function::Function;
use serde_json::{Value, json};

use super::{Case, party};
use crate::screens::records::{items, text};
use crate::web::{Cx, Error, Reply};

pub const PAGE: &str = "cases/case.html";
/// Lookouts that are read for comparison without being asked for. Each costs quota.
const COMPARED: usize = 3;
const FOLLOW_UPS: u32 = 20;

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx, &Case::of(&cx)?, cx.form().number("version")?).await?)
}

/// A part that the page can do without: its failure is shown in its place.
pub fn optional(answer: Result<Value, Error>) -> Result<Value, Error> {
    match answer {
        Err(error @ (Error::Api(_) | Error::Http(..) | Error::StepUp | Error::Passkey)) => {
            Ok(json!({ "error": error.view() }))
        }
        other => other,
    }
}

pub async fn load(cx: &Cx, case: &Case, version: u64) -> Result<Value, Error> {
    let (mut values, form) = (case.frame(cx, version).await?, cx.form());
    // A link can choose a step, but cannot fill in its form.
    values["form"] = json!({});
    values["form_lists"] = json!({});
    if version != 0 || values["case"]["result_only"] == true {
        return Ok(values);
    }
    values["chosen"] = json!({ "step": form.get("step"), "lookout": form.get("lookout"), "item": form.get("item"), "party": form.get("party") });
    values["party_steps"] = party::open_steps(&values["case"]["party"]);
    if cx.may(Function::RecordView) {
        values["lookouts"] = lookouts(cx, items(&values["case"]["matches"])).await?;
        crate::screens::lane::agreement::add_to_lookouts(cx, &mut values).await;
    }
    if values["has_images"] == true && cx.may(Function::RecordView) {
        values["gallery"] = optional(cx.call(rpc::images::LIST, json!({ "record": case.id })).await)?;
    }
    if values["case"]["kind"] == "redress" {
        if cx.may(Function::QueryHistory) {
            values["stops"] = optional(cx.call(rpc::redress::STOPS, json!({ "id": case.id })).await)?;
        }
    } else if cx.may(Function::RecordList) {
        let request = json!({ "parent": case.id, "page_size": FOLLOW_UPS });
        values["follow_ups"] = optional(cx.call(rpc::cases::LIST, request).await)?;
    }
    if [form.get("step"), form.get("party")].contains(&"conclude") {
        values["classes"] = crate::screens::lane::classes::options(cx);
        values["dispositions"] = cx.call(rpc::reference::GET, json!({ "table": "dispositions" })).await?;
    }
    Ok(values)
}

/// Lookouts by ID, with their images: first the one that the user chose, then the undecided ones.
async fn lookouts(cx: &Cx, matches: &[Value]) -> Result<Value, Error> {
    let mut readable: Vec<_> = matches.iter().filter(|it| it["restricted"] != true).collect();
    readable.sort_by_key(|it| (it["lookout"] != cx.form().get("lookout"), it["verdict"] != "undecided"));
    let mut all = json!({});
    for found in readable.into_iter().take(COMPARED) {
        let id = text(&found["lookout"]);
        all[id] = optional(cx.call(rpc::lookouts::GET, json!({ "id": id })).await)?;
        if all[id]["state"] == "active" {
            all[id]["gallery"] = optional(cx.call(rpc::images::LIST, json!({ "record": id })).await)?;
        }
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_that_needs_a_passkey_does_not_stop_the_page() {
        assert!(optional(Err(Error::Passkey)).is_ok_and(|part| part["error"].is_object()));
        assert!(optional(Err(Error::Locked)).is_err());
    }
}
