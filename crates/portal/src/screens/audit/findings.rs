//! Signs of misuse, which nodes compute from the log with the built-in rules.

use client::rpc::audit;
use model::audit::event::EventKind;
use serde_json::{Value, json};

use super::kinds::Deed;
use super::terms::is_id;
use crate::screens::accounts::input::{codes, text};
use crate::screens::search::dates;
use crate::web::{Cx, Reply};

const TEMPLATE: &str = "audit/findings.html";
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

pub async fn show(cx: Cx) -> Reply {
    let form = cx.form();
    let since = match form.get("since") {
        "" => cx.local_time().day(&cx.now().before(DAY_MS).rfc3339()),
        since => since.into(),
    };
    let filters =
        json!({ "since": since, "until": form.get("until"), "user": form.get("user"), "only": form.get("only") });
    let mut request = filters.clone();
    request["only"] = codes(form.get("only")).into();
    request["page_token"] = form.get("after").into();
    for field in ["since", "until"] {
        match dates::read_with_time(field, text(&filters[field])) {
            Ok(time) => request[field] = time.into(),
            Err(error) => return cx.page_with_error(TEMPLATE, json!({ "form": filters }), error),
        }
    }
    match cx.call(audit::FINDINGS, request).await {
        Ok(mut page) => {
            page["findings"].as_array_mut().into_iter().flatten().for_each(put_in_words);
            cx.page(TEMPLATE, json!({ "page": page, "form": filters }))
        }
        Err(error) => cx.page_with_error(TEMPLATE, json!({ "form": filters }), error),
    }
}

/// Adds what was done in a finding's event, and moves a record's ID from its reason to a field for a link.
pub(super) fn put_in_words(finding: &mut Value) {
    let deed = EventKind::from_code(text(&finding["kind"])).map(|kind| Deed::of(kind).text(true));
    finding["deed"] = deed.into();
    let why = text(&finding["why"]).to_owned();
    let id = why.split_once(" to record ").and_then(|(_, rest)| rest.split(',').next()).filter(|id| is_id(id));
    if let Some(id) = id {
        finding["record"] = id.into();
        finding["why"] = why.replace(&format!("record {id}"), "the same record").into();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finding_links_to_its_record_instead_of_quoting_the_id() {
        let id = "57f7b28b".repeat(4);
        let why = format!("returned 10 times within 7 days to record {id}, which another user made");
        let mut finding = json!({ "kind": "record-view", "why": why });
        put_in_words(&mut finding);
        assert_eq!(finding["why"], "returned 10 times within 7 days to the same record, which another user made");
        assert_eq!([text(&finding["record"]), text(&finding["deed"])], [id.as_str(), "viewed a record"]);
    }
}
