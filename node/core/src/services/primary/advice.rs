//! The advice of recent encounters, so that a decision can be compared with it without another search.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use model::base::ids::RequestId;
use model::screening::verdict::{Flag, State};
use proto::v1 as message;

const ENCOUNTERS_MAX: usize = 8_192;

/// The newest encounters of this node, with each traveller's state in the order of the inspection. Ids sort by time.
#[derive(Default)]
pub struct RecentAdvice(Mutex<BTreeMap<RequestId, Vec<State>>>);

impl RecentAdvice {
    /// The final states that this node gave for an encounter, if it still remembers.
    pub(super) fn given(&self, encounter: RequestId) -> Option<Vec<State>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&encounter).cloned()
    }

    pub(super) fn take(&self, encounter: RequestId) -> Option<Vec<State>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(&encounter)
    }

    pub(super) fn insert(&self, encounter: RequestId, states: Vec<State>) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.insert(encounter, states);
        if all.len() > ENCOUNTERS_MAX {
            all.pop_first();
        }
    }

    pub fn remember<'a>(
        &self,
        encounter: RequestId,
        party: &message::Verdict,
        travellers: impl IntoIterator<Item = &'a message::Verdict>,
    ) {
        let state = |verdict: &message::Verdict| State::from_code(&verdict.state).unwrap_or(State::AskAgain);
        // While a partner is pending, remember nothing: another node may give the final verdict.
        if party.reasons.iter().any(|reason| reason == Flag::PartnerPending.code()) {
            self.take(encounter);
            return;
        }
        self.insert(encounter, travellers.into_iter().map(state).collect());
    }
}
