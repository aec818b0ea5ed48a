//! Proofs that events stand in the log: of one against the newest signed checkpoint, and of many against one that the reader has.

use model::access::function::Function;
use model::audit::event::EventKind;
use model::audit::leaf::StoredLeaf;
use model::audit::merkle::Hash;
use model::audit::published::Published;
use model::audit::shard::Shard;
use model::codec;
use model::error::Invalid;
use model::limits::{PAGE_BYTES_MAX, PAGE_MAX, RECEIPTS_MAX};
use proto::v1 as message;
use raft::error::GroupError;
use raft::group::Group;
use raft::machine::State;
use raft::storage;

use super::audit::{leaf_of, read_receipt, wanted_year};
use super::{Api, Call};
use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Need};
use crate::runtime::error::ApiError;

pub(super) const PROVE: Call =
    Call { name: "audit_prove", kind: EventKind::AuditRead, need: Need::Function(Function::AuditRead) };
pub(super) const PROVE_ALL: Call =
    Call { name: "audit_prove_all", kind: EventKind::AuditRead, need: Need::Function(Function::AuditRead) };

/// The stored form of a leaf's payload; empty once it was destroyed.
pub(super) fn payload_of(leaf: &StoredLeaf) -> Result<Vec<u8>, ApiError> {
    let payload = leaf.payload.as_ref().map(codec::encode).transpose();
    Ok(payload.map_err(|error| ApiError::Internal(error.to_string()))?.unwrap_or_default())
}

fn path_of(path: Vec<Hash>) -> Vec<Vec<u8>> {
    path.iter().map(|hash| hash.to_vec()).collect()
}

/// The leaf at an index of the log.
fn leaf_at(state: State<'_>, index: u64) -> storage::Result<Option<(u64, StoredLeaf)>> {
    Ok(state.leaves(index, 1)?.rows.pop().filter(|(at, _)| *at == index))
}

/// A year that has had so many events.
fn year_of(state: State<'_>, year: u32, size: u64) -> Result<Shard, ApiError> {
    let shards = state.shards()?;
    let year = wanted_year(year).ok_or_else(|| Invalid::new("year", "is missing".into()))?;
    let shard = shards.of_year(year).ok_or_else(|| Invalid::new("year", format!("the log has no events of {year}")))?;
    let has = shards.end(shard) - shard.first;
    if size > has {
        return Err(Invalid::new("size", format!("{year} has {has} events; it cannot be asked for {size}")).into());
    }
    Ok(shard)
}

/// The leaves of these receipts that stand in the tree which a year had at a size, each with its path there and without its payload.
fn proven_of(
    group: &Group,
    state: State<'_>,
    (shard, size): (Shard, u64),
    receipts: &[Hash],
) -> Result<Vec<message::ProvenLeaf>, ApiError> {
    let mut leaves = Vec::new();
    for receipt in receipts {
        let Some((index, leaf)) = leaf_of(group, state, receipt)? else { continue };
        let Ok(place) = place_in(shard, size, index) else { continue };
        let path = path_of(state.inclusion(shard, place, size)?);
        leaves.push(message::ProvenLeaf { index, place, leaf: leaf.bytes, payload: Vec::new(), path });
    }
    Ok(leaves)
}

/// Leaves of a year, each with its path in the tree that the year had at a size, as many as fit a page.
fn proven(
    state: State<'_>,
    (shard, size): (Shard, u64),
    indexes: &[u64],
) -> Result<Vec<message::ProvenLeaf>, ApiError> {
    let (mut leaves, mut bytes) = (Vec::new(), 0);
    for index in indexes {
        let place = place_in(shard, size, *index)?;
        let (_, leaf) =
            leaf_at(state, *index)?.ok_or_else(|| ApiError::Internal(format!("leaf {index} is missing")))?;
        bytes += leaf.bytes.len() + leaf.payload.as_ref().map_or(0, |payload| payload.ciphertext.len());
        if bytes > PAGE_BYTES_MAX && !leaves.is_empty() {
            break;
        }
        let (payload, path) = (payload_of(&leaf)?, path_of(state.inclusion(shard, place, size)?));
        leaves.push(message::ProvenLeaf { index: *index, place, leaf: leaf.bytes, payload, path });
    }
    Ok(leaves)
}

