//! Rescreens island answers against the changes of groups that were removed while the port was away (decision 121).

use std::collections::BTreeMap;
use std::sync::Arc;

use model::base::ids::{GroupId, RecordId};
use model::cluster::level::Level;
use model::screening::screen::Hit;
use node_core::cluster::scale::removed_changes::{HEIR, RemovedChanges, RemovedWithChanges};
use node_core::runtime::error::ApiError;
use node_core::screening::question::ScreeningQuery;
use node_core::screening::replica::Lasted;
use raft::routing::Routing;
use tokio::time::Instant;

use crate::offline::IslandService;
use crate::offline::judge::{Case, Missed, SEARCH_MAX};

/// The entry of a removed group after which its changes are news to an answer. None if the answer was given later.
fn copied(case: &Case, (group, emptied_at): (GroupId, u64)) -> Option<u64> {
    // The group may have come and gone during one outage.
    let directory = case.header.circumstances.as_ref().map_or(0, |it| it.directory_index);
    case.position(group).or((directory < emptied_at).then_some(0)).filter(|_| case.questions.is_some())
}

impl IslandService {
    /// The removed groups whose changes were saved, each with an index of the directory at which it was empty.
    pub(super) async fn removed_with_changes(&self) -> Result<BTreeMap<GroupId, u64>, ApiError> {
        let (directory, heir) = (self.groups.get(GroupId::Directory)?, self.groups.get(HEIR)?);
        let removed = directory.read(|state| state.removed_groups())?;
        if removed.is_empty() || heir.machine().level() < Level::NATIONAL {
            return Ok(BTreeMap::new());
        }
        let mut saved = heir.query(&RemovedWithChanges {}).await?;
        saved.retain(|group, _| removed.contains(group));
        Ok(saved)
    }

    /// Finds the late hits among the versions that a removed group made.
    pub(super) async fn judge_removed(
        &self,
        routing: &Arc<Routing>,
        removed: (GroupId, u64),
        cases: &mut [Case],
        questions: &Arc<Vec<ScreeningQuery>>,
    ) -> Result<(), ApiError> {
        let oldest = cases.iter().filter_map(|case| copied(case, removed)).min();
        let Some(index) = oldest else { return Ok(()) };
        let (heir, mut next) = (self.groups.get(HEIR)?, RemovedChanges { from: removed.0, index, id: None });
        loop {
            let changes = heir.query(&next).await?;
            let Some(&(index, id, _)) = changes.last() else { return Ok(()) };
            (next.index, next.id) = (index, Some(id));
            let (replica, own, questions) = (self.replicas.get(HEIR)?, routing.clone(), questions.clone());
            let until = Instant::now() + SEARCH_MAX;
            let met = self.work.run(move || replica.met_among(&own, &questions, &changes, until)).await;
            let met = met.unwrap_or_else(|| Err(ApiError::Internal("a search panicked".into())))?;
            for case in cases.iter_mut() {
                let Some(copied) = copied(case, removed) else { continue };
                let of_case = case.questions.clone().and_then(|range| met.get(range)).unwrap_or_default();
                for (question, met) in (0..).zip(of_case) {
                    for Lasted { hit, .. } in met.iter().filter(|it| it.from > copied) {
                        if !has_adopted(routing, case, hit.id)? && !self.was_shown(case, hit)? {
                            Missed::of(question, hit).for_each(|missed| case.note(missed));
                        }
                    }
                }
            }
        }
    }

    fn was_shown(&self, case: &Case, hit: &Hit) -> Result<bool, ApiError> {
        for result in case.payload.results.iter().filter(|result| result.id == hit.id.0) {
            if self.say_the_same(case, hit.id, [result.version, hit.version])? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Whether the answer had a lookout's slot from the group that has it now, and so all that the removed group did to it.
fn has_adopted(routing: &Routing, case: &Case, id: RecordId) -> Result<bool, ApiError> {
    let holder = routing.holder(id.slot())?.id();
    Ok(case.position(holder).is_some_and(|copied| copied >= routing.holdings().held(holder, id.slot()).since))
}
