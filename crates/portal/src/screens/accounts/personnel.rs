//! The steps on an account that add to its personnel file.

use serde_json::{Value, json};

use crate::web::{Cx, Error};

/// The `PersonnelFact` of the posted step, if it is one of these.
pub fn fact_of(cx: &Cx) -> Result<Option<Value>, Error> {
    let form = cx.form();
    let extension = || json!({ "datasets": form.all("datasets"), "role": form.get("role") });
    Ok(Some(match cx.param("step") {
        "justify" => json!({ "justification": form.get("justification") }),
        "position" => json!({ "position": form.get("position") }),
        "exception" => json!({ "exception": { "authority": form.get("authority"), "until": form.get("until") } }),
        "end-exception" => json!({ "end_exception": {} }),
        "test" => json!({ "test": {
            "course": form.get("course"), "taken": form.get("taken"), "score": form.number("score")?,
            "passed": form.get("result") == "passed",
        } }),
        "extend" => json!({ "propose_extension": extension() }),
        "confirm-extension" => json!({ "confirm_extension": extension() }),
        "remove-datasets" => json!({ "remove_datasets": { "datasets": form.all("datasets") } }),
        _ => return Ok(None),
    }))
}
