//! Scale-out (decision 56): every node starts its replica of a group that is added (`replicas.rs`); whoever leads the directory makes that
//! group fit for slots (`prepare.rs`) and carries them over (`mover.rs`, `parts.rs`).

mod mover;
mod parts;
mod prepare;
mod replicas;

pub use mover::Mover;
pub use prepare::hindrance;
pub use replicas::{Replicas, Starter};
