//! Finds the travel records of a person who requests access to their data, and copies the fields that can be released.
//! Only fields copied here can appear in the response to the requester.

use model::access::function::Function;
use model::access::reference::{PortZones, Table};
use model::base::ids::RecordId;
use model::records::case::secondary::LANE;
use model::records::case::{CaseState, Details, Person};
use model::records::record::{AccessLevel, Dataset, RecordHeader, RecordKind, StoredRecord};
use model::screening::manifest::Passenger;
use model::storage::view::Timed;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::crossings::VisibleCrossing;
use node_core::services::manifests::ManifestReader;
use proto::convert::cases::person_to;
use proto::v1::TravelRecord;

use super::{AccessService, PAGE_SIZE};
use crate::appeals::{port_name, ports};

/// A record that may be the requester's.
pub(super) struct Found {
    pub header: RecordHeader,
    pub person: Person,
    pub record: TravelRecord,
}

impl Found {
    fn new(header: RecordHeader, person: Person, record: TravelRecord) -> Self {
        let (id, kind, document) = (header.id.to_string(), header.kind.to_string(), person_to(&person).document);
        Self { header, person, record: TravelRecord { id, kind, document, ..record } }
    }
}

pub(super) struct GatheredPage {
    /// Each with its position in the list.
    pub found: Vec<(Timed, Found)>,
    pub next_page_token: String,
    /// The kinds of record that were searched; `unchecked` has those that were not.
    pub searched: Vec<String>,
    pub unchecked: Vec<String>,
}

/// Whether a record is certainly the requester's: the document matches, and so do the name and date of birth. Either
/// match alone could be with another person.
pub(super) fn is_certain(requester: &Person, other: &Person) -> bool {
    let by_document = |it: &Person| Person { document: it.document.clone(), ..Person::default() };
    let by_name = |it: &Person| Person { document: None, ..it.clone() };
    by_document(requester).is(&by_document(other)) && by_name(requester).is(&by_name(other))
}

/// The day and the minute of `YYYY-MM-DD[THH:MM...]`.
fn day_and_time(written: &str) -> (String, String) {
    let (day, time) = written.split_once('T').unwrap_or((written, ""));
    (day.into(), time.chars().take("HH:MM".len()).collect())
}

impl AccessService {
    pub(super) async fn gather_page(
        &self,
        admitted: &Admitted,
        requester: &Person,
        page_token: &str,
    ) -> Result<GatheredPage, ApiError> {
        let (cases, reader) = (&self.cases, &self.cases.case_reader);
        let acting = |function: Function, dataset: Dataset| {
            let is_open = admitted.authorised.as_ref().is_none_or(|on| on.known.principal.datasets.contains(&dataset));
            cases.gate.with_function(admitted, function).filter(|_| is_open)
        };
        let history = acting(Function::QueryHistory, Dataset::Bci);
        let viewer = acting(Function::RecordView, Dataset::Niis);
        let manifest_viewer = acting(Function::ManifestView, Dataset::Apis);
        let mut walk = match &viewer {
            Some(viewer) => reader.walk_person(viewer, requester),
            None => reader.walk_cases(admitted, &[], (None, None)),
        };
        if history.is_some() {
            walk = reader.with_crossings(walk, requester);
        }
        if manifest_viewer.is_some() {
            walk.tokens
                .extend(ManifestReader::manifest_keys(requester).iter().map(|key| cases.records.case_token(key)));
        }
        walk.after = reader.timed_place(page_token)?;
        cases.store.catch_up(None, admitted.left()?).await?;
        let (ports, zones, mut found) = (ports(&cases.groups)?, reader.port_zones()?, Vec::new());
        let next = loop {
            let before = walk.after;
            let Some(row) = walk.next_row().await? else { break None };
            let one = match (row.dataset, &history, &manifest_viewer) {
                (Dataset::Bci, Some(history), _) => self.crossing(history, row.id, &ports, &zones).await?,
                (Dataset::Apis, _, Some(manifest_viewer)) => {
                    let record = walk.record(row).await?;
                    self.manifest_entry(manifest_viewer, record, requester).await?
                }
                (Dataset::Niis, ..) => {
                    let seen = walk.open(row).await?;
                    self.admission(seen, &ports).await?
                }
                _ => None,
            };
            let Some(one) = one.filter(|it| it.header.level == AccessLevel::One && requester.is(&it.person)) else {
                continue;
            };
            if found.len() == PAGE_SIZE {
                break before;
            }
            found.push((row, one));
        };
        let covers_manifests = manifest_viewer.is_some() || !cases.manifests.has_flights().await?;
        let (mut searched, mut unchecked) = (Vec::new(), Vec::new());
        for (kind, is_searched) in [
            (RecordKind::Crossing, history.is_some()),
            (RecordKind::I94, viewer.is_some()),
            (RecordKind::Manifest, covers_manifests),
        ] {
            if is_searched {
                searched.push(kind.to_string());
            } else {
                unchecked.push(kind.to_string());
            }
        }
        Ok(GatheredPage { found, next_page_token: reader.timed_token(next)?, searched, unchecked })
    }

