//! Models outbox delivery: each message takes effect once, in the order of its queue, and is not discarded before that
//! (Durable, for events).
//!
//! Runs `model::command::decide` for `CreateRecord` (which posts), `Deliver` and `Acknowledge`; a round is what
//! `raft/src/outbox/` does. A records group has two replicas. Either may believe that it is the leader and deliver, and
//! one may lag by any amount. This covers every leader change and crash, since a replica has always applied a prefix of
//! the log.
//!
//! Bounds: 3 messages, in one outbox queue (`Lane`) or in two, and rounds of at most 2; each delivery and each answer
//! arrives at any time, any number of times or never, and the replica that lags does so without bound. Explored
//! exhaustively, whatever the depth.

use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::{GroupId, RecordId, SlotId};
use model::cluster::outbox::{Lane, Posted};
use model::cluster::slots::SlotMap;
use model::command::Outcome;
use model::command::envelope::Envelope;
use stateright::{Model, Property};

use crate::support::{
    AUDIT, BEGIN, Group, Held, Recorded, acknowledge, create, deliver, envelope_for, fails, holds, request,
};

/// Messages that one round delivers.
const ROUND_MAX: usize = 2;
/// The slot of each write. Writes to the same slot happen in the order listed.
const ONE_LANE: [u16; 3] = [0, 0, 0];
const TWO_LANES: [u16; 3] = [0, 0, 1];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mistake {
    /// A replica that was restored from a snapshot has no cursors.
    SnapshotWithoutCursors,
    /// The sender discards what it has sent, rather than what the receiver has acknowledged.
    ForgetsOnceSent,
    /// A round takes the newest messages.
    NewestFirst,
}

struct Delivery {
    slots: [u16; 3],
    writes: Vec<Envelope>,
    mistake: Option<Mistake>,
}

impl Delivery {
    fn new(slots: [u16; 3], mistake: Option<Mistake>) -> Self {
        let write = |(number, slot): (usize, &u16)| {
            let request = request(SlotId(*slot), number as u8, BEGIN);
            envelope_for(request, create(request, number as u8), BEGIN)
        };
        Self { slots, writes: slots.iter().enumerate().map(write).collect(), mistake }
    }
}

/// An entry of the source's log.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Entry {
    Write(usize),
    Acknowledge(Cursors),
}

