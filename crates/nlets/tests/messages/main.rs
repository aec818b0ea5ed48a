//! Queries and replies, with samples of our own.

mod fuzz;
mod outside;

use nlets::{Answer, Category, Confirmation, Inquiry, Purpose, Sender, Subject, check_sample, rap_sheet};

const SETTINGS: &str = "ori = TXCBP0001\nagency = Laredo port\nphone = 9565550100\nwarrants = TX\nhistories = TX\n";
const STOLEN: &str = "MKE/STOLEN VEHICLE\nORI/TX0570000 LIC/ABC1234 OCA/26-42\nNIC/V123456789 ARMED AND DANGEROUS";
const REGISTERED: &str = "<Vehicle><ConveyanceRegistrationPlateIdentification><IdentificationID>ABC1234\
    </IdentificationID></ConveyanceRegistrationPlateIdentification><ItemMakeName>Ford</ItemMakeName>\
    <RegistrationStatus><StatusText>Valid</StatusText></RegistrationStatus></Vehicle>";
const SHEET: &str = r#"<r:RapSheet xmlns:r="urn:r" xmlns:s="urn:s">
  <r:Agency s:id="a"><r:OrganizationName>Webb County Sheriff</r:OrganizationName></r:Agency>
  <r:RapSheetPerson>
    <r:PersonName><r:PersonGivenName>Iván</r:PersonGivenName><r:PersonSurName>Petrov</r:PersonSurName></r:PersonName>
    <r:PersonEyeColorText>Brown</r:PersonEyeColorText><r:PersonEyeColorText>Blue</r:PersonEyeColorText>
    <r:PersonSSNIdentification><r:IdentificationID>078-05-1120</r:IdentificationID></r:PersonSSNIdentification>
    <r:SubjectCautionInformationText>Violent</r:SubjectCautionInformationText>
  </r:RapSheetPerson>
  <r:RapSheetCycle><r:Arrest s:id="e"><r:ActivityDate><r:Date>2011-01-13</r:Date></r:ActivityDate>
    <r:ArrestCharge><r:ChargeText>Burglary</r:ChargeText></r:ArrestCharge></r:Arrest></r:RapSheetCycle>
  <r:ArrestAgencyAssociation><r:ActivityReference s:ref="e"/><r:OrganizationReference s:ref="a"/></r:ArrestAgencyAssociation>
</r:RapSheet>"#;

fn sender(more: &str) -> Sender {
    Sender::parse(&format!("{SETTINGS}{more}")).expect("valid settings")
}

fn car() -> Subject {
    Subject { plate: "TX ABC1234".into(), ..Subject::default() }
}

fn person(name: &str) -> Subject {
    Subject { name: name.into(), birth_date: "1970-01-02".into(), ..Subject::default() }
}

fn purpose() -> Option<Purpose> {
    Some(Purpose { code: "C".into(), attention: "ann".into() })
}

fn header(message: &str, name: &str) -> String {
    let root = xml::parse(message.as_bytes(), 1 << 20).expect("XML");
    root.at(&["NLETSMessageHeader"])[0].value(name).expect("a field")
}

fn text(text: &str) -> String {
    format!("<n2:ResponseText><![CDATA[{text}]]></n2:ResponseText>")
}

fn reply(query: &str, data: &str) -> String {
    let [key, from, to, control] =
        ["MessageKeyCodeText", "OriginatingORIID", "DestinationORIID", "DocumentControlFieldText"]
            .map(|name| header(query, name));
    format!(
        "<n2:NLETS xmlns:n2='urn:n'>\n<n2:NLETSMessageHeader><MessageKeyCodeText>{}</MessageKeyCodeText>\
         <OriginatingORIID>{to:0<9}</OriginatingORIID><DestinationORIID>{from}</DestinationORIID>\
         <DocumentControlFieldText>\n<![CDATA[{control}]]>\n</DocumentControlFieldText></n2:NLETSMessageHeader>\n\
         <n2:NLETSResponseData>{data}</n2:NLETSResponseData></n2:NLETS>",
        key.replace('Q', "R")
    )
}

