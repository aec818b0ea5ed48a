//! The records that one request has decrypted to group them by person. Only records that the caller may see are added,
//! so a hidden record can neither link two visible ones nor count towards a limit.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use model::access::admit::Hidden;
use model::base::ids::RecordId;
use model::records::lookout::Lookout;
use model::records::record::StoredRecord;
use model::screening::overrides::approval::Opened;
use model::screening::screen::Query;
use node_core::gate::Admitted;
use node_core::records::DATASET;
use node_core::records::store::Wanted;
use node_core::runtime::error::{ApiError, Result};
use node_core::services::cases::walk::CaseWalk;

use super::PersonService;
use super::corrections::Correction;
use super::grouping::{Claim, Grouping, Statement};
use super::identity::{Identity, Key};
use super::seen::{Body, Readers, Seen};

/// Reads that are under way at a time.
const AT_ONCE: usize = 32;
/// Records in one batched read.
const BATCH: usize = 256;
/// How far a chain of corrections and verdicts is followed.
const STEPS_MAX: usize = 8;
/// Once the pool has this many records, no further correction or verdict is followed.
const RECORDS_MAX: usize = 5_000;
pub const TOO_MANY: &str = "some related records: there are too many to follow";

pub type OpenRecords = BTreeMap<RecordId, Seen>;

pub struct Pool<'a> {
    pub service: &'a PersonService,
    pub readers: Readers<'a>,
    pub records: OpenRecords,
    /// By the id of their link. Both ends of each are in `records`.
    pub corrections: BTreeMap<RecordId, Correction>,
    /// The identifiers that have been looked up.
    pub searched: BTreeSet<Key>,
    /// Descriptions of what the result may lack, such as [`TOO_MANY`].
    pub gaps: BTreeSet<&'static str>,
    /// The records whose corrections have been read.
    followed: BTreeSet<RecordId>,
}

/// Whether an override clears a person, as it would at a lane.
fn clears(cleared: &Opened, lookout: &Lookout, person: &Identity, admitted: &Admitted) -> bool {
    let query = Query {
        name: person.names.first().cloned(),
        birth_date: person.birth_dates.first().copied(),
        nationality: person.nationalities.first().cloned(),
        document: person.documents.first().map(|it| it.number.clone()),
        ..Query::default()
    };
    cleared.applies(lookout, &query, admitted.at)
}

impl<'a> Pool<'a> {
    pub fn new(service: &'a PersonService, admitted: &'a Admitted) -> Self {
        Self {
            service,
            readers: Readers::new(&service.gate, admitted),
            records: BTreeMap::new(),
            corrections: BTreeMap::new(),
            searched: BTreeSet::new(),
            gaps: BTreeSet::new(),
            followed: BTreeSet::new(),
        }
    }

    pub fn get(&self, id: RecordId) -> Result<&Seen> {
        self.records.get(&id).ok_or_else(|| ApiError::Internal("a grouped record was not read".into()))
    }

    /// Yields to lanes, and ends the request at its deadline.
    async fn pause(&self) -> Result<()> {
        tokio::task::yield_now().await;
        self.readers.admitted.left().map(drop)
    }

    /// The current records among these that the caller may see.
    async fn decrypt_all(&self, mut records: Vec<StoredRecord>) -> Result<OpenRecords> {
        let mut decrypted = BTreeMap::new();
        while !records.is_empty() {
            self.pause().await?;
            let chunk = records.split_off(records.len().saturating_sub(AT_ONCE));
            let opening = Vec::from_iter(chunk.into_iter().map(|it| self.service.open(&self.readers, it)));
            for seen in try_join_all(opening).await?.into_iter().flatten() {
                if seen.is_current() {
                    decrypted.insert(seen.header().id, seen);
                }
            }
        }
        Ok(decrypted)
    }

    /// Adds those of these records that pass a test, up to a limit. Returns whether more would have passed.
    pub async fn add(
        &mut self,
        mut wanted: Vec<Wanted>,
        mut limit: usize,
        is_wanted: &(dyn Fn(&Seen) -> bool + Sync),
    ) -> Result<bool> {
        wanted.retain(|(_, id, _)| !self.records.contains_key(id));
        for chunk in wanted.chunks(BATCH) {
            let stored = Vec::from_iter(self.service.store.get_many(chunk).await?.into_iter().flatten());
            let mut decrypted = self.decrypt_all(stored).await?;
            decrypted.retain(|_, seen| is_wanted(seen));
            if decrypted.len() > limit {
                self.records.extend(decrypted.into_iter().take(limit));
                return Ok(true);
            }
            limit -= decrypted.len();
            self.records.extend(decrypted);
        }
        Ok(false)
    }

