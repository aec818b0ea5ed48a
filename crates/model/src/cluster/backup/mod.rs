//! Backups, and the cluster that is made of them (decision 57).
//!
//! A node's backup is a [`Chain`] of manifests: the first has the state of each group, the later ones the entries that followed. A restore
//! takes each group from the chain that [`choose`] finds, mends what the groups do not agree on, and begins a new [`Epoch`] by a [`Plan`]
//! that two persons have signed.

#[cfg(test)]
mod backup_test;
mod mend;
mod plan;
#[doc(hidden)]
pub mod sharded;

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use sha2::Sha256;

pub use mend::{Mended, mend_lane, mend_slot};
pub use plan::{Moment, Plan, Source, Wish, may_approve};

use crate::audit::checkpoint;
use crate::base::ids::{ClusterId, Epoch, GroupId, NodeId, from_hex, to_hex};
use crate::base::time::UnixMillis;

/// The layout of manifests and plans.
pub const FORMAT: u16 = 1;

/// A SHA-256, written in hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Digest(pub [u8; 32]);

impl Digest {
    /// Of these bytes.
    pub fn of(bytes: &[u8]) -> Self {
        Self(<Sha256 as sha2::Digest>::digest(bytes).into())
    }

    /// Its first half.
    pub fn sixteen(self) -> [u8; 16] {
        std::array::from_fn(|at| self.0[at])
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&to_hex(&self.0))
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl From<Digest> for String {
    fn from(digest: Digest) -> Self {
        digest.to_string()
    }
}

impl TryFrom<String> for Digest {
    type Error = &'static str;
    fn try_from(text: String) -> Result<Self, Self::Error> {
        from_hex(&text).and_then(|bytes| bytes.try_into().ok()).map(Self).ok_or("expected 64 hexadecimal digits")
    }
}

impl Epoch {
    /// Of a cluster that was never restored.
    pub const FOUNDED: Self = Self([0; 16]);

    /// Whether it is that one.
    pub fn is_founded(&self) -> bool {
        *self == Self::FOUNDED
    }

    /// As nodes tell it each other: nothing for the first, as programs of before epochs do.
    pub fn told(&self) -> &[u8] {
        if self.is_founded() { &[] } else { &self.0 }
    }

    /// The name under which an audit log is signed. A restored one may lack what witnesses have seen, so it is another log to them.
    pub fn origin(self, cluster: ClusterId, group: GroupId) -> String {
        if self.is_founded() {
            checkpoint::origin(cluster, group)
        } else {
            format!("portcullis/{cluster}/{self}/{group}")
        }
    }
}

/// An entry of a group's log. Of two logs the one with the greater last entry has all that was committed of the other (Raft, 5.4.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Mark {
    pub term: u64,
    /// Who led.
    pub node: u64,
    pub index: u64,
}

/// An audit log at a moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tree {
    /// Events of all years.
    pub size: u64,
    pub root: Digest,
}

/// A file of a state, and the sealed objects that it is cut into.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct File {
    pub name: String,
    pub length: u64,
    pub sha256: Digest,
    pub objects: Vec<Digest>,
}

/// The state of a group at one entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// None: it has applied nothing.
    pub at: Option<Mark>,
    /// Its log time.
    pub time: UnixMillis,
    pub files: Vec<File>,
}

/// What a manifest has of one group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// In the first manifest of a chain alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<State>,
    /// Sealed objects with the entries after that state, or after the manifest before.
    pub log: Vec<Digest>,
    pub end: Mark,
    /// Of an audit group: what its log had come to by then, at least.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tree: Option<Tree>,
}

/// What was added to a backup at one time. It names no person and no record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    pub format: u16,
    pub cluster: ClusterId,
    pub epoch: Epoch,
    pub node: NodeId,
    /// The manifest before it in its chain, as it is stored.
    pub previous: Option<Digest>,
    /// All that was acknowledged before is in the chain up to here; of a salvage, all that its node had heard of.
    pub time: UnixMillis,
    /// Taken from a node that had stopped: it ends with all that the node had, whether that was committed or not.
    pub salvaged: bool,
    /// Which one its objects are sealed under.
    pub root_key: u32,
    pub groups: BTreeMap<GroupId, Part>,
    /// The groups for which it is incomplete. Of one that was out of reach it has what its node had heard of; of one that
    /// is on other nodes, nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub behind: Vec<GroupId>,
}

impl Manifest {
    /// The cluster's groups that must come from the backups of other nodes.
    pub fn missing(&self) -> impl Iterator<Item = GroupId> {
        self.behind.iter().copied().filter(|group| !self.groups.contains_key(group))
    }
}

/// Manifests that follow each other, each with its digest; never none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Chain(pub Vec<(Digest, Manifest)>);

impl Chain {
    /// The state that a group begins with.
    pub fn state(&self, group: GroupId) -> Option<&State> {
        self.0.first()?.1.groups.get(&group)?.state.as_ref()
    }

    /// The newest manifest.
    pub fn last(&self) -> Option<&(Digest, Manifest)> {
        self.0.last()
    }

    /// What each manifest has of a group.
    pub fn parts(&self, group: GroupId) -> impl Iterator<Item = &Part> {
        self.0.iter().filter_map(move |(_, manifest)| manifest.groups.get(&group))
    }

    /// The time until which it has every acknowledged write to a group. It may go on for other groups after that.
    #[doc(hidden)]
    pub fn complete_until(&self, group: GroupId) -> Option<UnixMillis> {
        let is_current = |it: &Manifest| !it.salvaged && it.groups.contains_key(&group) && !it.behind.contains(&group);
        self.0.iter().rfind(|(_, manifest)| is_current(manifest)).map(|(_, manifest)| manifest.time)
    }
}

/// The chain that a group is restored from: the one that has most of it; or, to turn it back to a time, the one that begins before and comes
/// nearest. Of equals the one that begins last, which has least to apply again.
pub fn choose<'a>(
    chains: impl IntoIterator<Item = &'a Chain>,
    group: GroupId,
    until: Option<UnixMillis>,
) -> Option<&'a Chain> {
    // From and up to when it has the group. When a salvage was made says nothing of when its node stopped.
    let span = |chain: &Chain| {
        let (state, (_, first), (_, last)) = (chain.state(group)?, chain.0.first()?, chain.last()?);
        let to = chain.complete_until(group).unwrap_or(state.time);
        Some((if last.salvaged { state.time } else { first.time }, to))
    };
    let chains: Vec<&Chain> = chains.into_iter().collect();
    let oldest = chains.iter().filter_map(|chain| span(chain)).min()?.0;
    let rank = |chain: &Chain| {
        let (state, (_, to), end) = (chain.state(group)?, span(chain)?, chain.parts(group).last()?.end);
        match until {
            None => Some((Some(end), to, state.at)),
            Some(until) => (state.time.max(oldest) <= until).then_some((None, to.min(until), state.at)),
        }
    };
    chains.into_iter().filter_map(|chain| Some((rank(chain)?, chain))).max_by_key(|(rank, _)| *rank).map(|(_, it)| it)
}
