//! Explains why a record does or does not match a query, and its rank among the query's current hits.

use std::sync::Arc;
use std::time::Duration;

use model::audit::event::{EventPayload, Position, ResultRef};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::screening::screen::Outcome;
use proto::v1 as message;
use proto::v1::ExplainResponse;
use raft::error::GroupError;
use search::{Supposed, WordFound};

use crate::audit::{Released, Unreleased};
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::screening::query::ScreeningQuery;
use crate::screening::replica::RecordExplained;
use crate::services::screening::{EXPLAIN, ScreeningService};
use crate::services::search::GroupResults;
use crate::services::search::input::QueryInput;
use crate::services::search::messages::{evidence_message, overridden_message};

/// A record's rank among the hits of an answer.
struct Rank {
    /// From 1; 0 if no rank is reported.
    rank: usize,
    outranked: bool,
}

impl ScreeningService {
    pub async fn explain(
        &self,
        admitted: &Admitted,
        request: message::ExplainRequest,
    ) -> Result<Released<ExplainResponse>, ApiError> {
        let id: RecordId = request.record.parse().map_err(|error: Invalid| Invalid::new("record", error.reason))?;
        let screen = request.question.ok_or_else(|| Invalid::new("question", "is missing".into()))?;
        let input = QueryInput::read(&screen, admitted.at, &self.tables)?.strict()?;
        let question = input.screening_query(
            admitted.at,
            &self.searcher.rules(admitted.caller.purpose.clone())?,
            &admitted.visibility,
            &self.tables,
        );
        let (limit, freshness) = (question.limit, input.freshness);
        let policy_version = question.policy_version();
        let queries = Arc::new(vec![question]);
        let found = self.compare_with_record(admitted, id, &queries).await?;
        let RecordExplained { group, version, name, in_force, indexed, applied, threshold, explained } = found;
        let record_position = Position { group: group.to_string(), applied };
        let (mut outcome, mut reason, mut rank) = (explained.outcome, explained.reason, 0);
        let (mut positions, mut age, mut mark) = (vec![record_position], Duration::ZERO, None);
        if !in_force {
            outcome = Outcome::NotInForce;
            reason = format!("the record is not in force any more; if it were: {reason}");
        } else if outcome == Outcome::Found {
            let all = self.searcher.search(admitted, &queries, freshness).await?;
            let ranking = self.ranking(id, &all, limit)?;
            rank = ranking.rank;
            mark = all.hits.iter().flatten().find(|hit| hit.id == id).and_then(|hit| hit.overridden.clone());
            if ranking.outranked {
                outcome = Outcome::Outranked;
                reason = format!("{reason}, but it is not among the best {limit}");
            } else if rank == 0 {
                reason = format!("{reason}; its rank is unknown, because some records were unavailable");
            }
            (positions, age) = (all.positions, all.age);
        }
        let score = explained.score;
        let (overridden, minimal) = (mark.is_some(), false);
        let results = vec![ResultRef { id: id.0, version, score: score.parts(), overridden, minimal }];
        let payload =
            EventPayload { results, as_of: positions.clone(), policies: Some(policy_version), ..admitted.payload() };
        let body = ExplainResponse {
            record: id.to_string(),
            version,
            name,
            outcome: outcome.to_string(),
            reason,
            threshold: threshold.fraction(),
            bound: explained.bound.map(|bound| bound.fraction()),
            score: score.fraction(),
            explanation: explained.evidence.into_iter().map(evidence_message).collect(),
            sentence: explained.sentence,
            words: explained.words.into_iter().map(word_message).collect(),
            supposed: explained.supposed.into_iter().map(supposed_message).collect(),
            rank: rank as u32,
            indexed,
            as_of: None,
            audit: None,
            policy_version,
            overridden: mark.map(overridden_message),
        };
        let as_of = self.searcher.as_of(admitted, &positions, age);
        self.requests.release(admitted, Unreleased::new(body, Some(as_of), admitted.event(EXPLAIN.kind), payload)).await
    }

    /// Compares the query with the record, using a linearizable read of this node's replica. A caller who sees only the
    /// record's action on primary gets no explanation.
    async fn compare_with_record(
        &self,
        admitted: &Admitted,
        id: RecordId,
        queries: &Arc<Vec<ScreeningQuery>>,
    ) -> Result<RecordExplained, ApiError> {
        let share = self.groups.linearize_slot(id.slot(), admitted.left()?).await?;
        let permit = self.searches.enter(admitted.left()?).await?;
        let (replica, queries) = (self.replicas.get(share.id())?, queries.clone());
        let compare = move || {
            let _permit = permit;
            match queries.first() {
                Some(question) => replica.explain(&share, id, question),
                None => Err(ApiError::Internal("an explanation without a query".into())),
            }
        };
        self.work.run(compare).await.unwrap_or_else(|| Err(ApiError::Internal("an explanation panicked".into())))
    }

    /// The rank of a record that reaches the threshold.
    fn ranking(&self, id: RecordId, all: &GroupResults, limit: usize) -> Result<Rank, ApiError> {
        let hits = all.hits.first().map_or(&[][..], Vec::as_slice);
        let rank = hits.iter().position(|hit| hit.id == id).map_or(0, |at| at + 1);
        let outranked = rank == 0 && !all.partial && hits.len() >= limit;
        if rank == 0 && !all.partial && !outranked {
            // The record matched on its own, yet a complete search with room to spare lacks it. A retry resolves this.
            let reason = "the record changed during the explanation, or this replica was stale; try again".to_string();
            return Err(
                GroupError::Unavailable { group: self.shards.routing()?.holder(id.slot())?.id(), reason }.into()
            );
        }
        Ok(Rank { rank, outranked })
    }
}

fn word_message(word: WordFound) -> message::WordFound {
    let WordFound { asked, found, bits } = word;
    message::WordFound { asked, found, bits }
}

fn supposed_message(supposed: Supposed) -> message::Supposed {
    let Supposed { fields, score, found } = supposed;
    let fields = fields.into_iter().map(|(field, value)| message::AuditTerm { field: field.to_string(), value });
    message::Supposed { fields: fields.collect(), score: score.fraction(), found }
}