    /// Adds the newest records of a walk that pass a test. Returns their ids, and whether older ones would have passed.
    pub async fn add_newest(
        &mut self,
        mut walk: CaseWalk<'a>,
        limit: usize,
        is_wanted: &(dyn Fn(&Seen) -> bool + Sync),
    ) -> Result<(Vec<RecordId>, bool)> {
        let mut added = Vec::new();
        loop {
            let (mut ids, mut unread) = (Vec::new(), Vec::new());
            while ids.len() < AT_ONCE {
                let Some(row) = walk.next_row().await? else { break };
                ids.push(row.id);
                if !self.records.contains_key(&row.id) {
                    let record = walk.record(row).await?;
                    unread.extend(record);
                }
            }
            let (is_last, mut decrypted) = (ids.len() < AT_ONCE, self.decrypt_all(unread).await?);
            for id in ids {
                if !self.records.get(&id).or(decrypted.get(&id)).is_some_and(is_wanted) {
                    continue;
                }
                if added.len() == limit {
                    return Ok((added, true));
                }
                added.push(id);
                self.records.extend(decrypted.remove_entry(&id));
            }
            if is_last {
                return Ok((added, false));
            }
        }
    }

    /// Reads the corrections of new records, and adds the records that corrections and confirmed matches name.
    async fn follow(&mut self) -> Result<()> {
        for step in 0.. {
            let new = Vec::from_iter(self.records.keys().copied().filter(|id| !self.followed.contains(id)));
            if new.is_empty() {
                break;
            }
            self.followed.extend(new.iter().copied());
            let (mut corrections, mut named) = (Vec::<Correction>::new(), BTreeSet::<RecordId>::new());
            for ids in new.chunks(AT_ONCE) {
                self.pause().await?;
                let reads = Vec::from_iter(ids.iter().map(|id| self.service.corrections_of(&self.readers, *id)));
                let found = try_join_all(reads).await?;
                corrections.extend(found.into_iter().flatten());
            }
            for id in new {
                let joining = self.get(id)?.statements().into_iter().filter(|it| it.claim != Claim::FalseMatch);
                named.extend(joining.map(|it| it.to));
            }
            named.extend(corrections.iter().flat_map(|it| [it.statement.from, it.statement.to]));
            named.retain(|id| !self.records.contains_key(id));
            let decrypted = self.decrypt_by_id(Vec::from_iter(named)).await?;
            if step < STEPS_MAX && self.records.len() < RECORDS_MAX {
                self.records.extend(decrypted);
            } else if !decrypted.is_empty() {
                self.gaps.insert(TOO_MANY);
            }
            corrections
                .retain(|it| [it.statement.from, it.statement.to].iter().all(|id| self.records.contains_key(id)));
            self.corrections.extend(corrections.into_iter().map(|it| (it.header.id, it)));
        }
        Ok(())
    }

    /// Reads and decrypts records whose datasets are not known.
    async fn decrypt_by_id(&self, ids: Vec<RecordId>) -> Result<OpenRecords> {
        let mut stored = Vec::new();
        for chunk in ids.chunks(AT_ONCE) {
            let reads = Vec::from_iter(chunk.iter().map(|id| self.service.store.any(*id, 0)));
            let found = try_join_all(reads).await?;
            stored.extend(found.into_iter().flatten());
        }
        self.decrypt_all(stored).await
    }

    /// A false match for each record that an override of one of the lookouts clears.
    async fn overridden(&self) -> Result<Vec<Statement>> {
        let Some(reader) = &self.readers.overrides else { return Ok(Vec::new()) };
        let mut statements = Vec::new();
        for (&to, seen) in &self.records {
            let Body::Lookout(lookout) = &seen.body else { continue };
            if reader.visibility.admit(Hidden::new(seen.stored.get().clone())).is_err() {
                continue;
            }
            let mut overrides = self.service.store.overrides(DATASET, to).await?;
            overrides.retain(|it| it.header.in_force(reader.at));
            for stored in overrides {
                self.pause().await?;
                let cleared = self.service.records.decrypt_override(&stored)?;
                for (&from, other) in &self.records {
                    if matches!(&other.people[..], [person] if clears(&cleared, lookout, person, reader)) {
                        statements.push(Statement { claim: Claim::FalseMatch, from, to });
                    }
                }
            }
        }
        Ok(statements)
    }

    /// Groups all records, with the corrections and verdicts about them.
    pub async fn group(&mut self) -> Result<Grouping> {
        self.follow().await?;
        let mut statements = BTreeSet::from_iter(self.overridden().await?);
        statements.extend(self.corrections.values().map(|it| it.statement));
        statements.extend(self.records.values().flat_map(Seen::statements));
        let mentions = Vec::from_iter(self.records.values().flat_map(Seen::mentions));
        let grouping = self.service.work.run(move || Grouping::of(mentions, &statements)).await;
        grouping.ok_or_else(|| ApiError::Internal("grouping panicked".into()))
    }
}
