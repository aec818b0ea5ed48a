//! Calls about passenger manifests. Those under `reads` that change something are safe to repeat.

use std::time::Duration;

use model::base::ids::RequestId;
use proto::{rpc, v1};

use crate::call::Plan;
use crate::lookouts::ensure_request_id;
use crate::macros::calls;
use crate::{Client, ClientError};

/// The maximum size of an interactive submission. A larger one is a whole passenger list, and gets a long timeout.
const INTERACTIVE_BYTES_MAX: usize = 4 << 10;
const LONG: Duration = Duration::from_millis(model::base::limits::DEADLINE_MAX_MS);

calls! { manifests:
    reads {
        /// The changed boarding results that the caller's agency has not acknowledged.
        boarding_updates = UPDATES(BoardingUpdatesRequest) -> BoardingUpdatesResponse;
        /// Confirms the delivery of boarding results.
        acknowledge_boarding = ACKNOWLEDGE(AcknowledgeBoardingRequest) -> AcknowledgeBoardingResponse;
    }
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
        /// One quarantined message with its content.
        get_quarantined = GET_QUARANTINED(GetQuarantinedRequest) -> GetQuarantinedResponse;
        /// Deletes a quarantined message.
        dismiss_quarantined = DISMISS(DismissQuarantinedRequest) -> DismissQuarantinedResponse;
    }
    writes {
        /// Decides whether a traveller may board.
        decide_boarding = DECIDE(DecideBoardingRequest);
    }
}

impl Client {
    /// Submits a quarantined message for its sender.
    pub async fn resubmit_quarantined(
        &self,
        message: v1::ResubmitQuarantinedRequest,
    ) -> Result<v1::SubmitManifestResponse, ClientError> {
        self.unary(Plan { attempt: LONG, deadline: LONG, ..self.read() }, message, rpc::flights::RESUBMIT).await
    }

    /// Stores and screens a manifest. An empty request id is filled in.
    pub async fn submit_manifest(
        &self,
        mut message: v1::SubmitManifestRequest,
    ) -> Result<v1::SubmitManifestResponse, ClientError> {
        let id = ensure_request_id(self, &mut message.request_id)?;
        let plan = self.manifest_plan(id, prost::Message::encoded_len(&message));
        self.unary(plan, message, rpc::manifests::SUBMIT).await
    }

    /// The plan for submitting a manifest of this size.
    pub(crate) fn manifest_plan(&self, id: RequestId, bytes: usize) -> Plan {
        let mut plan = self.write(id);
        if bytes > INTERACTIVE_BYTES_MAX {
            (plan.attempt, plan.deadline) = (plan.attempt.max(LONG), plan.deadline.max(LONG * 2));
        }
        plan
    }
}
