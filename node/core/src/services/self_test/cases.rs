//! Turns a record into the lane requests that should find it. Each identifier is presented alone, so that one cannot hide
//! the failure of another.

use model::base::date::BirthDate;
use model::records::lookout::{Lookout, Name, NameKind, Plate};
use model::records::travel_document::TravelDocument;
use proto::v1::{InspectRequest, Traveller};

/// A lane request with one of a lookout's identifiers.
#[derive(Debug)]
pub(super) struct Case {
    pub request: InspectRequest,
    pub is_alias: bool,
}

fn of_traveller(traveller: Traveller) -> InspectRequest {
    InspectRequest { travellers: vec![traveller], ..Default::default() }
}

/// One case for each name, the primary name first. All use the lookout's most exact birth date.
pub(super) fn of_names(lookout: &Lookout) -> Vec<Case> {
    let is_complete = |date: &&BirthDate| !date.circa && date.to.is_none() && date.from.day().is_some();
    let complete = lookout.birth_dates.iter().find(is_complete);
    let birth_date = complete.or(lookout.birth_dates.first()).map(ToString::to_string).unwrap_or_default();
    let mut names = Vec::from_iter(&lookout.names);
    names.sort_by_key(|name| name.kind != NameKind::Primary);
    let case = |(index, name): (usize, &Name)| {
        let traveller = Traveller { name: name.full.clone(), birth_date: birth_date.clone(), ..Default::default() };
        Case { request: of_traveller(traveller), is_alias: index > 0 }
    };
    names.into_iter().enumerate().map(case).collect()
}

/// One case for each document, plate and registration.
pub(super) fn of_numbers(lookout: &Lookout) -> Vec<Case> {
    let plate = |Plate { number, jurisdiction }: &Plate| match jurisdiction {
        Some(code) => format!("{number}:{code}"),
        None => number.clone(),
    };
    let documents = lookout.documents.iter().map(|it| Traveller { document: it.number.clone(), ..Default::default() });
    let plates = lookout.plates.iter().map(|it| InspectRequest { plate: plate(it), ..Default::default() });
    let tags = lookout.registrations.iter().map(|it| InspectRequest { rfid: it.number.clone(), ..Default::default() });
    let requests = documents.map(of_traveller).chain(plates).chain(tags);
    requests.map(|request| Case { request, is_alias: false }).collect()
}

pub(super) fn of_document(document: &TravelDocument) -> InspectRequest {
    of_traveller(Traveller {
        document: document.number.clone(),
        document_kind: document.kind.to_string(),
        document_country: document.country.clone(),
        ..Default::default()
    })
}
