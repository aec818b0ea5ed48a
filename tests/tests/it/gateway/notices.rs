//! Notices of vessels and private aircraft, through a drop folder and the command line.

use super::*;

const ENOAD: &str = include_str!("../../../../crates/arrivals/tests/samples/enoad.xml");
const EAPIS: &str = include_str!("../../../../crates/arrivals/tests/samples/eapis.xml");
const CANCELLATION: &str = include_str!("../../../../crates/arrivals/tests/samples/cancellation.xml");

#[test]
fn a_vessels_notice_is_answered_updated_and_cancelled_and_a_pilots_is_submitted() {
    let site = Site::start(1);
    site.declare(v1::Interface { format: "enoad".into(), ..carrier(lookouts(&site, "ships", "folder", "ships")) });
    let _gateway = site.gateway();
    let sent = |text: &str| count(&site.sent_files("ships"), text);
    let journey = || {
        let listed = site.runtime.block_on(site.client("supervisor").list_flights(Default::default())).unwrap();
        let [flight] = <[_; 1]>::try_from(listed.flights).unwrap();
        (flight.journey.unwrap().arrival, flight.counts.unwrap().travellers)
    };

    site.drop_file("ships", "1.xml", ENOAD);
    until("the notice is answered", || sent("<Status>accepted<") == 1);
    assert_eq!(sent("<Traveller>"), 3);
    create(&site, "Maren Elise Thornquist");
    let is_withdrawal = |file: &Vec<u8>| {
        ["<Status>changed<", "Thornquist", "<Result>review<"]
            .iter()
            .all(|it| String::from_utf8_lossy(file).contains(it))
    };
    until("the change is pushed", || site.sent_files("ships").iter().any(is_withdrawal));

    // The update has another time of arrival, and omits the passenger.
    let (head, _) = ENOAD.split_once("<NONCREW_LIST>").unwrap();
    site.drop_file("ships", "2.xml", format!("{head}</NOTICE>").replace("Initial", "Update").replace("18:30", "21:00"));
    until("the update is answered", || sent("<Status>accepted<") == 2);
    assert_eq!(journey(), ("2030-03-14T21:00".into(), 3));
    site.drop_file("ships", "3.xml", CANCELLATION);
    until("the cancellation is answered", || sent("<Status>accepted<") == 3);
    assert_eq!(journey(), ("2030-03-14T21:00".into(), 2));

    site.drop_file("ships", "4.xml", ENOAD.replace("Quiet Heron", ""));
    until("the faulty notice is rejected", || sent("<Error>VESSEL/NAME: is missing<") == 1);
    assert!(dead_letters(&site, "ships").iter().any(|it| it.reason == "VESSEL/NAME: is missing"));

    let (cli, answer) = (site.playground.cli_as("supervisor"), site.playground.text_path("answer.xml"));
    let file = site.playground.write("pilot.xml", EAPIS.replace("1979-01-12", "12/01/1979"));
    let report = cli.json(&["manifest", "check", &file]);
    assert_eq!((&report["type"], &report["travellers"][1]["unchecked"]), (&json!("eAPIS"), &json!(true)));
    let submitted = cli.json(&["manifest", "submit", &file, "--answer", &answer]);
    assert_eq!(submitted["receipts"][0]["results"][1]["result"], "unchecked");
    assert!(std::fs::read_to_string(answer).unwrap().contains("<Problem>person 2: Birthdate: is not a date"));
    let cut = site.playground.write("cut.xml", EAPIS.replace("</Manifest>", ""));
    cli.run(&["manifest", "submit", &cut]).fails(1, &["cut short"]);
}
