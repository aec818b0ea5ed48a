//! Searches the lookouts as they were at an earlier time.

use std::sync::Arc;

use model::audit::event::ResultRef;
use model::base::ids::{GroupId, RecordId};
use model::screening::policy::Policies;
use tokio::time::Instant;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::screening::query::ScreeningQuery;
use crate::screening::replica::RebuiltHits;
use crate::services::search::Searcher;

impl Searcher {
    /// The matching policies of a version, or the defaults before the first version.
    pub(crate) async fn policies_of_event(
        &self,
        admitted: &Admitted,
        version: u64,
    ) -> Result<Option<Policies>, ApiError> {
        if version == 0 {
            return Ok(Some(Policies::default()));
        }
        let directory = self.groups.get(GroupId::Directory)?;
        directory.linearize(admitted.left()?).await?;
        Ok(directory.read(|state| state.policies_of(version))?)
    }

    /// Recomputes a query's hits among its event's results, group by group like the original search.
    pub(crate) async fn recompute_hits(
        &self,
        admitted: &Admitted,
        screening: Arc<ScreeningQuery>,
        results: &[ResultRef],
    ) -> Result<RebuiltHits, ApiError> {
        let mut all = RebuiltHits::default();
        if results.is_empty() {
            return Ok(all);
        }
        for share in self.shards.current(admitted).await?.shares().cloned().collect::<Vec<_>>() {
            let in_group = results.iter().filter(|result| share.slots().contains(RecordId(result.id).slot()));
            let (replica, results) = (self.replicas.get(share.id())?, in_group.cloned().collect::<Vec<_>>());
            if results.is_empty() {
                continue;
            }
            let permit = self.searches.enter(admitted.left()?).await?;
            let (screening, until) = (screening.clone(), Instant::now() + admitted.left()? / 2);
            let built = self.work.run(move || {
                let _permit = permit;
                replica.again(&share, &screening, &results, until)
            });
            let built = built.await.unwrap_or_else(|| Err(ApiError::Internal("a search panicked".into())))?;
            all.hits.extend(built.hits);
            all.labels.extend(built.labels);
        }
        // Use the event's order, which is the one that was shown, because another release may sort hits differently.
        all.hits.sort_by_key(|hit| results.iter().position(|result| result.id == hit.id.0));
        Ok(all)
    }
}
