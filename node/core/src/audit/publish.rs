//! Publishes the audit log while this node leads its group: compares the replicas' roots, signs the common one, and has
//! witnesses cosign it.
//!
//! Nothing that a witness contradicts is published. After a start, the witnesses are first asked for the last size they
//! saw, and a smaller log is not signed. The first checkpoint is shown only to them until as many as the policy
//! requires have cosigned it. The same holds for each year's first checkpoint, and nothing of a year is signed until
//! they have cosigned the previous year's final checkpoint.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::audit::checkpoint::Checkpoint;
use model::audit::merkle::{Hash, empty_root};
use model::audit::note::{Note, SignerKey};
use model::audit::published::{Noted, Published, Verdict, judge};
use model::audit::shard::{Shard, Shards};
use model::audit::trust::{Trust, Witness};
use model::audit::witness::AddCheckpoint;
use model::command::Command;
use model::command::publish::Publish;
use prometheus::{IntCounterVec, IntGauge, IntGaugeVec};
use raft::error::GroupError;
use raft::group::Group;
use raft::metrics::Registry;
use raft::outbox::of_the_cluster;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::archive::ArchiveMetrics;
use super::witness::{Answer, Place, WitnessError};
use crate::runtime::env::Network;

/// The interval between checkpoints of a growing log.
const EVERY: Duration = Duration::from_secs(1);
/// How long a checkpoint may take to be committed.
const DEADLINE: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub struct PublishMetrics {
    pub archive: ArchiveMetrics,
    published: IntGaugeVec,
    witnessed: IntGaugeVec,
    split: IntGaugeVec,
    failed: IntCounterVec,
    unpublished: IntGaugeVec,
    away: IntGaugeVec,
}

/// The metrics of one group.
struct GroupMetrics {
    group: String,
    published: IntGauge,
    witnessed: IntGauge,
    split: IntGauge,
    failed: IntCounterVec,
    unpublished: IntGaugeVec,
    away: IntGauge,
}

impl PublishMetrics {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        Ok(Self {
            archive: ArchiveMetrics::new(registry)?,
            unpublished: registry.gauge_vec("portcullis_audit_unpublished",
                "1 for the reason checkpoint publication is blocked; reported by the audit leader.",
                &["group", "reason"])?,
            away: registry.gauge_vec("portcullis_audit_witnesses_away",
                "Witnesses that did not cosign when this leader last asked.", &["group"])?,
            published: registry.gauge_vec("portcullis_audit_published_leaves",
                "Tree size of the latest signed audit checkpoint on this node.", &["group"])?,
            witnessed: registry.gauge_vec("portcullis_audit_witnessed_leaves",
                "Tree size of the latest cosigned audit checkpoint on this node.", &["group"])?,
            split: registry.gauge_vec("portcullis_audit_split",
                "1 if audit log replicas have no common history; the log then stops growing.", &["group"])?,
            failed: registry.counter_vec("portcullis_audit_publish_failures_total",
                "Checkpoints not signed or not cosigned, by reason.", &["reason"])?,
        })
    }

    fn of(&self, group: String) -> GroupMetrics {
        let [published, witnessed, split, away] =
            [&self.published, &self.witnessed, &self.split, &self.away].map(|all| all.with_label_values(&[&group]));
        let (failed, unpublished) = (self.failed.clone(), self.unpublished.clone());
        GroupMetrics { group, published, witnessed, split, failed, unpublished, away }
    }
}

impl GroupMetrics {
    fn set_blocked(&self, reason: Option<&str>) {
        for one in Unpublished::REASONS {
            self.unpublished.with_label_values(&[self.group.as_str(), one]).set(i64::from(reason == Some(one)));
        }
    }

    fn show_published(&self, published: &Published) {
        let size = |noted: &Option<Noted>| noted.as_ref().map_or(0, |noted| noted.size as i64);
        self.published.set(size(&published.latest));
        self.witnessed.set(size(&published.witnessed));
        self.split.set(i64::from(published.split_at.is_some()));
    }
}

