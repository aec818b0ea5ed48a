//! Records the officer's decision about the party that was checked.

use std::time::Duration;

use axum::http::StatusCode;
use client::rpc::primary;
use client::v1;
use model::records::checkpoint::is_checkpoint;
use model::records::crossing::Direction;
use model::records::disposition::Disposition;
use serde::{Deserialize, Serialize};

use super::admission::Admission;
use super::party::{Party, Traveller};
use super::template;
use crate::screens::search::dates;
use crate::web::{Cx, Error, Form, Reply};

pub const SEALED_AS: &str = "encounter";
/// How long to wait for a decision to be recorded: long enough for a change of leader. Without this limit, a port that
/// is cut off but not operating offline would wait for the call's whole deadline.
const WAIT: Duration = Duration::from_secs(6);

/// What was checked. The form carries it encrypted, so a decision is about exactly these travellers and this advice.
#[derive(Clone, Serialize, Deserialize)]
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

#[derive(Clone, Serialize, Deserialize)]
pub struct Advised {
    pub name: String,
    /// Whether the traveller can be admitted without a reason.
    pub clear: bool,
    /// The ID of the traveller's files, if a referral should keep the photograph in their chip.
    #[serde(default)]
    pub doubted_chip: Option<String>,
}

#[derive(Serialize)]
struct Recorded {
    encounter: Encounter,
    decided: Vec<v1::Disposition>,
    recorded: v1::DisposeResponse,
}

#[derive(Serialize)]
struct Retry<'a> {
    encounter: Encounter,
    sealed: &'a str,
    /// With the same request id, another attempt cannot record the party twice.
    request_id: &'a str,
    admission: Admission,
}

pub async fn decide(cx: Cx) -> Reply {
    let (template, sealed) = (template(&cx, "lane/outcome.html"), cx.form().get("encounter"));
    let encounter: Encounter = cx.unseal(SEALED_AS, sealed)?;
    match record(&cx, &encounter).await {
        Ok((decided, recorded)) => cx.page(template, Recorded { encounter, decided, recorded }),
        Err(error) => {
            let (request_id, admission) = (cx.form().get("request_id"), Admission::of(&cx, &encounter.party, None));
            cx.page_with_error(template, Retry { encounter, sealed, request_id, admission }, error)
        }
    }
}

async fn record(cx: &Cx, encounter: &Encounter) -> Result<(Vec<v1::Disposition>, v1::DisposeResponse), Error> {
    let decided = (0..encounter.advised.len()).map(|index| disposition(cx.form(), encounter, index));
    let decided = decided.collect::<Result<Vec<_>, _>>()?;
    let Encounter { id, lane, direction, mode, party: Party { plate, conveyance, .. }, .. } = encounter.clone();
    let travellers = decided.clone();
    let request = v1::DisposeRequest {
        encounter: id,
        lane,
        direction,
        mode,
        travellers,
        plate,
        conveyance,
        ..Default::default()
    };
    let late = |_| Error::Http(StatusCode::SERVICE_UNAVAILABLE, "The cluster did not answer in time.".into());
    let recorded = tokio::time::timeout(WAIT, send(cx, request)).await.map_err(late)??;
    Ok((decided, recorded))
}

/// Records a decision with `Decide`, which refuses one that lacks a required class of admission or reason. A node of an
/// earlier release has only `Dispose`, which accepts it.
pub async fn send(cx: &Cx, request: v1::DisposeRequest) -> Result<v1::DisposeResponse, Error> {
    match cx.send(primary::DECIDE, request.clone()).await {
        Err(Error::Api(error)) if error.is_unknown_call() => {
            cx.reuse_request_id();
            cx.send(primary::DISPOSE, request).await
        }
        answer => answer,
    }
}

/// A typed date as the API takes it. The node judges any other text, such as `D/S`.
pub fn admit_until(field: &str, text: &str) -> Result<String, Error> {
    Ok(dates::read_field(field, text)?.unwrap_or_else(|| text.into()))
}

fn disposition(form: &Form, encounter: &Encounter, index: usize) -> Result<v1::Disposition, Error> {
    let [decision, class, until] = ["decision", "class", "until"].map(|field| form.get(&format!("{field}-{index}")));
    let (disposition, class, referral) = match if decision.is_empty() { form.get("decision") } else { decision } {
        "admit" if is_checkpoint(&encounter.lane) => (Disposition::CheckpointReleased, "", ""),
        "refuse" if is_checkpoint(&encounter.lane) => (Disposition::CheckpointHeld, "", ""),
        _ if is_checkpoint(&encounter.lane) => return Err(Error::invalid("decision", "must be to release or to hold")),
        "admit" if encounter.direction == Direction::Outbound.code() => (Disposition::Departed, "", ""),
        "admit" => (Disposition::Admitted, class, ""),
        "refer" => (Disposition::Referred, "", form.get("referral")),
        "refuse" => (Disposition::Refused, "", ""),
        "withdraw" => (Disposition::Withdrawn, "", ""),
        _ => return Err(Error::invalid("decision", "must be admit, refer, refuse or withdraw")),
    };
    let until = if disposition == Disposition::Admitted { until } else { "" };
    Ok(v1::Disposition {
        traveller: encounter.party.travellers.get(index).map(Traveller::to_message),
        disposition: disposition.to_string(),
        class_of_admission: class.into(),
        referral: referral.into(),
        comment: form.get("comment").into(),
        admit_until: admit_until(&format!("travellers[{index}].admit_until"), until)?,
    })
}
