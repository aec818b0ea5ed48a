//! The rules of cases that need no cluster.

use std::collections::BTreeSet;

use super::i94::{AdmitUntil, DepartureSource, I94};
use super::redress::{Appeal, Decision, Exemption, Redress, RedressOutcome, RedressRequest, Route};
use super::secondary::{Finding, FindingKind, Outcome, Secondary, SubjectNotice};
use super::*;
use crate::base::ids::UserId;
use crate::records::crossing::{Crossing, Direction, DocumentUsed, Mode};

const ID: RecordId = RecordId([7; 16]);

fn day(text: &str) -> Day {
    Day::read("day", text).expect("a day")
}

fn by(user: &str) -> Actor {
    let id = |text| UserId::new(text).expect("a user");
    Actor { stamp: Stamp { by: id(user), at: day("2026-03-02").start() }, reviews: false, creator: id("lane") }
}

fn crossing(direction: Direction, disposition: &str, issuer: &str) -> Crossing {
    Crossing {
        encounter: RequestId([1; 16]),
        place: 1,
        port: PortId::new("2404").expect("a port"),
        lane: "1".into(),
        direction,
        mode: Mode::Land,
        name: Some("Ana Ruiz".into()),
        birth_date: "1980-04-05".parse().ok(),
        nationality: Some(issuer.into()),
        document: Some(DocumentUsed { number: "G1234567".into(), kind: None, country: Some(issuer.into()) }),
        plate: None,
        conveyance: None,
        disposition: disposition.into(),
        class_of_admission: Some("B2".into()),
        referral: None,
        comment: None,
    }
}

fn case(details: impl FnOnce(Crossing) -> Details) -> Case {
    let crossing = crossing(Direction::Inbound, "admitted", "MEX");
    Case::new(ID, crossing.port.clone(), vec![Person::of(&crossing)], details(crossing))
}

fn admission(on: &str) -> Case {
    case(|it| Details::I94(I94::of(ID, &it, None, day(on)).expect("valid").expect("a nonimmigrant")))
}

fn redress(request: RedressRequest) -> Redress {
    let (route, received, statement) = (Route::Trip, day("2026-02-06"), "I am stopped".into());
    Redress {
        request,
        route,
        received,
        statement,
        extended: false,
        decision: None,
        appeal: None,
        appeal_decision: None,
    }
}

fn decision(outcome: RedressOutcome) -> Decision {
    Decision { outcome, exemptions: BTreeSet::new(), explanation: outcome.to_string(), stamp: by("ann").stamp }
}

#[test]
fn amounts_are_exact_and_ambiguous_ones_are_refused() {
    for (text, cents) in [("10000", 1_000_000), (" $10,000.5 ", 1_000_050), ("0.07", 7), ("1,234,567.89", 123_456_789)]
    {
        assert_eq!(Cents::read("amount", text), Ok(Cents(cents)), "{text}");
    }
    for text in ["", "10.000", "10,50", "0,500", "1,0000", "-5", "+5", "1e4", "5.", ".5", "١٢", "123456789012345"] {
        assert!(Cents::read("amount", text).is_err(), "{text}");
    }
}

#[test]
fn usual_terms_count_the_day_of_arrival() {
    let until = |class, on| AdmitUntil::usual(class, day(on)).map(|it| it.to_string()).unwrap_or_default();
    assert_eq!([until("B2", "2026-01-15"), until("B2", "2026-08-31")], ["2026-07-14", "2027-02-27"]);
    assert_eq!(
        [until("WT", "2026-01-01"), until("F1", "2026-01-01"), until("H1B", "2026-01-01")],
        ["2026-03-31", "D/S", ""]
    );
}

#[test]
fn the_overstay_index_lists_a_stay_from_the_day_after_its_term() {
    for (arrived, last) in [("2026-01-15", "2026-07-14"), ("2026-07-01", "2026-12-31"), ("2026-07-02", "2027-01-01")] {
        let case = admission(arrived);
        let keys = case.keys();
        for today in (0..600).map(|days| day(arrived).plus(days)) {
            let listed = CaseKey::overdue(today).iter().filter(|key| keys.contains(key)).count();
            assert_eq!(listed, usize::from(today > day(last)), "{today}");
            assert_eq!(case.state_on(today) == CaseState::Overstay, today > day(last));
        }
    }
}

