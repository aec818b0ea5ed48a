//! Ties an edit in the record editor to the redress case that it was made for.

use client::rpc;
use model::access::function::Function;
use serde_json::{Value, json};

use super::Case;
use crate::screens::records::{items, rename_field, require, text};
use crate::web::{Cx, Error, Reply};

pub struct Correction(Case);

impl Correction {
    /// None unless the editor was opened from a case.
    pub fn of(cx: &Cx) -> Result<Option<Self>, Error> {
        match cx.form().get("case") {
            "" => Ok(None),
            id => require(cx, Function::RedressCase).and_then(|()| Ok(Some(Self(Case::with_id(id)?)))),
        }
    }

    pub fn case_id(&self) -> &str {
        &self.0.id
    }

    /// Logs the `ChangeResponse` of the edit. The record is already saved, so a failure offers this part again.
    pub async fn finish(&self, cx: &Cx, saved: &Value) -> Reply {
        if saved["change"] == "unchanged" {
            return cx.done(&self.0.url(), "The record was not changed, so no correction was logged.");
        }
        let waits = if saved["change"] == "submitted" { " (waits for a supervisor's approval)" } else { "" };
        let what = cx.form().get("corrected");
        let what = if what.is_empty() { String::new() } else { format!("{what}{waits}") };
        let correction = json!({ "record": saved["id"], "version": saved["version"], "text": what });
        let mut values = json!({ "here": self.0.url(), "correction": correction, "warnings": saved["warnings"] });
        let logged = async {
            values["case"] = self.0.get(cx, 0).await?;
            log(cx, &values["case"], &correction).await
        };
        match logged.await {
            Ok(()) => self.0.saved(cx, saved, "The record was corrected, and the correction was logged in this case."),
            Err(error) => {
                let error = rename_field(error, |field| field.trim_start_matches("steps[0].").into());
                cx.page_with_error("cases/unlogged.html", values, error)
            }
        }
    }
}

/// Adds the correction to the log, unless the same form has done so before.
async fn log(cx: &Cx, case: &Value, correction: &Value) -> Result<(), Error> {
    let wording = format!("Version {}: {}", correction["version"], text(&correction["text"]));
    if !items(&case["log"]).iter().any(|it| it["record"] == correction["record"] && it["text"] == wording) {
        let steps = json!([{ "correction": correction }]);
        cx.call(rpc::redress::CHANGE, json!({ "id": case["id"], "expected_version": case["version"], "steps": steps }))
            .await?;
    }
    Ok(())
}
