//! Invariants of the lane's answer that hold for any findings.

use proptest::collection::btree_set;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::base::ids::{OverrideId, RecordId};
use crate::base::time::UnixMillis;
use crate::identity::fields::DocumentState;
use crate::records::life::Wishes;
use crate::records::lookout::Action;
use crate::screening::overrides::Mark;
use crate::screening::primary::{Cause, VEHICLE, of_document, of_hits};
use crate::screening::screen::{Hit, Score};

/// The maximum length of a reason, so that it fits on one line of any screen.
const REASON_CHARS_MAX: usize = 120;

fn hit(action: Action, overridden: bool, document_state: Option<DocumentState>) -> Hit {
    let mark = Mark { id: OverrideId([1; 16]), expires: UnixMillis(1), told: None };
    Hit {
        id: RecordId([2; 16]),
        version: 1,
        source: None,
        source_ref: None,
        name: "Ivan Petrov".into(),
        score: Score::MAX,
        action,
        reason: "warrant 17".into(),
        evidence: Vec::new(),
        sentence: String::new(),
        overridden: overridden.then_some(mark),
        document_state,
        minimal: false,
        overdue: false,
        off_primary: false,
        wishes: Wishes::default(),
    }
}

fn advice(hits: &[Hit], is_whole: bool) -> Advice {
    decide(&of_hits(1, hits).into_iter().collect(), is_whole).advice
}

#[test]
fn each_action_and_each_state_of_a_document_has_its_answer() {
    let refers = |grounds: Vec<Ground>| decide(&grounds.into_iter().collect(), true).advice == Advice::Refer;
    for (action, expected) in [
        (Action::Refer, true),
        (Action::ArmedAndDangerous, true),
        (Action::VerifyVisa, true),
        (Action::ReferToCustoms, true),
        (Action::ReferToImmigration, true),
        (Action::ReferToAgriculture, true),
        (Action::InformationOnly, false),
    ] {
        assert_eq!(refers(of_hits(1, &[hit(action, false, None)])), expected, "{action}");
        assert!(!refers(of_hits(1, &[hit(action, true, None)])), "{action}, overridden");
        for state in DocumentState::ALL {
            assert!(refers(of_hits(1, &[hit(action, false, Some(*state))])), "{action}, {state}");
        }
    }
    for (state, expected) in [
        ("valid", false),
        ("unknown", false),
        ("", false),
        ("lost", true),
        ("stolen", true),
        ("revoked", true),
        ("expired", true),
        ("a-state-of-a-newer-version", true),
    ] {
        assert_eq!(refers(of_document(1, state, false)), expected, "{state}");
        assert!(refers(of_document(1, state, true)), "{state}, with another holder");
    }
}

#[test]
fn a_partial_answer_without_a_hit_is_never_clear() {
    assert_eq!(advice(&[], true), Advice::Go);
    assert_eq!(advice(&[], false), Advice::AskAgain);
    assert_eq!(advice(&[hit(Action::Refer, true, None)], false), Advice::AskAgain, "an overridden hit is ignored");
    assert_eq!(advice(&[hit(Action::Refer, false, None)], false), Advice::Refer);
}

#[test]
fn the_most_severe_ground_gives_the_reason_and_safety_warnings_are_reported() {
    let grounds = [of_hits(2, &[hit(Action::ArmedAndDangerous, false, None)]), of_document(1, "expired", false)];
    let outcome = decide(&grounds.concat().into_iter().collect(), false);
    assert_eq!(outcome.reason, "Armed and dangerous: keep your distance (and 1 more); not fully checked");
    assert_eq!(outcome.safety, ["armed-and-dangerous"].into());
    assert_eq!(outcome.referral, Some(Referral::Other));
}

fn ground() -> impl Strategy<Value = Ground> {
    let record = option::of(any::<[u8; 16]>().prop_map(RecordId));
    (select(Cause::ALL), VEHICLE..4, record).prop_map(|(cause, whom, record)| Ground { cause, whom, record })
}

proptest! {
    #[test]
    fn further_findings_never_turn_the_advice_into_go(
        grounds in btree_set(ground(), 0..8),
        more in ground(),
        is_whole: bool,
    ) {
        let before = decide(&grounds, is_whole);
        let after = decide(&grounds.iter().copied().chain([more]).collect(), is_whole);
        prop_assert!(after.advice <= before.advice, "{before:?} {after:?}");
        prop_assert!(after.safety.is_superset(&before.safety));
        prop_assert!(is_whole || before.advice != Advice::Go, "what was not fully checked is not clear");
        prop_assert!(before.reason.chars().count() <= REASON_CHARS_MAX);
        prop_assert_eq!(before.referral.is_some(), before.advice == Advice::Refer);
    }

    #[test]
    fn the_order_of_the_travellers_does_not_matter(
        grounds in btree_set(ground(), 0..8),
        turn in 0u16..4,
        is_whole: bool,
    ) {
        let turned = grounds.iter().map(|ground| Ground { whom: (ground.whom + turn) % 4, ..*ground }).collect();
        prop_assert_eq!(decide(&turned, is_whole), decide(&grounds, is_whole));
    }

    #[test]
    fn a_ground_round_trips_through_text(ground in ground(), text: String) {
        prop_assert_eq!(ground.to_string().parse::<Ground>(), Ok(ground));
        prop_assert!(text.parse::<Ground>().is_err() || text.contains(' '));
    }
}
