//! Offers a node's newest lookouts and reported documents to the cluster that was restored while it was cut off.

use std::time::Duration;

use model::base::ids::{GroupId, RecordId};
use model::base::limits::COMMAND_BYTES_MAX;
use model::base::time::UnixMillis;
use model::cluster::overview::State;
use model::keys::seal::Scope;
use model::records::record::{RecordKind, StoredRecord};
use model::records::travel_document::{DocumentStatus, TravelDocument};
use raft::groups::Groups;
use raft::network::Condition;
use raft::restore::upload::Successor;
use raft::routing::Share;

use super::{Offer, Reply, VERSIONS_MAX, decode, encode};
use crate::audit::island::Island;
use crate::records::{DATASET, Records, crypto_error, own_copy};
use crate::runtime::error::Result;
use crate::services::shards::reach::is_up;

/// The condition codes of a node that has found a restored cluster: while it offers its records, and afterwards.
pub const TAKE_BACK_PENDING: &str = "take-back-pending";
pub const TAKEN_BACK: &str = "take-back-done";
/// The interval between searches for a restored cluster, and between attempts.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The records that are read at a time.
const PAGE: usize = 256;

/// The background task that offers the records. It runs on a port node, and on any other node with audit spools.
pub struct Sender {
    pub groups: Groups,
    pub records: Records,
    pub island: Option<Island>,
    pub port: String,
    /// The address from the command line.
    pub join: Option<String>,
}

/// This process's progress with one restored cluster.
#[derive(Default)]
struct Progress {
    epoch: Vec<u8>,
    /// The group that is being read, and the last record of it that was offered.
    cursor: Option<(GroupId, RecordId)>,
    taken: u64,
    left_out: u64,
    /// Versions that this node could not decrypt, or the cluster could not read.
    unreadable: u64,
    is_done: bool,
}

impl Sender {
    /// Runs until it is dropped.
    pub async fn keep(self) {
        let mut progress = Progress::default();
        loop {
            self.groups.pause(CHECK_INTERVAL).await;
            if self.groups.get(GroupId::Directory).is_ok_and(is_up) {
                progress = Progress::default();
                for code in [TAKE_BACK_PENDING, TAKEN_BACK] {
                    self.groups.router().set_condition(code, None);
                }
            } else if self.island.as_ref().is_none_or(|island| island.restored_to().is_some()) {
                // Errors are ignored here, because the directory group reports its own failures.
                let found = self.groups.find_successors(self.join.as_deref()).await.unwrap_or_default();
                self.offer_to_any(&found, &mut progress).await;
            }
        }
    }

    async fn offer_to_any(&self, found: &[Successor], progress: &mut Progress) {
        let Some(first) = found.first() else { return };
        if found.iter().all(|it| it.epoch() != progress.epoch) {
            *progress = Progress { epoch: first.epoch().to_vec(), ..Progress::default() };
            self.report(progress, "it has just begun");
        }
        for successor in found {
            if !progress.is_done && successor.epoch() == progress.epoch {
                let failure = self.offer_all(successor, progress).await.err();
                progress.is_done = failure.is_none();
                let unreadable = || format!("{} versions cannot be read; see both logs", progress.unreadable);
                self.report(progress, &failure.map_or_else(unreadable, |error| error.as_cause()));
            }
        }
    }

    /// Reports the progress to `status`, and logs it if it has changed.
    fn report(&self, progress: &Progress, obstacle: &str) {
        let Progress { taken, left_out, unreadable, is_done, .. } = *progress;
        let pending = Condition {
            severity: State::Degraded,
            text: format!("The restored cluster has not taken back this node's newest lookouts yet: {obstacle}"),
            next_step: "Keep this node and its directories".into(),
        };
        let done = Condition {
            severity: State::Warning,
            text: format!(
                "The restored cluster has seen this node's lookouts and reported documents. Since this node started, it \
                 took back {taken} versions and left out {left_out}"
            ),
            next_step: "Review them with `portcullis audit search --kind restore` at a restored node".into(),
        };
        let (code, other, condition) = if is_done && unreadable == 0 {
            (TAKEN_BACK, TAKE_BACK_PENDING, done)
        } else {
            (TAKE_BACK_PENDING, TAKEN_BACK, pending)
        };
        let router = self.groups.router();
        if router.conditions().get(code) != Some(&condition) {
            tracing::warn!(event = "island", "{}", condition.text);
        }
        router.set_condition(code, Some(condition));
        router.set_condition(other, None);
    }

