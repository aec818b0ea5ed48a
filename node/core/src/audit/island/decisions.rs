//! An in-memory index of officers' decisions on travellers, among the audit events that an offline node has queued in
//! its local spools. It is rebuilt when the spools load.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use model::audit::event::EventDraft;
use model::base::ids::Token;
use model::cluster::island::carries_decision;

use super::neighbours::is_copy;

/// A decision's event ends with this many tokens of its own, and the first of them stands for its request.
pub const DECISION_TOKENS: usize = 3;

/// At most one entry for each spooled or kept event.
#[derive(Default)]
pub struct Decisions {
    by_sequence: BTreeMap<u64, Box<[Token]>>,
    by_token: BTreeSet<(Token, u64)>,
    /// The decisions that are no copies. Only these are sent to other nodes, so that no copy can travel in a circle.
    own: BTreeSet<u64>,
    /// The decisions and lost events that stay on the devices after their upload to a restored cluster.
    kept: BTreeSet<u64>,
}

fn request_token(event: &EventDraft) -> Option<Token> {
    event.tokens.last_chunk::<DECISION_TOKENS>().filter(|_| carries_decision(&event.header)).map(|[first, ..]| *first)
}

impl Decisions {
    pub fn add(&mut self, sequence: u64, event: &EventDraft) {
        if request_token(event).is_some() {
            self.by_sequence.insert(sequence, event.tokens.as_slice().into());
            self.by_token.extend(event.tokens.iter().map(|token| (*token, sequence)));
            self.own.extend((!is_copy(&event.header)).then_some(sequence));
        }
    }

    /// Whether an event carries a decision whose request is not among these.
    pub fn lacks(&self, event: &EventDraft) -> bool {
        request_token(event).is_some_and(|token| self.newest(token, 1).is_empty())
    }

    /// Whether a decision is no copy.
    pub fn is_own(&self, sequence: u64) -> bool {
        self.own.contains(&sequence)
    }

    /// The sequence of this node's newest decision; 0 if there is none.
    pub fn last_own(&self) -> u64 {
        self.own.last().copied().unwrap_or_default()
    }

    /// The sequences of this node's later decisions, oldest first.
    pub fn own_after(&self, sequence: u64, limit: usize) -> Vec<u64> {
        self.own.range(sequence.saturating_add(1)..).take(limit).copied().collect()
    }

    pub fn forget(&mut self, upto: u64) {
        self.own = self.own.split_off(&upto.saturating_add(1));
        let kept = self.by_sequence.split_off(&upto.saturating_add(1));
        for (sequence, tokens) in std::mem::replace(&mut self.by_sequence, kept) {
            for token in tokens {
                self.by_token.remove(&(token, sequence));
            }
        }
    }

    /// How many decisions await upload.
    pub fn count(&self) -> u64 {
        match self.kept.last() {
            Some(last) => self.by_sequence.range(last.saturating_add(1)..).count() as u64,
            None => self.by_sequence.len() as u64,
        }
    }

    /// The sequences of the decisions in a range, which may be empty.
    pub fn within(&self, range: &RangeInclusive<u64>) -> Vec<u64> {
        let later = self.by_sequence.range(*range.start()..).map(|(sequence, _)| *sequence);
        later.take_while(|sequence| sequence <= range.end()).collect()
    }

    pub fn keep(&mut self, sequences: impl Iterator<Item = u64>) {
        self.kept.extend(sequences);
    }

    /// The sequences of the kept events, oldest first.
    pub fn kept(&self) -> Vec<u64> {
        self.kept.iter().copied().collect()
    }

    pub fn count_kept(&self) -> u64 {
        self.kept.len() as u64
    }

    pub fn clear_kept(&mut self) {
        self.kept.clear();
    }

    /// The sequences with a token, newest first.
    pub fn newest(&self, token: Token, limit: usize) -> Vec<u64> {
        self.by_token.range((token, 0)..=(token, u64::MAX)).rev().take(limit).map(|(_, sequence)| *sequence).collect()
    }
}
