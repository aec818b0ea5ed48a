//! Archived: every receipt can be read and proven before, while and after its year is archived, as long as one of the two
//! object stores (places) has its objects. Deletions, repairs and alerts are judged as they happen, in
//! [`crate::topics::archive`].

use client::{ClientError, ErrorKind, v1};
use model::audit::checkpoint::{Checkpoint, origin};
use model::audit::groups::FIRST;
use model::audit::leaf::receipt_of;
use model::audit::merkle::{Frontier, Hash, check_inclusion, leaf_hash};
use model::audit::note::Note;
use model::audit::shard::year_of;
use model::base::codec;
use model::base::ids::{GroupId, to_hex};
use model::base::time::UnixMillis;

use super::available::steady_time;
use super::evidence::Event;
use super::restored::Judged;
use super::{Case, Findings};
use crate::history::{Call, Operation};
use crate::people::CLUSTER;
use crate::topics::archive::YEAR;
use crate::workload::receipts::{Inquiry, Reply};

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    for inquiry in case.seen.archive.iter().flat_map(|archive| archive.inquiries()) {
        let Some(operation) = case.operations.get(inquiry.operation) else { continue };
        if let Err(what) = judged(case, &inquiry, operation) {
            found.push((operation.begun_ms, format!("call {} about receipts: {what}", inquiry.operation)));
        }
    }
    found
}

/// Whether a call reads the audit log while an object is in neither place. The product promises an error then.
pub(super) fn may_need_a_lost_object(case: &Case<'_>, operation: &Operation) -> bool {
    matches!(operation.call, Call::ReadAudit { .. } | Call::Checkpoint { .. }) && meets_a_loss(case, operation)
}

fn meets_a_loss(case: &Case<'_>, operation: &Operation) -> bool {
    let ended_ms = operation.ended.as_ref().map_or(u64::MAX, |(_, at, _)| *at);
    case.seen.archive.as_ref().is_some_and(|archive| archive.had_lost_object(operation.begun_ms, ended_ms))
}

fn judged(case: &Case<'_>, inquiry: &Inquiry, operation: &Operation) -> Judged {
    // Skip receipts without an event: the oracle NoUnauditedAnswer reports those.
    let mut events = inquiry.receipts.iter().filter_map(|receipt| Some((receipt, case.evidence.event(receipt)?)));
    let Some((receipt, event)) = events.clone().next() else { return Ok(()) };
    let is_archived = event.leaf.index < inquiry.archived;
    let mark = |applies: bool, mark: &str| {
        if applies {
            case.run.trace.mark(mark);
        }
    };
    match &inquiry.reply {
        None => operation.error().map_or(Ok(()), |error| check_failure(case, inquiry, operation, event, error))?,
        Some(Reply::Proof(proof)) => {
            proves(case, event, proof)?;
            mark(is_archived, "archive: an archived receipt was proven");
            let was_impaired = is_archived && inquiry.was_impaired;
            mark(was_impaired, "archive: an archived receipt was proven while a place was impaired");
        }
        Some(Reply::Events(reported)) => {
            let is_the_event = |it: &v1::AuditEvent| {
                (&it.receipt, it.index, &it.user) == (receipt, event.leaf.index, &event.leaf.header.user)
                    && !it.payload_destroyed
            };
            if !matches!(&reported[..], [only] if is_the_event(only)) {
                return Err(format!("it does not show event {} of {}", event.leaf.index, event.group).into());
            }
            mark(is_archived, "archive: an archived receipt was read");
        }
        Some(Reply::Proofs(checkpoint, leaves)) => {
            let root = root_of(case, event.group, 0, checkpoint.size);
            if checkpoint.size != inquiry.archived || checkpoint.root != root {
                return Err("the checkpoint is not that of the archived year".into());
            }
            events.try_for_each(|(receipt, event)| -> Judged {
                if event.leaf.index >= inquiry.archived {
                    return Ok(());
                }
                let proven = leaves.iter().find(|it| it.index == event.leaf.index);
                let proven = proven.filter(|it| to_hex(&receipt_of(&it.leaf)) == *receipt);
                let proven = proven.ok_or_else(|| format!("event {} of {YEAR} is not proven", event.leaf.index))?;
                Ok(check_inclusion(leaf_hash(&proven.leaf), proven.place, checkpoint.size, &path(&proven.path), root)?)
            })?;
            mark(true, "archive: all receipts of a year were proven");
        }
    }
    Ok(())
}

/// Checks a failed call. A log must never report an event that it has as not found. It must answer while the cluster is
/// steady, unless an object is lost.
fn check_failure(
    case: &Case<'_>,
    inquiry: &Inquiry,
    operation: &Operation,
    event: &Event,
    error: &ClientError,
) -> Judged {
    // A port's event is in the log only after its upload.
    if event.applied_ms >= operation.begun_ms {
        return Ok(());
    }
    let denies_the_event = error.kind == ErrorKind::NotFound || error.field.as_deref() == Some("receipt");
    // Even while the cluster counts as steady, an added audit group may be down, and a request that names no log waits
    // for all of them. So only a request that needs just the first log must be answered.
    let has_other_logs = case.seen.committed.keys().any(|group| matches!(group, GroupId::Audit(1..)));
    let needs_only_the_first = event.group == FIRST && (inquiry.names_the_log || !has_other_logs);
    let must_answer = needs_only_the_first && steady_time(case, operation).is_some() && !meets_a_loss(case, operation);
    if denies_the_event || (must_answer && matches!(error.kind, ErrorKind::Unavailable | ErrorKind::Internal)) {
        return Err(format!("event {} of {}: {} {error}", event.leaf.index, event.group, error.code).into());
    }
    Ok(())
}

/// The proof has the leaf and payload that were applied, and leads to a true root that the log has signed.
fn proves(case: &Case<'_>, event: &Event, proof: &v1::ProveResponse) -> Judged {
    let (group, index) = (event.group, event.leaf.index);
    let stored = case.seen.leaves.get(&(group, index)).ok_or("the leaf was never applied")?;
    let payload = stored.payload.as_ref().map(codec::encode).transpose()?.unwrap_or_default();
    if (proof.index, &proof.leaf, &proof.payload) != (index, &stored.bytes, &payload) {
        return Err(format!("it shows another leaf or payload than event {index} of {group}").into());
    }
    let note = Note::parse(proof.checkpoint.as_bytes())?;
    let key = case.keyring.log_key(&origin(CLUSTER, group))?.for_year(year_of(UnixMillis(event.leaf.recorded_ms)));
    key.verifier().verify(&note)?;
    let Checkpoint { size, root, .. } = Checkpoint::parse(&note.text)?;
    if root != root_of(case, group, index.saturating_sub(proof.place), size) {
        return Err(format!("the signed root at {size} is not that of {group}").into());
    }
    Ok(check_inclusion(stored.hash(), proof.place, size, &path(&proof.path), root)?)
}

/// The root of the leaves that were applied from an index on.
fn root_of(case: &Case<'_>, group: GroupId, first: u64, size: u64) -> Hash {
    let mut frontier = Frontier::default();
    for (_, leaf) in case.seen.leaves.range((group, first)..(group, first.saturating_add(size))) {
        frontier.append(leaf.hash());
    }
    frontier.root()
}

fn path(hashes: &[Vec<u8>]) -> Vec<Hash> {
    hashes.iter().filter_map(|hash| Hash::try_from(hash.as_slice()).ok()).collect()
}
