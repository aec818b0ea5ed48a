//! ANSI/NIST-ITL, from one partner through the cluster to another.

use super::*;

/// The start of a PNG of one pixel.
const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\0\x01\0\0\0\x01\x08\0\0\0\0";

/// A record with these fields, which are separated by `|`.
fn record(kind: u8, fields: &str, image: &[u8]) -> Vec<u8> {
    let rest = [fields.replace('|', "\x1d").as_bytes(), image, b"\x1c"].concat();
    let tag = format!("{kind}.001:");
    [format!("{tag}{:04}\x1d", tag.len() + 5 + rest.len()).into_bytes(), rest].concat()
}

fn transaction(day: &str, fields: &str) -> Vec<u8> {
    let header = format!("1.002:0500|1.003:1\x1f2\x1e2\x1f00\x1e10\x1f01|1.004:CAR|1.005:{day}|1.009:{day}01");
    let face = record(10, "10.002:01|10.003:FACE|10.011:PNG|10.999:", PNG);
    [record(1, &header, b""), record(2, &format!("2.002:00|2.014:123456AB7|{fields}"), b""), face].concat()
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_booking_is_passed_on_with_its_face_and_then_withdrawn() {
    let site = Site::start(1);
    for (name, fields) in [("bureau", vec![]), ("ident", vec!["names".into(), "photograph".into()])] {
        site.declare(v1::Interface { format: "nist-itl".into(), fields, ..lookouts(&site, name, "folder", name) });
    }
    let booking = transaction("20300101", "2.018:BRANDT,IVO|2.022:19700102|2.701:W-1|2.702:1");
    site.drop_file("bureau", "cut.an2", &booking[..booking.len() - 1]);
    site.drop_file("bureau", "whole.an2", &booking);
    let _gateway = site.gateway();
    let has_face = |file: &Vec<u8>| file.windows(PNG.len()).any(|part| part == PNG);
    until("the face is passed on", || site.sent_files("ident").iter().any(has_face));
    let sent = site.sent_files("ident");
    assert!(count(&sent, "2.018:BRANDT,IVO") > 0);
    assert_eq!(count(&sent, "2.022:") + count(&sent, "birth_dates"), 0, "the fields leave out the date of birth");
    until("the cut file is a dead letter", || {
        dead_letters(&site, "bureau").iter().any(|it| it.reason.contains("is cut short"))
    });

    site.drop_file("bureau", "deletion.an2", transaction("20300102", "2.701:W-1|2.702:2|2.703:delete"));
    until("the deletion is passed on", || count(&site.sent_files("ident"), "2.703:delete") > 0);
}
