//! Checks a party with one call, and renders the verdict.

use client::rpc::primary;
use serde_json::{Value, json};

use super::decide::{Advised, Encounter, SEALED_AS};
use super::party::{self, Party, Traveller};
use super::{compare, template};
use crate::web::{Cx, Error, Reply};

pub async fn check(cx: Cx) -> Reply {
    let (template, lines) = (template(&cx, "lane/result.html"), party::lines(cx.form()));
    match inspect(&cx, &lines).await {
        Ok(values) => cx.page(template, values),
        Err(error) => cx.page_with_error(template, json!({ "lines": lines }), error),
    }
}

async fn inspect(cx: &Cx, lines: &str) -> Result<Value, Error> {
    let party = Party::read(lines)?;
    let [lane, direction, mode] = ["lane", "direction", "mode"].map(|field| cx.form().get(field).to_owned());
    let device = if party.travellers.iter().all(|it| it.mrz.is_empty()) { "keyboard" } else { "reader" };
    let request = json!({
        "lane": lane, "direction": direction, "mode": mode, "device": device,
        "travellers": party.travellers, "plate": party.plate, "conveyance": party.conveyance,
    });
    let mut answer = cx.call(primary::INSPECT, request).await?;
    compare::mark_differences(&mut answer);
    let advised = party.travellers.iter().enumerate().map(|(place, it)| advised(it, place, &answer)).collect();
    let (id, referral) = (text(&answer["encounter"]).into(), text(&answer["referral"]).into());
    let offline = answer["as_of"]["mode"] == "island";
    let mut encounter = Encounter { id, lane, direction, mode, party, advised, referral, offline };
    let partners = super::partners::hold(cx, &answer, &mut encounter)?;
    let sealed = cx.seal(SEALED_AS, &encounter)?;
    Ok(json!({ "lines": lines, "answer": answer, "sealed": sealed, "encounter": encounter, "partners": partners }))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn advised(traveller: &Traveller, place: usize, answer: &Value) -> Advised {
    let own = &answer["travellers"][place];
    let scanned = own["document_checks"].as_array().into_iter().flatten().find(|check| check["field"] == "name");
    let names = [&*traveller.name, scanned.map_or("", |check| text(&check["value"])), &traveller.document];
    let only_others_are_referred = answer["advice"] == "refer"
        && own["refer"] == false
        && answer["unchecked"] == json!([])
        && answer["vehicle"] == json!([]);
    Advised {
        name: names.into_iter().find(|name| !name.is_empty()).unwrap_or("Unreadable document").into(),
        clear: answer["advice"] == "go" || only_others_are_referred,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_companion_is_clear_only_if_all_was_checked_and_the_vehicle_has_no_hit() {
        let is_clear = |advice: &str, unchecked: &[&str], vehicle: &[&str]| {
            let answer = json!({ "advice": advice, "unchecked": unchecked, "vehicle": vehicle, "travellers": [{ "refer": false }] });
            advised(&Traveller::default(), 0, &answer).clear
        };
        assert!(is_clear("go", &[], &[]) && is_clear("refer", &[], &[]));
        assert!(!is_clear("refer", &["history"], &[]) && !is_clear("refer", &[], &["hit"]));
        assert!(!is_clear("ask-again", &[], &[]) && !is_clear("", &[], &[]));
    }
}
