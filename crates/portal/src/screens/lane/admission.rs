//! The rows of the decision form: each traveller's age, and the proposed class of admission with its term.

use client::v1;
use model::base::date::PartialDate;
use model::identity::mrz;
use model::records::admission::class_of_nationality;
use model::records::travel_document::StandingState;
use model::screening::entry::{Notice, OutcomeKind};
use model::screening::verdict::{Flag, State};
use serde::Serialize;

use super::classes;
use super::party::Party;
use crate::web::Cx;

const ADULT_AGE: i16 = 18;
/// Most holders of a visa for several classes, such as B1/B2, come as tourists.
const TOURIST: &str = "B2";
/// The class for parole. It is granted for one entry only, so it is never proposed from an open stay.
const PAROLEE: &str = "PAR";

/// What the decision form offers.
#[derive(Serialize)]
pub struct Admission {
    classes: Vec<(String, String)>,
    rows: Vec<Row>,
}

#[derive(Serialize)]
struct Row {
    /// In years: the least and the most that the date of birth allows.
    age: Option<(i16, i16)>,
    is_minor: bool,
    is_citizen: bool,
    proposal: Option<String>,
    /// Whether the verdict is GO. Only then is the proposed class filled in; otherwise the officer must choose it.
    is_go: bool,
    /// Whether the verdict is COMPARE, in which case an admission needs a reason.
    is_compare: bool,
    /// The term that the entry rules give the proposed class.
    until: Option<String>,
}

impl Admission {
    /// Builds the form's rows. Without the inspection's answer, as when a form is sent again, no class is proposed.
    pub fn of(cx: &Cx, party: &Party, answer: Option<&v1::InspectResponse>) -> Self {
        let (classes, now) = (classes::options(cx), cx.now());
        let today = cx.local_time().day(&now.rfc3339_seconds()).parse::<PartialDate>().ok();
        let is_offered = |class: &str| classes.iter().any(|(code, _)| code == class);
        let mut rows = Vec::new();
        for (index, traveller) in party.travellers.iter().enumerate() {
            let zone = mrz::read(&traveller.mrz, now).ok();
            let (born, nationality) =
                zone.map(|it| (it.birth_date.map(|date| date.to_string()), it.nationality)).unwrap_or_default();
            let (born, nationality) =
                (corrected(&traveller.birth_date, born), corrected(&traveller.nationality, nationality));
            let age = today.and_then(|today| age(&born, today));
            let traveller_answer = answer.and_then(|it| it.travellers.get(index));
            let proposal = traveller_answer.and_then(|traveller_answer| proposed_class(&nationality, traveller_answer));
            let verdict = traveller_answer.and_then(|traveller_answer| traveller_answer.verdict.as_ref());
            rows.push(Row {
                age,
                is_minor: age.is_some_and(|(least, _)| least < ADULT_AGE),
                // Another state's classes of admission have none for US citizens.
                is_citizen: class_of_nationality(&nationality).is_some_and(is_offered),
                proposal: proposal.filter(|class| is_offered(class)),
                is_go: answer.is_some_and(|answer| is_plain_go(answer, index)),
                is_compare: verdict.is_some_and(|it| it.state == State::Compare.code()),
                until: traveller_answer.and_then(entry_line).map(|it| it.until).filter(|it| !it.is_empty()),
            });
        }
        Self { classes, rows }
    }
}

fn corrected(typed: &str, scanned: Option<String>) -> String {
    if typed.is_empty() { scanned.unwrap_or_default() } else { typed.into() }
}

/// Whether a traveller's verdict is GO. COMPARE does not count, although its advice is also `go`.
fn is_plain_go(answer: &v1::InspectResponse, index: usize) -> bool {
    let traveller_verdict = answer.travellers.get(index).and_then(|it| it.verdict.as_ref());
    traveller_verdict.or(answer.verdict.as_ref()).is_some_and(|it| it.state == State::Go.code())
}

/// None for a date that is unreadable or in the future.
fn age(born: &str, today: PartialDate) -> Option<(i16, i16)> {
    let (born, (this_year, this_month, this_day)) = (born.parse::<PartialDate>().ok()?, today.first_day());
    let years = |(year, month, day): (i16, u8, u8)| this_year - year - i16::from((this_month, this_day) < (month, day));
    let (least, most) = (years(born.last_day()), years(born.first_day()));
    (most >= 0).then_some((least.max(0), most))
}

fn entry_line(answer: &v1::TravellerAnswer) -> Option<Notice> {
    answer.verdict.as_ref()?.instructions.iter().find_map(|it| Notice::read(it))
}

