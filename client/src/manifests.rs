//! Calls about passenger manifests. Those under `reads` that change something are safe to repeat.

use proto::{rpc, v1};

use crate::lookouts::settle;
use crate::people::calls;
use crate::{Client, ClientError};

calls! { manifests:
    reads {
        /// The changed boarding results that the caller's agency has not acknowledged.
        boarding_updates = UPDATES(BoardingUpdatesRequest) -> BoardingUpdatesResponse;
        /// Confirms their delivery.
        acknowledge_boarding = ACKNOWLEDGE(AcknowledgeBoardingRequest) -> AcknowledgeBoardingResponse;
    }
    writes {}
}

calls! { flights:
    reads {
        /// A page of flights.
        list_flights = LIST(ListFlightsRequest) -> ListFlightsResponse;
        /// A flight with a page of its travellers.
        get_flight = GET(GetFlightRequest) -> GetFlightResponse;
        /// A traveller with hits and earlier results.
        get_passenger = GET_PASSENGER(GetPassengerRequest) -> GetPassengerResponse;
        /// A page of the hit queue.
        flight_hits = HITS(FlightHitsRequest) -> FlightHitsResponse;
        /// Data quality by carrier.
        carrier_quality = QUALITY(CarrierQualityRequest) -> CarrierQualityResponse;
        /// A page of the unreadable messages.
        list_quarantine = QUARANTINE(ListQuarantineRequest) -> ListQuarantineResponse;
        /// One of them with its content.
        get_quarantined = GET_QUARANTINED(GetQuarantinedRequest) -> GetQuarantinedResponse;
        /// Submits one for its sender.
        resubmit_quarantined = RESUBMIT(ResubmitQuarantinedRequest) -> SubmitManifestResponse;
        /// Deletes one.
        dismiss_quarantined = DISMISS(DismissQuarantinedRequest) -> DismissQuarantinedResponse;
    }
    writes {
        /// Decides whether a traveller may board.
        decide_boarding = DECIDE(DecideBoardingRequest);
    }
}

impl Client {
    /// Stores and screens a manifest. An empty request id is filled in.
    pub async fn submit_manifest(
        &self,
        mut message: v1::SubmitManifestRequest,
    ) -> Result<v1::SubmitManifestResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::manifests::SUBMIT).await
    }
}
