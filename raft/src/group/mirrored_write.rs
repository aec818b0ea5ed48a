//! Which writes a node without a replica waits to see in its own mirror.

use model::command::Command;
use model::command::mirror::may_change_watch_set;
use model::records::record::RecordKind;

/// Whether a command may change rows that a mirror has. An officer's decision changes none: its records are read from a
/// replica, which must have every write of the node that asks.
pub(super) fn may_change_mirrors(command: &Command) -> bool {
    match command {
        Command::WriteRecords(write) => !is_decision(write.records.iter().map(|(draft, _)| draft.kind)),
        other => may_change_watch_set(other),
    }
}

fn is_decision(mut kinds: impl Iterator<Item = RecordKind>) -> bool {
    kinds.all(|kind| matches!(kind, RecordKind::Crossing | RecordKind::I94 | RecordKind::Secondary))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_crossings_with_their_stays_and_referrals_are_not_awaited() {
        let beside_a_crossing = |kind: &RecordKind| is_decision([RecordKind::Crossing, *kind].into_iter());
        let kinds = Vec::from_iter(RecordKind::ALL.iter().copied().filter(beside_a_crossing));
        assert_eq!(kinds, [RecordKind::Crossing, RecordKind::Secondary, RecordKind::I94]);
    }
}