/// The place of an event in the tree that its year had at a size.
fn place_in(shard: Shard, size: u64, index: u64) -> Result<u64, Invalid> {
    let place = index.checked_sub(shard.first).filter(|place| *place < size);
    place.ok_or_else(|| {
        let reason = format!("event {index} is not among the first {size} of {}", shard.year);
        Invalid::new("indexes", reason)
    })
}

impl Api {
    /// The leaf that a request names by its receipt or by its index.
    pub(super) async fn named_leaf(
        &self,
        admitted: &Admitted,
        group: &Group,
        (receipt, index): (&str, Option<u64>),
    ) -> Result<(u64, StoredLeaf), ApiError> {
        let receipt = read_receipt(receipt)?;
        if receipt.is_some() == index.is_some() {
            return Err(Invalid::new("receipt", "give either a receipt or an index".into()).into());
        }
        group.linearize(admitted.left()?).await?;
        let found = group.read(|state| match &receipt {
            Some(receipt) => leaf_of(group, state, receipt),
            None => leaf_at(state, index.unwrap_or_default()),
        })?;
        // No record: whoever mistypes it has tried to reach nothing that is not his.
        let field = if receipt.is_some() { "receipt" } else { "index" };
        found.ok_or_else(|| Invalid::new(field, "the log has no such event".into()).into())
    }

    pub(super) async fn prove_leaf(
        &self,
        admitted: &Admitted,
        request: message::ProveRequest,
    ) -> Result<Released<message::ProveResponse>, ApiError> {
        let group = self.audit_group_of(admitted, &request.group, &request.receipt).await?;
        let (index, leaf) = self.named_leaf(admitted, group, (&request.receipt, request.index)).await?;
        let (place, proven) = group.read(|state| {
            let shard = state.shards()?.at(index + 1);
            let Published { latest, witnessed, .. } = state.published_of(shard.year)?;
            // A cosigned checkpoint convinces more people than a newer one that its log alone has signed.
            let covering = [witnessed, latest].into_iter().flatten().find(|noted| noted.size > index);
            let place = index - shard.first;
            let proven = covering.map(|noted| {
                let path = state.inclusion(shard, place, noted.size - shard.first)?;
                Ok::<_, storage::StorageError>((path, noted.note))
            });
            Ok((place, proven.transpose()?))
        })?;
        let (path, checkpoint) = proven.ok_or_else(|| {
            let text = format!(
                "leaf {index} is not in a signed checkpoint yet; retry shortly, as new events are signed \
                     every second"
            );
            GroupError::Unavailable { group: group.id(), reason: text }
        })?;
        let (payload, path) = (payload_of(&leaf)?, path_of(path));
        let body = message::ProveResponse { index, leaf: leaf.bytes, payload, path, checkpoint, audit: None, place };
        self.release(admitted, Unreleased::new(body, None, admitted.event(PROVE.kind), admitted.payload())).await
    }

    pub(super) async fn prove_leaves(
        &self,
        admitted: &Admitted,
        request: message::ProveAllRequest,
    ) -> Result<Released<message::ProveAllResponse>, ApiError> {
        let message::ProveAllRequest { group, year, size, indexes, receipts } = request;
        let group = self.audit_group(&group)?;
        let (field, entries, most) = match receipts.is_empty() {
            true => ("indexes", indexes.len(), PAGE_MAX),
            false => ("receipts", receipts.len(), RECEIPTS_MAX),
        };
        if entries == 0 || entries > most || entries != indexes.len() + receipts.len() {
            let reason = format!("has {entries} entries, must have 1 to {most}; give either indexes or receipts");
            return Err(Invalid::new(field, reason).into());
        }
        let read = |receipt: &String| -> Result<Hash, ApiError> {
            let missing = || Invalid::new("receipts", "one is empty".into());
            Ok(read_receipt(receipt)?.ok_or_else(missing)?)
        };
        let receipts = receipts.iter().map(read).collect::<Result<Vec<_>, _>>()?;
        group.linearize(admitted.left()?).await?;
        let leaves = group.read(|state| {
            let tree = year_of(state, year, size).map(|shard| (shard, size));
            Ok(tree.and_then(|tree| match receipts.is_empty() {
                true => proven(state, tree, &indexes),
                false => proven_of(group, state, tree, &receipts),
            }))
        })??;
        let body = message::ProveAllResponse { leaves, audit: None };
        self.release(admitted, Unreleased::new(body, None, admitted.event(PROVE_ALL.kind), admitted.payload())).await
    }
}
