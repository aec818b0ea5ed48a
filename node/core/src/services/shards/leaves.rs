//! Reads many leaves of an audit log by index, a page per round trip.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use model::audit::leaf::StoredLeaf;
use model::base::ids::GroupId;
use model::base::limits::PAGE_MAX;
use model::cluster::feature::Feature;
use raft::group::Group;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::shards::Shards;
use crate::services::shards::log_reads::{Indexed, LogLeaf, LogLeaves};

/// The leaves that are read in parallel while each needs its own query.
const SINGLE_READS_MAX: usize = 32;

impl Shards {
    /// The leaves at these indexes of a log. Fails if one is missing.
    #[doc(hidden)]
    pub async fn leaves(
        &self,
        admitted: &Admitted,
        log: &Group,
        indexes: BTreeSet<u64>,
    ) -> Result<BTreeMap<u64, StoredLeaf>, ApiError> {
        // Below the level of this feature, a replica may not know `LogLeaves`.
        let reads_pages = self.groups.get(GroupId::Directory)?.machine().level().has(Feature::HistoryRechecks);
        let (mut unread, mut found) = (Vec::from_iter(indexes), BTreeMap::<u64, StoredLeaf>::new());
        while let Some(first) = unread.first().copied() {
            admitted.left()?;
            let page = if reads_pages {
                let query = LogLeaves { indexes: unread[..unread.len().min(PAGE_MAX)].to_vec() };
                log.query(&query).await?
            } else {
                singly(log, &unread[..unread.len().min(SINGLE_READS_MAX)]).await?
            };
            found.extend(page);
            if !found.contains_key(&first) {
                return Err(ApiError::Internal(format!("audit leaf {first} is missing")));
            }
            unread.retain(|index| !found.contains_key(index));
        }
        Ok(found)
    }
}

/// Those of these leaves that exist, with one query for each.
async fn singly(log: &Group, indexes: &[u64]) -> Result<Vec<Indexed>, ApiError> {
    let queries = Vec::from_iter(indexes.iter().map(|index| LogLeaf { index: *index }));
    let reads = Vec::from_iter(queries.iter().map(|query| log.query(query)));
    let leaves = try_join_all(reads).await?;
    Ok(indexes.iter().zip(leaves).filter_map(|(index, leaf)| Some((*index, leaf?))).collect())
}