/// The witnesses of a node, as its policy names them.
#[derive(Debug, Clone, Default)]
pub struct Witnesses {
    /// Specifies how many witnesses must cosign before the first checkpoint after a start is published.
    trust: Trust,
    /// Each witness with its endpoint.
    endpoints: Vec<(Witness, Place)>,
    /// How often they are contacted.
    pub every: Duration,
}

impl Witnesses {
    /// The witnesses of a policy, with their endpoints.
    pub fn new(trust: &Trust, every: Duration) -> Result<Self, String> {
        let endpoint = |witness: &Witness| {
            let url = witness.url.as_ref().ok_or_else(|| format!("witness {} has no URL", witness.name))?;
            Ok((witness.clone(), Place::parse(url)?))
        };
        let endpoints = trust.witnesses().iter().map(endpoint).collect::<Result<_, String>>()?;
        Ok(Self { trust: trust.clone(), endpoints, every })
    }
}

/// Why nothing is published.
#[derive(Debug, thiserror::Error)]
enum Unpublished {
    #[error(transparent)]
    Group(#[from] GroupError),
    #[error("too few replicas reported their root hash")]
    Unknown,
    #[error("the replicas have no common history at {0} leaves")]
    Split(u64),
    #[error("this replica's log differs from the majority's")]
    Alone,
    #[error(
        "witness {witness} has seen {seen} leaves and the log has {size}: it was rolled back by a restore or a lost disk"
    )]
    TurnedBack { witness: String, seen: u64, size: u64 },
    #[error("witness {witness} rejected the consistency proof: {reason}")]
    Disowned { witness: String, reason: WitnessError },
    #[error(
        "too few witnesses answer; they must cosign before publication resumes after a restart or in a new \
         year: {0}"
    )]
    Unwitnessed(String),
}

impl Unpublished {
    const REASONS: [&str; 7] = ["group", "silent-replicas", "split", "alone", "turned-back", "disowned", "no-witness"];

    fn reason(&self) -> &'static str {
        match self {
            Self::Group(_) => "group",
            Self::Unknown => "silent-replicas",
            Self::Split(_) => "split",
            Self::Alone => "alone",
            Self::TurnedBack { .. } => "turned-back",
            Self::Disowned { .. } => "disowned",
            Self::Unwitnessed(_) => "no-witness",
        }
    }
}

/// The result of contacting all witnesses.
struct WitnessReplies {
    /// The note with the cosignatures received.
    note: Note,
    away: Vec<String>,
    /// A witness's objection, if any.
    objection: Option<Unpublished>,
}

/// A witness and what it last saw of the year being published.
struct WitnessState {
    witness: Witness,
    endpoint: Place,
    seen: u64,
}

/// The state of the log, and the year being published.
struct LogState {
    published: Published,
    shards: Shards,
    shard: Shard,
}

impl LogState {
    /// How many of the log's first `size` events belong to the year being published.
    fn of_year(&self, size: u64) -> u64 {
        size.saturating_sub(self.shard.first)
    }

    /// The newest checkpoint of the year being published, with its number of events.
    fn latest(&self) -> Option<(&Noted, u64)> {
        let latest = self.published.latest.as_ref().filter(|latest| self.shards.at(latest.size) == self.shard);
        latest.map(|latest| (latest, self.of_year(latest.size)))
    }
}

/// Publishes the log of one group.
pub struct Publisher {
    group: Group,
    key: SignerKey,
    network: Arc<dyn Network>,
    metrics: GroupMetrics,
    every: Duration,
    trust: Trust,
    witness_states: Vec<WitnessState>,
    /// `year` is the year being published. `ended` is the year whose final checkpoint enough witnesses have cosigned
    /// since this node started.
    year: Option<u16>,
    ended: Option<u16>,
    /// Whether enough witnesses have cosigned a checkpoint of `year` since this node started. Always true if there are
    /// no witnesses.
    is_confirmed: bool,
    last_asked: Option<Instant>,
}

