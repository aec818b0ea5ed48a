//! An answer's event stands in the log at least once: an append whose outcome was lost is repeated, and then two leaves hold
//! the event, each with numbers of its own. Whoever counts what was done counts it once; whoever verifies sees that both say
//! the same.

use std::collections::{BTreeMap, VecDeque};

use super::leaf::Leaf;
use super::merkle::Hash;
use crate::base::limits::{REPEATED_WITHIN_MS, REPEATS_KEPT_MAX};
use crate::base::time::UnixMillis;

/// The event of an answer, by what tells it from others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Answer {
    /// Where its leaf stands in the log.
    pub index: u64,
    pub recorded: UnixMillis,
    /// The event's own id: a node draws one for each request that it answers.
    pub id: [u8; 16],
    /// The same for two leaves of one event alone.
    pub content: Hash,
}

impl Answer {
    /// The answer that a leaf is of. None of any other event: the parts of one change share an id, and so does what a request
    /// left in several groups.
    pub fn of(leaf: &Leaf) -> Option<Self> {
        leaf.header.answer?;
        let content = leaf.event_digest();
        Some(Self { index: leaf.index, recorded: UnixMillis(leaf.recorded_ms), id: leaf.header.id, content })
    }
}

/// What an answer is among those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repeat {
    /// It stands there for the first time.
    First,
    /// The leaf at this index is of the same event.
    Again(u64),
    /// The event at this index has its id and another content: one request has one answer, so one of the two was made up.
    Other(u64),
}

/// The answers of the last [`REPEATED_WITHIN_MS`], and [`REPEATS_KEPT_MAX`] of them at most.
#[derive(Debug, Default)]
pub struct Repeats {
    answers: BTreeMap<[u8; 16], (u64, Hash)>,
    /// Their ids, the oldest first.
    order: VecDeque<(UnixMillis, [u8; 16])>,
}

impl Repeats {
    /// Takes the next answer of the log.
    pub fn take(&mut self, answer: &Answer) -> Repeat {
        while let Some((at, id)) = self.order.front().copied()
            && (answer.recorded.since(at) > REPEATED_WITHIN_MS || self.order.len() >= REPEATS_KEPT_MAX)
        {
            self.order.pop_front();
            self.answers.remove(&id);
        }
        match self.answers.get(&answer.id) {
            Some((index, content)) if *content == answer.content => Repeat::Again(*index),
            Some((index, _)) => Repeat::Other(*index),
            None => {
                self.answers.insert(answer.id, (answer.index, answer.content));
                self.order.push_back((answer.recorded, answer.id));
                Repeat::First
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::leaf::{Numbers, StoredLeaf};
    use crate::command::testing::event;

    fn answer(index: u64, recorded_ms: u64, id: u64) -> Answer {
        let mut bytes = [0; 16];
        bytes[..8].copy_from_slice(&id.to_be_bytes());
        Answer { index, recorded: UnixMillis(recorded_ms), id: bytes, content: [7; 32] }
    }

    #[test]
    fn two_leaves_of_one_answer_are_told_from_two_answers_with_one_id() {
        let leaf = |index: u64, answer: Option<[u8; 32]>, user: &str| {
            let mut draft = event();
            (draft.header.answer, draft.header.user) = (answer, user.to_string());
            let numbers = Some(Numbers { session: None, port: index + 1 });
            let stored = StoredLeaf::record(&draft, index, UnixMillis(1_000 + index), numbers, None).expect("records");
            stored.open(index).expect("a leaf")
        };
        let mut repeats = Repeats::default();
        let mut take = |leaf: Leaf| Answer::of(&leaf).map(|answer| repeats.take(&answer));
        assert_eq!(take(leaf(0, Some([1; 32]), "officer")), Some(Repeat::First));
        assert_eq!(
            take(leaf(1, Some([1; 32]), "officer")),
            Some(Repeat::Again(0)),
            "its numbers and time are the log's"
        );
        assert_eq!(take(leaf(2, Some([2; 32]), "officer")), Some(Repeat::Other(0)), "another answer");
        assert_eq!(take(leaf(3, Some([1; 32]), "somebody-else")), Some(Repeat::Other(0)), "to somebody else");
        assert_eq!(take(leaf(4, None, "officer")), None, "a part of a change");
    }

    #[test]
    fn what_is_held_is_bounded_in_time_and_in_number() {
        let mut repeats = Repeats::default();
        assert_eq!(repeats.take(&answer(0, 0, 0)), Repeat::First);
        assert_eq!(repeats.take(&answer(1, REPEATED_WITHIN_MS, 0)), Repeat::Again(0));
        assert_eq!(repeats.take(&answer(2, REPEATED_WITHIN_MS + 1, 0)), Repeat::First);
        let most = REPEATS_KEPT_MAX as u64;
        for id in 1..=2 * most {
            assert_eq!(repeats.take(&answer(id, REPEATED_WITHIN_MS + 1, id)), Repeat::First);
        }
        assert_eq!((repeats.answers.len(), repeats.order.len()), (REPEATS_KEPT_MAX, REPEATS_KEPT_MAX));
        assert_eq!(repeats.take(&answer(9, REPEATED_WITHIN_MS + 1, 2 * most)), Repeat::Again(2 * most));
    }
}
