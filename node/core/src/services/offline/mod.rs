//! Stores a lane's decision in its audit event while its records cannot be written, and finds it there until it is
//! delivered to its records group (design decision 77).

pub mod late_hits;
mod lookup;

use std::sync::Arc;

use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload, ReleasedBy, Term, Verdict};
use model::audit::groups::FIRST;
use model::audit::leaf::StoredLeaf;
use model::base::codec;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{PortId, RecordId, RequestId, Token, UserId, from_hex, to_hex};
use model::base::limits::{COMMAND_BYTES_MAX, REQUEST_ID_MEMORY_MS};
use model::base::time::UnixMillis;
use model::cluster::island::{AnnexedDecision, Closed, DEFERRED, LaneDecision};
use model::keys::seal::{Scope, Sealed};
use model::records::crossing::{Crossing, Way};
use model::records::record::{RecordKind, Stamp};
use model::storage::tables::LEAVES;
use raft::error::GroupError;
use raft::group::Group;
use raft::groups::Groups;
use raft::remote::Query;

use crate::audit::Pipeline;
use crate::audit::island::{DECISION_TOKENS, ISLAND_AFTER, Island};
use crate::gate::Admitted;
use crate::records::store::RecordStore;
use crate::records::{CROSSINGS, Records, crypto_error};
use crate::runtime::error::{ApiError, AuditError};
use crate::services::shards::Shards;
use crate::services::shards::reach::{LANE_WAIT, is_up, out_of_reach};

/// The size limit of a decision's event. The event must fit one upload to the audit log, and the records in it must fit
/// one command.
const EVENT_BYTES_MAX: usize = COMMAND_BYTES_MAX / 2;

/// A decision that has not been delivered.
pub struct Pending {
    pub header: EventHeader,
    pub decided: Stamp,
    /// The epoch of the officer's access, as the island knew it.
    pub epoch: Option<u64>,
    pub decision: AnnexedDecision,
}

impl Pending {
    fn open(records: &Records, header: EventHeader, payload: &Sealed) -> Result<Self, ApiError> {
        let plain = records.keys().open(Scope::Event(header.id), payload);
        let plain = plain.map_err(|error| crypto_error("an offline decision", &error))?;
        let EventPayload { text, epoch, .. } = EventPayload::from_cbor(&plain).map_err(damaged)?;
        let bytes = text.as_deref().and_then(from_hex).ok_or_else(|| damaged("its records are missing"))?;
        let decided = Stamp { by: UserId::new(&header.user)?, at: UnixMillis(header.at_ms) };
        Ok(Self { header, decided, epoch, decision: codec::decode(&bytes).map_err(damaged)? })
    }
}

/// The lookup keys of pending decisions.
#[derive(Clone, Copy)]
pub enum PendingKey<'a> {
    Request(RequestId),
    Encounter(RequestId),
    Port {
        port: &'a PortId,
        refers: bool,
    },
    /// A document number, or a name with a date of birth. Decisions of earlier releases lack these keys.
    Traveller(&'a Way),
}

fn damaged(reason: impl std::fmt::Display) -> ApiError {
    ApiError::Internal(format!("an offline decision: {reason}"))
}

fn event_in(leaf: u64, stored: StoredLeaf) -> Result<(EventHeader, Sealed), ApiError> {
    let header = stored.open(leaf).map_err(damaged)?.header;
    Ok((header, stored.payload.ok_or_else(|| damaged("its payload is missing"))?))
}

/// Keeps the decisions of an offline port until they are delivered.
#[derive(Clone)]
pub struct OfflineDecisions {
    pub(crate) groups: Groups,
    pub(crate) pipeline: Pipeline,
    pub(crate) island: Option<Island>,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) shards: Arc<Shards>,
}

impl OfflineDecisions {
    fn pending_token(&self, key: PendingKey<'_>) -> Token {
        let text = match key {
            PendingKey::Request(id) => format!("decision of request {id}"),
            PendingKey::Encounter(id) => format!("decisions of encounter {id}"),
            PendingKey::Port { port, refers } => format!("decisions at {port} {refers}"),
            PendingKey::Traveller(way) => return self.records.keys().ring().crossing(way),
        };
        self.records.keys().ring().position(text.as_bytes())
    }

    /// Makes an event durable: in an island's spools, or else in any audit log.
    async fn keep_decision_event(&self, admitted: &Admitted, event: EventDraft) -> Result<(), AuditError> {
        if let Some(island) = self.island.as_ref().filter(|_| admitted.on_island) {
            return island.record(event).await.map(drop);
        }
        let (_parked, left) = (admitted.park(), admitted.left().unwrap_or_default());
        tokio::time::timeout(left, self.pipeline.by_quorum(event)).await.unwrap_or(Err(AuditError::Late)).map(drop)
    }

    /// On an island, gives the port's other nodes a moment to store this node's decisions.
    async fn await_copies(&self, admitted: &Admitted) {
        if let Some(island) = self.island.as_ref().filter(|_| admitted.on_island) {
            let _parked = admitted.park();
            island.await_copies(admitted.left().unwrap_or_default() / 2).await;
        }
    }

