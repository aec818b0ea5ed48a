//! Scale-out (decision 56): every node starts its replica of a group that is added (`replicas.rs`); whoever leads the directory makes that
//! group fit for slots (`prepare.rs`) and carries them over (`mover.rs`, `parts.rs`). An audit group that is added is made fit by its own
//! leader (`logs.rs`, decision 64).

mod logs;
mod mover;
mod pace;
mod parts;
mod prepare;
mod removal;
mod replicas;
mod split;

pub use logs::LogKeeper;
pub use mover::Mover;
pub(crate) use parts::QUERIES as MOVE_QUERIES;
pub use prepare::hindrance;
pub(crate) use removal::{QUERIES as REMOVAL_QUERIES, remove_group};
pub use replicas::{Replicas, Starter};
