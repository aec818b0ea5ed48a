//! Rescreens the answers that a port gave while offline (as an island) against the changes of groups that were removed
//! in the meantime (decision 121).

use std::sync::Arc;

use model::base::ids::{GroupId, RecordId};
use model::cluster::feature::Feature;
use model::screening::screen::Hit;
use node_core::cluster::scale::removed_changes::{Adoptions, RemovedChanges, RemovedWithChanges, SUCCESSOR_GROUP};
use node_core::runtime::error::ApiError;
use node_core::screening::query::ScreeningQuery;
use node_core::screening::replica::HistoricalHit;
use raft::routing::Routing;
use tokio::time::Instant;

use crate::offline::IslandService;
use crate::offline::judge::{Case, DEADLINE, Missed, SEARCH_MAX};

/// Whether replicas at these log positions are recent enough to hold every slot of a removed group in the group that
/// took it over. `depth` limits the recursion in case of a cycle.
fn has_passed(position: &dyn Fn(GroupId) -> Option<u64>, all: &Adoptions, removed: GroupId, depth: usize) -> bool {
    let has_adopted = |(holder, since): (&GroupId, &u64)| match position(*holder) {
        Some(applied) => applied >= *since,
        // That group may have been removed in turn.
        None => *since == 0 || (depth > 0 && has_passed(position, all, *holder, depth - 1)),
    };
    all.get(&removed).is_some_and(|holders| holders.iter().all(has_adopted))
}

/// The log index in a removed group after which an answer missed its changes. None if it missed none.
fn missed_after(case: &Case, all: &Adoptions, removed: GroupId) -> Option<u64> {
    case.queries.as_ref()?;
    // The group may have come and gone during one outage, and the answer then does not name it.
    let is_unknown = || !has_passed(&|group| case.position(group), all, removed, all.len());
    case.position(removed).or_else(|| is_unknown().then_some(0))
}

impl IslandService {
    /// The removed groups whose changes were saved.
    pub(super) async fn removed_with_changes(&self) -> Result<Adoptions, ApiError> {
        let (directory, successor) = (self.groups.get(GroupId::Directory)?, self.groups.get(SUCCESSOR_GROUP)?);
        let removed = directory.read(|state| state.removed_groups())?;
        if removed.is_empty() {
            return Ok(Adoptions::new());
        }
        // Catch up only after reading the directory: a replica from before a removal may have only some of the saved
        // changes.
        successor.linearize(DEADLINE).await?;
        if !successor.machine().level().has(Feature::RemovalWithIslands) {
            return Ok(Adoptions::new());
        }
        let mut saved = successor.query(&RemovedWithChanges {}).await?;
        saved.retain(|group, _| removed.contains(group));
        Ok(saved)
    }

    /// Finds the late hits among the versions that a removed group made.
    pub(super) async fn rescreen_removed(
        &self,
        routing: &Arc<Routing>,
        all: &Adoptions,
        removed: GroupId,
        cases: &mut [Case],
        queries: &Arc<Vec<ScreeningQuery>>,
    ) -> Result<(), ApiError> {
        let applied_indexes = Vec::from_iter(cases.iter().map(|case| missed_after(case, all, removed)));
        let Some(&index) = applied_indexes.iter().flatten().min() else { return Ok(()) };
        let (successor, mut next) =
            (self.groups.get(SUCCESSOR_GROUP)?, RemovedChanges { from: removed, index, id: None });
        loop {
            let changes = successor.query(&next).await?;
            let Some(&(index, id, _)) = changes.last() else { return Ok(()) };
            (next.index, next.id) = (index, Some(id));
            let (replica, task_routing, queries) =
                (self.replicas.get(SUCCESSOR_GROUP)?, routing.clone(), queries.clone());
            let until = Instant::now() + SEARCH_MAX;
            let hits = self.work.run(move || replica.hits_among(&task_routing, &queries, &changes, until)).await;
            let hits = hits.unwrap_or_else(|| Err(ApiError::Internal("a search panicked".into())))?;
            for (case, applied) in cases.iter_mut().zip(&applied_indexes) {
                let Some(applied) = *applied else { continue };
                let of_case = case.queries.clone().and_then(|range| hits.get(range)).unwrap_or_default();
                for (query, hits) in (0..).zip(of_case) {
                    for HistoricalHit { hit, .. } in hits.iter().filter(|it| it.from > applied) {
                        if !has_adopted(routing, case, hit.id)? && !self.was_shown(case, hit)? {
                            Missed::of(query, hit).for_each(|missed| case.note(missed));
                        }
                    }
                }
            }
        }
    }

    fn was_shown(&self, case: &Case, hit: &Hit) -> Result<bool, ApiError> {
        for result in case.payload.results.iter().filter(|result| result.id == hit.id.0) {
            if self.versions_agree(case, hit.id, [result.version, hit.version])? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Whether the answer read a lookout's slot from its current owner, and so saw all the removed group's changes to it.
fn has_adopted(routing: &Routing, case: &Case, id: RecordId) -> Result<bool, ApiError> {
    let holder = routing.holder(id.slot())?.id();
    Ok(case.position(holder).is_some_and(|applied| applied >= routing.holdings().held(holder, id.slot()).since))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_has_passed_a_removed_group_only_with_every_later_owner_of_its_slots() {
        let [first, gone, next, last] = [0, 1, 2, 3].map(GroupId::Records);
        let all = Adoptions::from([(gone, [(first, 0), (next, 40)].into()), (next, [(first, 0), (last, 70)].into())]);
        for (positions, expected) in [
            (vec![(first, 99)], false),
            (vec![(first, 99), (next, 39)], false),
            (vec![(first, 99), (next, 40)], true),
            (vec![(first, 99), (last, 69)], false),
            (vec![(first, 99), (last, 70)], true),
        ] {
            let position = |group| positions.iter().find(|(of, _)| *of == group).map(|(_, index)| *index);
            assert_eq!(has_passed(&position, &all, gone, all.len()), expected, "{positions:?}");
        }
    }
}
