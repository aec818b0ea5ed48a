//! Finds the work in a page of records: records to purge, and crossings to re-encrypt with the key that expires with
//! them.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::audit::event::EventKind;
use model::base::ids::{GroupId, RecordId};
use model::command::retention::purge::{Candidate, Cause, PurgeRecords};
use model::keys::data_key::{Bucket, KeySet, Month};
use model::records::record::StoredRecord;
use model::records::retention::{PurgeScope, Schedule};
use raft::machine::BodyRow;
use raft::routing::{Routing, Share};

use super::{Result, RetentionWorker, paced};
use crate::records::CROSSINGS;
use crate::records::handover::{Fate, Handover};
use crate::records::survey::{Assessment, Parent, Status, Survey};
use crate::records::survey_reads::{SurveyBodies, Surveyed};
use crate::runtime::error::ApiError;

/// Records that are read at a time.
pub(super) const PAGE: usize = 768;
/// Records in one log entry: few, because a lane's write waits behind it.
pub(super) const BATCH: usize = 96;

/// The purges and re-encryptions found in a page of records, by group. Its methods decrypt records, so call them within
/// [`RetentionWorker::scan`].
pub(super) struct Findings {
    pub survey: Survey,
    scope: PurgeScope,
    next_month: Month,
    purge: BTreeMap<GroupId, Vec<(RecordId, Candidate)>>,
    rekey: BTreeMap<GroupId, Vec<(RecordId, Bucket)>>,
    /// Whether a record could not be decrypted.
    pub incomplete: bool,
}

impl Findings {
    /// Notes the work for the rows that have their own retention term, and returns their assessments in row order.
    pub async fn take_records(&mut self, rows: &[Surveyed]) -> Result<Vec<Option<Assessment>>> {
        let assessed = self.survey.assess(rows, &|_| true).await?;
        for (Surveyed { record, .. }, assessment) in rows.iter().zip(&assessed) {
            match assessment {
                Some(it) if it.status == Status::Due && self.scope.includes(it.basis.class) => {
                    self.add(record, Cause::Expired(it.basis))?;
                }
                Some(it) if it.status == Status::Unreadable => self.incomplete = true,
                Some(it) => self.expire_by(record, Month::of(it.due.start().before(1)))?,
                None => {}
            }
        }
        Ok(assessed)
    }

    /// Notes the rows that the purge of a handover deletes. The others keep their ordinary terms, and so their keys.
    pub async fn take_handed_over(&mut self, handover: &Handover, mut rows: Vec<Surveyed>) -> Result<()> {
        rows.retain(|row| handover.has(&row.record.header));
        let fates = self.survey.fates(handover, &rows, &|_| true).await?;
        for (Surveyed { record, .. }, fate) in rows.iter().zip(fates) {
            match fate {
                Fate::Due(basis) => self.add(record, Cause::Expired(basis))?,
                Fate::Kept(Status::Unreadable) => self.incomplete = true,
                Fate::Kept(_) | Fate::NotHandedOver | Fate::HasMore | Fate::Dependent => {}
            }
        }
        Ok(())
    }

    /// Notes the work for the attachments and links among the rows, and returns their parents in row order.
    pub async fn take_dependents(&mut self, rows: &[Surveyed]) -> Result<Vec<Option<Parent>>> {
        let parents = self.survey.parents(rows).await?;
        for (Surveyed { record, .. }, parent) in rows.iter().zip(&parents) {
            match parent {
                Some(Parent::Purged(parent)) => self.add(record, Cause::Orphan(*parent))?,
                Some(Parent::Kept(key)) => {
                    if let Some(bucket) = self.bucket_of(*key) {
                        self.expire_by(record, bucket.expires)?;
                    }
                }
                Some(Parent::Unreadable) => self.incomplete = true,
                None => {}
            }
        }
        Ok(parents)
    }

    /// The records to purge.
    pub fn candidates(&self) -> impl Iterator<Item = RecordId> {
        self.purge.values().flatten().map(|(id, _)| *id)
    }

    fn bucket_of(&self, key: u32) -> Option<Bucket> {
        self.survey.records.keys().ring().bucket(key)
    }

    fn add(&mut self, StoredRecord { header, .. }: &StoredRecord, cause: Cause) -> Result<()> {
        let group = self.survey.routing.holder(header.id.slot())?.id();
        let candidate = Candidate { dataset: header.dataset, version: header.version, cause };
        self.purge.entry(group).or_default().push((header.id, candidate));
        Ok(())
    }

    /// Queues a crossing or its attachment for re-encryption if its key outlives the year in which its term ends.
    fn expire_by(&mut self, record: &StoredRecord, month: Month) -> Result<()> {
        let wanted = Bucket { set: KeySet::Bci, expires: month.max(self.next_month) };
        let StoredRecord { header, sealed } = record;
        if header.dataset == CROSSINGS && self.bucket_of(sealed.key).is_none_or(|it| it > wanted.at_year_end()) {
            self.rekey.entry(self.survey.routing.holder(header.id.slot())?.id()).or_default().push((header.id, wanted));
        }
        Ok(())
    }
}

impl RetentionWorker {
    /// Creates empty findings.
    pub(super) fn findings(&self, routing: Arc<Routing>, schedule: Schedule, scope: PurgeScope) -> Findings {
        Findings {
            survey: Survey { routing, records: self.records.clone(), schedule, on: scope.on },
            scope,
            next_month: self.next_month(),
            purge: BTreeMap::new(),
            rekey: BTreeMap::new(),
            incomplete: false,
        }
    }

    /// The batches that purge what was found, each with its group.
    pub(super) fn batches(&self, purge: u64, findings: &Findings) -> Result<Vec<(GroupId, PurgeRecords)>> {
        let mut batches = Vec::new();
        for (group, candidates) in &findings.purge {
            for batch in candidates.chunks(BATCH) {
                let event = self.event(EventKind::Purge, &[("purge", purge.to_string())])?;
                let (schedule, records) = (findings.survey.schedule.clone(), batch.iter().copied().collect());
                batches.push((*group, PurgeRecords { purge, on: findings.scope.on, schedule, records, event }));
            }
        }
        Ok(batches)
    }

    /// Re-encrypts the crossings and attachments that were found under a key that lasts too long.
    pub(super) async fn rekey(&self, findings: &Findings) -> Result<()> {
        for share in Vec::from_iter(findings.survey.routing.shares()) {
            if let Some(records) = findings.rekey.get(&share.id()) {
                self.rekey_in(share, records).await?;
            }
        }
        Ok(())
    }

    /// Re-encrypts these records of one group, a page of ciphertexts at a time.
    async fn rekey_in(&self, share: &Share, mut records: &[(RecordId, Bucket)]) -> Result<()> {
        while !records.is_empty() {
            let query = SurveyBodies { records: records.iter().map(|(id, _)| (CROSSINGS, *id)).collect() };
            let (reader, mut rows) = (share.clone(), Vec::new());
            let bodies: Vec<Vec<BodyRow>> = self.scan(async move { Ok(reader.query(&query).await?) }).await?;
            let Some(rest) = records.get(bodies.len()..).filter(|_| !bodies.is_empty()) else {
                return Err(ApiError::Internal(format!("{} sent the wrong number of ciphertexts", share.id())));
            };
            for (bodies, (_, bucket)) in bodies.into_iter().zip(records) {
                rows.extend(bodies.into_iter().map(|row| (row, *bucket)));
            }
            for batch in rows.chunks(BATCH) {
                paced(self.records.keys().move_to(share.group(), batch)).await?;
            }
            records = rest;
        }
        Ok(())
    }
}
