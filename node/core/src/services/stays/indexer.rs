//! Finds the I-94s that an earlier release stored without the search token for other spellings of the name, and adds it
//! (decision 148). Each group's leader scans each of its slots once.

use std::collections::BTreeMap;
use std::time::Duration;

use model::base::ids::{GroupId, RecordId};
use model::cluster::feature::Feature;
use model::cluster::slots::SlotSet;
use model::command::Outcome;
use model::command::index_stays::{IndexStays, MissingToken};
use model::command::later::Later;
use model::records::case::{Case, CaseKey, Person};
use model::records::record::{Dataset, RecordKind, RecordState, StoredRecord};
use model::storage::tables::STAY_INDEX;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use raft::routing::Share;
use tokio::time::{Instant, sleep};

use crate::records::Records;
use crate::records::stay_scan::read_page;
use crate::runtime::env::Work;
use crate::runtime::error::{ApiError, Result};
use crate::services::pointers::Pointers;

const DEADLINE: Duration = Duration::from_secs(3);
const IDLE: Duration = Duration::from_secs(2);
const RETRY_AFTER: Duration = Duration::from_secs(600);
const REST_MIN: Duration = Duration::from_millis(5);

/// How far this node has scanned a group. Losing it only repeats work.
#[derive(Clone, Copy, Default)]
struct Progress {
    scanned: SlotSet,
    /// The slots with an I-94 that could not be decrypted. They are not stored as complete.
    unreadable: SlotSet,
    /// When those slots are scanned again.
    retry_at: Option<Instant>,
    /// The last record that was read in a slot whose scan has not ended.
    after: Option<RecordId>,
}

/// None if the record has the token or needs none.
fn missing_token(records: &Records, record: &StoredRecord) -> Result<Option<MissingToken>> {
    let header = &record.header;
    if (header.kind, header.state) != (RecordKind::I94, RecordState::Active) {
        return Ok(None);
    }
    let way = records.decrypt_as::<Case>(record)?.people.first().and_then(Person::family_way);
    let token = way.map(|way| records.case_token(&CaseKey::traveller(&way))).filter(|it| !header.tokens.contains(it));
    Ok(token.map(|token| MissingToken { id: header.id, version: header.version, token }))
}

/// The background task.
pub struct StayIndexer {
    pub groups: Groups,
    pub records: Records,
    pub pointers: Pointers,
    pub work: Work,
}

impl StayIndexer {
    /// Never returns. While work is left, it runs at most half of the time.
    pub async fn keep(self) {
        let mut all = BTreeMap::<GroupId, Progress>::new();
        loop {
            let (begun, mut has_work) = (Instant::now(), false);
            let shares = self.groups.routing().map(|routing| Vec::from_iter(routing.shares().cloned()));
            for share in shares.unwrap_or_default() {
                let group = share.group();
                if !group.leads() || !group.machine().level().has(Feature::PapersByHolder) {
                    // Before this node leads again, the group may be recovered from a backup that lacks the tokens.
                    all.remove(&share.id());
                    continue;
                }
                match Box::pin(self.step(&share, all.entry(share.id()).or_default())).await {
                    Ok(has_read) => has_work |= has_read,
                    Err(error) => tracing::info!(group = %share.id(), %error, "indexing old I-94s will be retried"),
                }
            }
            match has_work {
                true => sleep(begun.elapsed().clamp(REST_MIN, IDLE)).await,
                false => self.groups.pause(IDLE).await,
            }
        }
    }

    /// Handles one page. Returns whether it had any record.
    async fn step(&self, share: &Share, progress: &mut Progress) -> Result<bool> {
        let Progress { scanned, unreadable, after, .. } = *progress;
        if share.slots().iter().all(|slot| scanned.contains(slot)) {
            if !unreadable.is_empty()
                && *progress.retry_at.get_or_insert(Instant::now() + RETRY_AFTER) <= Instant::now()
            {
                *progress = Progress::default();
            }
            return Ok(false);
        }
        // This replica has reached the feature level, so it has every write of an earlier release.
        let (reader, records) = (share.clone(), self.records.clone());
        let read = self.work.run(move || -> Result<_> {
            let (complete, page) = reader.read(|state| {
                let complete = STAY_INDEX.get(state.0, &())?.unwrap_or_default().complete;
                let left = reader.slots().iter().filter(|slot| !complete.contains(*slot) && !scanned.contains(*slot));
                Ok((complete, read_page(state, left.collect(), after)?))
            })?;
            let tokens = Vec::from_iter(page.records.iter().map(|record| missing_token(&records, record)));
            Ok((complete, tokens, page))
        });
        let panicked = || ApiError::Internal("the scan of I-94s panicked".into());
        let (complete, tokens, page) = read.await.ok_or_else(panicked)??;
        let ids = Vec::from_iter(page.records.iter().map(|record| record.header.id));
        let (mut missing, mut unreadable) = (Vec::new(), Vec::from_iter(unreadable.iter()));
        for (id, token) in ids.iter().zip(tokens) {
            match token {
                Ok(token) => missing.extend(token),
                Err(error) => {
                    tracing::warn!(%id, %error, "an I-94 cannot be read, so it is not indexed");
                    unreadable.push(id.slot());
                }
            }
        }
        if !missing.is_empty() {
            let count = missing.len();
            self.propose(share, IndexStays { missing, completes: SlotSet::default() }).await?;
            tracing::debug!(group = %share.id(), count, "old I-94s were indexed");
            // Read the page again. The command skips an I-94 that has changed since the scan, and a version that only
            // places or releases a hold keeps the old tokens.
            return Ok(true);
        }
        // A slot counts as complete only after its pointers are stored. Empty slots are not worth a log entry.
        if !ids.is_empty() {
            self.pointers.store_again(share, Dataset::Niis, &ids).await?;
            let completes: SlotSet = page.completes.iter().filter(|slot| !unreadable.contains(slot)).collect();
            if !completes.is_empty() {
                self.propose(share, IndexStays { missing: Vec::new(), completes }).await?;
            }
        }
        let scanned = scanned.iter().chain(complete.iter()).chain(page.completes.iter()).collect();
        *progress =
            Progress { scanned, unreadable: unreadable.into_iter().collect(), after: page.after, retry_at: None };
        Ok(!ids.is_empty())
    }

    async fn propose(&self, share: &Share, command: IndexStays) -> Result<()> {
        let envelope = of_the_cluster(Later::IndexStays(Box::new(command)).into());
        match Box::pin(share.group().propose(&envelope, DEADLINE)).await? {
            Outcome::Refused(refusal) => Err(refusal.into()),
            _ => Ok(()),
        }
    }
}
