//! The encounters of a lookout: whom it hit, and what followed.

use client::rpc::lookout_checks;
use client::v1;
use model::records::case::MatchVerdict;
use serde_json::{Value, json};

use super::record::Kind;
use super::{Record, page};
use crate::web::{Cx, Reply};

const PAGE: &str = "records/encounters.html";
const ROWS: u32 = 25;

pub async fn show(cx: Cx) -> Reply {
    let record = Record::of_kind(&cx, Kind::Lookout)?;
    let mut values = page::frame(&cx, &record).await?;
    let page_token = cx.form().get("page").into();
    let request = v1::LookoutEncountersRequest { id: record.id, page_size: ROWS, page_token };
    let found = match cx.send(lookout_checks::ENCOUNTERS, request).await {
        Ok(found) => found,
        Err(error) => return cx.page_with_error(PAGE, values, page::unless_outdated(error)),
    };
    values["counts"] = counts(&found.encounters);
    values["found"] = json!(found);
    cx.page(PAGE, values)
}

fn counts(encounters: &[v1::LookoutEncounter]) -> Value {
    let mut cases = Vec::from_iter(encounters.iter().flat_map(|it| &it.cases));
    // A traveller and their vehicle share their cases.
    cases.sort_by(|one, other| one.id.cmp(&other.id));
    cases.dedup();
    let with = |test: fn(&v1::LookoutEncounterCase) -> bool| cases.iter().filter(|it| test(it)).count();
    let on_manifests = encounters.iter().filter(|it| it.kind == "manifest").count();
    json!({
        "at_ports": encounters.len() - on_manifests, "on_manifests": on_manifests,
        "confirmed": with(|it| it.verdict == MatchVerdict::Confirmed.code()),
        "rejected": with(|it| it.verdict == MatchVerdict::Rejected.code()),
        "arrests": with(|it| it.arrest), "seizures": with(|it| it.kind == "seizure"),
        "is_limited": with(|it| it.result_only) > 0,
    })
}
