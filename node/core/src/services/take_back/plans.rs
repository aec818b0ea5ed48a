//! Works out which data the restores since a port's epoch lost by accident, and which they rolled back on purpose. The
//! plan of each restore is read from the audit log.

use model::audit::found_by::FoundBy;
use model::audit::groups::FIRST;
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::{Epoch, GroupId};
use model::base::time::UnixMillis;
use model::cluster::backup::Plan;
use model::cluster::backup::sharded::PlanText;
use model::cluster::feature::Feature;
use model::command::recovery::take_back::Terms;
use raft::groups::Groups;

use crate::backup::plans_token;
use crate::keys::Keys;
use crate::records::decrypt_event;
use crate::runtime::error::{ApiError, Result};
use crate::services::shards::log_reads::{LogPage, Order};

/// How many of the newest restore events are read. A restore has one event for each person who signed its plan.
const EVENTS_MAX: usize = 32;
/// Allows for the difference between log time and the clock of the node that wrote a backup.
const MARGIN_MS: u64 = 60 * 60 * 1_000;

/// For how long after a restore an old node may change records.
const OPEN_DAYS: u64 = 14;
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// The plans of all restores from the one that ended the port's epoch to the newest, newest first. There is at least
/// one.
pub(super) struct Plans(Vec<Plan>);

impl Plans {
    pub async fn since(epoch: Epoch, groups: &Groups, keys: &Keys) -> Result<Self> {
        let ways = vec![FoundBy::Token(plans_token(&keys.ring()))];
        let query = LogPage { ways, range: 0..u64::MAX, order: Order::NewestFirst, limit: EVENTS_MAX };
        let mut plans = Vec::new();
        for (index, stored) in groups.get(FIRST)?.query(&query).await?.rows {
            let damaged = |error: String| ApiError::Internal(format!("the plan in audit leaf {index}: {error}"));
            let leaf = stored.open(index).map_err(|error| damaged(error.to_string()))?;
            let note =
                decrypt_event(keys, &leaf, stored.payload.as_ref(), keys.now())?.and_then(|payload| payload.text);
            // The signatures follow the text. They were checked before the event was written.
            let text = note.as_deref().and_then(|note| note.split("\n\n").next()).unwrap_or_default();
            let text: PlanText = serde_json::from_str(text).map_err(|error| damaged(error.to_string()))?;
            let (plan, _) = text.into_parts();
            let is_last = plan.epoch == epoch;
            plans.push(plan);
            if is_last {
                break;
            }
        }
        let text = if plans.is_empty() {
            format!("it never will, because its backup was below feature level {}", Feature::TakeBack.level())
        } else if plans.last().is_some_and(|plan| plan.epoch != epoch) {
            "it never will, because it does not stem from this node's cluster".to_string()
        } else if plans.iter().all(|plan| keys.now().since(plan.wish.planned) > OPEN_DAYS * DAY_MS) {
            format!("it never will, because the restore is more than {OPEN_DAYS} days old")
        } else {
            return Ok(Self(plans));
        };
        Err(Refusal::new(RefusalCode::WrongState, text).into())
    }

    /// A time up to which no version of any record was lost.
    pub fn complete_until(&self) -> UnixMillis {
        let sources = self.0.iter().flat_map(|plan| &plan.sources).filter(|(group, _)| group.is_records());
        sources.map(|(_, source)| source.complete_until.0).min().unwrap_or(UnixMillis(0)).before(MARGIN_MS)
    }

    /// The conditions for taking back a record. `groups` has the group that held it at the port and the one that holds
    /// it here, which may be the same.
    pub fn terms(&self, groups: [GroupId; 2]) -> Terms {
        let until = |plan: &Plan, group: GroupId| match plan.wish.until(group) {
            // The slots of a group that the plan does not know may have come from any group, so use the earliest
            // rollback time.
            None if !plan.sources.contains_key(&group) => plan.wish.turned_back.values().map(|it| it.0).min(),
            until => until,
        };
        Terms {
            restored: self.0.iter().map(|plan| plan.wish.planned).min().unwrap_or(UnixMillis(0)),
            kept_until: self.0.iter().flat_map(|plan| groups.map(|group| until(plan, group))).flatten().min(),
        }
    }
}
