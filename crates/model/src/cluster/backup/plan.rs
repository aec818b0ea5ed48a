//! The plan of a restore: what the new cluster is made of, and what it may lack. Two persons sign it as a note (C2SP), every new node makes
//! the same of it, and it is the first event of the new epoch (T14).

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Digest, Tree};
use crate::access::function::Function;
use crate::access::principal::Principal;
use crate::access::standing::{function, standing};
use crate::base::ids::{ClusterId, Epoch, GroupId, NodeId};
use crate::base::time::UnixMillis;

/// What an operator asks for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Wish {
    /// Why, in his words.
    pub reason: String,
    #[serde(with = "in_words")]
    pub planned: UnixMillis,
    /// The voters of the new cluster, none of whose numbers the old one had.
    pub members: BTreeMap<NodeId, String>,
    /// Records groups that are turned back, each with the last moment that it keeps. The directory and the audit log never are: nobody gets
    /// back what was revoked, and no evidence is given up.
    pub turned_back: BTreeMap<GroupId, Moment>,
}

/// A time that persons read.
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
    /// What was acknowledged after it may be lost.
    pub complete_until: Moment,
    /// The last entry that is applied.
    pub index: u64,
}

/// A plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// The layout; it stands first, so that the text is like nothing else that persons sign.
    pub restore: u16,
    pub cluster: ClusterId,
    /// The one that ends.
    pub epoch: Epoch,
    pub wish: Wish,
    /// A group that is not among them begins empty: it was added after the time that it is turned back to.
    pub sources: BTreeMap<GroupId, Source>,
    /// What is restored of the audit log.
    pub audit: Tree,
    /// In sentences, for those who sign.
    pub may_be_lost: Vec<String>,
}

impl Wish {
    /// Up to when a group is restored, if not as far as it can be.
    pub fn until(&self, group: GroupId) -> Option<UnixMillis> {
        self.turned_back.get(&group).map(|Moment(time)| *time)
    }

    /// The same with these groups turned back to a time.
    pub fn turning_back(self, groups: &BTreeSet<GroupId>, until: UnixMillis) -> Self {
        Self { turned_back: groups.iter().map(|group| (*group, Moment(until))).collect(), ..self }
    }
}

/// Whether these persons may begin a new epoch together: one who administers the cluster, and another who does or who reads the audit log.
pub fn may_approve(signers: &[Principal], now: UnixMillis) -> bool {
    let may = |person: &Principal, wanted| standing(person, now).is_ok() && function(person, wanted, now).is_ok();
    let seconds = |person: &Principal| may(person, Function::ClusterAdministration) || may(person, Function::AuditRead);
    let mut firsts = signers.iter().filter(|person| may(person, Function::ClusterAdministration));
    firsts.any(|first| signers.iter().any(|second| second.user != first.user && seconds(second)))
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
