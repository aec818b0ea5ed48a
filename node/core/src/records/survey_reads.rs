//! The reads of a [`Survey`], which finds the records that are due for a purge. Each read asks a group about many
//! records at once, and fails if a group that it needs is missing.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::try_join_all;
use model::base::codec;
use model::base::ids::{GroupId, RecordId, SlotId, Token};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{PAGE_BYTES_MAX, PAGE_MAX};
use model::cluster::slots::SlotSet;
use model::command::reseal::Body;
use model::records::record::{Dataset, RecordHeader, StoredRecord};
use model::records::retention::Holds;
use model::storage::expiry::{Filed, Reach};
use model::storage::tables::{EXPIRY, LEGAL_HOLDS, LINKED, RECORDS, VERSIONS};
use model::storage::{self, BodyRow, Page, Slotted};
use raft::machine::State;
use raft::remote::Query;
use raft::routing::Share;
use serde::{Deserialize, Serialize};

use super::store::Result;
use super::survey::{Cursor, Survey};
use crate::runtime::error::ApiError;
use crate::runtime::queries::queries;

/// Keys in one query.
pub const BATCH: usize = 256;

/// A record, and whether a hold keeps it.
#[derive(Serialize, Deserialize)]
pub struct Surveyed {
    pub record: StoredRecord,
    pub is_held: bool,
}

impl Surveyed {
    fn of(state: &State<'_>, record: StoredRecord) -> storage::Result<Self> {
        Ok(Self { is_held: state.is_held(&record.header)? && !planted(KnownBug::PurgeIgnoresHold), record })
    }

    /// The cursor that continues after this record.
    pub fn cursor(&self) -> Cursor {
        (self.record.header.dataset, self.record.header.id)
    }

    fn key(&self) -> Vec<u8> {
        RECORDS.key(&(self.record.header.dataset, Slotted(self.record.header.id)))
    }
}

/// Rows of the expiry index, with their records.
pub type FiledPage = Page<(Filed, Option<Surveyed>)>;

queries! {
    /// Whether the expiry index covers all of the group's slots. This query and `SurveyFiled` require feature level 13.
    light SurveyIsIndexed {} -> bool = |state, slots| Ok(state.unindexed(*slots)?.is_empty());
    heavy SurveyFiled { among: SlotSet, reach: Reach, after: Option<Filed>, limit: usize } -> FiledPage = |state, slots| {
        let slots = slots.iter().filter(|slot| among.contains(*slot)).collect();
        let Page { rows, cut } = state.filed(slots, reach, *after, *limit)?;
        let records = fill(&rows, |row| {
            state.record(row.dataset, row.id)?.map(|record| Surveyed::of(&state, record)).transpose()
        })?;
        Ok(Page { cut: cut || records.len() < rows.len(), rows: rows.into_iter().zip(records).collect() })
    };
    heavy SurveyPage { after: Cursor, limit: usize } -> Page<Surveyed> = |state, _| {
        let Page { rows, cut } = RECORDS.scan(state.0).after(Some((after.0, Slotted(after.1)))).page(*limit)?;
        let rows = rows.into_iter().map(|record| Surveyed::of(&state, record)).collect::<storage::Result<_>>()?;
        Ok(Page { rows, cut })
    };
    heavy SurveyRecords { ids: Vec<RecordId> } -> Vec<Option<Surveyed>> = |state, _| fill(ids, |id| {
        let record = Dataset::in_use().find_map(|dataset| state.record(dataset, *id).transpose());
        record.map(|record| Surveyed::of(&state, record?)).transpose()
    });
    heavy SurveyLinks { ids: Vec<RecordId> } -> Vec<Vec<RecordId>> = |state, _|
        fill(ids, |id| LINKED.under(state.0, &(Slotted(*id),)).keys(PAGE_MAX, |key| key.1));
    /// Requires feature level 15.
    heavy SurveyAttachments { keys: Vec<(RecordId, Token)> } -> Vec<Vec<RecordId>> = |state, _|
        fill(keys, |(_, token)| Ok(Vec::from_iter(state.with_token(*token, usize::MAX)?.into_iter().map(|it| it.1))));
    heavy SurveyCases { tokens: Vec<Token> } -> Vec<Vec<RecordId>> = |state, _|
        fill(tokens, |token| Ok(Vec::from_iter(state.timed(*token, None, PAGE_MAX)?.iter().map(|case| case.id))));
    heavy SurveyOrphans { pairs: Vec<(RecordId, RecordHeader)> } -> Vec<bool> = |state, _|
        fill(pairs, |(parent, dependent)| state.is_orphan(dependent, *parent));
    /// The ciphertexts of as many of the records as fit a page.
    heavy SurveyBodies { records: Vec<(Dataset, RecordId)> } -> Vec<Vec<BodyRow>> = |state, _|
        fill(records, |(dataset, id)| bodies(&state, *dataset, *id));
    light SurveyHold { id: RecordId } -> Option<Holds> = |state, _| LEGAL_HOLDS.get(state.0, &Slotted(*id));
    heavy SurveyHolds { after: RecordId, limit: usize } -> Page<(RecordId, Holds)> = |state, _|
        LEGAL_HOLDS.scan(state.0).after(Some(Slotted(*after))).page_of(*limit, |Slotted(id), holds| (id, holds));
}

