//! The record store over all records groups, whether their replicas are on this node or on others.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use model::base::ids::{RecordId, RequestId, SlotId, Token};
use model::base::limits::PAGE_MAX;
use model::cluster::slots::SlotSet;
use model::records::case::Day;
use model::records::image::StoredImage;
use model::records::job::{JOBS_MAX, Job, JobPart, PartId};
use model::records::life::PendingEdit;
use model::records::record::{Dataset, RecordKind, StoredRecord};
use model::screening::overrides::StoredOverride;
use model::storage::tables::{JOB_PARTS, JOBS, PENDING_EDITS, TOMBSTONES};
use model::storage::view::Timed;
use model::storage::{Page, Slotted};
use raft::error::GroupError;
use raft::groups::Groups;
use raft::remote::Query;
use raft::routing::Share;

use super::store::{Found, RecordStore, Result, Trace, Wanted};
use super::walk::Walk;
use super::{DATASET, batches};
use crate::runtime::queries::queries;

/// The minimum number of records that a list reads at a time.
const LIST_CHUNK_MIN: usize = 100;
/// The most tally tokens in a page. Reports count crossings by these tokens.
const TALLIES_MAX: usize = 64;
/// A tally query counts no further token once it has counted this many crossings.
const TALLIED_MAX: u64 = 50_000;
/// How long a read waits for a shard. It outlasts an election.
const WAIT_MAX: Duration = Duration::from_secs(5);

queries! {
    light StoreGet { wanted: Wanted } -> Option<StoredRecord> = |state, _| batches::read(state, *wanted);
    light StoreAny { id: RecordId, version: u64 } -> Option<StoredRecord> = |state, _| {
        match Dataset::in_use().find_map(|dataset| state.record(dataset, *id).transpose()).transpose()? {
            Some(newest) if *version != 0 && *version != newest.header.version => {
                Ok(state.version(newest.header.dataset, *id, *version)?.or(Some(newest)))
            }
            newest => Ok(newest),
        }
    };
    heavy StoreHistory { dataset: Dataset, id: RecordId, before: u64, limit: usize } -> Page<StoredRecord>
        = |state, _| state.history(*dataset, *id, *before, *limit);
    heavy StoreScan { walk: Walk, after: Option<RecordId>, limit: usize } -> (Vec<StoredRecord>, Option<RecordId>)
        = |state, _| walk.page(state, *after, *limit);
    light StoreFind { dataset: Dataset, token: Token } -> Vec<RecordId> = |state, _| {
        let all = state.with_token(*token, usize::MAX)?;
        Ok(all.into_iter().filter(|(of, _)| of == dataset).map(|(_, id)| id).collect())
    };
    heavy StoreCandidates { tokens: Vec<(Token, usize)>, enough: usize } -> Vec<RecordId> = |state, _| {
        let mut sums = BTreeMap::<RecordId, usize>::new();
        for (token, weight) in tokens {
            for (_, id) in state.with_token(*token, usize::MAX)?.into_iter().filter(|(of, _)| *of == DATASET) {
                *sums.entry(id).or_default() += *weight;
            }
        }
        Ok(sums.into_iter().filter(|(_, sum)| sum >= enough).map(|(id, _)| id).collect())
    };
    light StoreTimeline { tokens: Vec<Token>, after: Option<Timed>, limit: usize } -> Vec<Timed> = |state, _| {
        let lists = tokens.iter().map(|token| state.timed(*token, *after, *limit));
        Ok(newest_first(lists.collect::<raft::storage::Result<_>>()?, *limit))
    };
    light StoreUntallied {} -> SlotSet = |state, slots| state.untallied(*slots);
    heavy StoreNextTallies { after: Option<Token> } -> Vec<(Token, StoredRecord)> = |state, _| {
        let mut page = Vec::<(Token, StoredRecord)>::new();
        while page.len() < TALLIES_MAX {
            let Some(next) = state.next_tally(page.last().map(|last| last.0).or(*after))? else { break };
            page.push(next);
        }
        Ok(page)
    };
    heavy StoreTallies { tokens: Vec<Token>, days: Range<Day>, except: SlotSet } -> Vec<Vec<u64>> = |state, _| {
        let (mut page, mut counted) = (Vec::new(), 0);
        for token in tokens {
            let counts = state.tally(*token, days.clone(), except)?;
            counted += counts.iter().sum::<u64>();
            page.push(counts);
            if counted >= TALLIED_MAX {
                break;
            }
        }
        Ok(page)
    };
    heavy StoreInSlot { of: (Dataset, SlotId), after: Option<RecordId>, limit: usize } -> Page<StoredRecord>
        = |state, _| state.slot_records(of.0, of.1, *after, *limit);
    heavy StoreAttached { token: Token } -> Vec<StoredRecord> = |state, _| {
        let ids = state.with_token(*token, PAGE_MAX)?.into_iter();
        ids.filter_map(|(dataset, id)| state.record(dataset, id).transpose()).collect()
    };
    light StoreNextLink { id: RecordId, after: Option<RecordId> } -> Option<RecordId>
        = |state, _| state.next_link(*id, *after);
    light StorePendingEdit { id: RecordId } -> Option<PendingEdit>
        = |state, _| PENDING_EDITS.get(state.0, &Slotted(*id));
    heavy StorePendingEdits { after: Option<RecordId>, limit: usize } -> Vec<RecordId>
        = |state, _| PENDING_EDITS.scan(state.0).after(after.map(Slotted)).keys(*limit, |Slotted(id)| id);
    heavy StoreImage { dataset: Dataset, id: RecordId } -> Option<StoredImage> = |state, _| state.image(*dataset, *id);
    light StoreWasPurged { id: RecordId } -> bool = |state, _| Ok(TOMBSTONES.get(state.0, &Slotted(*id))?.is_some());
    light StoreJobs { owner: RecordId } -> Vec<(RecordId, Job)>
        = |state, _| JOBS.under(state.0, &(Slotted(*owner),)).rows(JOBS_MAX, |(_, id), job| (id, job));
    heavy StoreJobPart { id: PartId } -> Option<JobPart> = |state, _| JOB_PARTS.get(state.0, id);
    light StoreRemembers { slot: SlotId, request: RequestId } -> bool
        = |state, _| Ok(state.request(*slot, *request)?.is_some());
}

