//! The core node that answers a relayed check may have lookouts that the port's mirrors lack. The port must have them
//! too before it screens that party again, or a referral could lose the hit that caused it.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::base::ids::RequestId;
use raft::groups::Groups;
use raft::remote::SeenIndexes;

use crate::gate::Admitted;

const ENCOUNTERS_MAX: usize = 8_192;
/// How long a mirror may take to fetch changes, besides two round trips.
const FETCH_TIME: Duration = Duration::from_millis(250);

/// For the newest encounters whose check was ahead of this port's mirrors, how far the mirrors must get. Ids sort by
/// time.
#[derive(Default)]
pub(crate) struct AwaitedChanges(Mutex<BTreeMap<RequestId, SeenIndexes>>);

impl AwaitedChanges {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<RequestId, SeenIndexes>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn remember(&self, encounter: RequestId, indexes: SeenIndexes) {
        let mut all = self.lock();
        all.insert(encounter, indexes);
        if all.len() > ENCOUNTERS_MAX {
            all.pop_first();
        }
    }

    /// Waits briefly until this node has every lookout that an encounter's check was screened against. Returns whether
    /// it has.
    pub(super) async fn catch_up(&self, groups: &Groups, admitted: &Admitted, encounter: RequestId) -> bool {
        let awaited = self.lock().get(&encounter).cloned();
        let Some(indexes) = awaited else { return true };
        fetch_changes(groups, admitted, &indexes).await
    }
}

/// Waits briefly until this node's mirrors are as far as a core node's copies were. Returns whether they are.
pub(super) async fn fetch_changes(groups: &Groups, admitted: &Admitted, indexes: &SeenIndexes) -> bool {
    let wait = match admitted.on_island {
        true => Duration::ZERO,
        false => (groups.round_trip_to_core() * 2 + FETCH_TIME).min(admitted.left().unwrap_or_default() / 2),
    };
    let _parked = admitted.park();
    Box::pin(groups.catch_up_with(indexes, wait)).await
}
