//! Tests of links between records of two groups. Whatever happens to messages in transit, once all are delivered each
//! end lists exactly its links that are in force.

use std::collections::BTreeSet;

use proptest::prelude::*;

use crate::base::error::RefusalCode;
use crate::base::ids::{AgencyId, RecordId};
use crate::cluster::outbox::{Destination, Message, Posted};
use crate::command::acknowledge::Acknowledge;
use crate::command::create_link::CreateLink;
use crate::command::deliver::Deliver;
use crate::command::end_link::EndLink;
use crate::command::envelope::Envelope;
use crate::command::testing::{World, code, draft, event, system};
use crate::command::{Command, Outcome};
use crate::records::record::{AccessLevel, Dataset, Draft, RecordKind};
use crate::storage::view::View;

const GROUPS: u16 = 2;

/// The group that owns a record's slot.
fn owner(id: RecordId) -> usize {
    usize::from(id.slot().0 % GROUPS)
}

/// A numbered record. Records alternate between the two groups.
fn record(number: u8) -> RecordId {
    RecordId([number; 16])
}

struct Groups {
    worlds: Vec<World>,
    /// Every link that was made, with its ends, and whether it is in force.
    links: Vec<(RecordId, [RecordId; 2], bool)>,
    /// Earlier proposals, kept for retries.
    proposed: Vec<(usize, Envelope)>,
}

impl Groups {
    fn new() -> Self {
        let worlds = (0..GROUPS).map(|number| World::records(number, GROUPS)).collect();
        Self { worlds, links: Vec::new(), proposed: Vec::new() }
    }

    fn propose(&mut self, group: usize, envelope: Envelope) -> Outcome {
        self.proposed.push((group, envelope.clone()));
        self.worlds[group].apply(&envelope)
    }

    fn link(&mut self, ends: [RecordId; 2]) -> Outcome {
        // One world generates all request ids, so that they are unique.
        let mut envelope = self.worlds[0].envelope(Command::Tick(()));
        let id = RecordId::of_request(envelope.request);
        let draft = Draft { kind: RecordKind::Link, ..draft(id, "a link") };
        envelope.command = Command::CreateLink(CreateLink { draft, ends, event: event() });
        let outcome = self.propose(owner(id), envelope);
        if matches!(outcome, Outcome::Changed(_)) {
            self.links.push((id, ends, true));
        }
        outcome
    }

    fn end(&mut self, at: usize) -> Outcome {
        let id = self.links[at].0;
        let command = Command::EndLink(EndLink { dataset: Dataset::Tecs, id, event: event() });
        let envelope = self.worlds[0].envelope(command);
        self.links[at].2 = false;
        self.propose(owner(id), envelope)
    }

    /// The link messages still in a group's outbox.
    fn waiting(&self, group: usize) -> Vec<Posted> {
        let posts = self.worlds[group].posts().into_iter();
        posts.filter(|posted| matches!(posted.message, Message::Link(_))).collect()
    }

    /// Delivers each message to the group that owns its slot. The acknowledgement may be lost.
    fn deliver(&mut self, from: usize, messages: Vec<Posted>, is_acknowledged: bool) {
        for to in 0..self.worlds.len() {
            let is_for = |posted: &&Posted| match posted.lane.to {
                Destination::Slot(slot) => usize::from(slot.0 % GROUPS) == to,
                Destination::Group(_) => false,
            };
            let messages: Vec<Posted> = messages.iter().filter(is_for).cloned().collect();
            if messages.is_empty() {
                continue;
            }
            let Outcome::Delivered(lanes) = self.worlds[to].apply(&system(Command::Deliver(Deliver { messages })))
            else {
                panic!("group {to} takes what is for its slots");
            };
            if is_acknowledged {
                self.worlds[from].apply(&system(Command::Acknowledge(Acknowledge { lanes })));
            }
        }
    }

    /// Delivers all that is left, in order.
    fn settle(&mut self) {
        for from in 0..self.worlds.len() {
            let messages = self.waiting(from);
            self.deliver(from, messages, true);
            assert!(self.waiting(from).is_empty(), "nothing is left");
        }
    }

    /// The links that a record lists.
    fn found(&self, id: RecordId) -> BTreeSet<RecordId> {
        self.worlds[owner(id)].linked(id, usize::MAX).expect("reads").into_iter().collect()
    }

    /// The links that it should list.
    fn in_force(&self, id: RecordId) -> BTreeSet<RecordId> {
        self.links.iter().filter(|(_, ends, holds)| *holds && ends.contains(&id)).map(|(link, ..)| *link).collect()
    }
}

