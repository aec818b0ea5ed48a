//! Damaged and oversized input: no traveller vanishes, and none passes as checked with the wrong identity.

use super::*;

fn assert_nobody_vanishes(original: &str, damaged: &[u8]) {
    let Ok(transmission) = read(damaged) else { return };
    let (expected, shown) = (identities(&one(original)), String::from_utf8_lossy(damaged));
    let found: Vec<&Traveller> = transmission.manifests.iter().flat_map(|manifest| &manifest.travellers).collect();
    assert!(found.len() >= expected.len() || !transmission.unreadable.is_empty(), "{shown}");
    for traveller in found {
        assert!(traveller.unchecked() || expected.contains(&identity(traveller)), "{traveller:?} in {shown}");
    }
}

#[test]
fn truncation_at_any_byte_is_noticed() {
    for text in [PAXLST, PNRGOV] {
        for end in 0..text.find("UNZ").unwrap() {
            let cut = &text.as_bytes()[..end];
            assert!(!read(cut).is_ok_and(|transmission| transmission.unreadable.is_empty()), "{end}");
            assert_nobody_vanishes(text, cut);
        }
    }
}

#[test]
fn a_message_after_a_truncated_one_is_read() {
    for end in PAXLST.find("BGM").unwrap()..PAXLST.find("UNT").unwrap() {
        let transmission = read(&[&PAXLST.as_bytes()[..end], PAXLST.as_bytes()].concat()).unwrap();
        assert!(transmission.manifests[0].truncated);
        assert_eq!(transmission.manifests[1].travellers, one(PAXLST).travellers);
    }
}

#[test]
fn no_lost_terminator_hides_a_traveller() {
    for text in [PAXLST, PNRGOV] {
        for (at, _) in text.match_indices("'\n") {
            for instead in ["", "?'", " "] {
                let damaged = format!("{}{instead}{}", &text[..at], &text[at + 1..]);
                assert_nobody_vanishes(text, damaged.as_bytes());
            }
        }
    }
}

#[test]
fn a_bad_traveller_is_reported_by_segment_and_the_others_are_still_read() {
    for (from, to, expected) in [
        ("290101", "290230", "26 (DTM): the date of birth"),
        ("290101", "000000", "26 (DTM): the date of birth"),
        ("290101", "20500101", "26 (DTM): the date of birth"),
        ("NAD+DDU", "NAD+XX", "24 (NAD): the qualifier"),
        ("NAD+DDU", "NAD+MS", "24 (NAD): the qualifier"),
        ("NAD+DDU", "NXD+DDU", "24: a traveller starts here"),
        ("NAD+DDU+++NG:WYATT'", "", "24 (ATT): a traveller starts here"),
        ("NG:WYATT", ":WYATT", "24 (NAD): the surname is missing"),
        ("NG:WYATT", "TBA", "24 (NAD): the name is a placeholder"),
        ("NG:WYATT", "N'G:WYATT", "25: unknown segment"),
        ("WYATT", "WY?TT", "24 (NAD): a name or document number has a character"),
        ("WYATT", &"W".repeat(101), "24 (NAD): a value is longer"),
        ("K3000003'", "K3000003", "28 (DOC): the segment has no terminator"),
        ("K3000003", "", "28 (DOC): the document has no number"),
        ("DOC+P+K3000003", "DTM+36:350101", "28 (DTM): this belongs to no document"),
        ("DOC+P+K3000003'", &"DOC+P+1'".repeat(9), "36 (DOC): the traveller has more than 8"),
    ] {
        let manifest = one(edited(PAXLST, from, to));
        assert_eq!(unchecked(&manifest), [false, true, false], "{to}");
        let problem = manifest.travellers[1].problems[0].to_string();
        assert!(problem.starts_with(&format!("message 1, segment {expected}")), "{problem}");
    }
    for (from, to) in [("04APR80", "31APR80"), ("80000008/NOR", "80000008")] {
        assert_eq!(unchecked(&one(edited(PNRGOV, from, to))), [false, false, true, false, false]);
    }
    let cyrillic: Vec<u8> = edited(PAXLST, "UNOA", "UNOE").chars().map(|c| c as u8).collect();
    assert_eq!(unchecked(&one(cyrillic)), [false, false, true]);
}

#[test]
fn a_wrong_segment_count_is_only_a_warning() {
    let manifest = one(edited(PAXLST, "UNT+34", "UNT+099"));
    assert_eq!(manifest.travellers, one(PAXLST).travellers);
    assert_eq!(manifest.warnings[0].cause, "UNT counts 99 segments, but there are 34");
}

#[test]
fn travellers_who_cannot_be_placed_make_the_input_unreadable() {
    for (from, to, cause) in [
        ("UNE", "NAD+FL+++LATE:LEE'UNE", "outside any message"),
        ("UNT", "BGM+745+XR'TDT+20+YY9'NAD+FL+++LATE:LEE'UNT", "another list starts"),
        ("UNE+1", "UNE+2", "counts more messages"),
        ("CNT+42:160", &"X".repeat(MAX_SEGMENT_BYTES + 1), "no terminator within"),
    ] {
        let transmission = read(edited(PAXLST, from, to).as_bytes()).unwrap();
        assert_eq!(identities(&transmission.manifests[0]), identities(&one(PAXLST)));
        assert!(transmission.unreadable[0].cause.contains(cause), "{:?}", transmission.unreadable);
    }
    assert_eq!(read(b""), Err(ReadError::NoMessage));
}

#[test]
fn limits_are_errors_and_not_silent_cuts() {
    let travellers = |count| paxlst(&"NAD+FL+++A'".repeat(count));
    assert_eq!(one(travellers(MAX_TRAVELLERS)).travellers.len(), MAX_TRAVELLERS);
    for (input, expected) in [
        (" ".repeat(MAX_BYTES + 1), "bytes"),
        (travellers(MAX_TRAVELLERS) + &travellers(1), "travellers"),
        (travellers(0).repeat(MAX_MESSAGES + 1), "messages"),
        (paxlst(&"A'".repeat(MAX_SEGMENTS)), "segments"),
        (paxlst(&"TDT+20+ZZ1'".repeat(MAX_LEGS + 1)), "legs in a message"),
        ("UNZ+".repeat(4_001), "envelope segments"),
        (edited(PNRGOV, "+KARI:A:2", &"+A".repeat(1_000)), "travellers in a reservation"),
    ] {
        assert!(
            matches!(read(input.as_bytes()), Err(ReadError::TooLarge { what, .. }) if what == expected),
            "{expected}"
        );
    }
    let warnings = one(paxlst(&"A'".repeat(500))).warnings;
    assert_eq!((warnings.len(), warnings[100].cause.as_str()), (101, "further faults are not listed"));
}
