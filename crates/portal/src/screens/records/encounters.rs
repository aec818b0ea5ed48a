//! The encounters of a lookout: whom it hit, and what followed.

use client::rpc::lookout_checks;
use serde_json::{Value, json};

use super::record::Kind;
use super::{Record, items, page};
use crate::web::{Cx, Reply};

const PAGE: &str = "records/encounters.html";
const ROWS: u32 = 25;

pub async fn show(cx: Cx) -> Reply {
    let record = Record::of_kind(&cx, Kind::Lookout)?;
    let mut values = page::frame(&cx, &record).await?;
    let request = json!({ "id": record.id, "page_size": ROWS, "page_token": cx.form().get("page") });
    let found = match cx.call(lookout_checks::ENCOUNTERS, request).await {
        Ok(found) => found,
        Err(error) => return cx.page_with_error(PAGE, values, page::unless_outdated(error)),
    };
    values["counts"] = counts(items(&found["encounters"]));
    values["found"] = found;
    cx.page(PAGE, values)
}

fn counts(encounters: &[Value]) -> Value {
    let mut cases = Vec::from_iter(encounters.iter().flat_map(|it| items(&it["cases"])));
    // A traveller and their vehicle share their cases.
    cases.sort_by_key(|it| it["id"].to_string());
    cases.dedup();
    let with = |field: &str, value: Value| cases.iter().filter(|it| it[field] == value).count();
    let on_manifests = encounters.iter().filter(|it| it["kind"] == "manifest").count();
    json!({
        "at_ports": encounters.len() - on_manifests, "on_manifests": on_manifests,
        "confirmed": with("verdict", json!("confirmed")), "rejected": with("verdict", json!("rejected")),
        "arrests": with("arrest", json!(true)), "seizures": with("kind", json!("seizure")),
        "is_limited": with("result_only", json!(true)) > 0,
    })
}
