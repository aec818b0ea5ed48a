//! The fuzz targets. As tests they run for a second each; `BOLERO_RANDOM_TEST_TIME_MS` sets another time.

use std::panic::AssertUnwindSafe;

use super::*;

const BYTES: [u8; 12] = [0, 1, 0x04, 0x1f, 0x24, 0x30, 0x7f, 0x80, 0x81, 0x84, 0xfe, 0xff];

/// Edits a valid input, because random bytes alone get no further than the first tag. Most edits keep the lengths.
fn mutated(seeds: &[Vec<u8>], script: &[u8]) -> Vec<u8> {
    let [choice, count, edits @ ..] = script else { return script.to_vec() };
    if *count == 0xff {
        return edits.to_vec();
    }
    let mut bytes = seeds[usize::from(*choice) % seeds.len()].clone();
    for edit in edits.chunks_exact(4).take(1 + usize::from(count % 4)) {
        let at = usize::from(u16::from_le_bytes([edit[1], edit[2]])) % (bytes.len() + 1);
        let (one, many) = (at..bytes.len().min(at + 1), at..bytes.len().min(at + usize::from(edit[3] % 64)));
        let (range, new) = match edit[0] % 8 {
            0 => (many, Vec::new()),
            1 => (at..at, bytes[many].to_vec()),
            2 => (many.clone(), vec![BYTES[usize::from(edit[0]) % BYTES.len()]; many.len()]),
            3 | 4 => (one, vec![BYTES[usize::from(edit[3]) % BYTES.len()]]),
            _ => (one, vec![edit[3]]),
        };
        bytes.splice(range, new);
    }
    bytes
}

fn check_file(bytes: &[u8]) {
    let Ok(file) = read_trust_file(bytes) else { return };
    for list in &file.master_lists {
        assert_eq!(list.problem.is_none(), list.signature_valid && list.signer_chains);
        assert!(list.items.end <= file.items.len());
    }
    let store = TrustStore::from_files(vec![file.clone()]);
    for found in &file.items {
        assert_eq!(*found, item(&found.der));
        assert!(!found.subject.contains(char::is_control) && found.subject.chars().count() <= 512);
        assert!(!store.standing(found, NOW).is_usable() || found.not_after.is_none_or(|end| NOW <= end));
    }
    assert!(store.revocation_status(NOW).len() <= file.certificates());
}

#[test]
fn fuzz_certificates_and_crls() {
    let mut seeds: Vec<_> = read_trust_file(ALGORITHMS).unwrap().items.into_iter().map(|it| it.der).collect();
    seeds.extend([utopia().seal_signer(), utopia().crl(), [utopia().csca(), utopia().crl()].concat()]);
    bolero::check!().for_each(|script: &[u8]| check_file(&mutated(&seeds, script)));
}

#[test]
fn fuzz_master_lists_pem_and_ldif() {
    let authority = utopia();
    let list = authority.master_list(&[authority.csca(), authority.link(&authority.successor())]);
    let seeds = [list, authority.trust_pem().into(), files::ldif(&authority).into()];
    bolero::check!().for_each(|script: &[u8]| check_file(&mutated(&seeds, script)));
}

#[test]
fn fuzz_chips() {
    check_mutated_chips(utopia().store(), &[utopia().passport(ZONE, FACE)]);
}

#[test]
#[ignore = "needs ../shared/data/emrtd"]
fn fuzz_public_sample_chips() {
    let dir = shared("made");
    let chips = ["rsa-pss", "p256", "sha1"].map(|name| chip_in(&dir.join(name)));
    check_mutated_chips(load(entries(&dir.join("trust"))), &chips);
}

fn check_mutated_chips(store: TrustStore, chips: &[Chip]) {
    let store = AssertUnwindSafe(store);
    bolero::check!().for_each(|script: &[u8]| {
        let [choice, script @ ..] = script else { return };
        let chip = &chips[usize::from(choice / 4) % chips.len()];
        let mut parts = [chip.sod.clone(), chip.dg1.clone(), ZONE.into()];
        let part = &mut parts[usize::from(choice % 4).saturating_sub(1)];
        *part = mutated(std::slice::from_ref(part), script);
        let [sod, dg1, printed] = &parts;
        let Ok(report) = verify(&store, sod, &[dg1, &chip.dg2], Some(&String::from_utf8_lossy(printed)), NOW) else {
            return;
        };
        assert_eq!(report.result, report.reasons.first().map_or(Outcome::Valid, |worst| worst.outcome));
        assert_eq!(report.zone == ZoneMatch::Differs, !report.differing_fields.is_empty());
        if report.result == Outcome::Valid {
            assert!(report.signature_valid && report.hashes_valid);
            // A reader may include the padding of the chip's file.
            let padding = dg1.strip_prefix(chip.dg1.as_slice()).expect("a valid DG1 is the signed one");
            assert!(padding.iter().all(|byte| matches!(byte, 0 | 0xff)), "{padding:?}");
        }
    });
}

#[test]
fn fuzz_seals() {
    check_mutated_seals(&[utopia().visa_seal(VISA, "L898902C3", 1, 90), utopia().emergency_seal(TD2)]);
}

#[test]
#[ignore = "needs ../shared/data/emrtd"]
fn fuzz_public_sample_seals() {
    check_mutated_seals(&[read(shared("seals").join("arrival-attestation.bin"))]);
}

fn check_mutated_seals(seeds: &[Vec<u8>]) {
    let store = AssertUnwindSafe(utopia().store());
    let genuine: Vec<_> = seeds.iter().map(|seal| verify_seal(&store, seal, NOW).unwrap()).collect();
    bolero::check!().for_each(|script: &[u8]| {
        let Ok(report) = verify_seal(&store, &mutated(seeds, script), NOW) else { return };
        assert!(report.result != Outcome::Valid || genuine.contains(&report));
        assert_eq!(report.compare_holder(ZONE) == ZoneMatch::NotCompared, report.holder.is_none());
    });
}