    /// Resumes where the last attempt failed.
    async fn offer_all(&self, to: &Successor, progress: &mut Progress) -> Result<()> {
        let since = self.offer(to, GroupId::Directory, Vec::new()).await?.since;
        let routing = self.groups.routing()?;
        for share in Vec::from_iter(routing.shares()) {
            let mut after = match progress.cursor {
                Some((group, _)) if group > share.id() => continue,
                cursor => cursor.filter(|(group, _)| *group == share.id()).map(|(_, id)| id),
            };
            loop {
                let page = own_copy::page(share, after, PAGE)?;
                let Some(last) = page.last().map(|record| record.header.id) else { break };
                let mut versions = Vec::new();
                for record in page.into_iter().filter(|record| record.header.updated.at > since) {
                    versions.extend(self.versions_since(share, record, since)?);
                }
                self.offer_versions(to, share.id(), versions, progress).await?;
                (after, progress.cursor) = (Some(last), Some((share.id(), last)));
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }

    /// The versions of a record to offer, oldest first. A lookout's earlier versions are offered too, because it may
    /// fall back to an earlier approved version.
    fn versions_since(&self, share: &Share, newest: StoredRecord, since: UnixMillis) -> Result<Vec<StoredRecord>> {
        match newest.header.kind {
            RecordKind::Lookout => {
                let versions = own_copy::versions(share, newest.header.id, VERSIONS_MAX)?;
                Ok(versions.into_iter().rev().filter(|version| version.header.updated.at > since).collect())
            }
            RecordKind::TravelDocument | RecordKind::EnhancedDocument => {
                let document = self.records.decrypt_as::<TravelDocument>(&newest);
                let is_valid = document.is_ok_and(|it| it.status == DocumentStatus::Valid);
                Ok(Vec::from_iter((!is_valid).then_some(newest)))
            }
            _ => Ok(Vec::new()),
        }
    }

    async fn offer_versions(
        &self,
        to: &Successor,
        group: GroupId,
        versions: Vec<StoredRecord>,
        progress: &mut Progress,
    ) -> Result<()> {
        let (keys, mut batch, mut bytes, mut unreadable) = (self.records.keys(), Vec::new(), 0, 0);
        let mut batches = Vec::new();
        for StoredRecord { header, sealed } in versions {
            let scope = Scope::Record(DATASET, header.id);
            // One unreadable version must not block the others.
            let Ok(plain) = keys.open(scope, &sealed) else {
                tracing::error!(record = %header.id, version = header.version, "a record cannot be decrypted");
                unreadable += 1;
                continue;
            };
            if batch.len() == VERSIONS_MAX || bytes > COMMAND_BYTES_MAX {
                batches.push(std::mem::take(&mut batch));
                bytes = 0;
            }
            bytes += plain.len();
            let sealed = keys.seal(scope, &plain).map_err(|error| crypto_error("an offered record", &error))?;
            batch.push(StoredRecord { header, sealed });
        }
        batches.extend((!batch.is_empty()).then_some(batch));
        let mut left_out = 0;
        for batch in batches {
            let reply = self.offer(to, group, batch).await?;
            // A repeated offer leaves out the same versions again, but takes none twice.
            progress.taken += reply.taken;
            left_out += reply.left_out;
            unreadable += reply.unreadable;
        }
        (progress.left_out, progress.unreadable) = (progress.left_out + left_out, progress.unreadable + unreadable);
        Ok(())
    }

    async fn offer(&self, to: &Successor, group: GroupId, versions: Vec<StoredRecord>) -> Result<Reply> {
        let offer = Offer { epoch: self.groups.router().epoch(), port: self.port.clone(), group, versions };
        decode(&self.groups.offer_to(to, encode(&offer)?).await?)
    }
}
