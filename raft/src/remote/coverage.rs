//! Tracks up to which log index the records of each group have their pointers, the index rows that lead from a search
//! token to a record (decision 86). Used from feature level 14.
//!
//! Leaders report this in claims. A claim names only log indexes, so it stays true however late it arrives and
//! whichever node relays it. Each node works out a claim's age from what it has itself heard of the groups' logs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::Ordering;
use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use model::base::ids::GroupId;
use serde::{Deserialize, Serialize};

use super::{Call, Peer, decode, encode};
use crate::error::GroupError;
use crate::group::Group;
use crate::groups::Groups;
use crate::routing::{Routing, Share};

/// The name of the call between nodes.
pub(crate) const POINTER_CLAIM: &str = "pointer-claim";
const DEADLINE: Duration = Duration::from_millis(500);
/// The maximum number of claims that wait for this node's copies to reach the indexes that they need.
const WAITING_MAX: usize = 16;

type Indexes = BTreeMap<GroupId, u64>;

/// A leader's statement: once a node's copies of the groups have all applied the log indexes in `needed`, they hold the
/// pointers of every record written up to the log indexes in `pointed`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Claim {
    generation: u32,
    pointed: Indexes,
    needed: Indexes,
}

impl Claim {
    fn is_newer_than(&self, known: &Self) -> bool {
        let is_further = self.pointed.iter().any(|(group, index)| known.pointed.get(group) < Some(index));
        (is_further && self.generation == known.generation) || self.generation > known.generation
    }

    fn merge(&mut self, other: Self) {
        if other.generation > self.generation {
            *self = other;
        } else if other.generation == self.generation {
            for (own, others) in [(&mut self.pointed, other.pointed), (&mut self.needed, other.needed)] {
                for (group, index) in others {
                    let own = own.entry(group).or_default();
                    *own = index.max(*own);
                }
            }
        }
    }
}

/// The claims that a node knows. They are kept in memory only.
#[derive(Default)]
pub(crate) struct Claims {
    /// The claim for the groups that this node leads.
    own: Claim,
    waiting: VecDeque<Claim>,
    /// The union of the claims whose requirements this node's copies meet.
    accepted: Claim,
}

impl Claims {
    fn add(&mut self, claim: Claim) {
        if claim.is_newer_than(&self.accepted) && self.waiting.back() != Some(&claim) {
            self.waiting.push_back(claim);
            self.waiting.drain(..self.waiting.len().saturating_sub(WAITING_MAX));
        }
    }

    fn accept(&mut self, has_reached: impl Fn(GroupId, u64) -> bool) {
        for claim in std::mem::take(&mut self.waiting) {
            match claim.needed.iter().all(|(group, index)| has_reached(*group, *index)) {
                true => self.accepted.merge(claim),
                false => self.waiting.push_back(claim),
            }
        }
    }
}

impl Group {
    fn claims(&self) -> MutexGuard<'_, Claims> {
        self.shared().claims.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn answer_pointer_claim(&self) -> Result<Vec<u8>, GroupError> {
        let own = self.claims().own.clone();
        encode(self.id(), &own)
    }

    async fn pointer_claim_of(&self, peer: Peer) -> Result<Claim, GroupError> {
        let (id, body) = (self.id(), Default::default());
        let call = Call { name: POINTER_CLAIM, body, is_bulk: false, hedge_after: DEADLINE, deadline: DEADLINE };
        self.hedged(vec![peer], call, &|reply| decode(id, reply)).await
    }
}

impl Groups {
    /// Notes that the records of some groups have their pointers up to a log index. This node must have proposed or
    /// applied every entry that stored one.
    #[doc(hidden)]
    pub fn claim_pointers(&self, generation: u32, pointed: BTreeMap<GroupId, u64>) -> Result<(), GroupError> {
        let known = |group: &Group| group.applied_now().max(group.upstream().proposed.load(Ordering::Relaxed));
        let needed = self.routing()?.shares().map(|share| (share.id(), known(share.group()))).collect();
        let claim = Claim { generation, pointed, needed };
        self.get(GroupId::Directory)?.claims().own = claim.clone();
        self.take_claim(claim);
        Ok(())
    }

    /// Whether this node has heard of any pointers.
    #[doc(hidden)]
    pub fn has_pointer_claims(&self) -> bool {
        self.get(GroupId::Directory).is_ok_and(|directory| !directory.claims().accepted.pointed.is_empty())
    }

