//! Converts other kinds of record, and travellers seen at a lane, into the lookout form that the matcher compares. One
//! score then measures how well any of them matches a query (F24).

use crate::base::date::BirthDate;
use crate::identity::fields::{Country, CountryRole, Document, DocumentKind, Name, NameKind, Plate};
use crate::identity::number::plate_with_state;
use crate::records::crossing::Crossing;
use crate::records::lookout::{Action, Lookout, SubjectKind};
use crate::records::subject::{Details, SubjectRecord};
use crate::records::travel_document::TravelDocument;
use crate::screening::screen::Query;

fn empty_lookout(subject: SubjectKind) -> Lookout {
    Lookout::new(subject, Action::InformationOnly, "")
}

fn name(full: &str) -> Name {
    Name { kind: NameKind::Primary, full: full.to_string(), family: None, given: None, original: None }
}

fn document(kind: DocumentKind, number: &str) -> Document {
    Document { kind, number: number.to_string(), country: None, state: None }
}

impl SubjectRecord {
    /// The subject's identifiers, in the matcher's form.
    pub fn likeness(&self) -> Lookout {
        let licences = self.licences.iter().map(|licence| document(DocumentKind::DriverLicence, &licence.number));
        Lookout {
            names: self.names.clone(),
            birth_dates: match &self.details {
                Details::Person(person) => person.birth_dates.clone(),
                _ => Vec::new(),
            },
            countries: self.countries.clone(),
            documents: self.documents.iter().cloned().chain(licences).collect(),
            plates: self.plates.clone(),
            registrations: self.registrations.clone(),
            ..empty_lookout(self.details.subject())
        }
    }
}

impl TravelDocument {
    /// The holder's identifiers, in the matcher's form.
    pub fn likeness(&self) -> Lookout {
        let holder = Query {
            birth_date: self.birth_date.map(BirthDate::exact),
            nationality: self.nationality.clone(),
            document: Some(self.number.clone()),
            ..Query::default()
        };
        Lookout { names: self.names.iter().map(|full| name(full)).collect(), ..holder.likeness() }
    }
}

impl Query {
    /// The queried traveller and vehicle plate, as a record for the matcher.
    pub fn likeness(&self) -> Lookout {
        let national = |code: &String| Country { role: CountryRole::Nationality, code: code.clone() };
        Lookout {
            names: self.name.as_deref().map(name).into_iter().collect(),
            birth_dates: self.birth_date.into_iter().collect(),
            countries: self.nationality.iter().map(national).collect(),
            documents: self.document.iter().map(|number| document(DocumentKind::Other, number)).collect(),
            plates: self.plate.iter().map(|number| Plate { number: number.clone(), jurisdiction: None }).collect(),
            ..empty_lookout(SubjectKind::Person)
        }
    }
}

impl Crossing {
    /// The query that a lane would make for this traveller.
    pub fn question(&self) -> Query {
        Query {
            name: self.name.clone(),
            birth_date: self.birth_date,
            nationality: self.nationality.clone(),
            document: self.document.as_ref().map(|document| document.number.clone()),
            plate: self.plate.as_deref().map(plate_with_state),
            ..Query::default()
        }
    }
}
