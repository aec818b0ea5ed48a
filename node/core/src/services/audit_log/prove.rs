//! Inclusion proofs: for one event against the newest signed checkpoint, and for many events against a checkpoint that
//! the reader supplies.

use model::audit::leaf::StoredLeaf;
use model::audit::merkle::Hash;
use model::base::codec;
use model::base::error::Invalid;
use model::base::limits::{PAGE_MAX, RECEIPTS_MAX};
use proto::v1 as message;
use raft::error::GroupError;
use raft::group::Group;

use crate::audit::{Released, Unreleased};
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::audit_log::{AuditService, PROVE, PROVE_ALL, read_receipt, wanted_year};
use crate::services::shards::log_reads::{LogLeaf, LogProof, LogProofs, LogReceipt, Proven};

/// The stored form of a leaf's payload; empty once it was destroyed.
pub(super) fn payload_of(leaf: &StoredLeaf) -> Result<Vec<u8>, ApiError> {
    let payload = leaf.payload.as_ref().map(codec::encode).transpose();
    Ok(payload.map_err(|error| ApiError::Internal(error.to_string()))?.unwrap_or_default())
}

fn path_of(path: Vec<Hash>) -> Vec<Vec<u8>> {
    path.iter().map(|hash| hash.to_vec()).collect()
}

impl AuditService {
    /// The leaf that a request names by its receipt or by its index.
    pub(super) async fn named_leaf(
        &self,
        admitted: &Admitted,
        group: &Group,
        receipt: &str,
        index: Option<u64>,
    ) -> Result<(u64, StoredLeaf), ApiError> {
        let receipt = read_receipt(receipt)?;
        if receipt.is_some() == index.is_some() {
            return Err(Invalid::new("receipt", "give either a receipt or an index".into()).into());
        }
        group.linearize(admitted.left()?).await?;
        let index = index.unwrap_or_default();
        let found = match receipt {
            Some(receipt) => group.query(&LogReceipt { receipt }).await?.1,
            None => group.query(&LogLeaf { index }).await?.map(|leaf| (index, leaf)),
        };
        // Unlike a mistyped record id, a mistyped receipt or index does not count towards the user's suspension.
        let field = if receipt.is_some() { "receipt" } else { "index" };
        found.ok_or_else(|| Invalid::new(field, "the log has no such event".into()).into())
    }

    pub(super) async fn prove_leaf(
        &self,
        admitted: &Admitted,
        request: message::ProveRequest,
    ) -> Result<Released<message::ProveResponse>, ApiError> {
        let group = self.audit_group_of(admitted, &request.group, &request.receipt).await?;
        let (index, leaf) = self.named_leaf(admitted, group, &request.receipt, request.index).await?;
        let (place, path, checkpoint) = group.query(&LogProof { index }).await?.ok_or_else(|| {
            let text = format!(
                "leaf {index} is not in a signed checkpoint yet; retry shortly, as new events are signed \
                     every second"
            );
            GroupError::Unavailable { group: group.id(), reason: text }
        })?;
        let (payload, path) = (payload_of(&leaf)?, path_of(path));
        let body = message::ProveResponse { index, leaf: leaf.bytes, payload, path, checkpoint, audit: None, place };
        self.requests
            .release(admitted, Unreleased::new(body, None, admitted.event(PROVE.kind), admitted.payload()))
            .await
    }

    pub(super) async fn prove_leaves(
        &self,
        admitted: &Admitted,
        request: message::ProveAllRequest,
    ) -> Result<Released<message::ProveAllResponse>, ApiError> {
        let message::ProveAllRequest { group, year, size, indexes, receipts } = request;
        let group = self.audit_group(&group)?;
        let (field, entries, limit) = match receipts.is_empty() {
            true => ("indexes", indexes.len(), PAGE_MAX),
            false => ("receipts", receipts.len(), RECEIPTS_MAX),
        };
        if entries == 0 || entries > limit || entries != indexes.len() + receipts.len() {
            let reason = format!("has {entries} entries, must have 1 to {limit}; give either indexes or receipts");
            return Err(Invalid::new(field, reason).into());
        }
        let read = |receipt: &String| -> Result<Hash, ApiError> {
            let missing = || Invalid::new("receipts", "one is empty".into());
            Ok(read_receipt(receipt)?.ok_or_else(missing)?)
        };
        let receipts = receipts.iter().map(read).collect::<Result<Vec<_>, _>>()?;
        group.linearize(admitted.left()?).await?;
        let year = wanted_year(year).ok_or_else(|| Invalid::new("year", "is missing".into()))?;
        let proven = group.query(&LogProofs { year, size, indexes, receipts }).await?.map_err(Invalid::from)?;
        let mut leaves = Vec::new();
        for Proven { index, place, leaf, path } in proven {
            let (payload, path) = (payload_of(&leaf)?, path_of(path));
            leaves.push(message::ProvenLeaf { index, place, leaf: leaf.bytes, payload, path });
        }
        let body = message::ProveAllResponse { leaves, audit: None };
        self.requests
            .release(admitted, Unreleased::new(body, None, admitted.event(PROVE_ALL.kind), admitted.payload()))
            .await
    }
}