fn newest_first(lists: Vec<Vec<Timed>>, limit: usize) -> Vec<Timed> {
    let all: BTreeMap<_, _> = lists.into_iter().flatten().map(|position| (position.order(), position)).collect();
    all.into_values().take(limit).collect()
}

/// How much of a request's time goes to waiting for shards. The rest is reserved, so that the caller gets an error that
/// names the missing shard instead of a timeout.
pub fn patience(groups: &Groups, left: Duration) -> Duration {
    if matches!(groups.layout(), Ok(Some(_))) { WAIT_MAX.min(left * 3 / 4) } else { left }
}

async fn candidates_in(share: &Share, query: &StoreCandidates, within: Duration) -> Result<Vec<RecordId>> {
    let late = GroupError::Unavailable { group: share.id(), reason: "it did not answer in time".into() };
    Ok(tokio::time::timeout(within, share.query(query)).await.unwrap_or(Err(late))?)
}

/// Reads each record in the group that holds its slot.
pub struct ShardedStore(pub Groups);

impl ShardedStore {
    async fn one<Q: Query>(&self, slot: SlotId, query: Q) -> Result<Q::Output> {
        let routing = self.0.routing()?;
        let share = routing.holder(slot)?;
        Ok(share.query(&query).await?)
    }

    async fn all<Q: Query>(&self, query: Q) -> Result<Vec<Q::Output>> {
        let routing = self.0.routing()?;
        Ok(routing.query_all(&query).await?)
    }
}

#[tonic::async_trait]
impl RecordStore for ShardedStore {
    async fn catch_up(&self, of: Option<RecordId>, within: Duration) -> Result<()> {
        let within = patience(&self.0, within);
        match of {
            Some(id) => Ok(self.0.linearize_slot(id.slot(), within).await.map(drop)?),
            None => Ok(self.0.linearize(within).await.map(drop)?),
        }
    }

