//! The conditions of a node that need an operator's attention. `portcullis status` lists those of every node.

use std::collections::BTreeMap;
use std::sync::PoisonError;

use model::cluster::overview::State;

use super::Router;

/// Something that is wrong at one node. It must not contain record data.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    pub severity: State,
    /// One sentence without a full stop. `status` adds the node's number.
    pub text: String,
    pub next_step: String,
}

impl Router {
    /// Raises, replaces or clears a condition. `code` is its stable name, such as `self-test-failed`.
    #[doc(hidden)]
    pub fn set_condition(&self, code: &'static str, condition: Option<Condition>) {
        let mut conditions = self.0.conditions.lock().unwrap_or_else(PoisonError::into_inner);
        match condition {
            Some(condition) => conditions.insert(code, condition),
            None => conditions.remove(code),
        };
    }

    /// This node's conditions, by code.
    #[doc(hidden)]
    pub fn conditions(&self) -> BTreeMap<&'static str, Condition> {
        self.0.conditions.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
