//! Reads many records by id: all groups at once, a page per round trip.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use model::base::ids::GroupId;
use model::base::limits::{PAGE_BYTES_MAX, PAGE_MAX};
use model::records::record::StoredRecord;
use model::storage::Slotted;
use model::storage::tables::{RECEIVED, TOMBSTONES};
use raft::machine::State;
use raft::remote::Query;
use raft::routing::{Routing, Share};
use raft::storage;

use super::store::{Result, Trace, Wanted};
use crate::runtime::error::ApiError;
use crate::runtime::queries::queries;

queries! {
    /// Returns the longest prefix of the wanted records that fits a page.
    heavy StoreGetMany { wanted: Vec<Wanted> } -> Vec<Option<StoredRecord>> = |state, _| {
        let (mut page, mut bytes) = (Vec::new(), 0);
        for one in wanted {
            let record = read(state, *one)?;
            bytes += record.as_ref().map_or(0, |it| it.sealed.ciphertext.len() + size_of_val(&it.header.tokens[..]));
            page.push(record);
            if bytes > PAGE_BYTES_MAX {
                break;
            }
        }
        Ok(page)
    };
    heavy StoreTraces { wanted: Vec<Wanted> } -> Vec<Trace> = |state, _| {
        let mut traces = Vec::new();
        for (_, id, _) in wanted {
            let received = RECEIVED.get(state.0, &Slotted(*id))?;
            traces.push(Trace { received, was_purged: TOMBSTONES.get(state.0, &Slotted(*id))?.is_some() });
        }
        Ok(traces)
    };
}

/// One record, for work that runs on a replica.
pub fn read(state: State<'_>, (dataset, id, version): Wanted) -> storage::Result<Option<StoredRecord>> {
    match version {
        None => state.record(dataset, id),
        Some(version) => state.version(dataset, id, version),
    }
}

pub async fn records(routing: &Routing, wanted: &[Wanted]) -> Result<Vec<Option<StoredRecord>>> {
    scatter(routing, wanted, |wanted| StoreGetMany { wanted }).await
}

pub async fn traces(routing: &Routing, wanted: &[Wanted]) -> Result<Vec<Trace>> {
    scatter(routing, wanted, |wanted| StoreTraces { wanted }).await
}

/// One result for each of `wanted`, in the same order.
async fn scatter<T, Q: Query<Output = Vec<T>>>(
    routing: &Routing,
    wanted: &[Wanted],
    query: fn(Vec<Wanted>) -> Q,
) -> Result<Vec<T>> {
    let mut groups = BTreeMap::<GroupId, (&Share, Vec<usize>)>::new();
    for (at, (_, id, _)) in wanted.iter().enumerate() {
        let share = routing.holder(id.slot())?;
        groups.entry(share.id()).or_insert((share, Vec::new())).1.push(at);
    }
    let (mut order, mut calls) = (Vec::new(), Vec::new());
    for (share, indexes) in groups.into_values() {
        calls.push(in_pages(share, indexes.iter().map(|at| wanted[*at]).collect(), query));
        order.extend(indexes);
    }
    let answers = try_join_all(calls).await?;
    let mut found = Vec::from_iter(order.into_iter().zip(answers.into_iter().flatten()));
    found.sort_by_cached_key(|(at, _)| *at);
    Ok(found.into_iter().map(|(_, one)| one).collect())
}

async fn in_pages<T, Q: Query<Output = Vec<T>>>(
    share: &Share,
    wanted: Vec<Wanted>,
    query: fn(Vec<Wanted>) -> Q,
) -> Result<Vec<T>> {
    let mut found = Vec::new();
    while found.len() < wanted.len() {
        let count = PAGE_MAX.min(wanted.len() - found.len());
        let next = query(wanted[found.len()..][..count].to_vec());
        let page = share.query(&next).await?;
        if !(1..=count).contains(&page.len()) {
            return Err(ApiError::Internal(format!("{} returned {} rows for {count} ids", share.id(), page.len())));
        }
        found.extend(page);
    }
    Ok(found)
}
