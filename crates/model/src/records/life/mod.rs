//! The life of a record, and above all of a lookout (F45-F52, R22): the stages that it may be in and the steps between
//! them, what `apply` must know of it, and the notices to whom it concerns. Pure; who may take a step stands with the
//! commands.

pub mod hygiene;
pub mod notice;
mod pending;
mod record;
mod stage;
pub mod weakening;

pub use notice::{Mailbox, Notice, NoticeKind, Wishes};
pub use pending::{PendingEdit, Proposal, SealedProposal};
pub use record::{Came, Due, Hold, Life, Place, Presence};
pub use stage::{STEPS, Stage, Step};

#[cfg(test)]
mod life_test;
