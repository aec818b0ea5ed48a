//! One traveller or vehicle at a lane, read from an inspection or a crossing as the lane read it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::RequestId;
use model::base::time::UnixMillis;
use model::identity::ssn;
use model::records::case::secondary::LANE as SECONDARY;
use model::records::crossing::Crossing;
use model::screening::primary::VEHICLE;
use model::screening::screen::Query;
use node_core::services::crossings::VisibleCrossing;
use node_core::services::primary::inspections::PastInspection;
use node_core::services::primary::lane::Party;
use node_core::services::search::input::QueryInput;
use proto::v1 as message;
use search::Tables;

use super::answer::{Shown, position};

/// A lane checks the whole party again for each traveller who is added. Checks this close together are one visit.
const REPEAT_MS: u64 = 15 * 60 * 1_000;

pub(super) struct Visit {
    pub encounter: RequestId,
    pub at: UnixMillis,
    port: String,
    lane: String,
    /// The traveller's position in the party, or [`VEHICLE`].
    pub place: u16,
    pub input: QueryInput,
    /// Whether it was read from the query history.
    is_query: bool,
}

impl Visit {
    /// Each traveller, then the vehicle. Empty if the caller may see nothing of what was presented.
    pub fn of_inspection(inspection: &PastInspection, tables: &Tables) -> Vec<Self> {
        let PastInspection { encounter, at, port, request, .. } = inspection;
        let Ok(Party { travellers, vehicle, .. }) = Party::read(request, *at, tables) else { return Vec::new() };
        let members = (1_u16..).zip(travellers).chain(vehicle.map(|input| (VEHICLE, input)));
        let visit = |(place, input): (u16, QueryInput)| Self {
            encounter: *encounter,
            at: *at,
            port: port.clone(),
            lane: request.lane.clone(),
            place,
            input,
            is_query: true,
        };
        members.map(visit).collect()
    }

    /// The traveller and the vehicle. Empty for the outcome of a secondary inspection, which no lane screened.
    pub fn of_crossing(VisibleCrossing { header, crossing, .. }: VisibleCrossing, tables: &Tables) -> Vec<Self> {
        if crossing.lane == SECONDARY {
            return Vec::new();
        }
        let mut traveller = message::Traveller {
            name: crossing.name.unwrap_or_default(),
            birth_date: crossing.birth_date.map(|date| date.to_string()).unwrap_or_default(),
            nationality: crossing.nationality.unwrap_or_default(),
            ..Default::default()
        };
        if let Some(document) = crossing.document {
            traveller.document = document.number;
            traveller.document_kind = document.kind.unwrap_or_default();
            traveller.document_country = document.country.unwrap_or_default();
        }
        let request = message::InspectRequest {
            lane: crossing.lane,
            travellers: vec![traveller],
            plate: crossing.plate.unwrap_or_default(),
            conveyance: crossing.conveyance.unwrap_or_default(),
            ..Default::default()
        };
        let (encounter, at, port) = (crossing.encounter, header.created.at, crossing.port.to_string());
        let mut visits =
            Self::of_inspection(&PastInspection { encounter, at, port, request, grounds: Vec::new() }, tables);
        for visit in &mut visits {
            visit.is_query = false;
            if !visit.is_vehicle() {
                visit.place = crossing.place;
            }
        }
        visits
    }

    /// The party of an inspection. A traveller of whom the query history has nothing to screen is read from their
    /// crossing instead. The crossings are used only if the decision covered the whole party, because otherwise their
    /// positions differ from the inspection's.
    pub fn of_decided(inspection: &PastInspection, mut crossings: Vec<VisibleCrossing>, tables: &Tables) -> Vec<Self> {
        let mut party = Self::of_inspection(inspection, tables);
        crossings.retain(|it| it.crossing.lane != SECONDARY);
        let places = BTreeSet::from_iter(crossings.iter().map(|it| it.crossing.place));
        if places.len() != inspection.request.travellers.len() {
            return party;
        }
        for visit in crossings.into_iter().flat_map(|crossing| Self::of_crossing(crossing, tables)) {
            if party.iter().all(|known| known.place != visit.place || known.is_empty()) {
                party.retain(|known| known.place != visit.place);
                party.push(Self { at: inspection.at, is_query: true, ..visit });
            }
        }
        party
    }

