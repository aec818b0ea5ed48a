//! Measures the age of each source.

use model::base::ids::GroupId;
use model::records::source::limit::{LimitedSource, Trouble};
use node_core::runtime::error::ApiError;

use crate::monitoring::WatchService;

impl WatchService {
    /// Sets the gauges of sources that need attention.
    pub(super) fn measure_sources(&self) -> Result<(), ApiError> {
        let sources = self.groups.get(GroupId::Directory)?.read(|state| state.limited_sources())?;
        let now = self.gate.now();
        let set = |state: &str, applies: &dyn Fn(&&LimitedSource) -> bool| {
            self.metrics.sources.with_label_values(&[state]).set(sources.iter().filter(applies).count() as i64);
        };
        for trouble in Trouble::ALL {
            set(trouble.code(), &|source| source.has(trouble, now));
        }
        set("large-change", &|source| source.state.changed_much(now));
        Ok(())
    }
}
