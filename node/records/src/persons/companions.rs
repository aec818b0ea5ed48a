//! Who travelled with a person: in one party at a lane, on one booking, or in the same vehicle.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use model::base::ids::{RecordId, RequestId};
use model::records::crossing::{Way, is_same_plate};
use node_core::runtime::error::Result;
use node_core::services::cases::walk::CaseWalk;
use node_core::services::manifests::APIS;
use proto::v1 as message;

use super::grouping::Grouping;
use super::pool::Pool;
use super::seen::{Body, Seen};

/// The person's newest encounters, vehicles and bookings that are looked at.
const ENCOUNTERS_MAX: usize = 20;
const PLATES_MAX: usize = 3;
const BOOKINGS_MAX: usize = 5;
/// Records that are read for the encounters, for the vehicles, and for each booking.
const RECORDS_MAX: usize = 200;
const COMPANIONS_MAX: usize = 20;
const JOURNEYS_MAX: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Connection {
    Party,
    Booking,
    /// The same vehicle, at another time.
    Vehicle,
}

/// The records of a person's journeys, among them the person's own.
#[derive(Default)]
pub struct Journeys {
    records: BTreeMap<RecordId, Connection>,
    is_truncated: bool,
}

/// The mentions of one companion, one for each journey, newest first.
type Companion = Vec<(usize, Connection)>;

/// What a person's own records say about the newest journeys.
#[derive(Default)]
struct Travel {
    encounters: Vec<Way>,
    plates: Vec<String>,
    /// Flights and locators.
    bookings: Vec<(RecordId, String)>,
}

fn push_new<T: PartialEq>(list: &mut Vec<T>, item: T, limit: usize) {
    if list.len() < limit && !list.contains(&item) {
        list.push(item);
    }
}

impl<'a> Pool<'a> {
    fn travel(&self, grouping: &Grouping, start: usize) -> Result<Travel> {
        let mut travel = Travel::default();
        for at in grouping.members(start) {
            match &self.get(grouping.mentions[*at].record)?.body {
                Body::Crossing(crossing) => {
                    push_new(&mut travel.encounters, Way::Encounter(crossing.encounter), ENCOUNTERS_MAX);
                    // A trailer's plate follows that of its vehicle.
                    if let Some(plate) = crossing.plate.as_deref().and_then(|plates| plates.split(';').next()) {
                        push_new(&mut travel.plates, plate.to_string(), PLATES_MAX);
                    }
                }
                Body::Entry(entry) => {
                    let locator = entry.body.traveller().locator;
                    if !locator.is_empty() {
                        push_new(&mut travel.bookings, (entry.body.flight, locator), BOOKINGS_MAX);
                    }
                }
                _ => {}
            }
        }
        Ok(travel)
    }