impl Publisher {
    /// A publisher that signs with the key of a log.
    pub fn new(
        group: Group,
        key: SignerKey,
        witnesses: Witnesses,
        network: Arc<dyn Network>,
        metrics: &PublishMetrics,
    ) -> Self {
        let metrics = metrics.of(group.id().to_string());
        let Witnesses { trust, endpoints, every } = witnesses;
        let is_confirmed = endpoints.is_empty();
        let witness_states =
            endpoints.into_iter().map(|(witness, endpoint)| WitnessState { witness, endpoint, seen: 0 }).collect();
        Self {
            group,
            key,
            network,
            metrics,
            every,
            trust,
            witness_states,
            year: None,
            ended: None,
            is_confirmed,
            last_asked: None,
        }
    }

    /// Publishes until the node stops.
    pub async fn keep(mut self, stopping: CancellationToken) {
        let mut logged = None;
        loop {
            tokio::select! {
                () = stopping.cancelled() => return,
                () = self.group.pause(EVERY) => {}
            }
            if self.group.is_mirror() {
                self.metrics.show_published(&Published::default());
            } else if let Ok(published) = self.group.read(|state| state.published()) {
                self.metrics.show_published(&published);
            }
            if !self.group.leads() {
                self.metrics.set_blocked(None);
                self.metrics.away.set(0);
                continue;
            }
            let round = tokio::select! {
                () = stopping.cancelled() => return,
                round = self.round() => round,
            };
            let reason = round.as_ref().err().map(Unpublished::reason);
            self.metrics.set_blocked(reason);
            if let Err(error) = round {
                self.metrics.failed.with_label_values(&[error.reason()]).inc();
                // Log once, but count every time.
                if logged != reason {
                    tracing::error!(group = %self.group.id(), %error, reason = error.reason(), "no checkpoint of the audit log is published");
                }
            }
            logged = reason;
        }
    }

    async fn round(&mut self) -> Result<(), Unpublished> {
        let mut log_state = self.log_state()?;
        if !self.is_confirmed {
            // Read the committed log, not this replica's possibly stale view.
            self.group.linearize(DEADLINE).await?;
            log_state = self.log_state()?;
        }
        if let Some(size) = log_state.published.split_at {
            return Err(Unpublished::Split(size));
        }
        let closed = log_state.shards.after(log_state.shard).is_some();
        let size = log_state.shards.end(log_state.shard);
        let latest = log_state.published.latest.as_ref().map_or(0, |latest| latest.size);
        if size > latest {
            self.publish(&log_state, size).await?;
        } else if closed {
            return self.end_year(&log_state, size).await;
        }
        if self.is_confirmed && self.last_asked.is_none_or(|asked| asked.elapsed() >= self.every) {
            self.witness_latest(&log_state).await?;
        }
        Ok(())
    }

    /// Has a year's final checkpoint cosigned. The next year waits for this, so that it follows the end that the
    /// witnesses saw. Cosignatures from before a restart do not count, since the log may have been rolled back to them.
    async fn end_year(&mut self, log_state: &LogState, size: u64) -> Result<(), Unpublished> {
        // Keep comparing the replicas meanwhile.
        let (_, entry) = self.compare(log_state.shards.size()).await?;
        self.propose(entry).await?;
        self.query_witnesses(log_state, size).await?;
        let note = log_state.latest().and_then(|(latest, _)| Note::parse(latest.note.as_bytes()).ok());
        let Some(note) = note else { return Ok(()) };
        let note = Some(self.cosigned(note, log_state, size).await?.to_string());
        self.propose(Publish { size, roots: Vec::new(), voters: 0, note }).await?;
        self.ended = Some(log_state.shard.year);
        Ok(())
    }

    /// Reads the log's state, and moves to the next year once the previous one has ended.
    fn log_state(&mut self) -> Result<LogState, GroupError> {
        let (published, shards) = self.group.read(|state| Ok((state.published()?, state.shards()?)))?;
        let latest = published.latest.as_ref().map_or(0, |latest| latest.size);
        let shard = match self.witness_states.is_empty() || self.ended == Some(shards.at(latest).year) {
            true => shards.published_next(latest),
            false => shards.at(latest),
        };
        if self.year != Some(shard.year) {
            self.year = Some(shard.year);
            self.is_confirmed = self.witness_states.is_empty();
            self.witness_states.iter_mut().for_each(|it| it.seen = 0);
        }
        Ok(LogState { published, shards, shard })
    }