#[test]
fn both_ends_know_a_link_and_forget_it_when_it_ends() {
    let mut groups = Groups::new();
    let ends = [record(2), record(3)];
    assert_ne!(owner(ends[0]), owner(ends[1]), "the ends must be in different groups");
    assert!(matches!(groups.link(ends), Outcome::Changed(_)));
    assert!(groups.found(ends[0]).is_empty() && groups.found(ends[1]).is_empty(), "nothing is delivered yet");
    groups.settle();
    let link = groups.links[0].0;
    assert_eq!((groups.found(ends[0]), groups.found(ends[1])), ([link].into(), [link].into()));
    assert!(matches!(groups.end(0), Outcome::Changed(changed) if changed.version == 2));
    groups.settle();
    assert!(groups.found(ends[0]).is_empty() && groups.found(ends[1]).is_empty());
    let again = groups.end(0);
    assert!(matches!(&again, Outcome::Changed(changed) if changed.change.is_none()), "{again:?}");
    assert!(groups.waiting(owner(link)).is_empty(), "nobody is notified twice");
}

#[test]
fn an_invalid_link_is_refused() {
    let mut groups = Groups::new();
    assert_eq!(code(&groups.link([record(2), record(2)])), Some(RefusalCode::Invalid));
    let mut restricted = groups.worlds[0].envelope(Command::Tick(()));
    let id = RecordId::of_request(restricted.request);
    let draft = Draft { kind: RecordKind::Link, level: AccessLevel::Three, ..draft(id, "a link") };
    restricted.command = Command::CreateLink(CreateLink { draft, ends: [record(2), record(3)], event: event() });
    assert_eq!(code(&groups.propose(owner(id), restricted)), Some(RefusalCode::Invalid));

    let mut world = World::default();
    let lookout = world.created("a lookout");
    let end = world.envelope(Command::EndLink(EndLink { dataset: Dataset::Tecs, id: lookout, event: event() }));
    assert_eq!(code(&world.apply(&end)), Some(RefusalCode::NoRecordAvailable), "a lookout is no link");
    assert_eq!(world.history(lookout), [1], "the lookout is unchanged");
}

/// R20 applies to links as to any record.
#[test]
fn r20_only_the_agency_that_made_a_link_ends_it() {
    let mut groups = Groups::new();
    groups.link([record(2), record(3)]);
    let id = groups.links[0].0;
    let mut end = groups.worlds[0].envelope(Command::EndLink(EndLink { dataset: Dataset::Tecs, id, event: event() }));
    end.caller.as_mut().expect("a caller").agency = AgencyId::new("ICE").expect("a code");
    assert_eq!(code(&groups.propose(owner(id), end)), Some(RefusalCode::Owner));
}

#[test]
fn a_group_accepts_nothing_for_another_groups_slot() {
    let mut groups = Groups::new();
    groups.link([record(2), record(4)]);
    let from = owner(groups.links[0].0);
    let messages = groups.waiting(from);
    let wrong = 1 - owner(record(2));
    let outcome = groups.worlds[wrong].apply(&system(Command::Deliver(Deliver { messages })));
    assert_eq!(code(&outcome), Some(RefusalCode::WrongGroup));
    assert!(groups.worlds[wrong].linked(record(2), 9).expect("reads").is_empty());
}

/// What happens to links and to the messages about them.
#[derive(Debug, Clone)]
enum Event {
    Link(u8, u8),
    End(usize),
    /// A request is retried.
    Retry(usize),
    /// Some of a group's messages are delivered, possibly out of order or with a gap. The acknowledgement may be lost.
    Deliver {
        from: usize,
        skip: usize,
        take: usize,
        is_acknowledged: bool,
    },
}

fn some_event() -> impl Strategy<Value = Event> {
    prop_oneof![
        3 => (2u8..7, 2u8..7).prop_map(|(from, to)| Event::Link(from, to)),
        2 => any::<usize>().prop_map(Event::End),
        1 => any::<usize>().prop_map(Event::Retry),
        4 => (0..usize::from(GROUPS), 0usize..4, 1usize..6, any::<bool>())
            .prop_map(|(from, skip, take, is_acknowledged)| Event::Deliver { from, skip, take, is_acknowledged }),
    ]
}

proptest! {
    #[test]
    fn once_all_is_delivered_both_ends_know_the_same_links(events in proptest::collection::vec(some_event(), 0..40)) {
        let mut groups = Groups::new();
        for event in events {
            match event {
                Event::Link(from, to) => drop(groups.link([record(from), record(to)])),
                Event::End(at) if !groups.links.is_empty() => drop(groups.end(at % groups.links.len())),
                Event::Retry(at) if !groups.proposed.is_empty() => {
                    let (group, envelope) = groups.proposed[at % groups.proposed.len()].clone();
                    groups.worlds[group].apply(&envelope);
                }
                Event::Deliver { from, skip, take, is_acknowledged } => {
                    let some = groups.waiting(from).into_iter().skip(skip).take(take).collect();
                    groups.deliver(from, some, is_acknowledged);
                }
                Event::End(_) | Event::Retry(_) => {}
            }
        }
        groups.settle();
        for number in 2..7 {
            prop_assert_eq!(groups.found(record(number)), groups.in_force(record(number)), "record {}", number);
        }
    }
}
