//! Mirrors: the watch set of a group on a node that has no replica of it (decision 87).
//!
//! A mirror pulls changed rows from a replica or from another mirror, and always equals the watch set at one log index.
//! The leader does not know of it.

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
mod shed;

pub(crate) use copy::Mirror;
pub(crate) use disk::DiskJournal;
pub(crate) use follow::{Upstream, follow};
pub(crate) use journal::Journal;
pub(crate) use marks::{Marking, keep_marking, keep_vouching};
pub(crate) use pull::{CHECKED_PULL, PULL};
pub(crate) use shed::compact_after_raise;