/// The answer when a switch makes these replies.
fn run(
    sender: &Sender,
    subjects: &[Subject],
    purpose: Option<Purpose>,
    mut switch: impl FnMut(&str) -> Vec<u8>,
) -> Answer {
    let mut inquiry = Inquiry::new(sender, "query-1", subjects, purpose);
    for _round in 0..2 {
        inquiry.unsent().iter().for_each(|query| inquiry.receive(query, &switch(query.xml())));
    }
    inquiry.finish()
}

fn about_car(more: &str, data: &str) -> Answer {
    run(&sender(more), &[car()], None, |query| reply(query, data).into())
}

fn confirmation(subject: &Subject) -> Confirmation {
    Confirmation::new(&sender(""), "c-1", ("V123456789:26-42", "TX0570000"), subject, "ann", true).expect("a request")
}

#[test]
fn each_detail_goes_to_its_holder_and_each_reading_of_a_name_is_sent() {
    let driver = Subject { licence: Some(("US-NE".into(), "t-12".into())), ..person("Ana Ruiz O'Hara") };
    let vehicle = Subject { vin: "1M8GDM9AXKP042788".into(), ..car() };
    let mut sent = Vec::new();
    let answer = run(&sender(""), &[driver, vehicle], None, |query| {
        let mut node = &xml::parse(query.as_bytes(), 1 << 20).expect("XML");
        while let Some(last) = node.children.last() {
            node = last;
        }
        sent.push(
            [header(query, "MessageKeyCodeText"), header(query, "DestinationORIID"), node.text.clone()].join(" "),
        );
        reply(query, &text("NOT ON FILE")).into()
    });
    let persons = ["SWQ TX O'HARA,ANA RUIZ", "SWQ TX RUIZ O'HARA,ANA", "DQ NB T12"];
    let vehicles = ["RQ TX ABC1234", "RQ NL 1M8GDM9AXKP042788", "IVQ IP 1M8GDM9AXKP042788"];
    assert_eq!(sent, [persons, vehicles].concat());
    assert!(answer.is_clear() && answer.understood == 6);
}

#[test]
fn what_cannot_be_sent_or_gets_no_reply_is_a_gap() {
    let foreign = Subject { plate: "NL ABC1234".into(), ..Subject::default() };
    let boat = Subject { vin: "9074729".into(), ..car() };
    for subject in [foreign, boat, person("Иван"), Subject::default()] {
        let answer = run(&sender(""), &[car(), subject], None, |query| reply(query, &text("NO RECORD")).into());
        assert!(answer.gaps.iter().any(|it| it.starts_with("not sent: ")), "{answer:?}");
    }
    for subjects in [&[car()][..], &[]] {
        assert!(!Inquiry::new(&sender(""), "query-1", subjects, None).finish().is_clear());
    }
}

#[test]
fn only_a_bare_no_record_answer_to_this_query_is_clear() {
    for clear in ["NO RECORD", "lic/abc1234.lis/tx\r\n*** Not on file ***"] {
        assert!(about_car("", &text(clear)).is_clear(), "{clear}");
    }
    for other in [
        "",
        "RECORD",
        "LIC/ABC1234",
        "NO RECORD LIC/XYZ999",
        "NO RECORD. STOLEN FILE UNAVAILABLE",
        "LIC/ABC1234 FORD, NOT STOLEN",
        "NO RECORD STLN",
    ] {
        let answer = about_car("", &text(other));
        assert!(!answer.gaps.is_empty() && answer.records[0].category == Category::Unread, "{other}");
    }
    assert!(!about_car("", &(text("NO RECORD") + "<Flag/>")).is_clear());
    for (old, new, field) in [
        (">RR<", ">DR<", "MessageKeyCodeText"),
        (">TX0000000<", ">OK0000000<", "OriginatingORIID"),
        (">TXCBP0001<", ">TXCBP0002<", "DestinationORIID"),
        ("<DocumentControlFieldText>", "<DocumentControlFieldText>X", "DocumentControlFieldText"),
        ("</n2:NLETS>", "<n2:NLETSResponseData/></n2:NLETS>", "NLETS has"),
        ("</n2:NLETS>", "", "cut short"),
        ("<n2:NLETS ", "<!DOCTYPE a [<!ENTITY b 'c'>]><n2:NLETS ", "DOCTYPE"),
    ] {
        let answer =
            run(&sender(""), &[car()], None, |query| reply(query, &text("NO RECORD")).replace(old, new).into());
        assert!(answer.gaps.iter().any(|it| it.contains(field)), "{field}: {answer:?}");
    }
}

