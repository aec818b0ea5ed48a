//! The backup store as a witness of data directories (decision 139). It is the only one left when all nodes are rolled
//! back together, so it also keeps the other members' incarnations, and its node shows them to those members.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use model::base::codec::Stored;
use model::base::ids::{GroupId, NodeId};
use model::base::known_bugs::{KnownBug, planted};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::Groups;
use super::attest::call;
use super::witness::Attestation;
use crate::incarnation::{Incarnation, decode, encode};
use crate::storage::Result;
use crate::types::Members;

/// How long a starting node waits for members that start with it. It tries again at its next start.
const WARN_MAX: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_millis(100);

/// What a node leaves in its backup store.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Deposit {
    own: Incarnation,
    /// The address and the latest known incarnation of the directory group's other members.
    others: BTreeMap<NodeId, (String, Incarnation)>,
    voters: BTreeSet<NodeId>,
}

impl Stored for Deposit {
    const TAG: u16 = 402;
    const VERSION: u8 = 1;
}

impl Deposit {
    pub fn read(stored: Option<&[u8]>) -> Result<Option<Self>> {
        stored.filter(|_| !planted(KnownBug::LostDiskVotes)).map(decode).transpose()
    }

    /// Whether these members could confirm each other's directories without any other.
    fn is_majority(&self, members: &BTreeSet<NodeId>) -> bool {
        self.voters.intersection(members).count() * 2 > self.voters.len()
    }
}

impl Groups {
    /// Compares this directory with its backup store's deposit, and returns the next deposit if it differs.
    #[doc(hidden)]
    pub async fn renew_deposit(&self, stored: Option<&[u8]>) -> Result<Option<Vec<u8>>> {
        let last = Deposit::read(stored)?;
        if let Some(last) = &last {
            let are_warned = self.warn_members(last, Duration::ZERO).await;
            self.require_deposited(last)?;
            if !are_warned {
                return Ok(None);
            }
        }
        let next = self.next_deposit(last.as_ref()).await;
        next.filter(|next| Some(next) != last.as_ref()).map(|next| encode(&next)).transpose()
    }

    /// Marks this directory as outdated if it never had the deposited incarnation.
    pub(super) fn require_deposited(&self, deposit: &Deposit) -> Result<()> {
        let fault = self.router().incarnations().lineage().fault(&deposit.own);
        fault.map_or(Ok(()), |fault| Err(self.refuse(&format!("its backup store shows that {fault}"))))
    }

    /// Warns the members before this node starts, or refuses to.
    pub(super) async fn warn_at_start(&self, deposit: &Deposit) {
        if !self.warn_members(deposit, WARN_MAX).await {
            tracing::warn!(
                "the backup store is newer than the data directory, and too few voters answered; \
                 if they were rolled back too, keep them stopped and restore the cluster"
            );
        }
    }

    /// If this directory did not write the deposit, the others may have been rolled back with it. So each is shown its own
    /// incarnation, and stops if it never had that. Returns false if those that did not answer could go on alone.
    async fn warn_members(&self, deposit: &Deposit, wait: Duration) -> bool {
        if self.router().incarnations().lineage().includes(&deposit.own) {
            return true;
        }
        let (until, mut silent) = (Instant::now() + wait, BTreeSet::from_iter(deposit.others.keys().copied()));
        loop {
            let asked = deposit.others.iter().filter(|(node, _)| silent.contains(node));
            let calls = asked.map(async |(node, (address, incarnation))| {
                let attestation = Attestation { yours: Some(*incarnation), ..Attestation::default() };
                call(self.router(), address, Some(*node), attestation).await.is_err().then_some(*node)
            });
            silent = join_all(calls).await.into_iter().flatten().collect();
            if !deposit.is_majority(&silent) || Instant::now() >= until {
                return !deposit.is_majority(&silent);
            }
            sleep(RETRY).await;
        }
    }

    /// None before this directory's first incarnation.
    async fn next_deposit(&self, last: Option<&Deposit>) -> Option<Deposit> {
        let own = self.router().incarnations().lineage().current()?;
        let electorate = self.electorate()?.voters;
        let mut known = Vec::from_iter(self.witnessed(&electorate).await);
        known.extend(self.router().incarnations().recorded().iter().map(|(node, recorded)| (*node, *recorded)));
        known.extend(last.into_iter().flat_map(|last| &last.others).map(|(node, (_, kept))| (*node, *kept)));
        known.sort_by_key(|(_, incarnation)| incarnation.age());
        let latest = BTreeMap::from_iter(known);
        let members = self.get(GroupId::Directory).ok()?.status().addresses;
        let others = members.into_iter().filter(|(node, _)| *node != self.router().me());
        let others = others.filter_map(|(node, address)| Some((node, (address, *latest.get(&node)?)))).collect();
        Some(Deposit { own, others, voters: electorate.voters.into_iter().flatten().map(NodeId).collect() })
    }

    /// The records of a voter that is in reach. Empty if this node is a voter, and so has its own.
    async fn witnessed(&self, electorate: &Members) -> BTreeMap<NodeId, Incarnation> {
        let router = self.router();
        if electorate.addresses.contains_key(&router.me().0) {
            return BTreeMap::new();
        }
        let voters = electorate.addresses.iter().map(|(node, address)| (NodeId(*node), address));
        let Some((voter, address)) = voters.min_by_key(|(node, _)| router.silent_for(*node).unwrap_or(Duration::MAX))
        else {
            return BTreeMap::new();
        };
        let attestation = Attestation { wants_all: true, ..Attestation::default() };
        call(router, address, Some(voter), attestation).await.map(|testimony| testimony.all).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_voters_that_form_a_majority_could_go_on() {
        let lines = include_str!("../../../formats/stored.txt");
        let deposit = model::base::codec::fixtures::<Deposit>(lines).expect("reads").pop().expect("exists");
        assert_eq!(deposit.voters, [1, 2, 3].map(NodeId).into());
        assert!(deposit.is_majority(&[2, 3].map(NodeId).into()));
        assert!(!deposit.is_majority(&[3, 4, 5].map(NodeId).into()));
    }
}
