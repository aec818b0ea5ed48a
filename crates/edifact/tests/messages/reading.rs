//! Intact messages, in the forms in which they arrive.

use super::*;

#[test]
fn a_passenger_list_is_read_in_full() {
    let manifest = one(PAXLST);
    let expected = [
        "O'DALY/MAEVE ANN/1972-09-07/PA1000001,V2000002",
        "NG/WYATT/2029-01-01/K3000003",
        "MÜLLER/NENAD/1931-01-01/C4000004",
    ];
    assert_eq!(identities(&manifest), expected);
    assert_eq!((unchecked(&manifest), &manifest.warnings), (vec![false; 3], &vec![]));
    assert_eq!((manifest.transaction.as_str(), manifest.revision, manifest.total), ("T900", Some(2), Some(160)));
    assert_eq!(manifest.part, Some(Part { number: 1, last: true }));
    let leg = manifest.border_leg().unwrap();
    assert_eq!([&leg.carrier, &leg.number, &leg.from, &leg.to], ["ZZ", "123", "LHR", "JFK"]);
    assert_eq!(leg.arrival.unwrap().to_string(), "2030-03-14T12:05");
    let first = &manifest.travellers[0];
    assert_eq!([&first.sex, &first.nationality, &first.locator, &first.seat], ["F", "IRL", "LOC001", "12A"]);
    assert_eq!([&first.documents[0].issuer, &first.documents[1].issuer], ["IRL", "USA"]);
    assert_eq!((first.segment, first.verified, manifest.travellers[1].role), (11, Some(true), Role::TransitPassenger));
}

