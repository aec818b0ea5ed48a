//! Maps each slot to the replica that is read for it. While a slot moves, two groups have its rows. A reader of several
//! groups uses one [`Routing`] for all of them, and so sees each record once (decision 56).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use model::base::ids::{GroupId, SlotId, Token};
use model::base::known_bugs::{KnownBug, planted};
use model::cluster::scale::{Holdings, Moved};
use model::cluster::slot_move::Claim;
use model::cluster::slots::SlotSet;
use model::storage::tables::TOKENS;
use tokio::time::Instant;

use crate::error::GroupError;
use crate::group::Group;
use crate::groups::Groups;
use crate::machine::{Among, State};
use crate::remote::Query;
use crate::storage;

/// Where the slots were at one moment.
pub struct Routing {
    holdings: Holdings,
    /// For each records group, the change count of its holdings when this routing was built.
    moves: Vec<u64>,
    /// By slot.
    holders: Vec<Option<GroupId>>,
    shares: BTreeMap<GroupId, Share>,
    /// The group to name in the error if the shares do not cover every slot.
    lacking: Option<GroupId>,
}

/// One group's part of a read: its replica on this node, and the slots whose records are read from it.
#[derive(Clone)]
pub struct Share {
    group: Group,
    slots: SlotSet,
    moves: u64,
    moved: Arc<Moved>,
}

fn behind(group: GroupId) -> GroupError {
    GroupError::Unavailable { group, reason: "slots have moved, and this node has not followed them yet".into() }
}

impl Routing {
    pub(crate) fn of(groups: &Groups) -> Result<Self, GroupError> {
        let first = groups.get(GroupId::Directory)?.read(|state| state.slot_map())?;
        let none = || GroupError::Unavailable { group: GroupId::Directory, reason: "it has no slot map yet".into() };
        let moves_by_group: Vec<_> = groups.records().map(|group| (group, group.machine().moved())).collect();
        let reports = moves_by_group.iter().map(|(group, (_, moved))| (group.id(), moved.clone())).collect();
        let holdings = Holdings { first: first.ok_or_else(none)?, groups: reports };
        let holders: Vec<_> = SlotSet::all().iter().map(|slot| holdings.answers(slot)).collect();
        let (mut queried, moves) = (holdings.asked(), moves_by_group.iter().map(|(_, (moves, _))| *moves).collect());
        queried.retain(|group| !groups.is_removed(*group));
        let mut shares = BTreeMap::new();
        for (group, (moves, moved)) in moves_by_group.into_iter().filter(|(group, _)| queried.contains(&group.id())) {
            let held_slots = SlotSet::all().iter().zip(&holders).filter(|(_, holder)| **holder == Some(group.id()));
            let slots = held_slots.map(|(slot, _)| slot).collect();
            shares.insert(group.id(), Share { group: group.clone(), slots, moves, moved });
        }
        let unheld = || queried.last().filter(|_| holders.contains(&None));
        let lacking = queried.iter().find(|group| !shares.contains_key(group)).or_else(unheld).copied();
        Ok(Self { holdings, moves, holders, shares, lacking })
    }

    /// Whether the replicas' holdings are unchanged since this routing was built.
    pub(crate) fn is_of(&self, groups: &Groups) -> bool {
        let mut known = self.moves.iter();
        // `moves()` needs no lock, and is ahead of `moved()` only during a change.
        let is_same =
            |group: &Group, moves: u64| group.machine().moves() == moves || group.machine().moved().0 == moves;
        groups.records().all(|group| known.next().is_some_and(|moves| is_same(group, *moves))) && known.next().is_none()
    }

    /// The holdings that each group reported.
    pub fn holdings(&self) -> &Holdings {
        &self.holdings
    }

    /// The shares of the groups that a query reads, in group order.
    pub fn shares(&self) -> impl Iterator<Item = &Share> {
        self.shares.values()
    }

    /// A group's share, if queries read that group.
    pub fn share(&self, group: GroupId) -> Option<&Share> {
        self.shares.get(&group)
    }

    /// Fails unless the shares cover every slot: a slot may have left one replica and not reached another, or a group
    /// may not have started here.
    pub fn whole(&self) -> Result<(), GroupError> {
        self.lacking.map_or(Ok(()), |group| Err(behind(group)))
    }

    /// Runs a query on every share at once. It fails, naming the group, unless every slot is covered.
    pub async fn query_all<Q: Query>(&self, query: &Q) -> Result<Vec<Q::Output>, GroupError> {
        self.whole()?;
        let answers = join_all(Vec::from_iter(self.shares().map(|share| share.query(query)))).await;
        answers.into_iter().filter(|answer| answer.is_ok() || !planted(KnownBug::SkippedShard)).collect()
    }

    /// The share that has a slot.
    pub fn holder(&self, slot: SlotId) -> Result<&Share, GroupError> {
        let holder = self.holders.get(usize::from(slot.0)).copied().flatten();
        holder.and_then(|group| self.share(group)).ok_or_else(|| behind(self.lacking.unwrap_or(GroupId::Directory)))
    }

    /// Whether a slot has ever changed its owner.
    pub fn has_moved(&self, slot: SlotId) -> bool {
        self.shares.keys().any(|group| self.holdings.of(*group, slot).epoch > 1)
    }

    /// The group that accepts writes to a slot. None while the slot is briefly between two groups.
    pub fn taker(&self, slot: SlotId) -> Option<GroupId> {
        self.holdings.taker(slot)
    }
}

impl Share {
    /// The replica.
    pub fn group(&self) -> &Group {
        &self.group
    }

