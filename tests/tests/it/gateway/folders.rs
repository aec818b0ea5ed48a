//! Drop folders.

use portcullis_tests::{Playground, PlaygroundOptions};

use super::*;

#[test]
fn the_playgrounds_folders_answer_a_carrier_push_a_change_and_keep_bad_files() {
    let mut playground = Playground::prepare(PlaygroundOptions { nodes: 1, ..Default::default() });
    playground.start_with_flags(&["--gateway"]);
    let site = Site::on(playground);
    site.drop_file("sample-carrier", "flight.edi", FLIGHT);
    site.drop_file("sample-feed", "cut.json", &LOOKOUT[..40]);
    site.drop_file("sample-feed", "huge.json", "x".repeat(TOO_LARGE));
    site.drop_file("sample-feed", "unfinished.part", "{");
    let lookout_id = create(&site, "Outbound Person");
    until("both may board", || count(&site.sent_files("sample-carrier"), BOARD) >= 2);

    site.drop_file("sample-feed", "lookout.json", LOOKOUT);
    until("the change is pushed", || count(&site.sent_files("sample-carrier"), REVIEW) > 0);
    assert_eq!(count(&site.sent_files("sample-carrier"), "ictional"), 0, "a carrier learns no reason");
    until("the feed has the officer's lookout", || count(&site.sent_files("sample-feed"), &lookout_id) > 0);

    until("the huge file is kept", || site.files("sample-feed/rejected").iter().any(|file| file.len() == TOO_LARGE));
    let letters = dead_letters(&site, "sample-feed");
    assert!(letters.iter().any(|it| it.reason.ends_with("huge.json: the message is larger than 8 MiB")), "{letters:?}");
    assert!(letters.iter().any(|it| it.size >= 40), "{letters:?}");
    assert_eq!(site.files("sample-feed/in"), [b"{"]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_file_with_too_many_bad_rows_is_kept_and_holds_nothing_up() {
    let site = Site::start(1);
    site.declare(lookouts(&site, "police", "folder", "police"));
    let bad = message(1..1_200).replace("\"refer\"", "\"unheard-of\"");
    site.drop_file("police", "1.json", &bad);
    site.drop_file("police", "2.json", message(0..1));
    let gateway = site.gateway();
    gateway.wait_metric("police", "received_total", 1..);
    assert_eq!(site.files("police/rejected"), [bad.into_bytes()]);
    stored_once(&site, 1);
    gateway.wait_metric("police", "dead_letters", 1..=1_000);
}
