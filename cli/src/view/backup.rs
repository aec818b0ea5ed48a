//! The backups of nodes, and the plan of a restore.

use std::fmt::Write;

use client::{ClientError, v1};
use model::backup::Plan;
use model::time::UnixMillis;
use serde::Serialize;

use super::optional;

/// Those of all nodes that were asked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Backups {
    pub nodes: Vec<Kept>,
}

/// Those of one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Kept {
    pub endpoint: String,
    /// None: it does not answer.
    pub node: Option<u64>,
    pub keeps: bool,
    pub newest: Option<String>,
    pub begun: Option<String>,
    pub complete_until: Option<String>,
    /// The earliest time that records can be turned back to.
    pub oldest: Option<String>,
    pub failure: Option<String>,
}

impl Kept {
    /// By what the node at an endpoint has said.
    pub fn of(endpoint: String, answer: Result<v1::BackupsResponse, ClientError>) -> Self {
        let time = |ms: u64| (ms > 0).then(|| UnixMillis(ms).rfc3339());
        match answer {
            Err(error) => Self { endpoint, failure: Some(error.to_string()), ..Self::default() },
            Ok(told) => Self {
                endpoint,
                node: Some(told.node),
                keeps: told.keeps,
                newest: optional(told.newest),
                begun: time(told.begun_ms),
                complete_until: time(told.complete_ms),
                oldest: time(told.oldest_ms),
                failure: optional(told.failure).or(optional(told.warning)),
            },
        }
    }
}

impl Backups {
    /// A line for each node, and one more for what is wrong there.
    pub fn to_text(&self) -> String {
        let (mut rows, mut failures) = (Vec::new(), String::new());
        for Kept { endpoint, node, keeps, newest, complete_until, oldest, failure, .. } in &self.nodes {
            let lacking = if node.is_none() {
                "DOES NOT ANSWER"
            } else if *keeps {
                "NONE YET"
            } else {
                "keeps none"
            };
            let (node, newest) =
                (node.map_or("?".to_string(), |node| node.to_string()), newest.as_deref().unwrap_or(lacking));
            let [until, oldest] = [complete_until, oldest].map(|time| time.as_deref().unwrap_or("-"));
            if let Some(failure) = failure {
                let _ = writeln!(failures, "node {node} ({endpoint}): {failure}");
            }
            rows.push(vec![node, endpoint.clone(), newest.to_string(), until.to_string(), oldest.to_string()]);
        }
        [super::columns(&["node", "address", "newest", "complete until", "back to"], rows), failures].concat()
    }
}

/// A plan, and whose signatures its file has; they are checked when it is carried out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Approved {
    pub plan: Plan,
    pub signed_by: Vec<String>,
}

impl Approved {
    /// What somebody signs for.
    pub fn to_text(&self) -> String {
        let Plan { cluster, wish, audit, may_be_lost, .. } = &self.plan;
        let members: Vec<String> = wish.members.iter().map(|(node, address)| format!("{node}={address}")).collect();
        let mut text = format!(
            "Cluster {cluster} will be restored from backups, on {}.\nReason: {:?}\n",
            members.join(","),
            wish.reason
        );
        let _ = writeln!(text, "Its audit log resumes after {} events. What may be lost:", audit.size);
        may_be_lost.iter().for_each(|sentence| text += &format!("  - {sentence}\n"));
        self.signed_by.iter().for_each(|name| text += &format!("Signed by {name}\n"));
        text + if self.signed_by.len() < 2 {
            "Two people must sign, each with --accept-the-loss."
        } else {
            "Give every new node an exact copy of this file."
        }
    }
}
