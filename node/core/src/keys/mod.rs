//! Data encryption keys: loaded from this node's directory replica, unwrapped with the root key, created when missing,
//! and rotated on an administrator's order, as is the root key. `reseal.rs` re-encrypts data under rotated keys.

mod adopt;
pub mod expiry;
pub mod passwords;
mod reseal;

use std::collections::BTreeSet;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use model::base::error::Invalid;
use model::base::ids::NodeId;
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::DATA_KEYS_MAX;
use model::base::time::{Clock, Entropy};
use model::command::make_key::MakeKey;
use model::command::root_key::ReplaceRootKey;
use model::command::{Command, Outcome};
use model::keys::data_key::{Bucket, DATA_KEY_FIRST, DataKey, KeySet};
use model::keys::root_register::RootFault;
use model::keys::seal::{Keyring, Scope, SealError, Sealed};
use model::records::case::Day;
use model::records::record::Dataset;
use model::records::retention::{Basis, Class};
use prometheus::{IntCounter, IntCounterVec, IntGauge, IntGaugeVec};
use raft::error::GroupError;
use raft::group::Group;
use raft::metrics::Registry;
use raft::outbox::of_the_cluster;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use zeroize::Zeroizing;

use crate::runtime::env::{SystemClock, SystemEntropy};
use crate::runtime::error::ApiError;
use crate::runtime::nonces::Nonces;

/// The interval between checks that this month's and next month's keys exist.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// The shorter interval used while those keys are missing.
const RECHECK_PAUSE: Duration = Duration::from_millis(250);
/// The deadline for creating a key in the background.
const DEADLINE: Duration = Duration::from_secs(5);
/// The maximum number of attempts to create a key. Attempts that lose their key id to another key do not count.
const ATTEMPTS: usize = 8;

#[derive(Clone)]
pub struct KeyMetrics {
    known: IntGauge,
    under_root: IntCounter,
    resealed: IntCounterVec,
    pending: IntGaugeVec,
    failed: IntCounterVec,
}

impl KeyMetrics {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        Ok(Self {
            known: registry.gauge("portcullis_data_keys", "Data encryption keys unwrapped by this node.")?,
            under_root: registry.counter("portcullis_events_under_root_key_total",
                "Events encrypted with the root key because their month had no data key yet.")?,
            resealed: registry.counter_vec("portcullis_resealed_total",
                "Record bodies re-encrypted with a newer key.", &["group"])?,
            pending: registry.gauge_vec("portcullis_reseal_pending",
                "1 while the group may hold data encrypted with rotated keys; reported by its leader.", &["group"])?,
            failed: registry.counter_vec("portcullis_reseal_failed_total",
                "Damaged record bodies that could not be decrypted for re-encryption.", &["group"])?,
        })
    }
}

/// The keyring of a node; clones share it.
#[derive(Clone)]
pub struct Keys(Arc<Inner>);

struct Inner {
    ring: RwLock<Arc<Keyring>>,
    /// None for a fixed keyring.
    directory: Option<Group>,
    clock: Arc<dyn Clock>,
    entropy: Arc<dyn Entropy>,
    /// Nonces for events, each of which has its own key.
    nonces: Nonces,
    metrics: KeyMetrics,
}

impl Keys {
    /// Starts with the root keys. Data keys are added from the directory.
    pub fn new(
        root: Keyring,
        directory: Group,
        clock: Arc<dyn Clock>,
        entropy: Arc<dyn Entropy>,
        metrics: KeyMetrics,
    ) -> Self {
        let (ring, nonces) = (RwLock::new(Arc::new(root)), Nonces::new(entropy.clone()));
        Self(Arc::new(Inner { ring, directory: Some(directory), clock, entropy, nonces, metrics }))
    }

    /// A keyring that never changes, for decrypting existing data.
    pub fn fixed(ring: Keyring) -> Result<Self, prometheus::Error> {
        let (clock, entropy) = (Arc::new(SystemClock), Arc::new(SystemEntropy));
        let (ring, metrics) = (RwLock::new(Arc::new(ring)), KeyMetrics::new(&Registry::default())?);
        let nonces = Nonces::new(Arc::new(SystemEntropy));
        Ok(Self(Arc::new(Inner { ring, directory: None, clock, entropy, nonces, metrics })))
    }

