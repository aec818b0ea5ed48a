//! The specimens in `../shared/data/aamva`, against the table of their README.

use std::path::Path;

use crate::{deliveries, read};

const EXPECTED: [(&str, &str, &str, &str, &str, &str, char); 6] = [
    ("standard-v1", "VA", "0123456789ABC", "JOHN Q PUBLIC", "1976-11-23", "2001-12-01", 'M'),
    ("standard-v10", "VA", "T64235789", "MICHAEL JOHN SAMPLE", "1986-06-06", "2024-12-10", 'M'),
    ("connecticut-v1", "CT", "990000001", "ADULT A CTLIC", "1961-01-01", "2015-01-01", 'F'),
    ("connecticut-v1-keyboard", "CT", "990000001", "ADULT A CTLIC", "1961-01-01", "2015-01-01", 'F'),
    ("georgia-v3", "GA", "100000001", "JANICE SAMPLE", "1957-07-01", "2013-02-01", 'F'),
    ("massachusetts-v8", "MA", "S12345678", "MORRIS T SAMPLE", "1971-12-31", "2021-08-16", 'M'),
];

#[test]
#[ignore = "needs ../shared/data/aamva"]
fn public_samples_give_their_result_however_they_are_delivered() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/data/aamva");
    for (file, state, number, name, born, expires, sex) in EXPECTED {
        let expected =
            format!("AAMVA|issuer=US-{state}|number={number}|name={name}|born={born}|expires={expires}|sex={sex}|end");
        for (text, is_apart) in deliveries(&std::fs::read_to_string(dir.join(format!("{file}.txt"))).unwrap()) {
            let mut card = read(&text);
            assert_eq!(aamva::condense_all(&text).trim(), card.condensed(), "{text:?}");
            if !is_apart {
                card.names.truncate(1);
                card.numbers.truncate(1);
            }
            assert_eq!(card.condensed(), expected, "{text:?}");
        }
    }
}
