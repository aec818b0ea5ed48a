//! Records the officer's decision about the party that was checked.

use std::time::Duration;

use axum::http::StatusCode;
use client::rpc::primary;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::party::Party;
use super::{classes, template};
use crate::screens::search::dates;
use crate::web::{Cx, Error, Form, Reply};

pub const SEALED_AS: &str = "encounter";
/// Long enough for a change of leader. A port that is offline but not an island would use the call's whole deadline.
const WAIT: Duration = Duration::from_secs(6);

/// What was checked. The form carries it sealed, so a decision is about exactly these travellers and this advice.
#[derive(Serialize, Deserialize)]
pub struct Encounter {
    pub id: String,
    pub lane: String,
    pub direction: String,
    pub mode: String,
    pub party: Party,
    /// In the order of the party's travellers.
    pub advised: Vec<Advised>,
    pub referral: String,
    pub offline: bool,
}

#[derive(Serialize, Deserialize)]
pub struct Advised {
    pub name: String,
    /// Whether the traveller can be admitted without a reason.
    pub clear: bool,
}

pub async fn decide(cx: Cx) -> Reply {
    let (template, sealed) = (template(&cx, "lane/outcome.html"), cx.form().get("encounter"));
    let encounter: Encounter = cx.unseal(SEALED_AS, sealed)?;
    match record(&cx, &encounter).await {
        Ok((decided, recorded)) => {
            cx.page(template, json!({ "encounter": encounter, "decided": decided, "recorded": recorded }))
        }
        Err(error) => {
            // With the same request id, another attempt cannot record the party twice.
            let values = json!({ "encounter": encounter, "sealed": sealed, "request_id": cx.form().get("request_id") });
            cx.page_with_error(template, classes::offer(&cx, values), error)
        }
    }
}

async fn record(cx: &Cx, encounter: &Encounter) -> Result<(Vec<Value>, Value), Error> {
    let Encounter { id, lane, direction, mode, party, advised, .. } = encounter;
    let decided = (0..advised.len()).map(|place| disposition(cx.form(), encounter, place));
    let decided = decided.collect::<Result<Vec<_>, _>>()?;
    let request = json!({
        "encounter": id, "lane": lane, "direction": direction, "mode": mode,
        "travellers": decided, "plate": party.plate, "conveyance": party.conveyance,
    });
    let late = |_| Error::Http(StatusCode::SERVICE_UNAVAILABLE, "The cluster did not answer in time.".into());
    let recorded = tokio::time::timeout(WAIT, send(cx, request)).await.map_err(late)??;
    Ok((decided, recorded))
}

/// Records a decision. The node asks for what it lacks, unless it is of an earlier release.
pub async fn send(cx: &Cx, request: Value) -> Result<Value, Error> {
    match cx.call(primary::DECIDE, request.clone()).await {
        Err(Error::Api(error)) if error.is_unknown_call() => {
            cx.reuse_request_id();
            cx.call(primary::DISPOSE, request).await
        }
        answer => answer,
    }
}

/// A typed date as the API takes it. The node judges any other text, such as `D/S`.
pub fn admit_until(field: &str, text: &str) -> Result<String, Error> {
    Ok(dates::read_field(field, text)?.unwrap_or_else(|| text.into()))
}

fn disposition(form: &Form, encounter: &Encounter, place: usize) -> Result<Value, Error> {
    let [own, class, until] = ["decision", "class", "until"].map(|field| form.get(&format!("{field}-{place}")));
    let (disposition, class, referral) = match if own.is_empty() { form.get("decision") } else { own } {
        "admit" if encounter.direction == "outbound" => ("departed", "", ""),
        "admit" => ("admitted", class, ""),
        "refer" => ("referred", "", form.get("referral")),
        "refuse" => ("refused", "", ""),
        "withdraw" => ("withdrawn", "", ""),
        _ => return Err(Error::invalid("decision", "must be admit, refer, refuse or withdraw")),
    };
    let until = if disposition == "admitted" { until } else { "" };
    let until = admit_until(&format!("travellers[{place}].admit_until"), until)?;
    Ok(json!({
        "traveller": encounter.party.travellers.get(place), "disposition": disposition,
        "class_of_admission": class, "referral": referral, "comment": form.get("comment"),
        "admit_until": until,
    }))
}
