//! The page of a case, with the records around it.

use std::collections::BTreeMap;

use client::{rpc, v1};
use model::access::function::Function;
use model::records::case::MatchVerdict;
use model::records::kind::RecordKind;
use model::records::record::RecordState;
use serde::Serialize;
use serde_json::Value;

use super::{Case, Frame, details, findings, party};
use crate::screens::lane::agreement::{self, Agreement};
use crate::screens::lane::classes;
use crate::screens::search;
use crate::web::{Cx, Error, ErrorView, Inputs, Reply};

pub const PAGE: &str = "cases/case.html";
/// How many matching lookouts the page reads automatically for comparison. Each counts towards the user's daily quota.
const COMPARED: usize = 3;
const FOLLOW_UPS: u32 = 20;

/// A part that a page can do without: its failure is shown in its place.
#[derive(Serialize)]
pub struct Part<T> {
    #[serde(flatten)]
    content: Option<T>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<ErrorView>,
}

impl<T> Part<T> {
    pub fn of(answer: Result<T, Error>) -> Result<Self, Error> {
        match answer {
            Err(error @ (Error::Api(_) | Error::Http(..) | Error::StepUp | Error::Passkey)) => {
                Ok(Self { content: None, error: Some(error.view()) })
            }
            other => Ok(Self { content: Some(other?), error: None }),
        }
    }
}

#[derive(Default, Serialize)]
pub struct View {
    #[serde(flatten)]
    frame: Frame,
    #[serde(flatten)]
    pub inputs: Inputs,
    chosen: BTreeMap<&'static str, String>,
    party_steps: BTreeMap<&'static str, party::OpenStep>,
    lookouts: BTreeMap<String, Compared>,
    #[serde(skip_serializing_if = "Option::is_none")]
    gallery: Option<Part<v1::ListImagesResponse>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stops: Option<Part<v1::StopsResponse>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    follow_ups: Option<Part<v1::ListCasesResponse>>,
    lane_findings: Vec<findings::Finding>,
    /// The photographs of the referring crossing.
    #[serde(skip_serializing_if = "Option::is_none")]
    lane_gallery: Option<Part<v1::ListImagesResponse>>,
    lacks_chip_photograph: bool,
    classes: Vec<(String, String)>,
    #[serde(skip_serializing_if = "Option::is_none")]
    dispositions: Option<v1::ReferenceTable>,
    /// This and the following fields hold the user's input after a step that was not applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub typed: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub draft: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base: Option<Base>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub results: Option<Part<search::Results>>,
}

/// The state of the case when the user opened the form.
#[derive(Serialize)]
pub struct Base {
    pub version: u64,
    /// The length of the log.
    pub entries: String,
}

#[derive(Serialize)]
struct Compared {
    #[serde(flatten)]
    record: Part<v1::LookoutRecord>,
    #[serde(skip_serializing_if = "Option::is_none")]
    gallery: Option<Part<v1::ListImagesResponse>>,
    agreement: Option<Agreement>,
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx, &Case::of(&cx)?, cx.form().number("version")?).await?)
}

pub async fn load(cx: &Cx, case: &Case, version: u64) -> Result<View, Error> {
    let (mut view, form) = (View { frame: case.load(cx, version).await?, ..View::default() }, cx.form());
    if version != 0 || view.frame.case.result_only {
        return Ok(view);
    }
    view.chosen = ["step", "lookout", "item", "party"].map(|field| (field, form.get(field).to_owned())).into();
    view.party_steps = view.frame.case.party.as_ref().map(party::open_steps).unwrap_or_default();
    if cx.may(Function::RecordView) {
        view.lookouts = lookouts(cx, &view.frame.case).await?;
        if view.frame.has_images {
            view.gallery = Some(gallery(cx, &case.id).await?);
        }
    }
    if let Some(v1::case_details::Of::Secondary(inspection)) = details(&view.frame.case) {
        view.lane_findings = findings::of(inspection);
        if !view.lane_findings.is_empty() && !inspection.crossing.is_empty() && cx.may(Function::QueryHistory) {
            let listed = gallery(cx, &inspection.crossing).await?;
            view.lacks_chip_photograph = listed
                .content
                .as_ref()
                .is_some_and(|it| findings::lack_chip_photograph(&view.lane_findings, &it.images));
            view.lane_gallery = Some(listed);
        }
    }
    if view.frame.case.kind == RecordKind::Redress.code() {
        if cx.may(Function::QueryHistory) {
            let request = v1::GetCaseRequest { id: case.id.clone(), version: 0 };
            view.stops = Some(Part::of(cx.send(rpc::redress::STOPS, request).await)?);
        }
    } else if cx.may(Function::RecordList) {
        let request = v1::ListCasesRequest { parent: case.id.clone(), page_size: FOLLOW_UPS, ..Default::default() };
        view.follow_ups = Some(Part::of(cx.send(rpc::cases::LIST, request).await)?);
    }
    if [form.get("step"), form.get("party")].contains(&"conclude") {
        view.classes = classes::options(cx);
        let request = v1::GetTableRequest { table: "dispositions".into(), ..Default::default() };
        view.dispositions = Some(cx.send(rpc::reference::GET, request).await?);
    }
    Ok(view)
}

async fn gallery(cx: &Cx, id: &str) -> Result<Part<v1::ListImagesResponse>, Error> {
    Part::of(cx.send(rpc::images::LIST, v1::ListImagesRequest { record: id.into() }).await)
}

/// Lookouts by ID, with their images: first the one that the user chose, then the undecided ones.
async fn lookouts(cx: &Cx, case: &v1::CaseRecord) -> Result<BTreeMap<String, Compared>, Error> {
    let mut readable: Vec<_> = case.matches.iter().filter(|it| !it.restricted).collect();
    readable.sort_by_key(|it| (it.lookout != cx.form().get("lookout"), it.verdict != MatchVerdict::Undecided.code()));
    let (mut all, mut active) = (BTreeMap::new(), Vec::new());
    for found in readable.into_iter().take(COMPARED) {
        let id = &found.lookout;
        let record = Part::of(cx.send(rpc::lookouts::GET, v1::GetLookoutRequest { id: id.clone(), version: 0 }).await)?;
        let mut compared = Compared { record, gallery: None, agreement: None };
        if compared.record.content.as_ref().is_some_and(|it| it.state == RecordState::Active.code()) {
            compared.gallery = Some(gallery(cx, id).await?);
            active.push(id.clone());
        }
        all.insert(id.clone(), compared);
    }
    for (id, agreement) in agreement::with_lookouts(cx, case, &active).await {
        all.entry(id).and_modify(|it| it.agreement = Some(agreement));
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_that_needs_a_passkey_does_not_stop_the_page() {
        assert!(Part::<()>::of(Err(Error::Passkey)).is_ok_and(|part| part.error.is_some_and(|it| it.status == 401)));
        assert!(Part::<()>::of(Err(Error::Locked)).is_err());
    }
}
