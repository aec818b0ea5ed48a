//! No queue exceeds its bound.

use super::{Case, Findings};

/// The queue metrics and their bounds. Outboxes are not listed: their messages are committed and cannot be refused.
const BOUNDS: [(&str, f64); 13] = [
    ("portcullis_admission_waiting", model::base::limits::ADMISSION_QUEUE_MAX as f64),
    ("portcullis_audit_queue", model::base::limits::AUDIT_QUEUE_MAX as f64),
    ("portcullis_island_queue", model::base::limits::AUDIT_QUEUE_MAX as f64),
    ("portcullis_excess_waiting", model::base::limits::EXCESS_PAUSED_MAX as f64),
    ("portcullis_denials_queue", model::base::limits::DENIALS_QUEUE_MAX as f64),
    // The queue plus one batch taken from it.
    ("portcullis_looks_back_waiting", 2.0 * model::base::limits::NOTICES_QUEUE_MAX as f64),
    ("portcullis_seen_queue", model::base::limits::SEEN_QUEUE_MAX as f64),
    ("portcullis_shown_queue", model::base::limits::SHOWN_QUEUE_MAX as f64),
    ("portcullis_group_proposals", raft::group::PROPOSALS_MAX as f64),
    ("portcullis_group_reads", raft::group::BARRIERS_MAX as f64),
    ("portcullis_log_sync_queue", raft::FLUSH_QUEUE_MAX as f64),
    ("portcullis_passwords_waiting", node::PASSWORDS_WAITING_MAX as f64),
    ("portcullis_searches_waiting", node::SEARCHES_WAITING_MAX as f64),
];

/// Whether a metric belongs to a queue: it is either listed or named like one.
pub fn is_queue(metric: &str) -> bool {
    let is_named_like_one = ["queue", "waiting"].iter().any(|part| metric.ends_with(part));
    is_named_like_one || BOUNDS.iter().any(|(known, _)| *known == metric)
}

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    let end = case.run.trace.now_ms();
    for (node, queues) in &case.run.queues {
        for (metric, highest) in queues {
            let name = metric.split('{').next().unwrap_or(metric);
            match BOUNDS.iter().find(|(known, _)| *known == name) {
                Some((_, bound)) if highest > bound => {
                    found.push((end, format!("{metric} of node {node} was {highest}, its bound is {bound}")));
                }
                Some(_) => {}
                None => found.push((end, format!("{metric} of node {node} is a queue without a stated bound"))),
            }
        }
    }
    found
}