#[test]
fn wrappers_separators_and_encodings_do_not_change_the_result() {
    let bare = edited(PAXLST, "UNA:+.? '\n", "");
    let level_b = bare.replace("'\n", "\x1c").replace('+', "\x1d").replace(':', "\x1f").replace('?', "");
    let forms: [Vec<u8>; 10] = [
        format!("\x01QU UNAXXZZ\r\n.LHRKKZZ 140700 it's UNABLE\r\n\x02{PAXLST}\x03\r\nNNNN Don't reply.").into(),
        PAXLST.replace('+', "*").replace("'\n", "$").replace(':', "|").replace('?', "\\").into(),
        PAXLST.replace("'\n", "\r\n").into(),
        PAXLST.replace('\n', " \t\n  ").into(),
        edited(PAXLST, "? '", "?'").into(),
        edited(PAXLST, "720907", " 7209 07").into(),
        PAXLST.chars().map(|c| c as u8).collect(),
        format!("\u{feff}{PAXLST}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        level_b.into(),
        bare.into(),
    ];
    for (index, form) in forms.iter().enumerate() {
        assert!(is_edifact(form));
        assert_eq!(one(form), one(PAXLST), "form {index}");
    }
    assert!(!is_edifact(b"surname,given\nUNH+,LUNA\n"));
}

#[test]
fn values_that_end_in_a_tag_are_not_taken_for_segments() {
    let text = edited(&edited(PAXLST, "ZZ123/300314", "INTERCOM"), "1 QUAY ST+ALBANY", "WAYANAD+MEDOC");
    let manifest = one(text.replace("EXAMPLE AIR+", "LATIF+").replace("BORDER+", "NEPTUNE+"));
    assert_eq!((unchecked(&manifest), manifest.part, manifest.warnings), (vec![false; 3], one(PAXLST).part, vec![]));
}

#[test]
fn lines_may_be_folded_anywhere() {
    for text in [PAXLST, PNRGOV] {
        let chars: Vec<char> = text.replace('\n', "").chars().collect();
        for width in 1..=80 {
            let lines: Vec<String> = chars.chunks(width).map(String::from_iter).collect();
            assert_eq!(one(lines.join("\r\n")), one(text), "{width}");
        }
    }
}

#[test]
fn an_input_may_hold_several_interchanges_and_messages() {
    let two = edited(PAXLST, "UNE+1", &(paxlst("BGM+250+CC'NAD+FM+++PILOT:PAT'") + "UNE+2"));
    let transmission = read((two.replace('+', "*") + "QU NEXT\n" + PNRGOV + CUSRES).as_bytes()).unwrap();
    let found: Vec<_> =
        transmission.manifests.iter().map(|m| (m.envelope.reference.as_str(), m.travellers.len())).collect();
    assert_eq!(found, [("77", 3), ("77", 1), ("78", 5)]);
    assert_eq!((transmission.manifests[1].list, transmission.manifests[1].action), (ListKind::Crew, Action::Change));
    assert_eq!(transmission.unreadable.iter().map(|problem| problem.message).collect::<Vec<_>>(), [4]);
}

#[test]
fn only_cancellations_and_close_outs_may_give_a_bare_reference() {
    for (codes, action, needs_name) in [
        ("745", Action::Add, true),
        ("745+CP", Action::Change, true),
        ("745+H", Action::Add, true),
        ("999+XF", Action::Add, true),
        ("745+XR", Action::CancelReservation, false),
        ("745+RP", Action::Remove, false),
        ("266+CLOB", Action::CloseOnBoard, false),
        ("266+CLNB", Action::CloseNotOnBoard, false),
    ] {
        let manifest = one(paxlst(&format!("BGM+{codes}'TDT+20+ZZ1'NAD+ZZZ'RFF+AVF:L1'NAD+FL'")));
        assert_eq!((manifest.action, unchecked(&manifest)), (action, vec![needs_name, true]), "{codes}");
    }
}

#[test]
fn the_border_leg_is_found_among_several() {
    for route in [
        "TDT+20+9Z07'LOC+92+DEL'DTM+189:3003130100'LOC+125+LHR'DTM+189:3003140900'LOC+87+JFK'LOC+130+ORD'",
        "TDT+20+9Z7'LOC+92+DEL'LOC+92+LHR'LOC+125+LHR'DTM+189:203003140900:203'LOC+87+JFK'",
        "TDT+20+YY1+++YY'LOC+92+DEL'LOC+92+LHR'TDT+20+9Z7+++YY'LOC+125+LHR'DTM+189:3003140900'LOC+87+JFK'",
        "TDT+20+007+++9Z'DTM+189:3003140900'LOC+87+JFK'LOC+125+LHR'",
    ] {
        let Leg { carrier, number, from, to, departure, .. } = one(paxlst(route)).border_leg().unwrap().clone();
        assert_eq!(
            [carrier, number, from, to, departure.unwrap().to_string()],
            ["9Z", "7", "LHR", "JFK", "2030-03-14T09:00"]
        );
    }
}

#[test]
fn reservations_give_each_traveller_their_own_documents() {
    let manifest = one(PNRGOV);
    let expected = [
        "LATIF/SAMIRAMRS/1995-02-02/500000005,V7000007",
        "LATIF/JAFAR/2029-03-03/600000006",
        "BERG/OLA/1980-04-04/80000008",
        "BERG/KARI//",
        "BERG/LIV/2029-05-05/",
    ];
    assert_eq!(identities(&manifest), expected);
    assert_eq!((unchecked(&manifest), &manifest.warnings, manifest.reservations), (vec![false; 5], &vec![], 2));
    assert_eq!(manifest.legs, one(PAXLST).legs);
    let first = &manifest.travellers[0];
    assert_eq!(first.other_names.iter().map(|name| &name.given).collect::<Vec<_>>(), ["SAMIRA", "SAMIRA NOOR"]);
    assert_eq!([&first.seat, &first.birthplace, &manifest.travellers[4].locator], ["21C", "LEEDS", "LOC002"]);
    assert_eq!(first.address, one(PAXLST).travellers[0].address);
}

#[test]
fn people_named_only_in_a_document_or_a_check_in_are_listed() {
    assert_eq!(identities(&one(edited(PNRGOV, "TIF+LATIF+JAFAR:IN:2'", ""))), identities(&one(PNRGOV)));
    assert_eq!(identities(&one(edited(PNRGOV, "ABI", "TRI++2'TIF+LATE+LEE:A:9'ABI")))[2], "LATE/LEE//");
}

#[test]
fn a_response_is_read_and_written_exactly() {
    let boarding = |text: &str| -> Result<Vec<Boarding>, ReadError> {
        Ok(read_cusres(text.as_bytes())?[0].results.iter().map(|result| result.boarding).collect())
    };
    assert_eq!(write_cusres(&read_cusres(CUSRES.as_bytes()).unwrap()[0]), CUSRES);
    assert_eq!(boarding(CUSRES).unwrap(), [Boarding::Board, Boarding::DoNotBoard]);
    assert_eq!(boarding(&edited(CUSRES, "0Z", "0Q")).unwrap()[0], Boarding::InsufficientData);
    for damaged in
        [&edited(CUSRES, "BOARD'", "BOARD"), &edited(CUSRES, "BOARD'\nERP+2", "BOARD"), &CUSRES[..280], PAXLST]
    {
        assert!(matches!(boarding(damaged), Err(ReadError::Unreadable(_))), "{damaged}");
    }
}
