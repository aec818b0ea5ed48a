//! A subscription in the entry store: its head, the parts with its rows, and its results.

use model::audit::event::EventDraft;
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::records::case::Day;
use model::records::source::coverage::ListGap;
use model::screening::subscription::PARTS_MAX;
use node_core::gate::{Admitted, Delegation};
use node_core::records::entries::{Batch, Collection, Entry, Expect, is_conflict};
use node_core::runtime::error::ApiError;
use proto::v1 as message;
use serde::{Deserialize, Serialize};

use crate::subscriptions::SubscriptionService;
use crate::subscriptions::worker::DEADLINE;

/// The number of shards that subscription owners are hashed into. This spreads the work over the leaders of the records
/// groups.
pub const SHARDS: u8 = 16;
/// The maximum number of hits of one subscription.
pub const HITS_MAX: u32 = 50_000;
/// Days for which hits can still be read after the last day.
const HITS_KEPT_DAYS: u32 = 30;
/// Attempts at a change, while the owner and the worker write the same head.
pub const ATTEMPTS: usize = 16;

/// Changes a subscription's `Head`, and adds the related writes to a batch. It runs again after a conflict.
pub type Edit<'a> = dyn Fn(&mut Head, &mut Batch) -> Result<(), ApiError> + Send + Sync + 'a;

/// The heads of one shard.
pub fn heads(shard: u8) -> Collection {
    Collection::new(RecordId::of_object("subscriptions", &shard.to_string()), "heads").limited(1_000, 4 << 20)
}

/// The key of a part of the rows.
pub fn part_key(part: u32) -> String {
    format!("{part:04}")
}

/// The key of a hit among the results.
pub fn hit_key(number: u32) -> String {
    format!("hit/{number:010}")
}

/// The key, among the results, of the reported matches of a row with a record.
pub fn reported_key(row: u32, record: &str) -> String {
    format!("reported/{row}/{record}")
}

/// Where a subscription is stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Address {
    owner: RecordId,
    pub id: RecordId,
}

impl Address {
    /// A subscription of the caller.
    pub fn own(admitted: &Admitted, id: RecordId) -> Self {
        Self { owner: RecordId::of_object("subscriber", &Delegation::of(admitted).owner()), id }
    }

    /// The caller's subscription that a request names.
    pub fn named(admitted: &Admitted, id: &str) -> Result<Self, Invalid> {
        Ok(Self::own(admitted, id.parse().map_err(|error: Invalid| Invalid::new("subscription", error.reason))?))
    }

    pub fn heads(self) -> Collection {
        heads(self.owner.0[0] % SHARDS)
    }

    pub fn key(self) -> String {
        format!("{}/{}", self.owner, self.id)
    }

    /// The collection of the subscription's rows. They expire at the end of its last day.
    pub fn rows(self) -> Collection {
        Collection::new(self.heads().id, &format!("{}/rows", self.key())).limited(PARTS_MAX as u64, 16 << 20)
    }

    /// The hits, and what was reported of each pair of row and record. The worker deletes them.
    pub fn results(self) -> Collection {
        Collection::new(self.heads().id, &format!("{}/results", self.key())).limited(2 * u64::from(HITS_MAX), 64 << 20)
    }
}

/// The state of a subscription, stored as JSON. Every change of its rows or results also writes it.
#[derive(Clone, Serialize, Deserialize)]
pub struct Head {
    pub address: Address,
    pub owner: Delegation,
    pub name: String,
    pub created: UnixMillis,
    pub until: Day,
    /// The announced number of rows.
    pub rows: u32,
    pub added: Added,
    pub progress: Progress,
    pub cancelled: bool,
}

/// The rows that have arrived.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Added {
    pub parts: u32,
    pub rows: u32,
    pub last_row: u32,
    pub unchecked: u32,
}

/// How many hits were found, and how far the owner has read them.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Progress {
    pub hits: u32,
    pub last_hit: UnixMillis,
    pub acknowledged: u32,
    /// The number of hits whose notice was read.
    pub noticed: u32,
    pub checked: Option<UnixMillis>,
    pub problem: Option<String>,
}

impl Head {
    pub fn ends(&self) -> UnixMillis {
        self.until.plus(1).start()
    }

    /// Whether its rows are screened.
    pub fn is_running(&self, now: UnixMillis) -> bool {
        !self.cancelled && self.added.rows == self.rows && now < self.ends()
    }

    /// Whether it only waits to be deleted.
    pub fn is_gone(&self, now: UnixMillis) -> bool {
        self.cancelled || Day::of(now) > self.until.plus(HITS_KEPT_DAYS)
    }

