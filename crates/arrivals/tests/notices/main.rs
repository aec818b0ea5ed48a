//! Reading notices, and writing their acknowledgements.

mod fuzz;
mod outside;
mod reading;

use arrivals::{Acknowledgement, Action, Kind, Notice, Outcome, Status, Traveller};

const ENOAD: &str = include_str!("../samples/enoad.xml");
const EAPIS: &str = include_str!("../samples/eapis.xml");
const CANCELLATION: &str = include_str!("../samples/cancellation.xml");

fn read(text: &str) -> Notice {
    arrivals::read(text.as_bytes()).expect("readable")
}

/// The first element with a name, with its tags.
fn element<'a>(text: &'a str, name: &str) -> &'a str {
    let (start, end) = (text.find(&format!("<{name}>")), text.find(&format!("</{name}>")));
    &text[start.expect("a start tag")..end.expect("an end tag") + name.len() + 3]
}

/// An answer that repeats everything that a notice can put into one.
fn acknowledgement(notice: &Notice) -> String {
    let outcome = |it: &Traveller| Outcome {
        id: "1".into(),
        surname: it.surname.clone(),
        given_names: it.given_names.clone(),
        locator: it.locator.clone(),
        result: "unchecked".into(),
        sequence: 1,
        problems: it.problems.clone(),
    };
    let answer = Acknowledgement {
        status: Status::Accepted,
        notice_id: notice.id.clone(),
        warnings: notice.warnings.clone(),
        journey: Some(notice.journey.clone()),
        travellers: notice.travellers.iter().map(outcome).collect(),
        ..Acknowledgement::default()
    };
    answer.to_xml()
}