    /// A crossing as it may be released. A referral looks the same as an admission, and the crossing that records an
    /// inspection's outcome is left out: either would reveal that a record exempt from release exists.
    async fn crossing(
        &self,
        reader: &Admitted,
        id: RecordId,
        ports: &Table,
        zones: &PortZones,
    ) -> Result<Option<Found>, ApiError> {
        let seen = self.cases.crossings.seen_crossing(reader, id, false).await?;
        let seen = seen.filter(|it| it.crossing.lane != LANE || it.crossing.is_referred());
        Ok(seen.map(|VisibleCrossing { header, crossing, .. }| {
            let (day, time) = day_and_time(&zones.wall_clock(&crossing.port, header.created.at).rfc3339_seconds());
            let record = TravelRecord {
                day,
                time: if zones.of(&crossing.port).is_some() { time } else { format!("{time} UTC") },
                place: port_name(ports, &crossing.port),
                direction: crossing.direction.to_string(),
                mode: crossing.mode.to_string(),
                conveyance: crossing.conveyance.clone().unwrap_or_default(),
                ..Default::default()
            };
            Found::new(header, Person::of(&crossing), record)
        }))
    }

    /// An I-94 as it may be released. The departure is omitted, because it may come from a crossing that is withheld.
    async fn admission(&self, seen: Option<SeenCase>, ports: &Table) -> Result<Option<Found>, ApiError> {
        let Some(SeenCase { header, case, .. }) = seen.filter(|it| it.case.state != CaseState::Void) else {
            return Ok(None);
        };
        let Details::I94(i94) = &case.details else { return Ok(None) };
        let record = TravelRecord {
            day: i94.arrived.to_string(),
            place: port_name(ports, &case.port),
            conveyance: i94.conveyance.clone(),
            admission_number: case.number.clone(),
            class_of_admission: i94.class.clone(),
            admit_until: i94.until.map(|until| until.to_string()).unwrap_or_default(),
            ..Default::default()
        };
        let holder = self.cases.case_reader.shown_people(&case).await?.pop();
        Ok(holder.map(|person| Found::new(header, person, record)))
    }

    /// A manifest entry as it may be released. It omits the booking, which would identify companions, and the status,
    /// which can reveal a boarding result.
    async fn manifest_entry(
        &self,
        reader: &Admitted,
        record: Option<StoredRecord>,
        requester: &Person,
    ) -> Result<Option<Found>, ApiError> {
        let manifests = &self.cases.manifests;
        let Some(entry) = manifests.see_apis_record::<Passenger>(reader, record)? else { return Ok(None) };
        let traveller = manifests.shown_traveller(&entry.body).await?;
        let candidates = traveller.people().into_iter().filter(|it| requester.is(it));
        let person = candidates.min_by_key(|it| !is_certain(requester, it));
        let journey = entry.body.journey;
        let (day, time) = day_and_time(&journey.departure);
        let record = TravelRecord {
            day,
            time,
            place: journey.origin,
            destination: journey.destination,
            mode: journey.mode.to_string(),
            conveyance: journey.number,
            seat: traveller.seat,
            ..Default::default()
        };
        let header = entry.header;
        Ok(person.map(|person| Found::new(header, person, record)))
    }
}
