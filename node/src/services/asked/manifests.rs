//! The terms of requests about manifests. Travellers stay out of the audit log, which is kept far longer.

use model::audit::event::Term;
use model::identity::ssn;
use proto::v1;

use super::{Asked, number, stated};

asked! {
    SubmitManifestRequest(it) => [
        "interface" = it.interface.clone(),
        "bytes" = number(it.edifact.len() as u64),
        "travellers" = number(it.manifest.as_ref().map_or(0, |manifest| manifest.travellers.len() as u64)),
    ],
    BoardingUpdatesRequest(it) => ["interface" = it.interface.clone()],
    AcknowledgeBoardingRequest(it) => ["acknowledged" = number(it.ids.len() as u64)],
    ListFlightsRequest(it) => [
        "day" = it.day.clone(),
        "carrier" = it.carrier.clone(),
        "conveyance" = it.number.clone(),
        "place" = it.place.clone(),
        "page_token" = it.page_token.clone(),
    ],
    GetFlightRequest(it) => ["id" = it.id.clone(), "result" = it.result.clone(), "page_token" = it.page_token.clone()],
    GetPassengerRequest(it) => ["id" = it.id.clone()],
    FlightHitsRequest(it) => ["list" = "hits".to_string(), "page_token" = it.page_token.clone()],
    DecideBoardingRequest(it) => [
        "id" = it.id.clone(),
        "expected_version" = number(it.expected_version),
        "result" = it.result.clone(),
    ],
    CarrierQualityRequest(it) => ["list" = "quality".to_string(), "from" = it.from.clone(), "to" = it.to.clone()],
    ListQuarantineRequest(it) => ["page_token" = it.page_token.clone()],
    GetQuarantinedRequest(it) => ["read" = it.id.clone()],
    ResubmitQuarantinedRequest(it) => ["resubmitted" = it.id.clone(), "bytes" = number(it.edifact.len() as u64)],
    DismissQuarantinedRequest(it) => ["dismissed" = it.id.clone(), "reason" = ssn::guarded_text(&it.reason)],
}
