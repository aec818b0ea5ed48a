//! The versions of a record, each with what it changed.

use serde_json::json;

use super::{Record, describe, items, page};
use crate::web::{Cx, Reply};

const PAGE_SIZE: u32 = 20;

pub async fn show(cx: Cx) -> Reply {
    let record = Record::of(&cx)?;
    let mut values = page::frame(&cx, &record).await?;
    let (versions, next_before) = record.history(&cx, cx.form().number("before")?, PAGE_SIZE + 1).await?;
    let all = items(&versions);
    // The oldest version of a full page is only compared with; the next page starts with it.
    let (shown, next) = match all {
        [.., last, _] if next_before != 0 => (all.len() - 1, last["version"].clone()),
        _ => (all.len(), json!(next_before)),
    };
    let versions = all.iter().take(shown).enumerate().map(|(at, version)| {
        json!({ "record": version, "changes": all.get(at + 1).map(|before| describe::changes(record.kind, before, version)) })
    });
    values["versions"] = versions.collect();
    values["next"] = next;
    cx.page("records/versions.html", values)
}