    /// Its group.
    pub fn id(&self) -> GroupId {
        self.group.id()
    }

    /// Its slots.
    pub fn slots(&self) -> SlotSet {
        self.slots
    }

    /// Reads a consistent view of the replica, without the rows of other slots. Fails if it has since released one of
    /// these slots.
    pub fn read<T>(&self, read: impl FnOnce(State<'_>) -> storage::Result<T>) -> Result<T, GroupError> {
        self.read_as(false, read)
    }

    /// Like [`Self::read`], for a reader that needs only lookouts and reported documents ([`Group::read_watch`]).
    pub fn read_watch<T>(&self, read: impl FnOnce(State<'_>) -> storage::Result<T>) -> Result<T, GroupError> {
        self.read_as(true, read)
    }

    /// Whether [`Self::read_watch`] would find no record with a token. It reads nothing, so `false` proves nothing.
    #[doc(hidden)]
    pub fn lacks_token(&self, token: Token) -> bool {
        self.group.machine().lacks(&TOKENS.prefix(&(token,))) && self.is_unchanged()
    }

    /// The stored row with the applied log position, as [`Self::read_watch`] would find it. None unless the row is
    /// cached in memory and no slot has moved.
    #[doc(hidden)]
    pub fn position_row(&self) -> Option<Vec<u8>> {
        self.group.machine().remembered(storage::keys::APPLIED)?.filter(|_| self.is_unchanged())
    }

    /// Whether the replica still serves the same copy, with the same slots.
    #[doc(hidden)]
    pub fn is_unchanged(&self) -> bool {
        self.group.machine().moves() == self.moves
    }

    /// Runs a query on these slots, here or on a node that has a replica.
    pub async fn query<Q: Query>(&self, query: &Q) -> Result<Q::Output, GroupError> {
        self.group.query_among(query, Some(self.slots), || self.read(|state| query.run(state, &self.slots))).await
    }

    fn read_as<T>(&self, is_watch: bool, read: impl FnOnce(State<'_>) -> storage::Result<T>) -> Result<T, GroupError> {
        let read = self.group.read_as(is_watch, |state| {
            let is_lost = |slot, claim, adopted| {
                self.slots.contains(slot) && (adopted || !matches!(claim, Claim::Owns(_) | Claim::Keeps(_)))
            };
            match self.any_since(state, is_lost)? {
                true => Ok(None),
                false => read(State(&Among(state.0, &self.slots))).map(Some),
            }
        });
        read?.ok_or_else(|| behind(self.id()))
    }

    /// Whether the state being read has adopted a slot since this routing was built. If so, the answer does not cover
    /// everything up to its position.
    pub fn has_gained(&self, state: State<'_>) -> storage::Result<bool> {
        self.any_since(state, |_, _, adopted| adopted)
    }

    /// Whether any slot now satisfies `predicate`; false if no slot has moved. The predicate gets the slot, its current
    /// claim, and whether the group has adopted it since this routing was built.
    fn any_since(&self, state: State<'_>, predicate: impl Fn(SlotId, Claim, bool) -> bool) -> storage::Result<bool> {
        if self.group.machine().moves() == self.moves {
            return Ok(false);
        }
        // A slot's first ownership is not an adoption.
        let epoch_at_routing = |slot| self.moved.get(slot).map_or(1, |held| held.holding.epoch.max(1));
        let moved = state.moved()?;
        Ok(moved
            .iter()
            .any(|(slot, held)| predicate(*slot, held.holding.claim(), held.holding.epoch > epoch_at_routing(slot))))
    }
}

impl Groups {
    /// The replicas that an answer depends on. Records groups that never had a slot are excluded. Any audit group
    /// suffices, so only the most recently heard one is included.
    pub fn in_use(&self) -> impl Iterator<Item = &Group> {
        let routing = self.routing().ok();
        let is_queried = move |group| routing.as_ref().is_none_or(|routing| routing.share(group).is_some());
        let log = self.audit().min_by_key(|group| group.staleness().unwrap_or(Duration::MAX));
        let others =
            self.get(GroupId::Directory).into_iter().chain(self.records().filter(move |it| is_queried(it.id())));
        others.chain(log)
    }

    /// The routing, once every replica that it reads has applied all previously acknowledged writes (linearizable).
    pub async fn linearize(&self, deadline: Duration) -> Result<Arc<Routing>, GroupError> {
        let (end, mut fresh) = (Instant::now() + deadline, BTreeSet::new());
        loop {
            // Entries that one replica has just applied may point to another group.
            let routing = self.routing()?;
            let rest: Vec<&Share> = routing.shares().filter(|share| fresh.insert(share.id())).collect();
            if rest.is_empty() {
                return routing.whole().map(|()| routing.clone());
            }
            let left = end.saturating_duration_since(Instant::now());
            try_join_all(rest.iter().map(|share| share.group.linearize(left))).await?;
        }
    }

    /// Like [`Self::linearize`] for one slot, which needs only its owner.
    pub async fn linearize_slot(&self, slot: SlotId, deadline: Duration) -> Result<Share, GroupError> {
        let end = Instant::now() + deadline;
        let left = || end.saturating_duration_since(Instant::now());
        if let Ok(holder) = self.routing()?.holder(slot).map(Share::id) {
            self.get(holder)?.linearize(left()).await?;
            let routing = self.routing()?;
            let owns = matches!(routing.holdings.of(holder, slot).claim(), Claim::Owns(_));
            if let Some(share) = routing.holder(slot).ok().filter(|share| owns && share.id() == holder) {
                return Ok(share.clone());
            }
        }
        self.linearize(left()).await?.holder(slot).cloned()
    }
}
