//! A port's supervisor reads whom his island let pass: of each lookout as much as the lane would have been shown.

use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload, ResultRef};
use model::audit::found_by::FoundBy;
use model::audit::groups::FIRST;
use model::error::Invalid;
use model::ids::{PortId, RecordId, Token, to_hex};
use model::screen::Score;
use model::time::UnixMillis;
use proto::v1 as message;

use super::judge::REVOKED;
use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Need};
use crate::records::DATASET;
use crate::runtime::error::ApiError;
use crate::services::audit_shown::Given;
use crate::services::{Api, Call, page_size};

pub(super) const LATE_HITS: Call =
    Call { name: "island_late_hits", kind: EventKind::LateHitList, need: Need::Function(Function::IslandAuthorise) };

impl Api {
    /// What the late hits of a port are found by.
    pub(super) fn late_at(&self, port: &PortId) -> Token {
        self.0.records.keys().ring().position(format!("late hits of {port}").as_bytes())
    }

    pub(super) async fn list_late_hits(
        &self,
        admitted: &Admitted,
        request: message::LateHitsRequest,
    ) -> Result<Released<message::LateHitsResponse>, ApiError> {
        let size = page_size(request.page_size)?;
        let before = match request.page_token.as_str() {
            "" => u64::MAX,
            token => token.parse().map_err(|_| Invalid::new("page_token", "is not a token from this list".into()))?,
        };
        self.current(admitted).await?;
        let audit = self.0.groups.get(FIRST)?;
        audit.linearize(admitted.left()?).await?;
        let way = [FoundBy::Token(self.late_at(&admitted.caller.port))];
        let mut found = audit.read(|state| state.newest_found(&way, before, size + 1))?;
        let more = found.len() > size;
        found.truncate(size);
        let next_page_token = found.last().filter(|_| more).map(u64::to_string).unwrap_or_default();
        let (mut answers, mut results) = (Vec::new(), Vec::new());
        for index in found {
            admitted.left()?;
            let (header, payload) = self.event_at(index)?;
            let Some(late) = payload.late else { continue };
            let (asked, of_answer) = self.event_at(late.answer)?;
            let whom = self.whom(&Given { header: &asked, payload: &of_answer });
            let whom = |question: u16| whom.get(usize::from(question)).cloned().unwrap_or_default();
            let document = |(question, state)| message::LateDocument { asked: whom(question), state };
            let mut hits = Vec::new();
            for (result, question) in payload.results.iter().zip(late.questions) {
                hits.extend(self.late_hit(result, whom(question)).await?);
            }
            results.extend(payload.results);
            answers.push(message::LateAnswer {
                encounter: to_hex(&asked.id),
                at: UnixMillis(asked.at_ms).rfc3339_seconds(),
                officer: asked.user,
                lane: of_answer
                    .terms
                    .into_iter()
                    .find(|term| term.field == "lane")
                    .map(|it| it.value)
                    .unwrap_or_default(),
                hits,
                more_hits: payload.shortened.is_some(),
                documents: late.documents.into_iter().map(document).collect(),
                revoked: header.code.as_deref() == Some(REVOKED),
            });
        }
        let body = message::LateHitsResponse { answers, next_page_token, audit: None };
        let payload = EventPayload { results, ..admitted.payload() };
        self.release(admitted, Unreleased::new(body, None, admitted.event(LATE_HITS.kind), payload)).await
    }

    /// Whom each question of an answer was about, by name or plate. Numbers of documents are for the lane alone (R19).
    fn whom(&self, given: &Given<'_>) -> Vec<String> {
        if given.header.kind() == Some(EventKind::Inspect) {
            let asked = self.asked_at_the_lane(given).into_iter().flatten();
            return asked
                .map(|asks| {
                    asks.presented
                        .probes()
                        .find_map(|it| it.query.name.clone().or(it.query.plate.clone()))
                        .unwrap_or_default()
                })
                .collect();
        }
        let named = given.payload.terms.iter().find(|term| matches!(term.field.as_str(), "name" | "plate"));
        named.map(|term| term.value.clone()).into_iter().collect()
    }

    async fn late_hit(&self, result: &ResultRef, asked: String) -> Result<Option<message::LateHit>, ApiError> {
        let (id, version) = (RecordId(result.id), result.version);
        let record = self.0.store.version(DATASET, id, version).await?;
        let Some(record) = record else { return Ok(None) };
        let lookout = self.0.records.open(&record)?;
        Ok(Some(message::LateHit {
            asked,
            id: id.to_string(),
            version,
            name: lookout.display_name().to_string(),
            action: lookout.action.to_string(),
            score: Score::from_parts(result.score).fraction(),
            since: record.header.updated.at.rfc3339_seconds(),
        }))
    }
}
