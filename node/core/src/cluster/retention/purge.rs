//! A purge: one pass for records that are due, a second for their attachments and links, then accounts and the
//! certificate. Crossings that stay are moved to the key that expires with them.

use std::collections::{BTreeMap, BTreeSet};

use model::audit::event::EventKind;
use model::base::ids::{GroupId, RecordId};
use model::command::Command;
use model::command::retention::account::{PurgeAccounts, expired};
use model::command::retention::order::Finished;
use model::command::retention::purge::{Candidate, Cause, PurgeRecords};
use model::keys::data_key::{Bucket, KeySet, Month};
use model::records::record::{Dataset, StoredRecord};
use model::records::retention::{Class, Fence, Purge, PurgeScope};
use model::storage::tables::PROFILES;
use raft::machine::BodyRow;
use raft::routing::Share;

use super::{DEADLINE, RETRY, Result, RetentionWorker, manifests, paced, propose};
use crate::records::CROSSINGS;
use crate::records::survey::{Assessment, Cursor, Parent, START, Status, Survey};
use crate::records::survey_reads::SurveyBodies;
use crate::runtime::error::ApiError;

/// Records that are scanned at a time.
const PAGE: usize = 768;
/// Records in one log entry: few, because a lane's write waits behind it.
const BATCH: usize = 96;
/// Accounts that are scanned and purged at a time.
const ACCOUNTS: usize = 32;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Pass {
    Records(Cursor),
    Dependents(Cursor),
    #[default]
    Done,
}

/// How far this node has taken a purge.
#[derive(Default)]
pub(super) struct Progress {
    number: u64,
    pass: Pass,
    incomplete: bool,
}

/// One page of a pass, and the work that it found for each group.
struct Page {
    survey: Survey,
    scope: PurgeScope,
    next_month: Month,
    purge: BTreeMap<GroupId, Vec<(RecordId, Candidate)>>,
    rekey: BTreeMap<GroupId, Vec<(RecordId, Bucket)>>,
    incomplete: bool,
}

impl Page {
    /// Returns where the purge continues.
    async fn scan(&mut self, pass: Pass) -> Result<Pass> {
        let (Pass::Records(from) | Pass::Dependents(from)) = pass else { return Ok(pass) };
        let (rows, next) = self.survey.page(from, PAGE).await?;
        if matches!(pass, Pass::Records(_)) {
            let assessed = self.survey.assess(&rows, &|_| true).await?;
            rows.iter().zip(assessed).try_for_each(|(row, it)| self.take_record(&row.record, it))?;
            return Ok(next.map_or(Pass::Dependents(START), Pass::Records));
        }
        let parents = self.survey.parents(&rows).await?;
        rows.iter().zip(parents).try_for_each(|(row, it)| self.take_dependent(&row.record, it))?;
        Ok(next.map_or(Pass::Done, Pass::Dependents))
    }

    fn take_record(&mut self, record: &StoredRecord, assessment: Option<Assessment>) -> Result<()> {
        match assessment {
            Some(it) if it.status == Status::Due && self.scope.includes(it.basis.class) => {
                self.add(record, Cause::Expired(it.basis))
            }
            Some(it) if it.status == Status::Unreadable => {
                self.incomplete = true;
                Ok(())
            }
            Some(it) => self.expire_by(record, Month::of(it.due.start().before(1))),
            None => Ok(()),
        }
    }

