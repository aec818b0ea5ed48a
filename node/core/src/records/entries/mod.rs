//! The store for working state (decision 80). It applies no access rule: the service that owns a collection does.

mod batch;
mod expiry;
#[doc(hidden)]
pub mod queues;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use model::audit::event::EventDraft;
use model::base::error::{Invalid, RefusalCode};
use model::base::ids::{GroupId, RecordId, RequestId};
use model::base::limits::{PAGE_BYTES_MAX, PAGE_MAX};
use model::base::time::{Entropy, UnixMillis};
use model::cluster::feature::Feature;
use model::command::entries::{Action, EntryChange, WriteEntries};
use model::command::envelope::Envelope;
use model::command::reseal::Body;
use model::command::{Changed, Command, Outcome};
pub use model::records::entry::{CHANGES_MAX, Collection, Span, Usage};
use model::records::entry::{EntryId, StoredEntry};
use model::storage::tables::{COLLECTIONS, ENTRIES};
use model::storage::{Page, Slotted};
use proto::transport::BoxFuture;
use raft::error::GroupError;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use raft::remote::Query;
use raft::routing::Share;
use serde::de::DeserializeOwned;
use tokio::time::Instant;

use self::batch::Step;
pub use self::batch::{BATCH_BYTES_MAX, Batch, Expect};
use super::sharded::patience;
use super::{DATASET, crypto_error};
use crate::keys::Keys;
use crate::runtime::error::ApiError;
use crate::runtime::queries::queries;

/// The retry delay while a slot is moving between groups.
const MOVING: Duration = Duration::from_millis(20);
/// How often a waiter checks that it still watches the group that has the slot.
const REROUTE: Duration = Duration::from_secs(1);
/// The polling interval for a group on other nodes.
const POLL: Duration = Duration::from_millis(200);
/// The entries that are read in parallel while each needs its own query.
const SINGLE_READS_MAX: usize = 32;

queries! {
    heavy EntryGet { id: EntryId } -> Option<StoredEntry> = |state, _| ENTRIES.get(state.0, id);
    /// The longest prefix of the wanted entries that fits a page. From feature level 15.
    heavy EntryGetMany { ids: Vec<EntryId> } -> Vec<Option<StoredEntry>> = |state, _| {
        let (mut page, mut bytes) = (Vec::new(), 0);
        for id in ids {
            let entry: Option<StoredEntry> = ENTRIES.get(state.0, id)?;
            bytes += entry.as_ref().map_or(0, |it| it.sealed.ciphertext.len());
            page.push(entry);
            if bytes > PAGE_BYTES_MAX {
                break;
            }
        }
        Ok(page)
    };
    heavy EntryList {
        of: Collection, prefix: String, after: Option<String>, reversed: bool, limit: usize, now: UnixMillis,
    } -> Page<StoredEntry> = |state, _| {
        state.0.live_entries(*of, Span { prefix, after: after.as_deref(), reversed: *reversed, limit: *limit }, *now)
    };
    heavy EntriesHeld { of: Collection } -> Vec<String> = |state, _| state.0.held_entries(*of);
    light EntryUsage { id: RecordId } -> Option<Usage> = |state, _| COLLECTIONS.get(state.0, &Slotted(*id));
}

/// A decrypted entry.
#[derive(Clone, PartialEq, Eq)]
pub struct Entry {
    pub key: String,
    /// It rises with each write, not always by one, and is never repeated.
    pub version: u64,
    pub updated: UnixMillis,
    pub expires: Option<UnixMillis>,
    pub value: Vec<u8>,
}

impl Entry {
    /// The value as JSON.
    pub fn json<T: DeserializeOwned>(&self) -> Result<T, ApiError> {
        // The parser's own message could quote the value.
        serde_json::from_slice(&self.value).map_err(|error| {
            ApiError::Internal(format!("entry {}: unexpected JSON at byte {}", self.key, error.column()))
        })
    }

    /// The value as a protobuf message.
    pub fn message<T: prost::Message + Default>(&self) -> Result<T, ApiError> {
        T::decode(&self.value[..]).map_err(|error| ApiError::Internal(format!("entry {}: {error}", self.key)))
    }
}

/// Whether a write was refused because an entry was not as expected.
pub fn is_conflict(error: &ApiError) -> bool {
    matches!(error, ApiError::Refused(refusal) if refusal.code == RefusalCode::StaleVersion)
}

/// Whether a write was refused because a collection would exceed its limit.
pub fn is_full(error: &ApiError) -> bool {
    // Check the text too, because a group whose feature level is too low refuses with the same code.
    matches!(error, ApiError::Refused(it) if it.code == RefusalCode::WrongState && it.text.starts_with("the limit"))
}

/// Reads and writes entries. Reads may be stale unless [`Self::catch_up`] came first.
#[derive(Clone)]
pub struct Entries {
    groups: Groups,
    keys: Keys,
    entropy: Arc<dyn Entropy>,
}

