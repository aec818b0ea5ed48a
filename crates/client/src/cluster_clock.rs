//! The cluster's time as reported in responses, for a client whose own clock is badly skewed.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use model::base::time::{Clock, UnixMillis};
use model::cluster::time::SLEW_MAX_MS;
use tonic::metadata::MetadataMap;

pub(crate) struct ClusterClock {
    local: Arc<dyn Clock>,
    /// How far the cluster's clock was ahead in the last response. Zero unless the skew was large.
    ahead_ms: AtomicI64,
}

impl ClusterClock {
    pub(crate) fn new(local: Arc<dyn Clock>) -> Self {
        Self { local, ahead_ms: AtomicI64::new(0) }
    }

    /// The client's own time.
    pub(crate) fn local(&self) -> UnixMillis {
        self.local.now()
    }

    pub(crate) fn cluster(&self) -> UnixMillis {
        UnixMillis(self.local().0.saturating_add_signed(self.ahead_ms.load(Ordering::Relaxed)))
    }

    /// Reads the `Date` header of an answer or an error.
    pub(crate) fn learn(&self, headers: &MetadataMap) {
        let date = headers.get("date").and_then(|date| UnixMillis::of_http_date(date.to_str().ok()?));
        let Some(ahead_ms) = date.map(|date| date.0.wrapping_sub(self.local().0) as i64) else { return };
        self.ahead_ms.store(if ahead_ms.unsigned_abs() > SLEW_MAX_MS { ahead_ms } else { 0 }, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Noon;

    impl Clock for Noon {
        fn now(&self) -> UnixMillis {
            UnixMillis::read("now", "2027-01-31T12:00:00Z").expect("a time")
        }
    }

    #[test]
    fn only_a_distant_date_replaces_the_local_time_and_only_until_the_next_answer() {
        let clock = ClusterClock::new(Arc::new(Noon));
        for (date, time) in [
            ("Sat, 30 Jan 2027 11:00:00 GMT", "2027-01-30T11:00:00Z"),
            ("no date", "2027-01-30T11:00:00Z"),
            ("Sun, 31 Jan 2027 12:00:09 GMT", "2027-01-31T12:00:00Z"),
        ] {
            let mut headers = MetadataMap::new();
            headers.insert("date", date.parse().expect("a header"));
            clock.learn(&headers);
            assert_eq!(clock.cluster().rfc3339_seconds(), time);
        }
    }
}