    /// The subscription as the API shows it. If there is a gap in the lists, it is shown as interrupted at once, even
    /// before the worker has seen the gap.
    pub fn message(&self, now: UnixMillis, gap: Option<&ListGap>) -> message::Subscription {
        let Progress { hits, acknowledged, checked, problem, .. } = &self.progress;
        let problem = gap.filter(|_| self.is_running(now)).map(|gap| gap.refusal().text).or_else(|| problem.clone());
        let state = match (&problem, checked) {
            _ if now >= self.ends() => "ended",
            _ if self.added.rows < self.rows => "incomplete",
            (Some(_), _) => "interrupted",
            (None, None) => "starting",
            (None, Some(_)) => "active",
        };
        message::Subscription {
            id: self.address.id.to_string(),
            name: self.name.clone(),
            state: state.into(),
            until: self.until.to_string(),
            created_at: self.created.rfc3339_seconds(),
            rows: self.rows,
            unchecked_rows: self.added.unchecked,
            hits: *hits,
            unread: hits - acknowledged,
            checked_at: checked.map(UnixMillis::rfc3339_seconds).unwrap_or_default(),
            problem: problem.unwrap_or_default(),
        }
    }
}

impl SubscriptionService {
    /// The caller's subscriptions, newest first.
    pub(super) async fn own_subscriptions(&self, admitted: &Admitted) -> Result<Vec<Head>, ApiError> {
        let any = Address::own(admitted, RecordId([0; 16]));
        self.entries.catch_up(any.heads(), admitted.left()?).await?;
        let entries = self.entries.all(any.heads(), &any.owner.to_string()).await?;
        let mut heads = entries.iter().map(Entry::json).collect::<Result<Vec<Head>, _>>()?;
        heads.retain(|head| !head.is_gone(admitted.at));
        heads.sort_by_key(|head| std::cmp::Reverse(head.created));
        Ok(heads)
    }

    /// A head and its version.
    pub(super) async fn subscription_head(&self, address: Address) -> Result<(Head, u64), ApiError> {
        if let Some(entry) = self.entries.get(address.heads(), &address.key()).await? {
            let head: Head = entry.json()?;
            if !head.is_gone(self.gate.now()) {
                return Ok((head, entry.version));
            }
        }
        Err(Invalid::new("subscription", "you have no such subscription".into()).into())
    }

    /// The batch that makes a change, unless the head changes first.
    pub(super) async fn subscription_batch(&self, address: Address, edit: &Edit<'_>) -> Result<Batch, ApiError> {
        let ((mut head, version), mut batch) = (self.subscription_head(address).await?, Batch::default());
        edit(&mut head, &mut batch)?;
        batch.put_json(address.heads(), &address.key(), Expect::Version(version), &head, None)?;
        Ok(batch)
    }

    /// Makes a change on behalf of the cluster, not of a caller. Retries after a conflict.
    pub(super) async fn update_subscription(
        &self,
        address: Address,
        event: Option<EventDraft>,
        edit: &Edit<'_>,
    ) -> Result<(), ApiError> {
        let (entries, within, mut attempt) = (&self.entries, DEADLINE, 1);
        loop {
            entries.catch_up(address.heads(), within).await?;
            match entries.write(self.subscription_batch(address, edit).await?, event.clone(), within).await {
                Err(error) if is_conflict(&error) && attempt < ATTEMPTS => attempt += 1,
                written => return written.map(drop),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Never change this text: stored heads must stay readable.
    const STORED: &str = r#"{"address":{"owner":"01010101010101010101010101010101","id":"02020202020202020202020202020202"},
        "owner":{"caller":{"user":"ann","agency":"CBP","port":"2404","purpose":"vetting","node":1},"system":null},
        "name":"crew","created":5,"until":9,"rows":2,"added":{"parts":1,"rows":2,"last_row":3,"unchecked":0},
        "progress":{"hits":3,"last_hit":7,"acknowledged":1,"noticed":1,"checked":6,"problem":null},"cancelled":false}"#;

    #[test]
    fn a_stored_subscription_runs_through_its_last_day_and_is_kept_thirty_more() {
        let head: Head = serde_json::from_str(STORED).expect("reads");
        let at = |now: UnixMillis| (head.message(now, None).state, head.is_running(now), head.is_gone(now));
        assert_eq!(at(Day(10).start().before(1)), ("active".into(), true, false));
        assert_eq!(at(Day(10).start()), ("ended".into(), false, false));
        assert_eq!([Day(39), Day(40)].map(|day| head.is_gone(day.start())), [false, true]);
    }

    #[test]
    fn a_gap_in_the_lists_interrupts_a_subscription_that_was_checked() {
        let head: Head = serde_json::from_str(STORED).expect("reads");
        let shown = head.message(Day(9).start(), Some(&ListGap::NoList));
        assert_eq!((shown.state.as_str(), shown.problem), ("interrupted", ListGap::NoList.refusal().text));
        assert_eq!(head.message(Day(10).start(), Some(&ListGap::NoList)).state, "ended");
    }
}
