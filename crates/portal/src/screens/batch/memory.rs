//! Connects the decisions of a job with the false matches that the user's agency remembers.

use client::{Client, ClientError, ErrorKind, v1};
use model::base::error::RefusalCode;
use model::screening::cleared::References;

use super::answer::{self, Cleared, Review};
use super::job::Job;
use super::results::{Decision, Row};
use super::screening::locate;
use super::subscriptions::{particulars, query};
use crate::files::Traveller;
use crate::web::Error;

/// What identifies a row to the node.
pub struct Party {
    queries: Vec<v1::ScreenRequest>,
    particulars: Option<v1::Particulars>,
    reference: String,
}

impl Party {
    pub fn of(traveller: &Traveller, references: &References) -> Result<Self, Error> {
        let queries = traveller.queries.iter().map(|text| query(text)).collect::<Result<_, _>>()?;
        let particulars = traveller.queries.iter().find_map(|text| particulars(text)).transpose()?;
        Ok(Self { queries, particulars, reference: references.of(&traveller.cells, traveller.number) })
    }

    /// The party of the job's row at `index`.
    pub async fn at(job: &Job, index: usize) -> Result<Self, Error> {
        let sizes = Vec::from_iter(job.summary.queue.iter().map(|(_, rows)| *rows));
        let (part, index) = locate(sizes.into_iter(), index).ok_or_else(Error::not_found)?;
        let travellers: Vec<Traveller> = job.read(&job.summary.queue[part].0).await?;
        let references = references(job).await?;
        Self::of(travellers.get(index).ok_or_else(Error::not_found)?, &references)
    }

    /// The row's matches with lookouts.
    pub fn matches(&self, row: &Row) -> Vec<v1::RowMatch> {
        let lookouts = answer::lookouts(&row.screened.answer).into_iter();
        let matches = lookouts.map(|(lookout, version)| v1::RowMatch {
            queries: self.queries.clone(),
            particulars: self.particulars.clone(),
            reference: self.reference.clone(),
            lookout: lookout.into(),
            version,
        });
        matches.collect()
    }
}

pub async fn references(job: &Job) -> Result<References, Error> {
    Ok(References::new(&job.plan().await?.headers, &job.summary.file_digest))
}

/// Asks the node to review the matches of newly screened rows, and copies in the earlier decisions that still apply.
pub async fn recall(client: &Client, parties: &[Party], rows: &mut [Row]) {
    let matches = Vec::from_iter(parties.iter().zip(rows.iter()).map(|(party, row)| party.matches(row)));
    let reviews = client.review_rows(matches).await;
    for (row, review) in rows.iter_mut().zip(reviews) {
        apply_earlier_decisions(row, review);
    }
}

fn apply_earlier_decisions(row: &mut Row, review: Review) {
    for Cleared { lookout, note, by, at } in answer::add_review(&mut row.screened.answer, review) {
        row.decisions.insert(lookout, Decision { confirmed: false, note, by, at, version: 1, earlier: true });
    }
}

/// Has the node remember a false match. Returns what the user should know about that.
pub async fn remember(client: &Client, found: v1::RowMatch, note: &str) -> Result<Option<String>, Error> {
    let request = v1::ClearMatchRequest { request_id: String::new(), row: Some(found), note: note.into() };
    match client.clear_match(request).await {
        Ok(changed) => Ok(changed.warnings.into_iter().next().map(|warning| warning.text)),
        Err(error) => match why_not_remembered(&error) {
            Some(reason) => Ok(Some(format!("It is not remembered for later files, because {reason}."))),
            None => Err(error.into()),
        },
    }
}

/// Explains an error after which the decision is still saved in the job, but not remembered for later files. None for
/// any other error: the user should then send the decision again.
fn why_not_remembered(error: &ClientError) -> Option<&'static str> {
    match (error.kind, error.field.as_deref()) {
        _ if error.is_unknown_call() => Some("the cluster is not upgraded yet"),
        (ErrorKind::NotFound, _) | (ErrorKind::Invalid, Some("lookout")) => {
            Some("the listed entry has changed since this file was screened")
        }
        (ErrorKind::Invalid, Some("reference" | "queries")) => Some("the row cannot be told from a namesake"),
        (ErrorKind::Refused, _) if error.code == RefusalCode::WrongState.code() => {
            Some("no more false matches can be stored")
        }
        _ => None,
    }
}

/// Withdraws the agency's remembered decision on a match, even if the row's review shows no decision. A review can miss
/// one if its node is behind, or while the list entry has a change that may still be undone.
pub async fn forget(client: &Client, found: v1::RowMatch) -> Result<(), Error> {
    let request = v1::WithdrawClearedMatchRequest { request_id: String::new(), row: Some(found) };
    match client.withdraw_cleared_match(request).await {
        Err(error) if !leaves_no_decision(&error) => Err(error.into()),
        _ => Ok(()),
    }
}

/// Whether a withdrawal failed because nothing can have been remembered, or the lookout is gone.
fn leaves_no_decision(error: &ClientError) -> bool {
    let lacks_level = error.kind == ErrorKind::Refused && error.text.contains("needs feature level");
    error.is_unknown_call() || lacks_level || matches!(error.kind, ErrorKind::Invalid | ErrorKind::NotFound)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::results::Filter;
    use super::*;

    #[test]
    fn a_confirmation_fails_if_a_decision_may_remain() {
        let error = |kind, text: &str| ClientError {
            kind,
            code: String::new(),
            field: None,
            text: text.into(),
            outcome_unknown: false,
            request_id: None,
        };
        assert!(leaves_no_decision(&error(ErrorKind::Refused, "this needs feature level 9, and the cluster is at 8")));
        assert!(!leaves_no_decision(&error(ErrorKind::Refused, "it is under a legal hold")));
        assert!(!leaves_no_decision(&error(ErrorKind::Unavailable, "no answer")));
    }

    #[test]
    fn a_row_with_more_hits_than_it_shows_stays_open() {
        for more_hits in [false, true] {
            let screened = json!({
                "number": 1, "file_row": 2, "name": "Ali", "cells": [], "outcome": "hit", "gaps": null, "notes": [],
                "matches": [["a", "Ali"]], "has_reported_document": false, "answer": { "more_hits": more_hits },
            });
            let screened = serde_json::from_value(screened).expect("a row");
            let mut row = Row { screened, decisions: Default::default() };
            apply_earlier_decisions(
                &mut row,
                Review::from_iter([("a".to_string(), json!({ "cleared": { "applies": true } }))]),
            );
            assert_eq!(row.is(Filter::Undecided), more_hits);
            assert_eq!(row.screened.answer["review"]["a"]["cleared"].is_null(), more_hits);
        }
    }
}
