//! False matches of batch rows that an agency remembers (decision 146). They inform a review and never a verdict.

mod listed;
mod reference;
mod row;

#[cfg(test)]
mod cleared_test;

use std::collections::BTreeSet;

pub use listed::{ListedField, listed_fields, listed_identity};
pub use reference::References;
pub use row::{Row, RowQuery};
use serde::{Deserialize, Serialize};

use crate::base::ids::Epoch;
use crate::base::time::UnixMillis;

/// Matches in one request for a review.
pub const MATCHES_MAX: usize = 100;
/// Characters of a note.
pub const NOTE_CHARS_MAX: usize = 500;
/// Counted from the last decision.
pub const KEPT_YEARS: u8 = 2;

/// A period in which the cluster has lost no acknowledged write. A restore or the recovery of a group begins another.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Generation {
    pub epoch: Epoch,
    /// Identifies the last recovery of any group in this epoch; 0 if there was none.
    pub recovery: u64,
}

/// The decision that a row is not a listed party. It holds no field of either.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cleared {
    /// A keyed digest of the [`listed_identity`] that the row was compared with.
    pub listed: String,
    pub by: String,
    pub at: UnixMillis,
    pub note: String,
    /// Another person who made the same decision before.
    pub also_by: Option<String>,
    /// The decision counts only in this generation, because a later one may have lost its withdrawal.
    #[serde(default)]
    pub generation: Generation,
}

impl Cleared {
    /// Whether it still counts, given the lookout's current digest and the cluster's current generation.
    pub fn is_current(&self, listed: &str, generation: Generation) -> bool {
        self.listed == listed && self.generation == generation
    }

    /// This decision in place of an earlier one, whose author still counts if that one is current.
    pub fn replacing(self, earlier: Option<Self>) -> Self {
        let earlier = earlier.filter(|it| it.is_current(&self.listed, self.generation));
        let also_by = earlier.and_then(|it| if it.by == self.by { it.also_by } else { Some(it.by) });
        Self { also_by, ..self }
    }

    /// Whether it settles the match for a viewer, who is None for a system. One person cannot settle a
    /// [close](Row::is_close_to) match for others.
    pub fn applies(&self, viewer: Option<&str>, is_close: bool) -> bool {
        !is_close || self.also_by.is_some() || viewer == Some(self.by.as_str())
    }
}

/// Facts about a party, without order or repeats. Each is the name of a field and its parts.
#[derive(Default)]
struct Facts(BTreeSet<Vec<String>>);

impl Facts {
    fn add(&mut self, field: &str, parts: &[&str]) {
        if parts.iter().any(|part| !part.is_empty()) {
            self.0.insert(std::iter::once(field).chain(parts.iter().copied()).map(str::to_owned).collect());
        }
    }

    /// Stored digests depend on these bytes.
    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for fact in &self.0 {
            for part in fact {
                bytes.extend(format!("{}:{part}", part.len()).into_bytes());
            }
            bytes.push(b';');
        }
        bytes
    }
}
