//! The record store over this node's own replicas.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use model::access::interface::Received;
use model::ids::{RecordId, RequestId, SlotId, Token};
use model::image::StoredImage;
use model::limits::PAGE_MAX;
use model::overrides::StoredOverride;
use model::record::{Dataset, StoredRecord};
use model::records::case::Day;
use model::records::job::{JOBS_MAX, Job, JobPart, PartId};
use model::slots::SlotSet;
use model::storage::tables::{JOB_PARTS, JOBS, RECEIVED, TOMBSTONES};
use model::storage::{self, Page, Recent, Slotted};
use model::view::Timed;
use raft::groups::Groups;
use raft::machine::State;
use raft::routing::Share;

use super::store::{Found, RecordStore, Result};
use super::walk::Walk;

/// Records that a list reads at a time at least.
const LIST_CHUNK_MIN: usize = 100;

/// Reads each record from the local replica that holds its slot.
pub struct LocalStore(pub Groups);

impl LocalStore {
    fn read<T>(&self, id: RecordId, read: impl FnOnce(State<'_>) -> storage::Result<T>) -> Result<T> {
        Ok(self.0.routing()?.holder(id.slot())?.read(read)?)
    }

    /// Reads every group, and fails if a slot is in none.
    fn read_all<T>(&self, read: impl Fn(&Share, State<'_>) -> storage::Result<T>) -> Result<Vec<T>> {
        let routing = self.0.routing()?;
        routing.whole()?;
        routing.shares().map(|share| Ok(share.read(|state| read(share, state))?)).collect()
    }
}

#[tonic::async_trait]
impl RecordStore for LocalStore {
    async fn catch_up(&self, of: Option<RecordId>, within: Duration) -> Result<()> {
        match of {
            Some(id) => Ok(self.0.linearize_slot(id.slot(), within).await.map(drop)?),
            None => Ok(self.0.linearize(within).await.map(drop)?),
        }
    }

    async fn get(&self, dataset: Dataset, id: RecordId) -> Result<Option<StoredRecord>> {
        self.read(id, |state| state.record(dataset, id))
    }

    async fn version(&self, dataset: Dataset, id: RecordId, version: u64) -> Result<Option<StoredRecord>> {
        self.read(id, |state| state.version(dataset, id, version))
    }

    async fn history(&self, dataset: Dataset, id: RecordId, before: u64, limit: usize) -> Result<Page<StoredRecord>> {
        self.read(id, |state| state.history(dataset, id, before, limit))
    }

    async fn scan(&self, walk: &Walk, after: Option<RecordId>) -> Result<(Vec<StoredRecord>, Option<RecordId>)> {
        let routing = self.0.routing()?;
        routing.whole()?;
        let chunk = (walk.size + 1).clamp(LIST_CHUNK_MIN, PAGE_MAX);
        let (mut records, mut ends) = (Vec::new(), Vec::new());
        for share in routing.shares() {
            let (page, reached) = share.read(|state| walk.page(state, after, chunk))?;
            records.extend(page);
            ends.extend(reached);
        }
        let reached = ends.into_iter().min_by_key(|id| walk.place(*id));
        records.retain(|record| reached.is_none_or(|reached| walk.place(record.header.id) <= walk.place(reached)));
        records.sort_by_key(|record| walk.place(record.header.id));
        Ok((records, reached))
    }

    async fn find(&self, dataset: Dataset, token: Token) -> Result<Found> {
        let routing = self.0.routing()?;
        let ids = |share: &Share| {
            let all = share.read(|state| state.with_token(token, usize::MAX))?;
            Ok(all.into_iter().filter(|(of, _)| *of == dataset).map(|(_, id)| id).collect())
        };
        let groups = routing.shares().map(|share| (share.id(), ids(share))).collect();
        Ok(Found { groups, missing: routing.whole().err().map(Into::into) })
    }

    async fn timeline(&self, tokens: &[Token], after: Option<Timed>, limit: usize) -> Result<Vec<Timed>> {
        let mut found = BTreeMap::new();
        for share in self.0.routing()?.shares() {
            let rows = share.read(|state| {
                let mut rows = Vec::new();
                for token in tokens {
                    rows.extend(state.timed(*token, after, limit)?);
                }
                Ok(rows)
            })?;
            found.extend(rows.into_iter().map(|place| (place.order(), place)));
        }
        Ok(found.into_values().take(limit).collect())
    }

    async fn recent_crossings(&self, party: &[Vec<Token>]) -> Result<Vec<Recent>> {
        let mut all = vec![Recent::default(); party.len()];
        for share in self.0.routing()?.shares() {
            share.read(|state| {
                for (recent, tokens) in all.iter_mut().zip(party) {
                    recent.merge(state.recent_crossings(tokens, &share.slots())?);
                }
                Ok(())
            })?;
        }
        Ok(all)
    }

    async fn untallied(&self) -> Result<SlotSet> {
        Ok(self.read_all(|share, state| state.untallied(share.slots()))?.into_iter().flat_map(SlotSet::iter).collect())
    }

    async fn next_tally(&self, after: Option<Token>) -> Result<Option<(Token, StoredRecord)>> {
        Ok(self.read_all(|_, state| state.next_tally(after))?.into_iter().flatten().min_by_key(|(token, _)| *token))
    }

    async fn tally(&self, token: Token, days: Range<Day>, except: SlotSet) -> Result<Vec<u64>> {
        let groups = self.read_all(|_, state| state.tally(token, days.clone(), &except))?.into_iter();
        Ok(groups
            .reduce(|sums, counts| sums.iter().zip(counts).map(|(sum, count)| sum + count).collect())
            .unwrap_or_default())
    }

    async fn in_slot(
        &self,
        of: (Dataset, SlotId),
        after: Option<RecordId>,
        limit: usize,
    ) -> Result<Page<StoredRecord>> {
        Ok(self.0.routing()?.holder(of.1)?.read(|state| state.slot_records(of, after, limit))?)
    }

    async fn attached(&self, parent: RecordId, token: Token) -> Result<Vec<StoredRecord>> {
        let mut records: Vec<StoredRecord> = self.read(parent, |state| {
            let ids = state.with_token(token, PAGE_MAX)?.into_iter();
            ids.filter_map(|(dataset, id)| state.record(dataset, id).transpose()).collect()
        })?;
        records.sort_by_key(|record| (record.header.created.at, record.header.id));
        Ok(records)
    }

    async fn next_link(&self, id: RecordId, after: Option<RecordId>) -> Result<Option<RecordId>> {
        self.read(id, |state| state.next_link(id, after))
    }

    async fn overrides(&self, dataset: Dataset, id: RecordId) -> Result<Vec<StoredOverride>> {
        self.read(id, |state| state.overrides(dataset, id))
    }

    async fn image(&self, dataset: Dataset, id: RecordId) -> Result<Option<StoredImage>> {
        self.read(id, |state| state.image(dataset, id))
    }

    async fn received(&self, id: RecordId) -> Result<Option<Received>> {
        self.read(id, |state| RECEIVED.get(state.0, &Slotted(id)))
    }

    async fn was_purged(&self, id: RecordId) -> Result<bool> {
        Ok(self.read(id, |state| TOMBSTONES.get(state.0, &Slotted(id)))?.is_some())
    }

    async fn jobs(&self, owner: RecordId) -> Result<Vec<(RecordId, Job)>> {
        self.read(owner, |state| JOBS.under(state.0, &(Slotted(owner),)).rows(JOBS_MAX, |(_, id), job| (id, job)))
    }

    async fn job_part(&self, id: &PartId) -> Result<Option<JobPart>> {
        self.read(id.owner, |state| JOB_PARTS.get(state.0, id))
    }

    async fn remembers(&self, id: RecordId, request: RequestId) -> Result<bool> {
        Ok(self.read(id, |state| state.request(id.slot(), request))?.is_some())
    }
}
