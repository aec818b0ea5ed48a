//! Checks a party with one call, and renders the verdict.

use client::rpc::primary;
use serde_json::{Value, json};

use super::decide::{Advised, Encounter, SEALED_AS};
use super::party::{self, Party, Traveller};
use super::{compare, faces, roster, scans, template};
use crate::web::{Cx, Error, Reply};

pub async fn check(cx: Cx) -> Reply {
    let (template, lines) = (template(&cx, "lane/result.html"), party::lines(cx.form()));
    let party = match Party::parse(&lines) {
        Ok(party) => party,
        Err(error) => return cx.page_with_error(template, json!({ "lines": lines }), error),
    };
    let roster = roster::of(&party, cx.form(), cx.now());
    match inspect(&cx, party).await {
        Ok(mut values) => {
            (values["lines"], values["roster"]) = (json!(lines), roster);
            cx.page(template, super::classes::offer(&cx, values))
        }
        Err(error) => cx.page_with_error(template, json!({ "lines": lines, "roster": roster }), error),
    }
}

async fn inspect(cx: &Cx, mut party: Party) -> Result<Value, Error> {
    party.validate()?;
    // Checked without them, the holder of a forged chip would get a GO.
    if let Some(place) = party.travellers.iter().position(|it| scans::are_lost(cx.form(), it)) {
        let number = place + 1;
        let text = format!("The chip or seal files of traveller {number} are no longer here. Add them again.");
        return Err(Error::invalid("party", text));
    }
    let [lane, direction, mode] = ["lane", "direction", "mode"].map(|field| cx.form().get(field).to_owned());
    let device = if party.travellers.iter().all(|it| it.mrz.is_empty()) { "keyboard" } else { "reader" };
    let request = json!({
        "lane": lane, "direction": direction, "mode": mode, "device": device,
        "travellers": party.travellers, "plate": party.plate, "conveyance": party.conveyance,
    });
    let (scans, notes) = scans::of(cx.form(), &party);
    let mut answer = send(cx, request, scans).await?;
    // The node has screened a typed traveller by the chip's zone too, and needs it with the decision.
    for (place, traveller) in party.travellers.iter_mut().enumerate().filter(|(_, it)| it.mrz.is_empty()) {
        traveller.mrz = text(&answer["travellers"][place]["chip"]["mrz"]).into();
    }
    compare::mark_differences(&mut answer);
    if answer["verdict"].is_null() {
        answer["verdict"] = verdict_of_old_node(&answer);
    }
    let advised = party.travellers.iter().enumerate().map(|(place, it)| advised(it, place, &answer)).collect();
    let (id, referral) = (text(&answer["encounter"]).into(), text(&answer["referral"]).into());
    let offline = answer["as_of"]["mode"] == "island";
    let encounter = Encounter { id, lane, direction, mode, party, advised, referral, offline };
    let partners = super::partners::panel(cx, &answer, &encounter)?;
    let sealed = cx.seal(SEALED_AS, &encounter)?;
    let faces = faces::offer(cx, &answer, &encounter)?;
    Ok(json!({
        "answer": answer, "sealed": sealed, "covered": encounter.covered(), "encounter": encounter,
        "partners": partners, "faces": faces, "file_notes": notes,
    }))
}

async fn send(cx: &Cx, inspection: Value, scans: Vec<Value>) -> Result<Value, Error> {
    if scans.is_empty() {
        return cx.call(primary::INSPECT, inspection).await;
    }
    match cx.call(primary::EXAMINE, json!({ "inspection": inspection, "scans": scans })).await {
        Err(Error::Api(error)) if error.is_unknown_call() => Err(Error::invalid(
            "party",
            "This node is too old to check chips, seals and visas. Remove them to check the printed page alone.",
        )),
        answer => answer,
    }
}

/// During a rolling upgrade a node may answer without a verdict. Its advice leaves out partners.
fn verdict_of_old_node(answer: &Value) -> Value {
    let lacks_partners = !answer["as_of"]["partners"]["names"][0].is_null() && answer["advice"] != "refer";
    let state = if lacks_partners { "ask-again" } else { text(&answer["advice"]) };
    json!({
        "advice": state, "state": state, "reason": answer["reason"], "referral": answer["referral"], "safety": answer["safety"],
    })
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn advised(traveller: &Traveller, place: usize, answer: &Value) -> Advised {
    let own = &answer["travellers"][place];
    let scanned = own["document_checks"].as_array().into_iter().flatten().find(|check| check["field"] == "name");
    let names = [&*traveller.name, scanned.map_or("", |check| text(&check["value"])), &traveller.document];
    Advised {
        name: names.into_iter().find(|name| !name.is_empty()).unwrap_or("Unreadable document").into(),
        clear: own["verdict"]["advice"] == "go" || answer["verdict"]["advice"] == "go",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_go_of_a_node_without_verdicts_counts_only_without_partners() {
        let state = |advice: &str, partners: &[&str]| {
            verdict_of_old_node(&json!({ "advice": advice, "as_of": { "partners": { "names": partners } } }))["state"]
                .take()
        };
        assert_eq!([state("go", &[]), state("go", &["ncic"]), state("refer", &["ncic"])], ["go", "ask-again", "refer"]);
    }
}
