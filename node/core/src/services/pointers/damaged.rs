//! Remembers the lists whose read met a damaged row.
//!
//! A node that meets such a row stops. If every replica has the damage, the officer's next attempt therefore finds the
//! group down, and a lane may go on without a group that is down.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use model::base::ids::Token;
use model::records::record::Dataset;

use crate::records::lane_lists::List;

/// The most lists that are remembered. The oldest are forgotten first.
const LISTS_MAX: usize = 1_024;

struct Key {
    dataset: Dataset,
    tokens: Vec<Token>,
}

impl Key {
    fn is_among(&self, lists: &[List]) -> bool {
        lists.iter().any(|list| list.dataset == self.dataset && list.tokens == self.tokens)
    }
}

#[derive(Default)]
pub(super) struct DamagedLists(Mutex<VecDeque<Key>>);

impl DamagedLists {
    fn keys(&self) -> MutexGuard<'_, VecDeque<Key>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn remember(&self, lists: &[List]) {
        let mut keys = self.keys();
        keys.retain(|key| !key.is_among(lists));
        let lists = lists.iter().filter(|list| !list.tokens.is_empty());
        keys.extend(lists.map(|list| Key { dataset: list.dataset, tokens: list.tokens.clone() }));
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
}
