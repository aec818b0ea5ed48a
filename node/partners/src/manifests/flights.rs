//! The flight board, a flight's travellers, and data quality by carrier.

use std::collections::BTreeMap;

use access::Act;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::AgencyId;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::records::case::Day;
use model::screening::manifest::{Boarding, Count, Counts, Flight, Journey, Listing};
use node_core::gate::Admitted;
use node_core::records::RecordType;
use node_core::services::cases::page::Page;
use node_core::services::manifests::{Opened, is_operator, sees_results};
use node_core::services::requests::fields::{given, time};
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::convert::manifests::optional_code;
use proto::v1;

use crate::manifests::ManifestService;
use crate::manifests::hits::PassengerPage;

const QUALITY_FLIGHTS_MAX: usize = 100_000;
const QUALITY_CARRIERS_MAX: usize = 10_000;
const WEEK_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

fn counts_message(counts: &Counts, with_results: bool, with_hits: bool) -> v1::FlightCounts {
    let result = |count| if with_results { counts.get(count) } else { 0 };
    v1::FlightCounts {
        travellers: counts.get(Count::Travellers),
        crew: counts.get(Count::Crew),
        board: result(Count::Board),
        do_not_board: result(Count::DoNotBoard),
        review: result(Count::Review),
        unchecked: result(Count::Unchecked),
        without_birth_date: counts.get(Count::WithoutBirthDate),
        without_document: counts.get(Count::WithoutDocument),
        without_nationality: counts.get(Count::WithoutNationality),
        complete: counts.get(Count::Complete),
        booked: counts.get(Count::Booked),
        not_travelling: counts.get(Count::NotTravelling),
        open_hits: if with_hits { counts.get(Count::OpenHits) } else { 0 },
    }
}

pub(super) fn flight_message(
    admitted: &Admitted,
    Opened { header, body }: Opened<Flight>,
    with_hits: bool,
) -> v1::FlightRecord {
    let counts = Some(counts_message(&body.counts, sees_results(admitted, &header.owner), with_hits));
    v1::FlightRecord { counts, ..body.message(&header) }
}

fn is_wanted(request: &v1::ListFlightsRequest, journey: &Journey) -> bool {
    let is = |wanted: &str, value: &str| given(wanted).is_none_or(|wanted| wanted.to_uppercase() == value);
    is(&request.carrier, &journey.carrier)
        && (is(&request.place, &journey.origin) || is(&request.place, &journey.destination))
        && given(&request.number).is_none_or(|number| journey.has_number(number))
}

impl ManifestService {
    pub(super) async fn list_flights(
        &self,
        admitted: &Admitted,
        request: v1::ListFlightsRequest,
    ) -> Reply<v1::ListFlightsResponse> {
        self.manifests.require_manifests(admitted, Act::Read).await?;
        let day = given(&request.day).map(|day| Day::read("day", day)).transpose()?;
        let mut walk = self.manifests.walk_listing(admitted, day.map_or(Listing::Flights, Listing::Day));
        walk.after = self.case_reader.timed_place(&request.page_token)?;
        let (mut page, with_hits) = (Page::new(request.page_size)?, self.manifests.as_lane_officer(admitted).is_some());
        self.store.catch_up(None, admitted.left()?).await?;
        let next = loop {
            let before = walk.after;
            let Some(row) = walk.next_row().await? else { break None };
            if walk.taken > LIST_LOOKED_AT_MAX {
                break before;
            }
            let flight = self.manifests.see_apis_record::<Flight>(admitted, walk.record(row).await?)?;
            let Some(flight) = flight.filter(|it| is_wanted(&request, &it.body.plan().journey)) else { continue };
            if page.is_full() {
                break before;
            }
            let (header, row) = (flight.header.clone(), flight_message(admitted, flight, with_hits));
            page.push(header, row.encoded_len(), row);
        };
        let shown = page.headers.iter().map(|header| header.id).collect();
        let body = v1::ListFlightsResponse {
            flights: page.rows,
            next_page_token: self.case_reader.timed_token(next)?,
            audit: None,
        };
        self.manifests.release_apis(admitted, EventKind::ManifestView, shown, body).await
    }