    fn walk_crossings(&self, ways: &[Way]) -> CaseWalk<'a> {
        let service = self.service;
        let mut walk = service.case_reader.walk_cases(self.readers.admitted, &[], (None, None));
        walk.tokens.extend(ways.iter().map(|way| service.records.keys().ring().crossing(way)));
        walk
    }

    /// Adds the records of the journeys of a mention's group.
    pub async fn add_journeys(&mut self, grouping: &Grouping, start: usize) -> Result<Journeys> {
        let Travel { encounters, plates, bookings } = self.travel(grouping, start)?;
        let mut journeys = Journeys::default();
        let is_in_vehicle = |seen: &Seen| {
            let crossing_plate = seen.crossing().and_then(|it| it.plate.as_deref());
            crossing_plate.is_some_and(|crossing_plate| plates.iter().any(|own| is_same_plate(own, crossing_plate)))
        };
        if !plates.is_empty() {
            let ways = Vec::from_iter(plates.iter().flat_map(|plate| Way::plate(plate)));
            let walk = self.walk_crossings(&ways);
            let (ids, is_truncated) = self.add_newest(walk, RECORDS_MAX, &is_in_vehicle).await?;
            journeys.records.extend(ids.into_iter().map(|id| (id, Connection::Vehicle)));
            journeys.is_truncated |= is_truncated;
        }
        if !encounters.is_empty() {
            let walk = self.walk_crossings(&encounters);
            let (ids, is_truncated) =
                self.add_newest(walk, RECORDS_MAX, &|seen: &Seen| seen.crossing().is_some()).await?;
            journeys.records.extend(ids.into_iter().map(|id| (id, Connection::Party)));
            journeys.is_truncated |= is_truncated;
        }
        for (flight, locator) in bookings {
            // These entries are read without an access check, so only their ids are used. `add` reads them again with
            // the check.
            let mut entries = self.service.manifests.flight_entries(self.readers.admitted, flight).await?;
            entries.retain(|entry| entry.body.traveller().locator == locator);
            let wanted = Vec::from_iter(entries.iter().map(|entry| (APIS, entry.header.id, None)));
            journeys.is_truncated |= self.add(wanted, RECORDS_MAX, &|_: &Seen| true).await?;
            let ids = entries.iter().map(|entry| entry.header.id).filter(|id| self.records.contains_key(id));
            journeys.records.extend(ids.map(|id| (id, Connection::Booking)));
        }
        Ok(journeys)
    }

    /// The other people of some journeys. Those who only used the same vehicle come last.
    fn companions(&self, grouping: &Grouping, start: usize, journeys: &Journeys) -> Result<Vec<Companion>> {
        let mut mentions_together = Companion::new();
        for (&id, &connection) in &journeys.records {
            mentions_together.extend(grouping.of_record(id).iter().map(|at| (*at, connection)));
        }
        // A crossing from an encounter beyond `ENCOUNTERS_MAX` may be found by its vehicle. It still counts as travel
        // in one party if the person was in that encounter.
        let mut own_encounters = BTreeSet::<RequestId>::new();
        for at in grouping.members(start) {
            own_encounters.extend(self.get(grouping.mentions[*at].record)?.crossing().map(|it| it.encounter));
        }
        mentions_together.retain(|(at, _)| grouping.group_id(*at) != grouping.group_id(start));
        mentions_together.sort_by_key(|(at, _)| (Reverse(grouping.mentions[*at].created), *at));
        let (mut companions, mut counted) = (BTreeMap::<usize, Companion>::new(), BTreeSet::new());
        for (at, connection) in mentions_together {
            // A referred traveller has two crossings in one encounter, and a booking can be listed beside its entry.
            let (journey, connection) = match &self.get(grouping.mentions[at].record)?.body {
                Body::Crossing(it) => (
                    it.encounter.0,
                    if own_encounters.contains(&it.encounter) { Connection::Party } else { connection },
                ),
                Body::Entry(it) => (it.body.flight.0, connection),
                _ => continue,
            };
            if counted.insert((grouping.group_id(at), journey)) {
                companions.entry(grouping.group_id(at)).or_default().push((at, connection));
            }
        }
        let mut companions = Vec::from_iter(companions.into_values());
        companions.sort_by_key(|mentions_together| {
            let newest = mentions_together.first().map(|(at, _)| (Reverse(grouping.mentions[*at].created), *at));
            (mentions_together.iter().all(|(_, connection)| *connection == Connection::Vehicle), newest)
        });
        Ok(companions)
    }

    /// One mention of each companion that will be listed.
    pub fn listed_companions(&self, grouping: &Grouping, start: usize, journeys: &Journeys) -> Result<Vec<usize>> {
        let companions = self.companions(grouping, start, journeys)?;
        Ok(companions
            .iter()
            .take(COMPANIONS_MAX)
            .filter_map(|mentions_together| mentions_together.first())
            .map(|(at, _)| *at)
            .collect())
    }

    /// The companions as the answer lists them, and whether there are more.
    pub async fn companion_messages(
        &self,
        grouping: &Grouping,
        start: usize,
        journeys: &Journeys,
    ) -> Result<(Vec<message::PersonCompanion>, bool)> {
        let companions = self.companions(grouping, start, journeys)?;
        let listed = companions.iter().take(COMPANIONS_MAX);
        let messages =
            Vec::from_iter(listed.map(|mentions_together| self.companion_message(grouping, mentions_together)));
        Ok((try_join_all(messages).await?, journeys.is_truncated || companions.len() > COMPANIONS_MAX))
    }

    async fn companion_message(
        &self,
        grouping: &Grouping,
        mentions_together: &[(usize, Connection)],
    ) -> Result<message::PersonCompanion> {
        let (listed, more) = mentions_together.split_at(mentions_together.len().min(JOURNEYS_MAX));
        let mut journeys = Vec::new();
        for &(at, connection) in listed {
            journeys.push(journey_message(self.get(grouping.mentions[at].record)?, connection));
        }
        let mentions = Vec::from_iter(listed.iter().map(|(at, _)| *at));
        let person = Some(self.person_message(grouping, mentions).await?);
        Ok(message::PersonCompanion { person, journeys, more: more.len() as u32 })
    }
}

fn journey_message(seen: &Seen, connection: Connection) -> message::SharedJourney {
    let connection = match connection {
        Connection::Party => "party",
        Connection::Booking => "booking",
        Connection::Vehicle => "vehicle",
    };
    let mut journey =
        message::SharedJourney { how: connection.into(), record: seen.header().id.to_string(), ..Default::default() };
    match &seen.body {
        Body::Crossing(crossing) => {
            journey.at = seen.header().created.at.rfc3339_seconds();
            journey.port = crossing.port.to_string();
            journey.plate = crossing.plate.clone().unwrap_or_default();
        }
        Body::Entry(entry) => {
            journey.at.clone_from(&entry.body.journey.departure);
            journey.flight.clone_from(&entry.body.journey.number);
            journey.locator = entry.body.traveller().locator;
        }
        _ => {}
    }
    journey
}
