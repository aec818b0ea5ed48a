//! The verification status of each log's published checkpoints.

use client::rpc::audit;
use futures_util::future::join_all;
use serde_json::{Value, json};

use super::groups;
use super::proof::{Outcome, Verifier};
use crate::screens::accounts::input::{section, text};
use crate::web::{Cx, Error, Reply};

pub async fn show(cx: Cx) -> Reply {
    let groups = groups(&cx).await?;
    let logs = join_all(groups.iter().map(|group| verify(&cx, group))).await;
    let logs = logs.into_iter().map(section).collect::<Result<Vec<_>, _>>()?;
    cx.page("audit/verification.html", json!({ "logs": groups.iter().zip(logs).collect::<Vec<_>>() }))
}

async fn verify(cx: &Cx, group: &str) -> Result<Value, Error> {
    let mut log = cx.call(audit::PUBLISHED, json!({ "group": group, "year": cx.form().number("year")? })).await?;
    let (verifier, year) = (Verifier::of(cx, group)?, log["year"].as_u64().unwrap_or_default());
    let [latest, witnessed] = ["latest", "witnessed"]
        .map(|note| verifier.as_ref().map_or(Outcome::NoPolicy, |it| it.checkpoint(text(&log[note]), year)));
    log["newest"] = json!(latest);
    log["outcome"] = json!(match (log["split_at"].as_u64(), latest, witnessed) {
        (Some(size), ..) => Outcome::Failed { reason: format!("the replicas disagree about the first {size} events") },
        (_, latest @ Outcome::Failed { .. }, _) | (_, latest, Outcome::Unpublished) => latest,
        (.., witnessed) => witnessed,
    });
    Ok(log)
}
