//! Fills a page with the records of the best candidates, within the limits of one request.

use std::borrow::Cow;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::http::StatusCode;
use client::v1::{GetLookoutRequest, Hit, LookoutRecord, Particulars, ScreenEntityRequest, Verdict};
use prost::Message;
use proto::entities::may_be;
use serde_json::{Map, Value, json};

use super::candidates::{Candidates, Scores};
use super::entity;
use super::filter::{Filter, Subjects};
use super::system::System;
use crate::gateway::problem::{Answer, Problem};

const RECORDS_MAX: usize = 2_000;
const RECORD_BYTES_MAX: usize = 4_000_000;
const DEADLINE: Duration = Duration::from_secs(60);

pub async fn in_time(answer: impl Future<Output = Answer>) -> Answer {
    let late = |_| Problem::new(StatusCode::GATEWAY_TIMEOUT, "deadline", "the request took over a minute");
    tokio::time::timeout(DEADLINE, answer).await.map_err(late)?
}

#[derive(Default)]
pub struct Page {
    pub results: Vec<Value>,
    /// Null if the nodes are too old to give one.
    pub verdict: Value,
    matches: usize,
    /// Whether further lookouts may match.
    more_matches: bool,
    /// Whether there may be further results that are not matches.
    more_weak: bool,
}

fn total(value: usize, has_more: bool) -> Value {
    json!({ "value": value, "relation": if has_more { "gte" } else { "eq" } })
}

impl Page {
    pub fn total_matches(&self) -> Value {
        total(self.matches, self.more_matches)
    }

    pub fn total_results(&self) -> Value {
        total(self.results.len(), self.more_matches || self.more_weak)
    }

    fn count_beyond_limit(&mut self, is_match: bool) {
        self.matches += usize::from(is_match);
        self.more_weak = true;
    }

    fn push(&mut self, mut entity: Value, score: f64, is_match: bool) {
        entity["score"] = score.into();
        entity["match"] = is_match.into();
        self.matches += usize::from(is_match);
        self.results.push(entity);
    }
}

/// Answers the queries of one request.
pub struct Finder<'a> {
    system: &'a System,
    filter: Filter<'a>,
    scores: Option<Scores>,
    limit: usize,
    records: AtomicUsize,
    bytes: AtomicUsize,
}

impl<'a> Finder<'a> {
    pub fn new(system: &'a System, filter: Filter<'a>, scores: Option<Scores>, limit: usize) -> Self {
        Self { system, filter, scores, limit, records: 0.into(), bytes: 0.into() }
    }

    pub async fn find(
        &self,
        requests: Vec<ScreenEntityRequest>,
        particulars: &Particulars,
        subjects: Subjects,
    ) -> Result<Page, Problem> {
        let (client, wanted) = (&self.system.client, self.filter.wanted_records(self.limit, subjects));
        let candidates = Candidates::screen(client, requests, particulars, wanted, self.scores).await;
        if candidates.as_ref().is_err_and(|problem| problem.status == StatusCode::BAD_REQUEST) {
            Box::pin(self.filter.check_datasets(client)).await?;
        }
        let candidates = candidates?;
        let mut page =
            Page { more_matches: candidates.more_matches, more_weak: candidates.more_weak, ..Page::default() };
        if let Some(Verdict { advice, state, reason, reasons, safety, unchecked, .. }) = &candidates.verdict {
            page.verdict = json!({
                "advice": advice, "state": state, "reason": reason, "reasons": reasons, "safety": safety, "unchecked": unchecked,
            });
        }
        if self.filter.datasets.is_empty() {
            candidates.document_states.iter().for_each(|state| page.push(entity::reported_document(state), 1.0, true));
        }
        // Reported documents are listed besides the limit, so that they never displace a lookout.
        let limit = self.limit + page.results.len();
        let mut ranked = candidates.ranked();
        ranked.retain(|candidate| self.filter.admits_hit(&candidate.hit));
        for candidate in ranked {
            if self.is_excluded_by_reference(&candidate.hit).await? {
                continue;
            }
            let is_beyond_limit = page.results.len() >= limit;
            if is_beyond_limit && !(candidate.is_match && self.filter.needs_records()) {
                // The hit is counted without reading its record, so its schema is not checked. The total may therefore
                // be too high, but never too low.
                page.count_beyond_limit(candidate.is_match);
                continue;
            }
            let record = self.record_of(&candidates, &candidate.hit).await?;
            let lookout = entity::content(&record)?;
            if !(candidate.shares_number || may_be(lookout, subjects)) || !self.filter.admits_record(&record, lookout) {
                continue;
            }
            if is_beyond_limit {
                page.count_beyond_limit(candidate.is_match);
            } else {
                let mut entity = entity::of(&record, lookout, self.system.wants_source_ids);
                entity["explanations"] = explanations(&candidate.hit).into();
                page.push(entity, candidate.hit.score, candidate.is_match);
            }
        }
        candidates.check_page(page.results.len(), page.matches, limit)?;
        Ok(page)
    }

    /// Whether the caller excludes a hit by its source list's id. An id that several lists use for different parties is
    /// ambiguous, and excludes none of them.
    async fn is_excluded_by_reference(&self, hit: &Hit) -> Result<bool, Problem> {
        if !self.filter.excludes_reference(hit) {
            return Ok(false);
        }
        match Box::pin(entity::by_any_id(&self.system.client, &hit.source_ref)).await {
            Ok(_) => Ok(true),
            Err(problem) if [StatusCode::BAD_REQUEST, StatusCode::NOT_FOUND].contains(&problem.status) => Ok(false),
            Err(problem) => Err(problem),
        }
    }

    /// Reads the record only if it did not come with its hit.
    async fn record_of<'r>(&self, candidates: &'r Candidates, hit: &Hit) -> Result<Cow<'r, LookoutRecord>, Problem> {
        if self.records.fetch_add(1, Ordering::Relaxed) >= RECORDS_MAX
            || self.bytes.load(Ordering::Relaxed) > RECORD_BYTES_MAX
        {
            let detail = "the answer is too large; send fewer queries or lower the limit";
            return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "too-broad", detail));
        }
        let record = match candidates.record(hit) {
            Some(record) => Cow::Borrowed(record),
            None => Cow::Owned(Box::pin(self.read(&hit.id)).await?),
        };
        self.bytes.fetch_add(record.encoded_len(), Ordering::Relaxed);
        Ok(record)
    }

    async fn read(&self, id: &str) -> Result<LookoutRecord, Problem> {
        let record = self.system.client.get_lookout(GetLookoutRequest { id: id.into(), version: 0 }).await;
        record.map_err(Problem::from).map_err(|problem| match problem.status {
            // A client could take a 404 to mean that nothing matched.
            StatusCode::NOT_FOUND => Problem::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "partial",
                "a matching lookout could not be read; try again",
            ),
            _ => problem,
        })
    }
}

fn explanations(hit: &Hit) -> Map<String, Value> {
    let mut all = Map::from_iter([("summary".into(), json!({ "score": hit.score, "detail": hit.sentence }))]);
    for (at, it) in hit.explanation.iter().enumerate() {
        let name = if all.contains_key(&it.field) { format!("{}_{at}", it.field) } else { it.field.clone() };
        all.insert(name, json!({ "score": it.agreement, "detail": it.note, "query": it.asked, "candidate": it.found }));
    }
    if let Some(mark) = &hit.overridden {
        let detail = format!("Recorded as a false match until {}.", mark.expires);
        all.insert("overridden".into(), json!({ "score": 0.0, "detail": detail }));
    }
    all
}
