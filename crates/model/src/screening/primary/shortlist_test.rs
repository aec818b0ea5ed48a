//! A shortened list gives the advice of the whole list.

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

use super::*;
use crate::base::ids::OverrideId;
use crate::base::time::UnixMillis;
use crate::identity::fields::DocumentState;
use crate::records::lookout::Action;
use crate::screening::overrides::Mark;
use crate::screening::primary::{Outcome, decide, of_hits};

fn hit(id: u8, percent: u32, action: Action) -> Hit {
    Hit {
        id: RecordId([id; 16]),
        version: 1,
        source: None,
        source_ref: None,
        name: String::new(),
        score: Score::from_parts(percent * 10_000),
        action,
        reason: String::new(),
        evidence: Vec::new(),
        sentence: String::new(),
        overridden: None,
        document_state: None,
        minimal: false,
        overdue: false,
        off_primary: false,
        wishes: Default::default(),
    }
}

fn overridden(hit: Hit) -> Hit {
    Hit { overridden: Some(Mark { id: OverrideId([1; 16]), expires: UnixMillis(1), told: None }), ..hit }
}

fn shown(mut hits: Vec<Hit>, limit: usize) -> (Vec<u8>, bool) {
    let more = shorten(&mut hits, limit);
    (hits.iter().map(|hit| hit.id.0[0]).collect(), more)
}

fn outcome(hits: &[Hit]) -> Outcome {
    decide(&of_hits(1, hits).into_iter().collect(), true)
}

#[test]
fn closer_matches_do_not_hide_a_more_severe_one() {
    let information = (1..=30).map(|id| hit(id, 100, Action::InformationOnly));
    let hits = information.chain([hit(99, 80, Action::ArmedAndDangerous)]).collect();
    assert_eq!(shown(hits, 3), (vec![99, 1, 2], true));

    let cleared = (1..=30).map(|id| overridden(hit(id, 100, Action::ArmedAndDangerous)));
    assert_eq!(shown(cleared.chain([hit(99, 80, Action::Refer)]).collect(), 1), (vec![99], true));
}

#[test]
fn weak_severe_matches_do_not_hide_the_exact_one() {
    let weak = (1..=30).map(|id| hit(id, 71, Action::ArmedAndDangerous));
    assert_eq!(shown(weak.chain([hit(99, 100, Action::Refer)]).collect(), 3), (vec![1, 2, 99], true));
}

#[test]
fn a_list_that_just_fits_is_not_called_shortened() {
    assert_eq!(shown(vec![hit(1, 80, Action::Refer), hit(2, 90, Action::Refer)], 2), (vec![2, 1], false));
}

#[test]
fn a_lane_has_room_for_every_cause_of_referral() {
    let referring = Action::ALL.iter().filter(|action| outcome(&[hit(1, 90, **action)]).referral.is_some());
    assert!(referring.count() + DocumentState::ALL.len() <= LANE_HITS);
}

fn any_hits() -> impl Strategy<Value = Vec<Hit>> {
    let state = proptest::option::weighted(0.15, select(DocumentState::ALL));
    let one = (95..=100_u32, select(Action::ALL), state, proptest::bool::weighted(0.3));
    proptest::collection::vec(one, 0..60).prop_map(|all| {
        let hits = (0..).zip(all).map(|(id, (score, action, document_state, cleared))| {
            let hit = Hit { document_state, ..hit(id, score, action) };
            if cleared { overridden(hit) } else { hit }
        });
        hits.collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn shortening_never_changes_the_advice(all in any_hits()) {
        let (mut lane, mut one, whole) = (all.clone(), all.clone(), outcome(&all));
        shorten(&mut lane, LANE_HITS);
        prop_assert_eq!(&outcome(&lane), &whole);
        shorten(&mut one, 1);
        let one = outcome(&one);
        prop_assert_eq!((one.advice, one.referral, one.safety), (whole.advice, whole.referral, whole.safety));
    }

    #[test]
    fn the_split_into_groups_does_not_matter(all in any_hits(), size in 1..60_usize, limit in 1..12_usize) {
        let merged = all.chunks(size).flat_map(|group| {
            let mut group = group.to_vec();
            narrow(&mut group, limit);
            group
        });
        prop_assert_eq!(shown(merged.collect(), limit), shown(all, limit));
    }
}