    /// Compares the replicas' roots at `size`. Returns the root shared by this replica and a majority, and the log
    /// entry that records it, without a note.
    async fn compare(&self, size: u64) -> Result<(Hash, Publish), Unpublished> {
        let (roots, voters) = self.group.roots(size).await?;
        let local_root = self.group.read(|state| state.root_at(size))?;
        let verdict = judge(&roots, voters);
        let entry = Publish { size, roots, voters: voters as u16, note: None };
        match verdict {
            Verdict::Unknown => Err(Unpublished::Unknown),
            Verdict::Split => {
                self.propose(entry).await?;
                Err(Unpublished::Split(size))
            }
            Verdict::Root(root) if local_root == Some(root) => Ok((root, entry)),
            // This replica's root differs from the majority's. Applying the entry stops this replica, so that another
            // becomes the leader.
            Verdict::Root(_) => {
                self.propose(entry).await?;
                Err(Unpublished::Alone)
            }
        }
    }

    /// Signs and publishes the log at a size.
    async fn publish(&mut self, log_state: &LogState, size: u64) -> Result<(), Unpublished> {
        let (root, entry) = self.compare(size).await?;
        if !self.is_confirmed {
            self.query_witnesses(log_state, size).await?;
        }
        let mut note = self.signed(log_state.shard, log_state.of_year(size), root);
        if !self.is_confirmed {
            note = self.cosigned(note, log_state, size).await?;
            self.is_confirmed = true;
        }
        self.propose(Publish { note: Some(note.to_string()), ..entry }).await?;
        Ok(())
    }

    /// A checkpoint of a year.
    fn signed(&self, shard: Shard, size: u64, root: Hash) -> Note {
        let key = self.key.for_year(shard.year);
        Checkpoint { origin: key.verifier().name().to_string(), size, root }.signed(&key)
    }

    async fn propose(&self, publish: Publish) -> Result<(), GroupError> {
        // Do not forward: a new leader compares and signs for itself.
        let proposed = self.group.propose_here(of_the_cluster(Command::Publish(publish)));
        let late = GroupError::Unavailable {
            group: self.group.id(),
            reason: "the checkpoint is not committed in time".into(),
        };
        tokio::time::timeout(DEADLINE, proposed).await.unwrap_or(Err(late)).map(drop)
    }

    /// Learns the last size that each witness saw of a year. It sends an already signed checkpoint, or that of the
    /// empty log, so nothing new is signed.
    async fn query_witnesses(&mut self, log_state: &LogState, size: u64) -> Result<(), Unpublished> {
        let size = log_state.of_year(size);
        let latest = log_state.latest();
        let signed = latest.and_then(|(latest, _)| Note::parse(latest.note.as_bytes()).ok());
        let shown = signed.unwrap_or_else(|| self.signed(log_state.shard, 0, empty_root()));
        let shown_size = latest.map_or(0, |(_, size)| size);
        let request = AddCheckpoint { old: 0, proof: Vec::new(), note: shown };
        let answers = join_all(
            self.witness_states.iter().map(async |it| it.endpoint.ask(&*self.network, &it.witness, &request).await),
        );
        let (mut away, mut heard) = (Vec::new(), 0);
        for (answer, witness_state) in answers.await.into_iter().zip(&mut self.witness_states) {
            match answer {
                Ok(Answer::Cosigned(_)) => witness_state.seen = shown_size,
                Ok(Answer::LastIs(seen)) if seen > size && !witness_state.endpoint.is_authenticated() => {
                    away.push(format!("{}: claims a longer log, over plain HTTP", witness_state.witness.name));
                    continue;
                }
                Ok(Answer::LastIs(seen)) => witness_state.seen = seen,
                Err(error) => {
                    away.push(format!("{}: {error}", witness_state.witness.name));
                    continue;
                }
            }
            heard += 1;
            if witness_state.seen > size {
                let witness = witness_state.witness.name.clone();
                return Err(Unpublished::TurnedBack { witness, seen: witness_state.seen, size });
            }
        }
        if heard == 0 { Err(Unpublished::Unwitnessed(away.join("; "))) } else { Ok(()) }
    }

