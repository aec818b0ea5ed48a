//! Connects the decisions of a job with the false matches that the user's agency remembers.

use client::{Client, ClientError, ErrorKind, v1};
use model::screening::cleared::References;
use serde_json::Value;

use super::job::Job;
use super::results::{Decision, Row};
use super::screening::locate;
use super::subscriptions::query;
use crate::files::Traveller;
use crate::web::Error;

/// What identifies a row to the node.
pub struct Party {
    queries: Vec<v1::ScreenRequest>,
    reference: String,
}

impl Party {
    pub fn of(traveller: &Traveller, references: &References) -> Result<Self, Error> {
        let queries = traveller.queries.iter().map(|text| query(text)).collect::<Result<_, _>>()?;
        Ok(Self { queries, reference: references.of(&traveller.cells, traveller.number) })
    }

    /// Of the row at an index of a job.
    pub async fn at(job: &Job, index: usize) -> Result<Self, Error> {
        let sizes = Vec::from_iter(job.summary.queue.iter().map(|(_, rows)| *rows));
        let (part, index) = locate(sizes.into_iter(), index).ok_or_else(Error::not_found)?;
        let travellers: Vec<Traveller> = job.read(&job.summary.queue[part].0).await?;
        let references = references(job).await?;
        Self::of(travellers.get(index).ok_or_else(Error::not_found)?, &references)
    }

    /// The row's matches with lookouts.
    pub fn matches(&self, row: &Row) -> Vec<v1::RowMatch> {
        let hits = ["hits", "possible"].into_iter().filter_map(|list| row.screened.answer[list].as_array()).flatten();
        hits.map(|hit| v1::RowMatch {
            queries: self.queries.clone(),
            reference: self.reference.clone(),
            lookout: hit["id"].as_str().unwrap_or_default().into(),
            version: hit["version"].as_u64().unwrap_or_default(),
        })
        .collect()
    }
}

pub async fn references(job: &Job) -> Result<References, Error> {
    Ok(References::new(&job.plan().await?.headers, &job.summary.file_digest))
}

/// Adds the review to newly screened rows, and takes over the earlier decisions that apply.
pub async fn recall(client: &Client, parties: &[Party], rows: &mut [Row]) {
    let matches = Vec::from_iter(parties.iter().zip(rows.iter()).map(|(party, row)| party.matches(row)));
    let reviews = client.review_rows(matches).await;
    for (row, review) in rows.iter_mut().zip(reviews) {
        for (id, found) in &review {
            let cleared = &found["cleared"];
            if cleared["applies"] == true {
                let [note, by, at] = ["note", "by", "at"].map(|it| cleared[it].as_str().unwrap_or_default().to_owned());
                row.decisions
                    .insert(id.clone(), Decision { confirmed: false, note, by, at, version: 1, earlier: true });
            }
        }
        if !review.is_empty() {
            row.screened.answer["review"] = Value::Object(review);
        }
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

/// None if the user should send the decision again.
fn why_not_remembered(error: &ClientError) -> Option<&'static str> {
    match (error.kind, error.field.as_deref()) {
        _ if error.is_unknown_call() => Some("the cluster is not upgraded yet"),
        (ErrorKind::NotFound, _) | (ErrorKind::Invalid, Some("lookout")) => {
            Some("the listed entry has changed since this file was screened")
        }
        (ErrorKind::Invalid, Some("reference" | "queries")) => Some("the row cannot be told from a namesake"),
        (ErrorKind::Refused, _) if error.code == "wrong-state" => Some("no more false matches can be stored"),
        _ => None,
    }
}

/// Withdraws the agency's decision on a match, if there may be one. A colleague may have made it after this job began.
pub async fn forget(client: &Client, found: v1::RowMatch) -> Result<(), Error> {
    let known = match client.review_matches(v1::ReviewMatchesRequest { matches: vec![found.clone()] }).await {
        Ok(known) => known,
        // Nothing can have been remembered.
        Err(error) if error.is_unknown_call() || error.kind == ErrorKind::Invalid => return Ok(()),
        Err(error) => return Err(error.into()),
    };
    if known.partial || known.matches.iter().any(|it| it.cleared.is_some()) {
        let request = v1::WithdrawClearedMatchRequest { request_id: String::new(), row: Some(found) };
        client.withdraw_cleared_match(request).await?;
    }
    Ok(())
}