#[test]
fn one_state_does_not_answer_for_all() {
    let unplaced = [Subject { plate: "ABC1234".into(), ..Subject::default() }];
    for data in [text("NO RECORD"), REGISTERED.into()] {
        for (from, is_clear) in [("NL0000000", true), ("TX0000000", false)] {
            let switch = |query: &str| reply(query, &data).replace("NL0000000", from).into();
            assert_eq!(run(&sender("valid-status = valid"), &unplaced, None, switch).is_clear(), is_clear, "{from}");
        }
    }
}

#[test]
fn an_unknown_attribute_is_shown_and_not_understood() {
    for (data, tag) in [(text("NO RECORD"), "<n2:ResponseText"), (REGISTERED.into(), "<Vehicle")] {
        let with = |more| about_car("valid-status = valid", &data.replace(tag, &format!("{tag} {more}")));
        assert!(with("xmlns:s='urn:s' s:id='a'").is_clear());
        let answer = with("status='timeout'");
        assert!(!answer.is_clear() && answer.records[0].text.starts_with("status: timeout"), "{answer:?}");
    }
}

#[test]
fn a_registration_is_checked_only_with_a_status_that_the_operator_accepts() {
    let accepted = "valid-status = valid, active";
    let answer = about_car(accepted, REGISTERED);
    assert!(answer.is_clear() && answer.records[0].text.contains("Ford"));
    assert!(!about_car("", REGISTERED).is_clear());
    for (old, new) in [("Valid", "Revoked"), ("ABC1234", "ABC1235"), ("ItemMakeName", "Remark"), ("Ford", "Stolen")] {
        assert!(!about_car(accepted, &REGISTERED.replace(old, new)).is_clear(), "{new}");
    }
}

#[test]
fn a_name_or_status_in_an_unknown_element_is_not_understood() {
    let with = |more: &str| about_car("valid-status = valid, active", &format!("{REGISTERED}{more}")).is_clear();
    assert!(with("<Person><PersonName><PersonFullName>Al Bo</PersonFullName></PersonName></Person>"));
    for other in [
        "<SuspensionStatus>Active</SuspensionStatus>",
        "<Revocation><Date>2030-01-02</Date></Revocation>",
        "<MissingPerson><PersonFullName>Al Bo</PersonFullName></MissingPerson>",
    ] {
        assert!(!with(other), "{other}");
    }
}

#[test]
fn an_alert_is_a_hit_unless_it_is_denied() {
    for (said, category) in [
        ("NO WANTS OR WARRANTS", Category::Unread),
        ("NO OPEN WARRANTS", Category::Unread),
        ("NOT CURRENTLY REPORTED AS STOLEN", Category::Unread),
        ("PLATE NO. ABC1234 STOLEN", Category::StolenVehicle),
        ("NOT STOLEN. WANTED FOR HOMICIDE", Category::WantedPerson),
        ("OK: NO RECORD\nTX: MKE/STOLEN VEHICLE", Category::StolenVehicle),
    ] {
        let answer = about_car("", &text(said));
        assert_eq!((answer.records[0].category, answer.is_clear()), (category, false), "{said}");
    }
}

