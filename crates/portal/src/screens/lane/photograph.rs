//! A lookout's newest image, loaded after the verdict.

use client::rpc::images;
use serde_json::{Value, json};

use crate::web::{Cx, Error, Reply};

pub async fn photograph(cx: Cx) -> Reply {
    let values = match newest(&cx).await {
        // Re-authenticating here would take the verdict off the screen.
        Err(Error::StepUp) => json!({ "needs_step_up": true }),
        Err(Error::Passkey) => json!({ "needs_passkey": true }),
        other => other?,
    };
    cx.page("lane/photograph.html", values)
}

async fn newest(cx: &Cx) -> Result<Value, Error> {
    let record = cx.param("id");
    let listed = cx.call(images::LIST, json!({ "record": record })).await?;
    let Some((newest, older)) = listed["images"].as_array().and_then(|all| all.split_last()) else {
        return Ok(json!({}));
    };
    let mut values = cx.call(images::GET, json!({ "record": record, "image": newest["id"] })).await?;
    values["older"] = older.len().into();
    Ok(values)
}
