//! Shows a port's supervisor the hits that the port missed while it operated offline (as an island), with as much of
//! each lookout as the lane would have seen.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::{try_join, try_join_all};
use model::audit::event::{EventHeader, EventKind, EventPayload, ResultRef};
use model::audit::groups::FIRST;
use model::audit::mentions;
use model::base::error::Invalid;
use model::base::ids::{GroupId, RecordId, RequestId, to_hex};
use model::base::time::UnixMillis;
use model::screening::screen::Score;
use node_core::audit::{Released, Unreleased};
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::audit_events::answer::AuditedAnswer;
use node_core::services::offline::late_hits::{Basis, index_keys};
use node_core::services::requests::page_size;
use node_core::services::shards::log_reads::Order;
use node_core::services::shards::logs::Logs;
use node_core::services::shards::reach::is_up;
use proto::v1 as message;

use crate::offline::judge::REVOKED;
use crate::offline::{IslandService, LATE_HITS};

/// The audit event of a late hit.
struct LateEvent {
    log: GroupId,
    header: EventHeader,
    payload: EventPayload,
    /// The index, in the same log, of the answer that missed the hit.
    answer: u64,
}

/// The events for a page of late hits, newest first.
pub(super) struct LateEvents {
    events: Vec<LateEvent>,
    next_page_token: String,
}

impl LateEvents {
    pub(super) fn ids(&self) -> Vec<String> {
        self.events.iter().map(|event| to_hex(&event.header.id)).collect()
    }
}

/// A late hit, with the id and time of its event.
pub(super) struct Found {
    pub id: String,
    pub at: UnixMillis,
    pub answer: message::LateAnswer,
}

/// A page of late hits, and the payload of its event.
pub(super) struct LatePage {
    pub found: Vec<Found>,
    pub next_page_token: String,
    pub payload: EventPayload,
}

