//! The lifecycle of records, mainly lookouts (F45-F52, R22): stages, transitions, the state that `apply` needs, and
//! notices. This module is pure. The commands decide who may take a step.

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
