//! Merges partners' answers into the verdict of an inspection or a `screen`: within the call, or in `Follow` calls for
//! a client that shows the local result first.

use std::time::Duration;

use model::audit::event::EventKind;
use model::screening::verdict::Flag;
use prost::Message;
use proto::v1 as message;
use tokio::time::{Instant, timeout_at};

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::gap_texts::NOT_FOR_SYSTEMS;
use crate::services::partners::consult::{Consultation, Consultations, flags_of, unchecked};
use crate::services::partners::directory::query_owner;
use crate::services::partners::status::PartnerStatus;
use crate::services::partners::subjects::Prepared;
use crate::services::verdict::{Flags, PartyFindings};

const NOT_FOR_ENTITIES: &str = "partners: are not asked about a whole entity; screen each identity";
/// Distinguishes a ticket from other tokens under the same key.
pub const TICKET: &str = "partner ticket 1";
/// The minimum part of a call's time that is reserved for its audit event.
const AUDIT_TIME: Duration = Duration::from_millis(400);

/// The state that a `Follow` call needs from its inspection. The client carries it encrypted, so any node can continue.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Ticket {
    #[prost(string, tag = "1")]
    pub kind: String,
    #[prost(string, tag = "2")]
    pub user: String,
    #[prost(string, tag = "3")]
    pub encounter: String,
    #[prost(message, optional, tag = "4")]
    pub request: Option<message::AskPartnersRequest>,
    /// The verdicts before partners' answers are added: the party's, then each traveller's.
    #[prost(message, repeated, tag = "5")]
    pub local: Vec<message::Verdict>,
    /// For each traveller, the chip's machine-readable zone if it differs from the printed one, as in [`Consultation`].
    #[prost(string, repeated, tag = "6")]
    pub chip_zones: Vec<String>,
    /// False for a `screen`.
    #[prost(bool, tag = "7")]
    pub is_inspection: bool,
}

/// What a client's `Follow` calls ask partners about. The fields are those of [`Ticket`].
pub(crate) struct FollowedQuery {
    pub request: message::AskPartnersRequest,
    pub chip_zones: Vec<String>,
    pub is_inspection: bool,
}

/// Whether the request has anything to ask partners about. They are not asked about flights, vessels' names or RFID
/// tags.
pub(super) fn concerns_partners(request: &message::AskPartnersRequest) -> bool {
    !request.travellers.is_empty() || !request.plate.trim().is_empty() || !request.registration.trim().is_empty()
}

impl Consultations {
    /// The partner flags for screening a whole entity with all its identities. Partners are not asked about one, so the
    /// verdict gets a gap if any partner is declared.
    pub(crate) fn partners_not_asked(&self, admitted: &Admitted) -> Flags {
        let mut flags = Flags::default();
        if !self.partner_names().is_empty() {
            let gap = if self.is_kept_from_partners(admitted) { NOT_FOR_SYSTEMS } else { NOT_FOR_ENTITIES };
            flags.add_gap(Flag::PartnerUnchecked, gap.into());
        }
        flags
    }

    /// The partners' part of a verdict. It never fails: a partner that cannot be asked is a gap.
    pub(crate) async fn partner_flags(
        &self,
        admitted: &Admitted,
        request: &message::AskPartnersRequest,
        chip_zones: &[String],
        kind: EventKind,
        prepared: Option<Prepared>,
    ) -> Flags {
        let names = self.partner_names();
        if names.is_empty() || !concerns_partners(request) {
            return Flags::default();
        }
        let requester = match self.partner_caller(admitted) {
            Ok(requester) => requester,
            // Such a system does not learn which partners there are.
            Err(_) if self.is_kept_from_partners(admitted) => {
                let mut flags = Flags::default();
                flags.add_gap(Flag::PartnerUnchecked, NOT_FOR_SYSTEMS.into());
                return flags;
            }
            Err(obstacle) => return unchecked(&names, &obstacle),
        };
        let wanted = match kind {
            EventKind::BatchRow => Consultation::in_bulk(format!("batch row {}", admitted.request), request.clone()),
            _ if admitted.follows_partners() => return unchecked(&names, &PartnerStatus::Pending),
            _ => Consultation {
                chip_zones: chip_zones.to_vec(),
                prepared,
                ..Consultation::of_encounter(admitted.request, "", request.clone())
            },
        };
        let left = admitted.left().unwrap_or_default();
        let until = Instant::now() + left.saturating_sub(AUDIT_TIME.max(left / 4));
        let answered = async {
            self.take_over_answers(&requester, &wanted).await?;
            self.consult(&requester, &wanted).await?;
            self.await_partners(admitted, wanted.id, until, |_| false).await
        };
        admitted.end_load_sample();
        match timeout_at(until + AUDIT_TIME / 4, Box::pin(answered)).await.unwrap_or(Err(ApiError::Deadline)) {
            Ok(result) => {
                if result.pending && wanted.bulk.is_none() {
                    self.note_unfinished(&requester, &wanted);
                }
                flags_of(&result)
            }
            Err(error) => {
                tracing::info!(code = error.code(), "cannot ask partners");
                unchecked(&names, &PartnerStatus::Failed)
            }
        }
    }

    /// Tells the client how to continue if a partner has yet to answer. `local` has no partners' flags.
    pub(crate) fn offer_follow(
        &self,
        admitted: &Admitted,
        as_of: &mut message::AsOf,
        FollowedQuery { request, chip_zones, is_inspection }: FollowedQuery,
        local: &PartyFindings,
        flags: &Flags,
    ) {
        let Some(coverage) = as_of.partners.as_mut().filter(|_| flags.has(Flag::PartnerPending)) else { return };
        let mut local_flags = flags.clone();
        local_flags.raised.retain(|(_, flag)| !flag.is_from_partner());
        local_flags.partner_gaps.clear();
        let (party, travellers) = local_flags.verdicts(local);
        let ticket = Ticket {
            kind: TICKET.into(),
            user: query_owner(admitted),
            encounter: admitted.request.to_string(),
            request: Some(request),
            local: [party].into_iter().chain(travellers).collect(),
            chip_zones,
            is_inspection,
        };
        // If the token cannot be made, the client cannot follow up. That is safe, because a verdict with a pending
        // partner is not GO.
        coverage.follow = self.records.encrypt_page_token(&ticket.encode_to_vec()).unwrap_or_default();
    }
}