/// The class of the entry rules. Where they give no answer, it follows from citizenship, or else from an open stay, or
/// else from a valid visa.
fn proposed_class(nationality: &str, answer: &v1::TravellerAnswer) -> Option<String> {
    let of_citizen = class_of_nationality(nationality).map(str::to_owned);
    let of_stay = || {
        let mut running = answer.stay.as_ref()?.open.iter().filter(|it| it.days_over == 0);
        let class = &running.next()?.class_of_admission;
        let is_usable = !class.is_empty() && class != PAROLEE && running.all(|it| it.class_of_admission == *class);
        is_usable.then(|| class.clone())
    };
    let of_visa = || {
        let is_foreign = answer.verdict.iter().flat_map(|it| &it.reasons).any(|it| it == Flag::VisaOfAnother.code());
        let visa = answer.visa.as_ref().filter(|it| it.state == StandingState::Valid.code() && !is_foreign)?;
        let written = visa.visa_class.replace('-', "").to_ascii_uppercase();
        let classes = Vec::from_iter(written.split(['/', ',', ' ']).filter(|it| !it.is_empty()));
        match classes[..] {
            [only] => Some(only.to_owned()),
            _ => classes.contains(&TOURIST).then(|| TOURIST.to_owned()),
        }
    };
    match entry_line(answer) {
        Some(Notice { outcome: OutcomeKind::MayEnter, class, .. }) => Some(class),
        Some(Notice { outcome: OutcomeKind::Missing, .. }) => of_citizen,
        _ => of_citizen.or_else(of_stay).or_else(of_visa),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_class_is_proposed_from_citizenship_an_open_stay_or_a_valid_visa() {
        let visa = |state: &str, class: &str| json!({ "state": state, "visa_class": class });
        let stay = |class: &str, days_over: u32| json!({ "class_of_admission": class, "days_over": days_over });
        for (nationality, answer, class) in [
            ("USA", json!({ "visa": visa("valid", "F1") }), Some("USC")),
            ("SWE", json!({}), None),
            ("IND", json!({ "visa": visa("valid", "B-1/B-2") }), Some("B2")),
            ("IND", json!({ "visa": visa("valid", "h-1b") }), Some("H1B")),
            ("IND", json!({ "visa": visa("valid", "C1/D") }), None),
            ("IND", json!({ "visa": visa("revoked", "B2") }), None),
            ("IND", json!({ "visa": visa("valid", "B2"), "verdict": { "reasons": ["visa-of-another"] } }), None),
            ("IND", json!({ "visa": visa("valid", "B1/B2"), "stay": { "open": [stay("B1", 0)] } }), Some("B1")),
            ("GBR", json!({ "stay": { "open": [stay("WT", 12)] } }), None),
            ("GBR", json!({ "stay": { "open": [stay("WT", 0), stay("F1", 0)] } }), None),
            ("CUB", json!({ "stay": { "open": [stay("PAR", 0)] } }), None),
        ] {
            let traveller_answer = serde_json::from_value(answer.clone()).expect("an answer");
            assert_eq!(proposed_class(nationality, &traveller_answer).as_deref(), class, "{answer}");
        }
    }

    #[test]
    fn the_entry_line_comes_before_an_open_stay_unless_it_has_no_answer() {
        for (nationality, outcome, class, until, proposal) in [
            ("SWE", "may-enter", "WT", "2027-04-07", Some("WT")),
            ("SWE", "missing", "", "", None),
            ("USA", "missing", "", "", Some("USC")),
            ("SWE", "unknown", "", "", Some("B1")),
            ("SWE", "no-data", "", "", Some("B1")),
        ] {
            let line = format!(
                "Entry:\tText\ttraveller=2\toutcome={outcome}\tclass={class}\tuntil={until}\tsupport=none\tsource="
            );
            let stay = json!({ "open": [{ "class_of_admission": "B1" }] });
            let answer = json!({ "verdict": { "instructions": ["Call the desk", line] }, "stay": stay });
            let traveller_answer = serde_json::from_value(answer).expect("an answer");
            assert_eq!(proposed_class(nationality, &traveller_answer).as_deref(), proposal, "{outcome}");
            assert_eq!(entry_line(&traveller_answer).map(|it| it.until).as_deref(), Some(until));
        }
    }

    #[test]
    fn only_the_state_go_fills_in_a_proposal() {
        let with_state = |state: &str| json!({ "verdict": { "advice": "go", "state": state } });
        let answer = json!({ "verdict": { "state": "compare" }, "travellers": [with_state("go"), with_state("compare"), with_state("new"), {}] });
        let answer = serde_json::from_value(answer).expect("an answer");
        assert_eq!([0, 1, 2, 3].map(|index| is_plain_go(&answer, index)), [true, false, false, false]);
    }

    #[test]
    fn an_age_changes_on_the_birthday_and_is_a_range_for_a_partial_date() {
        let today = "2027-03-14".parse().expect("a date");
        let ages =
            ["2009-03-14", "2009-03-15", "2009", "2027", "2027-03-15", "03/04/1988"].map(|born| age(born, today));
        assert_eq!(ages, [Some((18, 18)), Some((17, 17)), Some((17, 18)), Some((0, 0)), None, None]);
    }
}
