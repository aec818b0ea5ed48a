//! Uses the backup store to detect a data directory that was rolled back (decision 139). The store keeps the
//! directory's incarnation, which identifies how far it has progressed. When all nodes are rolled back together, no
//! peer can detect that. So the store also keeps the other members' incarnations, and its node shows them to those
//! members.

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

/// How long a starting node waits for members that start with it. It tries again at its next start.
const WARN_MAX: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_millis(100);

/// What a node leaves in its backup store.
#[derive(Serialize, Deserialize)]
pub(super) struct Deposit {
    own: Incarnation,
    /// The address and the latest known incarnation of the directory group's other members. If this node is not a
    /// member, only those of its voters.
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

    /// Whether these members are a majority of the voters, and so could confirm each other's data directories on their
    /// own.
    fn is_majority(&self, members: &BTreeSet<NodeId>) -> bool {
        self.voters.intersection(members).count() * 2 > self.voters.len()
    }
}

/// The members of which an incarnation is known.
fn addressed(
    members: &BTreeMap<NodeId, String>,
    incarnation: impl Fn(&NodeId) -> Option<Incarnation>,
) -> BTreeMap<NodeId, (String, Incarnation)> {
    members.iter().filter_map(|(node, address)| Some((*node, (address.clone(), incarnation(node)?)))).collect()
}

impl Groups {
    /// Compares this data directory with the deposit (the incarnations saved in the backup store), and returns the next
    /// deposit if it differs.
    #[doc(hidden)]
    pub async fn renew_deposit(&self, stored: Option<&[u8]>) -> Result<Option<Vec<u8>>> {
        let mut last = Deposit::read(stored)?;
        let members = self.get(GroupId::Directory).map(|directory| directory.status().addresses).unwrap_or_default();
        let voters = self.electorate().into_iter().flat_map(|it| it.voters.voters).flatten().map(NodeId);
        let voters = BTreeSet::from_iter(voters);
        // A copy of the directory that is being rebuilt lists no members.
        let knows_members = !members.is_empty() && !voters.is_empty();
        if let Some(last) = &mut last {
            if knows_members {
                // Members may have left or moved since, and must not be waited for.
                last.others = addressed(&members, |node| Some(last.others.get(node)?.1));
                last.voters.clone_from(&voters);
            }
            let are_warned = self.warn_members(last, Duration::ZERO).await;
            self.require_deposited(last)?;
            if !are_warned {
                return Ok(None);
            }
        }
        let incarnations = self.router().incarnations();
        let Some(own) = incarnations.lineage().current().filter(|_| knows_members) else { return Ok(None) };
        let others = addressed(&members, |node| {
            let (recorded, deposited) =
                (incarnations.recorded().get(node).copied(), last.as_ref().and_then(|it| it.others.get(node)));
            recorded.into_iter().chain(deposited.map(|(_, deposited)| *deposited)).max_by_key(Incarnation::age)
        });
        let next = encode(&Deposit { own, others, voters })?;
        Ok(Some(next).filter(|next| Some(next.as_slice()) != stored))
    }

    /// Marks this data directory as outdated if it never had the deposited incarnation.
    pub(super) fn require_deposited(&self, deposit: &Deposit) -> Result<()> {
        let fault = self.router().incarnations().lineage().fault(&deposit.own);
        fault.map_or(Ok(()), |fault| Err(self.refuse(&format!("its backup store shows that {fault}"))))
    }

    /// Runs [`Self::warn_members`] at start-up, even if this node will then refuse to start.
    pub(super) async fn warn_at_start(&self, deposit: &Deposit) {
        if !self.warn_members(deposit, WARN_MAX).await {
            tracing::warn!(
                "the backup store is newer than the data directory, and too few voters answered; \
                 if they were rolled back too, keep them stopped and restore the cluster"
            );
        }
    }

    /// If this data directory did not write the deposit, the other members may have been rolled back with it. So each
    /// is sent its own deposited incarnation, and stops if it never had that one. Returns false if the members that did
    /// not answer are a majority of the voters.
    async fn warn_members(&self, deposit: &Deposit, wait: Duration) -> bool {
        if self.router().incarnations().lineage().includes(&deposit.own) {
            return true;
        }
        let (until, mut silent) = (Instant::now() + wait, BTreeSet::from_iter(deposit.others.keys().copied()));
        loop {
            let to_call = deposit.others.iter().filter(|(node, _)| silent.contains(node));
            let calls = to_call.map(async |(node, (address, incarnation))| {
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
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_voters_count_towards_a_deposits_majority() {
        let lines = include_str!("../../../formats/stored.txt");
        let deposit = model::base::codec::fixtures::<Deposit>(lines).expect("reads").pop().expect("exists");
        assert_eq!(deposit.voters, [1, 2, 3].map(NodeId).into());
        assert!(deposit.is_majority(&[2, 3].map(NodeId).into()));
        assert!(!deposit.is_majority(&[3, 4, 5].map(NodeId).into()));
    }
}