    async fn get(&self, dataset: Dataset, id: RecordId) -> Result<Option<StoredRecord>> {
        self.one(id.slot(), StoreGet { wanted: (dataset, id, None) }).await
    }

    async fn version(&self, dataset: Dataset, id: RecordId, version: u64) -> Result<Option<StoredRecord>> {
        self.one(id.slot(), StoreGet { wanted: (dataset, id, Some(version)) }).await
    }

    async fn any(&self, id: RecordId, version: u64) -> Result<Option<StoredRecord>> {
        self.one(id.slot(), StoreAny { id, version }).await
    }

    async fn get_many(&self, wanted: &[Wanted]) -> Result<Vec<Option<StoredRecord>>> {
        let routing = self.0.routing()?;
        batches::records(&routing, wanted).await
    }

    fn watched(&self, id: RecordId, version: Option<u64>) -> Result<Option<StoredRecord>> {
        Ok(self.0.routing()?.holder(id.slot())?.read_watch(|state| batches::read(state, (DATASET, id, version)))?)
    }

    async fn history(&self, dataset: Dataset, id: RecordId, before: u64, limit: usize) -> Result<Page<StoredRecord>> {
        self.one(id.slot(), StoreHistory { dataset, id, before, limit }).await
    }

    async fn scan(&self, walk: &Walk, after: Option<RecordId>) -> Result<(Vec<StoredRecord>, Option<RecordId>)> {
        let limit = (walk.size + 1).clamp(LIST_CHUNK_MIN, PAGE_MAX);
        // Mirrors have the lookouts, but not their index by source (`SOURCE_MARKS`), so a list by source must ask the
        // replicas.
        let pages = if walk.kind == RecordKind::Lookout && walk.source.is_none() {
            let (routing, mut pages) = (self.0.routing()?, Vec::new());
            routing.whole()?;
            for share in routing.shares() {
                pages.push(share.read_watch(|state| walk.page(state, after, limit))?);
            }
            pages
        } else {
            self.all(StoreScan { walk: walk.clone(), after, limit }).await?
        };
        let reached = pages.iter().filter_map(|(_, reached)| *reached).min_by_key(|id| walk.place(*id));
        let mut records: Vec<StoredRecord> = pages.into_iter().flat_map(|(page, _)| page).collect();
        records.retain(|record| reached.is_none_or(|reached| walk.place(record.header.id) <= walk.place(reached)));
        records.sort_by_key(|record| walk.place(record.header.id));
        Ok((records, reached))
    }

    async fn find(&self, dataset: Dataset, token: Token) -> Result<Found> {
        let (routing, query) = (self.0.routing()?, StoreFind { dataset, token });
        let calls = Vec::from_iter(routing.shares().map(|share| share.query(&query)));
        let answers = join_all(calls).await;
        let groups = routing.shares().zip(answers).map(|(share, ids)| (share.id(), ids.map_err(Into::into))).collect();
        Ok(Found { groups, missing: routing.whole().err().map(Into::into) })
    }

    async fn candidates(&self, tokens: Vec<(Token, usize)>, enough: usize, within: Duration) -> Result<Found> {
        let (routing, query) = (self.0.routing()?, StoreCandidates { tokens, enough });
        let calls = Vec::from_iter(routing.shares().map(|share| candidates_in(share, &query, within)));
        let answers = join_all(calls).await;
        let groups = routing.shares().map(Share::id).zip(answers).collect();
        Ok(Found { groups, missing: routing.whole().err().map(Into::into) })
    }

    async fn timeline(&self, tokens: &[Token], after: Option<Timed>, limit: usize) -> Result<Vec<Timed>> {
        Ok(newest_first(self.all(StoreTimeline { tokens: tokens.to_vec(), after, limit }).await?, limit))
    }