impl Entries {
    /// The store over a node's groups.
    pub fn new(groups: Groups, keys: Keys, entropy: Arc<dyn Entropy>) -> Self {
        Self { groups, keys, entropy }
    }

    /// Makes later reads include every acknowledged write to the collections that have the same home id as `of`.
    pub async fn catch_up(&self, of: Collection, within: Duration) -> Result<(), ApiError> {
        Ok(Box::pin(self.groups.linearize_slot(of.id.slot(), patience(&self.groups, within))).await.map(drop)?)
    }

    /// An entry, unless it has expired.
    pub async fn get(&self, of: Collection, key: &str) -> Result<Option<Entry>, ApiError> {
        let stored = self.query(of, EntryGet { id: of.entry(key) }).await?;
        stored.filter(|entry| entry.is_live(self.keys.now())).map(|entry| self.open(entry)).transpose()
    }

    /// Like `get` for each of these keys, a page per round trip.
    #[doc(hidden)]
    pub async fn get_many(&self, of: Collection, keys: &[String]) -> Result<Vec<Option<Entry>>, ApiError> {
        // Below the level of this feature, a replica may not know `EntryGetMany`.
        let reads_pages = self.groups.get(GroupId::Directory)?.machine().level().has(Feature::HistoryRechecks);
        let (page_max, mut found) = (if reads_pages { PAGE_MAX } else { SINGLE_READS_MAX }, Vec::new());
        while found.len() < keys.len() {
            let ids = Vec::from_iter(keys[found.len()..].iter().take(page_max).map(|key| of.entry(key)));
            let count = ids.len();
            let page = if reads_pages {
                self.query(of, EntryGetMany { ids }).await?
            } else {
                let reads = Vec::from_iter(ids.into_iter().map(|id| self.query(of, EntryGet { id })));
                try_join_all(reads).await?
            };
            if !(1..=count).contains(&page.len()) {
                return Err(ApiError::Internal(format!("{} entries were returned for {count} keys", page.len())));
            }
            for stored in page {
                let live = stored.filter(|entry| entry.is_live(self.keys.now()));
                found.push(live.map(|entry| self.open(entry)).transpose()?);
            }
        }
        Ok(found)
    }

    /// Like `get`, for a worker on the collection's leader. Fails on a node without a replica.
    pub fn get_local(&self, of: Collection, key: &str) -> Result<Option<Entry>, ApiError> {
        let stored = self.share(of)?.read(|state| ENTRIES.get(state.0, &of.entry(key)))?;
        stored.filter(|entry| entry.is_live(self.keys.now())).map(|entry| self.open(entry)).transpose()
    }

    /// Entries that have not expired, by key. A page holds at most 1 MiB, so it may end before the span's limit.
    pub async fn list(&self, of: Collection, span: Span<'_>) -> Result<Page<Entry>, ApiError> {
        let (prefix, after) = (span.prefix.to_owned(), span.after.map(str::to_owned));
        let query = EntryList { of, prefix, after, reversed: span.reversed, limit: span.limit, now: self.keys.now() };
        let Page { rows, cut } = self.query(of, query).await?;
        Ok(Page { rows: rows.into_iter().map(|entry| self.open(entry)).collect::<Result<_, _>>()?, cut })
    }

    /// All entries with a prefix, for a collection whose limit fits in memory.
    pub async fn all(&self, of: Collection, prefix: &str) -> Result<Vec<Entry>, ApiError> {
        let mut all: Vec<Entry> = Vec::new();
        loop {
            let after = all.last().map(|entry| entry.key.as_str());
            let page = self.list(of, Span { after, ..Span::new(prefix, usize::MAX) }).await?;
            all.extend(page.rows);
            if !page.cut {
                return Ok(all);
            }
        }
    }

    /// The keys of the entries that are under a legal hold. No write can delete them.
    pub async fn held(&self, of: Collection) -> Result<BTreeSet<String>, ApiError> {
        // An empty replica has no feature level yet. This call fails while the directory's replica is empty, so the
        // level below is never read too early.
        self.groups.routing()?;
        if !self.groups.get(GroupId::Directory)?.machine().level().has(Feature::ItemRetention) {
            return Ok(BTreeSet::new());
        }
        Ok(BTreeSet::from_iter(self.query(of, EntriesHeld { of }).await?))
    }

    /// The count, size and version of a collection, from a single row.
    pub async fn usage(&self, of: Collection) -> Result<Usage, ApiError> {
        Ok(self.query(of, EntryUsage { id: of.id }).await?.unwrap_or_default())
    }