    /// Makes a decision durable in its event, and returns it. A retry returns what was stored the first time.
    pub(super) async fn defer_decision(
        &self,
        admitted: &Admitted,
        request: RequestId,
        decision: AnnexedDecision,
    ) -> Result<AnnexedDecision, ApiError> {
        let mut header = admitted.event(EventKind::Dispose);
        header.id = request.0;
        match admitted.on_island {
            true => header.released_by = ReleasedBy::Spool.number(),
            false => header.code = Some(DEFERRED.into()),
        }
        // Look for an earlier attempt of this request. If it is missed here, the later delivery recognises the
        // duplicate.
        let reach = self.shards.reach(admitted, LANE_WAIT)?;
        let (mut earlier, _) = self.pending_decisions(admitted, &reach, PendingKey::Request(request), 1).await?;
        let earlier = earlier.pop().map(|it| it.decision);
        if let Some(refusal) = self.unusable_request(admitted, request, &decision.decision, earlier.as_deref()).await? {
            (header.verdict, header.code) = (Verdict::Refused.number(), Some(refusal.code.code().into()));
            self.keep_decision_event(admitted, self.pipeline.draft(header, &admitted.payload())?).await?;
            return Err(refusal.into());
        }
        if let Some(earlier) = earlier {
            self.await_copies(admitted).await;
            return Ok(earlier);
        }
        header.verdict = Verdict::Begun.number();
        let text = Some(to_hex(&decision.encode().map_err(damaged)?));
        let mut payload = EventPayload { text, ..admitted.payload() };
        // Readers of the log see the terms if they may see this crossing.
        payload.terms.insert(0, Term { field: "id".into(), value: RecordId::of_request(request).to_string() });
        let mut event = self.pipeline.draft(header, &payload)?;
        if event.payload.ciphertext.len() > EVENT_BYTES_MAX {
            return Err(Invalid::new("travellers", "is too large to record offline: split the party".into()).into());
        }
        let keys: [PendingKey<'_>; DECISION_TOKENS] = [
            PendingKey::Request(request),
            PendingKey::Encounter(decision.crossings.first().map_or(request, |(_, crossing)| crossing.encounter)),
            PendingKey::Port {
                port: &admitted.caller.port,
                refers: decision.cases.iter().any(|(_, case)| case.details.kind() == RecordKind::Secondary),
            },
        ];
        let ways = decision.crossings.iter().flat_map(|(_, crossing)| crossing.ways());
        let of_travellers = ways.filter(|way| matches!(way, Way::Document(_) | Way::Person(_)));
        event.tokens.extend(of_travellers.map(|way| self.pending_token(PendingKey::Traveller(&way))));
        event.tokens.extend(keys.map(|key| self.pending_token(key)));
        admitted.mark_audited();
        // After most errors the outcome is unknown: one spool device may have stored the event, and it will then be
        // delivered.
        let unknown = |error: AuditError| match error {
            AuditError::Full | AuditError::Closed(Closed::SpoolsFull) => ApiError::from(error),
            _ => GroupError::Unknown { group: FIRST, reason: error.to_string() }.into(),
        };
        self.keep_decision_event(admitted, event).await.map_err(unknown)?;
        self.await_copies(admitted).await;
        Ok(decision)
    }

    /// The refusal, if any, that a connected node would give for this request id, as far as this node can tell.
    async fn unusable_request(
        &self,
        admitted: &Admitted,
        request: RequestId,
        decision: &LaneDecision,
        earlier: Option<&LaneDecision>,
    ) -> Result<Option<Refusal>, ApiError> {
        if earlier.is_none() && admitted.at.0.abs_diff(request.time().0) > REQUEST_ID_MEMORY_MS {
            let text = "the request id is more than 24 hours from this node's time, so it cannot be known whether it was applied";
            return Ok(Some(Refusal::new(RefusalCode::RequestTooOld, text)));
        }
        let mut is_reused = earlier.is_some_and(|earlier| earlier.content != decision.content);
        // A replica that is missing must not stop the lane. The delivery checks again.
        let first = RecordId::of_request(request);
        let is_local = self.shards.routing()?.holder(first.slot()).is_ok_and(|share| !share.group().is_mirror());
        if is_local && let Ok(Some(_)) = self.store.get(CROSSINGS, first).await {
            for (id, crossing) in &decision.crossings {
                let stored = self.store.version(CROSSINGS, *id, 1).await?;
                is_reused |=
                    stored.map(|it| self.records.decrypt_as::<Crossing>(&it)).transpose()?.as_ref() != Some(crossing);
            }
        }
        Ok(is_reused.then(|| {
            Refusal::new(RefusalCode::RequestIdReused, "this request id was used for another change; make a new one")
        }))
    }

    /// Whether the decision in an event can be decrypted and decoded.
    pub(super) fn can_open(&self, header: EventHeader, payload: &Sealed) -> bool {
        Pending::open(&self.records, header, payload).is_ok()
    }

    /// The decision in a leaf of a log that this node leads.
    pub fn pending_at(&self, log: &Group, leaf: u64) -> Result<Pending, ApiError> {
        let stored = log.read(|state| LEAVES.get(state.0, &leaf))?;
        let (header, payload) = event_in(leaf, stored.ok_or_else(|| damaged("its leaf is missing"))?)?;
        Pending::open(&self.records, header, &payload)
    }

    /// The logs that can hold pending decisions and late hits. An island (a node that is cut off) uploads
    /// to the first log. A connected node may store a decision in any log, and its events stay there even if a restore
    /// drops the cluster's layout.
    pub fn lane_logs(&self) -> Vec<&Group> {
        self.groups.audit().collect()
    }
}

/// Reads an audit log, without waiting for a remote one that is known to be out of reach.
pub async fn query_log<Q: Query>(log: &Group, on_island: bool, query: Q) -> Result<Q::Output, ApiError> {
    let is_heard = if on_island { log.silence().is_some_and(|silence| silence < ISLAND_AFTER) } else { is_up(log) };
    if log.is_mirror() && !is_heard {
        return Err(out_of_reach(log.id()));
    }
    Ok(log.query(&query).await?)
}
