//! Orders a carrier's statements by their own time stamps and revision numbers, never by when they arrived.

use serde::{Deserialize, Serialize};

use super::{Arrangements, ReturnAddress};
use crate::base::time::UnixMillis;

/// The maximum number of statements that are stored separately. Beyond this, two neighbours are combined.
pub(super) const STATEMENTS_MAX: usize = 16;

/// The sort key that orders one sender's messages.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Sent {
    pub at: UnixMillis,
    /// The interchange's number. It orders messages within a minute, because EDIFACT times have no seconds.
    pub sequence: u64,
    /// Breaks the remaining ties: a list precedes its changes.
    pub rank: u16,
    /// 0: none.
    pub revision: u64,
    /// The reference of the list that `revision` belongs to. Empty if there is no revision.
    pub reference: String,
}

impl Sent {
    /// Whether this is a higher revision of the same reference.
    pub fn revises(&self, other: &Self) -> bool {
        other.revision > 0 && self.revision > other.revision && self.reference == other.reference
    }

    fn time(&self) -> (UnixMillis, u64, u16) {
        (self.at, self.sequence, self.rank)
    }
}

/// Sorts by time, but a revision that was sent after a higher one counts as sent just before that.
pub(super) fn in_order<T: Ord>(statements: Vec<(Sent, T)>) -> Vec<(Sent, T)> {
    let sort_key = |sent: &Sent| {
        let higher = statements.iter().filter(|(other, _)| other.revises(sent));
        (higher.fold(sent.time(), |time, (other, _)| time.min(other.time())), sent.revision)
    };
    let sort_keys: Vec<_> = statements.iter().map(|(sent, _)| sort_key(sent)).collect();
    let mut keyed: Vec<_> = sort_keys.into_iter().zip(statements).collect();
    keyed.sort();
    keyed.into_iter().map(|(_, statement)| statement).collect()
}

/// A statement that may leave out what an older one said.
pub trait Overlay: Clone + Default + Ord {
    /// This statement, completed from an older one.
    fn over(self, older: Self) -> Self;

    /// Whether the other statement contains all of this one's significant values, so that this one need not be kept as
    /// a version of its own.
    fn is_within(&self, _other: &Self) -> bool {
        true
    }
}

/// Gives each empty field its older value.
pub(super) fn inherit<const N: usize>(fields: [(&mut String, String); N]) {
    for (field, older) in fields.into_iter().filter(|(field, _)| field.is_empty()) {
        *field = older;
    }
}

/// What was stated about one thing, oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History<T>(
    pub(super) Vec<(Sent, T)>,
    /// The addresses of the systems that sent the statements. A `Passenger` stores them as its extension.
    #[serde(skip)]
    pub(super) Option<Vec<ReturnAddress>>,
    /// The officers' arrangements, also stored in the extension of a `Passenger`. They are kept here because
    /// `Passenger` is a released type and cannot gain fields.
    #[serde(skip)]
    pub(super) Option<Box<Arrangements>>,
);

impl<T: Overlay> History<T> {
    /// Adds a statement. A repeated revision keeps its first time; any other repeat counts as new.
    pub fn add(&mut self, sent: &Sent, statement: &T) {
        let is_same = |known: &Sent| known.revision == sent.revision && known.reference == sent.reference;
        match self.0.iter_mut().find(|(known, recorded)| is_same(known) && recorded == statement) {
            Some((known, _)) if sent.revision > 0 => *known = sent.clone().min(known.clone()),
            Some((known, _)) => *known = sent.clone().max(known.clone()),
            None => self.0.push((sent.clone(), statement.clone())),
        }
        self.0 = in_order(std::mem::take(&mut self.0));
        if self.0.len() > STATEMENTS_MAX {
            let oldest_other = usize::from(self.0[0].1 == *statement);
            *self = self.shortened().unwrap_or_else(|| self.combined(oldest_other));
        }
    }

    /// Adds a statement as if it had been sent just after all others.
    pub(super) fn add_as_latest(&mut self, statement: &T) {
        let (at, sequence, rank) = self.0.iter().map(|(sent, _)| sent.time()).max().unwrap_or_default();
        self.add(&Sent { at, sequence, rank: rank.saturating_add(1), ..Sent::default() }, statement);
    }

    /// This history with one statement merged into the next.
    fn combined(&self, index: usize) -> Self {
        let mut shorter = self.clone();
        let (_, older) = shorter.0.remove(index);
        shorter.0[index].1 = shorter.0[index].1.clone().over(older);
        shorter
    }

    /// This history with one statement fewer, if that loses no version.
    fn shortened(&self) -> Option<Self> {
        let versions = self.versions();
        (0..self.0.len() - 1).map(|index| self.combined(index)).find(|shorter| {
            let remaining = shorter.versions();
            remaining.first() == versions.first()
                && versions.iter().all(|old| remaining.iter().any(|it| old.is_within(it)))
        })
    }

    /// The current state, followed by every different earlier state. Fields that an earlier statement omitted are
    /// filled in from later ones.
    pub(super) fn versions(&self) -> Vec<T> {
        let mut states: Vec<T> = Vec::new();
        for (_, recorded) in &self.0 {
            states.push(states.last().map_or_else(|| recorded.clone(), |older| recorded.clone().over(older.clone())));
        }
        let (mut versions, mut later) = (Vec::<T>::new(), None::<T>);
        for state in states.into_iter().rev() {
            let state = match later {
                Some(later) => state.over(later),
                None => state,
            };
            if !versions.iter().any(|known| state.is_within(known)) {
                versions.push(state.clone());
            }
            later = Some(state);
        }
        versions
    }

    /// The current state.
    pub fn current(&self) -> T {
        self.0.iter().map(|(_, recorded)| recorded.clone()).reduce(|older, newer| newer.over(older)).unwrap_or_default()
    }
}