    async fn timeline_in(
        &self,
        slots: SlotSet,
        tokens: &[Token],
        after: Option<Timed>,
        limit: usize,
    ) -> Result<Vec<Timed>> {
        let (routing, query) = (self.0.routing()?, StoreTimeline { tokens: tokens.to_vec(), after, limit });
        let mut shares = BTreeMap::new();
        for slot in slots.iter() {
            let share = routing.holder(slot)?;
            shares.insert(share.id(), share);
        }
        let calls = Vec::from_iter(shares.into_values().map(|share| share.query(&query)));
        Ok(newest_first(try_join_all(calls).await?, limit))
    }

    async fn untallied(&self) -> Result<SlotSet> {
        Ok(self.all(StoreUntallied {}).await?.into_iter().flat_map(SlotSet::iter).collect())
    }

    async fn next_tallies(&self, after: Option<Token>) -> Result<Vec<(Token, StoredRecord)>> {
        let groups = self.all(StoreNextTallies { after }).await?;
        Ok(BTreeMap::from_iter(groups.into_iter().flatten()).into_iter().take(TALLIES_MAX).collect())
    }

    async fn tallies(&self, tokens: Vec<Token>, days: Range<Day>, except: SlotSet) -> Result<Vec<Vec<u64>>> {
        let mut groups = self.all(StoreTallies { tokens, days, except }).await?;
        let mut sums = groups.pop().unwrap_or_default();
        for counts in groups {
            sums.truncate(counts.len());
            sums.iter_mut().flatten().zip(counts.into_iter().flatten()).for_each(|(sum, count)| *sum += count);
        }
        Ok(sums)
    }

    async fn in_slot(
        &self,
        of: (Dataset, SlotId),
        after: Option<RecordId>,
        limit: usize,
    ) -> Result<Page<StoredRecord>> {
        self.one(of.1, StoreInSlot { of, after, limit }).await
    }

    async fn attached(&self, parent: RecordId, token: Token) -> Result<Vec<StoredRecord>> {
        let mut records = self.one(parent.slot(), StoreAttached { token }).await?;
        records.sort_by_key(|record| (record.header.created.at, record.header.id));
        Ok(records)
    }

    async fn next_link(&self, id: RecordId, after: Option<RecordId>) -> Result<Option<RecordId>> {
        self.one(id.slot(), StoreNextLink { id, after }).await
    }

    async fn overrides(&self, dataset: Dataset, id: RecordId) -> Result<Vec<StoredOverride>> {
        Ok(self.0.routing()?.holder(id.slot())?.read(|state| state.overrides(dataset, id))?)
    }

    async fn pending_edit(&self, id: RecordId) -> Result<Option<PendingEdit>> {
        self.one(id.slot(), StorePendingEdit { id }).await
    }

    async fn pending_edits(&self, after: Option<RecordId>, limit: usize) -> Result<Vec<RecordId>> {
        let mut ids = self.all(StorePendingEdits { after, limit }).await?.concat();
        ids.sort_unstable_by_key(|id| (id.slot(), *id));
        ids.truncate(limit);
        Ok(ids)
    }

    async fn image(&self, dataset: Dataset, id: RecordId) -> Result<Option<StoredImage>> {
        self.one(id.slot(), StoreImage { dataset, id }).await
    }

    async fn traces(&self, wanted: &[Wanted]) -> Result<Vec<Trace>> {
        let routing = self.0.routing()?;
        batches::traces(&routing, wanted).await
    }

    async fn was_purged(&self, id: RecordId) -> Result<bool> {
        self.one(id.slot(), StoreWasPurged { id }).await
    }

    async fn jobs(&self, owner: RecordId) -> Result<Vec<(RecordId, Job)>> {
        self.one(owner.slot(), StoreJobs { owner }).await
    }

    async fn job_part(&self, id: &PartId) -> Result<Option<JobPart>> {
        self.one(id.owner.slot(), StoreJobPart { id: id.clone() }).await
    }

    async fn remembers(&self, id: RecordId, request: RequestId) -> Result<bool> {
        self.one(id.slot(), StoreRemembers { slot: id.slot(), request }).await
    }
}
