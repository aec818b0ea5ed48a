//! The fuzz targets. As tests they run for a second; `BOLERO_RANDOM_TEST_TIME_MS` sets another time.

use xml::Node;

use super::*;

/// Edits a valid message. Most edits move whole lines or change values, so that the XML often stays well formed.
fn mutated(sample: &str, script: &[u8]) -> Vec<u8> {
    const VALUES: [&str; 8] = ["", "?", "\u{738b}", "&amp;", "&x;", "<a/>", "2030-02-30", "\u{df}\u{0}"];
    let mut lines = Vec::from_iter(sample.lines().map(Vec::from));
    for edit in script.chunks_exact(4).take(1 + script.len() % 6) {
        let [at, other] = [edit[1], edit[2]].map(|it| usize::from(it) % lines.len());
        let (mut line, position) = (lines[at].clone(), usize::from(edit[2]));
        match edit[0] % 5 {
            0 => line.clear(),
            1 => line.extend(&lines[other]),
            2 => line = std::mem::replace(&mut lines[other], line),
            3 => line.insert(position % (line.len() + 1), edit[3]),
            _ => {
                let start = line.iter().position(|it| *it == b'>').map_or(0, |it| it + 1);
                let end = line.iter().rposition(|it| *it == b'<').unwrap_or(0).max(start);
                line.splice(start..end, VALUES[usize::from(edit[3]) % VALUES.len()].bytes());
            }
        }
        lines[at] = line;
    }
    lines.join(&b'\n')
}

/// The number of elements that have a surname.
fn named(node: &Node, surname: &str) -> usize {
    let has_one = node.children.iter().any(|it| it.name.eq_ignore_ascii_case(surname));
    usize::from(has_one) + node.children.iter().map(|it| named(it, surname)).sum::<usize>()
}

fn check(message: &[u8]) {
    let Ok(notice) = arrivals::read(message) else { return };
    assert!(!notice.journey.number.is_empty() && !notice.journey.departure.is_empty());
    let answer = xml::parse(acknowledgement(&notice).as_bytes(), usize::MAX).expect("well formed");
    assert_eq!(answer.all("Traveller").count(), notice.travellers.len());
    let surname = match notice.kind {
        Kind::Enoad => "LAST_NAME",
        Kind::Eapis => "Surname",
        Kind::Cancellation => return assert_eq!(notice.action == Action::CancelJourney, notice.travellers.is_empty()),
    };
    if let Ok(whole) = xml::parse(message, usize::MAX) {
        assert!(notice.travellers.len() >= named(&whole, surname), "nobody is dropped");
    }
    for it in notice.travellers.iter().filter(|it| it.problems.is_empty()) {
        assert!(!it.surname.is_empty() && !it.given_names.is_empty() && !it.nationality.is_empty());
        assert!(it.birth_date.len() == 10 && it.documents.iter().any(|document| document.kind != "visa"));
    }
}

#[test]
fn fuzz_enoad() {
    bolero::check!().for_each(|script: &[u8]| check(&mutated(ENOAD, script)));
}

#[test]
fn fuzz_eapis() {
    bolero::check!().for_each(|script: &[u8]| check(&mutated(EAPIS, script)));
}

#[test]
fn fuzz_cancellation() {
    bolero::check!().for_each(|script: &[u8]| check(&mutated(CANCELLATION, script)));
}