type Cursors = Vec<(Lane, u64)>;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct State {
    source: Group,
    /// A replica of the source that lags, and the entries that it lacks.
    behind: Group,
    lacking: Vec<Entry>,
    audit: Group,
    /// Every message that was ever posted.
    posted: BTreeMap<(Lane, u64), Held<Posted>>,
    /// Sent deliveries, and the cursors that the receiver returned.
    sent: BTreeSet<Cursors>,
    receipts: BTreeSet<Cursors>,
    /// Whether a delivery was a pure duplicate, and whether the lagging replica sent messages that were already
    /// discarded.
    again: bool,
    late: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Action {
    Write(usize),
    /// The replica that lags applies one entry.
    CatchUp,
    /// A replica that believes it is the leader starts a round.
    Round {
        behind: bool,
    },
    Arrive(Cursors),
    Acknowledge(Cursors),
    /// The audit group continues on a replica that was restored from a snapshot.
    Restore,
}

/// The messages that a round of a replica takes.
fn round(replica: &Group, mistake: Option<Mistake>) -> Cursors {
    let all = replica.outbox.keys().copied();
    match mistake {
        Some(Mistake::NewestFirst) => {
            let mut newest: Cursors = all.rev().take(ROUND_MAX).collect();
            newest.reverse();
            newest
        }
        _ => all.take(ROUND_MAX).collect(),
    }
}

impl State {
    fn envelope_of(&self, entry: &Entry, writes: &[Envelope]) -> Envelope {
        match entry {
            Entry::Write(number) => writes[*number].clone(),
            Entry::Acknowledge(lanes) => acknowledge(lanes.clone()),
        }
    }

    fn messages(&self, delivery: &Cursors) -> Vec<Posted> {
        delivery.iter().map(|key| (*self.posted[key]).clone()).collect()
    }

    /// Proposes an entry to the source. Entries that change nothing are not kept.
    fn propose(&mut self, entry: Entry, writes: &[Envelope]) -> bool {
        let before = self.source.clone();
        self.source.apply(&self.envelope_of(&entry, writes));
        if self.source == before {
            return false;
        }
        self.posted.extend(self.source.outbox.iter().map(|(key, posted)| (*key, posted.clone())));
        self.lacking.push(entry);
        true
    }

    fn written(&self, number: usize, writes: &[Envelope]) -> bool {
        self.source.version(RecordId::of_request(writes[number].request)) > 0
    }

    /// The sequence numbers of each queue's leaves; None if a leaf matches no message.
    fn taken(&self) -> Option<BTreeMap<Lane, Vec<u64>>> {
        let key_of_event: BTreeMap<Recorded, (Lane, u64)> = self
            .posted
            .iter()
            .map(|(key, posted)| {
                let model::cluster::outbox::Message::Audit(event) = &posted.message else {
                    unreachable!("no directory")
                };
                (Recorded::of(&event.header), *key)
            })
            .collect();
        let mut lanes: BTreeMap<Lane, Vec<u64>> = BTreeMap::new();
        for leaf in &self.audit.leaves {
            let (lane, sequence) = key_of_event.get(leaf)?;
            lanes.entry(*lane).or_default().push(*sequence);
        }
        Some(lanes)
    }

    /// Whether the leader's successive rounds deliver everything once failures stop.
    fn heals(&self, mistake: Option<Mistake>) -> bool {
        let mut state = self.clone();
        for _ in 0..=self.posted.len() {
            let delivery = round(&state.source, mistake);
            if delivery.is_empty() {
                break;
            }
            let Outcome::Delivered(cursors) = state.audit.apply(&deliver(state.messages(&delivery))) else {
                return false;
            };
            state.source.apply(&acknowledge(cursors));
        }
        state.source.outbox.is_empty() && state.audit.leaves.len() == state.posted.len()
    }
}

impl Model for Delivery {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let source = Group::new(GroupId::Records(0), Some(SlotMap::even(1)));
        let (sent, receipts) = (BTreeSet::new(), BTreeSet::new());
        vec![State {
            behind: source.clone(),
            source,
            lacking: Vec::new(),
            audit: Group::new(AUDIT, None),
            posted: BTreeMap::new(),
            sent,
            receipts,
            again: false,
            late: false,
        }]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        for number in 0..self.writes.len() {
            // Fix the order of a slot's writes: other orders give the same states up to renaming.
            let waits = |before| self.slots[before] == self.slots[number] && !state.written(before, &self.writes);
            if !(0..number).any(waits) && !state.written(number, &self.writes) {
                actions.push(Action::Write(number));
            }
        }
        if !state.lacking.is_empty() {
            actions.push(Action::CatchUp);
        }
        actions.push(Action::Round { behind: false });
        actions.push(Action::Round { behind: true });
        actions.extend(state.sent.iter().cloned().map(Action::Arrive));
        actions.extend(state.receipts.iter().cloned().map(Action::Acknowledge));
        actions.push(Action::Restore);
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = last.clone();
        match action {
            Action::Write(number) => state.propose(Entry::Write(number), &self.writes).then_some(())?,
            Action::CatchUp => {
                let entry = state.lacking.remove(0);
                let envelope = state.envelope_of(&entry, &self.writes);
                state.behind.apply(&envelope);
            }
            Action::Round { behind } => {
                let delivery = round(if behind { &state.behind } else { &state.source }, self.mistake);
                if delivery.is_empty() {
                    return None;
                }
                state.late |= delivery.iter().any(|key| !state.source.outbox.contains_key(key));
                if self.mistake == Some(Mistake::ForgetsOnceSent) {
                    state.receipts.insert(delivery.clone());
                }
                state.sent.insert(delivery);
            }
            Action::Arrive(delivery) => {
                let leaves = state.audit.leaves.len();
                let outcome = state.audit.apply(&deliver(state.messages(&delivery)));
                let Outcome::Delivered(cursors) = outcome else { unreachable!("{outcome:?}") };
                state.again |= state.audit.leaves.len() == leaves;
                state.receipts.insert(cursors);
            }
            Action::Acknowledge(cursors) => {
                state.propose(Entry::Acknowledge(cursors), &self.writes).then_some(())?;
            }
            Action::Restore => match self.mistake {
                Some(Mistake::SnapshotWithoutCursors) => {
                    state.audit = state.audit.changed(|stored| stored.cursors.clear());
                }
                _ => return None,
            },
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONCE_IN_ORDER, |_, state: &State| {
                let Some(lanes) = state.taken() else { return false };
                lanes.values().all(|taken| taken.iter().copied().eq(1..=taken.len() as u64))
            }),
            Property::always(NOT_FORGOTTEN, |_, state: &State| {
                let Some(lanes) = state.taken() else { return false };
                let is_logged =
                    |(lane, sequence): &(Lane, u64)| lanes.get(lane).is_some_and(|all| all.contains(sequence));
                state.posted.keys().all(|key| is_logged(key) || state.source.outbox.contains_key(key))
            }),
            Property::always(HEALS, |model: &Delivery, state: &State| state.heals(model.mistake)),
            Property::sometimes("a delivery brings nothing new", |_, state: &State| state.again),
            Property::sometimes("a lagging replica sends discarded messages", |_, state: &State| state.late),
            Property::sometimes("everything is delivered and discarded", |model: &Delivery, state: &State| {
                state.audit.leaves.len() == model.writes.len() && state.source.outbox.is_empty()
            }),
        ]
    }
}

const ONCE_IN_ORDER: &str = "each message is one leaf, in the order of its queue";
const NOT_FORGOTTEN: &str = "undelivered messages are still in the outbox";
const HEALS: &str = "once nothing fails any more, everything arrives";

#[test]
fn messages_take_effect_once_in_order_and_are_not_forgotten_before() {
    holds("outbox, one lane", Delivery::new(ONE_LANE, None));
    holds("outbox, two lanes", Delivery::new(TWO_LANES, None));
}

#[test]
fn a_snapshot_without_cursors_is_detected() {
    let mistake = Some(Mistake::SnapshotWithoutCursors);
    fails("outbox, snapshot without cursors", || Delivery::new(TWO_LANES, mistake), ONCE_IN_ORDER);
}

#[test]
fn forgetting_what_was_only_sent_is_detected() {
    fails("outbox, forgets once sent", || Delivery::new(TWO_LANES, Some(Mistake::ForgetsOnceSent)), NOT_FORGOTTEN);
}

#[test]
fn sending_the_newest_first_is_detected() {
    fails("outbox, newest first", || Delivery::new(ONE_LANE, Some(Mistake::NewestFirst)), HEALS);
}
