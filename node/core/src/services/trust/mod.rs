//! This node's copy of the trust store, built from its replica or mirror of the directory (decision 133).

mod contents;

use std::sync::{Arc, Mutex, PoisonError};

use emrtd::TrustStore;
use model::base::ids::GroupId;
use model::base::known_bugs::injected;
use model::storage::tables::{TRUST_HEAD, TRUST_ITEMS};
use model::storage::trust::{ITEMS_MAX, Mark, TrustHead};
use raft::groups::Groups;

use crate::runtime::env::Work;
use crate::runtime::error::ApiError;

pub use contents::{Contents, Row};

/// The store by which chips and seals are checked.
#[derive(Clone)]
pub struct CurrentTrust {
    pub store: Arc<TrustStore>,
    /// 0 if nothing was ever imported.
    pub version: u64,
}

/// Keeps the parsed store until the directory's rows change. It never uses the network.
pub struct TrustCache {
    groups: Groups,
    work: Work,
    cached: Arc<Mutex<Arc<Contents>>>,
    building: tokio::sync::Mutex<()>,
}

impl TrustCache {
    pub fn new(groups: Groups, work: Work) -> Self {
        Self { groups, work, cached: Arc::default(), building: tokio::sync::Mutex::new(()) }
    }

    /// The trust store according to this node's copy of the directory. If it cannot be read, the result is an error,
    /// never an empty store.
    pub async fn current(&self) -> Result<CurrentTrust, ApiError> {
        let contents = self.contents().await?;
        Ok(CurrentTrust { store: contents.store.clone(), version: contents.head.version })
    }

    /// The current store with its rows.
    pub async fn contents(&self) -> Result<Arc<Contents>, ApiError> {
        if let Some(contents) = self.unchanged()? {
            return Ok(contents);
        }
        let _building = self.building.lock().await;
        if let Some(contents) = self.unchanged()? {
            return Ok(contents);
        }
        let (directory, cached) = (self.groups.get(GroupId::Directory)?.clone(), self.cached.clone());
        // The closure caches its own result, so that the work is not lost if the caller is cancelled.
        let build = move || -> Result<Arc<Contents>, ApiError> {
            let (head, mut items) = directory.read(|state| {
                let head = TRUST_HEAD.get(state.0, &())?.unwrap_or_default();
                Ok((head, TRUST_ITEMS.scan(state.0).values(ITEMS_MAX)?))
            })?;
            if injected("mirror-misses-a-distrust") && directory.is_mirror() {
                for item in &mut items {
                    if let Mark::Distrusted((stamp, _)) = &item.mark {
                        item.mark = Mark::Approved((stamp.by.clone(), stamp.clone()));
                    }
                }
            }
            let contents = Arc::new(Contents::new(head, items)?);
            *cached.lock().unwrap_or_else(PoisonError::into_inner) = contents.clone();
            Ok(contents)
        };
        self.work.run(build).await.ok_or_else(|| ApiError::Internal("building the trust store failed".into()))?
    }

    fn unchanged(&self) -> Result<Option<Arc<Contents>>, ApiError> {
        let head: TrustHead =
            self.groups.get(GroupId::Directory)?.read(|state| TRUST_HEAD.get(state.0, &()))?.unwrap_or_default();
        let cached = self.cached.lock().unwrap_or_else(PoisonError::into_inner).clone();
        Ok((cached.head == head).then_some(cached))
    }
}