    pub(super) async fn read_flight(
        &self,
        admitted: &Admitted,
        request: v1::GetFlightRequest,
    ) -> Reply<v1::GetFlightResponse> {
        let flight = self.manifests.requested_apis_record::<Flight>(admitted, &request.id).await?;
        let result = optional_code("result", &request.result, Boarding::ALL)?;
        if result.is_some() && !sees_results(admitted, &flight.header.owner) {
            return Err(Invalid::new("result", "is known only to the operating agency and the sender".into()).into());
        }
        let mut entries = self.manifests.flight_entries(admitted, flight.header.id).await?;
        entries
            .sort_by_cached_key(|it| (it.body.traveller().surname.to_uppercase(), it.body.name.clone(), it.header.id));
        if let Some(token) = given(&request.page_token) {
            let first = entries.iter().position(|entry| entry.header.id.to_string() == token);
            entries.drain(..first.ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))?);
        }
        entries.retain(|entry| result.is_none_or(|result| result == entry.body.vetting.result()));
        let (mut page, mut next_page_token) = (PassengerPage::new(self, admitted, request.page_size)?, String::new());
        page.reachable = self.vetting.reachable(admitted).await?;
        for entry in &entries {
            if page.is_full() {
                next_page_token = entry.header.id.to_string();
                break;
            }
            page.push(entry).await?;
        }
        page.shown.push(flight.header.id);
        let flight = Some(flight_message(admitted, flight, page.officer.is_some()));
        let (passengers, missing_groups) = (page.passengers.rows, page.reachable.missing_groups());
        let body = v1::GetFlightResponse { flight, passengers, next_page_token, audit: None, missing_groups };
        self.manifests.release_apis(admitted, EventKind::ManifestView, page.shown, body).await
    }

    pub(super) async fn carrier_quality(
        &self,
        admitted: &Admitted,
        request: v1::CarrierQualityRequest,
    ) -> Reply<v1::CarrierQualityResponse> {
        self.manifests.require_manifests(admitted, Act::Read).await?;
        let to = time("to", &request.to)?;
        let from = time("from", &request.from)?.unwrap_or(to.unwrap_or(admitted.at).before(WEEK_MS));
        self.store.catch_up(None, admitted.left()?).await?;
        let mut walk = self.case_reader.walk_cases(admitted, &[Listing::Flights.key()], (Some(from), to));
        let mut rows = BTreeMap::<(AgencyId, String), (v1::CarrierQuality, Counts)>::new();
        let more = loop {
            let Some(row) = walk.next_row().await? else { break false };
            if walk.taken > QUALITY_FLIGHTS_MAX || rows.len() >= QUALITY_CARRIERS_MAX {
                break true;
            }
            let Some(Opened { header, body: flight }) =
                self.manifests.see_apis_record::<Flight>(admitted, walk.record(row).await?)?
            else {
                continue;
            };
            let plan = flight.plan();
            let (row, counts) = rows.entry((header.owner, plan.journey.carrier)).or_default();
            row.flights += 1;
            row.closed += u32::from(plan.is_closed);
            row.parts_missing += u32::from(flight.lacks_parts());
            for &count in Count::ALL {
                counts.add(count, flight.counts.get(count) as i32);
            }
        };
        for (at, message) in if is_operator(admitted) { self.all_quarantined().await? } else { Vec::new() } {
            if at >= from && to.is_none_or(|to| at < to) {
                rows.entry((AgencyId::new(&message.sender)?, String::new())).or_default().0.quarantined += 1;
            }
        }
        let (mut carriers, with_hits) = (Vec::new(), self.manifests.as_lane_officer(admitted).is_some());
        for ((sender, carrier), (row, counts)) in rows {
            let counts = Some(counts_message(&counts, sees_results(admitted, &sender), with_hits));
            carriers.push(v1::CarrierQuality { sender: sender.to_string(), carrier, counts, ..row });
        }
        let body = v1::CarrierQualityResponse { carriers, more, audit: None };
        self.manifests.release_apis(admitted, EventKind::ManifestView, Vec::new(), body).await
    }
}
