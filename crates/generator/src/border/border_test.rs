//! Properties of every border: a seed gives the same bytes, the counts add up, and the ground truth matches the data.

use std::collections::{BTreeMap, BTreeSet};

use model::base::time::UnixMillis;
use model::identity::mrz::{CheckResult, read};

use super::*;
use crate::border::{Traveller, Truth, Why, port_of};

/// The FNV-1a digest of all files.
fn digest(config: BorderConfig) -> u64 {
    let dir = tempfile::tempdir().expect("a directory");
    write_border(dir.path(), config).expect("writes");
    let files = [LOOKOUTS, DOCUMENTS, CROSSINGS, TRUTH, MANIFEST];
    let bytes = files.into_iter().flat_map(|file| std::fs::read(dir.path().join(file)).expect("reads"));
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
}

/// If you change the output for a seed, raise `VERSION` and update this digest.
#[test]
fn the_same_seed_gives_the_same_bytes_on_any_machine() {
    let config = BorderConfig { seed: 7, people: 500, days: 2 };
    assert_eq!((VERSION, digest(config)), (1, 0x27eb_b506_41b2_2fe2));
    assert_ne!(digest(BorderConfig { seed: 8, ..config }), digest(config));
}

#[test]
fn counts_add_up_for_any_size() {
    for (people, days) in [(1, 1), (10, 3), (333, 2), (5_000, 1)] {
        let dir = tempfile::tempdir().expect("a directory");
        let manifest = write_border(dir.path(), BorderConfig { seed: 4, people, days }).expect("writes");
        let lines = |file: &str| {
            let text = std::fs::read_to_string(dir.path().join(file)).expect("reads");
            text.lines().count() as u64
        };
        assert_eq!(manifest.travellers, (people * days) as u64);
        assert_eq!((manifest.lookouts, manifest.documents), (lines(LOOKOUTS), lines(DOCUMENTS)));
        assert_eq!((manifest.crossings, manifest.to_stop + manifest.near_misses), (lines(CROSSINGS), lines(TRUTH)));
        let read = std::fs::read(dir.path().join(MANIFEST)).expect("reads");
        assert_eq!(serde_json::from_slice::<Manifest>(&read).expect("a manifest"), manifest);
    }
}

/// A traveller's name as the lane reads it.
fn name_of(traveller: &Traveller) -> String {
    // 2026-11-27 at noon.
    let zone = || read(&traveller.mrz, UnixMillis(1_795_780_800_000)).expect(&traveller.mrz);
    if traveller.mrz.is_empty() { traveller.name.clone() } else { zone().name.expect("a name") }
}

#[test]
fn the_ground_truth_matches_the_generated_data() {
    let mut whys = BTreeSet::new();
    for seed in 0..3 {
        let border = Border::new(BorderConfig { seed, people: 6_000, days: 1 });
        let lookouts: BTreeMap<String, _> =
            border.lookouts().map(|lookout| (lookout.reference.clone(), lookout)).collect();
        let reported: BTreeMap<String, _> = border.documents().map(|it| (it.reference.clone(), it)).collect();
        let agencies: BTreeSet<&str> = lookouts.keys().filter_map(|it| Some(it.rsplit_once('-')?.0)).collect();
        assert_eq!((lookouts.len(), agencies.len()), (600, 20));
        for Call { crossing, truth } in border.calls() {
            for Truth { traveller, stop, why, record, who, .. } in truth {
                whys.insert(why);
                assert_eq!(stop, why.stops());
                let Some(index) = (traveller as usize).checked_sub(1) else {
                    let plate = lookouts[&record].plate.as_deref().expect("a plate");
                    let (number, state) = plate.split_once(':').expect("a state");
                    assert!(crossing.plate == who && crossing.plate.ends_with(number));
                    assert_eq!(crossing.plate.starts_with(state), stop, "{why}");
                    continue;
                };
                let name = name_of(&crossing.travellers[index]);
                assert!(!name.is_empty() && !who.is_empty());
                match why {
                    Why::Document => assert_ne!(reported[&record].status, "valid"),
                    _ => assert!(lookouts[&record].name.is_some(), "{record}"),
                }
                if why == Why::NoBirthDate {
                    let written = |name: &str| name.to_uppercase().replace('-', " ");
                    assert_eq!((lookouts[&record].dob.as_ref(), written(&name)), (None, written(&who)));
                }
            }
        }
    }
    assert!(whys.len() >= 11, "{whys:?}");
}

#[test]
fn crossings_are_ordered_and_have_valid_documents_and_ports() {
    let border = Border::new(BorderConfig { seed: 2, people: 3_000, days: 2 });
    let (mut last, mut crossings_by_plate) = (String::new(), BTreeMap::new());
    for Call { crossing, .. } in border.calls() {
        assert!(last <= crossing.at, "{last} {}", crossing.at);
        last.clone_from(&crossing.at);
        assert!(port_of(&crossing.port).is_some());
        assert!((1..=5).contains(&crossing.travellers.len()));
        assert_eq!(crossing.mode != "land", !crossing.conveyance.is_empty());
        for traveller in crossing.travellers.iter().filter(|traveller| !traveller.mrz.is_empty()) {
            let zone = read(&traveller.mrz, UnixMillis(1_795_780_800_000)).expect(&traveller.mrz);
            assert!(zone.checks.iter().all(|check| check.result == CheckResult::Ok) && !zone.expired);
        }
        if crossing.mode == "land" && !crossing.plate.is_empty() {
            *crossings_by_plate.entry(crossing.plate).or_insert(0) += 1;
        }
    }
    assert!(last.starts_with("2026-03-03T23"), "{last}");
    // Commuters' cars cross four times: there and back on both days.
    assert!(crossings_by_plate.values().filter(|times| **times == 4).count() > 100);
}
