//! One journey's travellers, and one traveller's booking.

use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::screening::manifest::{Boarding, Flight, Passenger};
use node_core::gate::Admitted;
use node_core::runtime::error::{ApiError, Result};
use node_core::services::manifests::{Opened, sees_results};
use node_core::services::writing::handlers::Reply;
use proto::v1;

use super::desk::{Desk, Records, offset_of};
use super::roster::{Attention, Line, Order, link_bookings, shared_bookings};
use super::wanted::Wanted;
use crate::manifests::ManifestService;

/// The most seats in a seat map: more than any aircraft has, but few enough that the audit event still has room for a
/// page of travellers.
const SEATS_MAX: usize = 900;
const COMPANIONS_MAX: u32 = 50;
/// Names that are compared before other requests get a turn.
const NAMES_AT_ONCE: usize = 128;

#[derive(Clone, Copy)]
enum PassengerFilter {
    All,
    Hits,
    Meetings,
    With(Boarding),
}

impl PassengerFilter {
    fn read(written: &str, with_results: bool) -> Result<Self> {
        let reason = match (written.trim(), Boarding::from_code(written)) {
            ("", _) => return Ok(Self::All),
            ("hits", _) => return Ok(Self::Hits),
            ("meetings", _) => return Ok(Self::Meetings),
            (_, Some(result)) if with_results => return Ok(Self::With(result)),
            (_, Some(_)) => "results are known only to the operating agency and the sender",
            (_, None) => "must be one of hits, meetings, do-not-board, review, unchecked, board",
        };
        Err(Invalid::new("only", reason.into()).into())
    }

    fn has(self, desk: &Desk<'_>, line: &Line, entry: &Passenger) -> bool {
        match self {
            Self::All => true,
            Self::Hits => line.attention.is_hit(),
            Self::Meetings => desk.is_to_be_met(entry),
            Self::With(result) => line.is_listed && line.result == Some(result),
        }
    }
}

/// The seat map, without names. Only a seat marked for attention reveals something about its traveller, so only those
/// entries are audited as shown.
fn show_seats(desk: &mut Desk<'_>, entries: &[Opened<Passenger>], lines: &[Line]) -> Vec<v1::ArrivalSeat> {
    let mut seats = Vec::new();
    for line in lines.iter().filter(|line| line.is_seated()) {
        let id = entries[line.place].header.id;
        desk.page.shown.extend((line.attention != Attention::Ordinary).then_some(id));
        let (seat, attention) = (line.traveller.seat.clone(), line.attention.code().to_string());
        seats.push(v1::ArrivalSeat { seat, passenger: id.to_string(), attention });
    }
    seats
}

impl ManifestService {
    /// Whether an entry matches the search. A document number matches only if the caller may see that document;
    /// otherwise a search could confirm the number of a restricted one.
    async fn is_found(&self, desk: &Desk<'_>, wanted: &Wanted<'_>, entry: &Opened<Passenger>) -> Result<bool> {
        let identities = entry.body.identities();
        if identities.iter().any(|it| wanted.describes(it)) {
            return Ok(true);
        }
        if !identities.iter().flat_map(|it| &it.documents).any(|it| wanted.is(&it.number)) {
            return Ok(false);
        }
        let shown = Box::pin(self.manifests.carrier_data_within(entry, &desk.page.reachable)).await?;
        let mut documents = shown.traveller.iter().chain(&shown.other_identities).flat_map(|it| &it.documents);
        Ok(documents.any(|it| wanted.is(&it.number)))
    }

    pub(super) async fn read_arrival(
        &self,
        admitted: &Admitted,
        request: v1::GetArrivalRequest,
    ) -> Reply<v1::GetArrivalResponse> {
        let (order, offset) = (Order::read(&request.order)?, offset_of(&request.page_token)?);
        let wanted = Wanted::read(&request.search, &self.vetting.tables)?;
        let flight = self.manifests.requested_apis_record::<Flight>(admitted, &request.id).await?;
        let only = PassengerFilter::read(&request.only, sees_results(admitted, &flight.header.owner))?;
        let mut desk = Desk::open(self, admitted, request.page_size).await?;
        let entries = desk.entries_of(flight.header.id).await?;
        let (entries, mut work) = (desk.consider(entries).await?, v1::ArrivalWork::default());
        for entry in &entries {
            desk.count(&mut work, entry);
        }
        let mut lines = desk.lines(&entries);
        link_bookings(&mut lines);
        let (bookings, seated) = (shared_bookings(&lines), lines.iter().filter(|line| line.is_seated()).count());
        order.apply(&mut lines);
        let has_map = order == Order::Seat && seated <= SEATS_MAX;
        let seats = if has_map { show_seats(&mut desk, &entries, &lines) } else { Vec::new() };
        lines.retain(|line| only.has(&desk, line, &entries[line.place].body));
        if let Some(wanted) = &wanted {
            for (compared, line) in std::mem::take(&mut lines).into_iter().enumerate() {
                if compared % NAMES_AT_ONCE == NAMES_AT_ONCE - 1 {
                    tokio::task::yield_now().await;
                }
                if self.is_found(&desk, wanted, &entries[line.place]).await? {
                    lines.push(line);
                }
            }
        }
        desk.page.shown.push(flight.header.id);
        let (travellers, next_page_token) = desk.show_page(&entries, &lines, offset).await?;
        let body = v1::GetArrivalResponse {
            flight: Some(desk.flight(flight, work)),
            travellers,
            matches: lines.len() as u32,
            bookings: bookings as u32,
            seated: seated as u32,
            seats,
            next_page_token,
            missing_groups: desk.page.reachable.missing_groups(),
            audit: None,
        };
        self.manifests.release_apis(admitted, EventKind::ManifestView, desk.page.shown, body).await
    }

    pub(super) async fn read_arriving_traveller(
        &self,
        admitted: &Admitted,
        request: v1::GetArrivalTravellerRequest,
    ) -> Reply<v1::GetArrivalTravellerResponse> {
        let entry = self.manifests.requested_apis_record::<Passenger>(admitted, &request.id).await?;
        let mut desk = Desk::open(self, admitted, COMPANIONS_MAX + 1).await?;
        let (id, locator) = (entry.header.id, entry.body.traveller().locator);
        let mut entries = if locator.is_empty() { Records::new() } else { desk.entries_of(entry.body.flight).await? };
        entries.retain(|_, other| other.body.traveller().locator == locator);
        entries.insert(id, entry);
        let entries = desk.consider(entries).await?;
        let mut lines = desk.lines(&entries);
        link_bookings(&mut lines);
        let index = lines.iter().position(|line| entries[line.place].header.id == id).ok_or(ApiError::NoRecord)?;
        let requested_line = lines.remove(index);
        Order::Booking.apply(&mut lines);
        let traveller = Some(desk.show(&entries[requested_line.place], &requested_line).await?);
        let (companions, _) = desk.show_page(&entries, &lines, 0).await?;
        let missing_groups = desk.page.reachable.missing_groups();
        let body = v1::GetArrivalTravellerResponse { traveller, companions, missing_groups, audit: None };
        self.manifests.release_apis(admitted, EventKind::ManifestView, desk.page.shown, body).await
    }
}