    /// Asks the leaders of the groups whose logs have grown beyond their claims. An idle cluster sends nothing.
    #[doc(hidden)]
    pub async fn learn_pointer_claims(&self, generation: u32) -> Result<(), GroupError> {
        let (directory, routing) = (self.get(GroupId::Directory)?, self.routing()?);
        let known = self.accepted_claim().filter(|it| it.generation == generation).unwrap_or_default();
        let (mut leaders, mut calls) = (BTreeSet::from([self.router().me()]), Vec::new());
        for share in routing.shares() {
            let group = share.group();
            if known.pointed.get(&share.id()).is_none_or(|index| *index < group.applied_now())
                && let Some(leader) = group.leader()
                && let Some(address) = group.address_of(leader)
                && leaders.insert(leader)
            {
                calls.push(async move {
                    // If the leader stays silent, its groups eventually stop counting as covered by pointers.
                    if let Ok(claim) = directory.pointer_claim_of((leader, address)).await {
                        self.take_claim(claim);
                    }
                });
            }
        }
        // A silent leader must not delay the next call to the others for long.
        drop(tokio::time::timeout(DEADLINE, join_all(calls)).await);
        Ok(())
    }

    pub(crate) fn take_claim(&self, claim: Claim) {
        if let Ok(directory) = self.get(GroupId::Directory) {
            let mut claims = directory.claims();
            claims.add(claim);
            self.accept(&mut claims);
        }
    }

    fn accept(&self, claims: &mut Claims) {
        claims.accept(|id, index| self.is_removed(id) || self.get(id).is_ok_and(|group| group.applied_now() >= index));
        claims.accepted.needed.retain(|id, _| !self.is_removed(*id));
    }

    /// The union of the claims that this node has accepted. None if it covers no group.
    pub(crate) fn accepted_claim(&self) -> Option<Claim> {
        let mut claims = self.get(GroupId::Directory).ok()?.claims();
        self.accept(&mut claims);
        (!claims.accepted.pointed.is_empty()).then(|| claims.accepted.clone())
    }

    /// The groups in which every record that is older than `age` can be found by the pointers that this routing leads to.
    #[doc(hidden)]
    pub fn covered_by_pointers(&self, routing: &Routing, generation: u32, age: Duration) -> BTreeSet<GroupId> {
        let claim = self.accepted_claim().filter(|it| it.generation == generation);
        // The routing must be as new as the copies that reached the claim's `needed` indexes. Otherwise a slot may have
        // moved, and its pointers would be looked up in the wrong group.
        let is_settled = |group: &Group| group.machine().moves() == group.machine().moved().0;
        let Some(claim) = claim.filter(|_| self.records().all(is_settled) && routing.is_of(self)) else {
            return BTreeSet::new();
        };
        let is_covered = |share: &&Share| {
            // An adopted slot brings old records with it, so the claim must also reach the adoption.
            let adopted = share.group().machine().moved().1.values().map(|held| held.since).max().unwrap_or(0);
            let due = share.group().committed_before(age).map(|index| index.max(adopted));
            due.zip(claim.pointed.get(&share.id())).is_some_and(|(due, pointed)| *pointed >= due)
        };
        routing.shares().filter(is_covered).map(Share::id).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(generation: u32, group: u16, pointed: u64, needed: u64) -> Claim {
        let (pointed, needed) = ([(GroupId::Records(group), pointed)].into(), [(GroupId::Records(0), needed)].into());
        Claim { generation, pointed, needed }
    }

    #[test]
    fn a_claim_counts_once_the_copies_have_its_pointers_and_until_the_next_generation() {
        let mut claims = Claims::default();
        let mut step = |claim, applied: u64| {
            claims.add(claim);
            claims.accept(|_, index| applied >= index);
            Vec::from_iter(claims.accepted.pointed.values().copied())
        };
        assert!(step(claim(0, 1, 10, 5), 4).is_empty());
        assert_eq!(step(claim(0, 1, 20, 9), 5), [10], "a later claim does not displace one that waits");
        assert_eq!(step(claim(0, 2, 7, 1), 9), [20, 7]);
        assert_eq!(step(claim(0, 1, 15, 1), 9), [20, 7], "a late claim does not reduce the coverage");
        assert_eq!(step(claim(2, 2, 3, 1), 9), [3]);
        assert_eq!(step(claim(0, 1, 30, 1), 9), [3]);
    }
}
