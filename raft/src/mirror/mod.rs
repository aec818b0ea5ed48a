//! Mirrors: copies of a group's watch set (the data that screening needs) on nodes that have no replica of the group
//! (decision 87).
//!
//! A mirror always equals the watch set at one log index. From feature level 14 a source pushes small changes to it
//! (decision 121). The mirror pulls all other changes, from a replica or from another mirror. Raft does not know of
//! mirrors.

mod backoff;
mod beat;
mod client;
mod copy;
mod disk;
#[cfg(test)]
mod disk_test;
mod follow;
mod history;
mod hold;
mod journal;
mod marks;
mod pull;
mod push;
mod shed;
mod sources;
mod subscription;

pub use client::{Followed, MirrorClient};
pub(crate) use copy::Mirror;
pub(crate) use disk::DiskJournal;
pub(crate) use follow::{Upstream, follow};
pub(crate) use journal::Journal;
pub(crate) use marks::{Marking, keep_marking, keep_vouching};
pub(crate) use pull::{CHECKED_PULL, PULL, STATION_PULL};
pub(crate) use push::{Audience, Hub, Round, keep_pushing};
pub(crate) use shed::compact_after_raise;
pub(crate) use sources::keep_subscribed;
