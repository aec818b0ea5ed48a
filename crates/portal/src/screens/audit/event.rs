//! An event's page: what happened, what the user was shown, and the proof that it is in the log.

use client::rpc::audit;
use client::v1;
use serde::Serialize;
use serde_json::{Value, json};

use super::proof::{Outcome, Verifier};
use super::rebuilt::{inspection, name_in};
use super::summary::Summary;
use crate::screens::accounts::input::{Section, section};
use crate::web::labels::{label, lower_label, refusal_name};
use crate::web::{Cx, Error, Reply};

#[derive(Serialize)]
struct EventView {
    #[serde(flatten)]
    shown: v1::ShownResponse,
    inspection: Value,
    summary: Summary,
    involved: Vec<Involved>,
    proof: Section<Outcome>,
}

#[derive(Serialize)]
struct Involved {
    id: String,
    name: Option<String>,
    version: Option<u64>,
    what: String,
}

pub async fn show(cx: Cx) -> Reply {
    let request = v1::ShownRequest { receipt: cx.param("receipt").into(), ..Default::default() };
    let mut shown = cx.send(audit::SHOWN, request).await?;
    let inspection = inspection(&cx, &std::mem::take(&mut shown.inspection))?;
    let event = shown.event.clone().unwrap_or_default();
    let summary = Summary::of(&event, shown.screen.as_ref().is_some_and(|it| it.partial), &cx.local_time());
    let involved = involved(&event, &json!([shown.screen, inspection]));
    let proof = section(prove(&cx, &event).await)?;
    cx.page("audit/event.html", EventView { shown, inspection, summary, involved, proof })
}

/// The records that the event changed, showed or withheld. Only those in the rebuilt `answers` have a name.
fn involved(event: &v1::AuditEvent, answers: &Value) -> Vec<Involved> {
    let mut rows = Vec::new();
    let mut add = |id: &str, version: Option<u64>, what: String| {
        rows.push(Involved { id: id.into(), name: name_in(answers, id).map(String::from), version, what });
    };
    for change in &event.changes {
        add(&change.id, Some(change.version), label(&change.change));
    }
    for result in &event.results {
        let qualifiers = [
            (result.minimal, " in part"),
            (result.possible, " as a possible match"),
            (result.overridden, ", overridden"),
        ];
        let qualifiers =
            String::from_iter(qualifiers.into_iter().filter_map(|(applies, qualifier)| applies.then_some(qualifier)));
        add(&result.id, Some(result.version), format!("Shown{qualifiers}"));
    }
    for denied in &event.denied {
        let why = lower_label(&refusal_name(&denied.code));
        add(&denied.id, Some(denied.version), format!("Withheld from the user: {why}"));
    }
    for id in &event.records_shown {
        add(id, None, "Also shown".into());
    }
    rows
}

async fn prove(cx: &Cx, event: &v1::AuditEvent) -> Result<Outcome, Error> {
    let group = Some(event.group.as_str()).filter(|group| !group.is_empty()).unwrap_or("audit-0");
    let Some(verifier) = Verifier::of(cx, group)? else { return Ok(Outcome::NoPolicy) };
    let receipt = cx.param("receipt").to_lowercase();
    let request = v1::ProveRequest { group: group.into(), receipt: receipt.clone(), index: None };
    let answer = cx.client()?.prove_event(request).await?;
    Ok(verifier.event(&receipt, event, &answer))
}