    /// The cosigned note. It needs as many witnesses as the policy requires, at least one, and no objection.
    async fn cosigned(&mut self, note: Note, log_state: &LogState, size: u64) -> Result<Note, Unpublished> {
        let WitnessReplies { note, away, objection } = self.ask_all(note, log_state, size).await?;
        if let Some(objection) = objection {
            return Err(objection);
        }
        let cosigned = self.trust.cosigned(&note).unwrap_or_default();
        if cosigned.is_empty() || !self.trust.suffices(&cosigned) {
            return Err(Unpublished::Unwitnessed(away.join("; ")));
        }
        Ok(note)
    }

    /// Contacts all witnesses concurrently. Skips those that do not answer, and reports one that has seen a different
    /// log.
    async fn ask_all(&mut self, note: Note, log_state: &LogState, size: u64) -> Result<WitnessReplies, Unpublished> {
        let (shard, size) = (log_state.shard, log_state.of_year(size));
        let plain = Note { text: note.text.clone(), signatures: note.signatures[..1].to_vec() };
        let (group, network) = (&self.group, &*self.network);
        let answers = join_all(self.witness_states.iter().map(async |witness_state| {
            let mut seen = witness_state.seen;
            // Try twice, because the witness's last size may differ from the one known here.
            for _ in 0..2 {
                if seen > size {
                    break;
                }
                let proof = group.read(|state| state.consistency(shard, seen, size))?;
                let request = AddCheckpoint { old: seen, proof, note: plain.clone() };
                match witness_state.endpoint.ask(network, &witness_state.witness, &request).await {
                    Ok(Answer::LastIs(last)) => seen = last,
                    Ok(Answer::Cosigned(signatures)) => return Ok((size, Ok(signatures))),
                    Err(error) => return Ok((seen, Err(error))),
                }
            }
            // Reset `seen` to 0, so that the witness reports its size again next time: this report may be wrong.
            let reason = format!("it says that it has seen {seen} leaves of {size}");
            Ok::<_, GroupError>((0, Err(WitnessError::Nonsense(reason))))
        }));
        let answers = answers.await;
        let mut replies = WitnessReplies { note, away: Vec::new(), objection: None };
        for (answer, witness_state) in answers.into_iter().zip(&mut self.witness_states) {
            let (seen, cosigned) = answer?;
            witness_state.seen = seen;
            let witness = witness_state.witness.name.clone();
            match cosigned {
                Ok(signatures) => replies.note = signatures.into_iter().fold(replies.note, Note::with),
                Err(reason) if reason.reports_fork() && witness_state.endpoint.is_authenticated() => {
                    replies.objection = Some(Unpublished::Disowned { witness, reason });
                }
                Err(error) => replies.away.push(format!("{witness}: {error}")),
            }
        }
        self.metrics.away.set(replies.away.len() as i64);
        Ok(replies)
    }

    /// Has the newest published checkpoint of a year cosigned.
    async fn witness_latest(&mut self, log_state: &LogState) -> Result<(), Unpublished> {
        let published = self.group.read(|state| state.published())?;
        let of_year = |latest: &Noted| log_state.shards.at(latest.size) == log_state.shard;
        let Some(Noted { size, note, .. }) = published.latest.filter(of_year) else { return Ok(()) };
        let Ok(note) = Note::parse(note.as_bytes()) else { return Ok(()) };
        self.last_asked = Some(Instant::now());
        let last_cosigned = published.witnessed.filter(|witnessed| witnessed.size == size);
        let note =
            last_cosigned.and_then(|last_cosigned| Note::parse(last_cosigned.note.as_bytes()).ok()).unwrap_or(note);
        let cosignatures = note.signatures.len();
        if cosignatures > self.witness_states.len() {
            return Ok(());
        }
        let WitnessReplies { note, away, objection } = self.ask_all(note, log_state, size).await?;
        for reason in away {
            self.metrics.failed.with_label_values(&["witness-away"]).inc();
            tracing::debug!(%reason, "a witness did not cosign");
        }
        if note.signatures.len() > cosignatures {
            let note = Some(note.to_string());
            self.propose(Publish { size, roots: Vec::new(), voters: 0, note }).await?;
        }
        objection.map_or(Ok(()), Err)
    }
}
