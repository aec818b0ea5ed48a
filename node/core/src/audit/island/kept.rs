//! Decisions that were uploaded to a restored cluster. The node cannot read that cluster's logs, so its lanes still
//! need them (decision 106).
//!
//! A kept row is a copy of the spooled row under another key, outside the chain. An empty row stands for an event that
//! was unreadable in both spools.

use std::sync::Arc;

use model::audit::event::EventDraft;
use model::base::codec;
use model::cluster::island::{SpooledEvent, carries_decision};
use raft::storage::{Batch, Op, Result, Store, keys};

pub(super) fn key(sequence: u64) -> Vec<u8> {
    [keys::SPOOL_HEAD, sequence.to_be_bytes().as_slice()].concat()
}

/// The sequence in the key of a kept or spooled row.
pub(super) fn sequence_in(key: &[u8]) -> Option<u64> {
    key.last_chunk().map(|sequence| u64::from_be_bytes(*sequence))
}

/// The sequences of a device's kept rows.
pub(super) fn sequences(device: &dyn Store) -> Result<Vec<u64>> {
    let mut sequences = Vec::new();
    device.scan(&key(0), &key(u64::MAX), &mut |row_key, _| {
        sequences.extend(sequence_in(row_key));
        true
    })?;
    Ok(sequences)
}

/// An intact row of a decision, kept or still spooled, and its event.
fn find(devices: &[Arc<dyn Store>], sequence: u64) -> Result<Option<(Vec<u8>, EventDraft)>> {
    for device in devices {
        for row_key in [key(sequence), keys::spooled(sequence)] {
            if let Some(row) = device.get(&row_key)?
                && let Ok(spooled) = codec::decode::<SpooledEvent>(&row)
                && carries_decision(&spooled.event.header)
            {
                return Ok(Some((row, spooled.event)));
            }
        }
    }
    Ok(None)
}

/// The writes that keep these events.
pub(super) fn rows(devices: &[Arc<dyn Store>], sequences: &[u64]) -> Result<Batch> {
    let mut batch = Vec::new();
    for sequence in sequences {
        batch.push(Op::Put(key(*sequence), find(devices, *sequence)?.map(|(row, _)| row).unwrap_or_default()));
    }
    Ok(batch)
}

/// Visits the kept decisions, and writes each to a device that has no intact copy. `sequences` are in ascending order.
/// Returns the last one that no device can read, or 0.
pub(super) fn load(
    devices: &[Arc<dyn Store>],
    sequences: &[u64],
    mut visit: impl FnMut(u64, &EventDraft),
) -> Result<u64> {
    let mut lost = 0;
    for &sequence in sequences {
        let intact = find(devices, sequence)?;
        match &intact {
            Some((_, event)) => visit(sequence, event),
            None => lost = sequence,
        }
        let row = intact.map(|(row, _)| row);
        for device in devices {
            let stored = device.get(&key(sequence))?;
            if stored.is_none() || (row.is_some() && stored != row) {
                device.write(vec![Op::Put(key(sequence), row.clone().unwrap_or_default())])?;
            }
        }
    }
    Ok(lost)
}
