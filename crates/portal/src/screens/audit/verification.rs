//! The verification status of each log's published checkpoints.

use client::rpc::audit;
use client::v1;
use futures_util::future::join_all;
use serde::Serialize;
use serde_json::json;

use super::groups;
use super::proof::{Outcome, Verifier};
use crate::screens::accounts::input::section;
use crate::web::{Cx, Error, Reply};

#[derive(Serialize)]
struct Log {
    #[serde(flatten)]
    published: v1::PublishedResponse,
    newest: Outcome,
    outcome: Outcome,
}

pub async fn show(cx: Cx) -> Reply {
    let groups = groups(&cx).await?;
    let logs = join_all(groups.iter().map(|group| verify(&cx, group))).await;
    let logs = logs.into_iter().map(section).collect::<Result<Vec<_>, _>>()?;
    cx.page("audit/verification.html", json!({ "logs": groups.iter().zip(logs).collect::<Vec<_>>() }))
}

async fn verify(cx: &Cx, group: &str) -> Result<Log, Error> {
    let request = v1::PublishedRequest { group: group.into(), year: cx.form().small_number("year")? };
    let published = cx.send(audit::PUBLISHED, request).await?;
    let (verifier, year) = (Verifier::of(cx, group)?, u64::from(published.year));
    let [newest, witnessed] = [&published.latest, &published.witnessed]
        .map(|note| verifier.as_ref().map_or(Outcome::NoPolicy, |it| it.checkpoint(note, year)));
    let outcome = match (published.split_at, newest.clone(), witnessed) {
        (Some(size), ..) => Outcome::Failed { reason: format!("the replicas disagree about the first {size} events") },
        (_, latest @ Outcome::Failed { .. }, _) | (_, latest, Outcome::Unpublished) => latest,
        (.., witnessed) => witnessed,
    };
    Ok(Log { published, newest, outcome })
}
