//! Merges partners' answers into the verdict of an inspection or a `screen`: within the call, or in `Follow` calls for a
//! client that shows the local result first.

use std::time::Duration;

use model::audit::event::EventKind;
use model::base::ids::RequestId;
use model::screening::verdict::{Findings, Flag};
use prost::Message;
use proto::convert::verdict::findings_from;
use proto::federation::status;
use proto::v1 as message;
use tokio::time::{Instant, timeout_at};

use super::ask::KEPT_MS;
use super::consult::{Consultation, flags_of, unchecked};
use super::partners::is_system;
use super::read::{RESERVE, no_query};
use super::{term, wait_of};
use crate::audit::Unreleased;
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::Api;
use crate::services::handlers::Reply;
use crate::services::verdict::{Flags, PartyFindings};

/// The gap in every verdict for a system, once there are partners.
pub(in crate::services) const NOT_FOR_SYSTEMS: &str = "partners: only a certified user can ask them";
const NOT_FOR_ENTITIES: &str = "partners: are not asked about a whole entity; screen each identity";
/// Tells a ticket from other tokens under the same key.
const TICKET: &str = "partner ticket 1";
/// Of a call's time, at least this is kept for its audit event.
const AUDIT_TIME: Duration = Duration::from_millis(400);

/// What a `Follow` call needs of its inspection. The client carries it encrypted, so any node can go on.
#[derive(Clone, PartialEq, prost::Message)]
struct Ticket {
    #[prost(string, tag = "1")]
    kind: String,
    #[prost(string, tag = "2")]
    user: String,
    #[prost(string, tag = "3")]
    encounter: String,
    #[prost(message, optional, tag = "4")]
    request: Option<message::AskPartnersRequest>,
    /// Without partners: the party's verdict, then each traveller's.
    #[prost(message, repeated, tag = "5")]
    local: Vec<message::Verdict>,
}

/// Whether there is anything that partners are asked about. Flights, vessels' names and tags are not.
pub(in crate::services) fn concerns_partners(request: &message::AskPartnersRequest) -> bool {
    !request.travellers.is_empty() || !request.plate.trim().is_empty() || !request.registration.trim().is_empty()
}

impl Api {
    /// The partners' part of the verdict on a whole entity, which they are not asked about.
    pub(in crate::services) fn partners_not_asked(&self, admitted: &Admitted) -> Flags {
        let mut flags = Flags::default();
        if !self.partner_names().is_empty() {
            let gap = if is_system(admitted) { NOT_FOR_SYSTEMS } else { NOT_FOR_ENTITIES };
            flags.add_gap(Flag::PartnerUnchecked, gap.into());
        }
        flags
    }

    /// The partners' part of a verdict. It never fails: a partner that cannot be asked is a gap.
    pub(in crate::services) async fn partner_flags(
        &self,
        admitted: &Admitted,
        request: &message::AskPartnersRequest,
        kind: EventKind,
    ) -> Flags {
        let names = self.partner_names();
        if names.is_empty() || !concerns_partners(request) {
            return Flags::default();
        }
        let asker = match self.partner_asker(admitted) {
            Ok(asker) => asker,
            // A system does not learn which partners there are.
            Err(_) if is_system(admitted) => {
                let mut flags = Flags::default();
                flags.add_gap(Flag::PartnerUnchecked, NOT_FOR_SYSTEMS.into());
                return flags;
            }
            Err(obstacle) => return unchecked(&names, obstacle),
        };
        let wanted = match kind {
            EventKind::BatchRow => Consultation::in_bulk(format!("batch row {}", admitted.request), request.clone()),
            _ if admitted.follows_partners() => return unchecked(&names, status::PENDING),
            _ => Consultation::of_encounter(admitted.request, "", request.clone()),
        };
        let left = admitted.left().unwrap_or_default();
        let until = Instant::now() + left.saturating_sub(AUDIT_TIME.max(left / 4));
        let answered = async {
            self.take_over_answers(&asker, &wanted).await?;
            self.consult(&asker, &wanted).await?;
            self.await_partners(admitted, wanted.id, until, |_| false).await
        };
        admitted.end_load_sample();
        match timeout_at(until + AUDIT_TIME / 4, Box::pin(answered)).await.unwrap_or(Err(ApiError::Deadline)) {
            Ok(result) => {
                if result.pending && wanted.bulk.is_none() {
                    self.note_unfinished(&asker, &wanted);
                }
                flags_of(&result)
            }
            Err(error) => {
                tracing::info!(code = error.code(), "cannot ask partners");
                unchecked(&names, status::FAILED)
            }
        }
    }

    /// Tells the client how to go on if a partner has yet to answer. `local` has no partners' flags.
    pub(in crate::services) fn offer_follow(
        &self,
        admitted: &Admitted,
        as_of: &mut message::AsOf,
        request: message::AskPartnersRequest,
        (local, flags): (&PartyFindings, &Flags),
    ) {
        let Some(coverage) = as_of.partners.as_mut().filter(|_| flags.has(Flag::PartnerPending)) else { return };
        let mut own = flags.clone();
        own.raised.retain(|(_, flag)| !flag.is_from_partner());
        own.partner_gaps.clear();
        let (party, travellers) = own.verdicts(local);
        let ticket = Ticket {
            kind: TICKET.into(),
            user: admitted.caller.user.to_string(),
            encounter: admitted.request.to_string(),
            request: Some(request),
            local: [party].into_iter().chain(travellers).collect(),
        };
        // Without a token the verdict stays as it is, which is not GO.
        coverage.follow = self.0.records.place_token(&ticket.encode_to_vec()).unwrap_or_default();
    }

    pub(super) async fn follow_partners(
        &self,
        admitted: &Admitted,
        request: message::FollowPartnersRequest,
    ) -> Reply<message::FollowPartnersResponse> {
        let ticket = self.0.records.place_of(&request.token).and_then(|bytes| Ticket::decode(&*bytes).ok());
        let is_own =
            |it: &Ticket| it.kind == TICKET && it.user == admitted.caller.user.as_str() && !is_system(admitted);
        let ticket = ticket.filter(is_own).ok_or_else(no_query)?;
        let encounter: RequestId = ticket.encounter.parse()?;
        if admitted.at.since(encounter.time()) >= KEPT_MS {
            return Err(no_query());
        }
        let wanted = Consultation::of_encounter(encounter, "", ticket.request.unwrap_or_default());
        self.consult(admitted, &wanted).await?;
        let until = Instant::now() + wait_of(request.wait_ms).min(admitted.left()?.saturating_sub(RESERVE));
        let result = self.await_partners(admitted, wanted.id, until, |it| it.progress != request.seen).await?;
        // The caller's access may have ended during the wait.
        self.0.gate.decide(admitted)?;
        let mut local = ticket.local.iter().map(findings_from);
        let party = local.next().unwrap_or_else(|| Findings::new([], Vec::new(), false));
        let flags = flags_of(&result);
        let (verdict, travellers) = flags.verdicts(&PartyFindings { party, travellers: local.collect() });
        self.0.settings.advice.remember(encounter, &verdict, &travellers);
        let mut payload = admitted.payload();
        // The history of queries finds the event by `record`.
        payload.terms.extend([
            term("record", wanted.id),
            term("encounter", encounter),
            term("outcome", &result.outcome),
        ]);
        payload.terms.extend(flags.to_terms());
        let body =
            message::FollowPartnersResponse { verdict: Some(verdict), travellers, partners: Some(result), audit: None };
        self.release(admitted, Unreleased::new(body, None, admitted.event(EventKind::FederatedView), payload)).await
    }
}
