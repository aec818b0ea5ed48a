//! Secondary inspection at an offline port: who is waiting, and the final decision.

use axum::http::StatusCode;
use client::rpc::primary;
use client::v1;
use model::access::function::Function;
use model::records::case::secondary::LANE;
use serde::Serialize;

use crate::web::{Cx, Error, Reply};

const PAGE: &str = "lane/referrals.html";
const SEALED_AS: &str = "referral";

#[derive(Serialize)]
struct View {
    #[serde(flatten)]
    page: v1::ReferralsResponse,
    referrals: Vec<Row>,
    classes: Vec<(String, String)>,
}

#[derive(Serialize)]
struct Row {
    #[serde(flatten)]
    referral: v1::OpenReferral,
    sealed: String,
}

async fn load(cx: &Cx) -> Result<View, Error> {
    let (mut page, mut referrals) = (cx.send(primary::REFERRALS, v1::ReferralsRequest {}).await?, Vec::new());
    for referral in std::mem::take(&mut page.referrals) {
        let sealed = cx.seal(SEALED_AS, &(&referral.crossing, &referral.traveller))?;
        referrals.push(Row { referral, sealed });
    }
    Ok(View { page, referrals, classes: super::classes::options(cx) })
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

pub async fn decide(cx: Cx) -> Reply {
    match record(&cx).await {
        Ok(message) => cx.done("/lane/referrals", message),
        Err(error) if error.interrupts() || !cx.may(Function::SecondaryInspect) => Err(error),
        Err(error) => cx.page_with_error(PAGE, load(&cx).await?, error),
    }
}

/// Returns the confirmation.
async fn record(cx: &Cx) -> Result<String, Error> {
    let form = cx.form();
    let (crossing, traveller): (v1::CrossingRecord, Option<v1::Traveller>) =
        cx.unseal(SEALED_AS, form.get("referral"))?;
    if form.get("comment").is_empty() {
        return Err(Error::invalid("comment", "give the reason for the decision"));
    }
    // Another officer may have decided since the page was loaded.
    let now = cx.send(primary::REFERRALS, v1::ReferralsRequest {}).await?;
    if !now.referrals.iter().filter_map(|it| it.crossing.as_ref()).any(|it| it.id == crossing.id) {
        return Err(Error::Http(
            StatusCode::CONFLICT,
            "This referral has already been decided. Nothing more was recorded.".into(),
        ));
    }
    let admit_until = super::decide::admit_until("admit_until", form.get("admit_until"))?;
    let [disposition, class_of_admission, comment] =
        ["disposition", "class_of_admission", "comment"].map(|field| form.get(field).to_owned());
    let travellers = vec![v1::Disposition {
        traveller,
        disposition,
        class_of_admission,
        comment,
        admit_until,
        ..Default::default()
    }];
    let v1::CrossingRecord { encounter, direction, mode, plate, conveyance, .. } = crossing;
    let lane = LANE.to_owned();
    let request =
        v1::DisposeRequest { encounter, lane, direction, mode, travellers, plate, conveyance, ..Default::default() };
    let answer = super::decide::send(cx, request).await?;
    let mut message = vec![match answer.pending {
        true => "The decision is stored at this port or in the audit log, and is delivered later.".to_string(),
        false => {
            "The crossing was recorded. The port is connected again, so conclude the inspection as usual.".to_string()
        }
    }];
    let case = answer.cases.first();
    message.extend(case.filter(|it| !it.number.is_empty()).map(|it| format!("I-94 {}.", it.number)));
    message.extend(case.filter(|it| !it.admit_until.is_empty()).map(|it| format!("Admit until {}.", it.admit_until)));
    message.extend(answer.warnings.iter().filter(|it| !it.text.is_empty()).map(|it| format!("Note: {}.", it.text)));
    Ok(message.join(" "))
}
