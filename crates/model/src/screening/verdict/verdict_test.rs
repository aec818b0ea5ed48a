//! Tests of the verdict.

use proptest::prelude::*;
use proptest::sample::subsequence;

use super::*;
use crate::base::ids::{PortId, RequestId};
use crate::base::time::UnixMillis;
use crate::records::crossing::{Crossing, Direction, Mode};
use crate::records::lookout::{Action, SubjectKind};

fn findings(causes: &[Cause], flags: &[Flag], is_complete: bool) -> Findings {
    let flags = flags.iter().copied().collect();
    Findings { flags, ..Findings::new(causes.iter().copied(), Vec::new(), is_complete) }
}

fn any_findings() -> impl Strategy<Value = Findings> {
    (subsequence(Cause::ALL, 0..3), subsequence(Flag::ALL, 0..3), any::<bool>())
        .prop_map(|(causes, flags, is_complete)| findings(&causes, &flags, is_complete))
}

#[test]
fn each_finding_has_its_state_and_warning() {
    use {Cause as C, Flag as F, State as S};
    let cases: [(&[Cause], &[Flag], State, bool); 13] = [
        (&[], &[], S::Go, false),
        (&[C::Possible], &[F::PartnerInformation], S::Go, false),
        (&[C::PossiblyArmed], &[], S::Compare, true),
        (&[], &[F::OpenInspection], S::Compare, false),
        (&[], &[F::RecentRefusal], S::Compare, false),
        (&[], &[F::PartnerWarning], S::Compare, true),
        (&[], &[F::ManifestAlert, F::ManifestWarning], S::Compare, true),
        (&[C::PossiblyArmed], &[F::PartnerPending], S::Wait, true),
        (&[], &[F::PartnerPending, F::PartnerUnchecked], S::AskAgain, false),
        (&[], &[F::PartnerHit, F::PartnerPending], S::Refer, false),
        (&[], &[F::PartnerArmed], S::Refer, true),
        (&[], &[F::BoardingDenied], S::Refer, false),
        (&[C::DocumentStolen], &[F::PartnerPending], S::Refer, false),
    ];
    for (causes, flags, state, warns) in cases {
        let verdict = findings(causes, flags, true).verdict();
        assert_eq!((verdict.state, !verdict.safety.is_empty()), (state, warns), "{causes:?} {flags:?}");
    }
    let both = findings(&[C::ForCustoms], &[F::PartnerArmed], true).verdict();
    assert_eq!((both.reason.as_str(), both.referral), (F::PartnerArmed.line(), Some(Referral::Customs)));
}

#[test]
fn a_bad_chip_seal_or_visa_refers_to_immigration_and_a_doubt_is_never_plain_go() {
    use Flag as F;
    let scans = [F::ChipInvalid, F::ChipDiffers, F::SealInvalid, F::SealDiffers, F::ScanReferred];
    let visas = [F::VisaRevoked, F::VisaOfAnother, F::VisaExpired, F::VisaNotYetValid, F::VisaEntriesUsed];
    for flag in scans.into_iter().chain(visas) {
        let verdict = findings(&[Cause::Information], &[flag, F::PartnerPending], false).verdict();
        assert_eq!((verdict.referral, verdict.reason.as_str()), (Some(Referral::Immigration), flag.line()));
    }
    let doubts = [F::ScanUnreadable, F::ChipUndetermined, F::SealUndetermined, F::VisaUnknown, F::VisaClassDiffers];
    for flag in doubts.into_iter().chain([F::StayExhausted, F::OpenOverstay, F::EarlierOverstay, F::StayUnchecked]) {
        let verdict = findings(&[], &[flag], true).verdict();
        assert_eq!((verdict.state, verdict.reason.as_str()), (State::Compare, flag.line()));
    }
}