#[test]
fn only_a_later_crossing_of_the_holder_ends_a_stay() {
    use Direction::{Inbound, Outbound};
    let ended = |on: &str, crossing: Crossing| {
        let mut case = admission("2026-01-15");
        case.match_departure(day("2026-01-15").start(), &[(day(on).start(), crossing)]);
        let Details::I94(i94) = case.details else { panic!("an I-94") };
        i94.departure.map(|(_, source)| (source, i94.days_over(day("2030-01-01"))))
    };
    assert_eq!(ended("2026-07-20", crossing(Outbound, "departed", "MEX")), Some((DepartureSource::Crossing, 6)));
    assert_eq!(ended("2026-07-20", crossing(Inbound, "admitted", "MEX")), Some((DepartureSource::LaterArrival, 0)));
    assert_eq!(ended("2026-01-14", crossing(Outbound, "departed", "MEX")), None);
    assert_eq!(ended("2026-07-20", crossing(Outbound, "departed", "ESP")), None);
    assert_eq!(ended("2026-07-20", crossing(Outbound, "referred", "MEX")), None);
    assert_eq!(ended("2026-07-20", crossing(Inbound, "refused", "MEX")), None);
}

#[test]
fn an_arrest_needs_notice_and_a_full_log_does_not_block_closing() -> Result<(), Invalid> {
    let ann = &by("ann");
    let mut case = case(|it| Details::Secondary(Secondary::new(ID, it))).after(Step::Take(String::new()), ann)?;
    case = case.after(Step::Finding(Finding { kind: FindingKind::Arrest, text: "Warrant".into() }), ann)?;
    while let Ok(next) = case.clone().after(Step::Note("x".repeat(8_000)), ann) {
        case = next;
    }
    let conclude = || Step::Conclude(Outcome { disposition: "refused".into(), ..Outcome::default() });
    assert!(case.clone().after(conclude(), ann).is_err_and(|error| error.reason.contains("written and oral")));
    let notice = SubjectNotice { written: true, oral: true, language: "Spanish".into(), ..SubjectNotice::default() };
    case = case.after(Step::Notice(notice), ann)?.after(conclude(), ann)?;
    assert!(!case.steps(&Actor { reviews: true, ..by("ann") }).contains(&StepKind::SignOff));
    assert_eq!(
        case.after(Step::SignOff(String::new()), &Actor { reviews: true, ..by("boss") })?.state,
        CaseState::Closed
    );
    Ok(())
}

#[test]
fn redress_deadlines_skip_weekends_and_an_appeal_has_a_last_day() -> Result<(), Invalid> {
    assert_eq!(redress(RedressRequest::Access).due(), Some(day("2026-03-06")));
    assert_eq!(Redress { extended: true, ..redress(RedressRequest::Amendment) }.due(), Some(day("2026-04-03")));
    let open = case(|_| Details::Redress(redress(RedressRequest::Access)));
    let refused = open.clone().after(Step::Decide(decision(RedressOutcome::Denied)), &by("ann"));
    assert!(refused.is_err_and(|error| error.field == "decide.exemptions"));
    let decided = open.after(Step::Decide(decision(RedressOutcome::NoRecord)), &by("ann"))?;
    let appeal = |on| {
        decided.clone().after(Step::Appeal(Appeal { received: day(on), grounds: "Look again".into() }), &by("ann"))
    };
    assert!(appeal("2026-06-01").is_err() && appeal("2026-02-27").is_err());
    let appealed = appeal("2026-05-31")?;
    assert_eq!(["ann", "bob"].map(|user| appealed.steps(&by(user)).contains(&StepKind::Decide)), [false, true]);
    Ok(())
}

#[test]
fn a_misidentification_letter_is_the_same_for_every_outcome() {
    let decided = |outcome: &RedressOutcome| Redress {
        decision: Some(decision(*outcome)),
        ..redress(RedressRequest::Misidentification)
    };
    assert_eq!(BTreeSet::from_iter(RedressOutcome::ALL.iter().map(|it| letter::letter("A1", &decided(it)))).len(), 1);
}

#[test]
fn an_access_letter_does_not_tell_whether_anything_is_withheld() {
    let written = |outcome: RedressOutcome, exemptions: &[Exemption]| {
        let exemptions = exemptions.iter().copied().collect();
        let decided = Decision { outcome, exemptions, ..decision(RedressOutcome::Granted) };
        letter::letter("A1", &Redress { decision: Some(decided), ..redress(RedressRequest::Access) })
    };
    assert_eq!(written(RedressOutcome::Granted, &[]), written(RedressOutcome::PartlyGranted, &[Exemption::J2]));
    assert_eq!(written(RedressOutcome::NoRecord, &[]), written(RedressOutcome::Denied, &[Exemption::K2]));
    assert_ne!(written(RedressOutcome::NoRecord, &[]), written(RedressOutcome::Granted, &[]));
}
