//! The encounters of a lookout: its hits at lanes and on manifests, and the secondary inspections that name it.

use std::collections::BTreeSet;

use model::access::function::Function;
use model::audit::subject::Subject;
use model::base::ids::{RecordId, RequestId};
use model::base::time::UnixMillis;
use model::identity::ssn;
use model::records::case::Person;
use model::records::lookout::Lookout;
use model::records::record::{Dataset, RecordKind};
use model::screening::manifest::Passenger;
use model::screening::primary::Cause;
use node_core::gate::Admitted;
use node_core::records::CROSSINGS;
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::crossings::VisibleCrossing;
use node_core::services::manifests::Opened;
use node_core::services::writing::handlers::Reply;
use proto::convert::manifests::journey_to;
use proto::v1 as message;

use super::answer::{Gaps, Page, Shown, may_show, position};
use super::candidates::{GAP_NEWEST_CHECKS, GAP_NO_CROSSINGS};
use super::follow_ups::Cases;
use super::lane::result_of;
use super::visit::{Visit, with_repeats};
use super::{DAY_MS, ENCOUNTERS, lacks_dataset, listings};
use crate::inquiries::InquiryService;
use crate::lookouts::LookoutService;

const CHECKS_MAX: usize = 500;
const OLDER: &str = "lane checks before the newest 500 that matched";
const NO_HISTORY: &str = "hits at lanes: your account cannot read the lanes' history";
const NO_SEIZURES: &str = "seizures: your account does not include them";

/// Where an encounter is known from.
enum Source {
    Lane(Box<Visit>, BTreeSet<Cause>),
    Secondary(Box<SeenCase>),
    Manifest(Box<Opened<Passenger>>, BTreeSet<Cause>),
}

struct Search {
    inquiries: InquiryService,
    viewer: Admitted,
    /// The caller as a reader of the lanes' history, if allowed.
    history_reader: Option<Admitted>,
    id: RecordId,
    lookout: Lookout,
    created: UnixMillis,
}

fn traveller_of(person: Option<Person>, at: UnixMillis) -> message::LookoutTraveller {
    let Person { name, birth_date, nationality, document, .. } = person.unwrap_or_default();
    message::LookoutTraveller {
        at: at.rfc3339_seconds(),
        name,
        birth_date: birth_date.map(|date| date.to_string()).unwrap_or_default(),
        nationality: nationality.unwrap_or_default(),
        document: document.map(|it| ssn::guarded(&it.number)).unwrap_or_default(),
        ..Default::default()
    }
}

impl Search {
    async fn run(self, page: Page) -> Result<(message::LookoutEncountersResponse, Shown), ApiError> {
        let (mut gaps, mut shown, mut rows) = (Gaps::default(), Shown::default(), Vec::new());
        let inquiries = &self.inquiries;
        let visits = self.visits(&mut gaps).await?;
        for seen in listings::inspections(inquiries, &self.viewer, self.id, &self.lookout, &mut gaps).await? {
            if !seen.inspection().is_some_and(|it| visits.iter().any(|(visit, _)| visit.is_in(&it.crossing))) {
                let sort_key = position(0, seen.header.created.at, seen.header.id.0, 0);
                rows.push((sort_key, Source::Secondary(Box::new(seen))));
            }
        }
        for (visit, causes) in visits {
            rows.push((visit.position(0), Source::Lane(Box::new(visit), causes)));
        }
        for (entry, causes) in listings::passengers(inquiries, &self.viewer, self.id, &self.lookout, &mut gaps).await? {
            let sort_key = position(0, entry.header.created.at, entry.header.id.0, 0);
            rows.push((sort_key, Source::Manifest(Box::new(entry), causes)));
        }
        gaps.add_if(lacks_dataset(&self.viewer, Dataset::Seacats), NO_SEIZURES);
        let (rows, next_page_token) = page.cut(&inquiries.records, rows)?;
        let mut encounters = Vec::new();
        for source in rows {
            encounters.push(Box::pin(self.encounter(source, &mut shown)).await?);
        }
        Ok((message::LookoutEncountersResponse { encounters, next_page_token, unchecked: gaps.0, audit: None }, shown))
    }

