//! What a receiver needs besides the travellers: parties, cancelled reservations and reports.

use super::*;

fn received(text: &str) -> Received {
    read_input(text.as_bytes()).unwrap().messages.remove(0)
}

#[test]
fn a_response_keeps_the_qualifiers_and_routing_addresses_of_the_parties() {
    let inbound = received(&edited(PAXLST, "EXAMPLE AIR:ZZ+BORDER:ZZ", "A?+B:ZZ:DCS:1+BORDER::GATE")).parties;
    let back = Parties::new(inbound.recipient, inbound.sender);
    assert!(write_cusres_between(&Response::default(), &back).contains("UNB+UNOA:4+BORDER::GATE+A?+B:ZZ:DCS:1+"));
    let ackres =
        |is_processed| write_ackres(&one(PNRGOV), is_processed, &one(PNRGOV).envelope, &back).replace('\n', "");
    assert_eq!(
        ackres(true),
        "UNA:+.? 'UNB+IATA:1+BORDER::GATE+A?+B:ZZ:DCS:1+300313:0900+78'UNH+78+ACKRES:13:1:IA+PUSH1'MSG+:23+3'UNT+3+78'UNZ+1+78'"
    );
    assert!(ackres(false).contains("MSG+:23+8'"));
}

#[test]
fn only_a_whole_and_counted_push_cancels_by_omission() {
    assert!(received(PNRGOV).is_full_push && !received(PAXLST).is_full_push);
    for (from, to) in [("MSG+:22'", ""), (":22", ":141"), ("EQN+2", "EQN+3"), ("EQN+2'", ""), ("UNT+29+1'", "")] {
        assert!(!received(&edited(PNRGOV, from, to)).is_full_push, "{from} {to}");
    }
}

#[test]
fn an_update_cancels_a_bare_locator_unless_it_was_cut_off() {
    let full = edited(PNRGOV, "SRC'", "SRC'RCI+ZZ:GONE01'ORG'SRC'");
    let update = edited(&full, ":22", ":141");
    assert_eq!(received(&update).cancelled, ["GONE01"]);
    assert_eq!(identities(&received(&update).manifest), identities(&one(PNRGOV)));
    assert!(received(&full).cancelled.is_empty());
    for end in update.find("MSG").unwrap()..update.len() {
        assert!(received(&update[..end]).cancelled.iter().all(|it| it == "GONE01"), "{end}");
    }
}

#[test]
fn a_contrl_is_a_receipt_unless_it_rejects_something() {
    let rejections = |body: &str| {
        let text = format!("UNB+UNOA:4+ZZ+BORDER+300314:0702+80'UNH+1+CONTRL:D:3:UN'{body}UNT+3+1'UNZ+1+80'");
        let input = read_input(text.as_bytes()).unwrap();
        assert_eq!((input.reports, input.messages.len(), input.unreadable.len()), (1, 0, 0));
        assert!(is_edifact(text.as_bytes()));
        Vec::from_iter(input.rejections.into_iter().map(|problem| problem.cause)).concat()
    };
    for body in ["UCI+A1+BORDER+ZZ+7'", "UCI+A1+BORDER:ZZ+ZZ:ZZ+8'", "UCI+A1+BORDER+ZZ+7'UCM+1+CUSRES:D:05B:UN+7'"] {
        assert_eq!(rejections(body), "");
    }
    for body in ["UCI+A1+BORDER+ZZ+4+7'", "UCI+A1+BORDER+ZZ+7'UCM+1+CUSRES:D:05B:UN+4'UCS+2+15'", "UCI+A1'"] {
        assert_eq!(rejections(body), "the carrier rejected all or part of interchange A1");
    }
    assert!(!rejections("").is_empty() && !rejections("UCI+A1+BORDER+ZZ+7'NAD+FL+++LATE:LEE'").is_empty());
    assert_eq!(read_input(CUSRES.as_bytes()).unwrap().rejections.len(), 1);
}
