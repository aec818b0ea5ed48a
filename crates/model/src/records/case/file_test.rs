//! Tests of a secondary inspection's case file: travelling parties, partners' hits and escalations.

use super::partner::{PartnerHit, TOO_MANY_HITS};
use super::party::{Concern, DISCRETION};
use super::secondary::{Outcome, Secondary};
use super::*;
use crate::base::ids::UserId;
use crate::records::crossing::{Crossing, Direction, Mode};
use crate::records::lookout::Action;

const LOOKOUT: RecordId = RecordId([9; 16]);

fn by(user: &str) -> Actor {
    let id = |text| UserId::new(text).expect("a user");
    let stamp = Stamp { by: id(user), at: UnixMillis(1_800_000_000_000) };
    Actor { stamp, reviews: user == "chief", creator: id("lane") }
}

fn referral(direction: Direction) -> Secondary {
    let crossing = Crossing {
        encounter: RequestId([1; 16]),
        place: 1,
        port: PortId::new("2404").expect("a port"),
        lane: "1".into(),
        direction,
        mode: Mode::Land,
        name: Some("Ana Ruiz".into()),
        birth_date: None,
        nationality: None,
        document: None,
        plate: Some("TX:ABC123".into()),
        conveyance: None,
        disposition: "referred".into(),
        class_of_admission: None,
        referral: None,
        comment: None,
    };
    Secondary::new(RecordId([2; 16]), crossing)
}

fn in_progress(direction: Direction, officer: &str) -> CaseFile {
    let referral = referral(direction);
    let (port, people) = (referral.crossing.port.clone(), vec![Person::of(&referral.crossing)]);
    let file =
        CaseFile::new(Case::new(RecordId([7; 16]), port, people, Details::Secondary(referral)), Annex::default());
    file.after(Step::Take(String::new()), &by(officer)).expect("waiting")
}

fn with_lookout(officer: &str, vehicle: bool) -> CaseFile {
    let mut file = in_progress(Direction::Inbound, officer);
    file.case.matches.push(Match { vehicle, hit: Some((Action::Refer, 1)), ..Match::linked(LOOKOUT, 1) });
    file
}

fn hit(reference: &str) -> PartnerHit {
    let mut hit = PartnerHit::new("ncic".into(), false);
    hit.record.reference = reference.into();
    hit
}

fn conclude(file: &CaseFile, disposition: &str) -> Result<CaseFile, Invalid> {
    file.clone().after(Step::Conclude(Outcome { disposition: disposition.into(), ..Outcome::default() }), &by("ann"))
}

#[test]
fn either_type_reads_both_layouts() {
    let mut file = in_progress(Direction::Inbound, "ann");
    assert_eq!(codec::decode(&codec::encode(&file.case).expect("encodes")), Ok(file.clone()));
    file.add_partner_answers(vec![hit("W1")], Vec::new(), 9);
    let bytes = codec::encode(&file).expect("encodes");
    assert_eq!((codec::decode(&bytes), codec::decode(&bytes)), (Ok(file.case.clone()), Ok(file)));
}

#[test]
fn later_partner_answers_add_hits_and_close_gaps_but_remove_nothing() {
    let (mut file, gap) =
        (in_progress(Direction::Inbound, "ann"), |partner: &str, status: &str| (partner.into(), status.into()));
    assert!(!file.add_partner_answers(Vec::new(), vec![gap("ncic", "pending"), gap("iii", "pending")], 9));
    assert!(file.add_partner_answers(vec![hit("W1"), hit("W1")], vec![gap("iii", "timeout")], 9));
    // The partners' stored answers have expired, so a later reading reports both as not asked.
    assert!(!file.add_partner_answers(Vec::new(), vec![gap("ncic", "not-asked"), gap("iii", "not-asked")], 9));
    assert_eq!((file.annex.partner_hits.len(), &file.annex.unchecked), (1, &Some(vec![gap("iii", "not-asked")])));

    let advisory = PartnerHit { advisory: true, ..hit("W2") };
    assert!(file.add_partner_answers(vec![advisory, hit("W3")], Vec::new(), 2));
    assert_eq!(file.annex.partner_hits[1], hit("W3"), "a referring hit is kept in preference to an advisory one");
    assert_eq!(file.annex.unchecked, Some(vec![gap("ncic", TOO_MANY_HITS)]));
}