/// Answers keys in order until a page is full. The first is always answered.
fn fill<K, V: Serialize>(keys: &[K], read: impl Fn(&K) -> storage::Result<V>) -> storage::Result<Vec<V>> {
    let (mut values, mut bytes) = (Vec::new(), 0);
    for key in keys {
        let value = read(key)?;
        bytes += codec::bytes_of(&value).map_or(PAGE_BYTES_MAX, |encoded| encoded.len());
        values.push(value);
        if bytes >= PAGE_BYTES_MAX {
            break;
        }
    }
    Ok(values)
}

/// The ciphertexts of a record's newest versions, and of its image.
fn bodies(state: &State<'_>, dataset: Dataset, id: RecordId) -> storage::Result<Vec<BodyRow>> {
    let mut versions = Vec::from_iter(state.record(dataset, id)?);
    versions.extend(VERSIONS.under(state.0, &(dataset, Slotted(id))).reversed().values(PAGE_MAX)?);
    versions.dedup_by_key(|record| record.header.version);
    let row = |StoredRecord { header, sealed }| BodyRow { body: Body::Version((dataset, id, header.version)), sealed };
    let mut rows = Vec::from_iter(versions.into_iter().map(row));
    let image = state.image(dataset, id)?;
    rows.extend(image.map(|image| BodyRow { body: Body::Image((dataset, id)), sealed: image.sealed }));
    Ok(rows)
}

/// Repeats a query that uses [`fill`] until every key has its value.
async fn query_until_complete<K: Clone, V, Q>(
    share: &Share,
    keys: Vec<K>,
    query: fn(Vec<K>) -> Q,
) -> Result<Vec<(K, V)>>
where
    Q: Query<Output = Vec<V>>,
{
    let mut values = Vec::new();
    while values.len() < keys.len() {
        let batch = query(keys[values.len()..keys.len().min(values.len() + BATCH)].to_vec());
        let page = share.query(&batch).await?;
        if page.is_empty() {
            return Err(ApiError::Internal(format!("{} answered {} with an empty page", share.id(), Q::NAME)));
        }
        values.extend(page);
    }
    Ok(keys.into_iter().zip(values).collect())
}

