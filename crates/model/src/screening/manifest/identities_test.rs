//! Several identities for one entry, conflicts between them, and return addresses.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::tests::{journey, message, traveller};
use super::*;
use crate::base::codec;
use crate::base::ids::{AgencyId, Token, to_hex};
use crate::screening::primary::Cause;

/// An action, a time, a revision and a passport number.
type Line<'a> = (Action, u64, u64, &'a str);

fn blank() -> Passenger {
    Passenger::new(&AgencyId::new("ZZ").expect("a code"), &journey())
}

fn state(entry: &mut Passenger, action: Action, sent: (u64, u64), stated: Traveller) {
    let message = message(action, sent, vec![stated]);
    entry.state(&message, &message.travellers[0], message.action == Action::Change);
}

fn after(lines: &[Line]) -> Passenger {
    let mut entry = blank();
    for &(action, minute, revision, passport) in lines {
        state(&mut entry, action, (minute * 60_000, revision), traveller("A", passport));
    }
    entry
}

fn passports(entry: &Passenger) -> Vec<String> {
    entry.identities().iter().map(|it| it.documents[0].number.clone()).collect()
}

/// The screening of an entry whose other identities each have these findings.
fn screened(entry: &Passenger, causes: &[Cause]) -> Screening {
    let clean = |it: &Traveller| Screening { is_complete: true, identity: it.identity(), ..Screening::default() };
    let findings = || causes.iter().map(|&cause| Finding { cause, lookout: None, content: Token::default() }).collect();
    let others = entry.other_identities().iter().map(|it| Screening { findings: findings(), ..clean(it) }).collect();
    let mut screening = clean(&entry.traveller());
    entry.combine_screenings(&mut screening, others);
    screening
}

#[test]
fn new_details_with_an_earlier_stamp_are_a_conflict_until_the_carrier_confirms() {
    use Action::{Change, List};
    let (first, early) = ((List, 17, 0, "1"), (Change, 11, 0, "2"));
    let cases: [(&[Line], &str, bool); 11] = [
        (&[first, early], "1 2", true),
        (&[first, early, early, first], "1 2", true),
        (&[first, early, (List, 12, 0, "2")], "1 2", true),
        (&[first, early, (Change, 18, 0, "")], "1 2", true),
        (&[first, early, (Change, 12, 0, "2")], "2 1", false),
        (&[first, early, (Change, 12, 0, "2"), early, first], "2 1", false),
        (&[first, early, (Change, 12, 0, "1"), early], "1 2", false),
        (&[first, early, (List, 18, 0, "1")], "1 2", false),
        (&[early, first, early], "1 2", false),
        (&[(List, 17, 2, "1"), (List, 11, 1, "2")], "1 2", false),
        (&[(List, 17, 1, "1"), (Change, 11, 1, "2"), (Change, 12, 1, "2")], "2 1", false),
    ];
    for (lines, expected, is_conflict) in cases {
        let entry = after(lines);
        let found = (passports(&entry).join(" "), !screened(&entry, &[]).problems.is_empty());
        assert_eq!(found, (expected.to_string(), is_conflict), "{lines:?}");
    }
}

#[test]
fn details_that_were_only_completed_are_no_other_identity() {
    let sparse = Traveller { birth_date: String::new(), ..traveller("A", "") };
    let mut whole = traveller("A", "1");
    whole.documents[0].country = "SWE".into();
    for times in [[1, 2, 3], [3, 2, 1]] {
        let mut entry = blank();
        for at in times {
            state(&mut entry, Action::List, (at, 0), [&sparse, &traveller("A", "1"), &whole][at as usize - 1].clone());
        }
        assert_eq!((entry.other_identities(), screened(&entry, &[]).problems), (vec![], vec![]));
    }
}

#[test]
fn a_correction_cures_an_expired_passport_but_no_hit_and_voids_a_decision() {
    let (one, two) =
        (after(&[(Action::List, 2, 0, "2")]), after(&[(Action::List, 1, 0, "1"), (Action::Change, 2, 0, "2")]));
    let screening = screened(&two, &[Cause::DocumentExpired, Cause::DocumentStolen]);
    assert_eq!(Vec::from_iter(screening.findings.iter().map(|it| it.cause)), [Cause::DocumentStolen]);
    assert_ne!(screening.identity, screened(&one, &[]).identity);
    assert_eq!(screened(&one, &[]).identity, one.traveller().identity());
    let mut unfinished = screened(&one, &[]);
    two.combine_screenings(&mut unfinished, vec![Screening::default()]);
    assert!(!unfinished.is_complete);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn no_identity_is_forgotten_unless_the_entry_stays_unchecked(
        lines in (2..24_u8).prop_flat_map(|kinds| proptest::collection::vec((0..50_u64, 0..kinds, 0..9_u8), 1..40))
    ) {
        let (mut entry, mut sent) = (blank(), BTreeSet::new());
        for (at, passport, seat) in lines {
            let stated = Traveller { seat: seat.to_string(), ..traveller("A", &passport.to_string()) };
            state(&mut entry, Action::Change, (at, 0), stated);
            sent.insert(passport.to_string());
            let kept = BTreeSet::from_iter(passports(&entry));
            prop_assert!(kept.contains(&passport.to_string()));
            prop_assert!(kept == sent || screened(&entry, &[]).problems.iter().any(|it| it.contains("too often")));
        }
    }
}

#[test]
fn only_an_entry_with_return_addresses_is_stored_in_the_second_layout() {
    let mut entry = after(&[(Action::List, 1, 0, "1")]);
    assert_eq!(codec::encode(&entry).expect("encodes")[2], 1);
    let address = ReturnAddress::new(vec!["ZZAIR".into(), "ZZ".into()], vec!["BORDER".into()]);
    entry.add_return_address(&address);
    entry.add_return_address(&address);
    assert_eq!(entry.return_addresses(), Some(&[address][..]));
    let (bytes, fixtures) =
        (codec::encode(&entry).expect("encodes"), include_str!("../../../../../formats/stored.txt"));
    assert_eq!((bytes[2], codec::decode(&bytes)), (2, Ok(entry)));
    assert!(fixtures.contains(&to_hex(&bytes)), "no fixture: Passenger {}", to_hex(&bytes));
}
