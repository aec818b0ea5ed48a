//! One message of a carrier, whatever its format was.

use std::collections::{BTreeMap, BTreeSet};

use super::{Journey, Sent, Status, Traveller};

crate::coded! {
    /// What a message does. Of messages with the same time, the higher number counts as later.
    pub enum Action {
        1 "reservations" => Reservations,
        2 "list" => List,
        3 "change" => Change,
        4 "cancel" => Cancel,
        5 "close" => Close,
        6 "close-on-board" => CloseOnBoard,
        7 "close-not-on-board" => CloseNotOnBoard,
        8 "cancel-journey" => CancelJourney,
    }
}

/// A message's position in a list that was sent in parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Part {
    /// Counted from 1.
    pub number: u32,
    pub is_last: bool,
}

impl Part {
    /// A part that was cut short. It shows that its list exists, and does not count as received.
    pub const TRUNCATED: Self = Self { number: 0, is_last: false };
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    pub journey: Journey,
    pub action: Action,
    pub sent: Sent,
    pub part: Option<Part>,
    /// Crew lists number their parts apart from passenger lists.
    pub is_crew_list: bool,
    pub travellers: Vec<Traveller>,
}

impl Message {
    /// Applies the size limits, and derives what follows from the action.
    pub fn normalised(mut self) -> Self {
        self.sent.rank = self.action.number();
        if self.sent.revision == 0 {
            self.sent.reference.clear();
        }
        let booked = (self.action == Action::Reservations).then_some(Status::Booked);
        let normalise = |traveller: Traveller| Traveller { status: booked.or(traveller.status), ..traveller }.bounded();
        self.travellers = self.travellers.into_iter().map(normalise).collect();
        self
    }

    /// Whether its lines refer to travellers of other messages.
    pub fn refers_back(&self) -> bool {
        self.action > Action::Change
    }

    /// The travellers to store and screen, each with the key of its entry. `known` holds the selectors (digests of a
    /// reference or name) of the flight's existing entries. It is needed because a close-out may name somebody who was
    /// never announced, or give a known reference another name.
    pub fn statements(&self, known: &BTreeSet<u64>) -> Vec<(String, &Traveller)> {
        let is_stated = |it: &&Traveller| match self.action {
            Action::Reservations | Action::List | Action::Change => true,
            Action::Close | Action::CloseOnBoard => {
                let is_known = it.selector().is_some_and(|selector| known.contains(&selector))
                    && known.contains(&it.name_selector());
                (!it.name().is_empty() && !is_known) || !it.documents.is_empty()
            }
            Action::Cancel | Action::CloseNotOnBoard | Action::CancelJourney => false,
        };
        let mut stated: Vec<_> = self.travellers.iter().filter(is_stated).map(|it| (it.key(), it)).collect();
        let mut identities = BTreeMap::<String, BTreeSet<u64>>::new();
        for (key, traveller) in &stated {
            identities.entry(key.clone()).or_default().insert(traveller.identity());
        }
        // Two people in one message never replace each other.
        for (key, traveller) in &mut stated {
            if identities.get(key.as_str()).is_some_and(|people| people.len() > 1) {
                *key = format!("{key}\n{}", traveller.identity());
            }
        }
        stated
    }
}