    fn take_dependent(&mut self, record: &StoredRecord, parent: Option<Parent>) -> Result<()> {
        match parent {
            Some(Parent::Purged(parent)) => self.add(record, Cause::Orphan(parent)),
            Some(Parent::Kept(key)) => self.bucket_of(key).map_or(Ok(()), |it| self.expire_by(record, it.expires)),
            Some(Parent::Unreadable) => {
                self.incomplete = true;
                Ok(())
            }
            None => Ok(()),
        }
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

    /// Re-encrypts a crossing or its attachment if its key outlives the year in which its term ends.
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
    /// Takes a purge one page further.
    pub(super) async fn purge(&self, purge: Purge, progress: &mut Progress) -> Result<()> {
        let number = purge.number;
        // Manifests have no attachments or links, so the daily purge reads nothing else.
        let only_manifests = purge.scope.classes == [Class::Manifest].into();
        if progress.number != number {
            let pass = Pass::Records(if only_manifests { manifests::FIRST } else { START });
            *progress = Progress { number, pass, incomplete: false };
        }
        if only_manifests && (purge.stopped || !matches!(progress.pass, Pass::Records((Dataset::Apis, _)))) {
            progress.pass = Pass::Done;
        }
        let pass = match progress.pass {
            Pass::Done => {
                // Until a split ends, either half may have an old copy of a purged record. A later split copies none.
                self.directory.linearize(DEADLINE).await?;
                if self.directory.read(|state| state.open_split())?.is_some() {
                    tokio::time::sleep(RETRY).await;
                    return Ok(());
                }
                self.purge_accounts(&purge).await?;
                return self.certify(&purge, progress.incomplete).await;
            }
            // Even a stopped purge leaves no orphans.
            Pass::Records(_) if purge.stopped => Pass::Dependents(START),
            pass => pass,
        };
        let schedule = self.directory.read(|state| state.schedule())?;
        let routing = self.groups.linearize(DEADLINE).await?;
        let mut page = Page {
            survey: Survey { routing, records: self.records.clone(), schedule, on: purge.scope.on },
            scope: purge.scope,
            next_month: self.next_month(),
            purge: BTreeMap::new(),
            rekey: BTreeMap::new(),
            incomplete: false,
        };
        let (next, page): (Pass, Page) = self.scan(async move { Ok((page.scan(pass).await?, page)) }).await?;
        for (group, candidates) in &page.purge {
            for batch in candidates.chunks(BATCH) {
                let event = self.event(EventKind::Purge, &[("purge", number.to_string())])?;
                let (schedule, records) = (page.survey.schedule.clone(), batch.iter().copied().collect());
                let command =
                    Command::PurgeRecords(PurgeRecords { purge: number, on: page.scope.on, schedule, records, event });
                paced(propose(self.groups.get(*group)?, command)).await?;
            }
        }
        for share in Vec::from_iter(page.survey.routing.shares()) {
            if let Some(records) = page.rekey.get(&share.id()) {
                self.rekey(share, records).await?;
            }
        }
        (progress.pass, progress.incomplete) = (next, progress.incomplete || page.incomplete);
        Ok(())
    }

    /// Re-encrypts crossings and their attachments, a page of ciphertexts at a time.
    async fn rekey(&self, share: &Share, mut records: &[(RecordId, Bucket)]) -> Result<()> {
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

    async fn purge_accounts(&self, purge: &Purge) -> Result<()> {
        let (mut after, mut more) = (None, purge.scope.includes(Class::Account));
        while more {
            let mut users = BTreeSet::new();
            self.directory.read(|state| {
                let (schedule, page) = (state.schedule()?, PROFILES.scan(state.0).after(after.take()).page(ACCOUNTS)?);
                for account in &page.rows {
                    users.extend(expired(state.0, account, &schedule, purge.scope.on)?.map(|_| account.user.clone()));
                }
                (after, more) = (page.rows.last().map(|last| last.user.clone()), page.cut);
                Ok(())
            })?;
            if !users.is_empty() {
                let event = self.event(EventKind::Purge, &[("purge", purge.number.to_string())])?;
                let command = Command::PurgeAccounts(PurgeAccounts { purge: purge.number, users, event });
                paced(propose(&self.directory, command)).await?;
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    async fn certify(&self, purge: &Purge, incomplete: bool) -> Result<()> {
        self.fence(&Fence { purge: purge.number, ..Fence::default() }).await?;
        let terms = [
            ("purge", purge.number.to_string()),
            ("order", purge.request.to_string()),
            ("on", purge.scope.on.to_string()),
            ("schedule_version", purge.schedule.to_string()),
        ];
        self.finish(Finished::Purge((purge.number, incomplete)), self.event(EventKind::PurgeCertificate, &terms)?).await
    }
}
