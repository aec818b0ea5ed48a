//! Measures the age of each source.

use model::base::ids::GroupId;
use model::records::source::SourceState;
use node_core::runtime::error::ApiError;

use crate::monitoring::WatchService;

impl WatchService {
    /// Sets the gauges of sources that need attention.
    pub(super) fn measure_sources(&self) -> Result<(), ApiError> {
        let (sources, now) = (self.groups.get(GroupId::Directory)?.read(|state| state.sources())?, self.gate.now());
        let set = |state: &str, applies: &dyn Fn(&&SourceState) -> bool| {
            self.metrics.sources.with_label_values(&[state]).set(sources.iter().filter(applies).count() as i64);
        };
        set("stale", &|source| source.is_stale(now));
        set("held", &|source| source.held().is_some());
        set("large-change", &|source| source.changed_much(now));
        Ok(())
    }
}
