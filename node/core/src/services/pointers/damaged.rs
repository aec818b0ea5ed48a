//! Remembers the lists whose read met a damaged row.
//!
//! A node that meets such a row stops. If every replica has the damage, the officer's next attempt therefore finds the
//! group down, and a lane may go on without a group that is down.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use model::base::ids::Token;
use model::records::record::Dataset;
use serde::{Deserialize, Serialize};

use crate::records::lane_lists::List;

/// The most lists that are remembered. The oldest are forgotten first.
const LISTS_MAX: usize = 1_024;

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
pub(crate) struct DamagedLists(Mutex<VecDeque<Key>>);

impl DamagedLists {
    fn keys(&self) -> MutexGuard<'_, VecDeque<Key>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn remember(&self, lists: &[List]) {
        let lists = lists.iter().filter(|list| !list.tokens.is_empty());
        self.adopt(DamagedKeys(lists.map(|list| Key { dataset: list.dataset, tokens: list.tokens.clone() }).collect()));
    }

    pub fn export(&self) -> DamagedKeys {
        DamagedKeys(self.keys().iter().cloned().collect())
    }

    pub fn adopt(&self, DamagedKeys(added): DamagedKeys) {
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

    pub fn is_empty(&self) -> bool {
        self.keys().is_empty()
    }
}