    /// Waits until a collection's version is not `seen`; false if the time ran out. Take `seen` from [`Self::usage`]
    /// before reading the entries.
    pub async fn changed(&self, of: Collection, seen: u64, within: Duration) -> bool {
        let wait = async {
            loop {
                let local = self.share(of).ok().filter(|share| !share.group().is_mirror());
                let progress = local.map(|share| share.group().machine().progress());
                if self.usage(of).await.is_ok_and(|usage| usage.version != seen) {
                    return;
                }
                let watched = match progress {
                    Some(mut progress) => {
                        !matches!(tokio::time::timeout(REROUTE, progress.changed()).await, Ok(Err(_)))
                    }
                    None => false,
                };
                if !watched {
                    tokio::time::sleep(POLL).await;
                }
            }
        };
        tokio::time::timeout(within, wait).await.is_ok()
    }

    /// Whether this node leads the group of a collection. Two nodes can briefly both think so, so guard writes with
    /// [`Expect::Version`].
    pub fn leads(&self, of: Collection) -> bool {
        self.share(of).is_ok_and(|share| share.group().leads())
    }

    /// A new request id. Its text sorts by time, so it also makes a key for a queue.
    pub fn new_id(&self) -> RequestId {
        RequestId::new(self.keys.now(), self.entropy.sixteen())
    }

    /// Writes a batch for the cluster itself, and returns the version of the entries that it stored.
    pub async fn write(&self, batch: Batch, event: Option<EventDraft>, within: Duration) -> Result<u64, ApiError> {
        let end = Instant::now() + within;
        let (home, changes) = self.seal(batch, within).await?;
        let command = Command::WriteEntries(WriteEntries { changes, content: None, event });
        let envelope = Envelope { request: self.new_id(), ..of_the_cluster(command) };
        Ok(written(Box::pin(self.propose(home, &envelope, end)).await?)?.version)
    }

    /// Encrypts a batch for a command. Also returns an id in its slot.
    pub async fn seal(&self, batch: Batch, within: Duration) -> Result<(RecordId, Vec<EntryChange>), ApiError> {
        if batch.bytes() > BATCH_BYTES_MAX {
            let reason = format!("takes {} bytes to store, at most {BATCH_BYTES_MAX} are allowed", batch.bytes());
            return Err(Invalid::new("content", reason).into());
        }
        let home = batch.steps.first().ok_or_else(|| ApiError::Internal("an empty batch of entries".into()))?.0.id;
        Box::pin(self.keys.ready_for(DATASET, within)).await?;
        let mut changes = Vec::new();
        for (collection, key, expect, step) in batch.steps {
            let action = match step {
                Step::Put(value, expires) => {
                    let sealed = self.keys.seal_record(DATASET, Body::Entry(collection.entry(&key)).scope(), &value);
                    Action::Put((sealed.map_err(|error| crypto_error("an entry", &error))?, expires))
                }
                Step::Delete => Action::Delete(()),
                Step::Check => Action::Check(()),
                Step::Renew(expires) => Action::Renew(expires),
            };
            changes.push(EntryChange { collection, key, expected: expect.version(), action });
        }
        Ok((home, changes))
    }

    /// Proposes to the group that has a slot, following it if it moves.
    async fn propose(&self, home: RecordId, envelope: &Envelope, end: Instant) -> Result<Outcome, ApiError> {
        let (left, mut failure) = (|| end.saturating_duration_since(Instant::now()), ApiError::Deadline);
        while !left().is_zero() {
            let destination = self.groups.routing()?.taker(home.slot());
            if let Some(group) = destination {
                let replica = self.groups.get(group)?;
                match replica.propose(envelope, left()).await? {
                    Outcome::Refused(refusal) if refusal.code == RefusalCode::WrongGroup => {
                        // An attempt whose answer was lost may have been applied before the slot froze.
                        failure = GroupError::Unknown { group, reason: refusal.text }.into();
                        drop(replica.linearize(left()).await);
                    }
                    outcome => return Ok(outcome),
                }
            }
            tokio::time::sleep(MOVING).await;
        }
        Err(failure)
    }

    // Boxed, so that every caller's future stays small.
    fn query<Q: Query>(&self, of: Collection, query: Q) -> BoxFuture<'_, Result<Q::Output, ApiError>> {
        Box::pin(async move {
            let share = self.share(of)?;
            share.query(&query).await.map_err(ApiError::from)
        })
    }

    fn share(&self, of: Collection) -> Result<Share, ApiError> {
        Ok(self.groups.routing()?.holder(of.id.slot())?.clone())
    }

    fn open(&self, StoredEntry { id, version, updated, expires, sealed }: StoredEntry) -> Result<Entry, ApiError> {
        let key = id.key.clone();
        let value =
            self.keys.open(Body::Entry(id).scope(), &sealed).map_err(|error| crypto_error("an entry", &error))?;
        Ok(Entry { key, version, updated, expires, value })
    }
}

/// The outcome of a write as a result.
pub(crate) fn written(outcome: Outcome) -> Result<Changed, ApiError> {
    match outcome {
        Outcome::Changed(changed) => Ok(changed),
        Outcome::Refused(refusal) => Err(refusal.into()),
        other => Err(ApiError::Internal(format!("a write of entries was answered with {}", other.name()))),
    }
}