#[test]
fn a_stolen_vehicle_is_a_hit_that_its_holder_confirms_or_denies() {
    let answer = about_car("", &text(STOLEN));
    let hit = &answer.records[0];
    assert!(answer.gaps.is_empty() && hit.dangerous && hit.category == Category::StolenVehicle);
    assert_eq!([&hit.reference, &hit.holder, &hit.text], ["V123456789:26-42", "TX0570000", STOLEN]);
    let request = confirmation(&car());
    assert!([">SV<", ">U<", ">26-42<", ">V123456789<", ">ABC1234<"].iter().all(|it| request.xml().contains(it)));
    let read = |data| request.read(reply(request.xml(), &text(data)).as_bytes()).map(|it| it.map(|it| it.confirmed));
    assert_eq!(read("CON/Y.NIC/V123456789"), Ok(Some(true)));
    assert_eq!(read("CON/N.NIC/V123456789"), Ok(Some(false)));
    assert_eq!(read("CON/P.NIC/V123456789"), Ok(None));
    for unclear in ["CON/N", "CON/N.NIC/V123456780", "CON/N.CON/Y.NIC/V123456789", "NO RECORD NIC/V123456789"] {
        assert!(read(unclear).is_err(), "{unclear}");
    }
    for second in ["MKE/WANTED PERSON", "OWNER HAS A STATE WARRANT", "NIC/V12345"] {
        let two = about_car("", &text(&format!("{STOLEN}\n{second}"))).records.remove(0);
        let request = Confirmation::new(&sender(""), "c-2", (&two.reference, &two.holder), &car(), "ann", true);
        assert!(request.is_err(), "{second}");
    }
}

#[test]
fn an_identity_leads_to_its_rap_sheet_which_only_a_history_query_shows() {
    let answer = run(&sender(""), &[person("Petrov, Ivan")], purpose(), |query| {
        assert!(query.contains("<n2:PurposeCode>C<"));
        reply(query, &if query.contains(">TX0123<") { SHEET.into() } else { text("PETROV,IVAN SID/TX0123") }).into()
    });
    let expected = "CAUTION: Violent\nRap sheet\n  Person\n    Name: Iván Petrov\n    Eye color: Brown; Blue\n    \
        SSN number: [not shown]\n    Caution information: Violent\n  Cycle\n    Arrest\n      \
        By: Webb County Sheriff\n      Date: 2011-01-13\n      Arrest charge\n        Charge: Burglary\n  \
        Agency: Webb County Sheriff";
    assert_eq!((answer.records[1].text.as_str(), answer.gaps.len(), answer.is_clear()), (expected, 0, false));
    let unasked = about_car("", SHEET);
    assert!(unasked.records.is_empty() && !unasked.is_clear());
}

#[test]
fn ordinary_variants_give_the_same_rap_sheet() {
    let clean = rap_sheet::read(SHEET.as_bytes()).expect("a rap sheet");
    let declared = format!("<?xml version='1.0' encoding='ISO-8859-1'?>{SHEET}");
    let variants: [Vec<u8>; 4] = [
        format!("\u{feff}{}", SHEET.replace('\n', "\r\n")).into(),
        format!("\u{feff}{SHEET}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        declared.chars().map(|c| c as u8).collect(),
        SHEET.replace("<r:", "<").replace("</r:", "</").into(),
    ];
    variants.iter().for_each(|it| assert_eq!(rap_sheet::read(it).as_ref(), Ok(&clean)));
}

#[test]
fn samples_and_settings_are_explained() {
    let query = Inquiry::new(&sender(""), "query-1", &[car()], None).unsent().remove(0);
    let check = |data: &str| {
        check_sample(&sender("valid-status=valid"), reply(query.xml(), data).as_bytes())
            .unwrap_or_else(|it| it.to_string())
    };
    assert_eq!(check(&text("NO RECORD LIC/ZZ9")), "no record");
    assert_eq!(check(&text(STOLEN)), "a record of the category stolen-vehicle");
    assert_eq!(check(REGISTERED), "a record of the category vehicle-registration");
    assert_eq!(check(&text("?")), "the reply is not understood: read it");
    for (settings, fault) in [("", "ori is missing"), ("ori = TX", "ori must be"), ("# a\nori=1\nORI=2", "line 3")] {
        assert!(Sender::parse(settings).is_err_and(|it| it.to_string().starts_with(fault)), "{fault}");
    }
}
