//! Checks a party with one call, and renders the verdict.

use client::faces::is_chip_doubted;
use client::rpc::primary;
use client::v1;
use model::screening::primary::Advice;
use serde::Serialize;

use super::admission::Admission;
use super::decide::{Advised, Encounter, SEALED_AS};
use super::party::{self, Party, Traveller};
use super::{compare, faces, partners, roster, scans, template};
use crate::screens::partners::Panel;
use crate::web::{Cx, Error, Form, Reply};

#[derive(Serialize)]
struct View {
    lines: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    roster: Option<roster::Roster>,
    /// If this is absent, the page says NOT CHECKED.
    #[serde(flatten)]
    checked: Option<Checked>,
}

#[derive(Serialize)]
struct Checked {
    answer: compare::MarkedAnswer,
    sealed: String,
    encounter: Encounter,
    partners: Option<Panel>,
    faces: Vec<Option<faces::Offer>>,
    file_notes: Vec<Vec<String>>,
    admission: Admission,
}

pub async fn check(cx: Cx) -> Reply {
    let (template, lines) = (template(&cx, "lane/result.html"), party::lines(cx.form()));
    let party = match Party::parse(&lines) {
        Ok(party) => party,
        Err(error) => return cx.page_with_error(template, View { lines, roster: None, checked: None }, error),
    };
    let roster = Some(roster::of(&party, cx.form(), cx.now()));
    let checked = inspect(&cx, party).await;
    if let Some(monitor) = &cx.portal.monitor {
        monitor.checked(checked.as_ref().err().map(Error::status));
    }
    match checked {
        Ok(checked) => cx.page(template, View { lines, roster, checked: Some(checked) }),
        Err(error) => cx.page_with_error(template, View { lines, roster, checked: None }, error),
    }
}

async fn inspect(cx: &Cx, mut party: Party) -> Result<Checked, Error> {
    party.validate()?;
    // Refuse the check if chip or seal files were lost: without them, the holder of a forged chip would get a GO.
    if let Some(index) = party.travellers.iter().position(|it| scans::are_lost(cx.form(), it)) {
        let number = index + 1;
        let text = format!("The chip or seal files of traveller {number} are no longer here. Add them again.");
        return Err(Error::invalid("party", text));
    }
    let [lane, direction, mode] = ["lane", "direction", "mode"].map(|field| cx.form().get(field).to_owned());
    let device = if party.travellers.iter().all(|it| it.mrz.is_empty()) { "keyboard" } else { "reader" };
    let request = v1::InspectRequest {
        lane: lane.clone(),
        direction: direction.clone(),
        mode: mode.clone(),
        device: device.into(),
        travellers: party.travellers.iter().map(Traveller::to_message).collect(),
        plate: party.plate.clone(),
        conveyance: party.conveyance.clone(),
        ..Default::default()
    };
    let (scans, file_notes) = scans::of(cx.form(), &party);
    let mut answer = send(cx, request, scans).await?;
    // For a typed traveller, the node has also screened the machine readable zone in the chip. Keep that zone, because
    // the decision must be sent with it.
    for (traveller, traveller_answer) in party.travellers.iter_mut().zip(&answer.travellers) {
        if let Some(chip) = traveller_answer.chip.as_ref().filter(|_| traveller.mrz.is_empty()) {
            traveller.mrz.clone_from(&chip.mrz);
        }
    }
    if answer.verdict.is_none() {
        answer.verdict = Some(verdict_of_old_node(&answer));
    }
    let advised =
        party.travellers.iter().enumerate().map(|(index, it)| advised(cx.form(), it, index, &answer)).collect();
    let (id, referral) = (answer.encounter.clone(), answer.referral.clone());
    let offline = answer.as_of.as_ref().is_some_and(|it| it.mode == proto::metadata::ISLAND);
    let encounter = Encounter { id, lane, direction, mode, party, advised, referral, offline };
    Ok(Checked {
        partners: partners::panel(cx, &answer, &encounter)?,
        sealed: cx.seal(SEALED_AS, &encounter)?,
        faces: faces::offer(cx, &answer, &encounter)?,
        admission: Admission::of(cx, &encounter.party, Some(&answer)),
        answer: compare::mark_differences(answer),
        encounter,
        file_notes,
    })
}

async fn send(
    cx: &Cx,
    inspection: v1::InspectRequest,
    scans: Vec<v1::DocumentScan>,
) -> Result<v1::InspectResponse, Error> {
    if scans.is_empty() {
        return cx.send(primary::INSPECT, inspection).await;
    }
    match cx.send(primary::EXAMINE, v1::ExamineRequest { inspection: Some(inspection), scans }).await {
        Err(Error::Api(error)) if error.is_unknown_call() => Err(Error::invalid(
            "party",
            "This node is too old to check chips, seals and visas. Remove them to check the printed page alone.",
        )),
        answer => answer,
    }
}

/// Builds a verdict from the advice of an older node, which sends no verdict during a rolling upgrade. That advice
/// ignores partners' answers, so if there are partners, anything but `refer` becomes `ask-again`.
fn verdict_of_old_node(answer: &v1::InspectResponse) -> v1::Verdict {
    let lacks_partners = partners::coverage(answer).is_some() && answer.advice != Advice::Refer.code();
    let state = if lacks_partners { Advice::AskAgain.code() } else { answer.advice.as_str() };
    let (reason, referral, safety) = (answer.reason.clone(), answer.referral.clone(), answer.safety.clone());
    v1::Verdict { advice: state.into(), state: state.into(), reason, referral, safety, ..Default::default() }
}

/// A verdict that is missing, or whose advice is unknown, is no GO.
pub fn is_go(verdict: Option<&v1::Verdict>) -> bool {
    verdict.is_some_and(|it| it.advice == Advice::Go.code())
}

fn advised(form: &Form, traveller: &Traveller, index: usize, answer: &v1::InspectResponse) -> Advised {
    let result = answer.travellers.get(index);
    let scanned = result.and_then(|it| it.document_checks.iter().find(|check| check.field == "name"));
    let names = [&*traveller.name, scanned.map_or("", |check| check.value.as_str()), &traveller.document];
    let is_doubted = scans::face(form, &traveller.files).is_some() && result.is_some_and(is_chip_doubted);
    Advised {
        name: names.into_iter().find(|name| !name.is_empty()).unwrap_or("Unreadable document").into(),
        clear: is_go(result.and_then(|it| it.verdict.as_ref())) || is_go(answer.verdict.as_ref()),
        doubted_chip: is_doubted.then(|| traveller.files.clone()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_go_of_a_node_without_verdicts_counts_only_without_partners() {
        let state = |advice: &str, partners: &[&str]| {
            let answer = json!({ "advice": advice, "as_of": { "partners": { "names": partners } } });
            verdict_of_old_node(&serde_json::from_value(answer).expect("an answer")).state
        };
        assert_eq!([state("go", &[]), state("go", &["ncic"]), state("refer", &["ncic"])], ["go", "ask-again", "refer"]);
    }

    #[test]
    fn an_empty_or_unknown_answer_clears_nobody() {
        for advice in ["", "new-advice"] {
            let mut answer = v1::InspectResponse { advice: advice.into(), ..Default::default() };
            assert!(!advised(&Form::default(), &Traveller::default(), 0, &answer).clear);
            answer.verdict = Some(verdict_of_old_node(&answer));
            assert!(!advised(&Form::default(), &Traveller::default(), 0, &answer).clear);
        }
    }
}
