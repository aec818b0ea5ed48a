//! Waits for the partners' answers about an encounter.

use model::audit::event::EventKind;
use model::base::ids::RequestId;
use model::screening::verdict::Findings;
use node_core::audit::Unreleased;
use node_core::gate::Admitted;
use node_core::services::partners::consult::{Consultation, KEPT_MS, flags_of, no_query, term};
use node_core::services::partners::directory::query_owner;
use node_core::services::partners::follow::{TICKET, Ticket};
use node_core::services::verdict::PartyFindings;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::convert::verdict::findings_from;
use proto::v1 as message;
use tokio::time::Instant;

use crate::federation::read::RESERVE;
use crate::federation::{FederationService, wait_of};

impl FederationService {
    pub(super) async fn follow_partners(
        &self,
        admitted: &Admitted,
        request: message::FollowPartnersRequest,
    ) -> Reply<message::FollowPartnersResponse> {
        let ticket = self.records.decrypt_page_token(&request.token).and_then(|bytes| Ticket::decode(&*bytes).ok());
        let is_own = |it: &Ticket| it.kind == TICKET && it.user == query_owner(admitted);
        let ticket = ticket.filter(is_own).ok_or_else(no_query)?;
        let encounter: RequestId = ticket.encounter.parse()?;
        if admitted.at.since(encounter.time()) >= KEPT_MS {
            return Err(no_query());
        }
        let mut wanted = Consultation::of_encounter(encounter, "", ticket.request.unwrap_or_default());
        wanted.chip_zones = ticket.chip_zones;
        self.consultations.consult(admitted, &wanted).await?;
        let until = Instant::now() + wait_of(request.wait_ms).min(admitted.left()?.saturating_sub(RESERVE));
        let result =
            self.consultations.await_partners(admitted, wanted.id, until, |it| it.progress != request.seen).await?;
        // The caller's access may have ended during the wait.
        self.gate.decide(admitted)?;
        let mut local = ticket.local.iter().map(findings_from);
        let party = local.next().unwrap_or_else(|| Findings::new([], Vec::new(), false));
        let flags = flags_of(&result);
        let (verdict, travellers) = flags.verdicts(&PartyFindings { party, travellers: local.collect() });
        self.inspector.advice.remember(encounter, &verdict, &travellers);
        let mut payload = admitted.payload();
        // The query history looks this audit event up by its `record` term.
        payload.terms.extend([
            term("record", wanted.id),
            term("encounter", encounter),
            term("outcome", &result.outcome),
        ]);
        payload.terms.extend(flags.to_terms());
        // A client that has seen every partner's answer has had the final verdict before.
        let is_final = !result.pending && (request.seen as usize) < result.partners.len();
        let first = ticket.local.first().filter(|_| ticket.is_inspection && is_final);
        let body =
            message::FollowPartnersResponse { verdict: Some(verdict), travellers, partners: Some(result), audit: None };
        let unreleased = Unreleased::new(body, None, admitted.event(EventKind::FederatedView), payload);
        let released = self.requests.release(admitted, unreleased).await?;
        if let Some((first, verdict)) = first.zip(released.body().verdict.as_ref()) {
            self.inspector.count_followed(admitted, &first.state, verdict);
        }
        Ok(released)
    }
}