impl Survey {
    /// Queries each key in the group that holds its paired record.
    async fn query_holders<K: Clone, V, Q>(
        &self,
        keys: Vec<(RecordId, K)>,
        query: fn(Vec<K>) -> Q,
    ) -> Result<Vec<(K, V)>>
    where
        Q: Query<Output = Vec<V>>,
    {
        let (mut by_group, mut calls) = (BTreeMap::<GroupId, (&Share, Vec<K>)>::new(), Vec::new());
        for (id, key) in keys {
            let share = self.routing.holder(id.slot())?;
            by_group.entry(share.id()).or_insert((share, Vec::new())).1.push(key);
        }
        for (share, keys) in by_group.into_values() {
            calls.push(query_until_complete(share, keys, query));
        }
        Ok(try_join_all(calls).await?.into_iter().flatten().collect())
    }

    fn all_shares(&self) -> Result<Vec<&Share>> {
        self.routing.whole()?;
        Ok(self.routing.shares().collect())
    }

    /// Up to `limit` records, in an order that slot moves do not change, and where to continue.
    pub async fn page(&self, after: Cursor, limit: usize) -> Result<(Vec<Surveyed>, Option<Cursor>)> {
        let (holder, mut others) = (self.routing.holder(after.1.slot())?, self.all_shares()?);
        let first = holder.query(&SurveyPage { after, limit }).await?;
        let (query, mut calls) = (SurveyPage { after, limit: limit / others.len() + 1 }, Vec::new());
        // If the page ends within the cursor's slot, skip the other groups: they have no records in that slot.
        let last = first.rows.last().filter(|_| first.cut).map(Surveyed::cursor);
        let is_one_slot = last.is_some_and(|(dataset, id)| (dataset, id.slot()) == (after.0, after.1.slot()));
        others.retain(|share| !is_one_slot && share.id() != holder.id());
        for share in others {
            calls.push(share.query(&query));
        }
        let mut pages = try_join_all(calls).await?;
        pages.push(first);
        let Page { rows, cut } = merge(pages, limit, Surveyed::key);
        let next = rows.last().filter(|_| cut).map(Surveyed::cursor);
        Ok((rows, next))
    }

    /// Whether the expiry index has every record.
    pub async fn is_indexed(&self) -> Result<bool> {
        Ok(!self.routing.query_all(&SurveyIsIndexed {}).await?.contains(&false))
    }

    /// Up to `limit` rows of the expiry index, in an order that slot moves do not change.
    pub async fn filed(&self, reach: &Reach, after: Option<Filed>, limit: usize) -> Result<FiledPage> {
        let slot = after.map_or(SlotId(0), |after| after.id.slot());
        let first_slot_query = SurveyFiled { among: SlotSet::from_iter([slot]), reach: reach.clone(), after, limit };
        let mut page = self.routing.holder(slot)?.query(&first_slot_query).await?;
        if !page.cut {
            let (among, left) =
                (SlotSet::all().iter().filter(|later| *later > slot).collect(), limit - page.rows.len());
            let query = SurveyFiled { among, limit: left / self.all_shares()?.len() + 1, ..first_slot_query };
            let rest = merge(self.routing.query_all(&query).await?, left, |(filed, _)| EXPIRY.key(filed));
            page.rows.extend(rest.rows);
            page.cut = rest.cut;
        }
        Ok(page)
    }

    /// Those of these records that exist, in any dataset.
    pub async fn find(&self, ids: Vec<RecordId>) -> Result<BTreeMap<RecordId, Surveyed>> {
        let found = self.query_holders(distinct(ids), |ids| SurveyRecords { ids }).await?;
        Ok(found.into_iter().filter_map(|(id, found)| Some((id, found?))).collect())
    }

    /// The links of records, or the ends of links.
    pub(super) async fn linked(&self, ids: Vec<RecordId>) -> Result<BTreeMap<RecordId, Vec<RecordId>>> {
        Ok(BTreeMap::from_iter(self.query_holders(distinct(ids), |ids| SurveyLinks { ids }).await?))
    }

