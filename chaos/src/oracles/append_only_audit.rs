//! AppendOnlyAudit: every Merkle root that a client received is the root of a prefix of that year's events in the final
//! log. The final log holds every leaf that any replica applied, on every replica or in the archive. Each year follows
//! the previous one, and events are numbered without gaps within a session and within a port.

use std::collections::BTreeMap;

use model::audit::leaf::StoredLeaf;
use model::audit::merkle::{Frontier, Hash, check_consistency, empty_root};
use model::audit::sequences::Sequences;
use model::audit::shard::{YearEnd, year_of};
use model::base::ids::GroupId;
use model::base::time::UnixMillis;

use super::{Case, Findings};
use crate::history::{Answer, Call};

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    let end = case.run.trace.now_ms();
    // The log consists of all leaves ever applied, and every replica must still have them at the end.
    let mut logs: BTreeMap<GroupId, Log> = BTreeMap::new();
    for ((group, index), leaf) in &case.seen.leaves {
        if let Err(wrong) = logs.entry(*group).or_default().push(*index, leaf) {
            found.push((end, format!("{group}: {wrong}")));
            return found;
        }
    }
    for replica in case.run.replicas.iter().filter(|replica| matches!(replica.group, GroupId::Audit(_))) {
        let (node, group) = (replica.node, replica.group);
        for (index, leaf) in (replica.holds.archived..).zip(&replica.holds.leaves) {
            let seen = case.seen.leaves.get(&(group, index as u64)).map(|leaf| leaf.hash());
            // Injected damage is detected when it is read.
            if *leaf != seen && !case.seen.damaged(node, group) {
                found.push((end, format!("{group}: node {node} ends with a leaf {index} that was never applied")));
                break;
            }
        }
    }
    for (group, log) in &logs {
        let lengths = case
            .run
            .replicas
            .iter()
            .filter(|replica| replica.group == *group)
            .map(|replica| replica.holds.archived + replica.holds.leaves.len());
        let longest = lengths.max().unwrap_or(0);
        if longest < log.size {
            found.push((end, format!("{group}: {} leaves were applied, {longest} are left", log.size)));
        }
    }
    for (number, operation) in case.operations.iter().enumerate() {
        let Some(Answer::Checkpoint(checkpoint)) = operation.answer() else { continue };
        let group = checkpoint.group.parse().unwrap_or(GroupId::Audit(0));
        let of_year = logs.get(&group).and_then(|log| log.years.get(&checkpoint.year));
        // Before its first event, a log has no year to name.
        let root = match checkpoint.size {
            0 => Some(empty_root()),
            size => of_year.and_then(|year| year.roots.get(size as usize)).copied(),
        };
        let first = of_year.map_or(checkpoint.first, |year| year.first);
        if root.map(|root| root.to_vec()).as_ref() != Some(&checkpoint.root) || first != checkpoint.first {
            let what = format!(
                "checkpoint {number} of size {} is no prefix of the log of {} at the end",
                checkpoint.size, checkpoint.year
            );
            found.push((operation.begun_ms, what));
        }
        let (Call::Checkpoint { message }, Some(old)) =
            (&operation.call, of_year.and_then(|year| year.roots.get(message_size(&operation.call))))
        else {
            continue;
        };
        let proof: Vec<Hash> =
            checkpoint.consistency.iter().filter_map(|hash| Hash::try_from(hash.as_slice()).ok()).collect();
        let root = Hash::try_from(checkpoint.root.as_slice()).unwrap_or_default();
        if message.old_size > 0
            && let Err(error) = check_consistency(message.old_size, checkpoint.size, &proof, *old, root)
        {
            found.push((operation.begun_ms, format!("checkpoint {number} has an invalid consistency proof: {error}")));
        }
    }
    found
}

/// A year of a log.
struct Year {
    /// The index of its first event.
    first: u64,
    frontier: Frontier,
    /// The Merkle root at each size of the year's log.
    roots: Vec<Hash>,
}

/// A log as it was applied.
#[derive(Default)]
struct Log {
    size: usize,
    years: BTreeMap<u32, Year>,
    sequences: Sequences,
}

impl Log {
    fn push(&mut self, index: u64, leaf: &StoredLeaf) -> Result<(), String> {
        if self.size as u64 != index {
            return Err(format!("leaf {index} was applied, but an earlier leaf is missing"));
        }
        self.size += 1;
        // An undecodable leaf is reported by its reader, and counts towards the year of the previous leaf.
        let decoded = leaf.open(index).ok();
        let before = self.years.last_key_value().map(|(year, log)| (*year, log));
        let year = match &decoded {
            Some(decoded) => u32::from(year_of(UnixMillis(decoded.recorded_ms))),
            None => before.map_or(0, |(year, _)| year),
        };
        let ended = before.filter(|(before, _)| *before != year).map(|(year, log)| YearEnd {
            year: year as u16,
            size: log.frontier.size(),
            root: log.frontier.root(),
        });
        if decoded.as_ref().is_some_and(|decoded| decoded.follows != ended) {
            return Err(format!("leaf {index} misstates the size or root of the year before {year}"));
        }
        let new = || Year { first: index, frontier: Frontier::default(), roots: vec![empty_root()] };
        let log = self.years.entry(year).or_insert_with(new);
        log.frontier.append(leaf.hash());
        log.roots.push(log.frontier.root());
        decoded.map_or(Ok(()), |decoded| self.sequences.take(&decoded)).map_err(|gap| gap.to_string())
    }
}

/// The size that a checkpoint was to be proven against.
fn message_size(call: &Call) -> usize {
    match call {
        Call::Checkpoint { message } => message.old_size as usize,
        _ => 0,
    }
}
