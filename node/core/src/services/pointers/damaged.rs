//! Remembers the lists whose read met a damaged row.
//!
//! A node that meets such a row stops. If every replica has the damage, the officer's next attempt therefore finds the
//! group down, and a lane may go on without a group that is down.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::base::ids::Token;
use model::records::record::Dataset;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::records::lane_lists::List;

/// The most lists that are remembered. The oldest are forgotten first.
const LISTS_MAX: usize = 1_024;
/// How long damage counts as new. By then every node has noticed a group that it took down.
const NEW_FOR: Duration = Duration::from_secs(300);

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Key {
    dataset: Dataset,
    tokens: Vec<Token>,
}

impl Key {
    fn is_among(&self, lists: &[List]) -> bool {
        lists.iter().any(|list| list.dataset == self.dataset && list.tokens == self.tokens)
    }
}

/// What one node remembers, for another node to adopt.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct DamagedKeys(Vec<Key>);

#[derive(Default)]
pub(crate) struct DamagedLists {
    keys: Mutex<VecDeque<Key>>,
    last_added: Mutex<Option<Instant>>,
}

impl DamagedLists {
    fn keys(&self) -> MutexGuard<'_, VecDeque<Key>> {
        self.keys.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn last_added(&self) -> MutexGuard<'_, Option<Instant>> {
        self.last_added.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn remember(&self, lists: &[List]) {
        let lists = lists.iter().filter(|list| !list.tokens.is_empty());
        self.adopt(DamagedKeys(lists.map(|list| Key { dataset: list.dataset, tokens: list.tokens.clone() }).collect()));
    }

    pub fn export(&self) -> DamagedKeys {
        DamagedKeys(self.keys().iter().cloned().collect())
    }

    pub fn adopt(&self, DamagedKeys(added): DamagedKeys) {
        if added.is_empty() {
            return;
        }
        *self.last_added() = Some(Instant::now());
        let mut keys = self.keys();
        keys.retain(|key| !added.contains(key));
        keys.extend(added);
        let excess = keys.len().saturating_sub(LISTS_MAX);
        keys.drain(..excess);
    }

    /// Forgets lists that were read in full.
    pub fn forget(&self, lists: &[List]) {
        self.keys().retain(|key| !key.is_among(lists));
    }

    pub fn has_any(&self, lists: &[List]) -> bool {
        self.keys().iter().any(|key| key.is_among(lists))
    }

    /// Whether lists are remembered, and the latest was met only recently.
    pub fn has_new(&self, now: Instant) -> bool {
        let last_added = *self.last_added();
        last_added.is_some_and(|at| now.saturating_duration_since(at) < NEW_FOR) && !self.keys().is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_is_new_for_a_while_and_stays_remembered() {
        let (damaged, key) = (DamagedLists::default(), Key { dataset: Dataset::ALL[0], tokens: Vec::new() });
        damaged.adopt(DamagedKeys::default());
        assert!(!damaged.has_new(Instant::now()));
        let begun = Instant::now();
        damaged.adopt(DamagedKeys(vec![key]));
        assert!(damaged.has_new(begun));
        assert!(!damaged.has_new(Instant::now() + NEW_FOR));
        assert_eq!(damaged.export().0.len(), 1);
    }
}