impl IslandService {
    pub(super) async fn list_late_hits(
        &self,
        admitted: &Admitted,
        request: message::LateHitsRequest,
    ) -> Result<Released<message::LateHitsResponse>, ApiError> {
        let events = self.late_events(admitted, &request).await?;
        let LatePage { found, next_page_token, payload } = self.late_hits_page(admitted, events).await?;
        let answers = found.into_iter().map(|it| it.answer).collect();
        let body = message::LateHitsResponse { answers, next_page_token, audit: None };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(LATE_HITS.kind), payload)).await
    }

    /// Finds the late hits of a page. One whose payload has been destroyed is left out.
    pub(super) async fn late_events(
        &self,
        admitted: &Admitted,
        request: &message::LateHitsRequest,
    ) -> Result<LateEvents, ApiError> {
        let size = page_size(request.page_size)?;
        // The token holds the index to continue before in each log.
        let cursors: Result<Vec<u64>, _> = request.page_token.split_terminator('.').map(str::parse).collect();
        let mut cursors = cursors.map_err(|_| Invalid::new("page_token", "is not a token from this list".into()))?;
        let groups = Vec::from_iter(self.pending.lane_logs().into_iter().cloned());
        let (is_sharded, left, mut waits) = (self.groups.layout()?.is_some(), admitted.left()?, Vec::new());
        for log in &groups {
            // Under full replication (no layout), only the first log gets new answers to rescreen. Another log that is
            // down, as when its region is lost, therefore need not fail the list.
            if is_sharded || log.id() == FIRST || is_up(log) {
                waits.push(async move { log.linearize(left).await.map_err(ApiError::from) });
            }
        }
        try_join(self.shards.current(admitted), try_join_all(waits)).await?;
        cursors.resize(groups.len(), u64::MAX);
        let logs = Logs { groups, behind: Vec::new(), lost: Vec::new() };
        let bases = Basis::open_to(&admitted.visibility);
        let (way, mut found) = (index_keys(&self.records, &admitted.caller.port, &bases), Vec::new());
        let ranges = Vec::from_iter(cursors.iter().map(|before| 0..*before));
        let mut reading = logs.read(&way, ranges, Order::NewestFirst).expecting(size + 1);
        while found.len() < size {
            let Some(merged) = reading.next().await? else { break };
            found.push(merged);
        }
        let (cursors, more) = (reading.places(), reading.next().await?.is_some());
        let next_page_token = Vec::from_iter(cursors.iter().filter(|_| more).map(u64::to_string)).join(".");
        let mut events = Vec::new();
        for merged in found {
            let (leaf, payload) = self.reader.decrypt_event(merged.index, &merged.stored)?;
            let payload = payload.unwrap_or_default();
            let Some(answer) = payload.late.as_ref().map(|late| late.answer) else { continue };
            events.push(LateEvent { log: merged.group, header: leaf.header, payload, answer });
        }
        Ok(LateEvents { events, next_page_token })
    }

    /// For each late hit, the event of the answer that missed it. All logs are read at once.
    async fn answer_events(
        &self,
        admitted: &Admitted,
        events: &[LateEvent],
    ) -> Result<Vec<(EventHeader, EventPayload)>, ApiError> {
        let mut indexes = BTreeMap::<GroupId, BTreeSet<u64>>::new();
        for event in events {
            indexes.entry(event.log).or_default().insert(event.answer);
        }
        let (mut logs, mut reads) = (Vec::new(), Vec::new());
        for (log, wanted) in indexes {
            logs.push(log);
            reads.push(self.shards.leaves(admitted, self.groups.get(log)?, wanted));
        }
        let read = try_join_all(reads).await?;
        let (leaves, mut answers) = (BTreeMap::from_iter(logs.into_iter().zip(read)), Vec::new());
        for LateEvent { log, answer, .. } in events {
            let stored = leaves.get(log).and_then(|of_log| of_log.get(answer));
            let stored = stored.ok_or_else(|| ApiError::Internal(format!("audit leaf {answer} is missing")))?;
            let (leaf, payload) = self.reader.decrypt_event(*answer, stored)?;
            answers.push((leaf.header, payload.unwrap_or_default()));
        }
        Ok(answers)
    }

    /// The late hits as the caller may see them, without those whose lane check has left the history.
    pub(super) async fn late_hits_page(
        &self,
        admitted: &Admitted,
        LateEvents { events, next_page_token }: LateEvents,
    ) -> Result<LatePage, ApiError> {
        let given = self.answer_events(admitted, &events).await?;
        let checks = Vec::from_iter(given.iter().map(|(header, payload)| AuditedAnswer { header, payload }));
        let ended = self.history.have_ended(&checks).await?;
        let (bases, mut answers, mut shown) = (Basis::open_to(&admitted.visibility), Vec::new(), admitted.payload());
        for ((event, (answer_header, answer_payload)), has_ended) in events.into_iter().zip(given).zip(ended) {
            if has_ended {
                continue;
            }
            let LateEvent { header, payload, .. } = event;
            let Some(mut late) = payload.late else { continue };
            late.documents.retain(|(_, finding)| bases.contains(&Basis::of(finding)));
            let subjects = self.queried_subjects(&AuditedAnswer { header: &answer_header, payload: &answer_payload });
            let subject_of = |query: u16| subjects.get(usize::from(query)).cloned().unwrap_or_default();
            let document = |(query, state)| message::LateDocument { asked: subject_of(query), state };
            let mut hits = Vec::new();
            for (result, query) in payload.results.iter().zip(late.questions) {
                hits.extend(self.late_hit(result, subject_of(query))?);
            }
            shown.results.extend(payload.results);
            shown.terms.push(mentions::query(RequestId(answer_header.id)));
            let answer = message::LateAnswer {
                encounter: to_hex(&answer_header.id),
                at: UnixMillis(answer_header.at_ms).rfc3339_seconds(),
                officer: answer_header.user,
                lane: answer_payload
                    .terms
                    .into_iter()
                    .find(|term| term.field == "lane")
                    .map(|it| it.value)
                    .unwrap_or_default(),
                hits,
                more_hits: payload.shortened.is_some(),
                documents: late.documents.into_iter().map(document).collect(),
                revoked: header.code.as_deref() == Some(REVOKED),
            };
            answers.push(Found { id: to_hex(&header.id), at: UnixMillis(header.at_ms), answer });
        }
        Ok(LatePage { found: answers, next_page_token, payload: shown })
    }

    /// The name or plate in each query of an answer. Document numbers are only for the lane (R19).
    fn queried_subjects(&self, given: &AuditedAnswer<'_>) -> Vec<String> {
        if given.header.kind() == Some(EventKind::Inspect) {
            let queries = self.inspector.lane_queries_of(given).into_iter().flatten();
            return queries
                .map(|input| {
                    input
                        .presented
                        .probes()
                        .find_map(|it| it.query.name.clone().or(it.query.plate.clone()))
                        .unwrap_or_default()
                })
                .collect();
        }
        let named = given.payload.terms.iter().find(|term| matches!(term.field.as_str(), "name" | "plate"));
        named.map(|term| term.value.clone()).into_iter().collect()
    }

    fn late_hit(&self, result: &ResultRef, subject: String) -> Result<Option<message::LateHit>, ApiError> {
        let (id, version) = (RecordId(result.id), result.version);
        let record = self.store.watched(id, Some(version))?;
        let Some(record) = record else { return Ok(None) };
        let lookout = self.records.decrypt_lookout(&record)?;
        Ok(Some(message::LateHit {
            asked: subject,
            id: id.to_string(),
            version,
            name: lookout.display_name().to_string(),
            action: lookout.action.to_string(),
            score: Score::from_parts(result.score).fraction(),
            since: record.header.updated.at.rfc3339_seconds(),
        }))
    }
}