    /// The travellers and vehicles that the lookout hit at a lane, with the causes that the officer was given.
    async fn visits(&self, gaps: &mut Gaps) -> Result<Vec<(Visit, BTreeSet<Cause>)>, ApiError> {
        let Some(history_reader) = &self.history_reader else {
            gaps.add_if(true, NO_HISTORY);
            return Ok(Vec::new());
        };
        let (history, about) = (&self.inquiries.history, BTreeSet::from([Subject::Record(self.id)]));
        // The margin allows for the clocks of other nodes.
        let found = history.inspections_about(history_reader, &about, self.created.before(DAY_MS), CHECKS_MAX).await?;
        gaps.add_if(found.is_cut, OLDER);
        gaps.add_if(found.is_behind, GAP_NEWEST_CHECKS);
        gaps.add_if(lacks_dataset(history_reader, CROSSINGS), GAP_NO_CROSSINGS);
        let mut hits = Vec::new();
        for inspection in &found.all {
            let mut party = Visit::of_inspection(inspection, &self.inquiries.tables);
            if party.is_empty() || party.iter().any(Visit::is_empty) {
                let crossings = self.crossings(inspection.encounter).await?;
                party = Visit::of_decided(inspection, crossings, &self.inquiries.tables);
            }
            for visit in party {
                let grounds_of_visit =
                    inspection.grounds.iter().filter(|it| it.record == Some(self.id) && it.whom == visit.place);
                // A possible match without a safety warning has no effect at the lane, so it is not listed.
                let causes =
                    BTreeSet::from_iter(grounds_of_visit.map(|it| it.cause).filter(|it| *it != Cause::Possible));
                if !causes.is_empty() {
                    hits.push((visit, causes));
                }
            }
        }
        let mut visits = Vec::new();
        for (visit, causes, is_repeated) in with_repeats(hits) {
            if !is_repeated || !self.crossings(visit.encounter).await?.is_empty() {
                visits.push((visit, causes));
            }
        }
        Ok(visits)
    }

    /// The crossings of an encounter that the answer may show.
    async fn crossings(&self, encounter: RequestId) -> Result<Vec<VisibleCrossing>, ApiError> {
        let Some(history_reader) = &self.history_reader else { return Ok(Vec::new()) };
        let mut crossings = self.inquiries.history.crossings_of_encounter(history_reader, encounter).await?;
        crossings.retain(|it| may_show(&self.viewer, &it.header));
        Ok(crossings)
    }

    async fn encounter(&self, source: Source, shown: &mut Shown) -> Result<message::LookoutEncounter, ApiError> {
        let cases = Cases { reader: &self.inquiries.case_reader, viewer: &self.viewer, lookout: self.id };
        let mut encounter = message::LookoutEncounter::default();
        let (kind, traveller, causes) = match source {
            Source::Lane(visit, causes) => {
                let crossings = self.crossings(visit.encounter).await?;
                encounter.cases = cases.of_visit(&visit, shown).await?;
                ("lane", visit.show(&crossings, shown), causes)
            }
            Source::Secondary(seen) => {
                let people = cases.reader.shown_people(&seen.case).await?;
                let mut traveller = traveller_of(people.into_iter().next(), seen.header.created.at);
                traveller.port = seen.case.port.to_string();
                let hit = seen.case.matches.iter().find(|it| it.lookout == self.id).and_then(|it| it.hit);
                let causes = BTreeSet::from_iter(hit.map(|(action, _)| Cause::of(action, false)));
                encounter.cases = cases.of_inspections(vec![*seen], Vec::new(), shown).await?;
                ("secondary", traveller, causes)
            }
            Source::Manifest(entry, causes) => {
                let Opened { header, body } = *entry;
                let people = self.inquiries.manifests.shown_traveller(&body).await?.people();
                shown.record(&header);
                encounter.flight = Some(message::LookoutEncounterFlight {
                    id: body.flight.to_string(),
                    passenger: header.id.to_string(),
                    status: body.status.to_string(),
                    result: body.vetting.result().to_string(),
                    journey: Some(journey_to(body.journey)),
                });
                ("manifest", traveller_of(people.into_iter().next(), header.created.at), causes)
            }
        };
        (encounter.kind, encounter.traveller, encounter.result) = (kind.into(), Some(traveller), result_of(&causes));
        Ok(encounter)
    }
}

impl LookoutService {
    pub(super) async fn list_encounters(
        &self,
        admitted: &Admitted,
        request: message::LookoutEncountersRequest,
    ) -> Reply<message::LookoutEncountersResponse> {
        let page = Page::read(&self.records, request.page_size, &request.page_token)?;
        let record = self.reader.read_record(admitted, RecordKind::Lookout, &request.id, 0).await?.into_inner();
        let (id, created, lookout) =
            (record.header.id, record.header.created.at, self.records.decrypt_lookout(&record)?);
        let history_reader = self.gate.with_function(admitted, Function::QueryHistory);
        self.shards.current(admitted).await?;
        let run = move |inquiries: InquiryService, viewer: Admitted| {
            Search { inquiries, viewer, history_reader, id, lookout, created }.run(page)
        };
        let (body, shown) = self.inquiries.run_in_background(admitted, run).await?;
        self.requests.release(admitted, shown.answer(ENCOUNTERS, admitted, Some(id), body)).await
    }
}
