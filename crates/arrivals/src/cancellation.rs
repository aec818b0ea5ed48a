//! Our own message that cancels a journey, or takes travellers off it.

use xml::Node;

use crate::fields::{Fields, is_named};
use crate::read::{TRAVELLERS_MAX, TREE_BYTES_MAX};
use crate::{Action, Error, Journey, Kind, Notice, Traveller};

/// It is read strictly, because a misreading would take the wrong people off a manifest.
pub fn read(message: &[u8]) -> Result<Notice, Error> {
    let root = xml::parse(message, TREE_BYTES_MAX)?;
    let mut fields = Fields::of(&root);
    let journey = Journey {
        mode: fields.required("Journey/Mode"),
        carrier: fields.text("Journey/Carrier"),
        number: fields.required("Journey/Number"),
        origin: fields.text("Journey/Origin"),
        departure: fields.required("Journey/Departure"),
        ..Journey::default()
    };
    let (scope, persons) = (fields.required("Scope").to_lowercase(), fields.at("Traveller"));
    fields.finish()?;
    let is_known = |child: &Node| ["Scope", "Journey", "Traveller"].iter().any(|name| is_named(child, name));
    if !root.children.iter().all(is_known) {
        return Err(Error::field("Cancellation", "may hold only Scope, Journey and Traveller"));
    }
    let action = match (scope.as_str(), persons.len()) {
        ("journey", 0) => Action::CancelJourney,
        ("travellers", 1..=TRAVELLERS_MAX) => Action::Cancel,
        _ => return Err(Error::field("Scope", "must be journey, without a Traveller, or travellers, with some")),
    };
    let travellers = persons.into_iter().zip(1..).map(traveller).collect::<Result<_, _>>()?;
    Ok(Notice { kind: Kind::Cancellation, action, id: String::new(), journey, travellers, warnings: Vec::new() })
}

fn traveller((node, number): (&Node, usize)) -> Result<Traveller, Error> {
    let mut fields = Fields::of(node);
    let traveller = Traveller {
        surname: fields.required("Surname"),
        given_names: fields.text("GivenNames"),
        birth_date: fields.required_date("BirthDate"),
        locator: fields.text("Locator").to_uppercase(),
        ..Traveller::default()
    };
    match fields.faults.first() {
        Some((path, cause)) => Err(Error::field(format!("Traveller {number}: {path}"), *cause)),
        None => Ok(traveller),
    }
}
