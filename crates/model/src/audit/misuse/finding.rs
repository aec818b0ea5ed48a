//! A sign of misuse: which rule, which event with its receipt, and why, in a sentence.

use crate::audit::leaf::Leaf;
use crate::audit::misuse::rules::Rule;
use crate::base::time::UnixMillis;
use crate::crypto::merkle::Hash;

/// What a rule says against somebody. It is a reason to look, and no proof of guilt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub rule: Rule,
    /// The event's place in the log.
    pub index: u64,
    /// The hash of its leaf: the log holds what the finding is about, or there is none.
    pub receipt: Hash,
    pub recorded: UnixMillis,
    pub user: String,
    pub port: String,
    /// The number of the event's kind.
    pub kind: u16,
    /// One line.
    pub why: String,
}

impl Finding {
    /// A finding about an event of the log.
    pub(super) fn new(rule: Rule, leaf: &Leaf, receipt: Hash, why: String) -> Self {
        Self {
            rule,
            index: leaf.index,
            receipt,
            recorded: UnixMillis(leaf.recorded_ms),
            user: leaf.header.user.clone(),
            port: leaf.header.port.clone(),
            kind: leaf.header.kind,
            // Names and zones come from outside, with any line breaks.
            why: why.chars().map(|c| if c.is_control() { ' ' } else { c }).collect(),
        }
    }
}
