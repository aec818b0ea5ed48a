//! A restore plan: the sources of the new cluster, and what may be lost. Two people sign it as a note (C2SP), every new
//! node restores the same state from it, and it is the first event of the new epoch (T14).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Digest, Tree};
use crate::access::function::Function;
use crate::access::principal::Principal;
use crate::access::standing::{function, standing};
use crate::base::ids::{ClusterId, Epoch, GroupId, NodeId};
use crate::base::time::UnixMillis;

/// What the operator requests of a restore: its reason, the new members, and any rollback.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Wish {
    /// The operator's reason.
    pub reason: String,
    #[serde(with = "in_words")]
    pub planned: UnixMillis,
    /// The voters of the new cluster. They must not reuse node ids of the old cluster.
    pub members: BTreeMap<NodeId, String>,
    /// The records groups to roll back, each with the last time to keep. The directory and the audit log are never
    /// rolled back, so no revoked access returns and no evidence is lost.
    pub turned_back: BTreeMap<GroupId, Moment>,
}

/// A time that is serialised in human-readable form.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moment(#[serde(with = "in_words")] pub UnixMillis);

/// Where a group comes from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Source {
    pub node: NodeId,
    /// The last manifest that is used.
    pub manifest: Digest,
    pub salvaged: bool,
    /// Writes that were acknowledged after this time may be lost.
    pub complete_until: Moment,
    /// The last entry that is applied.
    pub index: u64,
}

/// The plan that two people sign: what the operator requested, and the backup that each group is restored from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// The format version. It comes first, so that the text cannot be mistaken for any other signed text.
    pub restore: u16,
    pub cluster: ClusterId,
    /// The epoch that ends.
    pub epoch: Epoch,
    pub wish: Wish,
    /// An unlisted group begins empty, because it was added after its rollback time.
    pub sources: BTreeMap<GroupId, Source>,
    /// What is restored of the audit log.
    pub audit: Tree,
    /// The possible data loss, as sentences for the signers.
    pub may_be_lost: Vec<String>,
}

impl Wish {
    /// The time that a group is rolled back to, if any.
    pub fn until(&self, group: GroupId) -> Option<UnixMillis> {
        self.turned_back.get(&group).map(|Moment(time)| *time)
    }

    /// Adds a rollback of these groups to a time.
    pub fn turning_back(self, groups: &BTreeSet<GroupId>, until: UnixMillis) -> Self {
        Self { turned_back: groups.iter().map(|group| (*group, Moment(until))).collect(), ..self }
    }
}

/// Whether these signers may begin a new epoch: a cluster administrator, and a second person who is an administrator or
/// an auditor.
pub fn may_approve(signers: &[Principal], now: UnixMillis) -> bool {
    let may = |person: &Principal, wanted| standing(person, now).is_ok() && function(person, wanted, now).is_ok();
    let may_sign_second =
        |person: &Principal| may(person, Function::ClusterAdministration) || may(person, Function::AuditRead);
    let mut administrators = signers.iter().filter(|person| may(person, Function::ClusterAdministration));
    administrators.any(|first| signers.iter().any(|second| second.user != first.user && may_sign_second(second)))
}

mod in_words {
    use serde::{Deserialize, Deserializer, Serializer};

    use crate::base::time::UnixMillis;

    pub fn serialize<S: Serializer>(time: &UnixMillis, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(time)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<UnixMillis, D::Error> {
        UnixMillis::read("time", &String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}