    /// A fixed keyring that includes a key for current records.
    #[cfg(test)]
    pub fn for_records(root: Keyring) -> Self {
        let (id, made) = (DATA_KEY_FIRST, SystemClock.now());
        let bucket = Bucket::of_record(Dataset::Tecs, made);
        let wrapped = root.wrap(id, bucket, [0; 12], &[6; 32]).expect("wraps");
        Self::fixed(root.with([&DataKey { id, bucket, made, wrapped }]).expect("opens")).expect("registers")
    }

    /// The keys that are known now.
    pub fn ring(&self) -> Arc<Keyring> {
        self.0.ring.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Encrypts data that has no expiry month, under the root key. If the directory stores it, it must be among
    /// [`raft::machine::State::bodies`], and the model's `command/root_key.rs` must inspect its command. Otherwise it
    /// is lost when the root key is replaced.
    pub fn seal(&self, scope: Scope, plain: &[u8]) -> Result<Sealed, SealError> {
        self.ring().seal(scope, self.nonce(), plain)
    }

    /// Encrypts a record, or part of one, under the current key.
    pub fn seal_record(&self, dataset: Dataset, scope: Scope, plain: &[u8]) -> Result<Sealed, SealError> {
        let bucket = Bucket::of_record(dataset, self.0.clock.now());
        self.seal_near(bucket, scope, plain)
    }

    /// Encrypts an event's payload. Auditing never waits for a key: if the month has none yet, because the cluster is
    /// new or the directory was down for a month, the root key is used.
    pub fn seal_event(&self, id: [u8; 16], plain: &[u8]) -> Result<Sealed, SealError> {
        let (ring, nonce, scope) = (self.ring(), self.0.nonces.draw(), Scope::Event(id));
        let mut bucket = Bucket::of_event(self.0.clock.now());
        if planted(KnownBug::PayloadKeySharedBetweenBuckets) {
            let of_events = ring.in_use().map(|(bucket, _)| bucket).filter(|bucket| bucket.set == KeySet::Audit);
            bucket = of_events.max().unwrap_or(bucket);
        }
        match ring.seal_in(bucket, scope, nonce, plain) {
            Err(SealError::NoKey(_)) => {
                self.0.metrics.under_root.inc();
                ring.seal(scope, self.nonce(), plain)
            }
            sealed => sealed,
        }
    }

    /// Decrypts a body. An unknown key is first looked up in the directory replica. An event from before a restore may
    /// be under a key that has another id here.
    pub fn open(&self, scope: Scope, sealed: &Sealed) -> Result<Vec<u8>, SealError> {
        let open = |ring: Arc<Keyring>| match (ring.open(scope, sealed), scope) {
            (Err(error), Scope::Event(id)) => ring.open_renumbered(id, sealed).ok_or(error),
            (result, _) => result,
        };
        match (open(self.ring()), scope) {
            (Err(SealError::UnknownKey(_)), _) | (Err(SealError::Broken), Scope::Event(_)) => {
                if let Err(error) = self.load_from_directory() {
                    tracing::error!(%error, key = sealed.key, "cannot read the data encryption keys");
                }
                open(self.ring())
            }
            (result, _) => result,
        }
    }

    /// Waits until a dataset has a key. That is immediate unless the cluster is new or the directory was down for a
    /// month.
    pub async fn ready_for(&self, dataset: Dataset, within: Duration) -> Result<(), ApiError> {
        let bucket = Bucket::of_record(dataset, self.0.clock.now());
        // A lane never waits for the directory while there is any key.
        if dataset == Dataset::Bci && self.ring().nearest(bucket).is_some() {
            return Ok(());
        }
        self.make(bucket, None, within).await
    }

    /// The sorted ids of the data keys that this node has unwrapped.
    pub fn unwrapped(&self) -> Result<Vec<u32>, GroupError> {
        self.load_from_directory()?;
        Ok(self.ring().data_key_ids())
    }

    /// Checks this node's root keys against its directory replica, and returns the fault, if any.
    pub fn root_fault(&self) -> Result<Option<RootFault>, GroupError> {
        let Some(directory) = &self.0.directory else { return Ok(None) };
        Ok(directory.read(|state| state.root_register())?.fault(&self.ring().root_marks()))
    }

    /// Loads new data keys, and the choice of root key, from the directory replica.
    fn load_from_directory(&self) -> Result<(), GroupError> {
        let Some(directory) = &self.0.directory else { return Ok(()) };
        let (stored, retired, register) =
            directory.read(|state| Ok((state.data_keys()?, state.retired_keys()?, state.root_register()?)))?;
        let mut ring = self.0.ring.write().unwrap_or_else(PoisonError::into_inner);
        let fresh: Vec<&DataKey> = stored.iter().filter(|key| !ring.knows(key.id)).collect();
        if fresh.is_empty() && ring.in_force() >= register.in_force && !retired.iter().any(|key| ring.must_retire(key))
        {
            return Ok(());
        }
        let mut next = Keyring::clone(&ring);
        next.put_in_force(register.in_force);
        for key in fresh {
            if let Err(error) = next.take_in(key) {
                tracing::error!(key = key.id, bucket = %key.bucket, %error, "cannot decrypt a data encryption key");
            }
        }
        retired.iter().for_each(|key| next.retire(key));
        self.0.metrics.known.set(next.data_keys() as i64);
        *ring = Arc::new(next);
        Ok(())
    }

    /// Creates a bucket's key in place of `replaces`, unless another node already has, and loads it.
    async fn make(&self, bucket: Bucket, replaces: Option<u32>, within: Duration) -> Result<(), ApiError> {
        self.make_from(bucket, replaces, None, within).await
    }

    /// Like `make`, but uses the given key material, if any.
    async fn make_from(
        &self,
        bucket: Bucket,
        replaces: Option<u32>,
        given: Option<&[u8; 32]>,
        within: Duration,
    ) -> Result<(), ApiError> {
        if self.ring().newest(bucket) != replaces {
            return Ok(());
        }
        let Some(directory) = &self.0.directory else { return Ok(()) };
        let until = Instant::now() + within;
        let left = || until.saturating_duration_since(Instant::now());
        let (mut attempts, mut tried) = (0, None);
        loop {
            self.load_from_directory()?;
            let ring = self.ring();
            if ring.newest(bucket) != replaces {
                return Ok(());
            }
            if attempts >= ATTEMPTS || (tried.is_some() && left().is_zero()) {
                break;
            }
            // Use the stored keys: one that cannot be unwrapped here still takes an id.
            let (stored, retired) = directory.read(|state| Ok((state.data_keys()?, state.retired_keys()?)))?;
            let last = stored.last().map(|key| key.id).max(retired.last().map(|key| key.id));
            let id = last.map_or(DATA_KEY_FIRST, |last| last.saturating_add(1));
            if stored.len() >= DATA_KEYS_MAX {
                let reason = format!("cannot create another data encryption key: there are already {}", stored.len());
                return Err(GroupError::Unavailable { group: directory.id(), reason }.into());
            }
            // Reset the count if another key took the id that was tried last. A new cluster makes many keys in a row,
            // so only the deadline limits those races.
            attempts = if tried.replace(id) == Some(id) { attempts + 1 } else { 0 };
            let mut key = Zeroizing::new([0; 32]);
            self.0.entropy.fill(&mut *key);
            let wrapped = ring.wrap(id, bucket, self.nonce(), given.unwrap_or(&*key));
            let wrapped = wrapped.map_err(|error| ApiError::Internal(error.to_string()))?;
            let command = Command::MakeKey(MakeKey { id, bucket, replaces, wrapped });
            directory.propose(&of_the_cluster(command), left()).await?;
            // Whichever node created it, it is known here once this replica has applied it.
            directory.linearize(left()).await?;
        }
        let reason = format!("no key could be made for {bucket}");
        Err(GroupError::Unavailable { group: directory.id(), reason }.into())
    }

    /// Rotates the keys of one set, or of all: every key of a dataset, and the audit keys of this and later months. An
    /// event keeps its key, because its leaf commits to the ciphertext.
    pub async fn rotate(&self, set: Option<KeySet>, within: Duration) -> Result<Vec<u32>, ApiError> {
        let until = Instant::now() + within;
        self.load_from_directory()?;
        let (ring, events) = (self.ring(), Bucket::of_event(self.0.clock.now()));
        let rotates = |bucket: &Bucket| {
            let encrypts_new_data = bucket.set != KeySet::Audit || bucket.expires >= events.expires;
            set.is_none_or(|set| set == bucket.set) && encrypts_new_data
        };
        let replaced = ring.in_use().filter(|(bucket, _)| rotates(bucket)).count();
        if ring.data_keys() + replaced > DATA_KEYS_MAX * 3 / 4 {
            let reason =
                format!("there are {} data encryption keys; rotation would exceed the limit", ring.data_keys());
            return Err(Invalid::new("set", reason).into());
        }
        let mut made = Vec::new();
        for (bucket, replaced) in ring.in_use().filter(|(bucket, _)| rotates(bucket)) {
            let left = until.saturating_duration_since(Instant::now());
            self.make(bucket, Some(replaced), left).await?;
            made.extend(self.ring().newest(bucket));
        }
        Ok(made)
    }

    /// Activates a newer root key, which this node and all members must have. Data under earlier ones is re-encrypted
    /// in the background.
    pub async fn replace_root(&self, by: u32, members: BTreeSet<NodeId>, within: Duration) -> Result<(), ApiError> {
        let Some(directory) = &self.0.directory else { return Ok(()) };
        let until = Instant::now() + within;
        let marks = self.ring().root_marks();
        let by = marks.into_iter().find(|mark| mark.id == by).ok_or_else(|| {
            let reason =
                format!("this node's key file has no root key {by}; `portcullis key root-key replace` adds one");
            Invalid::new("to", reason)
        })?;
        let command = Command::ReplaceRootKey(ReplaceRootKey { by, members });
        let left = || until.saturating_duration_since(Instant::now());
        if let Outcome::Refused(refusal) = directory.propose(&of_the_cluster(command), left()).await? {
            return Err(refusal.into());
        }
        directory.linearize(left()).await?;
        self.load_from_directory()?;
        Ok(())
    }

    /// The buckets that must always have a key: this month's and next month's, to outlast a month without the
    /// directory.
    fn ahead(&self) -> Vec<Bucket> {
        let now = self.0.clock.now();
        let of_records = Dataset::in_use().map(|dataset| Bucket::of_record(dataset, now));
        // The first manifest makes the first key of its dataset.
        let of_records =
            of_records.filter(|bucket| bucket.set != KeySet::Apis || self.ring().nearest(*bucket).is_some());
        let of_residents = expiry::bucket_of_crossing(Basis { class: Class::CrossingResident, from: Day::of(now) });
        let of_now = of_records.into_iter().chain([Bucket::of_event(now), of_residents]);
        of_now.flat_map(|bucket| [bucket, bucket.next()]).collect()
    }

    async fn make_ahead(&self) -> Result<(), ApiError> {
        self.load_from_directory()?;
        for bucket in self.ahead() {
            self.make(bucket, None, DEADLINE).await?;
        }
        Ok(())
    }

    /// Loads new keys and creates missing ones, until the node stops.
    pub async fn keep(self, stopping: CancellationToken) {
        let Some(directory) = &self.0.directory else { return };
        let mut progress = directory.machine().progress();
        let mut retry_pause = RECHECK_PAUSE;
        loop {
            let powers = progress.borrow_and_update().powers;
            let outcome = tokio::select! {
                () = stopping.cancelled() => return,
                outcome = self.make_ahead() => outcome,
            };
            if let Ok(Some(fault)) = self.root_fault() {
                tracing::error!(error = %fault, "this node does not serve");
            }
            let pause = match outcome {
                Ok(()) => {
                    retry_pause = RECHECK_PAUSE;
                    CHECK_INTERVAL
                }
                Err(error) => {
                    if retry_pause == CHECK_INTERVAL {
                        tracing::error!(%error, "cannot create the data encryption keys for this month and the next");
                    }
                    let next = (retry_pause * 2).min(CHECK_INTERVAL);
                    std::mem::replace(&mut retry_pause, next)
                }
            };
            tokio::select! {
                () = stopping.cancelled() => return,
                () = tokio::time::sleep(pause) => {}
                changed = progress.wait_for(|progress| progress.powers != powers) => if changed.is_err() { return },
            }
        }
    }

    /// The time by this node's clock.
    pub fn now(&self) -> model::base::time::UnixMillis {
        self.0.clock.now()
    }

    fn nonce(&self) -> [u8; 12] {
        let mut nonce = [0; 12];
        self.0.entropy.fill(&mut nonce);
        nonce
    }
}
