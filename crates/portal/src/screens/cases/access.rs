//! The tab on which an officer reviews the records gathered for an access request.

use std::collections::BTreeMap;

use client::rpc;
use serde_json::{Value, json};

use super::step::{can_reload, offer_retry};
use super::{Case, after_upgrade};
use crate::screens::records::{items, text};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "cases/access.html";

async fn load(cx: &Cx, case: &Case) -> Result<Value, Error> {
    let mut values = case.frame(cx, 0).await?;
    if values["case"]["details"]["redress"]["request"] != "access" {
        return Err(Error::not_found());
    }
    let page = cx.form().get("page");
    let request = json!({ "id": case.id, "page_token": page });
    let gathered = cx.call(rpc::access_requests::GATHER, request).await.map_err(after_upgrade)?;
    values["identities"] = undecided_identities(items(&gathered["records"]));
    values["gathered"] = gathered;
    values["page"] = json!(page);
    Ok(values)
}

/// The undecided records by whom they name, so that one decision covers an identity. The requester's own comes first.
fn undecided_identities(records: &[Value]) -> Value {
    let mut groups = BTreeMap::<(bool, String), Vec<&Value>>::new();
    for record in records.iter().filter(|it| it["decision"] == "") {
        let is_doubtful = record["certain"] != true;
        let identity = if is_doubtful { record["person"].to_string() } else { String::new() };
        groups.entry((is_doubtful, identity)).or_default().push(record);
    }
    let described = groups.into_values().map(|group| {
        let keys = Vec::from_iter(group.iter().map(|it| text(&it["key"])));
        let first = group[0];
        json!({ "person": first["person"], "certain": first["certain"], "count": keys.len(), "keys": keys.join(" ") })
    });
    described.collect()
}

pub async fn show(cx: Cx) -> Reply {
    let mut values = load(&cx, &Case::of(&cx)?).await?;
    // A link cannot fill in the form.
    values["form"] = json!({});
    values["form_lists"] = json!({});
    cx.page(PAGE, values)
}

pub async fn submit(cx: Cx) -> Reply {
    let (case, form) = (Case::of(&cx)?, cx.form());
    let (decision, version) = (form.get("decision"), form.number("version")?);
    let keys = Vec::from_iter(form.all("records").into_iter().flat_map(str::split_whitespace));
    let request = json!({
        "id": case.id, "expected_version": version, "records": keys, "decision": decision,
        "exemption": form.get("exemption"), "reason": form.get("reason"),
    });
    let error = match cx.call(rpc::access_requests::REVIEW, request).await {
        Ok(_) => {
            let page: String = form_urlencoded::byte_serialize(form.get("page").as_bytes()).collect();
            return cx.done(&format!("{}/records?page={page}", case.url()), "The decision was recorded.");
        }
        Err(error) => error,
    };
    if can_reload(&error)
        && let Ok(values) = load(&cx, &case).await
    {
        return cx.page_with_error(PAGE, values, error);
    }
    offer_retry(&cx, &case, error)
}
