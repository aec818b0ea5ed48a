//! Screens the requests of one query and merges their answers, keeping track of what the nodes left out.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use axum::http::StatusCode;
use client::Client;
use client::v1::{
    Hit, LookoutRecord, Particulars, ScreenEntityRequest, ScreenPersonWithRecordsRequest, ScreenResponse,
    ScreenWithRecordsRequest, Verdict,
};
use model::base::limits::HITS_MAX;
use proto::entities::{rank, shares_number};

use crate::gateway::problem::Problem;

/// Explicit score thresholds, which are used instead of the matching policy.
#[derive(Clone, Copy)]
pub struct Scores {
    /// The lowest score of a match.
    pub threshold: f64,
    /// The lowest score of a result.
    pub cutoff: f64,
}

pub struct Candidate {
    pub hit: Hit,
    pub is_match: bool,
    pub shares_number: bool,
}

#[derive(Default)]
pub struct Candidates {
    by_id: BTreeMap<String, Candidate>,
    /// The records that came with the hits.
    records: Vec<LookoutRecord>,
    /// What issuers report about the query's documents.
    pub document_states: BTreeSet<String>,
    pub more_matches: bool,
    pub more_weak: bool,
    /// The node's verdict on the last request, whatever the filters.
    pub verdict: Option<Verdict>,
}

impl Candidates {
    pub async fn screen(
        client: &Client,
        requests: Vec<ScreenEntityRequest>,
        particulars: &Particulars,
        wanted: ScreenWithRecordsRequest,
        scores: Option<Scores>,
    ) -> Result<Self, Problem> {
        let (mut all, threshold, cutoff) = (Self::default(), scores.map(|it| it.threshold), scores.map(|it| it.cutoff));
        for request in &requests {
            let with_threshold = |threshold| ScreenWithRecordsRequest {
                entity: Some(ScreenEntityRequest { threshold, limit: HITS_MAX as u32, ..request.clone() }),
                ..wanted.clone()
            };
            let mut answer = all.ask(client, with_threshold(cutoff), particulars).await?;
            // Nodes keep the most severe hits, so weak ones may have displaced a match.
            if answer.more_hits && cutoff < threshold {
                all.add(ScreenResponse { more_hits: false, more_possible: true, ..answer }, threshold)?;
                answer = all.ask(client, with_threshold(threshold), particulars).await?;
            }
            all.verdict = answer.verdict.take();
            all.add(answer, threshold)?;
        }
        Ok(all)
    }

    /// Keeps the records of an answer, and returns the rest.
    async fn ask(
        &mut self,
        client: &Client,
        request: ScreenWithRecordsRequest,
        particulars: &Particulars,
    ) -> Result<ScreenResponse, Problem> {
        let mut answer = if *particulars == Particulars::default() {
            Box::pin(client.screen_with_records(request)).await?
        } else {
            let person = ScreenPersonWithRecordsRequest {
                question: Some(request.clone()),
                particulars: Some(particulars.clone()),
            };
            match Box::pin(client.screen_person_with_records(person)).await {
                // During an upgrade, an older node may not know this call, so screen without the particulars.
                Err(error) if error.is_unknown_call() => Box::pin(client.screen_with_records(request)).await?,
                answer => answer?,
            }
        };
        self.records.append(&mut answer.records);
        answer.screen.ok_or_else(|| Problem::internal("an answer has no screening"))
    }

    /// The record of a hit, if it came with it.
    pub fn record(&self, hit: &Hit) -> Option<&LookoutRecord> {
        self.records.iter().find(|record| record.id == hit.id && record.version == hit.version)
    }

    pub fn add(&mut self, answer: ScreenResponse, threshold: Option<f64>) -> Result<(), Problem> {
        if answer.partial {
            let detail = "not fully checked: some records were unavailable; try again";
            return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "partial", detail));
        }
        // Unusable values need no check here. The node refuses an entity that it cannot screen at all, and reports any
        // other unusable values in its verdict.
        self.more_matches |= answer.more_hits;
        self.more_weak |= answer.more_possible;
        self.document_states.extend(Some(answer.document_state).filter(|state| !state.is_empty()));
        for hit in answer.hits {
            self.keep(hit.overridden.is_none() && threshold.is_none_or(|least| hit.score >= least), hit);
        }
        answer.possible.into_iter().for_each(|hit| self.keep(false, hit));
        Ok(())
    }

    /// Keeps the strongest hit on each lookout.
    fn keep(&mut self, is_match: bool, hit: Hit) {
        let shares_number = shares_number(&hit);
        match self.by_id.entry(hit.id.clone()) {
            Entry::Vacant(new) => {
                new.insert(Candidate { hit, is_match, shares_number });
            }
            Entry::Occupied(existing) => {
                let existing = existing.into_mut();
                existing.shares_number |= shares_number;
                if (is_match, hit.score) > (existing.is_match, existing.hit.score) {
                    (existing.is_match, existing.hit) = (is_match, hit);
                }
            }
        }
    }

    /// Matches first, each group in the order of [`rank`].
    pub fn ranked(&self) -> Vec<&Candidate> {
        let mut ranked: Vec<_> = self.by_id.values().collect();
        ranked.sort_by(|one, other| rank((one.is_match, &one.hit), (other.is_match, &other.hit)));
        ranked
    }

    /// Fails if a page with these counts would look complete although the nodes left lookouts out.
    pub fn check_page(&self, results: usize, matches: usize, limit: usize) -> Result<(), Problem> {
        if (self.more_matches && matches < limit) || (self.more_weak && results == 0) {
            let detail =
                format!("not fully checked: over {HITS_MAX} lookouts are similar; give more details or ask for less");
            return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "too-broad", detail));
        }
        Ok(())
    }
}