    pub fn is_vehicle(&self) -> bool {
        self.place == VEHICLE
    }

    /// Whether nothing is left to screen, as when only an enhanced document was scanned (R19).
    pub fn is_empty(&self) -> bool {
        self.input.presented.is_empty()
    }

    pub fn query(&self) -> &Query {
        &self.input.presented.main.query
    }

    pub fn position(&self, rank: u8) -> Vec<u8> {
        position(rank, self.at, self.encounter.0, self.place)
    }

    /// Whether a crossing is that of this traveller, or of someone in this vehicle. A decision may cover only part of a
    /// party, so travellers are matched by document or name, not by position.
    pub fn is_in(&self, crossing: &Crossing) -> bool {
        let (own, other) = (self.query(), crossing.question());
        let has_same_document = own.document.is_some() && own.document == other.document;
        let has_same_name = own.name.is_some() && own.name == other.name && own.birth_date == other.birth_date;
        crossing.encounter == self.encounter && (self.is_vehicle() || has_same_document || has_same_name)
    }

    /// The visit as a response shows it, with the lane's decision, which is looked up in the encounter's `crossings`.
    pub fn show(&self, crossings: &[VisibleCrossing], shown: &mut Shown) -> message::LookoutTraveller {
        let at_the_lane = || crossings.iter().filter(|it| it.crossing.lane != SECONDARY);
        let matching = at_the_lane().filter(|it| self.is_in(&it.crossing)).min_by_key(|it| it.crossing.place);
        let corrected = || at_the_lane().find(|it| it.header.version > 1 && it.crossing.place == self.place);
        let mut traveller = self.traveller();
        if let Some(VisibleCrossing { header, crossing, .. }) = matching.or_else(corrected) {
            (traveller.crossing, traveller.disposition) = (header.id.to_string(), crossing.disposition.clone());
            shown.record(header);
        }
        if self.is_query {
            shown.query(self.encounter);
        }
        traveller
    }

    fn traveller(&self) -> message::LookoutTraveller {
        let query = self.query();
        // A tag or a conveyance may appear only in an alternative reading of the input, not in the main query.
        let registration = self.input.presented.probes().find_map(|probe| probe.query.registration.clone());
        message::LookoutTraveller {
            at: self.at.rfc3339_seconds(),
            port: self.port.clone(),
            lane: self.lane.clone(),
            vehicle: self.is_vehicle(),
            name: query.name.clone().unwrap_or_default(),
            birth_date: query.birth_date.map(|date| date.to_string()).unwrap_or_default(),
            nationality: query.nationality.clone().unwrap_or_default(),
            document: query.document.as_deref().map(ssn::guarded).unwrap_or_default(),
            plate: query.plate.clone().or(registration).unwrap_or_default(),
            ..Default::default()
        }
    }
}

/// Sorts visits newest first, and says of each whether the same lane checked the same details again shortly after.
pub(super) fn with_repeats<T>(mut visits: Vec<(Visit, T)>) -> Vec<(Visit, T, bool)> {
    visits.sort_by_key(|(visit, _)| Reverse(visit.at));
    let (mut later, mut marked) = (BTreeMap::new(), Vec::new());
    for (visit, extra) in visits {
        let message::LookoutTraveller { port, lane, name, birth_date, document, plate, .. } = visit.traveller();
        let next = later.insert([port, lane, name, birth_date, document, plate], visit.at);
        let is_repeated = next.is_some_and(|next: UnixMillis| next.since(visit.at) <= REPEAT_MS);
        marked.push((visit, extra, is_repeated));
    }
    marked
}
