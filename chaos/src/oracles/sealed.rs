//! Sealed: re-encrypted data is unchanged and can be decrypted, so no key in use is lost. An event's key decrypts only
//! that event's payload. The payload is encrypted under the key of its month, and is to be erased with that key. No
//! data key is wrapped by a root key that the directory reports as unneeded, since an operator may then destroy that
//! root key.

use std::collections::BTreeSet;

use model::audit::event::EventKind;
use model::audit::leaf::{Leaf, StoredLeaf};
use model::base::time::UnixMillis;
use model::keys::data_key::Bucket;
use model::keys::root_key::ROOT_KEY_FIRST;
use model::keys::seal::Scope;

use super::available::SKEW_MS;
use super::papers::indexed_header;
use super::{Case, Findings};
use crate::clock::EPOCH_MS;
use crate::fault::Kind;
use crate::topics::{proposals, trust};

const SIGNATURE: Option<EventKind> = Some(EventKind::Administration);

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (mut found, now) = (Vec::new(), case.run.trace.now_ms());
    for ((id, number), first) in case.seen.versions.iter().chain(&case.seen.other_records) {
        let Some(last) = case.seen.stored.get(&(*id, *number)) else { continue };
        let header = &first.record.header;
        if *header != last.header && indexed_header(case, &first.record).as_ref() != Some(&last.header) {
            found.push((now, format!("version {number} of {id} has a changed header")));
            continue;
        }
        let open = |sealed| case.keyring.open(Scope::Record(header.dataset, *id), sealed);
        match (open(&first.record.sealed), open(&last.sealed)) {
            (Ok(first), Ok(last)) if first == last => {}
            (Ok(_), Ok(_)) => found.push((now, format!("version {number} of {id} changed when it was re-encrypted"))),
            (Err(error), _) | (_, Err(error)) => found.push((now, format!("version {number} of {id}: {error}"))),
        }
        if first.record.sealed != last.sealed {
            case.run.trace.mark("sealed anew");
        }
    }
    let oldest = case.seen.root_register.oldest;
    if oldest > ROOT_KEY_FIRST {
        case.run.trace.mark("earlier root key needed no more");
    }
    for key in case.seen.data_keys.values().filter(|key| key.wrapped.key < oldest) {
        found.push((now, format!("data key {} is still wrapped by the retired root key {}", key.id, key.wrapped.key)));
    }
    let (mut before, signatures) = (None, signatures(case));
    for ((group, index), stored) in &case.seen.leaves {
        // NoUnauditedAnswer reports events that cannot be decoded at all.
        let (Ok(leaf), Some(payload)) = (stored.open(*index), &stored.payload) else { continue };
        let other = before.replace(leaf.header.id).filter(|other| *other != leaf.header.id);
        if other.is_some_and(|other| case.keyring.open(Scope::Event(other), payload).is_ok()) {
            found.push((now, format!("{group}: the payload of event {index} decrypts with the previous event's key")));
        }
        // An event whose month had no key yet is encrypted under the root key, which has no bucket.
        let (under, expected) = (case.keyring.bucket(payload.key), bucket_of(case, stored, &leaf));
        // The events of a proposal's steps were encrypted when it was signed, so they may have the bucket of the
        // signature's event, which this loop checks too.
        let is_step = |under| leaf.header.kind() != SIGNATURE && signatures.contains(&(leaf.header.id, under));
        let is_wrong = |(under, expected): &(Bucket, Bucket)| under != expected && !is_step(*under);
        if let Some((under, expected)) = under.zip(expected).filter(is_wrong) {
            let (header, at_ms) = (&leaf.header, leaf.header.at_ms as i64 - EPOCH_MS as i64);
            let event = format!("event {index} ({:?} of node {} at {at_ms} ms)", header.kind(), header.node);
            found.push((now, format!("{group}: {event} is encrypted under {under}, but belongs to {expected}")));
        }
    }
    found
}

/// The ids of the events that can hold a signature of a proposal, each with the bucket of its payload.
fn signatures(case: &Case<'_>) -> BTreeSet<([u8; 16], Bucket)> {
    let leaves = case.seen.leaves.iter().filter(|_| proposals::is_in(&case.run.world) || trust::is_in(&case.run.world));
    let signature = |((_, index), stored): (&(_, u64), &StoredLeaf)| {
        let header = stored.open(*index).ok().map(|leaf| leaf.header).filter(|header| header.kind() == SIGNATURE)?;
        Some((header.id, case.keyring.bucket(stored.payload.as_ref()?.key)?))
    };
    leaves.filter_map(signature).collect()
}

/// The key bucket (month) in which an event was encrypted. That happened after the event's own time, by its node's
/// clock, and before any replica applied it. None if a month ended in between, or if that clock jumped.
fn bucket_of(case: &Case<'_>, stored: &StoredLeaf, leaf: &Leaf) -> Option<Bucket> {
    let node = leaf.header.node;
    let was_set = |kind: &Kind| matches!(kind, Kind::ClockJump { node: of, .. } if *of == node);
    let was_suspended = case.run.suspensions.get(&node).is_none_or(|spans| !spans.is_empty());
    if was_suspended || case.run.world.faults.iter().any(|fault| was_set(&fault.kind)) {
        return None;
    }
    let (_, applied_ms) = case.seen.leaf_at.get(&stored.hash())?;
    let first = Bucket::of_event(UnixMillis(leaf.header.at_ms));
    let last = Bucket::of_event(UnixMillis(EPOCH_MS + applied_ms + SKEW_MS));
    (first == last).then_some(first)
}