#[test]
fn a_partner_hit_needs_a_verdict_for_the_identity_that_is_concluded() -> Result<(), Invalid> {
    let mut file = in_progress(Direction::Inbound, "ann");
    let denied = PartnerHit { confirmation: "denied".into(), ..hit("W2") };
    file.add_partner_answers(vec![hit("W1"), denied, PartnerHit { advisory: true, ..hit("W3") }], Vec::new(), 9);
    assert!(conclude(&file, "refused").is_err_and(|error| error.reason.contains("every partner hit")));
    assert!(file.decide(HitId::Partner(1), MatchVerdict::Rejected, String::new(), &by("bob")).is_err());
    assert!(file.decide(HitId::Partner(4), MatchVerdict::Rejected, String::new(), &by("ann")).is_err());
    file.decide(HitId::Partner(1), MatchVerdict::Rejected, "The warrant names a taller man".into(), &by("ann"))?;
    assert!(file.case.log.iter().all(|entry| !entry.text.contains("warrant")));

    let mut late = conclude(&file, "refused")?;
    late.add_partner_answers(vec![hit("W4")], Vec::new(), 9);
    assert!(late.after(Step::SignOff(String::new()), &by("chief")).is_err_and(|error| error.field == "sign_off"));

    let alias = Person { name: "Ana Soto".into(), ..Person::default() };
    let corrected = file.after(Step::Correct(vec![alias], "Alias".into()), &by("ann"))?;
    assert!(conclude(&corrected, "refused").is_err() && corrected.annex.unchecked.is_none());
    Ok(())
}

#[test]
fn only_an_escalated_hit_is_decided_by_others_and_the_supervisor_who_answers_can_sign_off() -> Result<(), Invalid> {
    let (mut file, hit) = (with_lookout("ann", false), HitId::Lookout(LOOKOUT));
    assert!(file.decide(hit, MatchVerdict::Rejected, String::new(), &by("chief")).is_err());
    assert!(file.escalate(hit, "", &by("bob")).is_err());
    file.escalate(hit, "Cannot see it", &by("ann"))?;
    assert!(file.escalate(hit, "Again", &by("ann")).is_err());
    assert!(conclude(&file, "refused").is_err_and(|error| error.reason.contains("escalated")));
    file.decide(hit, MatchVerdict::Confirmed, "Same person".into(), &by("chief"))?;
    assert!(file.escalated().next().is_none() && file.was_decided_by_escalation(&hit));
    assert_eq!(
        conclude(&file, "detained")?.after(Step::SignOff(String::new()), &by("chief"))?.case.state,
        CaseState::Closed
    );

    let rejected = with_lookout("bob", false).after(Step::Reject(LOOKOUT, "No".into()), &by("bob"))?;
    let handed_on =
        rejected.after(Step::Release(String::new()), &by("bob"))?.after(Step::Take(String::new()), &by("ann"))?;
    let reviewer = Actor { reviews: true, ..by("bob") };
    assert!(conclude(&handed_on, "refused")?.after(Step::SignOff(String::new()), &reviewer).is_err());
    Ok(())
}

#[test]
fn a_verdict_on_the_vehicle_holds_for_the_same_officers_companions() -> Result<(), Invalid> {
    for (officer, vehicle, adopts) in [("ann", true, true), ("bob", true, false), ("ann", false, false)] {
        let (before, mut companion) = (with_lookout("ann", vehicle), with_lookout(officer, vehicle));
        let now = before.clone().after(Step::Reject(LOOKOUT, "Another car".into()), &by("ann"))?;
        assert_eq!(companion.adopt_vehicle_verdicts((&before, &now), &by("ann")), adopts);
        assert_eq!(companion.case.matches[0].verdict == MatchVerdict::Rejected, adopts);
    }
    Ok(())
}

#[test]
fn a_companion_is_told_who_caused_the_referral_and_is_not_called_armed() {
    let armed = Concern { name: "Ivo Brandt".into(), reason: "Armed".into(), safety: vec!["armed".into()] };
    let (party, none) = ([Concern::about("Ana Ruiz".into()), armed], Concern::default());
    let shown = |index, party: &[Concern], vehicle: &Concern| {
        let mut inspection = referral(Direction::Inbound);
        inspection.add_concerns((index, party), vehicle, false);
        // The lookout is gone when the inspection is taken.
        inspection.add_concerns((0, &[]), &Concern::default(), false);
        format!("{} {:?}", inspection.reason, inspection.safety)
    };
    assert_eq!(shown(0, &party, &none), r#"Travelling with Ivo Brandt: Armed ["companion-armed"]"#);
    assert_eq!(shown(1, &party, &none), r#"Armed ["armed"]"#);
    assert_eq!(shown(0, &party[..1], &none), format!("{DISCRETION} []"));
    let stolen = Concern { reason: "Stolen".into(), ..Concern::about("TX:ABC123".into()) };
    assert_eq!(shown(0, &party[..1], &stolen), "Vehicle TX:ABC123: Stolen []");
}

#[test]
fn only_an_arriving_traveller_is_paroled_and_custody_has_no_class() {
    assert!(conclude(&in_progress(Direction::Inbound, "ann"), "paroled").is_ok());
    assert!(conclude(&in_progress(Direction::Outbound, "ann"), "paroled").is_err());
    assert!(conclude(&in_progress(Direction::Outbound, "ann"), "handed-over").is_ok());
    let outcome =
        Outcome { disposition: "detained".into(), class_of_admission: Some("B2".into()), ..Outcome::default() };
    let refused = in_progress(Direction::Inbound, "ann").after(Step::Conclude(outcome), &by("ann"));
    assert!(refused.is_err_and(|error| error.field == "conclude.class_of_admission"));
}
