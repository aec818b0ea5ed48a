//! Applies the entry rules to a manifest's traveller.

use model::identity::number::normalise_number;
use model::records::crossing::Mode;
use model::records::travel_document::ShownDocument;
use model::screening::manifest::{Document, Passenger, Transport};
use node_core::gate::Admitted;
use node_core::runtime::error::Result;
use node_core::services::documents::Papers;
use node_core::services::stays::{Arrival, EntryAdvice, document_of};
use proto::v1;

use crate::manifests::screen::{Lookups, ManifestScreening};

/// The status of each document, with its number.
pub(super) type Standings<'a> = Vec<(&'a str, v1::DocumentStanding)>;

fn given(text: &str) -> Option<&str> {
    Some(text).filter(|it| !it.is_empty())
}

/// The input of the entry rules for a manifest entry and its traveller's stated documents. It leaves `is_told` false;
/// a caller that shows the advice to an officer must set that field.
pub(super) fn arrival_of<'a>(
    entry: &Passenger,
    traveller: &'a model::screening::manifest::Traveller,
    papers: &'a Papers,
    standings: &Standings<'_>,
) -> Arrival<'a> {
    let document = |Document { kind, number, country, expires }: &Document| {
        let (kind, country) = (given(kind).map(String::from), given(country).map(String::from));
        let expires = given(expires).and_then(|it| it.parse().ok());
        let shown = ShownDocument { number: number.clone(), kind, country, expires, ..ShownDocument::default() };
        let matching =
            standings.iter().find(|(it, _)| *it == number.as_str() || normalise_number(it) == normalise_number(number));
        document_of(&shown, matching.map(|(_, standing)| standing))
    };
    let journey = &entry.journey;
    Arrival {
        day: Some(if journey.arrival.is_empty() { journey.first_day() } else { journey.last_day() }),
        mode: Some(match journey.mode {
            Transport::Air => Mode::Air,
            Transport::Sea => Mode::Sea,
            Transport::Bus | Transport::Rail => Mode::Land,
        }),
        nationality: given(&traveller.nationality),
        documents: traveller.documents.iter().map(document).collect(),
        papers,
        history: None,
        is_told: false,
    }
}

impl ManifestScreening {
    /// The entry rules' current advice for a manifest entry, limited to what this officer may see.
    pub(super) async fn entry_advice(&self, officer: &Admitted, entry: &Passenger) -> Result<Option<EntryAdvice>> {
        let (traveller, visibility) = (entry.traveller(), &officer.visibility);
        let Lookups { documents, holders, .. } =
            self.lookups_for(&traveller, officer.at, &self.boarding_rules()?, visibility);
        let numbers = Vec::from_iter(documents.iter().map(|it| it.number.as_str()));
        let issuer_records = self.documents.issuer_records_with(&numbers, &holders).await?;
        let mut standings = Standings::new();
        for shown in &documents {
            let standing =
                self.documents.document_standing_among(visibility, false, shown, officer.at, &issuer_records);
            standings.extend(standing.ok().map(|standing| (shown.number.as_str(), standing)));
        }
        let papers = self.documents.papers_of(visibility, &holders, &issuer_records);
        self.adviser.advise(officer, Arrival { is_told: true, ..arrival_of(entry, &traveller, &papers, &standings) })
    }
}
