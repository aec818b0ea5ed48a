//! Where in the logs the earlier events of a newly seen user begin.

use std::ops::Range;

use model::base::time::UnixMillis;
use raft::error::GroupError;

/// The result of the last search of the logs for a time. The rules' periods have fixed boundaries, so nearly all users
/// look back to the same time.
///
/// It serves one step only. A search finds the end of a log that has no event since that time, and a later step may
/// read beyond that end.
#[derive(Default)]
pub(super) struct LookBack {
    since: Option<UnixMillis>,
    periods: Vec<Range<u64>>,
}

impl LookBack {
    /// In each log, the events from `since` up to its position. `search` finds each log's events since that time, and
    /// runs only if the time differs from that of the last search.
    pub async fn ranges(
        &mut self,
        since: UnixMillis,
        positions: &[u64],
        search: impl Future<Output = Result<Vec<Range<u64>>, GroupError>>,
    ) -> Result<Vec<Range<u64>>, GroupError> {
        if self.since != Some(since) {
            self.periods = search.await?;
            self.since = Some(since);
        }
        let earlier = |(period, position): (&Range<u64>, &u64)| period.start.min(*position)..*position;
        Ok(self.periods.iter().zip(positions).map(earlier).collect())
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use model::base::ids::GroupId;

    use super::*;

    #[tokio::test]
    async fn users_who_look_back_to_one_time_share_one_search() {
        let (mut look_back, searches) = (LookBack::default(), Cell::new(0_u32));
        for (since, position, expected, count) in [(5, 3, 3..3, 1), (5, 8, 5..8, 1), (5, 9, 5..9, 1), (7, 9, 7..9, 2)] {
            let search = async {
                searches.set(searches.get() + 1);
                Ok(vec![since..20, 0..20])
            };
            let ranges = look_back.ranges(UnixMillis(since), &[position, 4], search).await.expect("the logs answer");
            assert_eq!((ranges, searches.get()), (vec![expected, 0..4], count));
        }
    }

    #[tokio::test]
    async fn a_failed_search_is_repeated() {
        let (mut look_back, since) = (LookBack::default(), UnixMillis(5));
        let failing = async { Err(GroupError::NoReplica { group: GroupId::Audit(0) }) };
        assert!(look_back.ranges(since, &[8, 4], failing).await.is_err());
        let ranges = look_back.ranges(since, &[8, 4], async { Ok(vec![5..20, 0..20]) }).await;
        assert_eq!(ranges.expect("the logs answer"), [5..8, 0..4]);
    }
}