/// A follow-up verdict replaces the partners' flags, and must keep all others.
#[test]
fn a_flags_source_is_the_one_that_its_code_names() {
    for flag in Flag::ALL {
        let source = flag.code().split('-').next();
        assert_eq!(flag.is_from_partner(), source == Some("partner"), "{flag}");
        assert_eq!(flag.is_from_scan(), matches!(source, Some("chip" | "seal" | "scan")), "{flag}");
    }
}

proptest! {
    #[test]
    fn more_findings_never_make_a_verdict_more_lenient(one in any_findings(), other in any_findings()) {
        let (alone, together) = (one.verdict(), one.clone().merged(&other).verdict());
        prop_assert!(together.state <= alone.state && together.safety.is_superset(&alone.safety));
        prop_assert_eq!(together, other.merged(&one).verdict());
    }

    #[test]
    fn go_needs_every_check_and_no_warning(findings in any_findings()) {
        let verdict = findings.verdict();
        let has_gap = !findings.unchecked.is_empty() || findings.flags.iter().any(|flag| flag.is_gap());
        prop_assert!(!has_gap || verdict.state.advice() != Advice::Go);
        prop_assert!(verdict.safety.is_empty() || verdict.state != State::Go);
        prop_assert_eq!(verdict.referral.is_some(), verdict.state == State::Refer);
        prop_assert!(verdict.reason.chars().count() <= 120);
    }
}

#[test]
fn a_referral_stays_open_until_secondary_decides_and_a_refusal_counts_until_an_admission() {
    const DAY: u64 = 24 * 60 * 60 * 1_000;
    let flags = |rows: &[(u64, u8, &str, &str)]| {
        let crossing = |(day, encounter, lane, disposition): &(u64, u8, &str, &str)| {
            let crossing = Crossing {
                encounter: RequestId([*encounter; 16]),
                place: 1,
                port: PortId::new("2404").expect("a code"),
                lane: lane.to_string(),
                direction: Direction::Inbound,
                mode: Mode::Land,
                name: None,
                birth_date: None,
                nationality: None,
                document: None,
                plate: None,
                conveyance: None,
                disposition: disposition.to_string(),
                class_of_admission: None,
                referral: None,
                comment: None,
            };
            (UnixMillis(day * DAY), crossing)
        };
        let crossings = Vec::from_iter(rows.iter().map(crossing));
        let crossings = Vec::from_iter(crossings.iter().map(|(at, crossing)| (*at, crossing)));
        Vec::from_iter(history_flags(&crossings, UnixMillis(100 * DAY)))
    };
    let referred = (98, 1, "4", "referred");
    assert_eq!(flags(&[referred, (99, 2, "5", "admitted")]), [Flag::OpenInspection]);
    assert_eq!(flags(&[referred, (97, 2, "secondary", "admitted")]), [Flag::OpenInspection]);
    assert_eq!(flags(&[referred, (99, 1, "secondary", "admitted")]), []);
    assert_eq!(flags(&[referred, (99, 1, "secondary", "refused")]), [Flag::RecentRefusal]);
    assert_eq!(flags(&[(98, 1, "4", "refused"), (99, 2, "4", "admitted")]), []);
    assert_eq!(flags(&[(69, 1, "4", "refused"), (69, 2, "4", "referred")]), []);
}

#[test]
fn instructions_are_single_lines_and_say_when_they_are_shortened() {
    let of = |remarks: &str| {
        let lookout = Lookout::new(SubjectKind::Person, Action::Refer, "r");
        instructions_of(&Lookout { remarks: Some(remarks.into()), ..lookout })
    };
    assert_eq!(of("Call duty agent\n  before approaching"), ["Call duty agent before approaching"]);
    assert!(of(" ").is_empty() && of(&"ü".repeat(501))[0].ends_with("ü… (continued in the record)"));
    let many = Findings { instructions: (0..20).map(|it| it.to_string()).collect(), ..findings(&[], &[], true) };
    assert_eq!(many.verdict().instructions[INSTRUCTIONS_MAX - 1..], [MORE_INSTRUCTIONS]);
}