    /// Pairs of a record and one of its attachments.
    pub(super) async fn attachments(&self, ids: Vec<RecordId>) -> Result<Vec<(RecordId, RecordId)>> {
        let (mut keys, mut pairs) = (Vec::new(), Vec::new());
        for id in ids {
            keys.extend(self.records.attachment_tokens(id).map(|token| (id, (id, token))));
        }
        for ((id, _), attachments) in self.query_holders(keys, |keys| SurveyAttachments { keys }).await? {
            pairs.extend(attachments.into_iter().map(|attachment| (id, attachment)));
        }
        Ok(pairs)
    }

    /// For each token, the cases that it finds in all groups.
    pub(super) async fn cases(&self, tokens: Vec<Token>) -> Result<Vec<Vec<RecordId>>> {
        let (mut cases, mut calls) = (vec![Vec::new(); tokens.len()], Vec::new());
        for share in self.all_shares()? {
            calls.push(query_until_complete(share, tokens.clone(), |tokens| SurveyCases { tokens }));
        }
        for of_share in try_join_all(calls).await? {
            cases.iter_mut().zip(of_share).for_each(|(all, (_, found))| all.extend(found));
        }
        Ok(cases)
    }

    /// Those pairs of a parent and its dependent whose parent was purged.
    pub(super) async fn orphaned(&self, pairs: Vec<(RecordId, RecordHeader)>) -> Result<BTreeSet<[RecordId; 2]>> {
        let keys = Vec::from_iter(pairs.into_iter().map(|pair| (pair.0, pair)));
        let found = self.query_holders(keys, |pairs| SurveyOrphans { pairs }).await?;
        Ok(found.into_iter().filter(|it| it.1).map(|((parent, dependent), _)| [parent, dependent.id]).collect())
    }

    /// The legal holds of one record, or of the next records that ever had one.
    pub async fn holds(&self, of: Option<RecordId>, after: RecordId, limit: usize) -> Result<Vec<(RecordId, Holds)>> {
        if let Some(id) = of {
            let holds = self.routing.holder(id.slot())?.query(&SurveyHold { id }).await?;
            return Ok(holds.map(|holds| (id, holds)).into_iter().collect());
        }
        let (mut all, mut more) = (Vec::<(RecordId, Holds)>::new(), true);
        while more && all.len() < limit {
            let query = SurveyHolds { after: all.last().map_or(after, |last| last.0), limit: limit - all.len() };
            let pages = self.routing.query_all(&query).await?;
            let page = merge(pages, query.limit, |(id, _)| (id.slot(), *id));
            more = page.cut;
            all.extend(page.rows);
        }
        Ok(all)
    }
}

fn distinct(ids: Vec<RecordId>) -> Vec<(RecordId, RecordId)> {
    BTreeSet::from_iter(ids).into_iter().map(|id| (id, id)).collect()
}

/// Merges sorted pages. It stops at the lowest last row of any truncated page, because that group's next rows are not
/// known yet.
fn merge<T, K: Ord>(pages: Vec<Page<T>>, limit: usize, key: impl Fn(&T) -> K) -> Page<T> {
    let end = pages.iter().filter(|page| page.cut).filter_map(|page| page.rows.last()).map(&key).min();
    let mut rows = Vec::from_iter(pages.into_iter().flat_map(|page| page.rows));
    rows.retain(|row| end.as_ref().is_none_or(|end| key(row) <= *end));
    rows.sort_by_cached_key(key);
    let cut = end.is_some() || rows.len() > limit;
    rows.truncate(limit);
    Page { rows, cut }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merged_pages_skip_no_row_that_a_group_has_not_sent_yet() {
        let merged = |cut, limit| {
            let pages = vec![Page { rows: vec![2, 9], cut: false }, Page { rows: vec![1, 4], cut }];
            let page = merge(pages, limit, |row: &u8| *row);
            (page.rows, page.cut)
        };
        assert_eq!(merged(true, 4), (vec![1, 2, 4], true));
        assert_eq!(merged(false, 4), (vec![1, 2, 4, 9], false));
        assert_eq!(merged(false, 2), (vec![1, 2], true));
    }
}
