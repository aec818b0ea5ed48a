//! Shows a port's supervisor the hits that the port missed while it operated offline (as an island), with as much of
//! each lookout as the lane would have seen.

use futures_util::future::try_join_all;
use model::audit::event::{EventHeader, EventKind, EventPayload, ResultRef};
use model::audit::groups::FIRST;
use model::audit::mentions;
use model::base::error::Invalid;
use model::base::ids::{RecordId, RequestId, to_hex};
use model::base::time::UnixMillis;
use model::screening::screen::Score;
use node_core::audit::{Released, Unreleased};
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::audit_events::answer::AuditedAnswer;
use node_core::services::offline::late_hits::{Basis, index_keys};
use node_core::services::requests::page_size;
use node_core::services::shards::log_reads::Order;
use node_core::services::shards::logs::{Logs, MergedLeaf};
use node_core::services::shards::reach::is_up;
use proto::v1 as message;

use crate::offline::judge::REVOKED;
use crate::offline::{IslandService, LATE_HITS};

/// Late hits that are read in parallel.
const READ_TOGETHER: usize = 32;

type Event = (EventHeader, EventPayload);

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
    /// The audit event of a late hit, and the event of the offline answer that missed the hit. None once the first
    /// event's payload has been destroyed.
    async fn with_answer(&self, merged: &MergedLeaf) -> Result<Option<[Event; 2]>, ApiError> {
        let (leaf, payload) = self.reader.decrypt_event(merged.index, &merged.stored)?;
        let (late_event, log) = ((leaf.header, payload.unwrap_or_default()), self.groups.get(merged.group)?);
        let Some(answer) = late_event.1.late.as_ref().map(|late| late.answer) else { return Ok(None) };
        Ok(Some([late_event, self.event_at(log, answer).await?]))
    }

    pub(super) async fn list_late_hits(
        &self,
        admitted: &Admitted,
        request: message::LateHitsRequest,
    ) -> Result<Released<message::LateHitsResponse>, ApiError> {
        let LatePage { found, next_page_token, payload } = self.late_hits_page(admitted, &request).await?;
        let answers = found.into_iter().map(|it| it.answer).collect();
        let body = message::LateHitsResponse { answers, next_page_token, audit: None };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(LATE_HITS.kind), payload)).await
    }

    pub(super) async fn late_hits_page(
        &self,
        admitted: &Admitted,
        request: &message::LateHitsRequest,
    ) -> Result<LatePage, ApiError> {
        let size = page_size(request.page_size)?;
        // The token holds the index to continue before in each log.
        let cursors: Result<Vec<u64>, _> = request.page_token.split_terminator('.').map(str::parse).collect();
        let mut cursors = cursors.map_err(|_| Invalid::new("page_token", "is not a token from this list".into()))?;
        self.shards.current(admitted).await?;
        let groups = Vec::from_iter(self.pending.lane_logs().into_iter().cloned());
        let is_sharded = self.groups.layout()?.is_some();
        for log in &groups {
            // Under full replication (no layout), only the first log gets new answers to rescreen. Another log that is
            // down, as when its region is lost, therefore need not fail the list.
            if is_sharded || log.id() == FIRST || is_up(log) {
                log.linearize(admitted.left()?).await?;
            }
        }
        cursors.resize(groups.len(), u64::MAX);
        let logs = Logs { groups, behind: Vec::new(), lost: Vec::new() };
        let bases = Basis::open_to(&admitted.visibility);
        let (way, mut found) = (index_keys(&self.records, &admitted.caller.port, &bases), Vec::new());
        let mut reading = logs.read(&way, Vec::from_iter(cursors.iter().map(|before| 0..*before)), Order::NewestFirst);
        while found.len() < size {
            let Some(merged) = reading.next().await? else { break };
            found.push(merged);
        }
        let (cursors, more) = (reading.places(), reading.next().await?.is_some());
        let next_page_token = Vec::from_iter(cursors.iter().filter(|_| more).map(u64::to_string)).join(".");
        let (mut events, mut answers, mut shown) = (Vec::new(), Vec::new(), admitted.payload());
        for part in found.chunks(READ_TOGETHER) {
            admitted.left()?;
            let reads = Vec::from_iter(part.iter().map(|merged| self.with_answer(merged)));
            events.append(&mut try_join_all(reads).await?);
        }
        let terms = self.history.crossing_terms()?;
        for [(header, payload), (answer_header, answer_payload)] in events.into_iter().flatten() {
            if self.history.has_ended(&terms, &answer_header, &answer_payload).await? {
                continue;
            }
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
